"""Decides what reads a log: a format, a mapping, a description, a function or a draft.

If nothing does, `unread` lists its kinds of line. Start with `choice.py`, which defines the result,
and then `choose_reader.py`.
"""

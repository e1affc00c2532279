"""Decides what reads a log: a format, a mapping, a description, a function or a draft.

If nothing does, `suggestions` shows how to describe it, and `overview` what a table holds. Start
with `choice.py`, which defines the result, and then `choose_reader.py`.
"""

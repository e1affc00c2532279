"""Recognizes damage that leaves a log readable: a torn last line, repeated lines and lost values.

Start with `torn.py`.
"""

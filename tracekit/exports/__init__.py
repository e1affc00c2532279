"""Writes a trace in other formats, with a file for each.

Start with `export.py`, which says what a writer declares. `text.py` and `window.py` are shared.
"""

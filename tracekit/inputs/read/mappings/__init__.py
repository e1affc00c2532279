"""Applies a mapping: a log becomes `rows`, and the rows become `events`.

`library` has the mappings for well-known servers. Start with `reader.py`.
"""

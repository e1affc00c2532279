"""Splits CSV, JSON and Arrow into rows and columns, for tracekit's own formats and all mappings.

`cells` gives a column of strings its type. Start with `table.py`, which is what a mapping sees.
`records` has the same cells as strings, and `selectors` picks rows by them.
"""

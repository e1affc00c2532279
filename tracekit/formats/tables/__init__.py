"""Splits CSV, JSON and Arrow into rows and columns. tracekit's own formats and all mappings use
these splitters.

`csv_rows` and `json_rows` decide what a row is. `cells` gives a column of strings its type. A
mapping sees a `LogTable`.
"""

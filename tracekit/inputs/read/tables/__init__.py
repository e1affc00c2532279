"""Splits CSV, JSON and Arrow into rows and columns, for tracekit's own formats and all mappings.

`csv_rows` and `json_rows` decide what a row is. `cells` gives a column of strings its type. A
mapping sees a `LogTable`.
"""

"""Reads records by their cells, whether they are CSV, JSON or Parquet.

    finding     the records among some lines, or in a file
    roles       which columns may be a row's kind, process, time or id

``--line`` and ``--per`` both read tables this way. Start with `tables/records.py`.
"""

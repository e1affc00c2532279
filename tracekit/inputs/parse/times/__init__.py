"""Finds and parses all times. A time is read, absent, or not understood.

`looks` says what times look like, and `finding` and `stamps` find them in lines. `spellings` names
their format, `dates` and `columns` convert them, and `rollovers` continues them past midnight.
"""

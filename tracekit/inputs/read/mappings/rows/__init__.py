"""Splits a log into the rows that a mapping's layout describes. Start with `table.py`."""

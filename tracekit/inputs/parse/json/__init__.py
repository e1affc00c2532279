"""Splits many JSON records at once, and extracts their values. Start with `records.py`."""

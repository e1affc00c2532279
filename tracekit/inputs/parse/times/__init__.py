"""Finds dates and times in text, and converts them to nanoseconds. Start with `dates.py`."""

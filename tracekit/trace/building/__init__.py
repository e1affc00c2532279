"""Turns raw columns into a valid trace. Start with `assemble.py`."""

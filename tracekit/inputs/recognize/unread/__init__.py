"""Begins a mapping for logs whose meaning cannot be guessed. Start with `proposing.py`."""

"""Finds the template that each line or record matches. Start with `lines.py`."""

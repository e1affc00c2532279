"""Tells the first violation from its consequences. Start with `ranking.py`."""

"""Matches regular expressions in linear time, in bulk. Start with `expressions.py`."""

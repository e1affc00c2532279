"""Measures how far reads lag behind, and compares that with a bound. Start with `measure.py`."""

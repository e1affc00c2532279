"""Settles what needs all the described logs of a run. Start with `run.py`."""

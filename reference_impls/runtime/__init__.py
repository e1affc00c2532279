"""Runs a protocol under faults, in `simulator.py` or as real processes (`tcp/`).

Start with `process.py`, which is all that a protocol sees of either.
"""

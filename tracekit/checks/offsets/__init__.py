"""Keeps a verdict only if it survives any offsets between the clocks of a run's sources.

`judging.py` has the rule, `bounds.py` says how large offsets can be, and `wording.py` explains the
outcome.
"""

"""Checks two-phase and three-phase commit.

Start with `rules.py`. It asks `transactions.py` who voted and decided, and `knowledge.py` what they
knew at the time.
"""

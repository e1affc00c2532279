"""The loops that judge transactions.

Start with `replay.py`, which tests one order. `polygraph.py` repairs an order that fails, and
`visibility.py` serves the weak levels.
"""

"""Fields whose values have a form of their own: numbers, Raft's entries and places in source code.

The files are independent. Start with `fixed_point.py` for an example.
"""

"""Checks that snapshots record a state that the system could have been in.

Start with `consistent.py`, which judges any algorithm by its results. `chandy_lamport.py` and
`lai_yang.py` have the rules of those algorithms, and `reading.py` finds the snapshots in a trace.
"""

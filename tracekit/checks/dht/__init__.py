"""Checks distributed hash tables such as Chord.

Start with `rules.py`. `ring.py` rebuilds the ring from the events.
"""

"""Utilities that know nothing about traces: arrays, wording, memory, processes and plugins.

Start with `arrays.py` and `immutable.py`, which nearly every file uses. `statements.py` gives each
reason a code, and `words.py` has the phrases that messages share.
"""

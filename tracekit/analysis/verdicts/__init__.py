"""Decides how far the checks' verdicts can be trusted, given how the input was read.

Start with `weighing.py`, which turns a verdict into UNKNOWN if it depends on a guess or on an
unread line. `outcomes.py` and `draft_suspicions.py` supply further doubts. `excuses.py` says when
an UNKNOWN does not count, and `strength.py` how much a pass is worth.
"""

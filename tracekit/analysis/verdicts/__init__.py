"""Decides how far the checks' verdicts can be trusted, given how the input was read.

Start with `weighing.py`, which turns a verdict into UNKNOWN if it depends on a guess or on an
unread line. `doubts.py` defines a doubt, and `readings.py`, `outcomes.py` and `draft_suspicions.py`
find them. `single_tests.py` withdraws the violations that need several tests.
`advice.py` says what would settle an UNKNOWN, `excuses.py` when one does not count, and
`strength.py` how much a pass is worth.
"""

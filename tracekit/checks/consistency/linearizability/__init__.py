"""Checks that each operation can have taken effect at one instant between its start and its end.

Start with `check.py`. `search/` works for any model, but may take exponential time. So
`methods.py` prefers a faster method where one applies: `registers.py`, `appends.py`,
`revisions.py`, `containers/` or `repeated/`.
"""

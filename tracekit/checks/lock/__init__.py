"""Checks locks, leases and fencing tokens.

Start with `rules.py`. `events.py` reads grants and releases, `holdings.py` pairs them into
intervals, and `overlaps.py` compares those.
"""

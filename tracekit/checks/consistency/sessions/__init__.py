"""Checks read your writes, monotonic reads, monotonic writes, and writes follow reads.

Start with `checks.py`. `order.py` turns each guarantee into constraints on the order of writes.
"""

"""Checks causal consistency, PRAM and sequential consistency.

Start with `checks.py`. `order.py` builds the causal order, and `saturation.py` adds what reads
imply about the order of writes. `sequential.py` has the one check that needs a search.
"""

"""Small systems with planted bugs, and brute-force judges of what their rows prove.

`views.py` explains the terms. The law itself is in `tests/laws/test_proofs.py`.
"""

"""Small systems with planted bugs, and brute-force judges of what their rows prove.

Each module has a `Subject` or two. `views.py` explains the terms, and `test_proofs.py` is the law.
"""

"""The loops for models that are weaker than linearizability.

Start with `causal.py`. `interleaving.py` searches for a sequential order, and `staleness.py` and
`atomicity.py` measure how far reads lag behind.
"""

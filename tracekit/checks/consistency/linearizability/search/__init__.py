"""Searches for a linearization, with any model.

Start with `exhaustive.py`. `sweep.py` drives the kernel, and `core.py` minimizes a counterexample.
"""

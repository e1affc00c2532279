"""Finds the slow and the failed requests among tracing spans, and why they were so.

Start with `rules.py`. `requests.py` reads the spans, and `path.py` finds the critical path.
"""

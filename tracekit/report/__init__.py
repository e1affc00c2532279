"""Presents results: in a terminal, as a page (`html/`), and for CI servers (`ci/`).

Start with `terminal.py`. A single violation renders itself, in `tracekit.results`.
"""

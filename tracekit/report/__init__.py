"""Presents results: in a terminal, as a page (`html/`), and for CI servers (`ci/`).

Start with `terminal.py`, and then read `finding.py`, which renders one violation.
"""

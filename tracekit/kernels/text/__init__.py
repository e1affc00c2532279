"""Scans plain text as bytes: lines, words, CSV rows and the groups of regular expressions.

Start with `line_shapes.py`, which is short. `characters.py` names the bytes for all scanners.
"""

"""Analyzes a drafted log before it is converted, so that saving it does not hide its doubts.

Start with `converted_drafts.py`.
"""

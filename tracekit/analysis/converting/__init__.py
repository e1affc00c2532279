"""Looks at logs before they are converted, so that saving them hides no doubt.

Start with `converted_drafts.py`.
"""

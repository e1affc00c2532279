"""Looks at logs before they are converted, so that saving them hides no doubt.

Start with `converted_drafts.py`. `python_files.py` reads and writes traces for Python programs.
"""

"""Parsers for the small things in a log: lines, numbers, dates, JSON and vector clocks.

They work on whole columns, and know nothing of files or formats. Start with `values.py`.
"""

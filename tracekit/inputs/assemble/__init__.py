"""Decides which logs continue each other or belong to one run, and aligns their times.

It judges the events that have been read, and `tracekit.trace.join` joins them. Start with
`grouping.py`.
"""

"""The loops behind `tracekit.order`, and behind the checks of clocks and channels.

Start with `events.py`, which matches messages and sorts events with their causes first.
"""

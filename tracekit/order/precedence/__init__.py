"""Decides whether a log's times or the order of its lines show which event came first.

evidence.py     what a reader has seen
real_time.py    what follows from that; start here
reordering.py   applies the decision to a log
chronology.py   one likely order of all events, which serves only for measuring
"""

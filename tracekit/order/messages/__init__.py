"""Finds the send of each receive. Start with `matching.py`, which uses message ids.

Without ids, `fitting.py` lists the sends that agree with a receive. `certain_links.py` links it if
only one fits, and `carried.py` if the message carried a timestamp. `guessed_links.py` guesses the
rest, which no check may use.
"""

"""Guesses which columns record calls, messages, clocks or protocols. Start with `meanings.py`."""

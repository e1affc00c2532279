"""Guesses what a log's sentences mean. Start with `sentences.py`, then `mining.py`."""

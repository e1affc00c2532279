"""Lists the kinds of row (`tables.py`) or line (`texts.py`) in logs whose meaning is unknown."""

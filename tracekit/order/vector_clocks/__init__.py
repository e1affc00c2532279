"""Orders events by the vector clocks that a program has recorded. Start with `recovered.py`."""

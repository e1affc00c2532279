"""Decides queues and stacks in which a value is inserted more than once. Start with `queues.py`."""

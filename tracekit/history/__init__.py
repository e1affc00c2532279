"""What clients saw: their operations, the values in them, and the models that they should obey.

Start with `operations.py`, which pairs each invocation with its response. `canonical.py`,
`spelling.py`, `printed.py` and `numerals.py` decide which values are equal, and `models/` defines
the objects.
"""

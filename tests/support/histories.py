"""A small history for the tests of the Python API."""

STALE = [("a", "put", "x", 1, 0, 10), ("a", "put", "x", 2, 20, 30), ("b", "get", "x", 1, 40, 50)]

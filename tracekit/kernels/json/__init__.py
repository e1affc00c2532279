"""Validates and splits JSON in bulk. Start with `json_values.py`.

The other files each read one shape: long arrays of records, nested fields (of protobuf messages
too), and vector clocks.
"""

"""Validates and splits JSON in bulk. Start with `json_values.py`.

The other files each read one shape: long arrays of records, nested fields (of protobuf messages
too), vector clocks, and the steps of transactions.
"""

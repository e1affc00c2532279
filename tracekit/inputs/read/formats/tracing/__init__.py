"""Distributed tracing.

Each format has a module; `spans` turns spans into events, and `span_table` turns them back.
"""

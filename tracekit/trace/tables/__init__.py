"""Reads the Arrow and Parquet tables of a trace, even after another program has rewritten them.

Start with `row_groups.py`.
"""

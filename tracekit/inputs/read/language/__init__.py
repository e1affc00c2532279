"""Parses and validates what users write about their logs. Nothing here reads a log.

Start with `mapping.py` for mapping files, and with `line.py` for ``TEMPLATE => VERB``.
"""

"""Turns rows into the events of a trace. Descriptions use these steps too.

Start with `column_reader.py`, and go on with `from_rows.py` and `building.py`.
"""

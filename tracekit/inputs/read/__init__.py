"""Turns one log's clean lines into events, and an account of all other lines.

    formats         the files of known programs
    mappings        any table or text, as a TOML file says
    descriptions    any text, as ``--line`` says
    drafts          mappings that tracekit guesses

`language` parses mappings and descriptions. All readers share `accounts` and `tables`, and
`records` finds the cells of a table that has no mapping. Start with `format.py`, and then
a small reader such as `formats/checkers/plume.py`.
"""

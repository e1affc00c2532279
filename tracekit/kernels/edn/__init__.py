"""Scans EDN or JSON maps in bulk: finds each key and value, and writes values as canonical JSON.

    forms.py        finds where a form ends
    maps.py         finds the maps, with their keys and values; start here
    scalars.py      reads and writes numbers, words and strings
    values.py       writes whole values
    operations.py   splits the values of Jepsen's operations

These kernels work on bytes. Anything unusual (most tags, discards, characters, long floats, rare
escapes) is marked and left to a full parser. If `json` is set, ``:`` is a separator and ``;``
starts no comment. Nothing backtracks, so scanning is O(bytes).
"""

"""Finds the unmatched lines that show a sign of being events. We call them *strays*.

    ann put x 1             matches a template
    pool warmed up          chatter
    bob del x               a stray: it names a known key
    n1 applied x=1          chatter: a replica only repeats a client's write

Most unmatched lines are chatter, so doubting them all would decide almost nothing. No check that
could read a stray can pass.

1. `signs.py` finds the signs that one log and its templates show.
2. `names.py` finds the lines that name a key or a lock, once the logs of the run are joined.
3. `calls.py` doubts the violations that such lines could remove.
"""

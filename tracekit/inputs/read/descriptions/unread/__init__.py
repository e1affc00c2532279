"""Doubts the verdicts that depend on a part of each line which the templates leave unread.

    shard=users n1 leads term 1         Without the shard, term 1 seems to have two leaders.
    shard=orders n2 leads term 1
    bob put x 2 status=error            Without the status, this write seems to have succeeded.

Such a field is tried as the outcome or the result (`results.py`), the group or key (`scopes.py`),
and the process (`clients.py`). Most fields mean nothing, so each reading needs a sign: the field's
name, or values that fit it. `fields.py` finds the fields.
"""

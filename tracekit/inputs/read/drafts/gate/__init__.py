"""The gate that every draft passes. It does not mend a wrong guess, but withholds its verdict.

There is no pass while:

1. a varying column is named like a clock, a log or a state, and nothing reads it (`columns.py`);
2. no read of a guessed store has returned a written value (`whole_run.py`).

There is no accusation:

3. through a column that is named for another role (`columns.py`);
4. while the witness's rows have an unused column that is named like one of its roles (`rows.py`);
5. if the witness has labels that differ, but were taken for the same thing (`rows.py`).

A verdict that these rules withhold takes a correction, or a verb for each kind of row.
"""

"""Analyzes a run that does not fit in memory, part by part.

A part is a small whole run that is made of the large run's own rows. A family's *cut* says which
rows belong together, and never how to judge them: the checks are the usual ones. Merged, a check is
violated if it is in one part, else unknown if it is in one, and else it holds.

    splits.py, survey.py    read the input piece by piece, and find out what is true of the whole run
    cut.py, cuts/           what a cut is; the cuts of each family
    dealing.py              cuts by a column: deals the rows out to scratch files
    ordering.py, windows.py cuts in time: puts the rows in order, and hands on what later events depend on
    traffic.py              what is true of all messages: whether ids are used again, and whether sends are missing
    judging.py, merging.py  run the checks on one part; add up what the parts found
    schedule.py             chooses a cut for each check, and has an engine (engines.py) do the work
    large_input.py          from large files to results
"""

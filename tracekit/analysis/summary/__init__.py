"""Says what some logs say, without knowing their format.

It quotes lines, with counts and times, and interprets nothing. English words only help to choose
the lines, so a summary never decides a verdict.

    model.py        what a summary holds
    tally.py        counts lines by shape before a point and after it, also for stalls and outages
    digest.py       counts the entries of one log by shape, in one pass
    testers.py      finds a tester's verdict, and its reason
    panics.py       finds a panic's message and frames, and the blocked goroutines of a dump
    one_log.py      quotes the lines of one log
    choosing.py     ranks the lines of all logs; start here
    layout.py       fits them on one screen
    unread.py       summarizes files that made no run
    stores.py       summarizes the servers' logs beside a history

`analysis/progress/endings.py` decides which parts a run gets.
"""

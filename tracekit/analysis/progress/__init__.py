"""Finds out whether a run is stuck, and where.

A run is stuck if work is owed, its measure stands still, and the run goes on for many of its own
rounds. Each protocol declares its work (`tracekit.checks.rules.work`).

    lines/         the run's logs, read again around the point where progress stopped
    faults.py      who is down at the end, and when the last fault was repaired
    overdue.py     decides which open work has waited too long
    chart.py       each process's measure
    evidence.py    the lines that go with a wait
    near_misses.py whether a line that was not read may have ended a wait
    story.py       tells why the most basic of these waits goes on
    symptoms.py    panics, missed targets, leaders that do not last, and failed tests
    outages/       when the servers' logs show their cluster to be down, and why
    last_states.py where Raft servers that print only their changes were left
    loops.py       errors and warnings that repeat up to the end
    obstacles.py   what keeps a run that is not stuck from passing
    endings.py     how much of the summary of its logs a run gets
    search.py      runs these steps
    check.py       the result of ``--check progress``
"""

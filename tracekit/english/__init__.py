"""The English words by which tracekit reads what nobody has described.

    outcomes.py   how a call ended; start here
    absence.py    that there is no value, or nobody
    calls.py      what a call does, by its name
    labels.py     what a value, a file or a message is
    headers.py    what a logger writes before a message
    grammar.py    negations and other small words
    activity.py   what a process is doing
    trouble.py    errors, panics and the verdicts of test runners
    lists.py      loads `words.toml`, for drafts and for lines that were not understood

Many of these words can change a verdict. Before you add one, read "Where words affect a verdict"
in ``docs/development/design.md``. Most expressions also run in RE2, which has no lookaround.
"""

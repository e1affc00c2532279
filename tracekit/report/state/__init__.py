"""Every process's state at any cut, for the report's state panel and ``tracekit show --at``.

Vocabularies declare what is state (`tracekit.vocabulary.state`). This package finds the events that
change it, once for the whole run. The state at a cut is then a binary search, which
``html/static/state.js`` does in the browser.

    model.py        the changes of a run's state
    tables.py       which tables a run has
    variables.py    the assignments of a declared variable
    lifetimes.py    what lasts from one event to another: locks, calls, messages in flight
    derived.py      fields that follow from others: balances, the ends of leases
    raft_logs.py    Raft's logs
    caveats.py      what a displayed state rests on
    text.py         the tables at one event, for the terminal
"""

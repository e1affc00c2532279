"""Answers questions about a run's global states, mostly for `tracekit.order.predicates`.

A predicate passes through these files in order:

    expressions.py   parses its text; start here
    binder.py        looks up its names in one run, which gives the values of `conditions.py`
    scope.py         says which global states count
    disjuncts.py     splits it into conditions on single processes, which need no search
    totals.py        finds the extremes of a sum, also without a search
    search.py        otherwise visits the consistent cuts one by one

`in_flight.py` supplies the messages that cross a cut. `selection.py` uses the same language for
single events, and `beginning.py` finds the last global state that two runs share.
"""

"""The loops that decide linearizability.

Start with `search.py`, which works for any model. Its parts are `layout.py`, `configurations.py`,
`extensions.py` and `transitions.py`. The other files avoid a search if all written values differ:
`zones.py` and `values.py` for registers, `appends.py` for strings, and `containers.py` for queues
and stacks.
"""

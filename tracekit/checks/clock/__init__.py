"""The ``clock.*`` checks, which compare recorded clocks with program order and messages.

Each of `lamport`, `vector`, `hybrid` and `physical` checks one kind of clock. Runs without logical
clocks import only `physical`.
"""

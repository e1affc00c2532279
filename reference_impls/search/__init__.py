"""Searches many short runs of a protocol for a violation, and shrinks the one that it finds.

A deep bug needs several faults, each at the right step. Faults at random times nearly always hit a
heartbeat, so these are aimed at what the protocol does. Every fault is written down as it strikes.
A run is therefore just a schedule, which can be replayed, shrunk and saved.

    settings.py   each run's random settings, scaled to the protocol's timers
    adversary.py  chooses the faults while a run goes on
    nearby.py     varies a given schedule
    trials.py     runs and judges one schedule
    sharing.py    shares the runs among the cores
    coverage.py   what the runs have covered
    shrinking.py  drops faults, operations and time
    mimic.py      repeats a run's faults in a new one, for shrinking
    searching.py  runs these steps
"""

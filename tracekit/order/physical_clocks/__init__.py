"""How far the physical clocks of different processes can be compared.

Each file answers another question:

    skew.py           How far may two clocks differ, as the user or the trace declares?
    offsets.py        How far do they differ, as messages prove if no clock drifts?
    drift.py          At what offset and rate does one clock run against another?
    shared_clock.py   May the checks compare times across processes? Start here.
    clock_sources.py  Which processes' times come from the same file or machine?
    offset_search.py  Which offsets between those would explain some violations?
    synchronised.py   If so, which order do the times add to happens-before?
    hybrid.py         Do hybrid logical clocks agree with happens-before?
"""

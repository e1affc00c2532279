"""Finds out which write each read saw, when values were written more than once.

A history satisfies a session model if some choice of writes does. Finding one is NP-complete
(Bouajjani et al., POPL 2017). `candidates` lists the choices and narrows them, `axioms` states each
model as a `formula`, `search` solves it, and `witness` explains why there is no solution.
"""

"""Checks that replicas agree in the end.

Start with `eventual.py`. The evidence is either clients' last reads (`final_reads.py`) or the
states that replicas print (`states/`). `members.py` says which replicas a pass must cover.
"""

"""Tells the outages on the servers' timeline (`tracekit.checks.leaders.availability`).

finding.py     lists the outages of a run, and the servers that have died
telling.py     says how one began and ended
quoting.py     chooses the lines that say why
"""

"""Follows each order, job or other thing with an id through all logs: ``--per`` and ``--rule``.

model.py       what a result says about the ids
per.py         parses ``--per``, and reads the ids that it points at
rules.py       parses ``--rule``
reading.py     makes runs of files that need no format
journal.py     the lines and spans of a run, on one clock
sources.py     fills a journal from logs and events
tables.py      finds the records of a table, and their times
owners.py      which lines belong to which id
labels.py      names the step that each line records
stories.py     each id's lines, and the groups of ids with the same steps
steps.py       which lines match a rule's step
order.py       whether one step came after another
judging.py     decides a rule
reuse.py       decides it again, if several tests use the same ids
findings.py    words its violations
check.py       adds all this to a result; start here
suggesting.py  guesses ``--per`` for a log in an unknown format
"""

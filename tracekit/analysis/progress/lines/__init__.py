"""Relates the lines of a run's logs (`tracekit.inputs.lines`) to its events and processes.

writers.py     finds the process that wrote each line
stretch.py     some lines of one log, with their shapes, writers and times
reading.py     builds a stretch
logs.py        the logs of a run; a recording without other lines has its events as lines
panics.py      finds a panic that its process does not come back from
quotes.py      chooses the lines to show
"""

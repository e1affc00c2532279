"""Reads a run's logs again, mostly for the lines that gave no events.

texts.py       opens a file, or each container in it
writers.py     finds the process that wrote each line
stretch.py     some lines of one log, with their shapes, writers and times
reading.py     builds a stretch
logs.py        the logs of a run; a recording without other lines has its events as lines
panics.py      finds a panic that its process does not come back from
quotes.py      chooses the lines to show
"""

"""The lines of any text log as a table, whether or not they gave events. It needs no format.

    files.py      a run's files, and the lines that its events come from
    texts.py      opens a file, or each container in it, and hands out its lines in pieces
    table.py      the columns of some lines, each computed when it is first used
    times.py      the time of each line
    shapes.py     its words
    levels.py     its level
    gravity.py    how bad it sounds
    records.py    its keys, if it is JSON or logfmt
    known_words.py  where any of many words occur
    stacks.py     the line that a stack trace belongs to

Start with `table.py`.
"""

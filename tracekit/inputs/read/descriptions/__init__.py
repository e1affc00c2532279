"""Reads a log whose author says what its lines mean: ``{process} leads term {term} => leader``.

    opening, log                the lines of a file, and the records among them
    matching                    which template each line or record matches
    fields, columns, times      the fields of each verb, from the line and its surroundings
    outcomes                    how each call ended
    events, operations          the columns of a trace
    doubts                      near misses, stray or damaged lines, and cut values
    unread                      fields that no template reads
    runs, account               one trace for each run in a file, and what became of every line
    records                     the same for the dictionaries of a reader function
    linking                     what needs all logs of a run

Only outcomes are read as English. docs/reference/lines.md describes the language.
Start with `reader.py`.
"""

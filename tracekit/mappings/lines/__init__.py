"""Reads a log whose author says what its lines mean: ``{process} leads term {term} => leader``.

    language, verbs, description    what the user wrote, validated
    expressions, matching           which template each line matches
    fields, columns, times          the fields of each verb, from the line and its surroundings
    events, calls                   the columns of a trace
    reader, account                 one trace for each run in a file, and what became of every line
    linking, names, snapshots       what can only be settled once all logs of a run are joined

None of it knows any English. docs/guides/lines.md describes the language.
"""

"""A recorded execution. Start with `schema.py`, which defines an event.

    trace.py      the events of one run, in the arrays of `columns.py`
    run.py        what a trace declares about its run
    provenance/   what its reader used, skipped and guessed
    origins/      the command, test, excerpt or logs that it comes from
    values/       fields that need decoding
    damage/       torn, repeated and emptied lines

There are four ways to get one:

    builder.py    from events or columns, through `building/`
    join.py       from the logs of several processes
    parquet.py    from the native file, through `tables/` and `files/`
    recorder.py   from a running program, through `recording/`
"""

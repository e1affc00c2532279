"""Analyzes a run that does not fit in memory, part by part.

A part is a small whole run that is made of the large run's own rows. A family's splitter says which
rows belong together, and never how to judge them: the checks are the usual ones. Merged, a check is
violated if it is in one part, else unknown if it is in one, and else it holds.

The words, here and in `tracekit.analysis.follow`:

    chunk        consecutive rows or bytes that are read or stored at once; "piece" in messages
    partition    rows that are independent of all others, such as those of some keys
    window       the rows that the previous window handed on, and then the next rows in time
    part         what the checks judge at once: a partition, a window, or all rows that they need
    splitter     how a run is split into parts: by a `Partitioner`, by a `Windower`, or not at all;
                 "cut" in JSON results
    scan         the first pass over the input, which gives a sample, and stats for each chunk
    outline      what a part knows of the whole run (`Trace.outline`)
    horizon      how many recent events a window hands on in any case
    watermark    the earliest time that the next lines of a growing log may have
    checkpoint   the saved progress from which following resumes; "state" in messages

A network partition, and a partition of a log such as Kafka's, are things that checks are about.
They have nothing to do with the partitions here.

The modules:

    chunk_readers.py          read a log chunk by chunk
    scanning.py, stats.py     find out what is true of the whole run
    splitter.py, splitters/   what a splitter is; the splitters of each family
    shuffling.py              partitions: sorts the rows into buckets in scratch files
    ordering.py, windows.py   windows: orders the rows, and hands on what later events depend on
    traffic.py                whether message ids are used again, and whether sends are missing
    judging.py, merging.py    run the checks on one part; add up what the parts found
    schedule.py, engines.py   choose a splitter for each check; do the work, here or on a cluster
    large_input.py            from large files to results
"""

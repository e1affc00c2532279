"""From files to runs, in five stages.

    find        which files the arguments mean              hands on `Files`
    open        their clean text, without wrappers          hands on UTF-8, or `UnwrappedLines`
    recognize   what reads each of them                     hands on a `Choice`
    read        formats, mappings, descriptions, drafts     hands on a `Trace` with its accounts
    assemble    which logs are one run, on one time axis    hands on runs

`whole` takes finished files through these stages, and `chunked` takes large or growing ones.
`parse` has the parsers that all stages share, and `lines` offers any text log as a table of lines.
Start with `whole/runs.py`.
"""

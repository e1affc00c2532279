"""Finds runs of whole objects in long JSON arrays, for reading the text block by block."""

from __future__ import annotations

from typing import Any

from tracekit.kernels.engine import kernel

Array = Any

DEPTH, OBJECTS, KEY, ARRAY, PLACE, LINE = range(6)
"""The entries of `state` between blocks: open brackets; how many of them are braces; whether the
last string was the key; the depth of the array of records (0 if none is open); the offset at which
to resume; and its line, from 1.
"""
# Markers in place of a record count: a document ends here; a line ends in the middle of a document.
DOCUMENT = 0
TORN = -1


@kernel
def string_end(text: Array, i: int, by_line: int) -> int:
    """The offset of a string's closing quote, or of the end of the line or the text if that comes
    first.
    """
    escaped = -1
    for at in range(i, len(text)):
        if (text[at] == 34 or (text[at] == 10 and by_line)) and at != escaped:
            return at
        if text[at] == 92 and at != escaped:
            escaped = at + 1
    return len(text)


@kernel
def is_key(text: Array, start: int, end: int, key: Array) -> int:
    """Whether a string is the key."""
    if end - start != len(key):
        return 0
    for i in range(len(key)):
        if text[start + i] != key[i]:
            return 0
    return 1


@kernel
def add_run(runs_out: Array, runs: int, start: int, end: int, records: int) -> int:
    """Appends a run, and returns the new number of runs."""
    runs_out[runs, 0] = start
    runs_out[runs, 1] = end
    runs_out[runs, 2] = records
    return runs + 1


@kernel
def record_runs(
    text: Array,
    key: Array,
    by_line: int,
    longest: int,
    state: Array,
    runs_out: Array,
    line_out: Array,
) -> int:
    """Finds the runs of records in the text, resuming from `state`.

    Returns the number of entries in `runs_out`.

    Records are the objects in arrays named `key` or, without a key, the objects enclosed only by
    arrays. A run is a stretch of adjacent records. An incomplete record or string is left for the
    next call, whose text must start at PLACE.

    Parameters
    ----------
    text, key: uint8.
    by_line: 1 if every line is a separate document.
    longest: the size in bytes at which a run is closed.
    state: int64, shape (6,); see above.
    runs_out: int64, shape (m, 3): start, end and number of records. It must have space for all
        runs.
    line_out: int64: the line of each record. It must have space for all records.
    """
    depth = int(state[DEPTH])
    objects = int(state[OBJECTS])
    was_key = int(state[KEY])
    array = int(state[ARRAY])
    i = int(state[PLACE])
    line = int(state[LINE])
    end = len(text)
    # The open record's offset, line and enclosing depth.
    start = -1
    first_line = 0
    around = 0
    # The current run's start, end and number of records.
    run = -1
    last = -1
    held = 0
    runs = 0
    records = 0
    while i < end:
        c = int(text[i])
        if c == 34:
            close = string_end(text, i + 1, by_line)
            if close == end:
                break
            if text[close] == 34:
                was_key = is_key(text, i + 1, close, key) if start < 0 and len(key) else 0
                i = close + 1
                continue
            i = close
            c = 10
            depth = max(depth, 1)
        i += 1
        if c == 10:
            line += 1
            if by_line and depth:
                runs = add_run(runs_out, runs, run, last, held) if held else runs
                runs = add_run(runs_out, runs, i, i, TORN)
                depth = objects = was_key = array = held = 0
                start = -1
        elif c == 123 or c == 91:
            if (
                start < 0
                and c == 123
                and (depth == array if array else len(key) == 0 and depth > 0 and objects == 0)
            ):
                start = i - 1
                first_line = line
                around = depth
                run = run if held else start
            elif start < 0 and c == 91 and was_key and not array:
                array = depth + 1
            depth += 1
            objects += int(c == 123)
            was_key = 0
        elif (c == 125 or c == 93) and depth:
            depth -= 1
            objects -= int(c == 125)
            if start >= 0:
                if depth == around:
                    line_out[records] = first_line
                    records = records + 1
                    held = held + 1
                    last = i
                    start = -1
                    if last - run >= longest:
                        runs = add_run(runs_out, runs, run, last, held)
                        held = 0
                continue
            if c == 93:
                runs = add_run(runs_out, runs, run, last, held) if held else runs
                held = 0
                array = 0 if depth < array else array
            if depth == 0:
                objects = array = 0
                runs = add_run(runs_out, runs, i, i, DOCUMENT)
        elif c != 58 and c != 32 and c != 9 and c != 13:
            was_key = 0
    runs = add_run(runs_out, runs, run, last, held) if held else runs
    if start >= 0:
        i = start
        line = first_line
        depth = around
        objects = 0
        was_key = 0
    state[DEPTH] = depth
    state[OBJECTS] = objects
    state[KEY] = was_key
    state[ARRAY] = array
    state[PLACE] = i
    state[LINE] = line
    return runs

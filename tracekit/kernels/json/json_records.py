"""Finds runs of whole objects in long JSON arrays, for reading the text block by block."""

from typing import Any

from tracekit.kernels.edn.maps import same_bytes
from tracekit.kernels.engine import hot_kernel, kernel
from tracekit.kernels.text.characters import (
    BACKSLASH,
    CLOSE_BRACE,
    CLOSE_BRACKET,
    COLON,
    NEWLINE,
    OPEN_BRACE,
    OPEN_BRACKET,
    QUOTE,
    RETURN,
    SPACE,
    TAB,
)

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
    """The offset of a string's closing quote, or of the end of the line or text if earlier."""
    escaped = -1
    for at in range(i, len(text)):
        if (text[at] == QUOTE or (text[at] == NEWLINE and by_line)) and at != escaped:
            return at
        if text[at] == BACKSLASH and at != escaped:
            escaped = at + 1
    return len(text)


@kernel
def add_run(runs_out: Array, runs: int, start: int, end: int, records: int) -> int:
    """Appends a run or a marker, and returns the new number of runs."""
    runs_out[runs, 0] = start
    runs_out[runs, 1] = end
    runs_out[runs, 2] = records
    return runs + 1


@kernel
def close_run(runs_out: Array, runs: int, start: int, end: int, records: int) -> int:
    """Appends a run if it has any records, and returns the new number of runs."""
    return add_run(runs_out, runs, start, end, records) if records else runs


@hot_kernel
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
    open_braces = int(state[OBJECTS])
    after_key = int(state[KEY])
    array_depth = int(state[ARRAY])
    i = int(state[PLACE])
    line = int(state[LINE])

    record_start = -1  # Negative between records.
    record_line = 0
    record_depth = 0
    run_start = -1
    run_end = -1
    run_size = 0
    runs = 0
    records = 0
    while i < len(text):
        c = int(text[i])
        in_record = record_start >= 0
        if c == QUOTE:
            close = string_end(text, i + 1, by_line)
            if close == len(text):
                break
            if text[close] == QUOTE:
                may_be_key = not in_record and 0 < len(key) == close - i - 1
                after_key = int(may_be_key and same_bytes(text, i + 1, key, 0, len(key)))
                i = close + 1
                continue
            # The line ends inside the string, so its document is torn.
            i = close
            c = NEWLINE
            depth = max(depth, 1)
        i += 1

        if c == NEWLINE:
            line += 1
            if by_line and depth:
                runs = close_run(runs_out, runs, run_start, run_end, run_size)
                runs = add_run(runs_out, runs, i, i, TORN)
                depth = open_braces = after_key = array_depth = run_size = 0
                record_start = -1

        elif c == OPEN_BRACE:
            if array_depth:
                is_record = depth == array_depth
            else:
                is_record = len(key) == 0 and depth > 0 and open_braces == 0
            if is_record and not in_record:
                record_start = i - 1
                record_line = line
                record_depth = depth
                if not run_size:
                    run_start = record_start
            depth += 1
            open_braces += 1
            after_key = 0

        elif c == OPEN_BRACKET:
            if after_key and not in_record and not array_depth:
                array_depth = depth + 1
            depth += 1
            after_key = 0

        elif c in (CLOSE_BRACE, CLOSE_BRACKET) and depth:
            depth -= 1
            open_braces -= int(c == CLOSE_BRACE)
            if in_record and depth == record_depth:
                line_out[records] = record_line
                records += 1
                record_start = -1
                run_size += 1
                run_end = i
                if run_end - run_start >= longest:
                    runs = close_run(runs_out, runs, run_start, run_end, run_size)
                    run_size = 0
            if not in_record and c == CLOSE_BRACKET:
                runs = close_run(runs_out, runs, run_start, run_end, run_size)
                run_size = 0
                if depth < array_depth:
                    array_depth = 0
            if not in_record and depth == 0:
                open_braces = array_depth = 0
                runs = add_run(runs_out, runs, i, i, DOCUMENT)

        elif c not in (COLON, SPACE, TAB, RETURN):
            after_key = 0

    runs = close_run(runs_out, runs, run_start, run_end, run_size)
    if record_start >= 0:  # The next call reads this record again.
        i = record_start
        line = record_line
        depth = record_depth
        open_braces = 0
        after_key = 0
    state[DEPTH] = depth
    state[OBJECTS] = open_braces
    state[KEY] = after_key
    state[ARRAY] = array_depth
    state[PLACE] = i
    state[LINE] = line
    return runs

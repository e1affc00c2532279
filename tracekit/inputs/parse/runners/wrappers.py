"""Removes what other programs wrap around a runner's lines. Each line keeps its position."""

import re

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.inputs.parse.runners.headers import (
    BEGINNINGS,
    BOUNDARY,
    CI_TIME,
    ENDINGS,
    OPENING,
    Header,
)
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching

SAMPLE = 20
JOB_AND_STEP = r"^[^\t]*\t[^\t]*\t\x{feff}?(\d{4}-\d\d-\d\dT)"
"""Matches what ``gh run view --log`` puts before a line's time."""
GO_JSON = r'^\{"Time":"[^"]*","Action":"\w+","Package":(?:.*"Output":"(.*?)(?:\\n)?"[,}])?.*'
GO_JSON_TEST = r'^(?:.*?"Test":"([^"]*)")?.*'
MAX_PREAMBLE = 10_000
MAX_PREFIX = 200


def unwrap(texts: pa.Array) -> pa.Array:
    """Returns the lines as the runner has printed them, perhaps behind a time."""
    if b"\t" in _get_first_line(texts) and matching(texts[:SAMPLE], JOB_AND_STEP).all():
        return pc.replace_substring_regex(texts, JOB_AND_STEP, r"\1")
    if _is_go_json(texts):
        printed = pc.replace_substring_regex(texts, GO_JSON, r"\1")
        return pc.replace_substring(printed, r"\t", "\t")
    if prefix := _find_prefix(texts[:MAX_PREAMBLE]):
        return pc.replace_substring_regex(texts, prefix, "")
    return texts


def _find_prefix(texts: pa.Array) -> str | None:
    """Returns a pattern for what precedes each line, such as ``#12 3.45`` in ``docker build``."""
    openings = np.flatnonzero(matching(texts, OPENING))
    # Beside a runner's plain lines, these are only what a test quotes.
    if not len(openings) or matching(texts, BOUNDARY).any():
        return None
    following = texts[openings[0] :]
    line = _get_first_line(following).decode(errors="replace")
    example = re.split(OPENING, line)[0]
    if len(example) > MAX_PREFIX:
        return None
    words = re.split(r" *[0-9]+", example)
    prefix = "^" + r" *\d+".join(map(re.escape, words))
    return prefix if matching(following[:SAMPLE], prefix).mean() > 0.5 else None


def strip_times(texts: pa.Array, headers: list[Header]) -> pa.Array:
    """Returns the lines without the times that a CI service has added.

    The program may print times too, so only the runner's own lines can tell.
    """
    if not any(header.span[0] for header in headers if header.sort in BEGINNINGS + ENDINGS):
        return texts
    # Jenkins puts two spaces after a time of day.
    return pc.replace_substring_regex(texts, rf"^(?:\d\d:\d\d:\d\d  |{CI_TIME})", "")


def find_speakers(texts: pa.Array) -> list[Header]:
    """Returns the headers that ``go test -json`` leaves out, since each record names its test."""
    if not _is_go_json(texts):
        return []
    rows = np.flatnonzero(matching(texts, r'"Output":" +[\w.-]+\.go:\d+:'))
    names = Values.of_texts(pc.replace_substring_regex(texts.take(rows), GO_JSON_TEST, r"\1"))
    changes = np.flatnonzero(np.diff(names.codes, prepend=-1))
    return [
        Header(int(rows[at]) + 1, "go speaks", names.labels[names.codes[at]], "", (0, 0))
        for at in changes
    ]


def _is_go_json(texts: pa.Array) -> bool:
    return b'"Action":"' in _get_first_line(texts)


def _get_first_line(texts: pa.Array) -> bytes:
    return b"".join(texts[:1].cast(pa.large_binary()).to_pylist())

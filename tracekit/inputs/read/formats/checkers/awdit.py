"""AWDIT's text format: lines ``r KEY VALUE`` and ``w KEY VALUE``.

Dashes end a transaction, equals signs a session.

AWDIT (Møldrup & Pavlogiannis 2025) calls this format `test`. A history writes its own initial
values.
"""

from pathlib import Path

import numpy as np

from tracekit.base.arrays import isin
from tracekit.inputs.open.text import read_text
from tracekit.inputs.read.format import Format
from tracekit.inputs.read.formats.checkers.sessions import (
    Accesses,
    parse_lines,
    runs,
    starts_with_match,
    with_lines,
)
from tracekit.trace.trace import Trace

STEP = r"[rw][ \t]+\d{1,20}[ \t]+\d{1,20}"


def read(path: Path) -> list[Trace]:
    """Reads the file's history.

    O(n log n). Raises TracekitError like `parse_lines` and `Accesses.trace`.
    """
    data = read_text(path)
    marks, at, (key, value) = parse_lines(
        path, data, False, "r KEY VALUE, w KEY VALUE, ----- or ====="
    )
    session = runs(np.cumsum(marks == ord("="))[at])
    txn = np.cumsum(isin(marks, list(b"-=")), dtype=np.int64)[at]
    steps = Accesses(
        session=session, txn=txn, write=marks[at] == ord("w"), key=key, value=value, line=at + 1
    )
    return [with_lines(steps.trace(path, "nil"), steps, "awdit", data, r"^\s*(?:-+|=+)\s*$")]


FORMAT = Format(
    name="awdit",
    summary="AWDIT's transaction histories, as text",
    can_read=lambda path, head: starts_with_match(rf"[-=\s]*+{STEP}[ \t\r]*+(?:\n|$)", head),
    read=read,
    example="w 0 1\n=====\nr 0 1",
)

"""AWDIT's text format: lines ``r KEY VALUE`` and ``w KEY VALUE``. Dashes end a transaction, equals signs a session.

AWDIT (Møldrup & Pavlogiannis 2025) calls this format `test`. A history writes its own initial values.
"""

from __future__ import annotations

from pathlib import Path

from tracekit.formats.checkers.sessions import Accesses, Text, integers, runs, starts_with_match, with_lines
from tracekit.formats.format import Format
from tracekit.formats.text import read_bytes
from tracekit.trace.trace import Trace

STEP = r"[rw][ \t]+\d{1,20}[ \t]+\d{1,20}"


def read(path: Path) -> list[Trace]:
    """Reads the file's history. O(n log n). Raises TracekitError like `Text` and `Accesses.trace`."""
    text = Text.of_lines(path, read_bytes(path), rf"{STEP}|-+|=+", "r KEY VALUE, w KEY VALUE, ----- or =====")
    at = text.find(b"rw")
    key, value = map(integers, text.fields(b"rw-=", 2))
    session, txn = runs(text.count(b"=", at)), text.count(b"-=", at)
    steps = Accesses(session, txn, text.has(b"w", at), key, value, line=text.count(b"\n", at) + 1)
    return [with_lines(steps.trace(path, "nil"), steps, "awdit", text.data, r"^\s*(?:-+|=+)\s*$")]


FORMAT = Format(
    name="awdit",
    summary="AWDIT's histories of transactions, as text",
    can_read=lambda path, head: starts_with_match(rf"[-=\s]*+{STEP}[ \t\r]*+(?:\n|$)", head),
    read=read,
    example="w 0 1\n=====\nr 0 1",
)

"""A draft judges only so many shapes, and the other lines may matter."""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pytest

from tracekit.inputs.read.accounts import ledger
from tracekit.trace.accounts import DRAFTED

CHATTER = ["pump hums", "fan spins", "door creaks", "lamp glows", "kettle sings"]


@pytest.mark.parametrize("gave_events", [False, True])
@pytest.mark.parametrize(("reader", "suspects"), [(DRAFTED, 3), ("own.toml", 0)])
def test_lines_beyond_the_limit_of_a_draft_may_matter(
    monkeypatch: pytest.MonkeyPatch, reader: str, suspects: int, gave_events: bool
) -> None:
    monkeypatch.setattr(ledger, "MAX_JUDGED", 2)
    book = ledger.Ledger("a.log", reader, "\n".join(CHATTER).encode())
    if gave_events:
        lines = np.arange(1, len(CHATTER) + 1)
        texts = pa.array(CHATTER)
        book.use(lines)
        book.messages.append(ledger.Messages(lines, texts, texts[:0], ("raft.vote",)))
    account, _ = book.settle()
    assert sum(shape.count for shape in account.shapes if shape.fields) == suspects

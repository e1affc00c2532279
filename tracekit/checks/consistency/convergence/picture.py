"""Pictures replicas that did not converge: a key's last write, and what each returned afterward."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np

from tracekit.base.arrays import isin, order_by
from tracekit.checks.consistency.convergence.final_reads import FinalReads
from tracekit.checks.consistency.session_history import SessionHistory

MAX_READS = 8
"""The most reads that a picture shows. Each value gets one before any value gets two."""


def final_values(
    history: SessionHistory, final: FinalReads, key: int, lagging: Sequence[int]
) -> dict[str, Any]:
    """The data for `Violation.moment`.

    lagging: the codes of the values to mark.
    """
    places = np.flatnonzero(final.key == key)[::-1]
    _, distinct = np.unique(
        np.stack([final.replica[places], final.value[places]]), axis=1, return_index=True
    )
    places = places[np.sort(distinct)]
    _, firsts = np.unique(final.value[places], return_index=True)
    places = places[order_by(~isin(np.arange(len(places)), firsts))[:MAX_READS]]
    written = int(final.last_write[key])
    name = history.key_name(key)
    last = f"last write, by {history.client(written)}"
    cells = {
        last: {"text": history.given(written), "event": history.event(written), "wrong": False}
    }
    for place in places[order_by(final.replica[places])].tolist():
        read = int(history.sessions.operation[final.entry[place]])
        column = f"{final.names[int(final.replica[place])]} then returns"
        column += f" (at {history.event(read)})" if column in cells else ""
        wrong = int(final.value[place]) in lagging
        cells[column] = {"text": history.answer(read), "event": history.event(read), "wrong": wrong}

    values = dict.fromkeys(str(cell["text"]) for cell in cells.values())
    return {
        "picture": "table",
        "title": f"The final values of {name}",
        "columns": list(cells),
        "rows": {name: cells},
        "note": (
            "Replicas may differ while writes propagate. Once writes stop, "
            "all must converge on one written value."
        ),
        "colours": {text: number for number, text in enumerate(values)},
    }

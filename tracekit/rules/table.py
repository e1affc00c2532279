"""The picture of a violation as a table: what each process said, heard or did."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.rules.timeline import Timeline

MOST = 12
"""Rows and columns."""
LONGEST = 40


class Table:
    """Cells are filled one by one; of several texts in a cell each is shown once.

    Parameters
    ----------
    places: those of the violation's events: cells that tell of one of them are marked.
    """

    def __init__(self, timeline: Timeline, places: Sequence[int]) -> None:
        self.timeline, self.places = timeline, set(places)
        self.rows: dict[str, dict[str, dict[str, Any]]] = {}

    def add(
        self, at: int | np.integer[Any], row: str, column: str, text: object, wrong: bool = True
    ) -> None:  # fmt: skip
        """What the event at a place tells. wrong: false if the cell is not to be marked whatever its event is."""
        short = str(text) if len(str(text)) <= LONGEST else f"{str(text)[:LONGEST]}..."
        wrong = bool(wrong) and int(at) in self.places
        cell = self.rows.setdefault(row, {}).setdefault(
            column, {"text": short, "event": self.timeline.event(at), "wrong": wrong}
        )
        if short not in cell["text"].split(" / "):
            cell["text"] += f" / {short}"
        if wrong and not cell["wrong"]:
            cell |= {"event": self.timeline.event(at), "wrong": True}

    def moment(self, title: str, columns: Iterable[str] = ()) -> Mapping[str, Any] | None:
        """The picture (`Violation.moment`); None where no cell is filled. Marked rows and columns are never left out.

        columns: those that come first; others follow as they were filled.
        """
        used = dict.fromkeys(column for cells in self.rows.values() for column in cells)
        kept = [column for column in dict.fromkeys((*columns, *used)) if column in used]
        marked = {column for cells in self.rows.values() for column, cell in cells.items() if cell["wrong"]}
        kept = _some(kept, marked)
        rows = _some(
            list(self.rows), {name for name, cells in self.rows.items() if any(c["wrong"] for c in cells.values())}
        )
        if not kept:
            return None
        return {"picture": "table", "title": title, "columns": kept, "rows": {name: self.rows[name] for name in rows}}


def _some(names: list[str], marked: set[str]) -> list[str]:
    """The first ones, and those that are marked."""
    room = MOST - len(marked)
    others = set([name for name in names if name not in marked][: max(room, 0)])
    return [name for name in names if name in marked or name in others]

"""Pictures a violation as a table of what each process sent, received or did."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from tracekit.checks.rules.timeline import Timeline

MAX_SIZE = 12
"""The most rows, and the most columns, that a table shows."""
MAX_TEXT = 40
"""Longer texts are cut to this many characters."""


class PictureTable:
    """A table that is filled cell by cell. A cell shows each of its distinct texts once.

    Parameters
    ----------
    positions: the violation's events. Cells that describe one of them are marked.
    """

    def __init__(self, timeline: Timeline, positions: Sequence[int]) -> None:
        self.timeline = timeline
        self.positions = list(positions)
        self.rows: dict[str, dict[str, dict[str, Any]]] = {}
        self.values: dict[str, str] = {}

    def add(
        self,
        at: int | np.integer[Any],
        row: str,
        column: str,
        text: object,
        wrong: bool = True,
        value: object = None,
    ) -> None:
        """Adds what the event `at` says to a cell.

        With ``wrong=False`` the event does not mark the cell.

        value: the value that the text is about. Texts about the same value get the same color.
        """
        short = str(text) if len(str(text)) <= MAX_TEXT else f"{str(text)[:MAX_TEXT]}..."
        if value is not None:
            self.values[short] = str(value)
        wrong = bool(wrong) and int(at) in self.positions
        cell = self.rows.setdefault(row, {}).setdefault(
            column, {"text": short, "event": self.timeline.event(at), "wrong": wrong}
        )
        if short not in cell["text"].split(" / "):
            cell["text"] += f" / {short}"
        if wrong and (not cell["wrong"] or at == self.positions[-1]):
            cell |= {"event": self.timeline.event(at), "wrong": True}

    def picture(
        self, title: str, columns: Iterable[str] = (), note: str = ""
    ) -> Mapping[str, Any] | None:
        """The table as plain JSON for `Violation.moment`, or None if it is empty.

        `columns` come first, and the others follow in the order in which they were filled. Marked
        rows and columns are always kept. `note` tells a newcomer how to read the table.
        """
        used = dict.fromkeys(column for cells in self.rows.values() for column in cells)
        kept = [column for column in dict.fromkeys((*columns, *used)) if column in used]
        marked = {
            column
            for cells in self.rows.values()
            for column, cell in cells.items()
            if cell["wrong"]
        }
        kept = _limit(kept, marked)
        rows = _limit(
            list(self.rows),
            {name for name, cells in self.rows.items() if any(c["wrong"] for c in cells.values())},
        )
        if not kept:
            return None

        distinct = list(dict.fromkeys(self.values.values()))
        return {
            "picture": "table",
            "title": title,
            "note": note,
            "columns": kept,
            "rows": {name: self.rows[name] for name in rows},
            "colours": {text: distinct.index(value) for text, value in self.values.items()},
        }


def _limit(names: list[str], marked: set[str]) -> list[str]:
    """Keeps the marked names, and as many of the first others as fit."""
    room = MAX_SIZE - len(marked)
    others = set([name for name in names if name not in marked][: max(room, 0)])
    return [name for name in names if name in marked or name in others]

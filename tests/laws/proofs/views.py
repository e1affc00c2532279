"""Keeps a part of a run's rows, writes it as a log, and describes that log truthfully.

A row is a dict with `node`, `event`, `ms` and the event's own columns. A *view* is what one
programmer might log. It is given by its description: for each kept event, the verb and the fields.
Only the columns that these name are kept::

    View({"won": "leader term={round}"})      keeps      {"node": "n1", "event": "won", "round": 3}
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.laws.containers import as_csv, as_json_lines, list_columns


class Proof(NamedTuple):
    """Why some rows show a bug. If `needs_all_rows`, a lost row could explain it instead."""

    reason: str
    needs_all_rows: bool = False


@dataclass
class View:
    """The meaning of each kept event, and under ``*`` the fields of all. `options` are declared."""

    meanings: dict[str, str]
    options: dict = field(default_factory=dict)


@dataclass
class Subject:
    """A system, its bugs and its views.

    simulate: takes a seed, a bug or "", and whether processes restart. It returns the rows.
    judge: yields the proofs that some kept rows give.
    judges_prefixes: whether the judge also takes a run that is cut off after any row.
    """

    simulate: Callable
    judge: Callable
    bugs: tuple[str, ...]
    views: dict[str, View]
    judges_prefixes: bool = False


class Layout(NamedTuple):
    """How a run is logged. `restarts` is "none", "logged" or "unlogged"."""

    container: str
    by_process: bool
    restarts: str
    timed: bool


class Recorder:
    """Collects the rows of a simulation, a few milliseconds apart."""

    def __init__(self):
        self.rows = []
        self.ms = 1000

    def log(self, node, event, **columns):
        self.ms += 3
        self.rows.append({"ms": self.ms, "node": node, "event": event, **columns})
        return self.rows[-1]


def select(rows, *events):
    return [row for row in rows if row["event"] in events]


def has_conflict(pairs):
    """Whether some key is paired with two values."""
    first = {}
    return any(first.setdefault(key, value) != value for key, value in pairs)


def describe(view, layout):
    """Returns the meanings of a view, with those that the layout adds."""
    shared = view.meanings.get("*", "")
    if layout.timed and "{ms}" not in shared:
        shared += " time_ms={ms}"
    meanings = {**view.meanings, "*": f"process={{node}} {shared}".strip()}
    if layout.restarts == "logged":
        meanings["rebooted"] = "restart"
    return meanings


def keep(rows, meanings):
    """Returns the rows and columns that some meanings name."""
    columns = {
        event: {"event", *re.findall(r"{(\w+)}", meanings["*"] + meaning)}
        for event, meaning in meanings.items()
    }
    return [
        {name: cell for name, cell in row.items() if name in columns[row["event"]]}
        for row in select(rows, *meanings)
    ]


def write(folder, rows, meanings, layout):
    """Writes the rows, and returns the paths and the templates."""
    logs = {}
    for row in rows:
        logs.setdefault(row["node"] if layout.by_process else "run", []).append(row)

    paths = []
    for name, own in logs.items():
        if layout.container == "text":
            path = folder / f"{name}.log"
            path.write_text("".join(f"{_as_line(row)}\n" for row in own))
        elif layout.container == "csv":
            blank = dict.fromkeys(list_columns(rows))
            path = as_csv([blank | _with_nil(row) for row in own], folder / name)
        else:
            path = as_json_lines(own, folder / name)
        paths.append(str(path))

    templates = [f"* => {meanings['*']}"]
    for event, row in {row["event"]: row for row in rows}.items():
        placeholders = {name: f"{{{name}}}" for name in row} | {"event": event}
        template = _as_line(placeholders) if layout.container == "text" else f"event={event}"
        templates.append(f"{template} => {meanings[event]}")
    return paths, templates


def _with_nil(row):
    return {name: "nil" if cell is None else cell for name, cell in row.items()}


def _as_line(row):
    """Returns a line such as ``at 1003 n1 won, round 3``."""
    words = {
        name: cell if isinstance(cell, str) else json.dumps(cell)
        for name, cell in _with_nil(row).items()
    }
    time = f"at {words.pop('ms')} " if "ms" in words else ""
    start = f"{time}{words.pop('node')} {words.pop('event')}"
    return ", ".join([start, *(f"{name} {word}" for name, word in words.items())])

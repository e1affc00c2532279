"""Packs the changes of the run's state for ``static/state.js``.

An event is given by its *place*: its position in program order among the page's events. If the page
lacks the event of a change, the change counts from the process's next event that the page has.
"""

import json
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, Rows, combine_codes, unique
from tracekit.report.html.columns import Columns, pack_cells
from tracekit.report.html.packing import SAFE_INTEGER, numbers, shorten
from tracekit.report.state.caveats import describe_caveats
from tracekit.report.state.model import (
    ALL_KEYS,
    NEVER,
    Lifetimes,
    LogTree,
    Series,
    StateTable,
    Values,
)
from tracekit.report.state.tables import find_outages, state_tables
from tracekit.report.state.variables import pair_neighbors

MIN_ROOM = 100_000
"""The state gets this many characters whatever the page's size limit, as the page has
`MIN_EVENTS`."""
Packed = dict[str, Any]


def pack_state(columns: Columns, room: int) -> Packed:
    """Packs the tables in about `room` characters. What does not fit is left out, and listed."""
    execution = columns.execution
    packer = _Packer(columns, max(room, MIN_ROOM))
    tables = [packer.pack_table(table) for table in execution.derive(state_tables)]
    return {
        "tables": [table for table in tables if table],
        "down": packer.pack_series(execution.derive(find_outages), np.empty(0, np.int64)),
        "omitted": packer.omitted,
        "caveats": describe_caveats(execution),
        "components": execution.trace.components,
    }


class _Packer:
    def __init__(self, columns: Columns, room: int) -> None:
        self.columns = columns
        self.room = room
        self.omitted: list[str] = []
        program = columns.execution.program_order.rows
        on_page = columns.number[program] >= 0
        self.place = np.empty(len(program), np.int64)
        # The page has every process's last event.
        self.place[program] = np.cumsum(on_page) - on_page

    def pack_table(self, table: StateTable) -> Packed | None:
        keys = unique(np.concatenate([[ALL_KEYS], *(series.keys for series in table.assigned)]))[1:]
        names = self._admit(table.title, pack_cells(table.keys.names, keys))
        if names is None:
            return None
        series = [self._admit(one.name, self.pack_series(one, keys)) for one in table.series]
        lifetimes = [self._admit(one.name, self._pack_lifetimes(one)) for one in table.lifetimes]
        return {
            "title": table.title,
            "processes": table.processes.tolist(),
            "keys": {
                "field": table.keys.field,
                "word": table.keys.word,
                "names": names,
                "shown": table.shown_keys,
            },
            "series": [one for one in series if one],
            "lifetimes": [one for one in lifetimes if one],
            "logs": table.logs and self._pack_logs(table.logs, keys),
            "background": table.is_background,
        }

    def pack_series(self, series: Series, keys: Int64) -> Packed | None:
        """Packs a variable.

        Its keys become positions in `keys`, counted from 1, with 0 for all keys.
        """
        places = self.place[series.rows]
        kept = np.ones(len(places), np.bool_)
        if self.columns.part:
            overwritten, _ = pair_neighbors(combine_codes(places, series.keys))
            kept[overwritten] = False
        values = self._pack_values(
            Values(series.values.column, series.values.index[kept]), places[kept]
        )
        return values and {
            "name": shorten(series.name, 60),
            "initially": series.initially,
            "places": numbers(places[kept]),
            "keys": numbers(np.searchsorted(keys, series.keys[kept], side="right"))
            if series.is_keyed
            else None,
            "values": values,
        }

    def _admit(self, name: str, packed: Packed | None) -> Packed | None:
        size = len(json.dumps(packed))
        if packed is None or size > self.room:
            self.omitted.append(shorten(name, 60))
            return None
        self.room -= size
        return packed

    def _pack_lifetimes(self, lifetimes: Lifetimes) -> Packed:
        begin = self.place[lifetimes.begin]
        end = np.where(lifetimes.end == NEVER, NEVER, self.place[lifetimes.end])
        kept = begin != end
        label = []
        for phrase in lifetimes.label:
            values = self._pack_values(
                Values(phrase.values.column, phrase.values.index[kept]), begin[kept]
            )
            label.append({"before": phrase.before, "values": values, "after": phrase.after})
        return {
            "name": lifetimes.name,
            "owner": numbers(lifetimes.owner[kept]),
            "begin": numbers(begin[kept]),
            "length": numbers(np.where(end == NEVER, 0, end - begin)[kept]),
            "label": label,
        }

    def _pack_logs(self, logs: LogTree, keys: Int64) -> Packed | None:
        if max(logs.index.max(), logs.term.max()) >= SAFE_INTEGER:
            return self._admit("log", None)
        tree = {
            "parent": numbers(logs.parent),
            "index": numbers(logs.index),
            "term": numbers(logs.term),
            "previousRun": numbers(logs.previous_run),
            "last": self.pack_series(logs.last, keys),
            "floor": self.pack_series(logs.floor, keys),
            "committed": self.pack_series(logs.committed, keys),
            "isSure": self.pack_series(logs.is_sure, keys),
        }
        if not self._admit("log", tree):
            return None
        return tree | {
            "shift": logs.shift,
            "command": self._admit("the entries' commands", self._pack_values(logs.command, None)),
        }

    def _pack_values(self, values: Values, places: Rows | None) -> Packed | None:
        """Packs values, or only names their field if they are the events' own at these places."""
        is_known = values.index >= 0
        known = values.index[is_known]
        absent = numbers(np.flatnonzero(~is_known))
        fields = (
            name for name, column in self.columns.trace.columns.items() if column is values.column
        )
        field = next(fields, None)
        # Rare changes are cheap, and stay on the page even if their field does not fit.
        is_frequent = 4 * len(values.index) > len(self.columns.rows)
        is_on_page = places is not None and np.array_equal(
            self.columns.by_process[places[is_known]], known
        )
        if field and is_frequent and is_on_page:
            return {"absent": absent, "field": field}
        cells = pack_cells(values.column, known)
        return cells and {"absent": absent, "cells": cells}

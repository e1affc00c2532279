"""One key's value at each replica over time, for ``static/families/values.js``.

A *record* is an event that writes the key or shows a replica's value. Each gets a column, since
replicas may part within microseconds and stay apart for minutes. Only those near the finding fit.

    writes    c1 write 5    c2 write 7
    n1            [5             ][7                ]
    n2                       [7       ][5           ]
    replicas                 [differ][agree][differ ]
"""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.checks.consistency.convergence.final_reads import find_writes, name_servers
from tracekit.checks.consistency.convergence.members import find_departures, find_gone
from tracekit.checks.consistency.convergence.printed_values import parse_value
from tracekit.checks.consistency.convergence.states.differences import WIDTH, contrast
from tracekit.checks.consistency.convergence.states.replicas import DELIVER, RESET, STATE
from tracekit.checks.consistency.convergence.states.update_names import UpdateNames
from tracekit.checks.consistency.history import history_of
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.inputs.find.table_parts import natural_order
from tracekit.order.faults.episodes import episodes
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import fault_rows
from tracekit.report.times import Times
from tracekit.trace.columns import Column, from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having

MAX_RECORDS = 12
MAX_REPLICAS = 7
MAX_FAULTS = 3
MAX_TRIED = 5
"""How many keys are tried for the picture of a run that holds."""
GAP = -1
"""In place of a record: the column that stands for those that are left out."""
UNSEEN = -2
"""In place of a record: a replica has none yet."""
NOTHING = "nil"


class ValueHistories:
    """The records of all keys, in the order of `Numbering`. Get it through `execution.derive`."""

    def __init__(self, execution: Execution) -> None:
        self.execution = execution
        self.trace = trace = execution.trace
        self.numbering = execution.derive(Numbering)
        self.names = execution.derive(UpdateNames)
        operations = execution.operations
        is_write = find_writes(operations)[0]
        self.writes = operations.row[is_write]
        reads = operations.completion[~is_write & (operations.outcome == Outcome.OK)]

        self.has_value = has_value = having(trace, "replica.value")
        self.is_digest = trace.named(STATE) & ~has_value
        is_set = execution.derive(history_of).model.name == "set"
        self.is_unordered = is_set or bool(having(trace, "replica.unordered").any())
        is_delivery = trace.named(DELIVER)
        is_record = has_value | trace.named(RESET) | (is_delivery & having(trace, "value"))
        if not has_value.any():
            is_record |= self.is_digest
        # Reads add nothing where the replicas record each change.
        is_record[reads] = not (has_value & is_delivery).any()
        is_record[self.writes] = True
        self.rows = self.numbering.rows[is_record[self.numbering.rows]]

        # A response may leave its key to the invocation.
        invocation = np.arange(len(trace))
        is_paired = (operations.invoke >= 0) & (operations.completion >= 0)
        invocation[operations.completion[is_paired]] = operations.invoke[is_paired]
        self.invocation = invocation
        self.key = _read_texts(trace, invocation[self.rows], "replica.key", "key")
        self.is_reset = trace.named(RESET)[self.rows]
        self.departures = find_departures(trace, self.numbering.position)
        self.faults = episodes(trace, execution.derive(fault_rows).tolist())

    def draw(self, key: object, steps: Sequence[str]) -> dict[str, Any] | None:
        """Returns the picture of a finding, or None if fewer than two replicas have records."""
        name = "" if key is None else str(key)
        rows = self.rows[(self.key.array == self.key.code(name)) | self.is_reset]
        step_rows = self.numbering.rows[self.numbering.positions(steps)]
        is_write = isin(self.invocation[step_rows], self.writes)
        step_rows = np.where(is_write, self.invocation[step_rows], step_rows)
        rows = self.numbering.rows[unique(self.numbering.position[concat(rows, step_rows)])]
        return _History(self, name, rows, np.flatnonzero(isin(rows, step_rows))).draw()

    def draw_convergence(self) -> dict[str, Any] | None:
        """Returns the picture of a run that holds: its busiest key on which the replicas agree.

        The records of a key may end before the last update has reached every replica.
        """
        keys = self.key.array[~self.is_reset]
        sizes = np.bincount(keys)
        has_values = np.bincount(keys, ~self.is_digest[self.rows[~self.is_reset]]) > 0
        busiest = [key for key in order_by(~has_values, -sizes)[:MAX_TRIED].tolist() if sizes[key]]
        pictures = (self.draw(self.key.text(key), []) for key in busiest)
        return next((one for one in pictures if one and one["ends_agreed"]), None)


class _History:
    """The records of one key. `steps` and all other numbers are indexes into `rows`."""

    def __init__(self, run: ValueHistories, key: str, rows: Int64, steps: Int64) -> None:
        trace = run.trace
        self.run = run
        self.key = key
        self.rows = rows
        self.steps = steps
        self.is_write = isin(rows, run.writes)
        processes = pa.array(trace.processes, pa.string()).take(trace.process[rows])
        server = name_servers(trace)
        called = _read_texts(trace, run.invocation[rows], server, otherwise=processes)
        self.owner = _read_texts(
            trace, rows, server, otherwise=pc.cast(called.to_arrow(), pa.string())
        )
        fields = ("replica.value", "value") if key else ("replica.value", "replica.digest", "value")
        self.value = _read_texts(trace, rows, *fields)

        owners = self.owner.array[concat(steps, np.arange(len(rows)))]
        is_holder = ~self.is_write[concat(steps, np.arange(len(rows)))]
        _, first = np.unique(owners[is_holder], return_index=True)
        holders = owners[is_holder][np.sort(first)].tolist()
        self.gone = set() if len(steps) else self._find_gone()
        chosen = [code for code in holders if self.owner.text(code) not in self.gone][:MAX_REPLICAS]
        self.replicas = sorted(chosen, key=lambda code: natural_order(self.owner.text(code)))

        # A step that has only a digest shows the value that its replica recorded last.
        is_digest = run.is_digest[rows] & bool(key)
        self.latest = self._find_latest(~self.is_write)
        self.source = self._find_latest(~self.is_write & ~is_digest)

    def _find_gone(self) -> set[str]:
        """Returns the replicas that crashed for good or left, and so need not agree in the end."""
        position = self.run.numbering.position
        held = np.flatnonzero(~self.is_write)[::-1]
        codes, last = np.unique(self.owner.array[held], return_index=True)
        times = position[self.rows[held[last]]].tolist()
        last_seen = dict(zip(map(self.owner.text, codes.tolist()), times, strict=True))
        return find_gone(self.run.departures, last_seen, is_timed=False) & last_seen.keys()

    def _find_latest(self, is_counted: Bool) -> Int64:
        """Shape (replicas, records): each replica's last counted record, up to each record."""
        is_own = self.owner.array == np.array(self.replicas, np.int64)[:, None]
        own = np.where(is_own & is_counted, np.arange(len(self.rows)), UNSEEN)
        return np.maximum.accumulate(own, axis=1)

    def draw(self) -> dict[str, Any] | None:
        if len(self.replicas) < 2:
            return None
        shown = self._choose_records()
        columns = np.insert(shown, np.flatnonzero(np.diff(shown) > 1) + 1, GAP).tolist()
        sources = [[self._look_up(own, at) for at in columns] for own in self.source]
        texts = {at: self._read_value(at) for own in sources for at in own if at >= 0}
        values = {
            at: parse_value(text, unordered=self.run.is_unordered) for at, text in texts.items()
        }
        if max(map(len, texts.values()), default=0) > WIDTH // 2:
            texts = dict(zip(values, contrast(list(values.values())), strict=True))
        distinct = list(dict.fromkeys(values.values()))
        if not len(self.steps):  # No story names a hash, so a number says as much.
            digests = [at for at in texts if self.run.is_digest[self.rows[at]]]
            texts |= {at: f"state {distinct.index(values[at]) + 1}" for at in digests}

        replicas = []
        for code, latest, own in zip(self.replicas, self.latest, sources, strict=True):
            bars = []
            for at, start, end in _find_runs([self._look_up(latest, one) for one in columns]):
                if own[start] < 0:
                    continue
                colour = distinct.index(values[own[start]]) + 1
                bar = {"start": start, "end": end, "text": texts[own[start]], "colour": colour}
                # Other bars only continue a value from records that are left out.
                bars.append(bar | self._describe(at) if at == columns[start] else bar)
            replicas.append({"name": self.owner.text(code), "bars": bars})

        verdicts = [
            _compare([values.get(at) for at in held]) for held in zip(*sources, strict=True)
        ]
        return {
            "picture": "values",
            "key": self.key,
            "unit": self.run.execution.derive(Times).unit,
            "columns": [self._describe_column(columns, k) for k in range(len(columns))],
            "replicas": replicas,
            "agreement": [
                {"start": start, "end": end, "text": verdict}
                for verdict, start, end in _find_runs(verdicts)
                if verdict
            ],
            "faults": list(self._locate_faults(columns))[:MAX_FAULTS],
            "total": len(self.rows),
            "gone": sorted(self.gone)[:MAX_REPLICAS],
            "ends_agreed": not len(self.steps) and verdicts[-1] == "agree",
        }

    def _choose_records(self) -> Int64:
        """Returns the records nearest to the steps, and to where the replicas part and agree.

        Without steps, they end where the replicas agree for good.
        """
        count = len(self.rows)
        held = self.value.array[np.maximum(self.source, 0)]
        differ = (held != held[0]).any(axis=0) & (self.source >= 0).all(axis=0)
        bounds = np.flatnonzero(np.diff(differ, prepend=False, append=False)).reshape(-1, 2)
        if len(self.steps):
            bounds = bounds[(bounds[:, 0] <= self.steps[-1]) & (bounds[:, 1] > self.steps[-1])]
        position = self.run.numbering.position[self.rows]
        ends = np.minimum(bounds, count - 1)
        longest = ends[order_by(position[ends[:, 0]] - position[ends[:, 1]])[:1]]
        calls = map(self.run.names.find_call, self.rows[self.steps].tolist())
        causes = np.flatnonzero(isin(self.rows, [row for row in calls if row is not None]))
        last = self.steps if len(self.steps) else ends[-1:].ravel()
        anchors = unique(np.concatenate([last, causes, longest.ravel()]))
        return _find_nearest(anchors if len(anchors) else np.array([count - 1]), count)

    def _look_up(self, latest: Int64, at: int) -> int:
        return GAP if at == GAP else int(latest[at])

    def _read_value(self, at: int) -> str:
        """Returns a record's value. Clients' values are JSON, and replicas' values are text."""
        text = self.value.text(int(self.value.array[at]))
        if not text and self.run.has_value[self.rows[at]]:
            return '""'
        return NOTHING if text in ("", "null") else text.removeprefix('"').removesuffix('"')

    def _describe(self, at: int) -> dict[str, Any]:
        """Returns a record's event, and what kind of record it is."""
        trace = self.run.trace
        row = int(self.rows[at])
        name = trace.fields(row).get("name")
        if name == DELIVER:
            caption = self.run.names.describe(row)
        elif name == RESET:
            caption = "state lost"
        else:
            caption = "read" if trace.kind[row] == Kind.OK else "state"
        return {"event": trace.event(row), "caption": caption}

    def _describe_column(self, columns: Sequence[int], k: int) -> dict[str, Any]:
        if columns[k] == GAP:
            return {"skipped": columns[k + 1] - columns[k - 1] - 1}
        execution = self.run.execution
        row = int(self.rows[columns[k]])
        column: dict[str, Any] = {
            "event": execution.trace.event(row),
            "time": execution.derive(Times).at(row),
        }
        if self.is_write[columns[k]]:
            client = execution.trace.processes[execution.trace.process[row]]
            verb, _, argument = self.run.names.describe_call(row).partition(" ")
            column["write"] = [client, verb, argument]
        return column

    def _locate_faults(self, columns: Sequence[int]) -> Iterator[dict[str, Any]]:
        """Yields the faults that last into the columns. They begin and end between two records."""
        position = self.run.numbering.position
        places = [k for k, at in enumerate(columns) if at != GAP]
        shown = position[self.rows[[columns[k] for k in places]]]
        between = [0, *((np.array(places[:-1]) + places[1:]) / 2).tolist(), len(columns)]
        for fault in self.run.faults:
            start = int(shown.searchsorted(position[fault.start]))
            end = len(shown) if fault.end is None else int(shown.searchsorted(position[fault.end]))
            if fault.start != fault.end and end > 0 and start < len(shown):
                state = "down" if fault.state == "crash" else fault.state
                subject = " | ".join(fault.groups) or fault.process or fault.messages
                text = f"{state}: {subject}".removesuffix(": ")
                event = self.run.trace.event(fault.start)
                yield {"start": between[start], "end": between[end], "text": text, "event": event}


def _find_nearest(anchors: Int64, count: int) -> Int64:
    """Returns the anchors and the records around them. The last anchor ends them if possible."""
    around = anchors[:, None] + np.arange(-MAX_RECORDS, MAX_RECORDS)
    near = unique(np.clip(around, 0, count - 1).ravel())
    distance = np.abs(near[:, None] - anchors).min(axis=1)
    ranked = near[np.lexsort((distance, near > anchors.max()))]
    return np.sort(ranked[: max(MAX_RECORDS, len(anchors))])


def _read_texts(
    trace: Trace, rows: Int64, *fields: str, otherwise: pa.Array | None = None
) -> Column:
    """Returns for each row the first of these fields that it has. The default is empty."""
    columns = [column for column in map(trace.get, fields) if column is not None]
    texts = [pc.cast(column.take(rows).to_arrow(), pa.string()) for column in columns]
    last = pa.repeat("", len(rows)) if otherwise is None else otherwise
    first = from_arrow(pc.coalesce(*texts, last))
    assert isinstance(first, Column), "strings are not lists"
    return first


def _find_runs(items: Sequence[Any]) -> Iterator[tuple[Any, int, int]]:
    """Yields each run of equal items, with its start and its end."""
    start = 0
    for item, run in groupby(items):
        end = start + len(list(run))
        yield item, start, end
        start = end


def _compare(values: Sequence[object]) -> str:
    """Says whether the replicas agree. It is empty if that depends on a value that is None."""
    if len({value for value in values if value is not None}) > 1:
        return "differ"
    return "" if None in values else "agree"

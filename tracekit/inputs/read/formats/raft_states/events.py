"""Turns the successive states of a cluster's servers into events."""

from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from operator import attrgetter
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import order_by
from tracekit.inputs.parse.columns import constant
from tracekit.inputs.read.formats.raft_states.fields import find_distinct_rows
from tracekit.inputs.read.formats.raft_states.half_steps import Elections, Step
from tracekit.inputs.read.formats.raft_states.lines import NOBODY, ROLES, Line, State, TermRuns
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life, find_teardown
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column, from_arrow
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace
from tracekit.trace.values.code_places import FILE, FUNCTION, describe_place

Row = dict[str, Any]
Columns = dict[str, Any]
"""Holds a list or an array for each field, with None for an absent value."""
LOG_CHANGE = ("raft.snapshot_index", "raft.snapshot_term", "raft.log_from", "raft.entry_terms")
PERSISTENT = {part: attrgetter(part) for part in ("log", "term", "vote")}
UNBORN = State(0, "follower", NOBODY, 0, TermRuns(), next_indexes="", saved="", configuration=None)
"""Precedes a server's first state."""
MAY_REFUSE = "CondInstallSnapshot"
"""In some years of MIT's lab, the service asks this function whether to take a snapshot."""


@lru_cache(maxsize=128)
def name_of(server: int) -> str:
    """Returns the name of a server's process."""
    return f"S{server}"


class Steps:
    """The states in one file, life after life. Each row has a line, a state and the one before.

    lives: those that have states, each with its rows.
    """

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self.old: list[State] = []
        self.new: list[State] = []
        self.lives: list[tuple[Life, range]] = []
        self.latest: dict[int, State] = {}

    def add(self, life: Life, steps: list[Step]) -> None:
        """Appends the states of a life."""
        if not steps:
            return
        server = life.lines[0].server
        states = [state for _, state in steps]
        self.lives.append((life, range(len(self.lines), len(self.lines) + len(steps))))
        self.lines += [line for line, _ in steps]
        self.old += [self.latest.get(server, UNBORN), *states[:-1]]
        self.new += states
        self.latest[server] = states[-1]

    def read_both(self, attribute: str, kind: type[Any] = np.int64) -> list[NDArray[Any]]:
        """Returns an attribute of the old states, and of the new ones."""
        return [_get(states, attribute, kind) for states in (self.old, self.new)]


class Translator:
    """Gives the events of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._elections = Elections(cluster)
        self._teardown = set(find_teardown(cluster))
        self._may_refuse_snapshots = any(
            MAY_REFUSE in line.functions
            for life in cluster.lives
            for line in life.lines
            if line.state
        )

    def translate(self, lives: Iterable[Life]) -> pa.Table:
        """Returns the events of the lives in one file, in the order of their lines."""
        steps = Steps()
        installs: list[Line] = []
        others: list[Line] = []
        for life in lives:
            steps.add(life, list(self._elections.settle(life)))
            installs += self._find_installs(life, steps.latest.get(life.lines[0].server))
            others += [line for line in life.lines if line.state is None]

        # Index 0 is a placeholder.
        applies = [line for line in others if line.event == "apply" and line.amount]
        crashes = [line for line in others if line.event == "stop" and line not in self._teardown]
        holds = [line for line in others if line.event == "held"]
        commands = {"smr.command": _get_texts(applies, "command")}
        reasons = {"raft.reason": [f"has held its lock for {line.amount} s" for line in holds]}
        parts = (
            self._translate_states(steps),
            _new_rows(installs, "smr.install") | {"smr.index": _get(installs, "amount")},
            _new_rows(applies, "smr.apply") | {"smr.index": _get(applies, "amount")} | commands,
            _new_rows(crashes, "raft.crash", "crash"),
            _new_rows(holds, "raft.blocked") | reasons,
        )
        events = pa.concat_tables(map(pa.table, parts), promote_options="default")
        return events.take(order_by(events["line"].to_numpy()))

    def _translate_states(self, steps: Steps) -> Columns:
        changes, ends = _describe_logs(steps)
        columns = _new_rows(steps.lines, "raft.state")
        columns["name"] = _choose_names(steps, changes)
        for row, fields in self._find_rare_fields(steps, changes):
            for name, value in fields.items():
                if name not in columns:
                    columns[name] = [None] * len(steps.lines)
                columns[name][row] = value
        return columns | changes | _describe_states(steps.new, ends)

    def _find_rare_fields(self, steps: Steps, changes: Columns) -> Iterator[tuple[int, Row]]:
        """Yields the fields of starts, rollbacks and new configurations, each with its row."""
        for life, rows in steps.lives:
            first = rows.start
            yield first, self._describe_start(life, steps.lines[first], steps.old[first])

        changed_from = changes["raft.log_from"]
        only_removes = changed_from.astype(bool) & ~changes["raft.entry_terms"].astype(bool)
        for row in np.flatnonzero(only_removes).tolist():
            if self._removes_stale_entries(steps, row, changed_from[row]):
                yield row, {"raft.rollback": True}

        if not self._cluster.configurations:
            return
        for _, rows in steps.lives:
            configuration = None
            for row in rows:
                stated = steps.new[row].configuration
                if stated and stated != configuration:
                    configuration = stated
                    yield row, {"raft.voters": list(map(name_of, stated.voters))}
                    yield row, {"raft.voters_outgoing": list(map(name_of, stated.outgoing))}

    def _describe_start(self, life: Life, line: Line, old: State) -> Row:
        fields: Row = {}
        if old is UNBORN:
            fields["name"] = "raft.init"
            if not self._cluster.configurations:
                fields["raft.voters"] = list(map(name_of, sorted(self._cluster.servers)))
        if line.event != "start" or line.state is None:
            return fields
        if old is not UNBORN and life.previous:
            fields |= {"name": "raft.restart", "kind": "restart"}
            fields |= _describe_loss(life.previous, line.state)
        return fields | {"smr.index": line.state.log.snapshot_index}

    def _removes_stale_entries(self, steps: Steps, row: int, index: int) -> bool:
        """Whether a follower's leader lacks the entries that it removes from an index on.

        Many remove the entry that fails the consistency check, and get the right one later.
        """
        old = steps.old[row]
        term = steps.new[row].term
        leaders_log = self._elections.winners_logs.get(term)
        if leaders_log is None or old is UNBORN or steps.lines[row].event == "start":
            return False
        return old.log.term_at(index) not in (term, leaders_log.term_at(index))

    def _find_installs(self, life: Life, final: State | None) -> Iterator[Line]:
        """Yields the lines at which the service takes a snapshot. Its index is their `amount`."""
        if not self._may_refuse_snapshots:
            yield from (line for line in life.lines if line.event == "install")
            return

        offered: dict[int, Line] = {}
        last_applied = life.lines[0]
        for line in life.lines:
            if line.event == "install":
                offered[line.amount] = line
            elif line.event == "apply" and line.amount:
                # Only the next command shows that the service took a snapshot.
                if offered.pop(line.amount - 1, None):
                    yield line._replace(amount=line.amount - 1)
                last_applied = line

        taken = final and offered.get(final.log.snapshot_index)
        if taken and taken.number > last_applied.number:
            yield taken


def build_trace(path: str, cluster: Cluster, translator: Translator, run: Run) -> Trace:
    """Returns the events of the servers that have printed to one file."""
    processes = [name_of(server) for server in sorted(cluster.running)]
    events = translator.translate(cluster.lives)
    if not len(events):
        return TraceBuilder(processes, run).build(at=path, path=path)

    columns: dict[str, AnyColumn] = {"source": constant(Path(path).name, len(events))}
    if cluster.is_in_line_order:
        columns["index"] = Column(np.arange(len(events)))
    fields = {
        name: from_arrow(events[name].combine_chunks())
        for name in events.column_names
        if events[name].null_count < len(events)
    }
    # As in any recording, the fields are in the order in which they first occur.
    columns |= sorted(fields.items(), key=lambda item: int(item[1].filled.argmax()))
    return assemble(columns, at=path, processes=processes, run=run, path=path)


def _get(items: Sequence[Any], attribute: str, kind: type[Any] = np.int64) -> NDArray[Any]:
    return np.fromiter(map(attrgetter(attribute), items), kind, len(items))


def _get_texts(items: Sequence[Any], attribute: str) -> list[str | None]:
    return [text or None for text in map(attrgetter(attribute), items)]


def _new_rows(lines: Sequence[Line], name: str, kind: str = "internal") -> Columns:
    # The callers of a start are the tester's.
    functions = (
        line.functions.partition(",")[0] if line.event == "start" else line.functions
        for line in lines
    )
    return {
        "process": [name_of(line.server) for line in lines],
        "kind": [kind] * len(lines),
        "name": [name] * len(lines),
        "time_ns": _get(lines, "time_ns"),
        "line": _get(lines, "number"),
        FUNCTION: [names or None for names in functions],
        FILE: _get_texts(lines, "file"),
    }


def _describe_states(states: Sequence[State], log_ends: Columns) -> Columns:
    return {
        "raft.observed": np.ones(len(states), np.bool_),
        "raft.term": _get(states, "term"),
        "raft.role": _get(states, "role", object),
        "raft.vote": ["" if state.vote == NOBODY else name_of(state.vote) for state in states],
        "raft.commit": np.maximum(_get(states, "commit"), 0),
        **log_ends,
        "raft.next_indexes": _get_texts(states, "next_indexes"),
    }


def _describe_logs(steps: Steps) -> tuple[Columns, Columns]:
    """Returns how each step changes its log, and where that then ends."""
    olds = _get(steps.old, "log", object)
    news = _get(steps.new, "log", object)
    # Most servers make the same changes, and nearby lines share one object for equal logs.
    identities = (np.fromiter(map(id, logs), np.int64) for logs in (olds, news))
    examples, codes = find_distinct_rows(*identities)
    logs = news[examples]
    changes = list(map(_describe_log_change, olds[examples], logs, strict=True))

    def spread(values: Iterable[Any]) -> NDArray[Any]:
        return np.fromiter(values, object)[codes]

    ends = {
        "raft.last_index": spread(log.last_index for log in logs),
        "raft.last_term": spread(log.term_at(log.last_index) for log in logs),
    }
    return {name: spread(one.get(name) for one in changes) for name in LOG_CHANGE}, ends


def _describe_log_change(old: TermRuns, new: TermRuns) -> Row:
    change: Row = {}
    after_snapshot = new.snapshot_index + 1
    first_changed = after_snapshot if old is UNBORN.log else new.first_difference(old)
    if new.snapshot_index not in (0, old.snapshot_index):
        own_term = old.term_at(new.snapshot_index)
        change["raft.snapshot_index"] = new.snapshot_index
        change["raft.snapshot_term"] = new.snapshot_term or None
        if new.runs and new.snapshot_term != own_term:
            first_changed = after_snapshot
    if first_changed is not None:
        change["raft.log_from"] = first_changed
        change["raft.entry_terms"] = new.terms_from(first_changed)
    return change


def _choose_names(steps: Steps, changes: Columns) -> NDArray[Any]:
    old_term, term = steps.read_both("term")
    old_role, role = steps.read_both("role", object)
    old_commit, commit = steps.read_both("commit")
    old_snapshot, snapshot = steps.read_both("log.snapshot_index")
    is_leader = role == "leader"
    # An installed snapshot raises a follower's commit index to its own, and no further.
    own_commit = np.where(is_leader, commit, np.maximum(old_commit, commit - 1))
    has_new_role = (term != old_term) | (role != old_role)
    # Indexes count from 1, so only an absent one is false.
    has = {name: column.astype(bool) for name, column in changes.items()}
    conditions = {
        "raft.take_snapshot": (old_snapshot < snapshot) & (snapshot <= own_commit),
        **{f"raft.become_{one}": has_new_role & (role == one) for one in ROLES},
        "raft.propose": is_leader & has["raft.entry_terms"],
        "raft.commit": (commit > old_commit) & ~has["raft.log_from"] & ~has["raft.snapshot_index"],
        "raft.state": np.ones(len(role), np.bool_),
    }
    first_met = np.argmax(list(conditions.values()), axis=0)
    names: NDArray[Any] = np.array(list(conditions), object)[first_met]
    return names


def _describe_loss(previous: Life, restored: State) -> Row:
    """Says why a server restarts without the log, term or vote that it had."""
    steps = list(previous.states())
    if not steps or not restored.saved:
        return {}
    last = steps[-1][1]
    if last.saved != restored.saved and restored.term:
        return {}  # It was stopped in the middle of a step.

    for part, read in PERSISTENT.items():
        if read(last) == read(restored):
            continue
        for (_, old), (line, new) in pairwise(steps):
            if read(old) != read(new) and old.saved == new.saved == restored.saved:
                place = describe_place(line.functions, line.file) or f"line {line.number}"
                return {"raft.lost": f"The {part} was changed but not saved in {place}."}
        advice = "Check that it is saved after each change, and restored before tracing starts."
        return {"raft.lost": f"The {part} did not survive the crash. {advice}"}
    return {}

"""Turns the successive states of a cluster's servers into events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import pairwise
from operator import attrgetter
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.inputs.parse.columns import constant
from tracekit.inputs.read.formats.raft_states.half_steps import Elections
from tracekit.inputs.read.formats.raft_states.lines import NOBODY, Line, State, TermRuns
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life, find_teardown
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import Column
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace
from tracekit.trace.values.code_places import FILE, FUNCTION, describe_place

Row = dict[str, Any]
PERSISTENT = {part: attrgetter(part) for part in ("log", "term", "vote")}
MAY_REFUSE = "CondInstallSnapshot"
"""In some years of MIT's lab, the service asks this function whether to take a snapshot."""


def name_of(server: int) -> str:
    """Returns the name of a server's process."""
    return f"S{server}"


class Translator:
    """Gives the events of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._elections = Elections(cluster)
        self._teardown = set(find_teardown(cluster))
        self._latest: dict[int, State] = {}
        self._may_refuse_snapshots = any(
            MAY_REFUSE in line.functions for life in cluster.lives for line, _ in life.states()
        )

    def translate(self, lives: Iterable[Life]) -> list[Row]:
        """Returns the events of the lives in one file, in the order of their lines."""
        self._latest.clear()
        rows: list[Row] = []
        for life in lives:
            rows += self._translate_states(life)
            rows += self._translate_deliveries(life)
            for line in life.lines:
                if line.event == "stop" and line not in self._teardown:
                    rows.append(_new_row(line, "raft.crash", "crash"))
                elif line.event == "held":
                    reason = f"has held its lock for {line.amount} s"
                    rows.append(_new_row(line, "raft.blocked") | {"raft.reason": reason})
        return sorted(rows, key=lambda row: row["line"])

    def _translate_states(self, life: Life) -> Iterator[Row]:
        configuration = None
        for line, new in self._elections.settle(life):
            old = self._latest.get(line.server)
            self._latest[line.server] = new
            change = _describe_log_change(old.log if old else None, new.log)
            if old is None:
                row = _new_row(line, "raft.init")
                if not self._cluster.configurations:
                    row["raft.voters"] = list(map(name_of, sorted(self._cluster.servers)))
            elif line.event == "start" and life.previous and line.state:
                row = _new_row(line, "raft.restart", "restart")
                row |= _describe_loss(life.previous, line.state)
            else:
                row = _new_row(line, _choose_name(old, new, change))
                if self._removes_stale_entries(old, new, change):
                    row["raft.rollback"] = True
            if line.event == "start":
                row["smr.index"] = new.log.snapshot_index
            if new.configuration and new.configuration != configuration:
                configuration = new.configuration
                row["raft.voters"] = list(map(name_of, configuration.voters))
                row["raft.voters_outgoing"] = list(map(name_of, configuration.outgoing))
            yield row | change | _describe_state(new)

    def _removes_stale_entries(self, old: State, new: State, change: Row) -> bool:
        """Whether a follower only removes entries that its leader does not have.

        Many remove the entry that fails the consistency check, and get the right one later.
        """
        leaders_log = self._elections.winners_logs.get(new.term)
        if leaders_log is None or change.get("raft.entry_terms") != []:
            return False
        index = change["raft.log_from"]
        return old.log.term_at(index) not in (new.term, leaders_log.term_at(index))

    def _translate_deliveries(self, life: Life) -> Iterator[Row]:
        """Yields what the service gets."""
        offered: dict[int, Line] = {}
        last_applied = life.lines[0]
        for line in life.lines:
            if line.event == "install" and self._may_refuse_snapshots:
                offered[line.amount] = line
            elif line.event == "install":
                yield _new_row(line, "smr.install") | {"smr.index": line.amount}
            elif line.event == "apply" and line.amount:  # Index 0 is a placeholder.
                # Only the next command shows that the service took a snapshot.
                if offered.pop(line.amount - 1, None):
                    yield _new_row(line, "smr.install") | {"smr.index": line.amount - 1}
                command = {"smr.index": line.amount, "smr.command": line.command or None}
                yield _new_row(line, "smr.apply") | command
                last_applied = line

        final = self._latest.get(last_applied.server)
        taken = final and offered.get(final.log.snapshot_index)
        if taken and taken.number > last_applied.number:
            yield _new_row(taken, "smr.install") | {"smr.index": taken.amount}


def build_trace(path: str, cluster: Cluster, translator: Translator, run: Run) -> Trace:
    """Returns the events of the servers that have printed to one file."""
    builder = TraceBuilder([name_of(server) for server in sorted(cluster.running)], run)
    for row in translator.translate(cluster.lives):
        builder.add(row)
    columns = {"source": constant(Path(path).name, len(builder))}
    if cluster.is_in_line_order:
        columns["index"] = Column(np.arange(len(builder)))
    return builder.build(at=path, path=path, columns=columns)


def _new_row(line: Line, name: str, kind: str = "internal") -> Row:
    # The callers of a start are the tester's.
    functions = line.functions.partition(",")[0] if line.event == "start" else line.functions
    return {
        "process": name_of(line.server),
        "kind": kind,
        "name": name,
        "time_ns": line.time_ns,
        "line": line.number,
        FUNCTION: functions or None,
        FILE: line.file or None,
    }


def _describe_state(state: State) -> Row:
    return {
        "raft.observed": True,
        "raft.term": state.term,
        "raft.role": state.role,
        "raft.vote": "" if state.vote == NOBODY else name_of(state.vote),
        "raft.commit": max(state.commit, 0),
        "raft.last_index": state.log.last_index,
        "raft.last_term": state.log.term_at(state.log.last_index),
        "raft.next_indexes": state.next_indexes or None,
    }


def _describe_log_change(old: TermRuns | None, new: TermRuns) -> Row:
    change: Row = {}
    after_snapshot = new.snapshot_index + 1
    first_changed = new.first_difference(old) if old else after_snapshot
    old = old or TermRuns()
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


def _choose_name(old: State, new: State, change: Row) -> str:
    # An installed snapshot raises a follower's commit index to its own, and no further.
    own_commit = new.commit if new.role == "leader" else max(old.commit, new.commit - 1)
    if old.log.snapshot_index < new.log.snapshot_index <= own_commit:
        return "raft.take_snapshot"
    if (new.term, new.role) != (old.term, old.role):
        return f"raft.become_{new.role}"
    if new.role == "leader" and change.get("raft.entry_terms"):
        return "raft.propose"
    if new.commit > old.commit and not change:
        return "raft.commit"
    return "raft.state"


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

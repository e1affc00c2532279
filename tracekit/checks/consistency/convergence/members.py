"""Finds the replicas that a pass must cover. In a fault test, the broken one is the silent one.

    primary   reads 11 ---- reads 12 ---------------- reads 12
    replica1  reads 11 ------ reads 12 -------------- reads 12
    replica2  reads 11 -------- reads 11 ------------ times out      not heard from
                          |<----- settle ----->|

Two final reads agree here, and that says nothing about replica2. Only a replica that has crashed
for good, or has left, need not be heard from.
"""

from collections.abc import Mapping

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, isin, order_by, unique
from tracekit.base.statements import Statement, Why
from tracekit.base.words import listed
from tracekit.checks.consistency.convergence.final_reads import (
    FinalReads,
    are_reads,
    find_replicas,
    find_writes,
)
from tracekit.checks.consistency.history import History
from tracekit.checks.consistency.session_history import SessionHistory
from tracekit.history.operations import BEGINNING, Outcome
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.trace.trace import Trace

MAX_NAMED = 5
"""The most replicas that a sentence names."""
SAY_IF_GONE = "if a replica is gone for good, log that, with the verb crash or leave"
TOGETHER_NS = 10**9
"""What is recorded within this time of the last state or read counts as recorded at the end."""


def find_departures(trace: Trace, moment: Int64) -> dict[str, int]:
    """Returns when each process crashed for good or left.

    moment: shape (n,): orders the rows.
    """
    departures = {}
    status = trace.get("dht.status")  # The verbs `join` and `leave` set it.
    if status is not None:
        rows = np.flatnonzero(status.filled)
        last = {trace.process[row]: row for row in rows[order_by(moment[rows])].tolist()}
        for process, row in last.items():
            if status.at(row) == "left":
                departures[trace.processes[process]] = int(moment[row])

    faults = np.flatnonzero(trace.is_kind(*FAULTS))
    for episode in episodes(trace, faults[order_by(moment[faults])].tolist()):
        if episode.state in ("crash", "kill") and episode.end in (None, episode.start):
            departures[episode.process] = int(moment[episode.start])
    return departures


def find_gone(
    departures: Mapping[str, int], last_seen: Mapping[str, int], *, is_timed: bool
) -> set[str]:
    """Returns the replicas that departed during the run, and were not just stopped at its end.

    last_seen: when each replica last showed what it holds.
    """
    ends = [moment for name, moment in last_seen.items() if name not in departures]
    if is_timed:
        ends += [moment - TOGETHER_NS for moment in last_seen.values()]
    end = max(ends, default=BEGINNING)
    return {
        name
        for name, moment in departures.items()
        if last_seen.get(name, BEGINNING) <= moment < end
    }


def find_last_reads(history: History) -> tuple[Int64, Int64, list[str]]:
    """Returns each replica's last read of each key, the replica of each, and the replicas' names.

    A read counts even if it got no response, unless an earlier one did.
    """
    operations = history.operations
    reads = np.flatnonzero(are_reads(operations))
    is_answered = operations.outcome[reads] == Outcome.OK
    reads = reads[order_by(is_answered, operations.end[reads], reads)[::-1]]
    replica, names = find_replicas(history.execution, reads)
    _, last = np.unique(combine_codes(replica, operations.keys[0][reads]), return_index=True)
    return reads[last], replica[last], names


def why_unheard(history: SessionHistory, final: FinalReads) -> list[Statement]:
    """The reason if some replica served reads, but its final reads do not cover them.

    It needs a final read, and one of each key whose final value it has not yet returned.
    """
    if not len(final.entry):
        return []
    trace = history.execution.trace
    reads, replica, names = find_last_reads(history)
    key = history.operations.keys[0][reads]
    is_behind = _are_behind(history, final, reads, replica)
    is_silent = ~isin(replica, final.replica)
    if trace.outline is not None:  # Another part may have the replica's final reads.
        is_silent &= isin(key, final.key)
    is_unheard = (is_behind | is_silent) & _are_replicas(history, replica, final)
    if not is_unheard.any():
        return []

    gone = _find_gone_readers(history, reads, replica, names)
    is_unheard &= np.array([name not in gone for name in names])[replica]
    if not is_unheard.any():
        return []
    first = int(np.argmax(is_unheard * (1 + is_behind)))
    name = names[replica[first]]
    if is_silent[first]:
        silent = [names[code] for code in unique(replica[is_unheard & is_silent]).tolist()]
        why = f"there is no final read from {listed(silent[:MAX_NAMED], 'or')}"
    else:
        why = f"there is no final read of {history.key_name(int(key[first]))} from {name}"
    if is_behind[first] and history.operations.outcome[reads[first]] == Outcome.OK:
        place = trace.place(history.row(reads[first], completed=True))
        why += f", and {name} last returned an older value ({place})"
    return [Statement(Why.NOT_SETTLED, why)]


def _are_behind(history: SessionHistory, final: FinalReads, reads: Int64, replica: Int64) -> Bool:
    """Which of the replicas' last reads are neither final nor have the final value of their key."""
    operations = history.operations
    results = operations.returned
    assert results is not None, "reads were judged"
    key = operations.keys[0][reads]
    example_of_key = np.full(len(final.judged), -1)
    example_of_key[final.key] = history.sessions.operation[final.entry]
    example = example_of_key[key]

    is_same = (results.filled[reads] == results.filled[example]) & ~results.differs(reads, example)
    is_same &= operations.outcome[reads] == Outcome.OK
    width = len(final.names)
    is_final = isin(key * width + replica, final.key * width + final.replica)
    is_behind: Bool = (example >= 0) & ~is_same & ~is_final
    return is_behind


def _are_replicas(history: History, replica: Int64, final: FinalReads) -> Bool:
    """Tells replicas from clients that are only assumed to have one.

    Callers are replicas if those that make the final reads also write. If not, those reads are an
    audit, and the other callers have simply finished.
    """
    operations = history.operations
    is_server: Bool = replica >= len(history.execution.trace.processes)
    writers = operations.process[find_writes(operations)[0]]
    return is_server | isin(final.replica, writers).any()


def _find_gone_readers(
    history: History, reads: Int64, replica: Int64, names: list[str]
) -> set[str]:
    trace = history.execution.trace
    operations = history.operations
    column = operations.real_time.column
    clock = trace.get(column or "")
    moment = np.arange(len(trace)) if clock is None else clock.array

    is_answered = operations.outcome[reads] == Outcome.OK
    latest = np.full(len(names), BEGINNING)
    np.maximum.at(latest, replica[is_answered], moment[operations.row[reads[is_answered]]])
    last_seen = {names[code]: int(latest[code]) for code in unique(replica).tolist()}
    return find_gone(find_departures(trace, moment), last_seen, is_timed=column in PHYSICAL_CLOCKS)

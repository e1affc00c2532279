"""Shows where Raft servers were left, if they print their state only when it changes.

Such servers fall silent in a stall, so their last states are the best evidence of it.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.analysis.progress.story import as_notes
from tracekit.analysis.stall import Stall, State
from tracekit.base.arrays import Int64
from tracekit.base.words import listed
from tracekit.trace.origins.runner_tests import PASSED, marked_test
from tracekit.trace.trace import Trace, having
from tracekit.trace.values.code_places import place_of

Sentence = tuple[str, int]
UNSEEN_FAULTS = "The states do not show which servers the test had cut off."


def add_last_states(stall: Stall | None, trace: Trace) -> Stall | None:
    """Adds each server's last state to the story of a test that did not pass."""
    test = marked_test(trace.run)
    if test and test.verdict == PASSED:
        return stall
    servers = [np.flatnonzero(trace.process == code) for code in range(len(trace.processes))]
    blocked = [sentence for rows in servers for sentence in _describe_block(trace, rows)]
    states = [sentence for rows in servers for sentence in _describe_server(trace, rows)]
    has_trouble = test is not None and (test.has_failed or test.is_unfinished)
    if not states or not (has_trouble or stall or blocked):
        return stall

    notes = as_notes([*blocked, *states], trace)
    if stall and stall.kind not in ("test-failed", "errors"):
        # The usual advice is about templates, and about logs that go on during a stall.
        advice = "" if stall.is_stuck else UNSEEN_FAULTS
        return replace(stall, notes=(*stall.notes, *notes), advice=advice)
    finding = "No rule is known to be broken."
    if test and has_trouble:
        outcome = "failed" if test.has_failed else "did not finish"
        finding = f"The test {outcome}, and no rule is known to be broken."
    quotes = stall.quotes if stall else ()
    return Stall(
        state=State.NOTED,
        kind="test-failed",
        summary=f"{finding} The servers ended like this:",
        event=notes[0].event,
        source=notes[0].source,
        notes=notes,
        quotes=quotes,
    )


def _last(trace: Trace, rows: Int64, column: str) -> Any:
    """The last value of a column in some rows, or None."""
    filled = rows[having(trace, column)[rows]]
    return trace.columns[column].at(int(filled[-1])) if len(filled) else None


def _describe_block(trace: Trace, rows: Int64) -> Iterator[Sentence]:
    """A server prints its state when it releases a lock that it has held for long."""
    is_blocked = trace.named("raft.blocked")
    for row in rows[(is_blocked | having(trace, "raft.observed"))[rows]][-1:].tolist():
        if is_blocked[row]:
            name = trace.processes[trace.process[row]]
            place = place_of(trace, row)
            where = f" It took it in {place}." if place else ""
            yield f"{name} never released its lock.{where}", row


def _describe_server(trace: Trace, rows: Int64) -> Iterator[Sentence]:
    state = rows[having(trace, "raft.observed")[rows]][-1:]
    if not len(state):
        return
    row = int(state[0])
    name = trace.processes[trace.process[row]]
    role = _last(trace, state, "raft.role")
    term = _last(trace, state, "raft.term")
    parts = [f"{role} in term {term}", _describe_log(trace, state)]
    if snapshot := _last(trace, rows, "raft.snapshot_index"):
        parts.append(f"snapshot {snapshot}")
    parts.append(f"commit {_last(trace, state, 'raft.commit')}")
    parts.append(f"applied {_last(trace, rows, 'smr.index') or 0}")
    parts += _describe_voters(trace, rows)
    if trace.named("raft.crash")[rows[-1]]:
        parts.append("stopped")
    yield f"{name}: {', '.join(parts)}.", row

    if next_indexes := _last(trace, state, "raft.next_indexes"):
        voters = _last(trace, rows, "raft.voters") or ()
        indexes = next_indexes.split(",")
        pairs = zip(voters, indexes, strict=False)
        others = [f"{index} for {voter}" for voter, index in pairs if voter != name]
        if others and len(voters) == len(indexes):
            yield f"{name}'s next index is {listed(others)}.", row


def _describe_voters(trace: Trace, rows: Int64) -> Iterator[str]:
    """Yields the voters that a server has printed, unless they are simply all servers."""
    if "raft.voters_outgoing" not in trace:  # No server prints its voters.
        return
    voters = _last(trace, rows, "raft.voters")
    if not voters:
        yield "voters unknown"
    elif outgoing := _last(trace, rows, "raft.voters_outgoing"):
        yield f"voters {' '.join(voters)} jointly with {' '.join(outgoing)}"
    elif set(voters) != set(trace.processes):
        yield f"voters {' '.join(voters)}"


def _describe_log(trace: Trace, state: Int64) -> str:
    index = _last(trace, state, "raft.last_index")
    term = _last(trace, state, "raft.last_term")
    if not index:
        return "empty log"
    return f"log to {index} (term {term})" if term else f"log to {index}"

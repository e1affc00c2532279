"""Finds signs that state lines do not show the servers as they were. Then they prove nothing."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from tracekit.inputs.read.formats.raft_states.events import name_of
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life


def find_doubt(cluster: Cluster) -> str | None:
    """Returns the first such sign, and what to do about it."""
    for find in (_find_missing_lines, _find_wrong_indexes, _find_namesakes):
        for life in cluster.lives:
            if doubt := next(find(life), None):
                return doubt
    return None


def _find_missing_lines(life: Life) -> Iterator[str]:
    for expected, line in enumerate(life.lines):
        if line.seq != expected or (line.event == "start") != (expected == 0):
            yield (
                f"a state line of {name_of(line.server)} is missing before line {line.number}; "
                "give the test's whole output"
            )


def _find_wrong_indexes(life: Life) -> Iterator[str]:
    """These are the usual slips in adapting the function that reads the state."""
    first = life.lines[0].state
    if first and life.previous is None:
        if first.commit < 0:
            yield (
                "the commit index starts below 0; if your log counts from 0, "
                "add 1 to the commit index and the snapshot's index in stateToTrace"
            )
        if first.log.last_index and (first.term == 0 or first.log.term_at(1) == 0):
            yield "a new server's log is not empty; leave out its placeholder in stateToTrace"

    for (_, old), (line, new) in pairwise(life.states()):
        shrinks = new.log.last_index < old.log.last_index
        if shrinks and not new.log.snapshot_index and "snapshot" in line.functions.lower():
            yield (
                f"the log is compacted at line {line.number}, but its snapshot stays at 0; "
                "set the snapshot's index and term in stateToTrace"
            )


def _find_namesakes(life: Life) -> Iterator[str]:
    """A server that has been replaced is cut off, so it cannot go on committing."""
    commits = {line.state.commit for line in life.late_lines if line.state}
    if len(commits) > 2:
        yield (
            f"two servers named {name_of(life.lines[0].server)} run at once; "
            "trace one Raft group, and run one test at a time"
        )

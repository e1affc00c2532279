"""Finds what is suspicious in state lines, although it proves no violation."""

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise

from tracekit.base.words import listed
from tracekit.inputs.read.formats.raft_states.events import name_of
from tracekit.inputs.read.formats.raft_states.lines import NOBODY
from tracekit.inputs.read.formats.raft_states.lives import Cluster, Life
from tracekit.trace.values.code_places import describe_place

PLACEHOLDER = "null"


def find_doubt(cluster: Cluster) -> str | None:
    """Returns the first sign that the lines misstate the servers. Then they prove nothing."""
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
        is_from_snapshot = first.log.snapshot_term > 0
        has_placeholder = first.log.last_index and (first.term == 0 or first.log.term_at(1) == 0)
        if has_placeholder and not is_from_snapshot:
            yield (
                "a new server's log is not empty; leave out its placeholder, "
                "and count the entries after it from 1 (stateToTrace does this in a lab)"
            )

    for (_, old), (line, new) in pairwise(life.states()):
        if "snapshot" not in line.functions.lower():
            continue
        growth = new.log.last_index - old.log.last_index
        is_first_snapshot = 0 == old.log.snapshot_index < new.log.snapshot_index <= old.commit
        if is_first_snapshot and line.handler == "Snapshot" and abs(growth) == 1:
            yield (
                f"the first snapshot moves the end of the log by one entry, at line {line.number}; "
                "either Snapshot is off by one, or stateToTrace is wrong about the placeholder"
            )
        if growth < 0 and not new.log.snapshot_index:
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


def find_misplaced_command(cluster: Cluster) -> str | None:
    """Returns the first application of another entry's command. Another spelling is no sign."""
    stored: dict[int, set[str]] = defaultdict(set, {0: {PLACEHOLDER}})
    homes = {PLACEHOLDER: "the placeholder"}
    for line, state in cluster.states():
        if line.command:
            stored[state.log.last_index].add(line.command)
            homes.setdefault(line.command, f"entry {state.log.last_index}")

    applied = (line for life in cluster.lives for line in life.lines if line.event == "apply")
    for line in applied:
        own = stored.get(line.amount)
        if own and line.command in homes and line.command not in own:
            place = describe_place(line.functions, line.file) or "your code"
            return (
                f"{name_of(line.server)} applied {line.command} at index {line.amount} "
                f"(line {line.number}), but that is the command of {homes[line.command]}; "
                f"check the index in {place}"
            )
    return None


def note_losses(cluster: Cluster) -> tuple[str, ...]:
    """Returns the first restart that loses a vote, and the first that loses the voters.

    Either breaks a rule only once the server acts on it.
    """
    notes = (
        next((note for life in cluster.lives for note in find(life)), None)
        for find in (_find_forgotten_vote, _find_forgotten_voters)
    )
    return tuple(filter(None, notes))


def _find_forgotten_vote(life: Life) -> Iterator[str]:
    start = life.lines[0]
    earlier = [state for _, state in life.previous.states()] if life.previous else []
    if not earlier or start.state is None or start.state.vote != NOBODY:
        return
    if earlier[-1].term == start.state.term and earlier[-1].vote != NOBODY:
        yield (
            f"{name_of(start.server)} forgot its vote when it restarted (line {start.number}), "
            f"so it could vote twice in term {start.state.term}"
        )


def _find_forgotten_voters(life: Life) -> Iterator[str]:
    """Some libraries find their voters again as they replay the log, so the loss must last."""
    old = life.previous.configurations[-1:] if life.previous else []
    new = life.configurations if old else []
    if len(set(new)) == 1 and old[0].voters and new[0].voters != old[0].voters:
        start = life.lines[0]
        had = listed([name_of(voter) for voter in old[0].voters])
        has = listed([name_of(voter) for voter in new[0].voters] or ["none"])
        yield (
            f"{name_of(start.server)}'s voters changed from {had} to {has} "
            f"when it restarted (line {start.number})"
        )

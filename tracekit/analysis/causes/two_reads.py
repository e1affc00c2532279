"""Decides which of two reads was stale, if they disagree about the order of two writes.

    c1   |-- writes 9 --|      reads 9
    c4       |-- writes 10 --|           reads 10

Either read is right by itself, so a check blames the later one. But if the server that orders the
writes had 9 first, the read of 9 was the stale one.
"""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.causes.calls import Call, Miss, Witness, miss_of
from tracekit.analysis.causes.common import find_servers
from tracekit.analysis.causes.events import Events
from tracekit.analysis.causes.merges import find_kept
from tracekit.analysis.causes.sightings import Evidence, Sighting, find_first_applies
from tracekit.base.arrays import unique
from tracekit.checks.consistency.history import history_of
from tracekit.checks.rules.fields import has_text
from tracekit.checks.rules.witness import operation_at
from tracekit.execution import Execution
from tracekit.history.operations import Outcome
from tracekit.results import Violation


def find_other_miss(violation: Violation, miss: Miss, execution: Execution) -> Miss | None:
    """The read that was stale instead, if the missed write may have come before the source."""
    write = miss.write
    source = miss.source
    # A cas names the value that it replaces.
    if not write or not source or not write.is_unique or not write.overwrites or write.f == "cas":
        return None
    witness = Witness(violation, execution)
    if witness.is_earlier(source, write):
        return None
    for read in witness.reads:
        if (read.key, read.value) == (write.key, write.value) and witness.is_earlier(source, read):
            return Miss(read, source, write)
    return None


def order_writes(
    miss: Miss, evidence: Sequence[Evidence], execution: Execution
) -> list[Sighting] | None:
    """One server's records of a miss's source and write, if they show which came last."""
    assert miss.source and miss.write, "the reads disagree about two writes"
    writes = (miss.source, miss.write)
    pairs: dict[str, list[Sighting]] = {}
    for records in evidence:
        sources, missed = (find_first_applies(records, write) for write in writes)
        for server in sorted(sources.keys() & missed.keys()):
            if sources[server].log == missed[server].log:
                pairs[server] = [sources[server], missed[server]]

    # A server from which both writes spread orders them. The others may get them out of order.
    for server, pair in pairs.items():
        if all(other is pair or _precedes(pair, other, execution) for other in pairs.values()):
            pairs = {server: pair}
            break

    first, second = map(Events(execution).request, writes)
    if (
        first
        and second
        and first.server == second.server
        and _has_one_writer(miss.write, execution)
    ):
        pairs.setdefault(first.server, [first, second])

    for pair in pairs.values():
        if any(find_kept(*both, miss, execution) for both in zip(pair, writes, strict=True)):
            return None  # A merge picks the winner, whichever arrives last.
    orders = {one.position < other.position for one, other in pairs.values()}
    return min(pairs.values(), key=lambda pair: pair[1].time or 0) if len(orders) == 1 else None


def _precedes(pair: list[Sighting], other: list[Sighting], execution: Execution) -> bool:
    """Whether one server's record of each write happens before another server's."""
    rows = [one.row for one in (*pair, *other)]
    if None in rows:
        return False
    return bool(execution.happens_before.surely_precedes(rows[:2], rows[2:]).all())


def _has_one_writer(write: Call, execution: Execution) -> bool:
    """Whether one server acknowledged all writes to a key.

    Where several do, timestamps or votes order the writes, and not their arrival.
    """
    operations = execution.operations
    key = operations.keys[0]
    own = operation_at(execution, execution.trace.event(write.invoke))
    is_write = has_text(operations.f, len(operations), lambda f: f == write.f)
    chosen = is_write & (key == key[own]) & (operations.outcome == Outcome.OK)
    _, servers = find_servers(execution, operations.invoke[chosen], operations.completion[chosen])
    return len(unique(servers)) == 1


def blame_other_read(violation: Violation, execution: Execution) -> Violation | None:
    """The same violation with the other read as its culprit, if there is such a read."""
    miss = miss_of(violation, execution)
    other = miss and find_other_miss(violation, miss, execution)
    if not other or not other.write:
        return None

    name = execution.trace.event
    stale = operation_at(execution, name(other.read.completion))
    events = sorted(violation.events, key=lambda one: operation_at(execution, one.event) == stale)
    blamed = replace(violation, events=tuple(events), moment=None)  # It marks the former culprit.
    if not Witness(violation, execution).uses_real_time:
        return blamed  # The summary of a cycle takes no side.

    history = execution.derive(history_of)
    write = operation_at(execution, name(other.write.invoke))
    writer = "it" if history.who(write) == history.who(stale) else history.who(write)
    newer = history.value(write)
    summary = f"{history.did(stale)}, but {writer} had already replaced it with {newer}."
    facts = {**violation.facts, **history.facts(stale), "values": [history.value(stale), newer]}
    return replace(blamed, summary=summary, facts=facts)

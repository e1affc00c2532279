"""Checks the one order that revisions allow, for a store that numbers register changes, like etcd.

Updates of a key are sorted by revision, and every other operation follows the last update that is
not newer than what it saw. If every response is right in that order and it respects real time, it
is a linearization, no matter where the numbers came from. If not, the revisions may be wrong, so
the key goes to the other methods unless the user asserts them. O(n log n).

An update that never completed has no revision. If a read saw a value that only this update can have
written, it is placed right before the first such read.
"""

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by, split_by_label, unique
from tracekit.base.statements import Link, Statement
from tracekit.checks.consistency.findings import Broken, Findings, broken_by
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.models import ABSENT, ANY, COMPUTED
from tracekit.history.models.alarm import OutOfTime
from tracekit.history.operations import NEVER

BEFORE_ALL = -(2**63)
"""The revision given to a read of the initial value that has none."""


def decide(subhistories: Subhistories) -> Findings:
    """Judges keys in revision order.

    Declines keys that lack revisions, and those that fail unless it is asserted.
    """
    history = subhistories.history
    keys = unique(subhistories.key).tolist()
    column = history.execution.trace.get("history.revision")
    completion = history.operations.completion
    if not keys or column is None or column.texts is not None or column.array.dtype.kind != "i":
        return Findings(declined=frozenset(keys))

    number = column.array[completion].astype(np.int64)
    known = (completion >= 0) & column.filled[completion]
    broken: dict[int, Broken] = {}
    orders: dict[int, Int64] = {}
    declined: set[int] = set()
    for key, entries in split_by_label(subhistories.key).items():
        key_operations = subhistories.actions.operation[entries]
        outcome = _judge_key(subhistories, entries, number[key_operations], known[key_operations])
        if outcome is None:
            declined.add(key)
        elif isinstance(outcome, Broken):
            broken[key] = outcome
        else:
            orders[key] = subhistories.actions.operation[outcome]

    if history.choice is None or not history.choice.revision_asserts:
        names = [subhistories.names[key] for key in list(broken)[:100]]
        facts = {"against_revisions": names} if names else {}
        return Findings(orders=orders, declined=frozenset(declined | broken.keys()), facts=facts)
    return Findings(broken, orders=orders, declined=frozenset(declined))


def _judge_key(
    subhistories: Subhistories, entries: Int64, revision: Int64, known: Bool
) -> Broken | Int64 | None:
    actions = subhistories.actions
    ended = actions.end[entries] != NEVER
    change = actions.effect[entries] != ANY

    # A read of the initial value needs no revision.
    initial_value = subhistories.initial[subhistories.key[entries[0]]]
    reads_initial = ~change & ~known & (actions.equals[entries] == initial_value)
    revision = np.where(reads_initial, BEFORE_ALL, revision)

    # Revisions give an order only if every completed call has one, and no two changes share one.
    lacks_revision = ended & ~known & ~reads_initial
    if (actions.differs[entries] != ANY).any() or lacks_revision.any():
        return None
    of_changes = np.sort(revision[ended & change])
    if (of_changes[1:] == of_changes[:-1]).any():
        return None

    # At each revision the change comes first, and then the reads that saw it.
    completed = entries[ended]
    order = order_by(revision[ended], ~change[ended], actions.start[completed])
    return _replay(subhistories, completed[order], entries[~ended])


def _replay(subhistories: Subhistories, order: Int64, unanswered: Int64) -> Broken | Int64 | None:
    """Replays the operations in order, with open writes where they were seen, and checks real time.

    Returns the linearization, a violation, or None to leave the key to the other methods.
    """
    actions = subhistories.actions
    equals = actions.equals.tolist()
    or_equals = actions.or_equals.tolist()
    effect = actions.effect.tolist()
    argument = actions.argument.tolist()
    # An open update could take effect anywhere, so a replay that fails then proves nothing.
    is_conclusive = not len(unanswered)

    # The open writes of each value. The one that began first is popped first.
    open_writes: dict[int, list[int]] = {}
    for entry in unanswered[order_by(-actions.start[unanswered])].tolist():
        if equals[entry] == ANY and effect[entry] >= 0:
            open_writes.setdefault(effect[entry], []).append(entry)

    state = int(subhistories.initial[subhistories.key[order[0]]]) if len(order) else ABSENT
    last_write = -1
    replayed: list[int] = []
    for entry in order.tolist():
        wanted = equals[entry]
        is_refused = wanted != ANY and state != wanted
        if is_refused and (or_equals[entry] == ANY or state != or_equals[entry]):
            if open_writes.get(wanted):
                last_write = open_writes[wanted].pop()
                replayed.append(last_write)
                state = wanted
            elif is_conclusive:
                return _describe_wrong_read(subhistories, entry, last_write, state)
            else:
                return None

        replayed.append(entry)
        if effect[entry] == COMPUTED:
            try:
                successors = actions.values.successors(state, argument[entry])
            except OutOfTime:
                return None
            if not successors:
                return None
            state = successors[0]
            last_write = entry
        elif effect[entry] != ANY:
            state = effect[entry]
            last_write = entry

    sequence = np.array(replayed, np.int64)
    inversions = find_inversions(actions.start[sequence], actions.end[sequence])
    if not len(inversions):
        return sequence
    if not is_conclusive:
        return None
    one, other = inversions[0]
    return _describe_inversion(subhistories, int(sequence[one]), int(sequence[other]))


def find_inversions(start: Int64, end: Int64) -> Int64:
    """Shape (k, 2): pairs of positions, of which the earlier began after the later one ended."""
    latest = np.maximum.accumulate(start)
    later = np.flatnonzero(end < latest)
    later = later[order_by(end[later])]
    return np.column_stack([np.searchsorted(latest, latest[later]), later])


def _describe_wrong_read(subhistories: Subhistories, entry: int, last: int, state: int) -> Broken:
    history = subhistories.history
    operation = subhistories.actions.operation[entry]
    was = subhistories.actions.values.text(state)
    text = (
        f"{history.did(operation)}, but {history.object_name(operation)} was {was} at that point "
        "in revision order."
    )
    later = Statement(
        Link.REVISION, "has a later revision than the other", tie="has a later revision than {}"
    )
    ties = () if last < 0 else ((last, entry, later),)
    return broken_by(
        subhistories, "against-revisions", text, {last, entry} - {-1}, breaks=entry, ties=ties
    )


def _describe_inversion(subhistories: Subhistories, first: int, second: int) -> Broken:
    name = subhistories.history.name
    one, other = subhistories.actions.operation[[second, first]]
    text = f"{name(one)} finished before {name(other)} started, but has the later revision."
    return broken_by(subhistories, "against-revisions", text, (second, first), breaks=first)

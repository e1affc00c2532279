"""Groups container operations by element, and puts all keys' times on one line of positions."""

import itertools
from collections.abc import Callable
from dataclasses import KW_ONLY, field, replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, order_by, running_argmax, split_by_label
from tracekit.base.immutable import immutable
from tracekit.base.words import listed_few
from tracekit.checks.consistency.findings import Broken, Findings, broken_by, keeps_orders
from tracekit.checks.consistency.history import BEFORE
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.models import ABSENT
from tracekit.history.operations import NEVER
from tracekit.kernels.engine import kernels

INSERTING = frozenset({"enqueue", "push", "insert"})

REMOVING = frozenset({"dequeue", "pop", "poll"})


ANOMALIES = {
    "never-inserted": "no recorded operation inserted it",
    "removed-before-inserted": "{insert} did not insert it until later",
    "removed-twice": "{remove} had already {removed}",
    "seen-after-removal": "{remove} had already {removed}",
}
"""The wording for the anomalies of a single element, which no order can repair."""


@immutable
class Line:
    """Times as dense positions 0, 1, ..., one key after another.

    Each key's last position means "never".

    Attributes
    ----------
    start, end: shape (k,): the positions of every operation.
    never: shape (keys,): the position at which the elements that stay are considered removed.
    """

    start: Int32
    end: Int32
    never: Int32

    @property
    def length(self) -> int:
        """The number of positions."""
        return int(self.never[-1]) + 1 if len(self.never) else 0


def line_of(subhistories: Subhistories) -> Line:
    """Computes the positions of all operations. O(n log n)."""
    actions = subhistories.actions
    key = subhistories.key
    ranks = np.empty((2, len(key)), np.int32)
    never = np.empty(len(subhistories), np.int32)
    run = kernels("linearizability.containers", work=4 * len(key))
    run.rank_times(
        key,
        actions.start,
        actions.end,
        order_by(key, actions.start),
        order_by(key, actions.end),
        ranks,
        never,
    )
    return Line(ranks[0], ranks[1], never)


@immutable
class Elements:
    """The elements that were inserted.

    Operations are entries of `Subhistories.actions`, or -1 if there is none.

    Attributes
    ----------
    insert, remove: shape (m,): the operations that inserted and removed each element.
    first, last: shape (m,): among the operations that saw it at the head, the first to end and the
        last to begin.
    enter, leave: shape (m, 2): the intervals in which it is inserted and removed, narrowed by the
        operations that saw it. An element that stays leaves at "never".
    seen: for each operation, the element that it saw or inserted, or -1.
    empties: the operations that found the container empty.
    anomalies: for each key, a violation that involves a single element.
    """

    _: KW_ONLY
    subhistories: Subhistories
    line: Line
    insert: Int32
    remove: Int32
    first: Int32
    last: Int32
    enter: Int32
    leave: Int32
    seen: Int32
    empties: Int64
    anomalies: dict[int, Broken] = field(default_factory=dict)

    def __len__(self) -> int:
        return len(self.insert)

    @cached_property
    def key(self) -> Int64:
        """Shape (m,): the key of each element."""
        return self.subhistories.key[self.insert]

    @property
    def first_seen(self) -> Int32:
        """Shape (m,): the earliest end of an operation that saw each element at the head.

        It is "never" if there is none.
        """
        return np.where(self.first >= 0, self.line.end[self.first], self.line.never[self.key])

    def name(self, element: int) -> str:
        """The element's value in a sentence."""
        return self.subhistories.calls.values.text(
            int(self.subhistories.calls.given[self.insert[element]])
        )

    def entered_by(self, element: int) -> int:
        """The operation whose completion first proves that an element has been inserted."""
        insert = int(self.insert[element])
        first = int(self.first[element])
        return first if first >= 0 and self.line.end[first] < self.line.end[insert] else insert

    def left_from(self, element: int) -> int:
        """The last operation whose invocation certainly precedes the removal of an element."""
        insert = int(self.insert[element])
        last = int(self.last[element])
        return last if last >= 0 and self.line.start[last] >= self.line.start[insert] else insert


def roles(subhistories: Subhistories) -> tuple[Bool, Bool, Bool]:
    """Which operations insert, which remove, and which find the container empty."""
    calls = subhistories.calls
    inserting = calls.are_to(*INSERTING)
    removing = calls.are_to(*REMOVING)
    return inserting, removing, ~inserting & (calls.answered == ABSENT)


def elements_of(subhistories: Subhistories) -> Elements:
    """Finds the elements, given that none is inserted twice and every removal has a result.

    O(n log n).
    """
    calls = subhistories.calls
    key = subhistories.key
    line = line_of(subhistories)
    inserting, removing, empty = roles(subhistories)
    run = kernels("linearizability.containers", work=4 * len(key))

    insert_seen = np.empty(len(key), np.int32)
    scratch = np.zeros(len(calls.values), np.int32)
    run.find_inserts(
        order_by(key), key, inserting, calls.given, calls.answered, scratch, insert_seen
    )
    del scratch
    is_matched = insert_seen >= 0

    # An insert that never completed and that nobody saw need not have happened.
    happened = inserting & (subhistories.actions.end != NEVER)
    happened[insert_seen[is_matched]] = True
    inserts = np.flatnonzero(happened).astype(np.int32)
    number = np.cumsum(happened, dtype=np.int32) - 1
    seen = np.where(is_matched, number[insert_seen], np.where(happened, number, -1))
    del number, happened, insert_seen

    sightings = np.full((3, len(inserts)), -1, np.int32)
    run.find_sightings(seen, inserting, removing, line.start, line.end, sightings)
    remove, first, last = sightings
    enter = _narrow_inserts(line, inserts, first)
    leave = _narrow_removals(line, inserts, last, remove, line.never[key[inserts]])

    elements = Elements(
        subhistories=subhistories,
        line=line,
        insert=inserts,
        remove=remove,
        first=first,
        last=last,
        enter=enter,
        leave=leave,
        seen=seen,
        empties=np.flatnonzero(empty),
    )
    unmatched = np.flatnonzero(~inserting & ~empty & ~is_matched)
    _find_anomalies(elements, unmatched, np.flatnonzero(is_matched), removing)
    return elements


def _narrow_inserts(line: Line, inserts: Int32, first: Int32) -> Int32:
    """Returns `Elements.enter`. An element is in by the time that anybody has seen it."""
    ended = line.end[inserts]
    latest = np.where(first >= 0, np.minimum(ended, line.end[first]), ended)
    return np.stack([line.start[inserts], latest], axis=1)


def _narrow_removals(line: Line, inserts: Int32, last: Int32, remove: Int32, never: Int32) -> Int32:
    """Returns `Elements.leave`. An element stays until the last operation that sees it starts."""
    began = line.start[inserts]
    last_seen = np.where(last >= 0, np.maximum(began, line.start[last]), began)
    is_removed = remove >= 0
    earliest = np.where(is_removed, last_seen, never)
    latest = np.where(is_removed, line.end[remove], never)
    return np.stack([earliest, latest], axis=1)


def _find_anomalies(
    elements: Elements, never_inserted: Int64, heads: Int64, removing: Bool
) -> None:
    """Finds elements that were seen but never inserted, not yet inserted, or already removed."""
    subhistories = elements.subhistories
    line = elements.line
    element_of = elements.seen[heads]
    early = heads[line.end[heads] < line.start[elements.insert[element_of]]]

    # Leave out each element's own removal. Any other removal takes it a second time.
    remove = elements.remove[element_of]
    is_other = remove != heads
    heads = heads[is_other]
    remove = remove[is_other]
    again = heads[removing[heads]]
    begins_after_removal = (remove >= 0) & (line.start[heads] > line.end[remove])
    late = heads[~removing[heads] & begins_after_removal]

    anomalies = []
    for anomaly, entries in zip(ANOMALIES, (never_inserted, early, again, late), strict=True):
        anomalies += [(int(line.end[entry]), entry, anomaly) for entry in entries.tolist()]

    # Each key's first anomaly is described, and the others are counted.
    for _, entry, anomaly in sorted(anomalies):
        key = int(subhistories.key[entry])
        if first := elements.anomalies.get(key):
            elements.anomalies[key] = replace(first, count=first.count + 1)
        else:
            elements.anomalies[key] = _describe_anomaly(elements, entry, anomaly)


def _describe_anomaly(elements: Elements, entry: int, anomaly: str) -> Broken:
    history = elements.subhistories.history
    operation_of = elements.subhistories.actions.operation
    element = int(elements.seen[entry])
    slots = {"insert": elements.insert, "remove": elements.remove}
    others = {
        name: int(slot[element])
        for name, slot in slots.items()
        if element >= 0 and slot[element] >= 0
    }
    who = {name: history.who(operation_of[other]) for name, other in others.items()}
    acknowledged = "remove" in others and history.call(operation_of[others["remove"]]) == "ack"
    removed = "acknowledged it" if acknowledged else "removed it"
    text = f"{history.did(operation_of[entry])}, but {ANOMALIES[anomaly].format(**who, removed=removed)}."
    return broken_by(elements.subhistories, anomaly, text, {*others.values(), entry}, breaks=entry)


def by_key(subhistories: Subhistories, at: Int32 | Int64, rank: Int64) -> dict[int, Int64]:
    """For each key, the operations that have a position, sorted by position and rank."""
    placed = np.flatnonzero(at >= 0)
    parts = split_by_label(subhistories.key[placed], at[placed], rank[placed])
    return {key: subhistories.actions.operation[placed[part]] for key, part in parts.items()}


def next_possibly_empty(elements: Elements) -> Int32:
    """Shape (positions + 1,): from each position on, the first where the container may be empty."""
    following = np.zeros(elements.line.length + 1, np.int32)
    kernels("linearizability.containers", work=len(following)).next_free(
        elements.enter, elements.leave, following
    )
    return following


def find_cover(elements: Elements, members: Int64, low: int, high: int) -> list[int]:
    """Picks a few elements that together keep the container occupied between two positions.

    The two positions themselves are excluded.

    The `members` must be enough for that. Each element enters before the previous one leaves.
    O(m log m).
    """
    inside = elements.enter[members, 1]
    outside = elements.leave[members, 0]
    order = order_by(inside)
    inside = inside[order]
    outside = outside[order]
    best = running_argmax(outside)
    picked: list[int] = []
    reach = low + 1
    while True:
        place = int(best[np.searchsorted(inside, reach) - 1])
        picked.append(int(members[order[place]]))
        reach = int(outside[place])
        if reach >= high:
            return picked


def describe_blocked(
    elements: Elements,
    anomaly: str,
    entry: int,
    members: Int64,
    what: str,
    between: tuple[int, int] | None = None,
) -> Broken:
    """The violation for an operation that one of the `members` blocked throughout its interval.

    Parameters
    ----------
    what: the start of the sentence, which the names of the elements continue.
    between: the positions at which the operation can take effect; by default its whole interval.
    """
    line = elements.line
    since, until = between or (int(line.start[entry]), int(line.end[entry]))
    covering = find_cover(elements, members, int(since) - 1, int(until) + 1)
    ties = []

    # If the element that it saw narrows the interval, the operation itself is not the end of the
    # edge.
    if line.start[entry] == since:
        ties.append((elements.entered_by(covering[0]), entry, BEFORE))
    for one, other in itertools.pairwise(covering):
        ties.append((elements.entered_by(other), elements.left_from(one), BEFORE))
    if elements.remove[covering[-1]] >= 0 and line.end[entry] == until:
        ties.append((entry, elements.left_from(covering[-1]), BEFORE))
    core = {entry} | {e for tie in ties for e in tie[:2]}
    for v in (*covering, *([int(elements.seen[entry])] if elements.seen[entry] >= 0 else [])):
        several = (elements.insert[v], elements.first[v], elements.last[v], elements.remove[v])
        core |= {int(e) for e in several if e >= 0}

    names = [elements.name(v) for v in covering]
    there = "was in it the whole time" if len(names) == 1 else "kept it occupied the whole time"
    text = f"{what} {listed_few(names)} {there}."
    return broken_by(
        elements.subhistories,
        anomaly,
        text,
        core,
        breaks=entry,
        ties=ties,
        facts={"elements": names[:100]},
    )


def check_empty_responses(elements: Elements, broken: dict[int, Broken]) -> Int32:
    """For each operation that found its container empty, the first position at which it may be.

    If that position lies after the operation's end, its key is added to `broken`.
    """
    line = elements.line
    empties = elements.empties
    empty_at = next_possibly_empty(elements)[line.start[empties]]
    wrong = empties[empty_at > line.end[empties]]
    for entry in wrong[order_by(line.end[wrong])].tolist():
        key = int(elements.subhistories.key[entry])
        if key not in broken:
            broken[key] = _describe_wrongly_empty(elements, key, entry)
    return empty_at


def _describe_wrongly_empty(elements: Elements, key: int, entry: int) -> Broken:
    subhistories = elements.subhistories
    who = subhistories.history.who(subhistories.actions.operation[entry])
    opening = f"{who} found {subhistories.name(key)} empty, but"

    members = np.flatnonzero(elements.key == key)
    entered_before = elements.enter[members, 1] < elements.line.start[entry]
    left_after = elements.leave[members, 0] > elements.line.end[entry]
    lost = members[entered_before & left_after & (elements.remove[members] < 0)]
    if not len(lost):
        return describe_blocked(elements, "empty-while-occupied", entry, members, opening)

    lost = lost[order_by(subhistories.calls.given[elements.insert[lost]])]
    names = [elements.name(element) for element in lost]
    if len(names) == 1:
        text = f"{opening} {names[0]} had been inserted and never removed."
    else:
        text = (
            f"{opening} {len(names)} elements had been inserted and never removed: "
            f"{listed_few(names)}."
        )

    proofs = [(int(elements.insert[element]), elements.entered_by(element)) for element in lost[:3]]
    core = {operation for proof in proofs for operation in proof} | {entry}
    facts = {"elements": names[:100]}
    return broken_by(subhistories, "empty-while-occupied", text, core, breaks=entry, facts=facts)


def findings_of(
    elements: Elements, broken: dict[int, Broken], linearizations: Callable[[], dict[int, Int64]]
) -> Findings:
    """The findings, with linearizations if no key is broken and the history is short."""
    short = not broken and keeps_orders(elements.subhistories)
    return Findings(broken, orders=linearizations() if short else {})

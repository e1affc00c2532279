"""The operations on containers element by element, on one line of positions for all keys."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from dataclasses import field, replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.words import listed
from tracekit.consistency.cells import Cells
from tracekit.consistency.findings import CERTIFIED, Broken, Findings, broken_by
from tracekit.consistency.history import BEFORE
from tracekit.history.models import ABSENT
from tracekit.history.operations import NEVER

INSERTING = frozenset({"enqueue", "push", "insert"})

REMOVING = frozenset({"dequeue", "pop", "poll"})


MISTAKES = {
    "never-inserted": "no recorded operation put it in",
    "removed-before-inserted": "{insert} put it in only later",
    "removed-twice": "{remove} had already {removed}",
    "seen-after-removal": "{remove} had already {removed}",
}
"""What cannot be right of one element in any order, in words."""


@immutable
class Line:
    """Moments as positions 0, 1, ...; those of one key before those of the next, the last of each: never.

    Attributes
    ----------
    start, end: int64, shape (k,): of every operation.
    never: int64, shape (keys,): the position at which what stays is taken out, key by key.
    """

    start: Int64
    end: Int64
    never: Int64

    @property
    def length(self) -> int:
        """How many positions there are."""
        return int(self.never[-1]) + 1 if len(self.never) else 0


def line_of(cells: Cells) -> Line:
    """Positions of all operations. O(n log n)."""
    a, n, keys = cells.actions, len(cells.key), len(cells)
    moment = np.concatenate([a.start, a.end, np.full(keys, NEVER, np.int64)])
    key = np.concatenate([cells.key, cells.key, np.arange(keys)])
    order = order_by(key, moment)
    moment, key = moment[order], key[order]
    rank = np.empty(len(order), np.int64)
    rank[order] = np.cumsum(np.r_[False, (moment[1:] != moment[:-1]) | (key[1:] != key[:-1])])
    return Line(rank[:n], rank[n : 2 * n], rank[2 * n :])


@immutable
class Elements:
    """Elements that were put into containers. Entries are those of `cells.actions`; -1: there is none.

    Attributes
    ----------
    insert, remove: shape (m,): what put each element in, and what took it out.
    first, last: shape (m,): of all that saw it at the head, what ended first, and what began last.
    enter, leave: shape (m, 2): positions between which it goes in, and out: after what saw it there began, before what
        saw it there ended; an element that stays goes out at the end of all.
    seen: of which element is what each operation saw or put in; -1.
    empties: entries that found the container empty.
    mistakes: by key, an operation on an element that cannot be right in any order.
    """

    cells: Cells
    line: Line
    insert: Int64
    remove: Int64
    first: Int64
    last: Int64
    enter: Int64
    leave: Int64
    seen: Int64
    empties: Int64
    mistakes: dict[int, Broken] = field(default_factory=dict)

    def __len__(self) -> int:
        return len(self.insert)

    @property
    def key(self) -> Int64:
        """Shape (m,): of each element."""
        return self.cells.key[self.insert]

    @property
    def first_seen(self) -> Int64:
        """Shape (m,): where the first that saw an element at the head ended; never, where nobody did."""
        return np.where(self.first >= 0, self.line.end[self.first], self.line.never[self.key])

    def name(self, element: int) -> str:
        """How an element reads in a sentence."""
        return self.cells.calls.values.text(int(self.cells.calls.given[self.insert[element]]))

    def entered_by(self, element: int) -> int:
        """What ended first of all that is after the moment at which an element went in."""
        insert, first = int(self.insert[element]), int(self.first[element])
        return first if first >= 0 and self.line.end[first] < self.line.end[insert] else insert

    def left_from(self, element: int) -> int:
        """What began last of all that is before the moment at which an element went out."""
        insert, last = int(self.insert[element]), int(self.last[element])
        return last if last >= 0 and self.line.start[last] >= self.line.start[insert] else insert


def roles(cells: Cells) -> tuple[Bool, Bool, Bool]:
    """Which operations put in, which take out, and which find the container empty."""
    calls = cells.calls
    inserting, removing = (
        isin(calls.function, [n for n, name in enumerate(calls.functions) if name in names])
        for names in (INSERTING, REMOVING)
    )
    return inserting, removing, ~inserting & (calls.answered == ABSENT)


def elements_of(cells: Cells) -> Elements:
    """Of cells in which no element goes in twice, and all that takes out was answered. O(n log n)."""
    calls, line = cells.calls, line_of(cells)
    inserting, removing, empty = roles(cells)
    size = len(calls.values) + 1
    code = cells.key * size + np.where(inserting, calls.given, calls.answered)
    inserts = np.flatnonzero(inserting)
    inserts = inserts[order_by(code[inserts])]
    heads = np.flatnonzero(~inserting & ~empty)
    # What was never answered and nobody saw need not have happened.
    wanted = np.sort(code[heads])
    known = np.searchsorted(wanted, code[inserts], side="right") > np.searchsorted(wanted, code[inserts])
    inserts = inserts[known | (cells.actions.end[inserts] != NEVER)]
    of = np.searchsorted(code[inserts], code[heads])
    found = np.zeros(len(heads), np.bool_)
    found[of < len(inserts)] = code[inserts][of[of < len(inserts)]] == code[heads][of < len(inserts)]
    seen = np.full(len(cells.key), -1, np.int64)
    seen[inserts] = np.arange(len(inserts))
    seen[heads[found]] = of[found]
    strange, heads = heads[~found], heads[found]
    remove, first, last = (np.full(len(inserts), -1, np.int64) for _ in range(3))
    for chosen, by, slots in ((heads, -line.end, first), (heads, line.start, last)):
        order = chosen[order_by(by[chosen])]
        slots[seen[order]] = order
    takers = heads[removing[heads]]
    takers = takers[order_by(-line.end[takers])]
    remove[seen[takers]] = takers
    never = line.never[cells.key[inserts]]
    began, ended = line.start[inserts], line.end[inserts]
    enter = np.stack([began, np.where(first >= 0, np.minimum(ended, line.end[first]), ended)], axis=1)
    last_seen = np.where(last >= 0, np.maximum(began, line.start[last]), began)
    leave = np.stack([np.where(remove >= 0, last_seen, never), np.where(remove >= 0, line.end[remove], never)], axis=1)
    elements = Elements(cells, line, inserts, remove, first, last, enter, leave, seen, np.flatnonzero(empty))
    _find_mistakes(elements, strange, takers, heads)
    return elements


def _find_mistakes(elements: Elements, strange: Int64, takers: Int64, heads: Int64) -> None:
    """What came out and was not there: never put in, not yet, or no longer."""
    cells, line, of = elements.cells, elements.line, elements.seen
    early = heads[line.end[heads] < line.start[elements.insert[of[heads]]]]
    again = takers[elements.remove[of[takers]] != takers]
    remove = elements.remove[of[heads]]
    late = heads[(remove >= 0) & (line.start[heads] > line.end[remove])]
    late = late[~isin(late, again)]
    groups = zip(MISTAKES, (strange, early, again, late), strict=True)
    found = [(int(line.end[e]), e, anomaly) for anomaly, some in groups for e in some.tolist()]
    for _, entry, anomaly in sorted(found):
        key = int(cells.key[entry])
        first = elements.mistakes.get(key)
        elements.mistakes[key] = replace(first, count=first.count + 1) if first else _mistake(elements, entry, anomaly)


def _mistake(elements: Elements, entry: int, anomaly: str) -> Broken:
    history, of, element = elements.cells.history, elements.cells.actions.operation, int(elements.seen[entry])
    slots = {"insert": elements.insert, "remove": elements.remove}
    others = {name: int(slot[element]) for name, slot in slots.items() if element >= 0 and slot[element] >= 0}
    who = {name: history.who(of[other]) for name, other in others.items()}
    acknowledged = "remove" in others and history.call(of[others["remove"]]) == "ack"
    removed = "acknowledged it" if acknowledged else "taken it out"
    text = f"{history.did(of[entry])}, but {MISTAKES[anomaly].format(**who, removed=removed)}."
    return broken_by(elements.cells, anomaly, text, {*others.values(), entry}, breaks=entry)


def by_key(cells: Cells, at: Int64, rank: Int64) -> dict[int, Int64]:
    """Operations that have a position, key by key, in order of position and rank."""
    placed = np.flatnonzero(at >= 0)
    placed = placed[order_by(cells.key[placed], at[placed], rank[placed])]
    parts = np.split(placed, np.flatnonzero(np.diff(cells.key[placed])) + 1)
    return {int(cells.key[part[0]]): cells.actions.operation[part] for part in parts if len(part)}


def openings(elements: Elements) -> Int64:
    """Shape (positions + 1,): the next position from each on at which no element is certainly in its container."""
    length = elements.line.length
    low, high = elements.enter[:, 1], elements.leave[:, 0]
    chosen = high > low + 1
    depth = np.bincount(low[chosen] + 1, minlength=length + 1) - np.bincount(high[chosen], minlength=length + 1)
    free = np.where(np.cumsum(depth) == 0, np.arange(length + 1), length)
    return np.minimum.accumulate(free[::-1])[::-1]


def chain(elements: Elements, members: Int64, low: int, high: int) -> list[int]:
    """Few elements of which at each position strictly between two one is certainly in the container.

    members are enough for that. Each next one is in before the one before it goes out. O(m log m).
    """
    inside, outside = elements.enter[members, 1], elements.leave[members, 0]
    order = order_by(inside)
    inside, outside = inside[order], outside[order]
    farthest = np.maximum.accumulate(outside)
    best = np.maximum.accumulate(np.where(outside == farthest, np.arange(len(order)), 0))
    found: list[int] = []
    reach = low + 1
    while True:
        place = int(best[np.searchsorted(inside, reach) - 1])
        found.append(int(members[order[place]]))
        reach = int(outside[place])
        if reach >= high:
            return found


def occupied(
    elements: Elements,
    anomaly: str,
    entry: int,
    members: Int64,
    what: str,
    between: tuple[int, int] | None = None,
) -> Broken:
    """Why an operation had no moment at which none of certain elements was there.

    Parameters
    ----------
    what: what the operation did, and before the names of the elements what they are.
    between: the positions at which it can have been; from its invocation to its completion, if not given.
    """
    line = elements.line
    since, until = between or (int(line.start[entry]), int(line.end[entry]))
    covering = chain(elements, members, int(since) - 1, int(until) + 1)
    ties = []
    # What the operation sees may limit where it can have been; then it is not itself what comes after or before.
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
    there = "was in it all the time" if len(names) == 1 else "were in it in turn, without a gap"
    text = f"{what} {listed(names if len(names) <= 4 else [*names[:3], f'{len(names) - 3} more'])} {there}."
    return broken_by(elements.cells, anomaly, text, core, breaks=entry, ties=ties, facts={"elements": names[:100]})


def never_empty(elements: Elements, broken: dict[int, Broken]) -> Int64:
    """For each operation that found a container empty, the first position at which it was, from its invocation on.

    Adds to the broken keys those with one that has no such position before it ended.
    """
    cells, line, empties = elements.cells, elements.line, elements.empties
    moment = openings(elements)[line.start[empties]]
    hopeless = empties[moment > line.end[empties]]
    for entry in hopeless[order_by(line.end[hopeless])].tolist():
        key = int(cells.key[entry])
        if key not in broken:
            members = np.flatnonzero(elements.key == key)
            what = f"{cells.history.who(cells.actions.operation[entry])} found {cells.name(key)} empty, but"
            there = (elements.enter[members, 1] < line.start[entry]) & (elements.leave[members, 0] > line.end[entry])
            lost = members[there & (elements.remove[members] < 0)]
            if not len(lost):
                broken[key] = occupied(elements, "empty-while-occupied", entry, members, what)
                continue
            names = [elements.name(v) for v in lost]
            which = listed(names if len(names) <= 4 else [*names[:3], f"{len(names) - 3} more"])
            many = which if len(names) == 1 else f"{len(names)} elements"
            text = f"{what} {many} had gone in and never came out{'' if len(names) == 1 else f': {which}'}."
            core = {e for v in lost[:3] for e in (int(elements.insert[v]), elements.entered_by(v))} | {entry}
            facts = {"elements": names[:100]}
            broken[key] = broken_by(cells, "empty-while-occupied", text, core, breaks=entry, facts=facts)
    return moment


def found(elements: Elements, broken: dict[int, Broken], linearizations: Callable[[], dict[int, Int64]]) -> Findings:
    """What is broken; where nothing is, and the operations are few, the orders that show it."""
    short = not broken and len(elements.cells.key) <= CERTIFIED
    return Findings(broken, orders=linearizations() if short else {})

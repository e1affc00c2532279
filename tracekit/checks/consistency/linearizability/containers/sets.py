"""Sets in which no member is added twice or removed twice. Each member is judged alone."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, factorize, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.findings import Broken, Findings, broken_by, keeps_orders
from tracekit.checks.consistency.linearizability.containers.elements import Line, by_key, line_of
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.models import UNANSWERED
from tracekit.history.operations import NEVER

FAR = 2**62


@immutable
class Roles:
    """What each operation does or observes.

    An add or remove that reports no change only observes its member.

    Attributes
    ----------
    adds, removes, there, absent: shape (k,). At most one is true for each operation; none if its
        result is invalid.
    took: the removes that report having found their member.
    """

    adds: Bool
    removes: Bool
    there: Bool
    absent: Bool
    took: Bool


def roles(subhistories: Subhistories) -> Roles:
    """Classifies all operations on sets."""
    calls = subhistories.calls
    add, remove, contains = (
        isin(calls.function, [n for n, f in enumerate(calls.functions) if f == name])
        for name in ("add", "remove", "contains")
    )
    yes, no = (
        calls.answered == calls.values.codes.get(text, UNANSWERED - 1) for text in ("true", "false")
    )
    return Roles(
        adds=add & ~no,
        removes=remove & ~no,
        there=(contains & yes) | (add & no),
        absent=(contains & no) | (remove & no),
        took=remove & yes,
    )


@immutable
class _Members:
    """The decisive operations on each member, or -1 where there is none.

    Attributes
    ----------
    of: the member of each operation.
    found_first, found_last: among the operations that found the member, the first to end and the
        last to begin.
    missed_last: the last to begin among those that did not find it.
    """

    subhistories: Subhistories
    line: Line
    role: Roles
    of: Int64
    key: Int64
    add: Int64
    remove: Int64
    found_first: Int64
    found_last: Int64
    missed_last: Int64


def _members(subhistories: Subhistories) -> _Members:
    calls = subhistories.calls
    line = line_of(subhistories)
    role = roles(subhistories)
    named, of = factorize(subhistories.key * (len(calls.values) + 1) + calls.given)

    def best(chosen: Bool, by: Int32) -> Int64:
        slots = np.full(len(named), -1, np.int64)
        entries = np.flatnonzero(chosen)
        entries = entries[order_by(by[entries])]
        slots[of[entries]] = entries
        return slots

    start = line.start
    end = line.end
    return _Members(
        subhistories,
        line,
        role,
        of,
        named // (len(calls.values) + 1),
        best(role.adds, start),
        best(role.removes, start),
        best(role.there, -end),
        best(role.there, start),
        best(role.absent, start),
    )


def decide(subhistories: Subhistories) -> Findings:
    """Judges every key. O(n log n).

    A member is absent, then present, then absent again, unless its remove came first and changed
    nothing. The add is placed as late, and the remove as early, as the observations allow.
    """
    g = _members(subhistories)
    line = g.line

    def at(entries: Int64, positions: Int32 | Int64, missing: int) -> Int64:
        return np.where(entries >= 0, positions[entries], np.int64(missing))

    took = np.zeros(len(g.key), np.bool_)
    took[g.of[g.role.took]] = True
    wanted = (g.found_first >= 0) | took
    open_add = (g.add >= 0) & (at(g.add, subhistories.actions.end, 0) == NEVER) & ~wanted
    has_add = (g.add >= 0) & ~open_add
    # The member is present by the end of its first sighting, and until the start of its last.
    found_by = at(g.found_first, line.end, FAR)
    found_from = at(g.found_last, line.start, -FAR)
    add_from = at(g.add, line.start, 0)
    add_by = np.minimum(at(g.add, line.end, 0), found_by)
    out_from = np.maximum(at(g.remove, line.start, 0), np.maximum(found_from, add_from))
    out_by = at(g.remove, line.end, 0)
    add_before = np.minimum(add_by, out_by)
    spans = (g.remove >= 0) & (add_from <= add_before) & (out_from <= out_by)
    inside = g.role.absent & (line.start > add_before[g.of]) & (line.end < out_from[g.of])
    spans[g.of[inside]] = False
    forced = (g.remove >= 0) & (at(g.remove, subhistories.actions.end, NEVER) != NEVER)
    needs_from = np.maximum(add_from, at(g.missed_last, line.start, -FAR))
    needs_from = np.maximum(needs_from, np.where(forced, at(g.remove, line.start, 0), -FAR))
    stays = ~took & (needs_from <= add_by)
    fine = np.where(has_add, spans | stays, ~wanted)
    broken: dict[int, Broken] = {}
    ended = subhistories.history.operations.end
    for member in np.flatnonzero(~fine).tolist():
        key = int(g.key[member])
        wrong = _contradiction(
            g, member, bool(has_add[member]), np.flatnonzero(inside & (g.of == member))
        )
        others = broken.get(key, wrong)
        first = wrong if ended[wrong.breaks] < ended[others.breaks] else others
        broken[key] = replace(first, count=others.count + (key in broken))
    if broken or not keeps_orders(subhistories):
        return Findings(broken)
    spans &= has_add & ~stays
    added = np.where(spans, np.minimum(add_before, out_from), add_by)
    added = np.where(spans & (add_before >= out_from), out_from, added)
    return Findings(orders=_linearizations(g, has_add, spans, added, out_from))


def _linearizations(
    members: _Members, has_add: Bool, spans: Bool, added: Int64, removed: Int64
) -> dict[int, Int64]:
    """A linearization of each key, given the points at which each member is added and removed.

    At one point, the turns are: those who find the member absent before its add, the add, those who
    find it present, the removal, and those who find it absent afterward.
    """
    member = members.of
    role = members.role
    start = members.line.start
    added_at = added[member]
    removed_at = removed[member]
    point = start.copy()
    turn = np.zeros(len(member), np.int64)

    finds_present = role.there
    point[finds_present] = np.maximum(point, added_at)[finds_present]
    turn[finds_present] = 2

    finds_removed = role.absent & spans[member] & (start > added_at)
    point[finds_removed] = np.maximum(point, removed_at)[finds_removed]
    turn[finds_removed] = 4

    adds = role.adds & has_add[member]
    point[adds] = added_at[adds]
    turn[adds] = 1

    removes = role.removes & spans[member]
    point[removes] = removed_at[removes]
    turn[removes] = 3

    is_open = members.subhistories.actions.end == NEVER
    never_happens = (role.adds & ~has_add[member]) | (role.removes & ~spans[member] & is_open)
    point[never_happens] = -1
    return by_key(members.subhistories, point, turn)


def _contradiction(g: _Members, member: int, has_add: bool, inside: Int64) -> Broken:
    """The violation that shows the few operations on a member that contradict each other."""
    subhistories = g.subhistories
    line = g.line
    calls = g.subhistories.calls
    key = int(g.key[member])
    entries = np.flatnonzero(g.of == member)
    value = calls.values.text(int(calls.given[entries[0]]))
    where = subhistories.name(key)
    if not has_add:
        seen = entries[(g.role.there | g.role.took)[entries]]
        first = int(seen[np.argmin(line.end[seen])])
        who = subhistories.history.who(subhistories.actions.operation[first])
        text = f"{who} found {value} in {where}, but nobody had added it."
        return broken_by(subhistories, "never-inserted", text, (first,))
    slots = (g.add, g.remove, g.found_first, g.found_last, g.missed_last)
    core = {int(slot[member]) for slot in slots if slot[member] >= 0} | set(inside[:1].tolist())
    if g.remove[member] >= 0:
        text = (
            f"{value} was added to {where} once and removed once, but no timing of the two "
            "explains every response."
        )
    elif g.found_first[member] >= 0 and line.end[g.found_first[member]] < line.start[g.add[member]]:
        text = f"{value} was found in {where} before it was added."
    else:
        missed = subhistories.history.who(subhistories.actions.operation[g.missed_last[member]])
        text = (
            f"{missed} did not find {value} in {where}, but it had been added and nobody had "
            "removed it."
        )
    return broken_by(subhistories, "contradicting-answers", text, core)

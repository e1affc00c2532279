"""Sets in which no member is added twice or removed twice. Each member is judged alone."""

from dataclasses import KW_ONLY, replace

import numpy as np

from tracekit.base.arrays import Bool, Int32, Int64, factorize, mask_of, order_by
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

    def returned(text: str) -> Bool:
        # A value that does not occur gets a code that no call has.
        matches: Bool = calls.answered == calls.values.codes.get(text, UNANSWERED - 1)
        return matches

    add = calls.are_to("add")
    remove = calls.are_to("remove")
    contains = calls.are_to("contains")
    yes = returned("true")
    no = returned("false")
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

    _: KW_ONLY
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
    named, member_of = factorize(subhistories.key * (len(calls.values) + 1) + calls.given)

    def best(chosen: Bool, by: Int32) -> Int64:
        slots = np.full(len(named), -1, np.int64)
        entries = np.flatnonzero(chosen)
        entries = entries[order_by(by[entries])]
        slots[member_of[entries]] = entries
        return slots

    start = line.start
    end = line.end
    return _Members(
        subhistories=subhistories,
        line=line,
        role=role,
        of=member_of,
        key=named // (len(calls.values) + 1),
        add=best(role.adds, start),
        remove=best(role.removes, start),
        found_first=best(role.there, -end),
        found_last=best(role.there, start),
        missed_last=best(role.absent, start),
    )


def decide(subhistories: Subhistories) -> Findings:
    """Judges every key. O(n log n).

    A member is absent, then present, then absent again, unless its remove came first and changed
    nothing. The add is placed as late, and the remove as early, as the observations allow.
    """
    members = _members(subhistories)
    line = members.line
    end_time = subhistories.actions.end
    has_remove = members.remove >= 0

    # An open add need not have happened, unless somebody saw its member.
    was_taken = mask_of(members.of[members.role.took], len(members.key))
    was_seen = (members.found_first >= 0) | was_taken
    is_add_open = _at(members.add, end_time, 0) == NEVER
    has_add = (members.add >= 0) & (was_seen | ~is_add_open)

    # The member is present by the end of its first sighting, and until the start of its last.
    add_from = _at(members.add, line.start, 0)
    add_by = np.minimum(_at(members.add, line.end, 0), _at(members.found_first, line.end, FAR))
    remove_start = _at(members.remove, line.start, 0)
    seen_until = _at(members.found_last, line.start, -FAR)
    remove_from = np.maximum(remove_start, np.maximum(seen_until, add_from))
    remove_by = _at(members.remove, line.end, 0)

    # Either it is added and then removed, and nobody misses it in between.
    present_from = np.minimum(add_by, remove_by)
    misses_between = (line.start > present_from[members.of]) & (line.end < remove_from[members.of])
    misses_between &= members.role.absent
    comes_and_goes = has_remove & (add_from <= present_from) & (remove_from <= remove_by)
    comes_and_goes[members.of[misses_between]] = False

    # Or it is added after all who missed it, and after a completed remove.
    is_remove_complete = _at(members.remove, end_time, NEVER) != NEVER
    absent_until = np.maximum(add_from, _at(members.missed_last, line.start, -FAR))
    absent_until = np.maximum(absent_until, np.where(is_remove_complete, remove_start, -FAR))
    stays = ~was_taken & (absent_until <= add_by)

    is_explained = np.where(has_add, comes_and_goes | stays, ~was_seen)
    broken = _collect_violations(members, np.flatnonzero(~is_explained), has_add, misses_between)
    if broken or not keeps_orders(subhistories):
        return Findings(broken)

    must_go = comes_and_goes & has_add & ~stays
    added_at = np.where(must_go, np.minimum(present_from, remove_from), add_by)
    return Findings(orders=_linearizations(members, has_add, must_go, added_at, remove_from))


def _at(entries: Int64, positions: Int32 | Int64, missing: int) -> Int64:
    """The positions of some operations, with `missing` where there is no operation."""
    return np.where(entries >= 0, positions[entries], np.int64(missing))


def _collect_violations(
    members: _Members, unexplained: Int64, has_add: Bool, misses_between: Bool
) -> dict[int, Broken]:
    """Returns each key's violation that is complete first, with the count of all."""
    ended = members.subhistories.history.operations.end
    broken: dict[int, Broken] = {}
    for member in unexplained.tolist():
        key = int(members.key[member])
        misses = np.flatnonzero(misses_between & (members.of == member))
        violation = _contradiction(members, member, bool(has_add[member]), misses)
        if key in broken:
            earlier = broken[key]
            first = violation if ended[violation.breaks] < ended[earlier.breaks] else earlier
            violation = replace(first, count=earlier.count + 1)
        broken[key] = violation
    return broken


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


def _contradiction(members: _Members, member: int, has_add: bool, misses: Int64) -> Broken:
    """The violation that shows the few operations on a member that contradict each other."""
    subhistories = members.subhistories
    line = members.line
    entries = np.flatnonzero(members.of == member)
    value = subhistories.calls.values.text(int(subhistories.calls.given[entries[0]]))
    where = subhistories.name(int(members.key[member]))

    def who(entry: int) -> str:
        return subhistories.history.who(subhistories.actions.operation[entry])

    if not has_add:
        sightings = entries[(members.role.there | members.role.took)[entries]]
        first = int(sightings[np.argmin(line.end[sightings])])
        text = f"{who(first)} found {value} in {where}, but nobody had added it."
        return broken_by(subhistories, "never-inserted", text, (first,))

    add = int(members.add[member])
    remove = int(members.remove[member])
    found_first = int(members.found_first[member])
    found_last = int(members.found_last[member])
    missed_last = int(members.missed_last[member])
    if remove >= 0:
        text = (
            f"{value} was added to {where} once and removed once, but no timing of the two "
            "explains every response."
        )
    elif found_first >= 0 and line.end[found_first] < line.start[add]:
        text = f"{value} was found in {where} before it was added."
    else:
        text = (
            f"{who(missed_last)} did not find {value} in {where}, but it had been added and nobody "
            "had removed it."
        )
    decisive = {
        entry for entry in (add, remove, found_first, found_last, missed_last) if entry >= 0
    }
    core = decisive | set(misses[:1].tolist())
    return broken_by(subhistories, "contradicting-answers", text, core)

"""Which holdings of a lock overlap, and which of these overlaps events may explain that are not recorded."""

from __future__ import annotations

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, unique
from tracekit.base.immutable import immutable
from tracekit.checks.lock.events import END, GRANT, SHARED, UNCLEAR
from tracekit.checks.lock.holdings import Holdings
from tracekit.rules.answers import MAYBE, NO, YES, Answers
from tracekit.rules.facts import Facts, expand_ranges

PAIRS = 5_000_000
"""How many pairs of holdings are compared at most; what would need more is not decided."""
GIVEN_BACK = ("lock.leave", "lock.release_request", "lock.release_message", "lock.release")
"""Events that show that locks are given back before their leases end."""


@immutable
class Overlaps(Facts):
    """Each holding, against the later ones of other holders; a shared one only against those that are not.

    Attributes
    ----------
    holding: its number.
    apart: whether it was apart from all of them.
    other: the number of the first one that says otherwise; -1: none.
    why: what leaves it open, a number in `WHY`.
    """

    holding: Int64
    apart: Answers
    other: Int64
    why: Int64


UNORDERED, UNSURE = 0, 7
WHY = (
    "neither messages nor a clock order it and {event}",
    "{first} or {second} was granted the lock twice, and the second grant may replace the first, or count beside it",
    "{first} may have given it back before {event}, since {name} is not recorded by all who would record it",
    "several processes record grants to {first} or {second}, and lock.token does not say which are the same",
    "{first} records nothing after its grant: it may have crashed before {event} (--complete: no event is missing)",
    "lock.mode is neither shared nor exclusive for {first} or {second}: record one of these words at each grant",
    "{first} or {second} may have turned an exclusive lock into a shared one: record a release with lock.mode there",
    "the order of its events is not certain, their modes differ, or its token was used before",
)


def why_open(holdings: Holdings, found: Overlaps, cases: Bool) -> str:
    """What is missing at the first of some cases; empty where there is none."""
    for case in np.flatnonzero(cases)[:1]:
        pair = [found.holding[case], found.other[case]]
        (first, second), event = holdings.holders(*pair), holdings.locks.event(holdings.all.at[pair[1]])
        return WHY[found.why[case]].format(first=first, second=second, event=event, name=holdings.given_back)
    return ""


def overlaps(holdings: Holdings) -> Overlaps:
    """Compares holdings, and allows for what is not recorded.

    O(h) where no two overlap: what was over before the next one began was over before all that began later still. Where
    it is not certain that they did, each is compared.
    """
    h, all, time = len(holdings), holdings.all, holdings.time
    found = Overlaps(all.at, np.arange(h), np.full(h, YES), np.full(h, -1), np.zeros(h, np.int64))
    loose = 1 + np.flatnonzero(~(time.before(all.at[:-1], all.at[1:]) & all.begun[1:] & all.sure[1:]))
    following = np.append(loose, h)[np.searchsorted(loose, np.arange(h), side="right")]
    last, first = np.searchsorted(all.lock, all.lock, side="right"), np.arange(h)
    second, compared = first + 1, 0
    shared = (holdings.mode == SHARED) & all.sure
    writers = np.append(np.flatnonzero(~shared), h)
    while len(first) and compared <= PAIRS:
        second = np.where(shared[first], writers[np.searchsorted(writers, second)], second)
        inside = second < last[first]
        first, second = first[inside], second[inside]
        compared += len(first)
        over, others = _over_before(holdings, first, second), all.holder[first] != all.holder[second]
        apart, why, going = _apart(holdings, first, second, over) if others.any() else (over, over, others)
        worse = others & (apart < found.apart[first])
        for column, values in ((found.apart, apart), (found.other, second), (found.why, why)):
            column[first[worse]] = values[worse]
        second = np.where((over == YES) & all.sure[first], following[second], second + 1)
        first, second = first[going | ~others], second[going | ~others]
    found.apart[first] = np.minimum(found.apart[first], MAYBE)  # too many to compare
    return found


def _apart(holdings: Holdings, first: Int64, second: Int64, over: Answers) -> tuple[Answers, Int64, Bool]:
    """Whether holdings were apart from others; what leaves it open; and whether to go on with the first one."""
    all, at = holdings.all, holdings.all.at
    apart, why = over.copy(), np.full(len(first), UNORDERED)
    open_ = np.flatnonzero(over != YES)
    apart[open_] = np.maximum(apart[open_], _over_before(holdings, second[open_], first[open_]))
    unsure = ~(all.sure[first] & all.sure[second])
    apart[unsure], why[unsure] = MAYBE, UNSURE
    apart[holdings.void[first] | holdings.void[second]] = YES
    settled = ~all.sure[first]
    lasting = (granted_again, _ended_unseen, _told_twice, _fell_silent)  # what these explain, they do at later events
    for reason, may_explain in enumerate((*lasting, _mode_unclear, _downgraded), 1):
        cases = np.flatnonzero(apart == NO)
        if not len(cases):
            break
        one, other = first[cases], second[cases]
        explained = may_explain(holdings, one, at[other], other)
        settled[cases[explained]] = may_explain in lasting
        either = np.flatnonzero(~explained & ~holdings.time.before(at[one], at[other]))
        explained[either] = may_explain(holdings, other[either], at[one[either]], one[either])
        apart[cases[explained]], why[cases[explained]] = MAYBE, reason
    return apart, why, ~settled & (apart != NO)


def _over_before(holdings: Holdings, first: Int64, second: Int64) -> Answers:
    """Whether holdings were over before others began, pair by pair."""
    over = holdings.over(first, holdings.all.at[second])
    return np.where(holdings.all.begun[second], over, np.minimum(over, MAYBE))


def granted_again(holdings: Holdings, which: Int64, at: Int64, until: Int64 | int) -> Bool:
    """Whether a holder was granted the lock again, and may have lost that before an event: nobody records whether such
    a grant takes the place of the one before, or counts beside it.

    until: the number of the first holding that begins after that event, where their order is total. What would take
    more than `PAIRS` comparisons may be so.
    """
    all, h, time = holdings.all, len(holdings), holdings.time
    whose, by = holdings.by_holder
    low, high = whose[which], whose[which] + h
    if time.total:  # only those in between come into question
        low, high = low + which, low + np.maximum(which, until)
    low, high = np.searchsorted((whose + np.arange(h))[by], [low, high])
    affordable = np.cumsum(high - low) <= PAIRS
    case, again = expand_ranges(low, np.where(affordable, high, low))
    again, mine, at = by[again], all.at[which[case]], at[case]
    may = (all.at[again] != mine) & ~time.before(all.at[again], mine) & ~time.before(at, all.at[again])
    may &= ~time.before(at, mine) & (holdings.over(again, at) != NO)
    found = ~affordable
    may &= (holdings.mode[again] == holdings.mode[which[case]]) | ~holdings.ended_by_mode[which[case]]
    found[case[may]] = True
    return found


def _ended_unseen(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether holdings may have ended before others began, though nothing recorded says so.

    A lease is taken to last as long as it says, unless something shows that locks are given back before: an event says
    so; or the first of two holders at once is granted the lock again, as it would not be if it still had it.
    """
    mine, events, ends = holdings.all[which], holdings.events, holdings.ends
    missed = may_have_missed(holdings, holdings.given_back, mine.process, mine.holder, at)
    missed &= ~isin(which, events.holding[events.what == END])
    leased = missed & isin(which, ends.holding[~ends.recorded])
    if holdings.locks.trace.names & set(GIVEN_BACK):
        return missed
    case, again = mine[leased].join(holdings.all, "lock", "holder")
    case, again = (pair[again > other[leased][case]] for pair in (case, again))
    if (holdings.over(which[leased][case], holdings.all.at[again]) == NO).any():
        return missed
    return missed & ~leased


def may_have_missed(holdings: Holdings, name: str, process: Int64, holder: Int64, at: Int64) -> Bool:
    """Whether events of a name about some holders may have happened before others and are not recorded: whoever decides
    records none at all, or its last events are missing.

    process: where such holdings are recorded: that of the holder itself, else any that grants locks to others.
    """
    locks, events = holdings.locks, holdings.events
    if not holdings.given_back:
        return np.zeros(len(at), np.bool_)
    quiet = ~isin(np.arange(len(locks.names)), locks.process[locks.named(name)]) | locks.assumed_whole.lost_sends
    last = locks.execution.program_order.starts[1:] - 1

    def silent(process: Int64) -> Bool:
        missing = (last[process] != at) & ~holdings.time.before(at, last[process])
        unseen: Bool = quiet[process] | (locks.assumed_whole.may_end_early[process] & missing)
        return unseen

    found: Bool = silent(process)
    for server in unique(events.process[(events.what == GRANT) & (events.holder != events.process)]):
        found |= (holder != process) & silent(np.full(len(at), server))
    return found


def _told_twice(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether one of two holders' grants may be recorded twice, see `Holdings.retold`."""
    either: Bool = holdings.retold[which] | holdings.retold[other]
    return either


def _fell_silent(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether nothing is recorded of holders after others got the lock, where they alone record what they hold: neither
    a crash nor a lease that runs out at the service leaves a line in their logs."""
    mine, locks = holdings.all[which], holdings.locks
    last = (locks.execution.program_order.starts[1:] - 1)[mine.process]
    ends = locks.among(locks.gaps.declared_ends)
    leased = isin(which, holdings.ends.holding[~holdings.ends.recorded])  # for so long, whatever becomes of it
    alone = (mine.process == mine.holder) & ~leased & bool(holdings.given_back)
    silent: Bool = alone & ~ends[mine.process] & ~holdings.time.before(at, last)
    return silent


def _mode_unclear(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether two holdings may be compatible, as a database's intention locks are."""
    one, two = holdings.mode[which], holdings.mode[other]
    unclear: Bool = (one == UNCLEAR) | (two == UNCLEAR)
    return unclear


def _downgraded(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether a shared grant to a writer may have replaced its exclusive one, as with flock, before a reader came."""
    all, shared = holdings.all, holdings.mode == SHARED
    whose, h = holdings.by_holder[0], len(holdings)
    readers = np.append(np.sort((whose + np.arange(h))[shared]), (h + 1) ** 2)
    following = readers[np.searchsorted(readers, whose[which] + which)] - whose[which]
    may: Bool = shared[other] & (following < h) & ~holdings.ended_by_mode[which]
    may[may] = ~holdings.time.before(at[may], all.at[following[may]])
    return may


def certain(holdings: Holdings, found: Overlaps) -> Bool:
    """Which overlaps no missing event could explain.

    The end of the first holding is recorded after the second began: by who recorded that, or by the holder itself. Each
    records an end once. So with its token it is the end of that grant; without, an end and a new grant would both have
    to be missing.
    """
    events, missing, vague = holdings.events, holdings.locks.gaps.missing_row_count, holdings.vague_ones
    if missing is None:
        return np.zeros(len(found), np.bool_)
    clear = found[(found.apart == NO) & ~vague[found.holding] & ~vague[found.other]]
    ends = events[(events.what == END) & ((events.token >= 0) | (missing + int(holdings.vague.sum()) < 2))]
    case, end = clear.join(ends, "holding")
    second, after = holdings.all.at[clear.other[case]], ends[end]
    once = (after.process == holdings.locks.process[second]) | (after.process == after.holder)
    proven = clear.holding[case[once & holdings.time.before(second, after.at)]]
    return isin(found.holding, proven)

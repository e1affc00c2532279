"""Which holdings of a lock overlap, and which overlaps unrecorded events may explain."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Key, Statement, Why, plain_of
from tracekit.base.words import duration
from tracekit.checks.lock.events import END, GRANT, SHARED, UNCLEAR
from tracekit.checks.lock.holdings import Holdings
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.rule import Finding, suspect
from tracekit.order.precedence.evidence import LOGGING_DELAY_NS
from tracekit.trace.schema import Kind

MAX_PAIRS = 5_000_000
"""The most pairs of holdings that are compared. Cases that would need more stay undecided."""
# A holder that skips two of its regular reports may not have had the lock then. This many pauses
# are looked at.
LONG_PAUSE = 2.5
MAX_PAUSES = 1000
SHORT_LEASE = 3
"""A run declares its system's default lease. People are assumed to configure no less than a third
of it."""
GIVEN_BACK = ("lock.leave", "lock.release_request", "lock.release_message", "lock.release")
"""Events that show that locks are released before their leases end."""


@immutable
class Overlaps(Facts):
    """Each holding, compared with the later ones of other holders.

    Two shared holdings are not compared.

    Attributes
    ----------
    holding: its number.
    apart: whether it was disjoint from all of them.
    other: the number of the first one from which it was not, or may not have been; -1 if none.
    why: why the case is undecided, as an index into `WHY`.
    """

    holding: Int64
    apart: Answers
    other: Int64
    why: Int64


UNORDERED = 0
LOGGED_LATE = 7
UNSURE = 8
BEGINS_LATE = 9
WHY = (
    Statement(
        Why.ORDER_UNKNOWN,
        "neither messages nor a clock order it relative to {event}",
        key=Key.NEEDS_FINER_TIMES,
    ),
    Statement(
        Why.AMBIGUOUS,
        "{first} or {second} was granted the lock twice, and the second grant may either replace "
        "the first or add to it",
    ),
    Statement(
        Why.EVENTS_MISSING,
        "{first} may have released it before {event}, because not every process records {name}",
    ),
    Statement(
        Why.AMBIGUOUS,
        "several processes record grants to {first} or {second}, "
        "and lock.token does not say which are the same",
    ),
    Statement(
        Why.EVENTS_MISSING,
        "{first} records nothing after its grant, so it may have crashed before {event} "
        "(--complete declares that no event is missing)",
    ),
    Statement(
        Why.FIELD_MISSING,
        "lock.mode is neither shared nor exclusive for {first} or {second}",
    ).with_step("record one of these two values at each grant"),
    Statement(
        Why.AMBIGUOUS,
        "{first} or {second} may have downgraded an exclusive lock to a shared one",
    ).with_step("record a release with lock.mode at that point"),
    Statement(
        Why.AMBIGUOUS,
        "{first} may have released the lock before it logged that, "
        f"by up to {duration(LOGGING_DELAY_NS)}",
    ).with_step(
        "log each release before you make it, and say so: add logged=first after the verb, "
        "or in a guessed mapping delete `drafted = true`"
    ),
    Statement(
        Why.AMBIGUOUS,
        "the order of its events is not certain, their modes differ, or its token was used before",
    ),
    Statement(
        Why.EVENTS_MISSING,
        "{second} already holds the lock at {event}, and its log does not show since when",
    ).with_step("add its earlier lines"),
)


def why_undecided(holdings: Holdings, result: Overlaps, cases: Bool) -> Statement | None:
    """Why the first of these cases is undecided; None if there is none."""
    for case in np.flatnonzero(cases)[:1]:
        pair = [result.holding[case], result.other[case]]
        first, second = holdings.holders(*pair)
        event = holdings.locks.event(holdings.all.at[pair[1]])
        why = WHY[result.why[case]]
        names = {"first": first, "second": second, "event": event, "name": holdings.given_back}
        return why.reworded(why.format(**names), plain=plain_of(why).format(**names))
    return None


def with_late_release(holdings: Holdings, result: Overlaps, finding: Finding) -> Finding:
    """Shows the first overlap that a late line may explain, unless another one is a violation."""
    is_late = (result.apart == MAYBE) & (result.why == LOGGED_LATE)
    why = why_undecided(holdings, result, is_late)
    if why is None or len(finding.broken):
        return finding
    caveat = why.reworded(f"But {why}.")
    return suspect(replace(finding, broken=np.flatnonzero(is_late).tolist()), caveat)


def overlaps(holdings: Holdings) -> Overlaps:
    """Compares holdings, allowing for what is not recorded.

    This is O(h) if no two overlap: a holding that ended before the next one began also ended before
    all later ones. Later holdings whose order is uncertain are compared one by one.
    """
    total = len(holdings)
    periods = holdings.all
    result = Overlaps(
        periods.at,
        holding=np.arange(total),
        apart=np.full(total, YES),
        other=np.full(total, -1),
        why=np.zeros(total, np.int64),
    )

    # For each holding, the next one that may have begun before its predecessor.
    in_order = holdings.time.before(periods.at[:-1], periods.at[1:])
    unordered = 1 + np.flatnonzero(~(in_order & holdings.start_known[1:] & periods.sure[1:]))
    unordered_so_far = np.searchsorted(unordered, np.arange(total), side="right")
    next_unordered = concat(unordered, total)[unordered_so_far]

    end_of_lock = np.searchsorted(periods.lock, periods.lock, side="right")
    is_reader = (holdings.mode == SHARED) & periods.sure
    writers = concat(np.flatnonzero(~is_reader), total)

    # Each round compares every holding that is still open with one later holding of its lock.
    first = np.arange(total)
    second = first + 1
    compared = 0
    while len(first) and compared <= MAX_PAIRS:
        # A reader conflicts only with writers.
        second = np.where(is_reader[first], writers[np.searchsorted(writers, second)], second)
        same_lock = second < end_of_lock[first]
        first = first[same_lock]
        second = second[same_lock]
        compared += len(first)

        ended_before = _over_before(holdings, first, second)
        holders_differ = periods.holder[first] != periods.holder[second]
        stays_open = ~holders_differ
        if holders_differ.any():
            apart, why, goes_on = _apart(holdings, first, second, ended_before)
            stays_open |= goes_on
            is_worse = holders_differ & (apart < result.apart[first])
            worsened = first[is_worse]
            result.apart[worsened] = apart[is_worse]
            result.other[worsened] = second[is_worse]
            result.why[worsened] = why[is_worse]

        can_skip = (ended_before == YES) & periods.sure[first]
        second = np.where(can_skip, next_unordered[second], second + 1)
        first = first[stays_open]
        second = second[stays_open]

    result.apart[first] = np.minimum(result.apart[first], MAYBE)  # Too many to compare.
    return result


def _apart(
    holdings: Holdings, first: Int64, second: Int64, ended_before: Answers
) -> tuple[Answers, Int64, Bool]:
    """Whether each pair of holdings is disjoint, and why that is undecided.

    It also returns whether `first` needs more comparisons.
    """
    at = holdings.all.at
    sure = holdings.all.sure
    why = np.full(len(first), UNORDERED)
    starts_unseen = holdings.repeated[second] & ~holdings.start_known[second]
    why[starts_unseen & (ended_before == MAYBE)] = BEGINS_LATE

    # Two holdings are disjoint if either ended before the other began.
    apart = ended_before.copy()
    unproven = np.flatnonzero(ended_before != YES)
    in_reverse = _over_before(holdings, second[unproven], first[unproven])
    apart[unproven] = np.maximum(apart[unproven], in_reverse)
    unsure = ~(sure[first] & sure[second])
    apart[unsure] = MAYBE
    why[unsure] = UNSURE
    apart[holdings.void[first] | holdings.void[second]] = YES

    # Try the excuses for an overlap in the order of `WHY`. Some explain later overlaps too.
    lasting = (granted_again, _ended_unrecorded, _recorded_twice, _log_ends_first)
    settled = ~sure[first]
    for reason, may_explain in enumerate((*lasting, _mode_unclear, _downgraded, _logged_late), 1):
        cases = np.flatnonzero(apart == NO)
        if not len(cases):
            break
        earlier = first[cases]
        later = second[cases]
        explained = may_explain(holdings, earlier, at[later], later)
        settled[cases[explained]] = may_explain in lasting

        # If their order is not certain, the excuse may apply the other way around.
        swap = np.flatnonzero(~explained & ~holdings.time.before(at[earlier], at[later]))
        explained[swap] = may_explain(holdings, later[swap], at[earlier[swap]], earlier[swap])
        apart[cases[explained]] = MAYBE
        why[cases[explained]] = reason
    return apart, why, ~settled & (apart != NO)


def _over_before(holdings: Holdings, first: Int64, second: Int64) -> Answers:
    """Whether each holding of `first` ended before its counterpart began."""
    at = holdings.all.at[second]
    over = holdings.over(first, at)
    over[_fell_silent(holdings, first, at)] = YES
    return np.where(holdings.start_known[second], over, np.minimum(over, MAYBE))


def _fell_silent(holdings: Holdings, which: Int64, at: Int64) -> Bool:
    """Whether each holder stopped logging before its event, as a leader does that is killed.

    That ends the holding of one that reports its state. If the run declares `bounds.lease_ns`, it
    ends that of any holder whose first lease has run out.
    """
    locks = holdings.locks
    time = holdings.time
    lease = _shortest_lease(holdings)
    if lease is None and not holdings.repeated.any():
        return np.zeros(len(which), np.bool_)
    periods = holdings.all[which]
    last = _last_events(holdings, which)
    lapsed = holdings.repeated[which]
    if lease is not None:
        lapsed |= time.shows(time.reading[periods.at] + lease, periods.process, at) == YES
        lapsed &= ~_lease_is_fresh(holdings, which, at)
    is_open = (periods.process == periods.holder) & ~isin(which, holdings.ends.holding)
    is_whole = ~locks.among(locks.gaps.early_ends)[periods.process]
    silent: Bool = lapsed & is_open & is_whole & time.before(last, at)
    return silent


def _shortest_lease(holdings: Holdings) -> int | None:
    """The run's bound, which may be only a system's default, unless a log shows a shorter lease."""
    trace = holdings.locks.trace
    lease = trace.run.bounds.get("lease_ns")
    configured = trace.get("lock.configured_ns")
    if lease is None or configured is None:
        return lease
    return int(configured.array[configured.filled].min(initial=lease))


def _lease_is_fresh(holdings: Holdings, which: Int64, at: Int64) -> Bool:
    """Whether each event comes very soon after its grant.

    It must be so soon that even a much shorter lease would outlast a killed holder.
    """
    periods = holdings.all[which]
    time = holdings.time
    lease = _shortest_lease(holdings)
    if lease is None:
        return np.zeros(len(which), np.bool_)
    fresh: Bool = periods.begun & (
        time.shows(time.reading[periods.at] + lease // SHORT_LEASE, periods.process, at) == NO
    )
    return fresh


def _last_events(holdings: Holdings, which: Int64) -> Int64:
    """The last event of the process that records each holding, before that process starts again."""
    locks = holdings.locks
    at = holdings.all.at[which]
    starts = concat(np.flatnonzero(locks.first | locks.kind(Kind.RESTART)), len(locks.rows))
    last = starts[np.searchsorted(starts, at, side="right")] - 1
    return locks.skip_marks(last)


def _claims_throughout(holdings: Holdings, which: Int64, at: Int64) -> Bool:
    """Whether each holder claims the lock on both sides of its event, without an unusual pause."""
    claims = holdings.claims
    time = holdings.time
    throughout = np.zeros(len(which), np.bool_)
    for case in np.flatnonzero(holdings.repeated[which] & bool(time.clock))[:MAX_PAUSES].tolist():
        own_claims = claims.at[
            slice(*np.searchsorted(claims.holding, [which[case], which[case] + 1]))
        ]
        pauses = np.diff(time.reading[own_claims])
        after = time.before(np.full(len(own_claims), at[case]), own_claims)
        if after.any() and not after[0]:
            usual = np.sort(pauses)[(len(pauses) - 1) // 2]
            throughout[case] = pauses[after.argmax() - 1] <= LONG_PAUSE * usual
    return throughout


def granted_again(holdings: Holdings, which: Int64, at: Int64, until: Int64 | int) -> Bool:
    """Whether each holder was granted the lock again, and may have lost it before its event.

    Nothing records whether a second grant replaces the first or adds to it. Cases that would need
    more than `MAX_PAIRS` comparisons count as true.

    until: the number of the first holding that begins after the event, if the order of holdings is
        total.
    """
    granted_at = holdings.all.at
    time = holdings.time

    # Sorted by holder and then by number, the holdings to compare with each case are a range.
    holder_code, by_holder = holdings.by_holder
    base = holder_code[which]
    if time.total:  # Only the holdings in between matter.
        low = base + which
        high = base + np.maximum(which, until)
    else:
        low = base
        high = base + len(holdings)
    sorted_codes = (holder_code + np.arange(len(holdings)))[by_holder]
    begin, end = np.searchsorted(sorted_codes, [low, high])

    # If one process records a holder's grants, and the next follows the event, so do all the others.
    same_holder = np.diff(holder_code[by_holder]) == 0
    in_turn = (np.diff(holdings.all.process[by_holder]) == 0) & (np.diff(granted_at[by_holder]) > 0)
    if (in_turn | ~same_holder).all():
        following = np.searchsorted(sorted_codes, base + which, side="right")
        next_grant = granted_at[by_holder.take(following, mode="clip")]
        end = np.where((following >= end) | time.before(at, next_grant), begin, end)
    affordable = np.cumsum(end - begin) <= MAX_PAIRS
    case, position = expand_ranges(begin, np.where(affordable, end, begin))

    # The second grant must fit between the first one and the event.
    first = which[case]
    second = by_holder[position]
    event = at[case]
    is_other = granted_at[second] != granted_at[first]
    may_be_between = (
        ~time.before(granted_at[second], granted_at[first])
        & ~time.before(event, granted_at[second])
        & ~time.before(event, granted_at[first])
    )
    may_be_over = holdings.over(second, event) != NO
    modes_fit = (holdings.mode[second] == holdings.mode[first]) | ~holdings.ended_by_mode[first]

    possible: Bool = ~affordable
    possible[case[is_other & may_be_between & may_be_over & modes_fit]] = True
    return possible


def _ended_unrecorded(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether each holding may have ended before the other began, without a record of it.

    A lease is assumed to last its full length unless something shows that locks are released early.
    An event may say so, or the first of two overlapping holders may be granted the lock again,
    which means that it no longer had it.
    """
    periods = holdings.all[which]
    events = holdings.events
    ends = holdings.ends
    missed = may_have_missed(holdings, holdings.given_back, periods.process, periods.holder, at)
    missed &= ~isin(which, events.holding[events.what == END])
    missed &= ~_claims_throughout(holdings, which, at)

    # Its holder has the lock for as long as it runs.
    if "lease_ns" in holdings.locks.trace.run.bounds:
        missed &= periods.process != periods.holder
    leased = missed & isin(which, ends.holding[~ends.recorded])

    # Any lock may show that.
    if holdings.locks.trace.names & set(GIVEN_BACK) or holdings.locks.by_column:
        return missed
    case, again = periods[leased].join(holdings.all, "lock", "holder")
    case, again = (pair[again > other[leased][case]] for pair in (case, again))
    if (holdings.over(which[leased][case], holdings.all.at[again]) == NO).any():
        return missed
    return missed & ~leased


def may_have_missed(
    holdings: Holdings, name: str, process: Int64, holder: Int64, at: Int64
) -> Bool:
    """Whether an unrecorded event with this name may have happened before each event.

    The unrecorded event would be about the corresponding holder.

    It may have if the deciding process records no such events at all, or if its last events are
    missing.

    process: who records the holding. Unless that is the holder, any process that grants locks to
        others counts too.
    """
    locks = holdings.locks
    events = holdings.events
    if not holdings.given_back:
        return np.zeros(len(at), np.bool_)
    records = locks.in_run(lambda run: run.shows(run.named(name)))
    # What holders log about themselves does not show what a server logs.
    is_server = locks.in_run(lambda run: run.shows((run.holder >= 0) & (run.holder != run.process)))
    for role in (is_server, ~is_server):
        records = records | (locks.or_declared(records & role) & role)
    quiet = ~records | locks.assumed_whole.lost_sends
    last = locks.execution.program_order.starts[1:] - 1

    def silent(process: Int64) -> Bool:
        missing = (last[process] != at) & ~holdings.time.before(at, last[process])
        # It has events only in other parts.
        missing |= np.diff(locks.execution.program_order.starts)[process] == 0
        unseen: Bool = quiet[process] | (locks.assumed_whole.may_end_early[process] & missing)
        return unseen

    missed: Bool = silent(process)
    servers = events.process[(events.what == GRANT) & (events.holder != events.process)]
    if locks.by_column:
        grant = "lock.acquire" if holdings.given_back == "lock.leave" else "lock.grant"
        servers = np.flatnonzero(
            locks.in_run(lambda run: run.shows(run.named(grant) & (run.holder != run.process)))
        )
    for server in unique(servers):
        missed |= (holder != process) & silent(np.full(len(at), server))
    return missed


def _recorded_twice(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether a grant to either holder may be recorded twice; see `Holdings.duplicated`."""
    either: Bool = holdings.duplicated[which] | holdings.duplicated[other]
    return either


def _log_ends_first(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether a holder logs nothing after the other got the lock.

    This applies only to a holder that is the only one to record its holding.

    Neither a crash nor a lease that expires at the service leaves a line in the holder's log.
    """
    periods = holdings.all[which]
    locks = holdings.locks
    last = locks.skip_marks(locks.execution.program_order.starts[periods.process + 1] - 1)
    ends = locks.among(locks.gaps.declared_ends)
    # A lease lasts even after a crash.
    leased = isin(which, holdings.ends.holding[~holdings.ends.recorded])
    alone = (periods.process == periods.holder) & ~leased & bool(holdings.given_back)
    silent: Bool = alone & ~ends[periods.process] & ~holdings.time.before(at, last)
    return silent & ~_lease_is_fresh(holdings, which, at)


def _mode_unclear(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether two holdings may be compatible, as a database's intention locks are."""
    one = holdings.mode[which]
    two = holdings.mode[other]
    unclear: Bool = (one == UNCLEAR) | (two == UNCLEAR)
    return unclear


def _downgraded(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether a writer's shared grant may have replaced its exclusive one before a reader came.

    This happens with flock, for example.
    """
    all = holdings.all
    shared = holdings.mode == SHARED
    whose = holdings.by_holder[0]
    h = len(holdings)
    readers = concat(np.sort((whose + np.arange(h))[shared]), (h + 1) ** 2)
    following = readers[np.searchsorted(readers, whose[which] + which)] - whose[which]
    may: Bool = shared[other] & (following < h) & ~holdings.ended_by_mode[which]
    may[may] = ~holdings.time.before(at[may], all.at[following[may]])
    return may


def _logged_late(holdings: Holdings, which: Int64, at: Int64, other: Int64) -> Bool:
    """Whether each holder logs its own release so soon after the event that it may have come first.

    Python's filelock, for example, unlocks and then logs, and a waiter may log its grant in between.
    """
    time = holdings.time
    releases = holdings.late_releases
    case, release = expand_ranges(
        *(np.searchsorted(releases.holding, which, side) for side in ("left", "right"))
    )
    earliest = time.reading[releases.at[release]] - LOGGING_DELAY_NS
    may_be_first = time.shows(earliest + 1, releases.process[release], at[case]) != NO
    return isin(np.arange(len(which)), case[may_be_first])


def certain(holdings: Holdings, result: Overlaps) -> Bool:
    """Which overlaps no missing event could explain.

    The first holding's end must be recorded after the second began, by the holder or by the process
    that recorded the second. Each records an end only once. With a token, that end therefore
    belongs to this grant. Without one, both an end and a new grant would have to be missing.
    """
    events = holdings.events
    missing = holdings.locks.gaps.missing_row_count
    vague = holdings.vague_ones
    if missing is None:
        return np.zeros(len(result), np.bool_)
    if holdings.locks.trace.run.marks.sampled:  # One loss may stand for any number of events.
        missing = max(missing, 2)
    clear = result[(result.apart == NO) & ~vague[result.holding] & ~vague[result.other]]
    ends = events[
        (events.what == END) & ((events.token >= 0) | (missing + int(holdings.vague.sum()) < 2))
    ]
    case, end = clear.join(ends, "holding")
    second = holdings.all.at[clear.other[case]]
    after = ends[end]
    once = (after.process == holdings.locks.process[second]) | (after.process == after.holder)
    proven = clear.holding[case[once & holdings.time.before(second, after.at)]]
    return isin(result.holding, proven)

"""The rules of locks, leases and fencing tokens.

``docs/reference/checks/lock.md`` explains them.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from tracekit.base.arrays import Int64, concat, isin
from tracekit.base.statements import Assumed, Key, Statement, Why
from tracekit.base.words import count
from tracekit.checks.lock.events import EXCLUSIVE, EXTEND, Events, Locks, acquires, releases
from tracekit.checks.lock.groups import guess_one_group
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.checks.lock.numbering import (
    Numbered,
    accepted_writes,
    exclusive_grants,
    largest_so_far,
    number_grants,
)
from tracekit.checks.lock.overlaps import UNORDERED, certain, overlaps, why_undecided
from tracekit.checks.lock.returns import judge_releases, returns
from tracekit.checks.lock.violations import (
    describe_foreign_release,
    describe_grant_out_of_order,
    describe_late_extension,
    describe_overlapping_leases,
    describe_shared_token,
    describe_smaller_token,
    describe_stale_write,
    describe_two_holders,
)
from tracekit.checks.rules.answers import MAYBE, NO, YES, answer
from tracekit.checks.rules.rule import Finding, every, one, rule, together
from tracekit.execution import Execution
from tracekit.results import Violation

lock_rule = partial(rule, Locks)
UNORDERED_GRANT = Statement(
    Why.ORDER_UNKNOWN,
    "neither messages nor a clock order it relative to the previous grant",
    key=Key.NEEDS_FINER_TIMES,
)
UNORDERED_EXPIRY = Statement(
    Why.OTHER_PART, "messages in other parts of the run may show that its lease had expired"
)


def occurs(*names: str) -> Callable[[Execution], bool]:
    """A test for whether a trace has events with one of these names."""
    return lambda execution: bool(execution.trace.names & set(names))


# Who holds a lock (Dijkstra 1965; Lamport 1978)


@lock_rule(
    "lock.mutual-exclusion",
    "grant",
    applies=lambda e: occurs("lock.grant", "lock.keep")(e) or acquires(e),
    reads=(),
)
def mutual_exclusion(locks: Locks) -> Finding:
    """Lamport 1978, condition I: a process that was granted the resource releases it before another
    is granted it.
    """
    holdings = locks.execution.derive(decided)
    cases = locks.in_file_order(overlaps(holdings))
    is_certain = certain(holdings, cases)

    def describe(case: int) -> Violation:
        earlier = cases.holding[case]
        later = cases.other[case]
        return describe_two_holders(holdings, earlier, later, is_certain[case])

    return every(
        cases,
        cases.apart,
        describe,
        why_undecided(holdings, cases, cases.apart == MAYBE),
        certain=is_certain,
        doubt=holdings.doubt,
        rests_on=(*holdings.rests_on, *guess_one_group(locks.trace)),
        method=f"each grant against those after it, by {holdings.time.text}",
    )


@lock_rule(
    "lock.owner-release",
    "release",
    method="each release against the grants of its lock",
    applies=lambda e: occurs("lock.release")(e) or releases(e),
    reads=(),
)
def owner_release(locks: Locks) -> Finding:
    """Only its holder releases a lock."""
    holdings = locks.execution.derive(decided)
    cases = locks.in_file_order(returns(holdings))
    answers, victim = judge_releases(holdings, cases)

    # A token that is newer than the victim's may come from a grant that the recording has lost.
    victim_token = concat(holdings.all.token, -1)[victim]
    has_old_token = (cases.token >= 0) & (cases.token <= victim_token)
    names_other_holder = (cases.holder >= 0) & (cases.holder != cases.who)
    return every(
        cases,
        answers,
        lambda case: describe_foreign_release(holdings, cases[[case]], victim[case]),
        Statement(Why.AMBIGUOUS, "it is not known whether another process held the lock then"),
        certain=(has_old_token | names_other_holder) & ~holdings.vague_ones[victim],
        doubt=holdings.doubt,
        rests_on=holdings.rests_on,
    )


# Leases (Gray & Cheriton 1989)


@lock_rule("lock.lease", "lease", applies=occurs("lock.acquire", "lock.extend"))
def lease(locks: Locks) -> Finding:
    """No two holders have a lease on a lock at the same time, and an expired lease is never
    extended.
    """
    holdings = locks.execution.derive(held)
    granted = locks.execution.derive(decided)
    extensions = granted.events[granted.events.what == EXTEND]
    extended_in_time = _extended_in_time(granted, extensions)
    leases = locks.in_file_order(overlaps(holdings))

    # Clocks always leave some uncertainty. A possible overlap is counted, but is not a violation,
    # unless events about other locks, in other parts of the run, may make it certain.
    possible_overlaps = 0
    if holdings.time.can_compare(holdings.all.at) and not locks.by_column:
        within_uncertainty = (leases.apart == MAYBE) & (leases.why == UNORDERED)
        leases.apart[within_uncertainty] = YES
        possible_overlaps = int(within_uncertainty.sum())
    remark = ""
    if possible_overlaps:
        remark = f"{count(possible_overlaps, 'lease')} may overlap, given the clock uncertainty"

    def describe(case: int) -> Violation:
        return describe_overlapping_leases(holdings, leases.holding[case], leases.other[case])

    why = why_undecided(holdings, leases, leases.apart == MAYBE)
    disjoint = every(leases, leases.apart, describe, why, certain=certain(holdings, leases))
    return together(
        locks,
        "lease",
        extended_in_time,
        disjoint,
        by_unit={"leases": len(holdings), "extensions": len(extensions)},
        doubt=holdings.doubt,
        rests_on=(*holdings.rests_on, *_rates(holdings)),
        facts={"possible overlaps": possible_overlaps},
        remark=remark,
        method=f"holders' own times, {holdings.time.text}",
    )


def _extended_in_time(holdings: Holdings, extensions: Events) -> Finding:
    """The rule that a service extends no lease whose expiry it has already recorded."""
    locks = holdings.locks
    events = holdings.events
    expiries = events[locks.named("lock.expire")[events.at] & (events.token >= 0)]
    extension, expiry = extensions.join(expiries, "lock", "holder", "token")
    expiry_at = expiries.at[expiry]
    extension_at = extensions.at[extension]

    happens_before = locks.execution.happens_before
    expired_first = happens_before.surely_precedes(locks.rows[expiry_at], locks.rows[extension_at])
    expired_at = np.full(len(extensions), -1)
    expired_at[extension[expired_first]] = expiry_at[expired_first]

    answers = np.full(len(extensions), YES)
    if locks.by_column:  # Messages in other parts of the run could show that an expiry came first.
        answers[extension[~holdings.time.before(extension_at, expiry_at)]] = MAYBE
    answers[expired_at >= 0] = NO

    def describe(case: int) -> Violation:
        at = extensions.at[case]
        holder = locks.names[extensions.holder[case]]
        return describe_late_extension(locks, at, expired_at[case], holder, extensions.token[case])

    is_certain = np.full(len(extensions), True)
    return every(extensions, answers, describe, UNORDERED_EXPIRY, certain=is_certain)


def _rates(holdings: Holdings) -> tuple[Statement, ...]:
    """What measuring leases in true time assumes about clock rates."""
    if holdings.time.clock != "true_time_ns":
        return ()
    if drift_ppm := holdings.locks.trace.run.bounds.get("drift_ppm", 0):
        assumption = f"leases: clocks drift by at most {drift_ppm / 10_000:g}% (declared)"
    else:
        assumption = "leases: clocks do not drift (assumed)"
    return (Statement(Assumed.REAL_TIME, assumption),)


# Numbers that only grow


@lock_rule(
    "lock.timestamp-order",
    "grant",
    "lock.timestamp",
    method="largest timestamp granted before each grant",
    applies=lambda e: occurs("lock.grant")(e) and "lock.timestamp" in e.trace,
    reads=(),
)
def timestamp_order(locks: Locks) -> Finding:
    """Lamport 1978, condition II: requests are granted in the order in which they were made."""
    holdings = locks.execution.derive(decided)
    grants, largest, answers = number_grants(holdings, "lock.timestamp")

    reasons: tuple[Statement, ...] = ()
    unstamped = int(holdings.all.begun[holdings.mode == EXCLUSIVE].sum()) - len(grants)
    if unstamped > 0 and len(grants) > 0:
        missing = f"{count(unstamped, 'grant')} without lock.timestamp"
        reasons = (Statement(Why.FIELD_MISSING, missing),)

    return every(
        grants,
        answers,
        lambda case: describe_grant_out_of_order(holdings, grants[[largest[case], case]]),
        UNORDERED_GRANT,
        certain=np.full(len(grants), True),
        doubt=holdings.doubt,
        rests_on=(holdings.order,),
        reasons=reasons,
    )


@lock_rule(
    "lock.fencing",
    "token",
    "lock.token",
    method="largest token so far, at each resource and over all grants",
    applies=lambda e: (
        occurs("lock.accept")(e) or (occurs("lock.grant")(e) and "lock.token" in e.trace)
    ),
    reads=(),
)
def fencing(locks: Locks) -> Finding:
    """Kleppmann 2016: tokens increase with every grant, and a resource rejects writes with older
    ones.
    """
    holdings = locks.execution.derive(decided)

    # No two holders get the same token.
    grants, largest, in_order = number_grants(holdings, "lock.token")
    tokens_are_unique = one(
        "holder",
        per=["sequence", "number"],
        of=grants,
        describe=partial(describe_shared_token, holdings),
        certain=np.full(len(grants), True),
        examined=0,
    )

    # No grant has a smaller token than an earlier one.
    if NO in in_order:
        in_order[in_order == MAYBE] = YES  # The rule is violated whatever the order of the others.
    tokens_increase = every(
        grants,
        in_order,
        lambda case: describe_smaller_token(holdings, grants[[largest[case], case]]),
        UNORDERED_GRANT,
        certain=np.full(len(grants), True),
    )

    # No resource accepts a write with an older token than it has accepted before.
    accepted = accepted_writes(locks)
    names_no_lock = locks.unnamed[accepted.at]
    writes = accepted[(accepted.number >= 0) & ~names_no_lock]
    newest = largest_so_far(writes)
    stale_writes_are_rejected = every(
        writes,
        answer(writes.number >= writes.number[newest]),
        lambda case: describe_stale_write(holdings, writes[[newest[case], case]]),
        certain=np.full(len(writes), True),
    )

    writes_without_token = accepted.at[accepted.number < 0]
    if len(writes) and len(writes_without_token):
        reasons = _without_token(locks, "accepted write", writes_without_token)
    else:
        reasons = _without_token(locks, "grant", _grants_without_token(holdings, grants))
    return together(
        locks,
        "token",
        tokens_are_unique,
        tokens_increase,
        stale_writes_are_rejected,
        by_unit={"accepted writes": len(writes), "grants with tokens": len(grants)},
        reasons=reasons,
        doubt=holdings.doubt or locks.doubt(accepted.at[names_no_lock]),
        rests_on=(holdings.order,) if len(grants) > 0 else (),
    )


def _grants_without_token(holdings: Holdings, with_token: Numbered) -> Int64:
    """The positions of the exclusive grants that lack a token, unlike others of their lock."""
    grants = exclusive_grants(holdings)
    return grants.at[isin(grants.lock, with_token.sequence) & ~isin(grants.at, with_token.at)]


def _without_token(locks: Locks, noun: str, at: Int64) -> tuple[Statement, ...]:
    """A reason that these events have no token, unless there are none."""
    if not len(at):
        return ()
    sentence = f"{count(len(at), noun)} without lock.token (first: {locks.event(at[0])})"
    return (Statement(Why.FIELD_MISSING, sentence),)

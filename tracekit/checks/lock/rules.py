"""The rules of locks, leases and fencing tokens.

``docs/reference/checks/lock.md`` explains them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, isin
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, duration
from tracekit.checks.lock.events import EXCLUSIVE, EXTEND, Locks, acquires, releases
from tracekit.checks.lock.groups import guess_one_group
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.checks.lock.overlaps import UNORDERED, certain, overlaps, why_undecided
from tracekit.checks.lock.picture import lock_violation
from tracekit.checks.lock.returns import judge_releases, returns
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.rule import Finding, every, one, rule, together
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

lock_rule = partial(rule, Locks)
UNORDERED_GRANT = Statement(
    Why.ORDER_UNKNOWN, "neither messages nor a clock order it relative to the previous grant"
)
UNORDERED_EXPIRY = Statement(
    Why.OTHER_PART, "messages in other parts of the run may show that its lease had expired"
)


def occurs(*names: str) -> Callable[[Execution], bool]:
    """A test for whether a trace has events with one of these names."""
    return lambda execution: bool(execution.trace.names & set(names))


def skew_note(facts: Mapping[str, int]) -> str:
    """The sentence to add to a violation that assumes a shared clock; empty if it does not."""
    skew = facts.get("excused_by_skew_ns")
    return (
        f" If the clocks differ by {duration(skew)} or more, this may not be a violation."
        if skew
        else ""
    )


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

    def describe(case: int) -> Violation:
        pair = [cases.holding[case], cases.other[case]]
        first, second = holdings.all.at[pair]
        one, two = holdings.holders(*pair)
        tokens = holdings.all.token[pair]
        lock = locks.lock_name(first)
        ends = holdings.ended(pair[0])
        lasts = holdings.lasts(pair[0], second)
        how = (
            f": {one}'s lease had {duration(lasts)} left"
            if lasts
            else ", with no release or expiry in between"
        )
        if len(ends):
            released = locks.named("lock.release")[ends[0]]
            how = (
                f" ({one} {'released it only at' if released else 'held it until'} "
                f"{locks.event(ends[0])})"
            )
        skew = holdings.excuse(*pair)
        subject = locks.lock_name(first, unnamed="The lock")
        return lock_violation(
            locks,
            "held-by-two",
            f"{subject} was granted to {two} while {one} still held it{how}.{skew_note(skew)}",
            [
                (first, locks.begins(first)),
                (second, f"{locks.begins(second)}, while {one} holds it"),
            ],
            facts={"lock": lock, "holders": [one, two], "tokens": tokens[tokens >= 0], **skew},
            rivals=(first, second),
            missing="" if proven[case] else f"{one} releases {lock} after {locks.event(first)}",
        )

    proven = certain(holdings, cases)
    return every(
        cases,
        cases.apart,
        describe,
        why_undecided(holdings, cases, cases.apart == MAYBE),
        certain=proven,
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
    given = locks.in_file_order(returns(holdings))
    answers, victim = judge_releases(holdings, given)

    def describe(case: int) -> Violation:
        at = int(given.at[case])
        asked = int(given.asked[case])
        by = locks.names[given.who[case]]
        whose = victim[case]
        lock = locks.lock_name(at)
        holder = holdings.all.holder[whose] if whose >= 0 else given.holder[case]
        begins = [(p, locks.begins(p)) for p in holdings.all.at[[whose]]] if whose >= 0 else []
        releases = [(at, locks.text(at))]
        if asked != at:
            releases = [
                (asked, f"asks to release {lock}"),
                (at, f"is told that it released {lock}"),
            ]
        return lock_violation(
            locks,
            "released-by-other",
            f"{by} released {lock} while {locks.names[holder]} held it. "
            "Only its holder may release a lock.",
            [*begins, *releases],
            facts={"lock": lock, "by": by, "holder": locks.names[holder]},
        )

    # A token that is newer than the victim's may come from a grant that the recording has lost.
    victim_token = np.append(holdings.all.token, -1)[victim]
    has_old_token = (given.token >= 0) & (given.token <= victim_token)
    names_other_holder = (given.holder >= 0) & (given.holder != given.who)
    return every(
        given,
        answers,
        describe,
        Statement(Why.AMBIGUOUS, "it is not known whether another process held the lock then"),
        certain=(has_old_token | names_other_holder) & ~holdings.vague_ones[victim],
        doubt=holdings.doubt,
        rests_on=holdings.rests_on,
    )


# Leases (Gray & Cheriton 1989)


@immutable
class _Extensions(Facts):
    """Lease extensions by a service.

    `expired` is where it had already recorded the lease's expiry, or -1.

    unordered: whether only messages in other parts of the run could show that an expiry came first.
    """

    lock: Int64
    holder: Int64
    token: Int64
    expired: Int64
    unordered: Bool


def _extensions(holdings: Holdings) -> _Extensions:
    locks = holdings.locks
    events = holdings.events
    extends = events[events.what == EXTEND]
    expired = np.full(len(extends), -1)
    unordered = np.zeros(len(extends), np.bool_)
    extensions = _Extensions(
        extends.at, extends.lock, extends.holder, extends.token, expired, unordered
    )
    expiries = events[locks.named("lock.expire")[events.at] & (events.token >= 0)]
    case, expiry = extensions.join(expiries, "lock", "holder", "token")
    first = expiries.at[expiry]
    second = extends.at[case]
    before = locks.execution.happens_before.precedes(locks.rows[first], locks.rows[second])
    extensions.expired[case[before]] = first[before]
    if locks.by_column:
        extensions.unordered[case[~holdings.time.before(second, first)]] = True
    return extensions


@lock_rule("lock.lease", "lease", applies=occurs("lock.acquire", "lock.extend"))
def lease(locks: Locks) -> Finding:
    """No two holders have a lease on a lock at the same time, and an expired lease is never
    extended.
    """
    holdings = locks.execution.derive(held)
    extensions = _extensions(locks.execution.derive(decided))
    cases = locks.in_file_order(overlaps(holdings))
    # Clocks always leave some uncertainty. A possible overlap is counted, but is not a violation.
    possible = (cases.apart == MAYBE) & (cases.why == UNORDERED) & (holdings.time.clock != "")
    possible &= not locks.by_column  # Events about other locks may make it certain.
    cases.apart[possible] = YES
    number = int(possible.sum())

    def extended(case: int) -> Violation:
        at = extensions.at[case]
        holder = locks.names[extensions.holder[case]]
        token = extensions.token[case]
        lock = locks.lock_name(at)
        return lock_violation(
            locks,
            "extended-after-expiry",
            f"{locks.name(at)} extended {holder}'s lease on {lock} (token {token}) after it had "
            "expired. An expired lease cannot be extended.",
            [(position, locks.text(position)) for position in (extensions.expired[case], at)],
            facts={"lock": lock, "holder": holder, "token": token},
        )

    def overlap(case: int) -> Violation:
        pair = [cases.holding[case], cases.other[case]]
        first, second = holdings.all.at[pair]
        one, two = holdings.holders(*pair)
        lock = locks.lock_name(first)
        ends = holdings.ended(pair[0])[:1]
        lasts = holdings.lasts(pair[0], second)
        left = f": by {one}'s clock its lease had at least {duration(lasts)} left" if lasts else ""
        skew = holdings.excuse(*pair)
        return lock_violation(
            locks,
            "leases-overlap",
            f"{two} believed that it held {lock} while {one} still did{left}.{skew_note(skew)}",
            [
                *((at, locks.text(at)) for at in (first, *ends)),
                (second, f"{locks.text(second)}, while {one} holds it"),
            ],
            facts={
                "lock": lock,
                "holders": [one, two],
                **skew,
                **({"overlap_ns": lasts} if lasts else {}),
            },
            rivals=(first, second),
        )

    return together(
        locks,
        "lease",
        every(
            extensions,
            answer(extensions.expired < 0, (extensions.expired >= 0) | ~extensions.unordered),
            extended,
            UNORDERED_EXPIRY,
            certain=np.full(len(extensions), True),
        ),
        every(
            cases,
            cases.apart,
            overlap,
            why_undecided(holdings, cases, cases.apart == MAYBE),
            certain=certain(holdings, cases),
        ),
        by_unit={"leases": len(holdings), "extensions": len(extensions)},
        doubt=holdings.doubt,
        rests_on=(*holdings.rests_on, *_rates(holdings)),
        facts={"possible overlaps": number},
        remark=f"{count(number, 'lease')} may overlap, given the clock uncertainty"
        if number
        else "",
        method=f"holders' own times, {holdings.time.text}",
    )


def _rates(holdings: Holdings) -> tuple[Statement, ...]:
    """What measuring leases in true time assumes about clock rates."""
    drift = holdings.locks.trace.run.bounds.get("drift_ppm", 0)
    if holdings.time.clock != "true_time_ns":
        return ()
    wrong = f"clocks drift by at most {drift / 10_000:g}% (declared)"
    return (
        Statement(
            Assumed.REAL_TIME, f"leases: {wrong if drift else 'clocks do not drift (assumed)'}"
        ),
    )


# Numbers that only grow


@immutable
class _Numbered(Facts):
    """Grants or writes with their numbers (fencing tokens or timestamps), in order of arrival.

    Attributes
    ----------
    sequence: a code for the facts whose numbers must grow together.
    """

    sequence: Int64
    holder: Int64
    number: Int64


def _largest(numbered: _Numbered) -> Int64:
    """For each fact, the first row of its sequence with the largest number so far. O(n log n)."""
    rank = factorize(numbered.number)[1]
    top = np.maximum.accumulate(factorize(numbered.sequence)[1] * (len(numbered) + 1) + rank)
    return np.maximum.accumulate(
        np.where(np.diff(top, prepend=-1) > 0, np.arange(len(numbered)), 0)
    )


def _number_grants(holdings: Holdings, name: str) -> tuple[_Numbered, Int64, Answers]:
    """The exclusive grants with numbers, the largest one up to each, and whether each is at least
    that large.

    Readers are left out, because they may share a number and enter in any order.
    """
    exclusive = holdings.all[
        holdings.all.begun & (holdings.mode == EXCLUSIVE) & ~holdings.vague_ones[:-1]
    ]
    numbered = _Numbered(
        exclusive.at, exclusive.lock, exclusive.holder, holdings.locks.numbers(name)[exclusive.at]
    )
    numbered = numbered[numbered.number >= 0]
    top = _largest(numbered)
    time = holdings.time
    answers = np.where(numbered.number[top] <= numbered.number, YES, NO)
    answers[(answers == NO) & ~time.before(numbered.at[top], numbered.at)] = MAYBE
    loose = 1 + np.flatnonzero(
        (np.diff(numbered.sequence) == 0) & ~time.before(numbered.at[:-1], numbered.at[1:])
    )
    answers[loose] = np.minimum(answers[loose], MAYBE)
    return numbered, top, answers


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
    grants, top, answers = _number_grants(holdings, "lock.timestamp")

    def describe(case: int) -> Violation:
        pair = grants[[top[case], case]]
        one, two = (locks.names[holder] for holder in pair.holder)
        lock = locks.lock_name(pair.at[0])
        skew = holdings.time.excuse((pair.at[0], pair.at[1]))
        return lock_violation(
            locks,
            "granted-out-of-order",
            f"{one} was granted {lock} with timestamp {pair.number[0]} before {two} with "
            f"timestamp {pair.number[1]}. Requests must be granted in timestamp "
            f"order.{skew_note(skew)}",
            [
                (pair.at[1], f"{locks.text(pair.at[1])} (later)"),
                (pair.at[0], locks.text(pair.at[0])),
            ],
            facts={"lock": lock, "holders": [one, two], "timestamps": pair.number, **skew},
        )

    without = int(holdings.all.begun[holdings.mode == EXCLUSIVE].sum()) - len(grants)
    return every(
        grants,
        answers,
        describe,
        UNORDERED_GRANT,
        certain=np.full(len(grants), True),
        doubt=holdings.doubt,
        rests_on=(holdings.order,),
        reasons=(Statement(Why.FIELD_MISSING, f"{count(without, 'grant')} without lock.timestamp"),)
        if without > 0 and len(grants) > 0
        else (),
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
    accepted = _writes(locks)
    grants, top, larger = _number_grants(holdings, "lock.token")
    writes = accepted[(accepted.number >= 0) & ~locks.unnamed[accepted.at]]
    newest = _largest(writes)
    without = accepted[accepted.number < 0]
    if NO in larger:
        larger[larger == MAYBE] = YES  # The rule is violated whatever the order of the others.

    def describe(anomaly: str, summary: str, pair: _Numbered) -> Violation:
        lock = locks.lock_name(pair.at[1])
        one, two = (locks.names[holder] for holder in pair.holder)
        high, low = pair.number
        skew = holdings.time.excuse((pair.at[0], pair.at[1]))
        who = locks.name(pair.at[1])
        subject = locks.lock_name(pair.at[1], unnamed="The lock")
        text = summary.format(
            who=who, lock=lock, subject=subject, one=one, two=two, low=low, high=high
        )
        return lock_violation(
            locks,
            anomaly,
            text + skew_note(skew),
            [(at, locks.text(at)) for at in pair.at],
            facts={"lock": lock, "token": low, "before": high, **skew},
            rivals=pair.at if low == high else (),
        )

    twice = (
        "{one} and {two} were both granted {lock} with token {low}. "
        "Every grant needs a unique token."
    )
    smaller = (
        "{subject} was granted with token {low} after token {high}. "
        "Every grant needs a larger token."
    )
    older = (
        "{who} accepted a write with token {low} for {lock} after one with token {high}. "
        "It must reject older tokens."
    )
    return together(
        locks,
        "token",
        one(
            "holder",
            per=["sequence", "number"],
            of=grants,
            certain=np.full(len(grants), True),
            examined=0,
            describe=lambda alike: describe(
                "token-given-twice", twice, first_difference(alike, "holder")[1]
            ),
        ),
        every(
            grants,
            larger,
            lambda case: describe("token-not-larger", smaller, grants[[top[case], case]]),
            UNORDERED_GRANT,
            certain=np.full(len(grants), True),
        ),
        every(
            writes,
            answer(writes.number >= writes.number[newest]),
            lambda case: describe("older-token-accepted", older, writes[[newest[case], case]]),
            certain=np.full(len(writes), True),
        ),
        by_unit={"accepted writes": len(writes), "grants with tokens": len(grants)},
        reasons=tuple(
            Statement(
                Why.FIELD_MISSING,
                f"{count(len(without), 'accepted write')} without lock.token (first: "
                f"{locks.event(at)})",
            )
            for at in without.at[:1]
            if len(writes)
        )
        or _grants_without_token(locks, holdings, grants),
        doubt=holdings.doubt or locks.doubt(accepted.at[locks.unnamed[accepted.at]]),
        rests_on=(holdings.order,) if len(grants) > 0 else (),
    )


def _grants_without_token(
    locks: Locks, holdings: Holdings, numbered: _Numbered
) -> tuple[Statement, ...]:
    """A reason if an exclusive grant lacks the token that other grants of its lock have."""
    exclusive = holdings.all[
        holdings.all.begun & (holdings.mode == EXCLUSIVE) & ~holdings.vague_ones[:-1]
    ]
    at = exclusive.at[isin(exclusive.lock, numbered.sequence) & ~isin(exclusive.at, numbered.at)]
    if not len(at):
        return ()
    sentence = f"{count(len(at), 'grant')} without lock.token (first: {locks.event(at[0])})"
    return (Statement(Why.FIELD_MISSING, sentence),)


def _writes(locks: Locks) -> _Numbered:
    """The writes that resources accept, in order for each resource and lock."""
    at = np.flatnonzero(locks.named("lock.accept") & ~locks.kind(Kind.FAULT))
    writes = _Numbered(at, locks.lock[at], locks.process[at], locks.token[at])
    writes = replace(writes, sequence=writes.codes("holder", "sequence"), holder=locks.holder[at])
    return writes.by("sequence", "at")

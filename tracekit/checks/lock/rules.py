"""The rules of locks, leases and fencing tokens; ``pages/lock.md`` has what they mean."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.base.words import count, duration
from tracekit.checks.lock.events import EXCLUSIVE, EXTEND, Locks, acquires, releases
from tracekit.checks.lock.holdings import Holdings, decided, held
from tracekit.checks.lock.overlaps import UNORDERED, certain, overlaps, why_open
from tracekit.checks.lock.returns import returns, rightful
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules.answers import MAYBE, NO, YES, Answers, answer
from tracekit.rules.facts import Facts, first_difference
from tracekit.rules.rule import Finding, every, one, rule, together
from tracekit.trace.schema import Kind

lock_rule = partial(rule, Locks)


def occurs(*names: str) -> Callable[[Execution], bool]:
    """Whether there are events of one of the names."""
    return lambda execution: bool(execution.trace.names & set(names))


def clocks(facts: Mapping[str, int]) -> str:
    """What a violation adds that rests on clocks which are taken for one."""
    skew = facts.get("excused_by_skew_ns")
    return f" If the clocks differ by {duration(skew)} or more, this may be no violation." if skew else ""


# Who has a lock (Dijkstra 1965; Lamport 1978)


@lock_rule("lock.mutual-exclusion", "grant", applies=lambda e: occurs("lock.grant", "lock.keep")(e) or acquires(e))
def mutual_exclusion(locks: Locks) -> Finding:
    """Lamport 1978, condition I: a process that was granted the resource releases it before another is granted it."""
    holdings = locks.execution.derive(decided)
    found = locks.in_file_order(overlaps(holdings))

    def describe(case: int) -> Violation:
        pair = [found.holding[case], found.other[case]]
        (first, second), (one, two), tokens = holdings.all.at[pair], holdings.holders(*pair), holdings.all.token[pair]
        lock, ends, lasts = locks.lock_name(first), holdings.ended(pair[0]), holdings.lasts(pair[0], second)
        how = f": {one}'s lease had {duration(lasts)} left" if lasts else ", and nothing had ended that"
        if len(ends):
            released = locks.named("lock.release")[ends[0]]
            how = f" ({one} {'released it only at' if released else 'held it until'} {locks.event(ends[0])})"
        skew = holdings.excuse(*pair)
        return locks.violation(
            "held-by-two", f"{lock} was granted to {two} while {one} still held it{how}.{clocks(skew)}",
            [(first, locks.begins(first)), (second, f"{locks.begins(second)}, while {one} holds it")],
            facts={"lock": lock, "holders": [one, two], "tokens": tokens[tokens >= 0], **skew},
            rivals=(first, second),
        )  # fmt: skip

    return every(
        found, found.apart, describe, why_open(holdings, found, found.apart == MAYBE),
        certain=certain(holdings, found), doubt=holdings.doubt, rests_on=holdings.rests_on,
        method=f"each grant against those after it, by {holdings.time.text}",
    )  # fmt: skip


@lock_rule(
    "lock.owner-release", "release", method="each release against the grants of its lock",
    applies=lambda e: occurs("lock.release")(e) or releases(e),
)  # fmt: skip
def owner_release(locks: Locks) -> Finding:
    """A lock is given back by its holder only."""
    holdings = locks.execution.derive(decided)
    given = locks.in_file_order(returns(holdings))
    answers, victim = rightful(holdings, given)

    def describe(case: int) -> Violation:
        at, asked, by, whose = int(given.at[case]), int(given.asked[case]), locks.names[given.who[case]], victim[case]
        lock, holder = locks.lock_name(at), holdings.all.holder[whose] if whose >= 0 else given.holder[case]
        begins = [(p, locks.begins(p)) for p in holdings.all.at[[whose]]] if whose >= 0 else []
        releases = [(at, locks.text(at))]
        if asked != at:
            releases = [(asked, f"asks to release {lock}"), (at, f"is answered that it released {lock}")]
        return locks.violation(
            "released-by-other",
            f"{by} released {lock} while {locks.names[holder]} held it. Only its holder may release a lock.",
            [*begins, *releases],
            facts={"lock": lock, "by": by, "holder": locks.names[holder]},
        )  # fmt: skip

    return every(
        given, answers, describe, "it is not known whether somebody else held the lock then",
        certain=((given.token >= 0) | (given.holder != given.who)) & ~holdings.vague_ones[victim],
        doubt=holdings.doubt, rests_on=holdings.rests_on,
    )  # fmt: skip


# Leases (Gray & Cheriton 1989)


@immutable
class _Extensions(Facts):
    """Where a service extends a lease; `expired`: where it had recorded that this is over; -1: nowhere."""

    lock: Int64
    holder: Int64
    token: Int64
    expired: Int64


def _extensions(holdings: Holdings) -> _Extensions:
    locks, events = holdings.locks, holdings.events
    found = events[events.what == EXTEND]
    extensions = _Extensions(found.at, found.lock, found.holder, found.token, np.full(len(found), -1))
    expiries = events[locks.named("lock.expire")[events.at] & (events.token >= 0)]
    case, expiry = extensions.join(expiries, "lock", "holder", "token")
    first, second = expiries.at[expiry], found.at[case]
    before = locks.execution.happens_before.precedes(locks.rows[first], locks.rows[second])
    extensions.expired[case[before]] = first[before]
    return extensions


@lock_rule("lock.lease", "lease", applies=occurs("lock.acquire", "lock.extend"))
def lease(locks: Locks) -> Finding:
    """No two holders have a lease on a lock at the same moment, and none is extended that is over."""
    holdings, extensions = locks.execution.derive(held), _extensions(locks.execution.derive(decided))
    found = locks.in_file_order(overlaps(holdings))
    # Clocks always leave something open: what may be an overlap is counted, and is no violation
    possible = (found.apart == MAYBE) & (found.why == UNORDERED) & (holdings.time.clock != "")
    found.apart[possible] = YES
    number = int(possible.sum())

    def extended(case: int) -> Violation:
        at, holder, token = extensions.at[case], locks.names[extensions.holder[case]], extensions.token[case]
        lock = locks.lock_name(at)
        return locks.violation(
            "extended-after-expiry",
            f"{locks.name(at)} extended {holder}'s lease on {lock} (token {token}) after it had expired. "
            "A lease that is over cannot be extended.",
            [(place, locks.text(place)) for place in (extensions.expired[case], at)],
            facts={"lock": lock, "holder": holder, "token": token},
        )

    def overlap(case: int) -> Violation:
        pair = [found.holding[case], found.other[case]]
        (first, second), (one, two) = holdings.all.at[pair], holdings.holders(*pair)
        lock, ends, lasts = locks.lock_name(first), holdings.ended(pair[0])[:1], holdings.lasts(pair[0], second)
        left = f": by {one}'s clock its lease had at least {duration(lasts)} left" if lasts else ""
        skew = holdings.excuse(*pair)
        return locks.violation(
            "leases-overlap", f"{two} believed that it held {lock} while {one} still did{left}.{clocks(skew)}",
            [*((at, locks.text(at)) for at in (first, *ends)), (second, f"{locks.text(second)}, while {one} holds it")],
            facts={"lock": lock, "holders": [one, two], **skew, **({"overlap_ns": lasts} if lasts else {})},
            rivals=(first, second),
        )  # fmt: skip

    return together(
        locks, "lease",
        every(extensions, answer(extensions.expired < 0), extended, certain=np.full(len(extensions), True)),
        every(found, found.apart, overlap, why_open(holdings, found, found.apart == MAYBE),
              certain=certain(holdings, found)),
        by_unit={"leases": len(holdings), "extensions": len(extensions)}, doubt=holdings.doubt,
        rests_on=(*holdings.rests_on, *_rates(holdings)), facts={"possible overlaps": number},
        remark=f"{count(number, 'lease')} may overlap within what the clocks leave open" if number else "",
        method=f"holders' own times, {holdings.time.text}",
    )  # fmt: skip


def _rates(holdings: Holdings) -> tuple[str, ...]:
    """What leases in true time suppose of clocks."""
    drift = holdings.locks.trace.run.bounds.get("drift_ppm", 0)
    if holdings.time.clock != "true_time_ns":
        return ()
    wrong = f"clocks run wrong by at most {drift / 10_000:g} % (declared)"
    return (f"leases: {wrong if drift else 'clocks run at the right rate (assumed)'}",)


# Numbers that only grow


@immutable
class _Numbered(Facts):
    """Grants or writes of one lock with their numbers (fencing tokens, timestamps), in the order in which they came.

    Attributes
    ----------
    sequence: which of them have to grow together.
    """

    sequence: Int64
    holder: Int64
    number: Int64


def _largest(found: _Numbered) -> Int64:
    """Of each sequence, the first that had the largest number so far. found: sequence after sequence. O(n log n)."""
    rank = factorize(found.number)[1]
    top = np.maximum.accumulate(factorize(found.sequence)[1] * (len(found) + 1) + rank)
    return np.maximum.accumulate(np.where(np.diff(top, prepend=-1) > 0, np.arange(len(found)), 0))


def _numbered(holdings: Holdings, name: str) -> tuple[_Numbered, Int64, Answers]:
    """Exclusive grants with their numbers; for each the one before that has the largest; and whether its own is larger.
    Readers may share a number, and enter in any order."""
    locks, all = (
        holdings.locks,
        holdings.all[holdings.all.begun & (holdings.mode == EXCLUSIVE) & ~holdings.vague_ones[:-1]],
    )
    found = _Numbered(all.at, all.lock, all.holder, locks.numbers(name)[all.at])
    found = found[found.number >= 0]
    top, time = _largest(found), holdings.time
    answers = np.where(found.number[top] <= found.number, YES, NO)
    answers[(answers == NO) & ~time.before(found.at[top], found.at)] = MAYBE
    loose = 1 + np.flatnonzero((np.diff(found.sequence) == 0) & ~time.before(found.at[:-1], found.at[1:]))
    answers[loose] = np.minimum(answers[loose], MAYBE)
    return found, top, answers


@lock_rule(
    "lock.timestamp-order", "grant", "lock.timestamp", method="largest timestamp granted before each grant",
    applies=lambda e: occurs("lock.grant")(e) and "lock.timestamp" in e.trace,
)  # fmt: skip
def timestamp_order(locks: Locks) -> Finding:
    """Lamport 1978, condition II: requests are granted in the order in which they were made."""
    holdings = locks.execution.derive(decided)
    grants, top, answers = _numbered(holdings, "lock.timestamp")

    def describe(case: int) -> Violation:
        pair = grants[[top[case], case]]
        (one, two), lock = (locks.names[holder] for holder in pair.holder), locks.lock_name(pair.at[0])
        skew = holdings.time.excuse((pair.at[0], pair.at[1]))
        return locks.violation(
            "granted-out-of-order",
            f"{one} was granted {lock} with timestamp {pair.number[0]} before {two} with timestamp {pair.number[1]}. "
            f"Earlier timestamps come first.{clocks(skew)}",
            [(at, locks.text(at)) for at in pair.at],
            facts={"lock": lock, "holders": [one, two], "timestamps": pair.number, **skew},
        )

    without = int(holdings.all.begun[holdings.mode == EXCLUSIVE].sum()) - len(grants)
    return every(
        grants, answers, describe, "neither messages nor a clock order it and the grant before it",
        certain=np.full(len(grants), True), doubt=holdings.doubt, rests_on=(f"lock order: {holdings.time.text}",),
        reasons=(f"{count(without, 'grant')} without lock.timestamp",) * (without > 0 and len(grants) > 0),
    )  # fmt: skip


@lock_rule(
    "lock.fencing", "token", "lock.token", method="largest token so far, at each resource and over all grants",
    applies=lambda e: occurs("lock.accept")(e) or (occurs("lock.grant")(e) and "lock.token" in e.trace),
)  # fmt: skip
def fencing(locks: Locks) -> Finding:
    """Kleppmann 2016: tokens increase with every grant, and a resource rejects writes with older ones."""
    holdings, accepted = locks.execution.derive(decided), _writes(locks)
    grants, top, larger = _numbered(holdings, "lock.token")
    writes = accepted[(accepted.number >= 0) & ~locks.unnamed[accepted.at]]
    newest, without = _largest(writes), accepted[accepted.number < 0]
    if NO in larger:
        larger[larger == MAYBE] = YES  # it is violated, whatever the order of the others

    def describe(anomaly: str, summary: str, pair: _Numbered) -> Violation:
        lock, (one, two) = locks.lock_name(pair.at[1]), (locks.names[holder] for holder in pair.holder)
        (high, low), skew = pair.number, holdings.time.excuse((pair.at[0], pair.at[1]))
        return locks.violation(
            anomaly, summary.format(who=locks.name(pair.at[1]), lock=lock, one=one, two=two, low=low, high=high)
            + clocks(skew), [(at, locks.text(at)) for at in pair.at],
            facts={"lock": lock, "token": low, "before": high, **skew},
            rivals=pair.at if low == high else (),
        )  # fmt: skip

    twice = "{one} and {two} were both granted {lock} with token {low}. Every grant needs a token of its own."
    smaller = "{lock} was granted with token {low} after token {high}. Every grant needs a larger token."
    older = (
        "{who} accepted a write with token {low} for {lock} after one with token {high}. It must refuse older tokens."
    )
    return together(
        locks, "token",
        one("holder", per=["sequence", "number"], of=grants, certain=np.full(len(grants), True), examined=0,
            describe=lambda alike: describe("token-given-twice", twice, first_difference(alike, "holder")[1])),
        every(grants, larger, lambda case: describe("token-not-larger", smaller, grants[[top[case], case]]),
              "neither messages nor a clock order it and the grant before it", certain=np.full(len(grants), True)),
        every(writes, answer(writes.number >= writes.number[newest]),
              lambda case: describe("older-token-accepted", older, writes[[newest[case], case]]),
              certain=np.full(len(writes), True)),
        by_unit={"accepted writes": len(writes), "grants with tokens": len(grants)},
        reasons=tuple(f"{count(len(without), 'accepted write')} without lock.token (first: {locks.event(at)})"
                      for at in without.at[:1] if len(writes)),
        doubt=holdings.doubt or locks.doubt(accepted.at[locks.unnamed[accepted.at]]),
        rests_on=(f"lock order: {holdings.time.text}",) * (len(grants) > 0),
    )  # fmt: skip


def _writes(locks: Locks) -> _Numbered:
    """Writes that resources accept, for each resource and lock in its own order."""
    at = np.flatnonzero(locks.named("lock.accept") & ~locks.kind(Kind.FAULT))
    writes = _Numbered(at, locks.lock[at], locks.process[at], locks.token[at])
    writes = replace(writes, sequence=writes.codes("holder", "sequence"), holder=locks.holder[at])
    return writes.by("sequence", "at")

"""Releases of locks, and whether the holder made them."""

from dataclasses import KW_ONLY

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.checks.lock.holdings import Holdings
from tracekit.checks.lock.overlaps import granted_again, may_have_missed
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts

MAX_PAIRS = 5_000_000
"""The most pairs of a release and a holding that are compared. Cases that would need more stay
undecided."""


@immutable
class Releases(Facts):
    """Events at which a lock is released.

    Attributes
    ----------
    asked: the request, at or before `at`; -1 if it is not recorded.
    who: who released it.
    holder: whose holding ended; -1 if the event does not say.
    holding: the number of the holding that ended; -1 if none is known.
    """

    _: KW_ONLY
    asked: Int64
    lock: Int64
    who: Int64
    holder: Int64
    token: Int64
    holding: Int64


def returns(holdings: Holdings) -> Releases:
    """The lock.release events or, if the holdings come from operations, the successful releases."""
    locks = holdings.locks
    events = holdings.events
    if holdings.given_back:
        events = events[locks.named("lock.release")[events.at]]
        by = locks.texts("lock.by", lambda name: locks.codes.get(name, -1))[events.at]
        holder = np.where(locks.present("lock.holder")[events.at], events.holder, -1)
        by = np.where(by >= 0, by, events.holder)
        return Releases(
            at=events.at,
            asked=events.at,
            lock=events.lock,
            who=by,
            holder=holder,
            token=events.token,
            holding=events.holding,
        )
    calls = locks.calls[~locks.calls.gets & (locks.calls.done == YES)]
    by = np.argsort(events.at)
    which = by[
        np.searchsorted(events.at, np.where(calls.asked >= 0, calls.asked, calls.at), sorter=by)
    ]
    nothing = np.full(len(calls), -1)
    return Releases(
        at=calls.at,
        asked=calls.asked,
        lock=calls.lock,
        who=calls.process,
        holder=nothing,
        token=nothing,
        holding=events.holding[which],
    )


def judge_releases(holdings: Holdings, given: Releases) -> tuple[Answers, Int64]:
    """Whether each release was by the holder or took the lock from nobody.

    For the other releases, it returns whose holding they ended.
    """
    answers = np.full(len(given), YES)
    victim = given.holding.copy()
    answers[(given.holder >= 0) & (given.holder != given.who)] = NO
    stray = np.flatnonzero((answers == YES) & (given.holding < 0) & ~_may_have(holdings, given))
    few = max(1, MAX_PAIRS // max(1, len(holdings)))
    answers[stray[few:]] = MAYBE
    stray = stray[:few]
    case, which = given[stray].join(holdings.all, "lock")
    release = given[stray[case]]
    holding = holdings.all[which]
    began = holdings.time.passed(holding.at, holding.at, np.maximum(release.asked, 0))
    began[release.asked < 0] = MAYBE
    had = np.minimum(began, YES - holdings.over(which, release.at))
    had[~holding.sure | holdings.duplicated[which]] = MAYBE
    had[(had == YES) & granted_again(holdings, which, release.at, len(holdings))] = MAYBE
    had[(release.token >= 0) & (release.token == holding.token)] = YES
    is_own = holding.holder == release.who
    owned, taken = (np.zeros(len(given), np.int8) for _ in range(2))
    np.maximum.at(owned, stray[case[is_own]], had[is_own])
    np.maximum.at(taken, stray[case[~is_own]], had[~is_own])
    most = ~is_own & (had == taken[stray[case]])
    victim[stray[case[most]]] = which[most]
    answers[stray] = np.where(owned[stray] != NO, YES, YES - taken[stray])
    if holdings.locks.by_column:  # Events about other locks may show that its own holding was over.
        unsure = stray[owned[stray] == MAYBE]
        answers[unsure] = np.maximum(MAYBE, YES - taken[unsure])
    wrong = stray[(answers[stray] == NO) & (given.token[stray] < 0)]
    release = given[wrong]
    missed = may_have_missed(
        holdings, "lock.grant", holdings.locks.process[release.at], release.who, release.at
    )
    answers[wrong[missed]] = MAYBE
    return answers, victim


def _may_have(holdings: Holdings, given: Releases) -> Bool:
    """Which releases follow their client's acquire that may have succeeded, even if unanswered."""
    if holdings.given_back:
        return np.zeros(len(given), np.bool_)
    calls = holdings.locks.calls
    calls = calls[np.where(calls.gets, calls.done != NO, calls.done == YES)].by(
        "process", "lock", "at"
    )
    before = calls[:-1]
    after = calls[1:]
    got = before.gets & (before.process == after.process) & (before.lock == after.lock)
    return isin(given.at, after.at[got])

"""Decides whether a test has new servers, or goes on with those of the test before.

    S0 leads term 1          S0 leads term 5
    ... Passed               ... Passed
    S1 leads term 1          S1 leads term 5

The left output has two clusters, and the right one has a bug. So a contradiction between two tests
is not enough: terms or indexes must be back at their first values. That must also be true of the
leader or of most servers, because a single server that starts over may have lost its state.
"""

from collections.abc import Mapping, Sequence
from enum import IntEnum, auto
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, combine_codes, concat, isin, unique
from tracekit.inputs.read.descriptions.runs.counters import COMMITTED, STORED, TERM, Counter

FIRST_TERMS = 3
"""A new cluster has a leader by this term, unless very many votes are split."""
MAX_COMPARED = 32
"""A test is compared with at most this many of the tests before it."""


class Start(IntEnum):
    """What a test's events say about its servers, weakest sign first."""

    UNSHOWN = auto()
    """They have no terms or indexes, or none that tell."""
    SAME = auto()
    UNCLEAR = auto()
    REPEATS = auto()
    """They start over, but contradict nothing. The output may well hold as one run."""
    ANEW = auto()


def judge_starts(
    counters: Mapping[str, Counter], bounds: Sequence[int], *, has_restarts: bool
) -> list[Start]:
    """Returns how each test starts.

    bounds: the first row of each test, and the row after the last one.
    has_restarts: whether the log shows restarts, after which a commit index may fall.
    """
    starts = []
    origin = 0
    for number, (first, stop) in enumerate(pairwise(bounds)):
        pairs = {}
        for name, counter in counters.items():
            before = counter.between(bounds[max(origin, number - MAX_COMPARED)], first)
            now = counter.between(first, stop)
            if len(before) and len(now):
                pairs[name] = (_from_lowest(before) if origin else before), now

        signs = (_judge(name, *pair, has_restarts) for name, pair in pairs.items())
        start = Start.SAME if _goes_on(pairs) else max(signs, default=Start.UNSHOWN)
        if start is Start.ANEW:
            origin = number
        starts.append(start)
    return starts


def _from_lowest(counter: Counter) -> Counter:
    """Leaves out the higher values that the servers of a still earlier test printed late."""
    positive = np.flatnonzero(counter.value > 0)
    if not len(positive):
        return counter
    return counter.take(slice(positive[counter.value[positive].argmin()], None))


def _goes_on(pairs: Mapping[str, tuple[Counter, Counter]]) -> bool:
    """Whether the terms, or all indexes, continue where the earlier tests left off."""
    indexes_go_on = []
    for name, (before, now) in pairs.items():
        lowest = now.value.min()
        reached = int(before.value.max())
        if name != TERM:
            indexes_go_on.append(max(reached, 2) <= lowest <= reached + 1 <= now.value.max())
        elif lowest >= reached > FIRST_TERMS:
            return True
    return bool(indexes_go_on) and all(indexes_go_on)


def _judge(name: str, before: Counter, now: Counter, has_restarts: bool) -> Start:
    """Returns what one counter says."""
    reached = int(before.value.max())
    own_highest = before.highest_of(now.server)
    falls = now.value < own_highest
    clashes = _contradicts(before, now)
    repeats = now.value <= own_highest
    if name == TERM:
        clashes |= falls
        repeats = now.stands & (now.value <= min(reached, 1))
    elif name == COMMITTED:
        clashes = falls & (not has_restarts)
        repeats = falls
    elif name == STORED:
        clashes |= now.leads & (now.value <= reached)
    if not (clashes | repeats).any():
        return Start.UNSHOWN

    is_back = clashes | repeats | (now.value <= 1)
    servers = len(unique(now.server))
    servers_back = len(unique(now.server[is_back]))
    has_new_leader = (is_back & now.leads).any()
    if not has_new_leader and 2 * servers_back <= servers:
        # After a short test, the next one soon reaches the same terms, so few of them fall.
        was_short = name == TERM and reached <= FIRST_TERMS
        return Start.UNCLEAR if was_short and (is_back[0] or not falls.any()) else Start.SAME

    lowest = now.value[is_back].min()
    is_at_start = lowest <= 1
    # A first election may take several terms, and a first commit may cover several entries.
    if name in (TERM, COMMITTED) and lowest <= FIRST_TERMS:
        is_at_start |= lowest < reached or lowest == before.value.min()
    if not is_at_start:
        return Start.UNCLEAR if name in (TERM, COMMITTED) or falls.any() else Start.SAME

    is_alone = servers_back == 1 < len(unique(before.server)) and not has_new_leader
    stays = (now.value == reached) & ~isin(now.server, now.server[is_back | (now.value < reached)])
    if is_alone or 2 * len(unique(now.server[stays])) > servers:
        return Start.UNCLEAR
    return Start.ANEW if clashes.any() else Start.REPEATS


def _contradicts(before: Counter, now: Counter) -> Bool:
    """Returns which events decide something that the earlier tests have decided differently."""
    before = before.take(np.flatnonzero(before.answer >= 0))
    decisions = combine_codes(
        concat(before.question, now.question), concat(before.answer, now.answer)
    )
    is_known = isin(decisions[len(before) :], decisions[: len(before)])
    return (now.answer >= 0) & isin(now.question, before.question) & ~is_known

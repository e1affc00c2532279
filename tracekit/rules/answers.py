"""Answers about many cases at once: arrays of NO, MAYBE and YES, since a recording does not tell everything.

This is Kleene's three-valued logic, in the order NO < MAYBE < YES: *and* is the minimum, *or* the maximum, and a
majority answers as its median voter does. So a rule is written once, and is unknown exactly where what is missing could
decide it.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64

Answers = NDArray[np.int8]

NO, MAYBE, YES = np.int8(0), np.int8(1), np.int8(2)


def answer(true: Any, known: Any = True) -> Answers:
    """YES or NO where it is known, else MAYBE."""
    return np.where(known, np.where(true, YES, NO), MAYBE)


def equal(first: Int64, second: Int64) -> Answers:
    """Whether codes or numbers are equal; negative ones are not known."""
    return answer(first == second, (first >= 0) & (second >= 0))


def unless(doubt: Any, answers: Answers) -> Answers:
    """What was not seen may have happened where there is a doubt: NO becomes MAYBE there."""
    return np.where(doubt, np.maximum(answers, MAYBE), answers)


def quorum(votes: Answers, needed: int) -> Answers:
    """Whether at least `needed` voters say yes; votes: shape (cases, voters). The needed-th highest vote decides."""
    if needed > votes.shape[1]:
        return np.full(len(votes), NO)
    return np.sort(votes, axis=1)[:, votes.shape[1] - needed] if needed > 0 else np.full(len(votes), YES)


def majority(votes: Answers, unnamed: int = 0) -> Answers:
    """Whether more than half of the voters say yes. unnamed: how many more there are, of whom nothing is known."""
    if unnamed:
        votes = np.hstack([votes, np.full((len(votes), unnamed), MAYBE)])
    return quorum(votes, votes.shape[1] // 2 + 1) if votes.shape[1] else np.full(len(votes), MAYBE)

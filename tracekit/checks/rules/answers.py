"""Three-valued answers for many cases at once: arrays of NO, MAYBE and YES.

This is Kleene's logic with the order NO < MAYBE < YES. *And* is the minimum, *or* is the maximum,
and a majority answers like its median voter. A rule is therefore written once, and it is undecided
exactly where something that the recording lacks could decide it.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64

Answers = NDArray[np.int8]

NO, MAYBE, YES = np.int8(0), np.int8(1), np.int8(2)


def answer(true: Any, known: Any = True) -> Answers:
    """YES or NO where `known` is true, and MAYBE elsewhere."""
    return np.where(known, np.where(true, YES, NO), MAYBE)


def equal(first: Int64, second: Int64) -> Answers:
    """Whether codes or numbers are equal. A negative one is unknown and gives MAYBE."""
    return answer(first == second, (first >= 0) & (second >= 0))


def unless(doubt: Any, answers: Answers) -> Answers:
    """Turns NO into MAYBE where `doubt` is true, since something unrecorded may have happened."""
    return np.where(doubt, np.maximum(answers, MAYBE), answers)


def quorum(votes: Answers, needed: int) -> Answers:
    """Whether at least `needed` voters say yes. `votes` has shape (cases, voters)."""
    cases, voters = votes.shape
    if needed > voters:
        return np.full(cases, NO)
    if needed <= 0:
        return np.full(cases, YES)
    return np.sort(votes, axis=1)[:, voters - needed]

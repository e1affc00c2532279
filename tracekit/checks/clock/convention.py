"""Infers from a recording which events advance the recorder's clocks."""

from collections.abc import Callable
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, plural
from tracekit.order.vector_clocks.recovered import surely_tick
from tracekit.trace.schema import Kind

MIN_EVIDENCE = 3
"""How many events must agree before their behavior counts as a convention."""
CLEAR_MAJORITY = 3
"""How many times more events must follow a convention than break it, so that a few errors do not
change it."""
INTERNAL, SEND, RECEIVE = 0, 1, 2
CLASSES = ("internal event", "send", "receive")
CLASS_OF = np.array([{Kind.SEND: SEND, Kind.RECEIVE: RECEIVE}.get(kind, INTERNAL) for kind in Kind])


def is_convention(follow: Any, broke: Any) -> Any:
    """Whether enough events follow a convention, and few enough break it, to be the recorder's."""
    return (follow >= MIN_EVIDENCE) & (follow >= CLEAR_MAJORITY * broke)


@immutable
class Convention:
    """Which events advance the recorder's clock.

    Attributes
    ----------
    must, may: by `Kind`, whether such an event ticks under all, or under some, of the conventions
        that fit the recording. They are equal if only one fits.
    words: the convention in words, with the evidence unless it is the textbook one.
    textbook: whether every event ticks without exception, so that nothing had to be inferred.
    doubts: what could not be decided.
    choice: which events may keep the clock, without the evidence. It is empty if all tick.
    """

    must: Bool
    may: Bool
    words: str
    textbook: bool
    doubts: tuple[Statement, ...]
    choice: str = ""

    @classmethod
    def of(
        cls, counts: Int64, whole: bool, unless_complete: Callable[[str, Why], Statement]
    ) -> Convention:
        """Infers the convention from how many events of each class kept and advanced their clock.

        The counts have shape (3, 2).

        A class that clearly keeps the clock does not tick, and one that clearly advances it does.
        Otherwise both are possible, and only what is wrong under both is reported. That doubt is
        stated if some events keep the clock.

        whole: whether all events are declared recorded, so that no unrecorded one can have advanced
            the clock.
        unless_complete: adds to a reason how to declare that.
        """
        must = np.ones(3, np.bool_)
        may = np.ones(3, np.bool_)
        still = []
        doubts = []
        odd = []
        unsure = []
        for code, (kept, advanced) in enumerate(counts.tolist()):
            name = plural(CLASSES[code])
            must[code] = surely_tick(kept, advanced) or (
                whole and (kept == 0 or is_convention(advanced, kept))
            )
            if kept == 0 or must[code]:
                odd += [f"{advanced:,} of {kept + advanced:,} {name} do"] if kept else []
                continue
            if is_convention(kept, advanced):
                may[code] = False
                still.append(
                    f"{name} do not tick (inferred: {kept:,} of {kept + advanced:,} leave the "
                    "clock unchanged)"
                )
            else:
                unsure.append(name)
                meaning = "so it is unclear whether such events must tick"
                if not whole:
                    meaning = "which is wrong unless events are missing"
                sentence = (
                    f"the clock did not advance at {count(kept, CLASSES[code])} but did at "
                    f"{advanced:,}, {meaning}"
                )
                if is_convention(advanced, kept):
                    doubts.append(unless_complete(sentence, Why.AMBIGUOUS))
                else:
                    step = "let all events of that kind tick, or leave out those that are not steps"
                    doubts.append(Statement(Why.AMBIGUOUS, sentence, step=step))

        words = "; ".join(still) if still else "every event ticks"
        if odd:
            words += f" (inferred: {', '.join(odd)})"
        if unsure:
            words = "; ".join([*still, f"whether {' and '.join(unsure)} tick is undecided"])
        choices = [f"{plural(CLASSES[code])} do not tick" for code in np.flatnonzero(~may)]
        choice = "; ".join([*choices, *(f"{name} may not tick" for name in unsure)])
        return cls(
            must[CLASS_OF],
            may[CLASS_OF],
            words,
            not (still or odd or unsure),
            tuple(doubts),
            choice,
        )

"""What a recorder's clocks do, inferred from the recording itself and stated: which events advance them."""

from __future__ import annotations

from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.order.recovered import surely_tick
from tracekit.trace.schema import Kind

ENOUGH = 3
"""Events that must say the same before that is taken for the recorder's convention."""
CLEAR = 3
"""How many times as many events must follow a convention as break it: a few errors do not change it."""
INTERNAL, SEND, RECEIVE = 0, 1, 2
CLASSES = ("internal events", "sends", "receives")
CLASS_OF = np.array([{Kind.SEND: SEND, Kind.RECEIVE: RECEIVE}.get(kind, INTERNAL) for kind in Kind])
PLAIN = "every event ticks"


def clear(follow: Any, broke: Any) -> Any:
    """Whether so many events follow a convention, and so few break it, that it is the recorder's."""
    return (follow >= ENOUGH) & (follow >= CLEAR * broke)


@immutable
class Convention:
    """What the recorder does at each event.

    Attributes
    ----------
    must, may: by `Kind`: whether such an event advances its process's clock by all, or by some, of the conventions
        that the recording leaves open; where it shows one, both are the same.
    words: the convention in words, with the evidence where it is not the plain one.
    doubts: what stayed undecided, as reasons.
    """

    must: Bool
    may: Bool
    words: str
    doubts: tuple[str, ...]

    @classmethod
    def of(cls, counts: Int64, whole: bool) -> Convention:
        """From how many events kept, and how many advanced, the clock of their process: shape (3, 2), by class.
        whole: whether all events are declared recorded, so that no other one can have advanced it.

        A class keeps the clock by convention where it clearly does, and ticks in the opposite case. Else both are
        possible: then only what is wrong under both is reported. The doubt is stated where some keep the clock.
        """
        must, may = np.ones(3, np.bool_), np.ones(3, np.bool_)
        still, doubts, odd, unsure = [], [], [], []
        for code, (kept, advanced) in enumerate(counts.tolist()):
            name = CLASSES[code]
            must[code] = surely_tick(kept, advanced) or (whole and (kept == 0 or clear(advanced, kept)))
            if kept == 0 or must[code]:
                odd += [f"{advanced:,} of {kept + advanced:,} {name} do"] if kept else []
                continue
            if clear(kept, advanced):
                may[code] = False
                still.append(f"{name} do not tick (inferred: {kept:,} of {kept + advanced:,} keep the clock)")
            else:
                unsure.append(name)
                doubts.append(
                    f"the clock stood still at {count(kept, name[:-1])} and advanced at {advanced:,}: that is wrong, "
                    "unless events are missing (--complete says that none are)"
                )
        words = "; ".join(still) if still else PLAIN
        if odd:
            words += f" (inferred: {', '.join(odd)})"
        if unsure:
            words = "; ".join([*still, f"whether {' and '.join(unsure)} tick is undecided"])
        return cls(must[CLASS_OF], may[CLASS_OF], words, tuple(doubts))

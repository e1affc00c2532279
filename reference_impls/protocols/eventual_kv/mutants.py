"""Mutants of the eventually consistent store, each with one rule broken."""

from collections.abc import Iterable

from reference_impls.protocols.eventual_kv.node import EventualReplica
from reference_impls.protocols.eventual_kv.objects import ObservedRemoveSet
from reference_impls.protocols.replica import Stamp
from reference_impls.runtime.plan import Bug
from tracekit.protocols import Mutant


class ForgetfulSet(ObservedRemoveSet):
    """Keeps no tombstones, so an add that arrives after its removal stays in the set."""

    def remove(self, tags: Iterable[str]) -> None:
        super().remove(tags)
        self.tombstones.clear()


class LostTombstone(EventualReplica):
    """Uses sets that forget what was removed."""

    make_set = ForgetfulSet


class NonCommutativeMerge(EventualReplica):
    """Lets the write that arrives last win, which differs between replicas."""

    def is_later(self, stamp: Stamp, than: Stamp) -> bool:
        return True


BUGS = (
    Bug(
        Mutant(
            "lost-tombstone",
            "an add has no effect if it arrives after its own removal (2P-Set, RR-7506, "
            "section 3.3.2)",
            "consistency.strong-eventual",
        ),
        LostTombstone,
        ("reordering", "loss"),
    ),
    Bug(
        Mutant(
            "non-commutative-merge",
            "concurrent updates commute (Shapiro et al. 2011, section 2.4)",
            "consistency.strong-eventual",
        ),
        NonCommutativeMerge,
        ("reordering", "loss"),
    ),
)

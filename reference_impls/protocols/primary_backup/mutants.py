"""Mutants of primary and backups, each with one rule broken."""

from collections.abc import Sequence

from reference_impls.protocols.primary_backup.node import Server
from reference_impls.protocols.replica import Update
from reference_impls.runtime.effects import Effect, Note
from reference_impls.runtime.plan import Bug
from reference_impls.runtime.process import Stable
from tracekit.protocols import Mutant


class OutOfOrder(Server):
    """Applies updates in the order in which they arrive."""

    def may_take_effect(self, update: Update) -> bool:
        return True


class VolatileBackup(Server):
    """Persists the primary's log, but not the backups'."""

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        lost = bool(stable.log) and self.name != self.primary
        effects = super().on_start(Stable(stable.cells) if lost else stable)
        return [*effects, *([Note({}, "replica.reset")] if lost else [])]


BUGS = (
    Bug(
        Mutant(
            "out-of-order",
            "backups apply the primary's log in order",
            "consistency.strong-eventual",
        ),
        OutOfOrder,
        ("reordering", "loss"),
    ),
    Bug(
        Mutant(
            "volatile-backup",
            "a backup persists every update before it serves it (Terry et al.)",
            "session.monotonic-reads",
        ),
        VolatileBackup,
        ("crash", "loss"),
    ),
)

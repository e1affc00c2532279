"""A replica that applies an update only after everything that it may depend on."""

from reference_impls.protocols.replica import Replica, Update


class CausalReplica(Replica):
    """Clients read and write at one replica, and wait for no other (Ahamad et al., section 4)."""

    def may_take_effect(self, update: Update) -> bool:
        """Whether it is its origin's next update, and all its dependencies took effect here."""
        follows = update.number == self.version.get(update.origin, 0) + 1
        return follows and all(
            self.version.get(origin, 0) >= count for origin, count in update.after.items()
        )

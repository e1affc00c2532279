"""View changes (4.4).

When a primary fails, the next one continues with whatever may have been committed.
"""

from collections.abc import Iterable

from reference_impls.protocols.multi_paxos.machine import NO_OP
from reference_impls.protocols.pbft.messages import NewView, Proposal, ViewChange, latest_stable
from reference_impls.protocols.pbft.ordering import Ordering
from reference_impls.protocols.pbft.replica import WINDOW
from reference_impls.runtime.effects import Note, Persist


class Views(Ordering):
    """The part of a replica that changes views."""

    def _change_view(self, view: int) -> None:
        """Leaves the current view, and broadcasts what is prepared here (4.4)."""
        self.view = view
        self.active = False
        self.new_view = None
        self.accepted = {}
        self.open = set()
        self._effects.append(Persist({"view": (view, None)}))
        message = ViewChange(view, self.stable, tuple(self.prepared.values()))
        self.view_changes.setdefault(view, {})[self.name] = message
        self._send_all(message)

    def _on_view_change(self, sender: str, message: ViewChange) -> None:
        if message.view >= self.view and self._is_valid(message):
            self.view_changes.setdefault(message.view, {})[sender] = message

    def _is_valid(self, message: ViewChange) -> bool:
        """Whether the checkpoint and everything in P are proven (4.4)."""
        last = message.stable.sequence
        quorum = self._quorum()
        if last != 0 and len(self._distinct(message.stable.signers)) < self._proof_needed():
            return False
        for proposal, backups in message.prepared:
            if proposal.view >= message.view or not last < proposal.sequence <= last + WINDOW:
                return False
            primary = self._primary(proposal.view)
            if len(self._distinct(name for name in backups if name != primary)) < quorum - 1:
                return False
        return True

    def _join(self) -> None:
        """Joins a view change that f + 1 replicas want, since at least one is correct (4.5.2)."""
        wanted = {
            sender: view
            for view in sorted(self.view_changes, reverse=True)
            if view > self.view
            for sender in self.view_changes[view]
        }
        if len(wanted) > self.f:
            self._change_view(min(wanted.values()))

    # The new primary

    def _begin_view(self) -> None:
        """The new primary starts its view once it has view-change messages from a quorum (4.4).

        Its own message counts.
        """
        messages = self.view_changes.get(self.view, {})
        if self.active or self._primary(self.view) != self.name or len(messages) < self._quorum():
            return
        message = NewView(
            self.view, tuple(messages.items()), self._carried_over(self.view, messages.values())
        )
        self._announce(message)

    def _announce(self, message: NewView) -> None:
        """Persists the new view before anybody hears of it, and enters it."""
        self._persist_view(message)
        self._send_all(message)
        self._enter(message)

    def _carried_over(self, view: int, messages: Iterable[ViewChange]) -> tuple[Proposal, ...]:
        """O: each number from min-s to max-s gets what was prepared in the highest view (4.4).

        A number for which nothing was prepared gets null.
        """
        latest: dict[int, Proposal] = {}
        for proposal, _ in (prepared for message in messages for prepared in message.prepared):
            known = latest.get(proposal.sequence)
            if known is None or known.view < proposal.view:
                latest[proposal.sequence] = proposal
        first = latest_stable(messages).sequence + 1
        numbers = range(first, max(latest, default=0) + 1)
        return tuple(Proposal(view, n, latest[n].digest if n in latest else NO_OP) for n in numbers)

    # All replicas

    def _on_new_view(self, sender: str, message: NewView) -> None:
        """A backup computes O itself before it enters the view (4.4)."""
        messages = dict(message.view_changes)
        if message.view < self.view or (message.view == self.view and self.active):
            return
        proven = len(messages) >= self._quorum() and all(
            change.view == message.view and self._is_valid(change) for change in messages.values()
        )
        expected = self._carried_over(message.view, messages.values()) if proven else ()
        if proven and sender == self._primary(message.view) and message.proposals == expected:
            self._persist_view(message)
            self._enter(message)

    def _persist_view(self, message: NewView) -> None:
        """Persists a view and O in one write.

        A replica that restarted with the view but without O would use O's sequence numbers again.
        """
        view = {"view": (message.view, message)}
        self._effects.append(Persist(view | self._cells_of(message.proposals)))

    def _enter(self, message: NewView) -> None:
        """Enters a view, and adopts the latest stable checkpoint and O (4.4).

        Backups send prepares for O.
        """
        self.view = message.view
        self.active = True
        self.new_view = message
        self._effects.append(Note({"pbft.view": self.view}, "pbft.enter_view"))
        self._prove(message.stable)
        self.view_changes = {
            view: changes for view, changes in self.view_changes.items() if view > self.view
        }
        self.prepares = {
            proposal: names
            for proposal, names in self.prepares.items()
            if proposal.view >= self.view
        }
        self.commits = {
            proposal: names
            for proposal, names in self.commits.items()
            if proposal.view >= self.view
        }
        self.accepted = {}
        self.open = set()
        for proposal in message.proposals:
            if proposal.sequence > self.stable.sequence:
                self._add_to_log(proposal)
                if not self._leads():
                    self._prepare(proposal)

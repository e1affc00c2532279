"""A node as a pure state machine: its inputs, its timers and its retransmissions."""

from collections.abc import Sequence
from typing import Any

from reference_impls.protocols.pbft.messages import (
    Checkpoint,
    Commit,
    NewView,
    Prepare,
    PrePrepare,
    Request,
    State,
    Status,
    ViewChange,
)
from reference_impls.protocols.pbft.views import Views
from reference_impls.runtime.effects import CancelTimer, Effect, Note, Persist, SetTimer
from reference_impls.runtime.process import Stable

MILLISECOND = 1_000_000
VIEW_CHANGE_TIMEOUT = 150 * MILLISECOND
"""How long a backup waits for a request to execute before it suspects the primary. It doubles each
time (4.5.2)."""
STATUS_TIMEOUT = 60 * MILLISECOND
"""How long a replica without progress waits before it sends its status."""


class PbftNode(Views):
    """One node.

    A handler first persists what it is about to send, then records it, and only then sends it.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.timeout = VIEW_CHANGE_TIMEOUT
        self._suspects: object = None  # what the view change timer is waiting for
        self._last_progress: object = None  # the replica's progress when the status timer was set

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Resumes from the last stable checkpoint, with all it has accepted and prepared since."""
        self._effects = []
        cells = stable.cells
        if "view" in cells:
            self._recover(cells)
        state = {
            "pbft.view": self.view,
            "smr.index": self.executed,
            "smr.state": self.machine.digest,
        }
        self._effects.append(Note(state, "pbft.restart" if "view" in cells else "pbft.init"))
        if "view" not in cells:
            self._effects.append(Persist({"view": (0, None)}))
        elif self.active:
            self._send_all(self._status())
        else:
            self._change_view(self.view)
        self._advance()
        return self._effects

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a message from a replica, or a request."""
        self._effects = []
        getattr(self, _HANDLERS[type(message)])(sender, message)
        self._advance()
        return self._effects

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Suspects the primary if a request or a new view takes too long (4.4).

        If the replica is stuck, it sends its status.
        """
        self._effects = []
        if name == "status":
            if self._last_progress == self._progress():
                self._send_all(self._status())
            self._last_progress = None
        else:
            self.timeout *= 2
            self._suspects = None
            self._effects.append(Note({"pbft.view": self.view + 1}, "pbft.suspect"))
            self._change_view(self.view + 1)
        self._advance()
        return self._effects

    def _advance(self) -> None:
        """Takes every step that the log now allows."""
        self._join()
        self._begin_view()
        if self._leads():
            self._propose()
        before = self.executed
        self._commit_prepared()
        self._execute()
        if self.executed > before:
            self.timeout = VIEW_CHANGE_TIMEOUT
            if self._leads():
                self._propose()
        self._set_timers()

    def _set_timers(self) -> None:
        """Sets the view change timer and the status timer (4.4, 4.5.2).

        A backup suspects the primary if a request waits too long. During a view change, it suspects
        the next primary once a quorum wants that view or a later one. A replica that has moved on
        no longer resends its message for this view, so the others would otherwise wait forever.
        """
        suspects: object = None
        if not self.active:
            wanted = (senders for view, senders in self.view_changes.items() if view >= self.view)
            suspects = self.view if len(set().union(*wanted)) >= self._quorum() else None
        elif self.waiting and not self._leads():
            suspects = (self.view, next(iter(self.waiting)))
        if suspects != self._suspects:
            self._suspects = suspects
            if suspects is None:
                self._effects.append(CancelTimer("suspect"))
            else:
                self._effects.append(SetTimer("suspect", self.timeout))
        if self._last_progress is None and (
            not self.active or self.waiting or self.open or self.ahead > self.executed
        ):
            self._last_progress = self._progress()
            self._effects.append(SetTimer("status", STATUS_TIMEOUT))

    # Recovery and retransmission (thesis, 5.2)

    def _recover(self, cells: dict[str, Any]) -> None:
        self.view, self.new_view = cells["view"]
        self.active = self.view == 0 or self.new_view is not None
        if "stable" in cells:
            self.stable, contents = cells["stable"]
            self.executed = self.stable.sequence
            self.machine.restore(contents)
            self.states = {self.executed: contents}

        entries = {cell: value for cell, value in cells.items() if " " in cell}
        prepared = [value for cell, value in entries.items() if cell.startswith("prepared ")]
        self.prepared = {
            p.proposal.sequence: p for p in prepared if p.proposal.sequence > self.stable.sequence
        }
        for proposal, request in (
            value for cell, value in entries.items() if cell.startswith("accepted ")
        ):
            if proposal.sequence <= self.stable.sequence:
                continue
            if request is not None:
                self._await(proposal.digest, request)
            if self.active and proposal.view == self.view:
                self.accepted[proposal.sequence] = proposal
                self.open.add(proposal.sequence)
                self.prepares[proposal] = [] if self._leads() else [self.name]

        for sequence, (proposal, backups) in self.prepared.items():
            if self.accepted.get(sequence) == proposal:
                self.open.discard(sequence)
                self.prepares[proposal] = list(backups)
                self.commits[proposal] = [self.name]

    def _progress(self) -> object:
        return self.view, self.active, self.executed

    def _status(self) -> Status:
        missing = tuple(p.digest for p in self.accepted.values() if not self._has(p.digest))
        return Status(self.view, self.active, self.executed, missing)

    def _on_status(self, sender: str, message: Status) -> None:
        """Retransmits those of its own messages that the other replica lacks."""
        if message.executed < self.stable.sequence:
            self._send(sender, State(self.stable, self.states[self.stable.sequence]))
        for sequence, state in self._own_checkpoints().items():
            if sequence > message.executed:
                self._send(sender, Checkpoint(sequence, state))
        for digest in message.missing:
            if digest in self.requests:
                self._send(sender, self.requests[digest])
        if message.view < self.view or (message.view == self.view and not message.active):
            self._send_view(sender)
        elif message.view == self.view and self.active:
            self._send_log(sender, message.executed)

    def _own_checkpoints(self) -> dict[int, str]:
        return {n: state for (n, state), names in self.checkpoints.items() if self.name in names}

    def _send_view(self, to: str) -> None:
        if self.new_view is not None and self._leads():
            self._send(to, self.new_view)
        elif not self.active:
            self._send(to, self.view_changes[self.view][self.name])

    def _send_log(self, to: str, executed: int) -> None:
        for sequence, proposal in self.accepted.items():
            if sequence <= executed:
                continue
            if not self._leads():
                self._send(to, Prepare(proposal))
            elif proposal.digest in self.requests:
                self._send(to, PrePrepare(proposal, self.requests[proposal.digest]))
            if sequence not in self.open:
                self._send(to, Commit(proposal))


_HANDLERS: dict[type, str] = {
    Request: "_on_request",
    PrePrepare: "_on_pre_prepare",
    Prepare: "_on_prepare",
    Commit: "_on_commit",
    Checkpoint: "_on_checkpoint",
    ViewChange: "_on_view_change",
    NewView: "_on_new_view",
    Status: "_on_status",
    State: "_on_state",
}

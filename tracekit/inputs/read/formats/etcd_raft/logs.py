"""Rebuilds the terms of log entries from an etcd Raft trace.

The trace records only log lengths and message headers.

The replay relies on these facts:

- While a process leads a term, its log grows only by entries of that term (Raft, Figure 2).
- A MsgApp carries the entries that the leader's log had at [index + 1, index + entries] when it was
  sent. Equal messages carry equal entries, because a leader's log only grows within a term.
- A follower that accepts a MsgApp and responds with the index of its last entry has stored its
  entries. Later entries survive only if the log is longer than that, which means that nothing
  conflicted. If a MsgApp starts before the follower's commit index, etcd drops it and responds with
  that index, and nothing changes.
- A MsgSnap is recorded like a MsgApp with all entries from the first. A follower that accepts it
  commits them.
- Terms never decrease along a log, and none exceeds the term of its process.

If a log grows in any other way, the new entries have unknown terms, unless the last fact determines
them. If a log contradicts a message from its own process, all of it becomes unknown.
"""

from collections import defaultdict
from typing import Any

from tracekit.inputs.read.formats.etcd_raft.events import Event, Message

Terms = list[int | None]
"""The term of each entry, or None if it is unknown."""
MAX_ENTRIES = 1024
"""A log that changes by more entries at once becomes unknown. This bounds the time and memory for
one line."""


class EntryTerms:
    """The terms of the entries after index `base`."""

    def __init__(self, base: int = 0) -> None:
        self.base = base
        self.terms: Terms = []

    def __len__(self) -> int:
        return self.base + len(self.terms)

    def between(self, after: int, last: int) -> Terms:
        """Returns the terms of the entries in (after, last], as far as the log reaches."""
        unknown: Terms = [None] * (min(self.base, last) - after)
        return unknown + self.terms[max(after - self.base, 0) : max(last - self.base, 0)]

    def write(self, after: int, terms: Terms) -> dict[str, Any]:
        """Replaces everything after an index, and returns the fields that describe the change."""
        old = self.between(after, after + len(terms))
        length = len(self)
        same = next((i for i, term in enumerate(old) if term != terms[i]), len(old))
        self.base = min(self.base, after)
        self.terms[after - self.base :] = terms
        if after + same == length == len(self):
            return {}
        return {"raft.log_from": after + same + 1, "raft.entry_terms": terms[same:]}


class Replay:
    """Replays the logs of all processes, event by event.

    Attributes
    ----------
    contents: the last entries of each message.
    pending: the event at which each process received the message that it is handling.
    """

    def __init__(self) -> None:
        self.logs = defaultdict[str, EntryTerms](EntryTerms)
        self.contents: dict[Message, Terms] = {}
        self.pending: dict[str, Event] = {}

    def change(self, event: Event, loaded: bool) -> dict[str, Any]:
        """Returns the fields that say how the process's log changed since its previous event.

        loaded: whether the event shows the process's real term, which is not so before storage is
            loaded.
        """
        # The entries that a leader has when it is elected, or when its recording starts, may have
        # any term.
        appends = (
            event.role == "StateLeader"
            and event.name != "BecomeLeader"
            and event.process in self.logs
        )
        log = self.logs[event.process]
        receipt = self.pending.get(event.process)
        if receipt and receipt.message and _accepts(event, receipt.message, receipt.commit):
            del self.pending[event.process]
            fields = self._store(
                log, receipt.message, max(receipt.message.log_index, receipt.commit), event.length
            )
        else:
            fields = _resize(log, event, event.term if loaded else None, appends)
        if fields is None or _contradicts(event, log):
            self.logs[event.process] = EntryTerms(event.length)
            start = event.length + 1
            fields = {"raft.log_known_from": start, "raft.log_from": start, "raft.entry_terms": []}
        self._note_message(event)
        return fields

    def _store(
        self, log: EntryTerms, request: Message, after: int, length: int
    ) -> dict[str, Any] | None:
        """Writes a request's entries after an index.

        Returns None if that cannot give a log of this length.
        """
        end = request.last_index
        if after > len(log) or length not in (end, max(end, len(log))) or end - after > MAX_ENTRIES:
            return None
        sent = self.contents.get(request, [None] * (end - after))
        terms = sent[len(sent) - (end - after) :]
        if length > end:  # nothing conflicted, so both sources agree and fill each other's gaps
            held = log.between(after, end)
            terms = [old if new is None else new for old, new in zip(held, terms, strict=True)]
            if terms == held or length - end > MAX_ENTRIES:
                return {}
        return log.write(after, terms + log.between(end, length))

    def _note_message(self, event: Event) -> None:
        message = event.message
        log = self.logs[event.process]
        if message or event.name == "InitState":
            self.pending.pop(event.process, None)
        if message is None or message.type not in ("MsgApp", "MsgSnap"):
            return
        if not event.sends:
            self.pending[event.process] = event
        elif (end := message.last_index) <= len(log):
            self.contents.setdefault(
                message, log.between(max(message.log_index, end - MAX_ENTRIES), end)
            )


def _accepts(event: Event, request: Message, commit: int) -> bool:
    """Whether the event shows that its process accepted a request.

    `commit` is its commit index on receipt.
    """
    if request.type == "MsgSnap":
        return commit < request.last_index == event.commit
    response = event.message
    if response is None or not event.sends or response.type != "MsgAppResp" or response.reject:
        return False
    return (
        response.receiver == request.sender
        and response.log_index == request.last_index
        and request.log_index >= commit
    )


def _resize(
    log: EntryTerms, event: Event, term: int | None, appends: bool
) -> dict[str, Any] | None:
    added = event.length - len(log)
    if added <= 0:
        return log.write(event.length, []) if added else {}
    if added > MAX_ENTRIES:
        return None
    return log.write(
        len(log), [term if appends or term == 1 or log.terms[-1:] == [term] else None] * added
    )


def _contradicts(event: Event, log: EntryTerms) -> bool:
    """Whether a sent message and the replay disagree on an entry's term in the sender's log."""
    message = event.message
    if (
        message is None
        or not event.sends
        or message.type not in ("MsgApp", "MsgVote")
        or message.log_index == 0
    ):
        return False
    return log.between(message.log_index - 1, message.log_index) not in ([None], [message.log_term])

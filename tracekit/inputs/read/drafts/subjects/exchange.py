"""Matches a log's receives to its sends.

It also writes the lines of a mapping for processes, messages and clocks.
"""

from collections.abc import Collection
from itertools import product

from tracekit.base.arrays import Bool
from tracekit.inputs.read.drafts.guesses import has_word, is_logical_clock, is_named, words
from tracekit.inputs.read.drafts.log_columns import LogColumns, Source, inline
from tracekit.inputs.read.drafts.subjects.clocks import MAX_OPTIONS, Clocks
from tracekit.inputs.read.drafts.subjects.parties import (
    INTERNAL,
    MOST,
    RECEIVE,
    SEND,
    SOME,
    Kinds,
    Parties,
)
from tracekit.inputs.read.language.message_templates import MEANING

SCOPES = (None, "sender", "channel")
"""Where an id may be unique: in the run, for its sender, or between its two ends. These are the
values of `per`."""
BESIDE = 'undecidable = ["clock.*", "channel.*"]    # gaps in clocks and messages block no pass'
"""The line of [run] for a table that has another subject."""
CHECKS = {"vclock": "clock.vector", "lamport": "clock.lamport"}


class Exchange(Parties):
    """The events of a log, with their clocks and messages.

    An id is what is sent once and then received.

    Attributes
    ----------
    ids, per: by act, the column that names a message, and the scope in which that is unique.
    claims: the checks of the clocks.
    """

    def __init__(self, log: LogColumns, rows: Bool, kinds: Kinds | None = None) -> None:
        super().__init__(log, rows, kinds)
        self.clocks = Clocks(self)
        self.ids, self.per = self._find_ids()
        log.used.update(self.ids.values())
        self.clocks.find_carried()
        self.claims = [CHECKS[target] for target in self.clocks.own]

    def _find_ids(self) -> tuple[dict[str, str], str | None]:
        """Finds the ids of messages.

        It tries each column, a column of receives that points to sends, and the timestamp that a
        message carries.
        """
        named = self.log.ranked("message")
        paths = list(dict.fromkeys([*named, *self.log.free()])) if self.kind else []
        stamps = [path for path in paths if path in self.clocks.stamps]
        paths = [path for path in paths if _may_be_id(path)]
        named = list(filter(_may_be_id, named))
        pointers = [
            path for path in paths if not any(self.log.cells(path)[k] for k in self.rows[SEND])
        ]
        stamped = [own[SEND] for own in self.clocks.own.values() if own.get(SEND) in self.log.paths]
        pairs = [*zip(paths, paths, strict=True), *product(named, pointers[:MAX_OPTIONS])]
        pairs += product(stamped, stamps)
        best: tuple[float, dict[str, str], str | None] = (0, {}, None)
        for (sent, got), per in product(pairs, SCOPES):
            is_id = sent == got and is_named(sent, "message")
            if per and self.log.is_table:  # A request's id repeats because it is not a message's.
                is_id = is_id and has_word(words(sent)[0], "@message_label")
            if best[0] < 1:
                share = self._share_matched(sent, got, SCOPES.index(per) + 1, is_id=is_id)
            else:
                share = 0
            if share > max(best[0], SOME if is_id else MOST - 0.01):
                best = share, {SEND: sent, RECEIVE: got}, per
        return best[1:]

    def _share_matched(self, sent: str, got: str, width: int, *, is_id: bool) -> float:
        """Returns the share of receives that have one send.

        Unless a name says `is_id`, their ends must agree too.

        width: how many of the value, the sender and the receiver name a message.
        """
        in_sends = self.log.cells(sent)
        in_receives = self.log.cells(got)

        # Sends and receives are both (value, sender, receiver).
        sends = [(in_sends[k], self.who[k], self.peer[k]) for k in self.rows[SEND] if in_sends[k]]
        receives = [
            (in_receives[k], self.peer[k], self.who[k])
            for k in self.rows[RECEIVE]
            if in_receives[k]
        ]

        sender_of = {send[:width]: send[1] for send in sends}
        distinct_sends = set(sends)
        if len(distinct_sends) < len(sends):
            return 0
        for send in sends:
            message = send[:width]
            if sender_of[message] != send[1] or None in message:
                return 0

        matched = [
            (receive, sender) for receive in receives if (sender := sender_of.get(receive[:width]))
        ]
        if is_id and any(receive[1] not in (sender, None) for receive, sender in matched):
            return 0
        have_senders = all(receive[1] for receive in receives)
        if len(sender_of) < len(sends) and have_senders and receives:
            return 0  # Each copy of a multicast is a message of its own channel.
        if is_id:  # with one process, the other ends are in other logs
            if len(self.names) == 1:
                return bool(sends or receives) and not matched
            return len(matched) / (len(receives) or 1)

        fitting = set()
        for (value, named_sender, receiver), sender in matched:
            if named_sender not in (sender, None) or sender == receiver:
                continue
            addressed = (value, sender, receiver)
            unaddressed = (value, sender, None)
            if addressed in distinct_sends or unaddressed in distinct_sends:
                fitting.add(addressed)
        return len(fitting) / len(self.rows[RECEIVE]) if len(fitting) > 1 else 0

    def name_source(self, source: Source, act: str = RECEIVE) -> Source:
        """Adds the options that spell a column's names as the trace does."""
        labels = self.log.table.column(source["column"]).labels
        known = self.translation(labels, act)
        known = {name: self.clocks.spell(known.get(name, name)) for name in labels}
        known = {name: meant for name, meant in known.items() if name != meant}
        return source | ({"values": known, "keep": True} if known else {})

    def process_lines(self) -> list[str]:
        """Writes the line that says who acts."""
        lines = self.log.lines("process", [*map(self.name_source, self.sources(self.actor))])
        origins, targets = (self.log.cells(self.actor[act]) for act in (SEND, RECEIVE))
        steps = (k for k in self.rows[INTERNAL] if origins[k] and targets[k])
        if self.log.label and any(origins[k] != targets[k] for k in steps):
            question = "Some rows that are no messages name two processes. Which of them acts?"
            lines.insert(0, f"unsure.process = {inline(question)}")
        return lines

    def kind_lines(self) -> list[str]:
        """Writes the lines for an event's kind, and for its position if the rows are unordered."""
        source = self.log.source(
            self.kind or MEANING, values=self.kinds, absent=INTERNAL, default=INTERNAL
        )
        kind = self.log.lines("kind", [*self.clocks.pause_sources(), source])
        kind_lines = kind if self.kinds else ['kind = { constant = "internal" }']
        return kind_lines + self.log.line("seq", self.seq)

    def peer_sources(self) -> list[Source]:
        """Returns the sources of the other end of a message."""
        apart = [
            self.name_source(self.sources({act: path})[0], act) for act, path in self.peers.items()
        ]
        is_one_column = len(set(self.peers.values())) == 1
        is_one = is_one_column and apart[0].get("values") == apart[-1].get("values")
        return [self.name_source(self.sources(self.peers)[0])] if is_one else apart

    def message_lines(self) -> list[str]:
        """Writes the lines that name the peer and match receives to sends."""
        ids = self.log.lines("message", self.sources(self.ids, per=self.per))
        missing = [
            "# No column says which receive belongs to which send, so `message` is left out."
        ]
        return self.log.lines("peer", self.peer_sources()) + (ids or missing) if self.kind else []

    def clock_lines(
        self, idle: Collection[str] = ("report",), *, is_beside: bool = False
    ) -> list[str]:
        """Writes the lines for logical clocks. See `Clocks.lines`."""
        return self.clocks.lines(idle, matched=bool(self.ids), is_beside=is_beside)

    def run_lines(self, *, always: bool = False) -> list[str]:
        """Writes what clocks need, and the line that lists the processes.

        That line is written only if vectors are lists, or with `always`.
        """
        line = f"processes = {inline([*map(self.clocks.spell, self.clocks.order())])}"
        once = (
            ["channels = { duplicates = false }    # no message arrives twice"]
            if self.claims and not self.ids
            else []
        )
        if any(isinstance(clock, list) for clock in self.clocks.vectors):
            return [f"{line}    # in the order of the vector clocks' components", *once]
        return [line, *once] if always else once


def _may_be_id(path: str) -> bool:
    return not is_logical_clock(path) and not is_named(path, "snapshot.id")

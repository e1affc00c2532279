"""Puts the servers' records of a missed write in order with the read, and words the cause.

The order comes from the server's own log if that shows the read too. Otherwise it comes from the
clocks, and only if the gap is larger than they may differ and nothing contradicts them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Any

from tracekit.analysis.causes.calls import Call, Miss, Witness, server_at, time_at
from tracekit.analysis.causes.disturbances import Disturbances
from tracekit.analysis.causes.events import Events
from tracekit.analysis.causes.merges import find_kept
from tracekit.analysis.causes.nearby_faults import NearbyFaults
from tracekit.analysis.causes.sightings import Evidence, Sighting
from tracekit.base.locations import parse_event
from tracekit.base.statements import Link, Statement
from tracekit.base.words import duration, listed, shorten
from tracekit.execution import Execution
from tracekit.inputs.recognize.server_line import Stage
from tracekit.results import SERVES, Cause, Edge, Violation, WitnessEvent
from tracekit.trace.schema import Kind

ARRIVAL = {
    Stage.RECEIVED: "{write} reached it",
    Stage.APPLIED: "it applied {write}",
}
"""What a server's first record of a write shows. Any other record shows only that it is the
first."""
STEP = {
    Stage.RECEIVED: "receives",
    Stage.APPLIED: "applies",
    Stage.SENT: "sends",
    Stage.SERVED: "returns",
}


class Order(Enum):
    """When a server recorded something, relative to the read."""

    BEFORE = auto()
    AFTER = auto()
    UNKNOWN = auto()


def start_story(
    violation: Violation, miss: Miss, evidence: Sequence[Evidence], execution: Execution
) -> Story | None:
    """A story without steps, or None if the recording does not even show who served the read."""
    server = server_at(execution.trace, miss.read.completion)
    served = next(filter(None, (one.serving(miss.read, server) for one in evidence)), None)
    server = served.server if served else server
    if server is None:
        return None
    return Story(violation, miss, execution, server, served)


@dataclass
class Story:
    """The steps that a cause adds to a witness, before and after the read."""

    violation: Violation
    miss: Miss
    execution: Execution
    server: str
    served: Sighting | None
    skew_ns: int | None = None
    before: list[tuple[int | None, WitnessEvent]] = field(default_factory=list)
    after: list[WitnessEvent] = field(default_factory=list)
    edges: list[Edge] = field(default_factory=list)
    unmapped: dict[str, Mapping[str, Any]] = field(default_factory=dict)
    involved: set[str] = field(default_factory=set)

    def tell(self, evidence: Sequence[Evidence], *, may_lag: bool = False) -> tuple[str, str]:
        """Adds the steps, and returns the code and the summary.

        may_lag: the model allows stale reads, so a fault that only delays a write is not a cause.
        """
        write = self.miss.write
        if write is None:
            return "server", f"{self.server} served the read."
        seen = [(one, one.of_write(write)) for one in evidence]
        source, sightings = max(
            seen, key=lambda pair: (any(s.server == self.server for s in pair[1]), bool(pair[1]))
        )
        self.skew_ns = self._skew(source, write, sightings)
        own = sorted(
            (one for one in sightings if one.server == self.server), key=lambda one: one.position
        )
        if own:
            explanation = self._arrival(source, own, sightings)
        else:
            explanation = self._absence(source, write, sightings)

        code, summary = (
            explanation
            or self._by_participants(write)
            or ("server", f"{self.server} served the read.")
        )
        if code == "dropped-write":  # No fault made the merge choose.
            return code, summary
        sentences = [summary]
        writer = self._find_writer(write) if code == "server" else None
        if writer:
            sentences.append(f"{writer} acknowledged {self.write}.")
            self.involved.add(writer)
        faults = self._describe_disturbances(write, code == "restart", may_lag)
        if writer and not faults and not may_lag:
            faults += self._describe_last_fault(writer, write.completion, "that acknowledgment")
            faults += self._describe_last_fault(
                self.server, self.miss.read.completion, "its response"
            )
        return code, " ".join([*sentences, *faults])

    def _find_writer(self, write: Call) -> str | None:
        """The server that acknowledged a write, unless it also served the read.

        None if the write was still pending when the read ended.
        """
        trace = self.execution.trace
        end = self.miss.read.end
        if write.end is not None and end is not None and write.end > end:
            return None
        writer = server_at(trace, write.completion)
        return writer if trace.kind[write.completion] == Kind.OK and writer != self.server else None

    def _describe_disturbances(self, write: Call, has_restarted: bool, may_lag: bool) -> list[str]:
        """Adds the faults and elections since the write began, and returns sentences on them."""
        disturbances = self.execution.derive(Disturbances)
        sentences = []
        election = None
        if deposed := disturbances.deposed(self.server, self.miss.read):
            election, sentence = deposed
            sentences.append(sentence)
            self._add_row(election)
        phases = disturbances.by_phase(write, self.miss.read, {self.server, *self.involved})
        for when, some in phases.items():
            news = [one for one in some if one.row != election]
            if may_lag:
                news = [one for one in news if one.down]
            if has_restarted:  # The summary already implies that the server was down.
                news = [one for one in news if one.down != self.server]
            for one in news:
                self._add_row(one.row)
            if news:
                sentences.append(f"{when}, {listed([one.clause for one in news])}.")
        return sentences

    def _describe_last_fault(self, server: str, response: int, words: str) -> list[str]:
        remarks = NearbyFaults(self.execution, server, response).describe_latest(server, words)
        for row, _ in remarks:
            self._add_row(row)
        return [sentence for _, sentence in remarks]

    @property
    def write(self) -> str:
        """``the write of 208``."""
        assert self.miss.write is not None, "only a missed write is followed"
        return name_write(self.miss.write)

    # What the server had

    def _arrival(
        self, source: Evidence, own: list[Sighting], everywhere: list[Sighting]
    ) -> tuple[str, str] | None:
        """The server recorded the write: too late, or in time."""
        first = own[0]
        applied = next((one for one in own if one.stage is Stage.APPLIED), None)
        if applied and self.order(applied) is not Order.AFTER and (drop := self._drop(applied)):
            return drop
        order = self.order(first)
        if order is Order.UNKNOWN:
            return None

        took = self._add_message(source, first, everywhere)
        if order is Order.AFTER:
            self._add(first, is_late=True)
            return (
                "late-write",
                f"{self.server} served the read {self._gap(first)}before {self._did(first)}.{took}",
            )
        if applied and applied is not first and self.order(applied) is Order.AFTER:
            self._add(first)
            self._add(applied, is_late=True)
            when = f"{self._gap(applied)}after it served the read"
            verb = "merged" if self._kept(applied) else "applied"
            return (
                "applied-late",
                f"{self.server} had received {self.write}, but {verb} it only {when}.",
            )

        assert self.miss.write is not None, "only a missed write is followed"
        if (
            not applied
            and first.stage is Stage.RECEIVED
            and source.shows(self.server, self.miss.write, Stage.APPLIED)
        ):
            self._add(first)
            return (
                "not-applied",
                f"{self.server} had received {self.write}, but no record shows that it applied it.",
            )

        had = applied if applied and self.order(applied) is Order.BEFORE else first
        self._add(had)
        code, loss = self._loss(source, had)
        return code, f"{self.server} served the read {self._gap(had)}after {self._did(had)}.{loss}"

    def _drop(self, delivery: Sighting) -> tuple[str, str] | None:
        """The server merged the write, but kept the value that the read returned."""
        write = self.miss.write
        older = self.miss.source
        kept = self._kept(delivery)
        if write is None or kept != (self.miss.read.text or "nil"):
            return None
        self._add(delivery)
        dropped = f"{self.server}'s merge dropped {self.write}"
        value = shorten(kept, 30)
        witness = Witness(self.violation, self.execution)
        if older and witness.precedes(older, write):
            why = "is causally later"
        elif older and witness.is_earlier(older, write):
            why = "started later"
        else:
            return "dropped-write", f"{dropped} and kept {value}."
        return "dropped-write", (
            f"{dropped} and kept the older {value}, although {self.write} {why}. "
            "Check the rule that picks the winning write."
        )

    def _kept(self, one: Sighting) -> str | None:
        write = self.miss.write
        return find_kept(one, write, self.miss, self.execution) if write else None

    def _loss(self, source: Evidence, had: Sighting) -> tuple[str, str]:
        """What may have taken a write away again before the read."""
        trace = self.execution.trace
        served = self.served
        older = self.miss.source
        if had.row is not None and served and served.row is not None:
            row = self.execution.derive(Disturbances).restart_between(had.row, served.row)
            if row is not None:
                self._add_row(row)
                what = "lost its state" if trace.named("replica.reset")[row] else "restarted"
                return "restart", f" In between, it {what}."

        for one in source.of_write(older) if older else ():
            is_later = (one.server, one.log, one.stage) == (had.server, had.log, Stage.APPLIED)
            if (
                older
                and is_later
                and one.position > had.position
                and self.order(one) is Order.BEFORE
            ):
                self._add(one, older)
                return (
                    "overwritten",
                    f" In between, it applied {name_write(older)}, which the read returned.",
                )
        return "had-write", ""

    def _absence(
        self, source: Evidence, write: Call, everywhere: list[Sighting]
    ) -> tuple[str, str] | None:
        """Other servers recorded the write, but this one did not, though it records such writes."""
        sends = [one for one in everywhere if one.stage is Stage.SENT and one.peer == self.server]
        holders = [one for one in everywhere if one.stage in (Stage.RECEIVED, Stage.APPLIED)]
        if not (sends or holders) or not source.shows(self.server, write):
            return None
        summary = f"{self.server} served the read, but has no record of {self.write}."
        if sends:
            self._add(sends[0])
            message = f" in message {sends[0].message}" if sends[0].message else ""
            return "missing-write", f"{summary} It was sent there by {sends[0].server}{message}."
        self._add(min(holders, key=lambda one: (one.stage is not Stage.APPLIED, one.time or 0)))
        names = sorted({one.server for one in holders})
        self.involved.update(names)
        reached = [*names[:4], "others"] if len(names) > 4 else names
        return "missing-write", f"{summary} It reached {listed(reached)}."

    def _by_participants(self, write: Call) -> tuple[str, str] | None:
        """Messages show that no server was asked in both calls.

        They do not show who had the write, since a server may get it without being waited for.
        """
        if self.execution.trace.kind[write.completion] != Kind.OK:
            return None
        events = Events(self.execution)
        writers = events.participants(write)
        readers = events.participants(self.miss.read)
        if not writers or not readers or set(writers) & set(readers):
            return None

        self.involved.update(writers)
        return "no-overlap", (
            f"{self.server} served the read without a round trip to {listed(writers, 'or')}. "
            f"The write was acknowledged without waiting for {listed(readers, 'or')}."
        )

    def _did(self, one: Sighting) -> str:
        if self._kept(one):
            return f"it merged {self.write}"
        return ARRIVAL.get(one.stage, "it first recorded {write}").replace("{write}", self.write)

    # Order and time

    def _skew(self, source: Evidence, write: Call, sightings: list[Sighting]) -> int | None:
        """How far the server's clock may be from the reader's.

        None if the records contradict that bound.
        """
        read = self.miss.read
        older = self.miss.source
        bound = (
            source.skew_ns(self.server, read)
            if any(one.server == self.server for one in sightings)
            else None
        )
        if bound is None or read.start is None or read.end is None:
            return None

        times = [
            one.time for one in sightings if one.server == self.server and one.time is not None
        ]
        is_behind = (
            write.start is not None and min(times, default=write.start) < write.start - bound
        )
        returned = [
            one.time
            for one in (source.of_write(older) if older else ())
            if one.server == self.server
        ]
        is_ahead = min(filter(None, returned), default=read.end) > read.end + bound
        return None if is_behind or is_ahead else bound

    def order(self, one: Sighting) -> Order:
        """When the server recorded something, relative to the read."""
        if self.served and self.served.log == one.log:
            return Order.BEFORE if one.position <= self.served.position else Order.AFTER
        read = self.miss.read
        if self.skew_ns is None or one.time is None or read.start is None or read.end is None:
            return Order.UNKNOWN
        if one.time > read.end + self.skew_ns:
            return Order.AFTER
        return Order.BEFORE if one.time < read.start - self.skew_ns else Order.UNKNOWN

    def _gap(self, one: Sighting) -> str:
        """The time between a record and the read, as in ``14 ms ``; empty if unknown or zero."""
        is_own = self.served is not None and self.served.log == one.log
        is_after = self.order(one) is Order.AFTER
        if self.served and is_own:
            read = self.served.time
        elif is_after:
            read = self.miss.read.end
        else:
            read = self.miss.read.start
        if read is None or one.time is None:
            gap = 0
        else:
            gap = (one.time - read) * (1 if is_after else -1)
        return f"{duration(gap)} " if gap > 0 else ""

    # Steps

    def _add(self, one: Sighting, call: Call | None = None, *, is_late: bool = False) -> None:
        write = call or self.miss.write
        assert write is not None, "only a missed write is followed"
        text = describe_step(one, write, find_kept(one, write, self.miss, self.execution))
        self._add_step(
            one, f"{text}, {self._gap(one)}after the read" if is_late else text, is_late=is_late
        )

    def add_order(self, older: Sighting, newer: Sighting) -> str:
        """Adds a server's records of the read's source and of the write, and words their order."""
        assert self.miss.source is not None, "the order is that of two writes"
        others = self.before
        self.before = []  # At equal times, these go ahead of the sends that follow from them.
        for one, write in ((older, self.miss.source), (newer, self.miss.write)):
            is_late = one.server == self.server and self.order(one) is Order.AFTER
            self._add(one, write, is_late=is_late)
        self.before += others
        verb = "applied" if older.stage is Stage.APPLIED else "received"
        return (
            f"{older.server} {verb} {name_write(self.miss.source)} before {self.write}. "
            f"By that order, the read of {shorten(self.miss.read.text or '', 30)} is the wrong one."
        )

    def _add_row(self, row: int) -> None:
        self.before.append((time_at(self.execution.trace, row), self.execution.witness([row])[0]))

    def _add_step(self, one: Sighting, text: str, *, is_late: bool = False) -> None:
        event = replace(one.event, text=text)
        if is_late:
            self.after.append(event)
        else:
            self.before.append((one.time, event))
        self.involved.add(one.server)
        if one.row is None:
            self.unmapped[event.event] = {
                **one.as_event(text),
                **self.unmapped.get(event.event, {}),
            }

    def _add_message(self, source: Evidence, arrival: Sighting, everywhere: list[Sighting]) -> str:
        """Adds the send that brought the write to the server.

        Returns a sentence about how long it took, or nothing.
        """
        sends = [sighting for sighting in everywhere if self._may_have_sent(sighting, arrival)]
        send: Sighting | None
        if len(sends) == 1:
            send = sends[0]
        elif isinstance(source, Events):
            send = source.carrier(arrival)
        else:
            send = None
        if send is None or send.server == self.server or arrival.stage not in ARRIVAL:
            return ""
        if self.order(arrival) is Order.BEFORE and self._is_request(source, send):
            return ""

        is_after_read = self._is_sent_after_read(send)
        text = f"sends {self.write} to {self.server}" if send in sends else send.event.text
        self._add_step(send, text, is_late=is_after_read)
        if send.row is not None and arrival.row is not None:
            self.edges.append(self.execution.edge(send.row, arrival.row))
        else:
            self._link_unmapped(send, arrival)

        if is_after_read:  # Earlier messages with the write may have been lost.
            return f" It came in a message that {send.server} sent after the read."
        if self.skew_ns is None or send.time is None or arrival.time is None:
            return ""
        took = arrival.time - send.time
        return f" The message from {send.server} took {duration(took)}." if took > 0 else ""

    def _is_request(self, source: Evidence, send: Sighting) -> bool:
        """Whether the write's client sent this, and is not a replica itself."""
        trace = self.execution.trace
        write = self.miss.write
        assert write is not None, "only a missed write is followed"
        client = trace.processes[trace.process[write.invoke]]
        return send.server == client and not source.shows(client, write, Stage.APPLIED)

    def _may_have_sent(self, sighting: Sighting, arrival: Sighting) -> bool:
        if sighting.stage is not Stage.SENT or sighting.peer != self.server:
            return False
        return sighting.message == arrival.message or None in (sighting.message, arrival.message)

    def _link_unmapped(self, send: Sighting, arrival: Sighting) -> None:
        """Adds a message between two lines, of which at least one is not an event of the run."""
        sent = send.event.event
        received = arrival.event.event
        reason = Statement(Link.MESSAGE, f"message {send.message}" if send.message else "a message")
        self.edges.append(Edge(sent, received, reason, (sent, received)))
        for name, kind, other_end in ((sent, "send", received), (received, "receive", sent)):
            peer = parse_event(other_end).process
            details = {"kind": kind, "message": sent, "peer": peer}
            self.unmapped[name] = {**self.unmapped.get(name, {}), **details}

    def _is_sent_after_read(self, send: Sighting) -> bool:
        end = self.miss.read.end
        return None not in (self.skew_ns, send.time, end) and (send.time or 0) > (end or 0) + (
            self.skew_ns or 0
        )

    def cause(self, code: str, summary: str) -> Cause:
        """Inserts the steps into the witness: by time if known, or else just before the read."""
        trace = self.execution.trace
        *witness, culprit = (one for one in self.violation.events if one not in self.after)
        write = self.miss.write
        is_write = [
            write is not None and trace.find(e.event) in (write.invoke, write.completion)
            for e in witness
        ]
        times = [
            write.start if write and own else _time_of(self.execution, e)
            for e, own in zip(witness, is_write, strict=True)
        ]
        steps = list(zip(times, witness, strict=True))
        for time, event in self.before:
            is_timed = time is not None and all(other is not None for other, _ in steps)
            later = [
                at for at, (other, _) in enumerate(steps) if is_timed and (other or 0) > (time or 0)
            ]
            if event.event.startswith("nemesis:") or not any(is_write):
                earliest = 0
            else:
                earliest = self._after_write(steps)
            steps.insert(next((at for at in later if at >= earliest), len(steps)), (time, event))

        events = [event for _, event in steps]
        if self.served and self.served.event.event != culprit.event:
            self._add_step(self.served, SERVES)
            events.append(self.before[-1][1])
            if self.served.row is not None and self.execution.carrier(
                self.served.row, self.miss.read.completion
            ):
                self.edges.append(self.execution.edge(self.served.row, self.miss.read.completion))

        unique = {event.event: event for event in (*events, culprit, *self.after)}
        edges = (*self.violation.edges, *self.edges)
        return Cause(
            code, summary, self.server, tuple(unique.values()), edges, tuple(self.unmapped.values())
        )

    def _after_write(self, steps: Sequence[tuple[int | None, WitnessEvent]]) -> int:
        assert self.miss.write is not None, "only a missed write is followed"
        names = {
            self.execution.trace.event(row)
            for row in (self.miss.write.invoke, self.miss.write.completion)
        }
        return 1 + next(at for at, (_, event) in enumerate(steps) if event.event in names)


def _time_of(execution: Execution, event: WitnessEvent) -> int | None:
    row = execution.trace.find(event.event)
    return None if row is None else time_at(execution.trace, row)


def describe_step(one: Sighting, write: Call, kept: str | None) -> str:
    """Says what a server does with a write.

    kept: the value that it keeps instead, if any.
    """
    if kept:
        return f"drops {name_write(write)} and keeps {shorten(kept, 30)}"
    peer = f" to {one.peer}" if one.stage is Stage.SENT else ""
    return f"{STEP.get(one.stage, 'records')} {name_write(write)}{peer}"


def name_write(write: Call) -> str:
    """Returns ``the write of 208``."""
    noun = "write" if write.overwrites else write.f
    return f"the {noun}" + (f" of {shorten(write.text, 30)}" if write.text else "")

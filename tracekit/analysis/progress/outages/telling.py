"""Says how an outage began and how it ended."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.progress.outages.quoting import choose_quotes
from tracekit.analysis.progress.story import as_notes
from tracekit.analysis.stall import LONG_OUTAGE_NS, Outage
from tracekit.base.arrays import Int64, isin, unique
from tracekit.base.words import listed, short_id, time_of_day
from tracekit.checks.leaders.availability import DETECTION_NS, Availability, Outages
from tracekit.checks.leaders.signs import State
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import server

Sentence = tuple[str, int]
"""Some text, and the position of the event that shows it."""


class Period:
    """One of the `Outages`, with plain values. Events are positions in the timeline's view.

    rows, time: the run's row at each position, and its time.
    """

    def __init__(
        self, availability: Availability, outage: Outages, rows: Int64, time: Int64, group: str
    ) -> None:
        self.availability = availability
        self.view = availability.view
        self.time = time
        self.rows = rows
        self.group = group
        self.began = int(outage.at[0])
        self.latest = int(outage.latest[0])
        self.until = int(outage.until[0])
        self.is_partial = bool(outage.is_partial[0])
        self.is_dated = bool(outage.is_dated[0])
        self.from_ns = int(time[self.began])
        self.to_ns = int(time[self.until])

        gap = int(outage.gap[0])
        gaps = availability.gaps
        self.signs = availability.signs_in(gap)
        self.attempts = self.signs[self.signs.shows == State.WAITING]
        self.is_open = bool(gaps.is_open[gap])
        self.is_first = bool(gaps.served[gap] < 0)
        self.old = int(gaps.old[gap])
        self.new = int(gaps.new[gap])
        self.is_noticed = bool(len(self.attempts) or self.is_dated or self.new < 0)

        is_role = ~self.view.named(server.NOT_SERVING)[self.attempts.at]
        self.lacks_leader = self.new >= 0 or bool(is_role.any())
        if not self.lacks_leader:
            self.latest = self.began  # What its leader did sets no bound.

    @property
    def least_ns(self) -> int:
        """How long it lasted at least."""
        return 0 if self.is_partial else self.to_ns - int(self.time[self.latest])

    @property
    def begins_with_complaint(self) -> bool:
        """Whether its first sign is only that a server has noticed it, as after a timeout."""
        if self.view.named(server.UNREACHABLE, server.NOT_SERVING)[self.began]:
            return True
        return not self.is_dated and self.began in self.attempts.at

    @property
    def weight(self) -> int:
        """Its length for ranking. If nobody noticed it, its leader was most likely just quiet."""
        return self.to_ns - self.from_ns if self.is_noticed else 0

    def name(self, code: int) -> str:
        """Returns the name of a server."""
        return short_id(self.view.sections.own_name(self.view.names[code]))

    def writer(self, at: int) -> str:
        """Returns the name of the server that has an event."""
        return self.name(self.view.process[at])

    def leader(self, reign: int) -> str:
        """Returns the leader of a reign, or an empty string for -1."""
        return self.name(self.availability.reigns.leader[reign]) if reign >= 0 else ""

    @property
    def new_term(self) -> str:
        """The term that ends it, such as ``epoch 3``, if that is known."""
        term = self.availability.reigns.term[self.new]
        return f"{self.availability.roles.word} {term}" if term >= 0 else ""


def describe(period: Period, trace: Trace) -> Outage:
    """Returns an outage without a story."""
    where = f" in group {period.group}" if period.group else ""
    row = int(period.rows[period.began])
    return Outage(
        summary=_summarize(period) + where,
        from_ns=period.from_ns,
        to_ns=period.to_ns,
        least_ns=period.least_ns,
        is_open=period.is_open,
        may_be_longer=period.begins_with_complaint,
        event=trace.event(row),
        source=trace.source(row),
    )


def _summarize(period: Period) -> str:
    if period.is_partial:
        names = sorted(map(period.name, unique(period.attempts.server)))
        return f"{listed(names)} could not serve, but the others logged no outage"
    old = period.leader(period.old)
    new = period.leader(period.new)
    if old and new and period.weight < LONG_OUTAGE_NS:
        change = f"re-election of {new}" if old == new else f"failover from {old} to {new}"
        return f"{change} ({period.new_term})" if period.new_term else change
    what = "no leader" if period.lacks_leader else "not serving"
    return f"{what} from the start of the logs" if period.is_first else what


def tell(period: Period, logs: Logs) -> Outage:
    """Returns an outage with its log's time zone, and with a story unless it is routine."""
    trace = logs.trace
    row = int(period.rows[period.began])
    offset_ns = logs.having(row).find_clock_offset(row)
    outage = replace(describe(period, trace), clock_offset_ns=offset_ns)
    is_routine = period.weight < LONG_OUTAGE_NS or period.is_first or period.is_partial
    if is_routine and not period.is_open:
        return outage

    sentences = [] if period.is_first else [_tell_beginning(period)]
    if period.time[period.latest] - period.from_ns >= LONG_OUTAGE_NS:
        when = time_of_day(int(period.time[period.latest]) + offset_ns)
        sentences.append((f"The cluster may have had a leader until {when}.", period.latest))
    sentences += _tell_recovery(period, offset_ns)
    notes = as_notes([(text, int(period.rows[at])) for text, at in sentences], trace)
    troubles = period.signs.at[isin(period.signs.shows, (State.WAITING, State.DEAD))]
    quotes = choose_quotes(logs, period.rows[troubles], period.from_ns, period.to_ns)
    return replace(outage, notes=notes, quotes=tuple(quotes))


def _tell_beginning(period: Period) -> Sentence:
    view = period.view
    at = period.began
    name = period.writer(at)
    leader = period.leader(period.old)
    subject = f"The leader {name}" if name == leader else name
    if view.kind(Kind.FAULT)[at]:
        return f"The leader {leader} was killed.", at
    if view.kind(Kind.CRASH)[at] or view.named(server.FATAL)[at]:
        return f"{subject} crashed.", at
    if view.named(server.STOPPING)[at]:
        return f"{subject} was shut down.", at

    if not period.is_dated and at not in period.attempts.at:
        return "This is the last sign of service before the restarts.", at
    if name != leader:
        at = _choose_witness(period)
        name = subject = period.writer(at)
    peers = _find_unreachable(period, at)
    if name != leader and (period.lacks_leader or leader in peers):
        text = f"{name} lost its leader {leader}".strip()
        peers.discard(leader)
    elif period.lacks_leader:
        cause = f" lost contact with {listed(sorted(peers))}, and" if peers else ""
        return f"{subject}{cause} stepped down.", at
    else:
        text = f"{subject} said that it cannot serve"
    return (f"{text}, and could not reach {listed(sorted(peers))}." if peers else f"{text}."), at


def _choose_witness(period: Period) -> int:
    """Returns an outage's first event, or a later one if that server died before it could wait."""
    attempts = period.attempts
    early = attempts[period.time[attempts.at] < period.from_ns + DETECTION_NS]
    if not len(early) or period.view.process[period.began] in early.server:
        return period.began
    return int(early.at[0])


def _find_unreachable(period: Period, witness: int) -> set[str]:
    """Returns the peers that an event's server lost during an outage, or just before it."""
    view = period.view
    is_near = (period.time >= period.from_ns - DETECTION_NS) & (period.time <= period.to_ns)
    is_own = view.process == view.process[witness]
    at = np.flatnonzero(view.named(server.UNREACHABLE) & is_own & is_near)
    peers = view.trace.get(server.PEER)
    names = {peers.at(row) for row in view.rows[at].tolist()} if peers else set()
    return {short_id(view.sections.own_name(str(name))) for name in names if name}


def _tell_recovery(period: Period, offset_ns: int) -> Iterator[Sentence]:
    signs = period.signs
    is_start = (signs.shows == State.STARTING) & (signs.previous >= 0)
    starts = signs[is_start & (signs.previous != State.STARTING)]
    clauses = []
    if len(starts):
        names = sorted(map(period.name, unique(starts.server)))
        when = time_of_day(int(period.time[starts.at[-1]]) + offset_ns)
        is_at_once = np.ptp(period.time[starts.at]) < 10**9
        clauses.append(f"{listed(names)} started again{' ' if is_at_once else ', last '}at {when}")
    if period.new >= 0:
        clauses.append(f"{period.leader(period.new)} won {period.new_term or 'the lead'}")
    elif not period.is_open:
        clauses.append(f"{period.writer(period.until)} was the first to report service again")
    if clauses:
        yield f"{', and '.join(clauses)}.", int(starts.at[-1]) if period.is_open else period.until

"""How long messages were in flight, and what that says about the network's timing.

Dwork, Lynch & Stockmeyer 1988, "Consensus in the presence of partial synchrony".
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin, max_by_group, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import clock_reading, count, duration
from tracekit.checks.channel.rules import Channels, Receipts, messages_recorded
from tracekit.checks.rules.gaps import earlier_receipts
from tracekit.checks.rules.rows import Codes
from tracekit.checks.rules.rule import Finding, rule, together
from tracekit.execution import Execution
from tracekit.order.faults.episodes import FAULTS, episodes
from tracekit.order.physical_clocks.skew import UNDECLARED, Skew
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.schema import Kind
from tracekit.vocabulary import is_content

NO_READING = -(2**62)
"""The reading of a process that has none. It is earlier than any real one."""
MIN_MESSAGES = 50
"""The fewest messages from which a run may be said to have stabilized."""
STABILIZATION_FACTOR = 2
"""The factor by which the bound must fall for the early part of a run to count as unstable."""
OUTAGES = ("crash", "kill", "pause")
"""The faults during which a process is not up."""
# The timing models, as the fact ``fits`` names them.
SYNCHRONY = "synchrony"
PARTIAL_SYNCHRONY = "partial synchrony"


@immutable
class Arrivals(Receipts):
    """First receipts, in the order sent.

    Attributes
    ----------
    sent: the clock's reading at the send, in ns.
    delay: the reading at the receive minus `sent`.
    """

    sent: Int64
    delay: Int64


class Delays(Channels):
    """Messages, and the clock by which their delays are measured.

    Attributes
    ----------
    clock: ``true_time_ns`` or ``time_ns``.
    time, timed: shape (n,): its readings, and which events have one.
    """

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self.clock = physical_clock(self.trace) or "time_ns"
        column = self.trace.get(self.clock)
        if column is None or column.array.dtype != np.int64:
            column = Column(
                np.zeros(len(self.trace), np.int64), np.zeros(len(self.trace), np.bool_)
            )
        self.time = column.array
        self.timed = column.filled

    def text(self, row: int) -> str:
        """What an event did, with the clock's reading."""
        return f"{super().text(row)}, at {clock_reading(int(self.time[row]))}"

    @cached_property
    def arrivals(self) -> Arrivals:
        """The messages that have a reading at both ends."""
        if not self.timed.any():
            return Arrivals(*np.empty((4, 0), np.int64))
        arrivals = self.first_receipts()
        arrivals = arrivals[self.timed[arrivals.at] & self.timed[arrivals.send]]
        arrivals = arrivals[order_by(self.time[arrivals.send])]
        sent = self.time[arrivals.send]
        return Arrivals(arrivals.at, arrivals.send, sent, self.time[arrivals.at] - sent)

    @cached_property
    def skew(self) -> Skew:
        """How far simultaneous readings of two processes may differ."""
        if self.clock == "true_time_ns":
            return Skew.uniform(self.trace, 0)
        return Skew.declared(self.trace)

    @cached_property
    def last_seen(self) -> Int64:
        """Shape (processes,): the largest reading of each process's events."""
        process = self.trace.process[self.timed]
        return max_by_group(process, self.time[self.timed], len(self.trace.processes), NO_READING)

    def too_long(self, sent: Int64, until: Int64, sender: Codes, receiver: Codes) -> Bool:
        """Which intervals exceed the declared bound by more than skew explains.

        The bound holds from stabilization on.

        Times and bounds are within 2^62. Values far below the bound are clamped, because they would
        overflow.
        """
        bounds = self.trace.run.bounds
        start = np.maximum(sent, bounds.get("gst_ns", NO_READING))
        exceeds: Bool = (
            np.maximum(until - start, NO_READING) - bounds["delay_ns"] > self.skew[sender, receiver]
        )
        return exceeds


@rule(
    Delays,
    "timing.synchrony",
    "message",
    applies=messages_recorded,
    allows_for_missing=True,
    measured=True,
    fields=("true_time_ns", "time_ns", "message", "peer"),
    declared=lambda execution: "delay_ns" in execution.trace.run.bounds,
    declaration="assume.bounds.delay_ns",
)
def synchrony(d: Delays) -> Finding:
    """Messages arrive within the declared bound: always, or from the declared time of stabilization
    on.
    """
    guesses = hints(d)
    measured = fit(d) if len(d.arrivals) else {}
    phrases = [_describe_fit(measured)] if measured else []
    if guesses:
        if len(guesses) > 1:
            more = f" ({count(len(guesses) - 1, 'more guess')} in the report)"
        else:
            more = ""
        phrases.append(f"guess: {guesses[0]}{more}")

    shown: dict[str, Any] = {
        "facts": {"hints": guesses, **measured},
        "remark": "; ".join(phrases),
        "remarkable": False,
    }
    if "delay_ns" not in d.trace.run.bounds:
        return Finding(0, **shown)

    undelivered = list(eventually(d))
    examined = len(d.arrivals)
    for finding in undelivered:
        examined += len(finding.broken) + len(finding.undecided)
    no_times = Statement(Why.FIELD_MISSING, f"no message has {d.clock} at both ends")
    reasons = () if examined else (no_times,)
    return together(
        d,
        "message",
        *in_time(d),
        *undelivered,
        examined=examined,
        reasons=reasons,
        method=f"delays by {d.clock}",
        **shown,
    )


def in_time(d: Delays) -> Iterator[Finding]:
    """A message that arrives does so by max(sent, stabilization) plus the bound."""
    arrivals = d.arrivals
    sender = d.trace.process[d.arrivals.send]
    receiver = d.trace.process[d.arrivals.at]
    bounds = d.trace.run.bounds
    total = len(arrivals)
    unjudged = arrivals.at[d.skew[sender, receiver] == UNDECLARED]
    undeclared = Statement(
        Why.UNDECLARED,
        "the clock skew between its sender and its receiver is not declared (bounds.skew_ns)",
        plain="nothing says how far the clocks of its sender and its receiver may differ",
        step="set assume.bounds.skew_ns in tracekit.toml",
    )
    yield Finding(total - len(unjudged), undecided=unjudged, why=undeclared)

    received = arrivals.sent + arrivals.delay
    late = arrivals.at[d.too_long(arrivals.sent, received, sender, receiver)]
    earlier = d.execution.derive(earlier_receipts)
    why = earlier and earlier.reworded(
        f"it was late, unless it was also received earlier ({earlier})"
    )
    stable = bounds.get("gst_ns")
    since = "." if stable is None else f", from {duration(stable)} on."
    yield d.forbid(
        "late-message",
        late,
        "The message from {send} to {receive} took {delay}, but the declared bound is {declared}"
        + since,
        bool(earlier),
        why,
        of=total,
        delay_ns=lambda row, send: int(d.time[row]) - int(d.time[send]),
        declared_ns=lambda row, send: bounds["delay_ns"],
        sent_ns=lambda row, send: int(d.time[send]),
    )


def eventually(d: Delays) -> Iterator[Finding]:
    """A reliable channel delivers to a live process, and so it must deliver by the deadline."""
    trace = d.trace
    sends = d.messages.undelivered
    if not trace.run.channels.get("reliable"):
        return
    sends = sends[(d.peer[sends] >= 0) & d.timed[sends]]
    sends = sends[~isin(d.peer[sends], trace.process[trace.is_kind(Kind.CRASH)])]
    to = d.peer[sends]

    # Until the deadline plus the skew, the message may still have been in flight.
    sends = sends[d.too_long(d.time[sends], d.last_seen[to], trace.process[sends], to)]
    explained, why = d.missing(Kind.RECEIVE, sends)
    yield d.forbid(
        "message-not-in-time",
        sends,
        "The message sent at {receive} did not arrive within the declared {declared}. "
        "Its channel is declared reliable, and its receiver was up.",
        explained,
        why and why.reworded(f"it was not received by its deadline, but {why}"),
        of=len(d.messages.sends),
        declared_ns=lambda row, send: trace.run.bounds["delay_ns"],
    )


def fit(d: Delays) -> dict[str, Any]:
    """Measures the largest delay, overall and in the second half of the run.

    It also finds the time since which no delay was larger.
    """
    sent = d.arrivals.sent
    delay = d.arrivals.delay
    largest = int(delay.max())
    largest_later = int(delay[len(delay) // 2 :].max())
    slower = np.flatnonzero(delay > largest_later)

    model = SYNCHRONY
    bound = largest
    stable_from = sent[0]
    bound_fell = largest_later * STABILIZATION_FACTOR <= largest
    if len(delay) >= MIN_MESSAGES and len(slower) and bound_fell:
        model = PARTIAL_SYNCHRONY
        bound = largest_later
        stable_from = sent[slower[-1] + 1]

    return {
        "messages": len(delay),
        "clock": d.clock,
        "median delay, ns": int(np.median(delay)),
        "largest delay, ns": largest,
        "negative delays": int((delay < 0).sum()),
        "fits": model,
        "bound, ns": bound,
        "from, ns": int(stable_from),
        "first sent, ns": int(sent[0]),
    }


def _describe_fit(fit: Mapping[str, Any]) -> str:
    if fit["bound, ns"] < 0:
        return "every message is stamped as received before it was sent"
    settled = duration(fit["from, ns"] - fit["first sent, ns"])
    since = f"after the first {settled}, " if fit["fits"] == PARTIAL_SYNCHRONY else ""
    whose = " by the processes' own clocks" if fit["clock"] == "time_ns" else ""
    return f"{since}every message arrived within {duration(fit['bound, ns'])}{whose}"


def hints(d: Delays) -> list[str]:
    """Guesses at crashes, omissions and equivocations, each worded as a guess."""
    sends = d.messages.undelivered
    sends = sends[(d.peer[sends] >= 0) & d.timed[sends]]
    sends = _unexplained(d, sends)
    to = d.peer[sends]
    processes = d.trace.processes

    def count_by_receiver(chosen: Bool) -> Int64:
        return np.bincount(to[chosen], minlength=len(processes))

    # A message that was sent just before a log or the run ended may still have been in flight.
    due = d.time[sends] + int(d.arrivals.delay.max(initial=0))
    is_after_last_event = d.time[sends] > d.last_seen[to]
    overdue = count_by_receiver(is_after_last_event & (due <= d.last_seen.max()))
    missed = count_by_receiver(due <= d.last_seen[to])

    # Nothing is guessed about a process that has no times, or whose crash is recorded.
    unheard = count_by_receiver(is_after_last_event)
    unheard[overdue == 0] = 0
    unheard[d.last_seen == NO_READING] = 0
    unheard[d.trace.process[d.trace.is_kind(Kind.CRASH)]] = 0

    guesses = list(_equivocations(d))
    for process in np.flatnonzero(unheard):
        messages = count(int(unheard[process]), "message")
        guesses.append(
            f"{processes[process]} may have crashed: {messages} sent to it after its last event"
        )
    for process in np.flatnonzero(missed):
        messages = count(int(missed[process]), "message")
        guesses.append(
            f"{processes[process]} may have missed {messages} sent to it while it was up"
        )
    return guesses


def _unexplained(d: Delays, sends: Int64) -> Int64:
    """The undelivered messages that no recorded fault explains.

    Such a fault is a drop, or an outage before they could have arrived.
    """
    trace = d.trace
    ids = d.trace.get("message")
    drops = trace.named("fault.drop")
    faults = np.flatnonzero(trace.is_kind(*FAULTS) & d.timed)
    if ids is not None:
        sends = sends[~isin(ids.array[sends], ids.array[drops & ids.filled])]
    if not len(sends):
        return sends

    sends = sends[order_by(d.time[sends])]
    faults = faults[~drops[faults]]
    sent = d.time[sends]
    explained = np.zeros(len(sends), np.bool_)
    longest = int(d.arrivals.delay.max(initial=0))
    for episode in episodes(trace, faults[order_by(d.time[faults])].tolist()):
        begin = int(d.time[episode.start]) - longest
        if episode.end is None:
            end = len(sent)
        else:
            end = np.searchsorted(sent, d.time[episode.end], side="right")
        during = slice(np.searchsorted(sent, max(begin, NO_READING)), end)
        sender = trace.process[sends[during]]
        receiver = d.peer[sends[during]]
        if episode.state == "partition":
            side = np.full(len(trace.processes) + 1, -1)
            for number, group in enumerate(episode.groups):
                side[[trace.process_code(name) for name in group.split()]] = number
            both_have_side = (side[sender] >= 0) & (side[receiver] >= 0)
            apart = both_have_side & (side[sender] != side[receiver])
            explained[during] |= apart | (not episode.groups)
        elif episode.messages:
            explained[during] = True  # Giving too few hints is better than giving a wrong one.
        elif episode.state == "disconnect":
            victim = trace.process_code(episode.process)
            explained[during] |= (sender == victim) | (receiver == victim)
        elif episode.state in OUTAGES:
            explained[during] |= receiver == trace.process_code(episode.process)
    unexplained: Int64 = sends[~explained]
    return unexplained


def _equivocations(d: Delays) -> Iterator[str]:
    """Describes events that reuse an identifier with different contents.

    The identifier is a message id, or a sequence number of their process.
    """
    trace = d.trace
    identity = d.messages.identity
    message_columns = [column for name, column in trace.columns.items() if is_content(name)]
    if message_columns:
        sends = d.messages.sends
        times_sent = np.bincount(identity[sends], minlength=1)
        sends = sends[times_sent[identity[sends]] > 1]
        sends = sends[order_by(trace.process[sends], identity[sends], sends)]
        yield from _describe_reuse(d, "message id", sends, identity, message_columns)

    # If every sequence number equals its position, none is used twice.
    program = d.execution.program_order
    if not program.counted:
        named = {"name", "f", "key", "value", "message", "peer"}
        event_columns = [
            column for name, column in trace.columns.items() if "." in name or name in named
        ]
        contents = [Column(trace.kind), *event_columns]
        yield from _describe_reuse(d, "place", program.rows, trace.seq, contents)


def _describe_reuse(
    d: Delays, what: str, rows: Int64, number: Int64, contents: Sequence[AnyColumn]
) -> Iterator[str]:
    """Describes the rows that have the process and number of the row before, but other contents."""
    before = rows[:-1]
    after = rows[1:]
    process = d.trace.process
    same = (process[after] == process[before]) & (number[after] == number[before])
    repeats = _differing(contents, before[same], after[same])
    if len(repeats):
        events_use = "events use" if len(repeats) > 1 else "event uses"
        yield (
            f"equivocation: {len(repeats):,} {events_use} the same {what} with different contents "
            f"(first: {d.event(repeats[0])})"
        )


def _differing(contents: Sequence[AnyColumn], before: Int64, after: Int64) -> Int64:
    """The rows of `after` that differ in some column from their counterparts in `before`."""
    differ = np.zeros(len(after), np.bool_)
    for column in contents:
        differ |= (column.filled[after] != column.filled[before]) | column.differs(after, before)
    return after[differ]

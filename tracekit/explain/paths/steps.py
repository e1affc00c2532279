"""A call's path: what each link of its chain is, and how long it took."""

from enum import StrEnum
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.explain.paths.causes import NONE, Causes
from tracekit.explain.paths.chain import Chain, Chains
from tracekit.explain.paths.timing import Clocks, Timing
from tracekit.history.operations import Outcome
from tracekit.trace.schema import TIMER, Kind

SLOWEST = "slowest"


class StepKind(StrEnum):
    """Where the time of a step went."""

    MESSAGE = "message"
    PROCESS = "process"
    TIMER = "timer"
    WAIT = "wait"
    """The call waited for work that it had not caused."""
    UNKNOWN = "unknown"
    """The process does not record which of several messages it waited for."""


@immutable
class Step:
    """One link of a path, from the event `start` to the event `end`.

    Attributes
    ----------
    took_ns: None if the call has no times.
    shared_with: the positions of the steps whose time is only known together, including its own.
    call: the invoke of the call that the step works for, or `NONE` for background work.
    """

    start: int
    end: int
    kind: StepKind
    text: str
    took_ns: int | None
    shared_with: list[int]
    call: int
    is_inferred: bool


class Paths:
    """The paths of one run's calls. A call is an index into `Execution.operations`."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._trace = execution.trace
        self._calls = execution.operations
        self._causes = execution.derive(Causes)
        self._chains = Chains(execution)
        self.clocks = Clocks(execution)

        calls = self._calls
        self.complete = np.flatnonzero((calls.invoke >= 0) & (calls.completion >= 0))
        self.call_at = np.full(len(self._trace) + 1, NONE)
        for ends in (calls.invoke, calls.completion):
            self.call_at[ends[ends >= 0]] = np.flatnonzero(ends >= 0)

    def rank_by_latency(self) -> Int64:
        """Returns the calls that have times, slowest first. Successful calls precede the others."""
        time = self.clocks.time
        if time is None:
            return self.complete[:0]
        calls = self._calls
        invokes = calls.invoke[self.complete]
        completions = calls.completion[self.complete]
        latency = time.array[completions] - time.array[invokes]
        ranks = np.lexsort((-latency, calls.outcome[self.complete] != Outcome.OK))
        is_timed = time.filled[invokes] & time.filled[completions]
        return self.complete[ranks[is_timed[ranks]]]

    def find_call(self, name: int | str) -> int:
        """Returns the slowest call, or the call that an event belongs to.

        Raises TracekitError TK310 if there is none, or it lacks one of its ends.
        """
        if not len(self.complete):
            raise _no_path("the run has no call with both an invoke and a response")
        if name == SLOWEST:
            ranked = self.rank_by_latency()
            if not len(ranked):
                raise _no_path("the calls have no times, so none is the slowest", self._example)
            return int(ranked[0])

        row = self._trace.row(name)
        call = int(self.call_at[row])
        if call == NONE:
            call = int(self.call_at[self._causes.trigger[row]])
        if call == NONE:
            raise _no_path(f"{self._trace.event(row)} belongs to no call", self._example)
        if call not in self.complete:
            lacking = "invoke" if self._calls.invoke[call] < 0 else "response"
            raise _no_path(f"the call of {self._trace.event(row)} has no recorded {lacking}")
        return call

    @property
    def _example(self) -> str:
        invoke = self._calls.invoke[self.complete[0]]
        return f"a call's invoke or response, such as {self._trace.event(invoke)}"

    def list_steps(self, call: int) -> list[Step]:
        """Returns the path of a complete call. Its times add up to the call's latency."""
        chain = self._chains.find(call)
        timing = self._time(chain.rows)
        steps = []
        for position, (start, end) in enumerate(pairwise(chain.rows)):
            kind = self._classify(chain, start, end)
            step = Step(
                start=start,
                end=end,
                kind=kind,
                text=self._describe(call, kind, start, end),
                took_ns=timing.times[position + 1] - timing.times[position] if timing else None,
                shared_with=timing.shared.get(position, []) if timing else [],
                call=self._find_owner(call, chain, position + 1),
                is_inferred=end in chain.inferred,
            )
            steps.append(step)
        return steps

    def _time(self, rows: list[int]) -> Timing | None:
        time = self.clocks.time
        if time is None or not (time.filled[rows[0]] and time.filled[rows[-1]]):
            return None
        readings = time.array[rows].astype(np.int64).tolist()
        is_one_clock = self.clocks.are_close(readings[-1] - readings[0])
        names = [self.clocks.names[code] for code in self._trace.process[rows]]
        clocks = [None] * len(rows) if is_one_clock else names
        for position in np.flatnonzero(~time.filled[rows]).tolist():
            clocks[position] = ("no time", position)
        return Timing(readings, clocks)

    def _classify(self, chain: Chain, start: int, end: int) -> StepKind:
        if self._trace.process[start] != self._trace.process[end]:
            return StepKind.MESSAGE
        if self._read(TIMER, end):
            return StepKind.TIMER
        if end not in chain.waits:
            return StepKind.PROCESS
        return StepKind.UNKNOWN if end in chain.inferred else StepKind.WAIT

    def _find_owner(self, call: int, chain: Chain, position: int) -> int:
        """Returns the invoke of the call that the step up to an event works for."""
        calls = self._calls
        end = chain.rows[position]
        waits = [row for row in chain.rows[:position] if row in chain.waits]
        follows_other_work = any(row not in chain.inferred for row in waits)
        if not follows_other_work or self._trace.process[end] == calls.process[call]:
            return int(calls.invoke[call])
        other = self.call_at[self._causes.trigger[end]]
        is_open = other != NONE and calls.end[other] >= calls.start[call]
        return int(calls.invoke[other]) if is_open else NONE

    def _describe(self, call: int, kind: StepKind, start: int, end: int) -> str:
        """Returns ``n1 → n2 append``, ``in n2`` or ``c1 waits for its timer resend``."""
        trace = self._trace
        process = trace.processes[trace.process[end]]
        name = self._read("name", end)
        retries = ", then retries" if self._is_retry(call, end) else ""
        match kind:
            case StepKind.MESSAGE:
                sender = trace.processes[trace.process[start]]
                return f"{sender} → {process} {self._read('name', start) or name}".rstrip()
            case StepKind.TIMER:
                return f"{process} waits for its timer {self._read(TIMER, end)}{retries}"
            case StepKind.UNKNOWN:
                return f"in {process}, or waiting for others"
            case StepKind.WAIT if trace.kind[end] == Kind.RECEIVE:
                sender = self._read("peer", end)
                return f"{process} waits for {name or 'a message'}{sender and f' from {sender}'}"
            case StepKind.WAIT:
                return f"{process} waits for other work"
        if retries:
            return f"{process} waits{retries}"
        is_named = trace.kind[end] == Kind.INTERNAL and name
        return f"in {process}, until {name}" if is_named else f"in {process}"

    def _is_retry(self, call: int, row: int) -> bool:
        """Whether a send repeats an earlier one for the same call."""
        trace = self._trace
        invoke = self._calls.invoke[call]
        if trace.kind[row] != Kind.SEND or self._causes.root[row] != invoke:
            return False
        own = self._causes.list_effects(invoke)
        own = own[(trace.process[own] == trace.process[row]) & (trace.seq[own] < trace.seq[row])]
        # After a timer, the caller may try another server. Otherwise that is a broadcast.
        may_switch = trace.process[row] == trace.process[invoke] and self._read(TIMER, row)
        compared = ("name",) if may_switch else ("name", "peer")
        return any(
            all(self._read(field, send) == self._read(field, row) for field in compared)
            and (may_switch or self._causes.parent[send] == self._causes.parent[row])
            for send in own[trace.kind[own] == Kind.SEND].tolist()
        )

    def _read(self, name: str, row: int) -> str:
        column = self._trace.get(name)
        value = None if column is None else column.at(row)
        return "" if value is None else str(value)


def _no_path(problem: str, want: str | None = None) -> TracekitError:
    return TracekitError(
        "TK310", problem, want=want, help="show --around EVENT gives any event's causes and effects"
    )

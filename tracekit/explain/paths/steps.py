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
from tracekit.vocabulary import find_vocabulary

SLOWEST = "slowest"


class StepKind(StrEnum):
    """Where the time of a step went."""

    MESSAGE = "message"
    PROCESS = "process"
    TIMER = "timer"
    WAIT = "wait"
    """The call waited for work that it had not caused."""
    UNKNOWN = "unknown"
    """The process does not record which message it waited for, or that message's send is missing."""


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
        self._trace = execution.trace
        self._calls = execution.operations
        self._causes = execution.derive(Causes)
        self.chains = Chains(execution)
        self.clocks = Clocks(execution)

        calls = self._calls
        index = execution.program_order.index
        has_ends = (calls.invoke >= 0) & (calls.completion >= 0)
        self.complete = np.flatnonzero(has_ends & (index[calls.invoke] < index[calls.completion]))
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
        if str(name).lower() == SLOWEST:
            ranked = self.rank_by_latency()
            if not len(ranked):
                raise _no_path("the calls have no times, so none is the slowest", self._example)
            return int(ranked[0])

        row = self._trace.find(name) if isinstance(name, str) else name
        if not isinstance(row, int | np.integer) or not 0 <= row < len(self._trace):
            raise _no_path(f"the trace has no event {name!r}", self._example)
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
        return f"{SLOWEST}, or a call's invoke or response, such as {self._trace.event(invoke)}"

    def list_steps(self, call: int) -> list[Step]:
        """Returns the path of a complete call. Its times add up to the call's latency."""
        chain = self.chains.find(call)
        timing = self._time(chain.rows)
        steps = []
        for position, (start, end) in enumerate(pairwise(chain.rows)):
            kind = self._classify(chain, start, end)
            step = Step(
                start=start,
                end=end,
                kind=kind,
                text=self._describe(kind, start, end),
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
        clocks = self.clocks.name(self._trace.process[rows].tolist(), readings)
        for position in np.flatnonzero(~time.filled[rows]).tolist():
            clocks[position] = ("no time", position)
        return Timing(readings, clocks)

    def _classify(self, chain: Chain, start: int, end: int) -> StepKind:
        is_local = self._trace.process[start] == self._trace.process[end]
        is_own_message = self._trace.kind[end] == Kind.RECEIVE and end not in chain.waits
        if is_own_message or not is_local:
            return StepKind.MESSAGE
        if self._read(TIMER, end):
            return StepKind.TIMER
        if end not in chain.waits:
            return StepKind.PROCESS
        lacks_send = self._trace.kind[end] == Kind.RECEIVE and self._causes.parent[end] == NONE
        return StepKind.UNKNOWN if end in chain.inferred or lacks_send else StepKind.WAIT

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

    def _describe(self, kind: StepKind, start: int, end: int) -> str:
        """Returns ``n1 → n2 append``, ``in n2`` or ``n1 waits for its election timer``."""
        trace = self._trace
        process = trace.processes[trace.process[end]]
        if self._causes.is_retry(end):
            return f"{process} waits, then retries"
        match kind:
            case StepKind.MESSAGE:
                sender = trace.processes[trace.process[start]]
                message = self._name(start) or self._name(end)
                return f"{sender} → {process} {message}".rstrip()
            case StepKind.TIMER:
                timer = self._read(TIMER, end)
                return f"{process} waits for {'a' if timer.isdigit() else f'its {timer}'} timer"
            case StepKind.WAIT | StepKind.UNKNOWN if trace.kind[end] == Kind.RECEIVE:
                message = self._name(end) or "a message"
                sender = self._read("peer", end)
                return f"{process} waits for {message} from {sender or 'an unknown sender'}"
            case StepKind.UNKNOWN:
                return f"in {process}, or waiting for others"
            case StepKind.WAIT:
                return f"{process} waits for other work"
        name = trace.kind[end] == Kind.INTERNAL and self._name(end)
        return f"in {process}, until {name}" if name else f"in {process}"

    def _name(self, row: int) -> str:
        """Returns an event's name without the prefix of a known protocol."""
        domain, _, rest = self._read("name", row).partition(".")
        return rest if rest and find_vocabulary(domain) else self._read("name", row)

    def _read(self, name: str, row: int) -> str:
        column = self._trace.get(name)
        value = None if column is None else column.at(row)
        return "" if value is None else str(value)


def _no_path(problem: str, want: str | None = None) -> TracekitError:
    return TracekitError(
        "TK310", problem, want=want, help="show --around EVENT gives any event's causes and effects"
    )

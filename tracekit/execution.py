"""`Execution`: one run under analysis.

Everything derived from its trace is computed on first use, and only once.
"""

import gc
import weakref
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from tracekit.base.immutable import public_value
from tracekit.base.memory import ShortageError
from tracekit.base.statements import Link, Statement, Why, code_of
from tracekit.history.empty_columns import drop_empty_columns
from tracekit.history.models.jepsen import workload_named
from tracekit.history.models.model import Model
from tracekit.history.operations import Operations, operations_of
from tracekit.history.restating import restate_workload
from tracekit.history.spelling import fold_call_names, recorded_spellings, settle_values
from tracekit.order.happens_before import HappensBefore
from tracekit.order.messages.matching import Messages, match
from tracekit.order.program import ProgramOrder
from tracekit.results import CheckResult, Edge, WitnessEvent
from tracekit.trace.building.assemble import describe as describe_column
from tracekit.trace.building.assemble import fits
from tracekit.trace.origins.excerpt import Mark, mark_of
from tracekit.trace.provenance.marks import INVARIANT_STEPS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, require_trace, without_record_keys
from tracekit.vocabulary import describe, find_field
lazy from tracekit.base.arrays import Bool


def transient[F: Callable[..., Any]](function: F) -> F:
    """Marks a function or class for `Execution.derive` whose result is large.

    The result is of use to only one family of checks.

    Subclasses inherit the mark.
    """
    function.is_transient = True  # type: ignore[attr-defined]
    return function


@public_value
class Options:
    """The caller's settings for an analysis.

    Attributes
    ----------
    model: the sequential specification, such as ``kv`` or ``NAME:fail=asserts,nil=any``. None uses
        the declared or inferred one.
    skew_ns: a bound on how far clocks differ; 0 declares one clock. With None,
        `tracekit.order.physical_clocks.shared_clock` decides.
    budget_s: the work that each search may do, in seconds on a typical machine.
    never: expressions (`tracekit.order.global_states.expressions`) that no global state may satisfy.
    inevitable: expressions that every observation must satisfy at some point.
    causality: what orders operations for the causal checks: ``sessions``, ``messages`` or ``both``.
    monitors: your own rules and specifications (`tracekit.monitors`), as objects, ``file.py`` or
        ``file.py:NAME``.
    listed: how many violations of a check are described. All of them are counted.
    list_repeats: whether to also describe further violations of one key, or of one isolation
        anomaly.
    required: whether the verdict is worth an NP-hard search. The analysis clears it for each check
        that is only measured.
    """

    model: str | Model | None = None
    skew_ns: int | None = None
    budget_s: float = 60.0
    never: tuple[str, ...] = ()
    inevitable: tuple[str, ...] = ()
    causality: str = "sessions"
    monitors: tuple[object, ...] = ()
    listed: int = 20
    list_repeats: bool = field(default=False, kw_only=True)
    required: bool = field(default=True, kw_only=True)


def _with_options_of(excerpt: Mark, options: Options) -> Options:
    stored = {
        name: getattr(excerpt, name) for name in ("skew_ns", "never", "inevitable", "causality")
    }
    return replace(
        options,
        **{
            name: stored[name]
            for name in stored
            if getattr(options, name) == getattr(Options, name)
        },
    )


STEPS_PER_SECOND = 10_000_000
"""The steps that count as one second, which is about what compiled code takes."""


@dataclass
class Budget:
    """The work that a search may do.

    It counts steps instead of time, so a history gets the same verdict everywhere.

    Attributes
    ----------
    seconds: the allowance, at `STEPS_PER_SECOND` per second.
    steps: the steps that searches have charged so far.
    interrupted: whether the user pressed Ctrl-C, which also leaves no budget.
    """

    seconds: float
    steps: int = 0
    interrupted: bool = False

    def __post_init__(self) -> None:
        for counted in _COUNTED.get():
            counted.append(self)

    def take(self, steps: int) -> None:
        """Charges work that was done. A line of Python costs about a hundred steps."""
        self.steps += steps
        began_second = self.steps % STEPS_PER_SECOND < steps
        if began_second and (watch := _WATCHER.get()) is not None:
            watch(self)

    @property
    def left(self) -> float:
        """The remaining seconds, which are negative once the budget is exceeded."""
        return -1.0 if self.interrupted else self.seconds - self.steps / STEPS_PER_SECOND

    @property
    def spent(self) -> Statement:
        """The reason for UNKNOWN when nothing is left."""
        if self.interrupted:
            return Statement(Why.INTERRUPTED, "interrupted")
        return Statement(Why.BUDGET, f"the {self.seconds:g} s budget ran out")


_COUNTED: ContextVar[tuple[list[Budget], ...]] = ContextVar("counted budgets", default=())
_WATCHER: ContextVar[Callable[[Budget], None] | None] = ContextVar("budget watcher", default=None)


@contextmanager
def watching_budgets(watch: Callable[[Budget], None]) -> Iterator[None]:
    """Within the block, calls a function whenever a search has used another second of budget."""
    token = _WATCHER.set(watch)
    try:
        yield
    finally:
        _WATCHER.reset(token)


@contextmanager
def counting_budgets() -> Iterator[list[Budget]]:
    """Collects the budgets of all searches that start within the block.

    A caller can then charge for their steps. Blocks may be nested.
    """
    budgets: list[Budget] = []
    token = _COUNTED.set((*_COUNTED.get(), budgets))
    try:
        yield budgets
    finally:
        _COUNTED.reset(token)


class Interrupted(KeyboardInterrupt):
    """Raised by a check that was interrupted, with what it had found until then."""

    def __init__(self, result: CheckResult) -> None:
        super().__init__("interrupted")
        self.result = result


class Execution:
    """One run under analysis. It never changes its trace.

    Parameters
    ----------
    trace: the recorded events. Empty columns are dropped. If the model names a transactional
        workload, its calls are restated as transactions.
    options: the caller's settings.

    Attributes
    ----------
    spellings: by the name of a call in `trace`, such as ``incr``, how the recording spells it, such
        as ``INCR``.
    deferred: in a part of a larger run, the rows at which another part judges what cannot be
        decided here.
    excerpt: the mark, if the trace is an excerpt. The options that the caller has not set then come
        from it.
    """

    def __init__(self, trace: Trace, options: Options | None = None) -> None:
        require_trace(trace, "Execution")
        self.options = options or Options()
        self.excerpt = mark_of(trace)
        if self.excerpt is not None:
            trace = self.excerpt.applied(trace)
            self.options = _with_options_of(self.excerpt, self.options)
        self._as_read = trace
        if not self.options.monitors:
            trace = without_record_keys(trace)
        model = self.options.model or trace.run.model
        named = model if isinstance(model, str) else ""
        trace = recorded = settle_values(drop_empty_columns(trace), model)
        # these may name calls
        if not (self.options.monitors or self.options.never or self.options.inevitable):
            trace = fold_call_names(trace, model)
        self.spellings = recorded_spellings(recorded, trace)
        self.trace = restate_workload(trace, named)
        self.workload = workload_named(named)
        self.deferred: Bool | None = None
        self._derived: dict[Callable[..., Any], Any] = {}

    @cached_property
    def program_order(self) -> ProgramOrder:
        """Each process's events in program order."""
        return ProgramOrder.of(self.trace)

    @cached_property
    def messages(self) -> Messages:
        """Sends matched to receives."""
        return match(self.trace, self.program_order)

    @cached_property
    def happens_before(self) -> HappensBefore:
        """Lamport's partial order over the events."""
        order = self._order_or_shortage
        if isinstance(order, ShortageError):
            raise order
        return order

    @cached_property
    def _order_or_shortage(self) -> HappensBefore | ShortageError:
        """A refusal is kept too, because it takes several passes over all clocks to reach it."""
        try:
            return HappensBefore.of(self.trace, self.program_order, self.messages)
        except ShortageError as shortage:
            return shortage

    @cached_property
    def operations(self) -> Operations:
        """The clients' invocations and responses."""
        return operations_of(
            self.trace, self.program_order, lambda: self.happens_before, self.options.skew_ns
        )

    @cached_property
    def topics(self) -> frozenset[str]:
        """What the run is about, for choosing checks. O(n).

        The topics are the kinds of events, the functions that clients call, the columns, and
        domains such as ``raft``. ``model`` and ``expression`` are included if one was given.
        """
        trace = self.trace
        f = self.trace.get("f")
        topics = [kind.label for kind in Kind if trace.is_kind(kind).any()]
        topics += [name.partition(".")[0] for name in (*trace.names, *trace.columns)]
        topics += f.texts.to_pylist() if f is not None and f.texts is not None else []
        given = {
            "model": self.model_name,
            "expression": self.options.never or self.options.inevitable,
            "own": INVARIANT_STEPS in trace.run.other,
        }
        return frozenset([*topics, *filter(given.get, given)])

    @property
    def model_name(self) -> str | None:
        """The name of the requested or declared model, without its options."""
        model = self.options.model or self.trace.run.model
        if isinstance(model, Model):
            return f"<{model.name}>"
        return model and model.partition(":")[0].strip()

    def derive[T](self, function: Callable[[Execution], T]) -> T:
        """Returns ``function(self)``, computed only once, so that checks can share their work."""
        if function not in self._derived:
            self._derived[function] = function(self)
        result: T = self._derived[function]
        return result

    def release(self) -> None:
        """Forgets the `transient` results, so the next family of checks can use their memory."""
        names = [function for function in self._derived if getattr(function, "is_transient", False)]
        views = [
            weakref.ref(self._derived[function]) for function in names if isinstance(function, type)
        ]
        for function in names:
            del self._derived[function]
        if any(view() is not None for view in views):  # The parts of a view often refer back to it.
            gc.collect()

    def assuming[T](
        self, function: Callable[[Execution], T], instead: Callable[[Execution], T]
    ) -> Execution:
        """A copy of this execution in which `derive(function)` gives ``instead(copy)``."""
        other = Execution(self.trace, self.options)
        other.__dict__ |= self.__dict__ | {"_derived": {}}
        other._derived[function] = instead(other)
        return other

    def unusable(self, name: str) -> str:
        """Why a column cannot be read (it is missing or has the wrong type); empty if it can."""
        column = self.trace.columns.get(name)
        field = find_field(name)
        if column is None:
            return Statement(Why.FIELD_MISSING, f"{name} is not recorded")
        if field is not None and not fits(column, field.type):
            why = f"{name} is recorded as {describe_column(column)}, but must be {field.type}"
            return Statement(Why.FIELD_MISSING, why)
        return ""

    def witness(
        self, rows: Iterable[int | str | tuple[int | str, str]]
    ) -> tuple[WitnessEvent, ...]:
        """The witness events for some rows.

        A row may come with a description that replaces the default one.
        """
        out = []
        for entry in rows:
            row, text = entry if isinstance(entry, tuple) else (entry, self.text(entry))
            row = int(self.trace.row(row))
            out.append(WitnessEvent(self.trace.event(row), text, self.trace.source(row)))
        return tuple(out)

    def text(self, row: int | str) -> str:
        """A short description of an event."""
        row = self.trace.row(row)
        return describe(self._quotable.fields(int(row)), Kind(self.trace.kind[row]).label)

    @cached_property
    def _quotable(self) -> Trace:
        return without_record_keys(self.trace)

    def edge(self, start: int | str, end: int | str, reason: str | None = None) -> Edge:
        """A witness edge between two events.

        The default reason is the one that happens-before gives.
        """
        start = self.trace.row(start)
        end = self.trace.row(end)
        receive = self.carrier(int(start), int(end))
        message = None
        if receive is not None and (reason is None or code_of(reason) == Link.MESSAGE):
            send = int(self.happens_before.messages.send_of[receive])
            reason = reason or self.happens_before.reason(send, receive)
            message = (self.trace.event(send), self.trace.event(receive))
            if receive != end and self.trace.kind[end] == Kind.RECEIVE:
                # Next to a receive, the name of another message would read as its own.
                reason = Statement(Link.MESSAGE, reason, tie="after {}")
        reason = reason or self.happens_before.reason(int(start), int(end))
        return Edge(self.trace.event(int(start)), self.trace.event(int(end)), reason, message)

    def carrier(self, start: int | str, end: int | str) -> int | None:
        """The receive through which an event became known to another process's event.

        It is the last receive up to `end` whose message was sent by the process of `start`, at or
        after `start`. None if no single message links them, or if messages have no ids.
        """
        start = self.trace.row(start)
        end = self.trace.row(end)
        process = self.trace.process
        order = self.happens_before
        last = int(order.last_receive[end])
        if process[start] == process[end] or last < 0 or order.recovered is not None:
            return None
        receives = order.receives[order.starts[process[end]] : last + 1]
        sends = order.messages.send_of[receives]
        index = self.program_order.index
        from_start = (process[sends] == process[start]) & (index[sends] >= index[start])
        return int(receives[from_start][-1]) if from_start.any() else None


def trace_as_read(execution: Execution) -> Trace:
    """Returns the trace before it was prepared for the checks, with all keys of its records."""
    return execution._as_read

"""Execution: one run under analysis; what is derived from its trace is computed once, when first asked for."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Any, TypeVar

from tracekit.base.statements import Link, Statement, Why, code_of
from tracekit.history.models.jepsen import workload_named
from tracekit.history.models.model import Model
from tracekit.history.operations import Operations, operations_of
from tracekit.history.restating import restate_workload
from tracekit.order.happens_before import HappensBefore
from tracekit.order.matching import Messages, match
from tracekit.order.program import ProgramOrder
from tracekit.results import CheckResult, Edge, WitnessEvent
from tracekit.trace.assemble import describe as describe_column
from tracekit.trace.assemble import fits
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import describe, domain_fields

if TYPE_CHECKING:
    from tracekit.monitors.loading import MonitorSource

T = TypeVar("T")


@dataclass(frozen=True)
class Options:
    """What the caller may set of an analysis.

    Attributes
    ----------
    model: sequential specification, ``kv`` or ``NAME:fail=asserts,nil=any``; None: the trace's own, or inferred.
    skew_ns: bound on how far recorders' clocks differ; 0: one shared clock.
    budget_s: work that each search may do, as seconds of a usual machine.
    never: expressions (`tracekit.order.expressions`) that no global state may fulfil.
    inevitable: expressions that every observation must pass through.
    causality: what orders operations for the causal checks: ``sessions``, ``messages`` or ``both``.
    monitors: your own rules and specifications (`tracekit.monitors`): the objects, ``file.py`` or ``file.py:NAME``.
    listed: how many violations of a check are described; all are counted.
    """

    model: str | Model | None = None
    skew_ns: int = 0
    budget_s: float = 60.0
    never: tuple[str, ...] = ()
    inevitable: tuple[str, ...] = ()
    causality: str = "sessions"
    monitors: tuple[MonitorSource, ...] = ()
    listed: int = 20


STEPS = 10_000_000
"""Steps that stand for a second: about as many as compiled code takes in one."""


@dataclass
class Budget:
    """Work that a search may still do. It is counted and not timed, so that a history gets the same answer everywhere.

    Attributes
    ----------
    seconds: what may be taken, at `STEPS` for each second.
    steps: those taken, as the searches say.
    interrupted: somebody pressed Ctrl-C, and the work was left where it stood: nothing is left either.
    """

    seconds: float
    steps: int = 0
    interrupted: bool = False

    def take(self, steps: int) -> None:
        """Counts work that was done; what Python does costs about a hundred steps a line."""
        self.steps += steps

    @property
    def left(self) -> float:
        """What is left, as seconds; negative when overdrawn."""
        return -1.0 if self.interrupted else self.seconds - self.steps / STEPS

    @property
    def spent(self) -> Statement:
        """Why nothing is left, as a reason for unknown."""
        if self.interrupted:
            return Statement(Why.INTERRUPTED, "interrupted")
        return Statement(Why.BUDGET, f"{self.seconds:g} s budget spent")


class Interrupted(KeyboardInterrupt):
    """Raised by a check that was interrupted and has something to show: what it found until then."""

    def __init__(self, result: CheckResult) -> None:
        super().__init__("interrupted")
        self.result = result


class Execution:
    """One run under analysis. Never changes its trace.

    Parameters
    ----------
    trace: the recorded events. If the model names a transactional workload, its calls are restated as transactions.
    options: what the caller set.
    """

    def __init__(self, trace: Trace, options: Options | None = None) -> None:
        self.options = options or Options()
        model = self.options.model or trace.run.model
        named = model if isinstance(model, str) else ""
        self.trace, self.workload = restate_workload(trace, named), workload_named(named)
        self._derived: dict[Callable[..., Any], Any] = {}

    @cached_property
    def program_order(self) -> ProgramOrder:
        """Each process's events in its own order."""
        return ProgramOrder.of(self.trace)

    @cached_property
    def messages(self) -> Messages:
        """Sends matched to receives."""
        return match(self.trace, self.program_order)

    @cached_property
    def happens_before(self) -> HappensBefore:
        """Lamport's partial order over the events."""
        return HappensBefore.of(self.trace, self.program_order, self.messages)

    @cached_property
    def operations(self) -> Operations:
        """What clients invoked and what they were answered."""
        return operations_of(self.trace, self.program_order, lambda: self.happens_before, self.options.skew_ns)

    @property
    def topics(self) -> frozenset[str]:
        """What the run is about: kinds of events, functions that clients call, columns, the domains of events and
        fields (``raft``); ``model`` and ``expression`` where one was given. O(n)."""
        trace, f = self.trace, self.trace.get("f")
        found = [kind.label for kind in Kind if trace.is_kind(kind).any()]
        found += [name.partition(".")[0] for name in (*trace.names, *trace.columns)]
        found += f.texts.to_pylist() if f is not None and f.texts is not None else []
        given = {"model": self.model_name, "expression": self.options.never or self.options.inevitable}
        return frozenset([*found, *filter(given.get, given)])

    @property
    def model_name(self) -> str | None:
        """The model that the caller or else the run names, without its options."""
        model = self.options.model or self.trace.run.model
        return f"<{model.name}>" if isinstance(model, Model) else model and model.partition(":")[0].strip()

    def derive(self, function: Callable[[Execution], T]) -> T:
        """`function` of this execution, computed once: several checks may rest on the same reading of the events."""
        if function not in self._derived:
            self._derived[function] = function(self)
        result: T = self._derived[function]
        return result

    def assuming(
        self, function: Callable[[Execution], T], instead: Callable[[Execution], T] | T | None = None, **named: T
    ) -> Execution:
        """A copy of this execution in which `derive(function)` gives another result.

        instead: that result, or a function that computes it from the copy. The keyword ``value`` also gives the result,
            and takes it as it is even if it is callable.
        """
        if named and (named.keys() != {"value"} or instead is not None):
            raise TypeError("assuming() takes either `instead` or `value`, and no other keyword")
        other = Execution(self.trace, self.options)
        other.__dict__ |= self.__dict__ | {"_derived": {}}
        other._derived[function] = instead(other) if callable(instead) else named.get("value", instead)
        return other

    def unusable(self, name: str) -> str:
        """Why a column cannot be read: it is missing, or not of its type; empty where it can."""
        column = self.trace.columns.get(name)
        field = FIELD.get(name) or domain_fields().get(name)
        if column is None:
            return Statement(Why.FIELD_MISSING, f"{name} is not recorded")
        if field is not None and not fits(column, field.type):
            why = f"{name} is recorded as {describe_column(column)}; {field.type} is needed"
            return Statement(Why.FIELD_MISSING, why)
        return ""

    def witness(self, rows: Iterable[int | tuple[int, str]]) -> tuple[WitnessEvent, ...]:
        """Events by row, each with its own words or with those that the check gives it."""
        out = []
        for entry in rows:
            row, text = entry if isinstance(entry, tuple) else (entry, self.text(entry))
            row = int(row)
            out.append(WitnessEvent(self.trace.event(row), text, self.trace.source(row)))
        return tuple(out)

    def text(self, row: int) -> str:
        """What an event did, in a few words."""
        return describe(self.trace.fields(int(row)), Kind(self.trace.kind[row]).label)

    def edge(self, start: int, end: int, reason: str | None = None) -> Edge:
        """A tie between two events; without a reason, the one that happens-before gives."""
        receive = self.carrier(int(start), int(end))
        message = None
        if receive is not None and (reason is None or code_of(reason) == Link.MESSAGE):
            reason = reason or self.happens_before.reason(int(self.messages.send_of[receive]), receive)
            message = (self.trace.event(int(self.messages.send_of[receive])), self.trace.event(receive))
        reason = reason or self.happens_before.reason(int(start), int(end))
        return Edge(self.trace.event(int(start)), self.trace.event(int(end)), reason, message)

    def carrier(self, start: int, end: int) -> int | None:
        """The receive by which one process's event became known at another's: the last one up to `end` whose message
        was sent at `start` or after it there. None where no single message did, or none has an id."""
        process, order = self.trace.process, self.happens_before
        last = int(order.last_receive[end])
        if process[start] == process[end] or last < 0 or order.recovered is not None:
            return None
        receives = order.receives[order.starts[process[end]] : last + 1]
        sends = self.messages.send_of[receives]
        told = (process[sends] == process[start]) & (self.program_order.index[sends] >= self.program_order.index[start])
        return int(receives[told][-1]) if told.any() else None

"""What clients did, in words: the one way to name an operation, and to show the few that break a model.

Operations go by their place in ``execution.operations``, whatever a check has made of them.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement, Why
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.history.canonical import json_text
from tracekit.history.models import MODELS, Actions, Choice, Model, actions_of, choose, parse_model
from tracekit.history.models.choice import Chosen, recorded_functions
from tracekit.history.models.transactions import TRANSACTIONS
from tracekit.history.operations import NEVER, Operations, Outcome
from tracekit.history.sessions import READS
from tracekit.results import Violation
from tracekit.rules import witness
from tracekit.trace.columns import Column, ListColumn

Operation = int | np.integer[Any]

Tie = tuple[Operation, Operation, Statement]
"""Two operations, and why the first comes before the second: it reads well beside the second."""

BEFORE = Statement(Link.REAL_TIME, "began after that had ended")
BEFORE_REVERSED = Statement(Link.REAL_TIME, "ended before that began")
READS_FROM = Statement(Link.READS_FROM, "read-from")
"""Why one operation comes before another."""

VERBS: Mapping[str, tuple[str, str, str]] = {
    "read": ("reads", "read", "from"),
    "write": ("writes", "wrote", "to"),
    "append": ("appends", "appended", "to"),
    "enqueue": ("enqueues", "enqueued", "in"),
    "dequeue": ("dequeues", "dequeued", "from"),
    "push": ("pushes", "pushed", "onto"),
    "pop": ("pops", "popped", "from"),
    "insert": ("inserts", "inserted", "into"),
    "poll": ("takes", "took", "from"),
    "peek": ("sees", "saw", "at the head of"),
    "add": ("adds", "added", "to"),
    "remove": ("removes", "removed", "from"),
    "ack": ("acknowledges", "acknowledged", "from"),
    "nack": ("returns", "returned", "to"),
    "drain": ("drains", "drained", "from"),
    "generate": ("is given", "was given", "from"),
}
"""By call: the verb in the present and in the past, and what stands before the object."""

GIVE_SKEW = "--skew DURATION, if you know how far the clocks differ at most"
"""What to try when nothing bounds the difference between the clients' clocks."""

NO_RESPONSE = Statement(Why.NOTHING_EXAMINED, "no operation was answered, so nothing says what the system did")

ANSWERING = frozenset({"read", "dequeue", "pop", "poll", "peek", "drain", "generate"})
"""Calls that are about their answer; all others are about their argument."""


@immutable
class History:
    """The operations of an execution, and the model that says what they mean; None: that of registers.

    Attributes
    ----------
    undeclared: why the model that the run declares is none; empty where there is nothing wrong with it.
    """

    execution: Execution
    choice: Choice | None
    undeclared: Statement | None

    @property
    def operations(self) -> Operations:
        """What clients invoked and what they were answered."""
        return self.execution.operations

    @property
    def skew(self) -> int | None:
        """How far the clocks that order the operations may differ, in nanoseconds; None: nobody knows."""
        return self.operations.real_time.skew_ns

    def row(self, operation: Operation, completed: bool = False) -> int:
        """The row of the invocation, or of the completion; where one is missing, of the other."""
        invoke, completion = int(self.operations.invoke[operation]), int(self.operations.completion[operation])
        return completion if completion >= 0 and (completed or invoke < 0) else invoke

    def event(self, operation: Operation, completed: bool = False) -> str:
        """The public name of the invocation, or of the completion: ``c1:0``."""
        return self.execution.trace.event(self.row(operation, completed))

    def client(self, operation: Operation) -> str:
        """Who called."""
        return self.execution.trace.processes[int(self.operations.process[operation])]

    def who(self, operation: Operation) -> str:
        """The client for a sentence. Jepsen's have numbers, which would read like values: "11 read 2"."""
        name = self.client(operation)
        return f"process {name}" if name.isdecimal() else name

    @cached_property
    def model(self) -> Model:
        """What the calls are called, and what they mean."""
        return self.choice.model if self.choice else MODELS["kv"]

    @property
    def only_read(self) -> bool:
        """Whether nothing but reads was called, and nobody said what was read."""
        said = self.choice is not None and self.choice.origin is not Chosen.INFERRED
        return not said and recorded_functions(self.operations) <= READS

    @cached_property
    def actions(self) -> Actions:
        """What the operations do, under the model."""
        return actions_of(self.operations, self.choice or parse_model("kv"))

    @cached_property
    def keys(self) -> tuple[NDArray[np.int64], list[str | int | None]]:
        """As `Operations.keys`. A model of step functions that is not `keyed` is one object, whatever the keys."""
        if self.model.by_answer and self.operations.returned is not None:
            return replace(self.operations, key=self.operations.returned).keys
        if self.model.make is not None and not self.model.keyed:
            return np.zeros(len(self.operations), np.int64), [None]
        return self.operations.keys

    def place(self, operation: Operation) -> str:
        """The object that it is about: ``x``, ``key 5``, ``the register``."""
        key = int(self.keys[0][operation])
        name = None if self.model.by_answer else self.keys[1][key]
        if name is None:
            return self._kind
        return name if isinstance(name, str) else self.key_name(key)

    def key_name(self, key: int) -> str:
        """An object by its number: ``key x``; by its model where it has no key: ``the queue``."""
        name = self.keys[1][key]
        return self._kind if name is None else f"key {name}"

    @property
    def _kind(self) -> str:
        """``the priority queue``."""
        kind = "register" if self.model.make is None else self.model.name.rpartition(":")[2]
        return f"the {kind.replace('-', ' ')}"

    def given(self, operation: Operation) -> str:
        """The argument: ``3``, ``"x"``, ``nil``. A completion names it as well, in most recorders."""
        given = _text(self.operations.invoked, operation)
        unseen = self.operations.invoke[operation] < 0 and given == "nil"
        return _text(self.operations.returned, operation) if unseen else given

    def answer(self, operation: Operation) -> str:
        """What was returned: ``3``, ``"x"``, ``nil``."""
        return _text(self.operations.returned, operation)

    def call(self, operation: Operation) -> str:
        """What was called, by the name that the model has for it: ``read``."""
        called = _text(self.operations.f, operation)
        return self.model.canonical(called) or called

    def value(self, operation: Operation) -> str:
        """The value that it is about: the one read, written, taken out."""
        if self.call(operation) == "cas" and self.model.make is None:
            return self._pair(operation)[1]
        return self.answer(operation) if self.call(operation) in ANSWERING else self.given(operation)

    def _pair(self, operation: Operation) -> list[str]:
        """What a compare-and-set looks for, and what it puts there."""
        return ["nil" if member is None else json_text(member) for member in json.loads(self.given(operation))]

    def name(self, operation: Operation) -> str:
        """``c1's write of 3``."""
        return f"{self.who(operation)}'s {self.call(operation)} of {self.value(operation)}"

    def does(self, operation: Operation, past: bool = False) -> str:
        """``writes 3 to x``; past: ``wrote 3 to x``."""
        f, place, outcome = self.call(operation), self.place(operation), self.operations.outcome[operation]
        if f == "cas" and self.model.make is None:
            old, new = self._pair(operation)
            if outcome == Outcome.FAIL:
                return f"{'did' if past else 'does'} not find {old} in {place}"
            return f"{'replaced' if past else 'replaces'} {old} by {new} in {place}"
        if f in VERBS:
            present, ago, where = VERBS[f]
            silent = f in ANSWERING and outcome != Outcome.OK
            return f"{ago if past else present}{'' if silent else f' {self.value(operation)}'} {where} {place}"
        if f == "contains" and outcome == Outcome.OK:
            found = ("found" if past else "finds") if self.answer(operation) == "true" else None
            return f"{found or ('did not find' if past else 'does not find')} {self.given(operation)} in {place}"
        argument = "" if self.given(operation) == "nil" else self.given(operation)
        answer = f", answered {self.answer(operation)}" if self.answer(operation) not in ("nil", argument) else ""
        return f"{'called' if past else 'calls'} {f}({argument}) on {place}{answer}"

    def brief(self, operation: Operation) -> str:
        """For a picture: ``write 3``, ``read → 3``, ``cas 1 2``."""
        f, answering = self.call(operation), self.call(operation) in ANSWERING
        if self.operations.outcome[operation] != Outcome.OK:
            failed = self.operations.outcome[operation] == Outcome.FAIL
            return f"{f}{'' if answering else f' {self.given(operation)}'}{' failed' if failed else ' ?'}"
        given, answer = self.given(operation), self.answer(operation)
        return f"{f} → {answer}" if answering else f"{f} {given}" + ("" if answer in ("nil", given) else f" → {answer}")

    def did(self, operation: Operation) -> str:
        """``c1 wrote 3 to x``."""
        return f"{self.who(operation)} {self.does(operation, past=True)}"

    def facts(self, operation: Operation) -> dict[str, object]:
        """Of the operation that breaks a rule, its key and client."""
        return {"key": self.keys[1][int(self.keys[0][operation])], "client": self.client(operation)}

    def unwritten(self, read: Operation, anomaly: str = "") -> Violation:
        """A read of a value that nobody had written by then: no one ever did, or only later, or the write failed.

        anomaly: its name in another model.
        """
        operations, (key, _) = self.operations, self.keys
        invoked, returned = operations.invoked, operations.returned
        assert invoked is not None and returned is not None, "values were read"
        same = invoked.present & (invoked.values == returned.values[read]) & (key == key[read])
        writes = np.flatnonzero(same & returned.present[read])
        failed = writes[operations.outcome[writes] == Outcome.FAIL]
        others, ties, name = [*failed[:1], *writes][:1], list[Tie](), "unwritten-value"
        if len(failed):
            text = f"although {self.name(failed[0])} had been answered as failed"
            ties = [(failed[0], read, READS_FROM)]
        elif others:
            text, name = f"but {self.who(others[0])} wrote it only later", "read-before-write"
            ties = [(read, others[0], BEFORE)]
        else:
            text = "but no recorded operation wrote it"
        return self.violation(anomaly or name, f"{self.did(read)}, {text}.", read, others, ties, self.facts(read))

    def violation(
        self,
        anomaly: str,
        summary: str,
        culprit: Operation,
        others: Iterable[Operation],
        ties: Iterable[Tie],
        facts: Mapping[str, Any],
    ) -> Violation:
        """A violation by the few operations that show it: the culprit last, the others before it in real time.

        What had ended when the culprit did stands at its completion, what was still open at its invocation; so does a
        write that was read before it was answered.
        """
        start, end = self.operations.start, self.operations.end
        over = end[culprit]
        shown = {int(o): bool(end[o] <= over) and end[o] != NEVER for o in (*others, culprit)}
        tied = [(int(one), int(other), reason) for one, other, reason in ties]
        for write, read, reason in tied:
            if reason.code is Link.READS_FROM and write != culprit and start[write] <= end[read] < end[write]:
                shown[write] = False
        rows = {o: self.row(o, ended) for o, ended in shown.items()}
        ordered = sorted(rows, key=lambda o: (o == culprit, int(end[o] if shown[o] else start[o]), rows[o]))
        place, edges = {o: at for at, o in enumerate(ordered)}, []
        for one, other, reason in tied:
            if reason.code is Link.REAL_TIME and place[one] > place[other]:
                edges.append((rows[other], rows[one], BEFORE_REVERSED))
            else:
                edges.append((rows[one], rows[other], reason))
        events = [(rows[o], self._event(o, over)) for o in ordered]
        return witness.violation(self.execution, anomaly, summary, events, facts=facts, ties=edges)

    def _event(self, operation: int, moment: int) -> str:
        """What an operation did, and how far it was at a moment."""
        outcome, start, end = (
            c[operation] for c in (self.operations.outcome, self.operations.start, self.operations.end)
        )
        if outcome == Outcome.OK:
            return self.does(operation) + ("" if end <= moment else " (still open)" if start <= moment else " (later)")
        return f"{self.does(operation)} ({'answered: failed' if outcome == Outcome.FAIL else 'never answered'})"


def _text(column: Column | None, at: Operation) -> str:
    value = None if column is None else column.at(int(at))
    return "nil" if value is None or value == "null" else str(value)


def either(texts: list[str]) -> str:
    """``1, 2 or 3``; of many the first."""
    texts = list(dict.fromkeys(texts))
    return listed(texts, "or") if len(texts) <= 4 else f"{', '.join(texts[:3])} or one of {len(texts) - 3} others"


def history_of(execution: Execution) -> History:
    """The operations with their model: asked for, declared, or inferred. Ask through `execution.derive`.

    Raises
    ------
    TracekitError: TK302 for a model that does not exist, TK306 for a file that gives none, where the caller asked.
    """
    declared = execution.trace.run.model
    try:
        return History(execution, choose(execution.operations, execution.options.model, declared), None)
    except TracekitError as error:
        if execution.options.model:
            raise
        why = f"the run declares the model {declared}: {error.summary}"
        return History(execution, None, Statement(Why.UNSUPPORTED, why))


def transactional(execution: Execution) -> bool:
    """Whether `tracekit.isolation` judges the operations: a model says so, or they have steps and no object's model."""
    model, f = MODELS.get(execution.model_name or "kv"), execution.trace.get("f")
    has_steps = isinstance(execution.trace.columns.get("txn"), ListColumn) or (
        f is not None
        and f.texts is not None
        and f.code("txn") >= 0
        and "txn" in recorded_functions(execution.operations)
    )
    fits = model in TRANSACTIONS or (has_steps and model is not None and model.make is None)
    return fits and len(execution.operations) > 0

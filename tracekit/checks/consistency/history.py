"""Describes client operations in words, and builds witnesses from them.

An operation is always identified by its index in ``execution.operations``.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from tracekit.base.arrays import Bool, Int32, Int64, inverse_permutation, order_by
from tracekit.base.immutable import immutable
from tracekit.base.statements import Link, Statement, Why
from tracekit.base.words import listed
from tracekit.checks.rules import witness
from tracekit.checks.rules.fields import has_text
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.history.canonical import json_text
from tracekit.history.models import MODELS, Actions, Choice, Model, actions_of, choose, parse_model
from tracekit.history.models.choice import Chosen
from tracekit.history.models.transactions import TRANSACTIONS
from tracekit.history.operations import BEGINNING, NEVER, Operations, Outcome, out_of_turn
from tracekit.history.sessions import READS
from tracekit.results import Violation
from tracekit.trace.columns import Column, ListColumn
lazy from tracekit.order.physical_clocks.clock_sources import Ordering, name_orderings

Operation = int | np.integer[Any]

Tie = tuple[Operation, Operation, Statement]
"""Two operations, and why the first precedes the second. The reason is displayed next to the
second."""

BEFORE = Statement(
    Link.REAL_TIME, "started after the other finished", tie="started after {} finished"
)
BEFORE_REVERSED = Statement(
    Link.REAL_TIME,
    "finished before the other started",
    tie="finished before {} started",
    is_reversed=True,
)
READS_FROM = Statement(Link.READS_FROM, "read-from")
"""The reasons why one operation precedes another."""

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
"""For each call: its verb in the present and past tense, and the preposition before the object."""

LATER = " (later)"
"""Marks a step that began after the culprit had ended."""

GIVE_SKEW = "--skew DURATION, if you know the maximum clock skew"
"""What to try when nothing bounds the difference between the clients' clocks."""

DESCRIBED_BY_RESULT = frozenset({"read", "dequeue", "pop", "poll", "peek", "drain", "generate"})
"""Calls that are described by their result. All others are described by their argument."""
STORES_NOTHING = DESCRIBED_BY_RESULT | {"contains", "remove", "ack", "delete", "exists", "getdel"}
"""Calls that do not put their argument into their object."""


@immutable
class History:
    """The operations of an execution, with the model that gives them meaning.

    Attributes
    ----------
    choice: the model. If it is None, the operations are read as those of registers.
    undeclared: why the model that the run declares cannot be used, if it cannot.
    """

    execution: Execution
    choice: Choice | None
    undeclared: Statement | None

    @property
    def operations(self) -> Operations:
        """The clients' invocations and responses."""
        return self.execution.operations

    @property
    def skew(self) -> int | None:
        """How far the clocks that order the operations may differ, in ns; None if unbounded."""
        return self.operations.real_time.skew_ns

    def row(self, operation: Operation, completed: bool = False) -> int:
        """The row of the invocation or of the completion.

        If that one is missing, the row of the other.
        """
        invoke = int(self.operations.invoke[operation])
        completion = int(self.operations.completion[operation])
        return completion if completion >= 0 and (completed or invoke < 0) else invoke

    def event(self, operation: Operation, completed: bool = False) -> str:
        """The name of the invocation or of the completion, such as ``c1:0``."""
        return self.execution.trace.event(self.row(operation, completed))

    def events(self, operations: Int64) -> list[str]:
        """Does what `event` does, for many operations."""
        trace = self.execution.trace
        rows = self.operations.row[operations]
        places = zip(trace.process[rows].tolist(), trace.run_seq[rows].tolist(), strict=True)
        return [f"{trace.processes[process]}:{seq}" for process, seq in places]

    def client(self, operation: Operation) -> str:
        """The name of the client."""
        return self.execution.trace.processes[int(self.operations.process[operation])]

    def who(self, operation: Operation) -> str:
        """The client's name in a sentence.

        Jepsen numbers its clients, and "11 read 2" would be confusing.
        """
        name = self.client(operation)
        return f"process {name}" if name.isdecimal() else name

    @cached_property
    def model(self) -> Model:
        """The model that names the calls and defines what they do."""
        return self.choice.model if self.choice else MODELS["kv"]

    @property
    def choice_or_default(self) -> Choice:
        """The chosen model, or else that of registers."""
        return self.choice or parse_model("kv")

    @property
    def starts_empty(self) -> bool:
        """Whether the model gives the objects no initial value that a read could return."""
        return self.choice_or_default.initial in (None, "null", self.model.empty)

    @property
    def only_read(self) -> bool:
        """Whether the history has only reads and the user named no model."""
        named = self.choice is not None and self.choice.origin is not Chosen.INFERRED
        return not named and self.execution.derive(_operations_of_run).functions <= READS

    @cached_property
    def actions(self) -> Actions:
        """What each operation does under the model."""
        return actions_of(self.operations, self.choice_or_default)

    @cached_property
    def keys(self) -> tuple[NDArray[np.int64], list[str | int | None]]:
        """Like `Operations.keys`, but the history is one object if the model is not `keyed`."""
        if self.model.by_answer and self.operations.returned is not None:
            return replace(self.operations, key=self.operations.returned).keys
        if self.model.make is not None and not self.model.keyed:
            return np.zeros(len(self.operations), np.int64), [None]
        return self.operations.keys

    def object_name(self, operation: Operation) -> str:
        """The object that an operation acts on: ``x``, ``key 5`` or ``the register``."""
        key = int(self.keys[0][operation])
        name = None if self.model.by_answer else self.keys[1][key]
        if name is None:
            return self._kind
        return name if isinstance(name, str) else self.key_name(key)

    def key_name(self, key: int) -> str:
        """The name of an object: ``key x``, or ``the queue`` if it has no key."""
        name = self.keys[1][key]
        return self._kind if name is None else f"key {name}"

    @property
    def _kind(self) -> str:
        """The kind of object, such as ``the priority queue``."""
        kind = "register" if self.model.make is None else self.model.name.rpartition(":")[2]
        return f"the {kind.replace('-', ' ')}"

    def given(self, operation: Operation) -> str:
        """The argument: ``3``, ``"x"`` or ``nil``.

        Without an invocation, it is taken from the completion.
        """
        given = _text(self.operations.invoked, operation)
        unseen = self.operations.invoke[operation] < 0 and given == "nil"
        return _text(self.operations.returned, operation) if unseen else given

    def answer(self, operation: Operation) -> str:
        """The result: ``3``, ``"x"`` or ``nil``."""
        return _text(self.operations.returned, operation)

    def call(self, operation: Operation) -> str:
        """The model's name for the call, such as ``read``."""
        called = _text(self.operations.f, operation)
        return self.model.canonical(called) or called

    def spelled(self, operation: Operation) -> str:
        """The user's own name for the call, such as ``INCR``."""
        called = _text(self.operations.f, operation)
        return self.execution.spellings.get(called, called)

    def value(self, operation: Operation) -> str:
        """The value that the operation read, wrote or removed."""
        if self.call(operation) == "cas" and self.model.make is None:
            return self._pair(operation)[1]
        if self.call(operation) in DESCRIBED_BY_RESULT:
            return self.answer(operation)
        return self.given(operation)

    def _pair(self, operation: Operation) -> list[str]:
        """The expected and the new value of a compare-and-set."""
        given = self.given(operation)
        pair = json.loads(given) if given.startswith("[") else []
        if len(pair) != 2:
            return ["?", "?"]
        return ["nil" if member is None else json_text(member) for member in pair]

    def name(self, operation: Operation) -> str:
        """A noun phrase, such as ``c1's write of 3``."""
        return f"{self.who(operation)}'s {self.spelled(operation)} of {self.value(operation)}"

    def does(self, operation: Operation, past: bool = False) -> str:
        """A verb phrase, such as ``writes 3 to x`` or ``wrote 3 to x``."""

        def verb(present_form: str, past_form: str) -> str:
            return past_form if past else present_form

        f = self.call(operation)
        target = self.object_name(operation)
        outcome = int(self.operations.outcome[operation])  # NumPy is slow to compare with an enum.

        if f == "cas" and self.model.make is None:
            old, new = self._pair(operation)
            if outcome == Outcome.FAIL or self.answer(operation) in ("false", "0"):
                return f"{verb('does', 'did')} not find {old} in {target}"
            return f"{verb('replaces', 'replaced')} {old} with {new} in {target}"

        if f == "write" and outcome == Outcome.OK and self.actions.writes_return_old:
            old, new = self.answer(operation), self.given(operation)
            return f"{verb('replaces', 'replaced')} {old} with {new} in {target}"

        if f in VERBS:
            present_form, past_form, preposition = VERBS[f]
            action = verb(present_form, past_form)
            if f in DESCRIBED_BY_RESULT and outcome != Outcome.OK:
                return f"{action} {preposition} {target}"
            return f"{action} {self.value(operation)} {preposition} {target}"

        given = self.given(operation)
        response = self.answer(operation)
        if f == "contains" and outcome == Outcome.OK:
            if response == "true":
                return f"{verb('finds', 'found')} {given} in {target}"
            return f"{verb('does', 'did')} not find {given} in {target}"

        argument = "" if given == "nil" else given
        call = f"{verb('calls', 'called')} {self.spelled(operation)}({argument}) on {target}"
        is_echo = response == argument and f not in ("increment", "decrement")
        if is_echo or response == "nil":
            return call
        return f"{call} and {verb('gets', 'got')} {response}"

    def brief(self, operation: Operation) -> str:
        """A short label for a picture: ``write 3``, ``read → 3`` or ``cas 1 2``."""
        f = self.call(operation)
        given = self.given(operation)
        answer = self.answer(operation)
        answering = f in DESCRIBED_BY_RESULT
        has_argument = not answering and (given != "nil" or f in VERBS)
        call = self.spelled(operation) + (f" {given}" if has_argument else "")
        if self.operations.outcome[operation] != Outcome.OK:
            if self.operations.outcome[operation] == Outcome.FAIL:
                return f"{call} failed"
            return f"{call} ?"
        return f"{call} → {answer}" if answering or answer not in ("nil", given) else call

    def did(self, operation: Operation) -> str:
        """A clause, such as ``c1 wrote 3 to x``."""
        return f"{self.who(operation)} {self.does(operation, past=True)}"

    def orderings(self, earlier: ArrayLike, later: ArrayLike, over_ns: int = 0) -> list[Ordering]:
        """The `ORDERINGS` of a violation that needs some operations to end before others start."""
        operations = self.operations
        earlier, later = np.atleast_1d(earlier, later)
        gaps = operations.start[later] - operations.end[earlier] - over_ns - (self.skew or 0)
        rows = operations.completion[earlier], operations.row[later]
        return name_orderings(self.execution.trace, *rows, gaps)

    def facts(self, operation: Operation) -> dict[str, object]:
        """The key and the client of the operation that violates a rule."""
        return {"key": self.keys[1][int(self.keys[0][operation])], "client": self.client(operation)}

    def unwritten(self, read: Operation, anomaly: str = "") -> Violation:
        """The violation for a read of a value that no earlier, successful write explains.

        anomaly: the name to report, if the model has its own.
        """
        failed, later = self._find_writes_of_value(read)
        name = "unwritten-value"
        shown: list[Operation] = []
        ties: list[Tie] = []
        if len(failed):
            clause = f"although {self.name(failed[0])} had failed"
            shown = [failed[0]]
            if len(failed) == 1:  # Of several, any may be the source.
                ties = [(failed[0], read, READS_FROM)]
        elif len(later):
            name = "read-before-write"
            clause = f"but {self.who(later[0])} did not write it until later"
            shown = [later[0]]
            ties = [(read, later[0], BEFORE)]
        else:
            clause = "but no recorded operation wrote it"
        summary = f"{self.did(read)}, {clause}."
        return self.violation(anomaly or name, summary, read, shown, ties, self.facts(read))

    def _find_writes_of_value(self, read: Operation) -> tuple[Int64, Int64]:
        """Returns the failed writes that a read may have seen, and the other writes of its value."""
        operations = self.operations
        key, _ = self.keys
        invoked = operations.invoked
        returned = operations.returned
        assert invoked is not None and returned is not None, "values were read"

        has_value = invoked.filled & (invoked.array == returned.array[read])
        matches = has_value & (key == key[read]) & returned.filled[read]
        writes = np.flatnonzero(matches & self._stores_argument())
        writes = writes[writes != read]

        has_failed = operations.outcome[writes] == Outcome.FAIL
        failed = writes[has_failed]
        if self.skew is not None:
            # A write that began after the read had ended cannot be what the read saw.
            failed = failed[operations.start[failed] <= int(operations.end[read]) + self.skew]
        return failed, writes[~has_failed]

    def _stores_argument(self) -> NDArray[np.bool_]:
        """Which operations put their argument into their object.

        Some logs give a read its result as an argument.
        """

        def stores(name: str) -> bool:
            return (self.model.canonical(name) or name) not in STORES_NOTHING

        return has_text(self.operations.f, len(self.operations), stores)

    def violation(
        self,
        anomaly: str,
        summary: str,
        culprit: Operation,
        others: Iterable[Operation],
        ties: Iterable[Tie],
        facts: Mapping[str, Any],
    ) -> Violation:
        """Builds a violation from the few operations that prove it.

        They are in real-time order, with the culprit last.

        An operation that ended no later than the culprit is shown at its completion. One that was
        still open is shown at its invocation, and so is a write that was read before it completed.
        """
        start = self.operations.start
        end = self.operations.end
        culprit_end = end[culprit]
        tied = [(int(one), int(other), reason) for one, other, reason in ties]

        shows_end = {}
        for operation in (*others, culprit):
            shows_end[int(operation)] = (
                bool(end[operation] <= culprit_end) and end[operation] != NEVER
            )
        for write, read, reason in tied:
            if reason.code is not Link.READS_FROM or write == culprit:
                continue
            if start[write] <= end[read] < end[write]:
                shows_end[write] = False
        rows = {operation: self.row(operation, ended) for operation, ended in shows_end.items()}

        def sort_key(operation: int) -> tuple[bool, int, int]:
            time = end[operation] if shows_end[operation] else start[operation]
            return operation == culprit, int(time), rows[operation]

        ordered = sorted(rows, key=sort_key)
        position = {operation: at for at, operation in enumerate(ordered)}
        edges = []
        for one, other, reason in tied:
            if reason.code is Link.REAL_TIME and position[one] > position[other]:
                edges.append((rows[other], rows[one], BEFORE_REVERSED))
            else:
                edges.append((rows[one], rows[other], reason))
        events = [(rows[operation], self._event(operation, culprit_end)) for operation in ordered]
        return witness.violation(self.execution, anomaly, summary, events, facts=facts, ties=edges)

    def _event(self, operation: int, time: int) -> str:
        """Describes an operation and its state at the given time."""
        outcome, start, end = (
            c[operation]
            for c in (self.operations.outcome, self.operations.start, self.operations.end)
        )
        if outcome == Outcome.OK:
            if end <= time:
                return self.does(operation)
            return self.does(operation) + (" (still pending)" if start <= time else LATER)
        return f"{self.does(operation)} ({'failed' if outcome == Outcome.FAIL else 'no response'})"


def _text(column: Column | None, at: Operation) -> str:
    value = None if column is None else column.at(int(at))
    return "nil" if value is None or value == "null" else str(value)


def contradiction(clauses: Sequence[str], why: str) -> str:
    """Two sentences: the clauses, which may contain "and", then why they cannot all be true."""
    if len(clauses) > 1:
        facts = f"{', '.join(clauses[:-1])}, and {clauses[-1]}"
    else:
        facts = "".join(clauses)
    return f"{facts}. {why[0].upper()}{why[1:]}."


def either(texts: list[str]) -> str:
    """Lists alternatives, such as ``1, 2 or 3``, and abbreviates a long list."""
    texts = list(dict.fromkeys(texts))
    if len(texts) <= 4:
        return listed(texts, "or")
    return f"{', '.join(texts[:3])} or one of {len(texts) - 3} others"


def history_of(execution: Execution) -> History:
    """The operations with their model, which is requested, declared or inferred.

    Use it through `execution.derive`.

    Raises
    ------
    TracekitError: TK302 if the requested model does not exist, TK306 if the requested file defines
        none.
    """
    declared = execution.trace.run.model
    try:
        choice = choose(execution.derive(_operations_of_run), execution.options.model, declared)
    except TracekitError as error:
        if execution.options.model:
            raise
        why = f"the run declares the model {declared}, but {error.summary}"
        return History(execution, None, Statement(Why.UNSUPPORTED, why))
    if (
        choice is not None
        and choice.origin is Chosen.DECLARED
        and execution.trace.run.model_inferred
    ):
        choice = replace(choice, origin=Chosen.BY_READER)
    return History(execution, choice, None)


def _operations_of_run(execution: Execution) -> Operations:
    """The operations from which the model is inferred. All parts of a large run use the same."""
    trace = execution.trace
    if trace.outline is None:
        return execution.operations
    return Execution(trace.whole, execution.options).operations


def transactional(execution: Execution) -> bool:
    """Whether the operations are transactions, which `tracekit.checks.isolation` judges.

    They are if the model says so, or if they have micro-operations and the model is not that of
    another object.
    """
    model = MODELS.get(execution.model_name or "kv")
    f = execution.trace.get("f")
    has_steps = isinstance(execution.trace.columns.get("txn"), ListColumn) or (
        f is not None
        and f.texts is not None
        and f.code("txn") >= 0
        and "txn" in execution.operations.functions
    )
    fits = any(model is one for one in TRANSACTIONS) or (
        has_steps and model is not None and model.make is None
    )
    return fits and len(execution.operations) > 0


def converging(execution: Execution) -> bool:
    """Whether the recording or the workload says that a set or counter only has to converge."""
    if execution.workload:
        return execution.workload.promises == "consistency.durability"
    f = execution.trace.get("f")
    is_broadcast = f is not None and f.texts is not None and f.code("broadcast") >= 0
    if "final?" not in execution.trace and not is_broadcast:
        return False
    choice = execution.derive(history_of).choice
    return choice is not None and choice.model.name in ("set", "counter")


def unordered_calls(execution: Execution) -> Bool:
    """Operations that, by the clock, did not begin after their client's earlier ones ended.

    Use `execution.derive`.
    """
    return out_of_turn(execution.trace, execution.operations, -1)


def rank_times(
    history: History, operation: Int32 | Int64, start: Int64, end: Int64
) -> tuple[Int64, Int64]:
    """Ranks the starts and ends of some operations by time, sequence number and row."""
    operations = history.operations
    row = np.concatenate([operations.invoke[operation], operations.completion[operation]])
    order = order_by(np.concatenate([start, end]), history.execution.trace.seq[row], row)
    rank = inverse_permutation(order)
    start_rank = np.where(start == BEGINNING, BEGINNING, rank[: len(start)])
    end_rank = np.where(end == NEVER, NEVER, rank[len(start) :])
    return start_rank, end_rank

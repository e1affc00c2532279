"""Adds the updates that prove a violation to its witness, whichever method found it.

A method may start from a state that sums up earlier updates, and it never sees failed ones. A
reader needs both: the update that a response lacks, or the failed one whose value it has. Every
added sentence is a fact of the history.
"""

import json
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, factorize, order_by
from tracekit.base.immutable import immutable_value
from tracekit.base.words import count, listed_few
from tracekit.checks.consistency.history import BEFORE, READS_FROM, History, Tie
from tracekit.checks.rules.fields import has_text
from tracekit.checks.rules.witness import operation_at
from tracekit.history.canonical import json_text
from tracekit.history.models import ABSENT, ANY
from tracekit.history.models.values import coded
from tracekit.history.operations import BEGINNING, NEVER, Outcome
from tracekit.results import Violation

MAX_ADDED = 3
"""How many updates of one sort a witness gains."""

INSERTS = ("add", "append", "enqueue", "push", "insert")
REMOVALS = ("dequeue", "pop", "poll")
COUNTS = ("add", "increment", "decrement")


@immutable_value
class _Evidence:
    """Some operations, and what they show.

    `replaces` says that the sentence is a better summary than the method's. `sources` are those of
    the operations whose value the response can have got from nowhere else.
    """

    operations: tuple[int, ...] = ()
    sentence: str = ""
    replaces: bool = False
    sources: tuple[int, ...] = ()


def with_evidence(history: History, violation: Violation, by_real_time: bool) -> Violation:
    """The violation with the updates that its last response contradicts. O(m).

    by_real_time: whether the rule is that a response must reflect the updates acknowledged before
        its call.
    """
    events = {operation_at(history.execution, event.event): event for event in violation.events}
    if -1 in events or len(events) < len(violation.events) or not events:
        return violation
    culprit = list(events)[-1]
    response = _Response(history, culprit)
    failed = response.failed_sources(by_real_time)
    if not events.keys().isdisjoint(failed.operations):
        return violation
    missed = _Evidence()
    if by_real_time and not failed.operations:
        missed = response.missed_updates(list(events))
    evidence = failed if failed.operations else missed
    if not evidence.operations and not evidence.sentence:
        return violation

    added = [operation for operation in evidence.operations if operation not in events]
    ties: list[Tie] = [(one, culprit, READS_FROM) for one in failed.sources]
    ties += [
        (one, culprit, BEFORE)
        for one in missed.operations
        if one in added and response.finished_before[one]
    ]
    rebuilt = history.violation(violation.anomaly, "", culprit, [*events, *added], ties, {})
    if evidence.replaces:
        summary = evidence.sentence
    else:
        summary = f"{violation.summary} {evidence.sentence}".strip()
    steps = []
    for event in rebuilt.events:
        operation = operation_at(history.execution, event.event)
        if operation in failed.operations and history.call(operation) == "cas":
            # Its usual description says only that it missed the old value.
            attempt = (
                f"tries to set {history.object_name(operation)} to {history.value(operation)} with "
                "cas (failed)"
            )
            steps.append(replace(event, text=attempt))
        else:
            steps.append(events.get(operation, event))
    edges = (*rebuilt.edges, *violation.edges)
    picture = _with_failed_bars(history, violation.moment, failed.operations)
    return replace(violation, summary=summary, events=tuple(steps), edges=edges, moment=picture)


def _with_failed_bars(
    history: History, picture: Mapping[str, Any] | None, failed: tuple[int, ...]
) -> Mapping[str, Any] | None:
    """Adds failed operations to a picture of operations. They have no linearization point."""
    if picture is None or picture["picture"] != "operations" or not failed:
        return picture
    bars = list(picture["operations"])
    for operation in failed:
        start = int(history.operations.start[operation])
        end = int(history.operations.end[operation])
        bar = {
            "client": history.client(operation),
            "text": history.brief(operation),
            "event": history.event(operation, completed=True),
            "start": None if start == BEGINNING else start,
            "end": None if end == NEVER else end,
        }
        bars.append({**bar, "skipped": 0, "point": None, "wrong": False})
    bars.sort(key=lambda bar: BEGINNING if bar["start"] is None else bar["start"])
    return {**picture, "operations": bars, "total": picture["total"] + len(failed)}


class _Response:
    """The response that breaks a rule, and the other operations on its object.

    Attributes
    ----------
    given, returned: for each operation, the code of the value that it tries to store, and of its
        result.
    begun: the other operations on the object that may have begun before the response.
    finished_before: the operations on the object that succeeded before the culprit's call.
    """

    def __init__(self, history: History, culprit: int) -> None:
        self.history = history
        self.culprit = culprit
        self.call = history.call(culprit)
        operations = history.operations
        actions = history.actions
        self.given, self.returned, self.values = coded(operations)
        if actions.given is not None:  # These codes also cover the new value of a compare-and-set.
            self.given = actions.given
        self.failed = operations.outcome == Outcome.FAIL
        others = history.keys[0] == history.keys[0][culprit]
        others[culprit] = False
        self.begun = others
        if history.skew is None:
            earlier = (operations.process == operations.process[culprit]) & (
                operations.row < operations.row[culprit]
            )
        else:
            earlier = operations.end < int(operations.start[culprit]) - history.skew
            self.begun = others & (
                operations.start <= min(int(operations.end[culprit]) + history.skew, NEVER)
            )
        self.finished_before: Bool = (
            others & earlier & (operations.outcome == Outcome.OK) & ~operations.doubtful
        )

    def _are(self, *calls: str) -> Bool:
        f = self.history.operations.f
        return has_text(
            f, len(self.given), lambda name: self.history.model.canonical(name) in calls
        )

    def _in_order(self, chosen: Bool) -> Int64:
        operations = np.flatnonzero(chosen)
        return operations[order_by(self.history.operations.start[operations])]

    def _stored(self, chosen: Bool) -> list[tuple[int, str]]:
        """Some operations in order of their starts, each with the value that it tries to store."""
        operations = self._in_order(chosen)
        codes, code_index = factorize(self.given[operations])
        texts = [
            self.history.actions.values.text(code) if self._is_register else self.values.text(code)
            for code in codes.tolist()
        ]
        return list(
            zip(operations.tolist(), (texts[index] for index in code_index.tolist()), strict=True)
        )

    @property
    def _is_register(self) -> bool:
        return self.history.actions.calls is None

    @cached_property
    def _result(self) -> object:
        return self.values.value(int(self.returned[self.culprit]))

    @cached_property
    def _members(self) -> list[str]:
        """The values that the response shows to be in a container."""
        code = int(self.returned[self.culprit])
        if self.call in ("read", "drain") and isinstance(self._result, tuple):
            return self.values.members(code)
        if self.call == "contains":
            return [self.history.given(self.culprit)] if self._result is True else []
        if self.call in (*REMOVALS, "peek") and code != ABSENT:
            return [self.values.text(code)]
        return []

    # Values that come from failed operations

    def failed_sources(self, by_real_time: bool) -> _Evidence:
        """The failed updates that explain the response.

        Only real time rules out an earlier write of the same value.
        """
        if not (self.failed & self.begun).any():
            return _Evidence()
        if self._is_register:
            return self._failed_write(by_real_time) or self._failed_piece() or _Evidence()
        if self.history.model.name == "counter":
            return self._failed_amount()
        if self.history.model.name == "multi-register":
            return self._failed_field()
        stored = self._stored(self._are(*INSERTS) & self.begun)
        unexplained = set(self._members) - {value for one, value in stored if not self.failed[one]}
        return self._blame([(one, value) for one, value in stored if value in unexplained])

    def _blame(self, attempts: list[tuple[int, str]]) -> _Evidence:
        """Names the values whose last attempt failed.

        attempts: all operations that may have stored some values, in order, each with its value.
        """
        last = {value: one for one, value in attempts}
        failed = [(value, one) for value, one in last.items() if self.failed[one]]
        if not failed:
            return _Evidence()
        value, operation = failed[0]
        attempt = f"{self.history.who(operation)}'s {self.history.spelled(operation)}"
        if len(failed) > 1:
            more = f" The same goes for {count(len(failed) - 1, 'more value')}."
        else:
            more = ""
        sentence = f"The last attempt to store {value} was {attempt}, which failed.{more}"

        shown = failed[:MAX_ADDED]
        times_tried = Counter(value for _, value in attempts)
        sources: tuple[int, ...] = ()
        if self.history.starts_empty:  # Otherwise the initial value may be a candidate too.
            sources = tuple(one for value, one in shown if times_tried[value] == 1)
        return _Evidence(tuple(one for _, one in shown), sentence, sources=sources)

    def _failed_write(self, by_real_time: bool) -> _Evidence | None:
        actions = self.history.actions
        expected = int(actions.equals[actions.operation == self.culprit].max(initial=ANY))
        attempts = self._in_order(self.begun & (self.given == expected) & (expected > ABSENT))
        possible_sources = attempts[-1:] if by_real_time else attempts
        if not len(attempts) or not self.failed[possible_sources].all():
            return None
        value = actions.values.text(expected)
        # Two attempts are enough to show that neither is the only candidate.
        return self._blame([(one, value) for one in attempts[-2:].tolist()])

    def _failed_piece(self) -> _Evidence | None:
        """The failed appends whose strings a read has, and which no other update stores."""
        appends = self._are("append") & self.begun
        text = self._result
        if self.call != "read" or not isinstance(text, str) or not (appends & self.failed).any():
            return None
        other_updates = self._are("append", "write") & self.begun & ~self.failed
        stored_by_others = "\n".join(value for _, value in self._stored(other_updates))
        read = json_text(text)
        attempts = []
        for operation, value in self._stored(appends & self.failed):
            unquoted = value[1:-1]
            if unquoted in read and unquoted not in stored_by_others:
                attempts.append((operation, value))
        return self._blame(attempts)

    def _failed_field(self) -> _Evidence:
        attempts = [
            (one, f"{value} in {name}")
            for one, (name, value) in self._fields_written(self.begun)
            if (name, value) in self._fields
        ]
        return self._blame(attempts)

    def _failed_amount(self) -> _Evidence:
        """A failed update by exactly the amount that the acknowledged ones leave unexplained."""
        if (
            self.call != "read"
            or type(self._result) is not int
            or self.history.choice_or_default.filled
        ):
            return _Evidence()
        excess = self._result - int(self._amounts[self.finished_before].sum())
        explains_excess = (self._amounts == excess) & (excess != 0)
        fitting = self._in_order(self.failed & self.begun & explains_excess)[-1:].tolist()
        if not fitting:
            return _Evidence()
        attempt = f"{self.history.who(fitting[0])}'s {self.history.spelled(fitting[0])}"
        sentence = (
            f"{self._sum_of_updates().sentence} The result would be right with {attempt}, "
            "which failed."
        )
        return _Evidence((*fitting,), sentence.strip())

    # Updates that the response lacks

    def missed_updates(self, shown: list[int]) -> _Evidence:
        """The acknowledged updates that contradict the response.

        shown: the operations of the witness so far.
        """
        model = self.history.model.name
        if self.call == "read" and (lost := self._lost_appends()):
            return lost
        if self._is_register:
            updates = self._are("write", "cas", "append", "setnx", "delete")
        else:
            specification = self.history.choice_or_default.specification
            assert specification is not None, "the model has a step function"
            observers = ("read", "peek", "contains", *specification.observers)
            updates = ~self._are(*observers, *REMOVALS)
        if model == "counter" and self.call == "read":
            return self._sum_of_updates()
        if updates[shown[:-1]].any():
            return _Evidence()
        if model == "set":
            return self._last_changes_of_members()
        if model == "multi-register":
            return self._last_writes_of_fields()
        if self.call in (*REMOVALS, "peek") and (balance := self._unbalanced_member()):
            return balance
        return _Evidence(tuple(self._last_updates(updates)))

    def _last_updates(self, updates: Bool) -> list[int]:
        """The last updates before the call; else those that may have taken effect.

        None for a value nobody stored.
        """
        if self._is_register and not self._are("append").any():
            return []
        if not {*self._members} <= {value for _, value in self._stored(updates & self.begun)}:
            return []
        chosen = updates & self.finished_before
        if not chosen.any():
            chosen = updates & self.begun & ~self.failed
        last: list[int] = self._in_order(chosen)[-MAX_ADDED:].tolist()
        return last

    def _lost_appends(self) -> _Evidence | None:
        appends = self._are("append") & self.finished_before
        if not appends.any():
            return None
        if self._is_register:
            lost = self._lost_pieces(appends)
        elif self.history.model.name == "log":
            lost = self._lost_members(appends)
        else:
            return None
        if not lost:
            return None
        which = f"{count(len(lost), 'acknowledged append')}: {listed_few([value for _, value in lost], MAX_ADDED)}"
        rule = "A read must return every append that finished before it started."
        sentence = f"{self.history.did(self.culprit)}, which lacks {which}. {rule}"
        return _Evidence(tuple(one for one, _ in lost[:MAX_ADDED]), sentence, replaces=True)

    def _lost_members(self, inserts: Bool) -> list[tuple[int, str]]:
        left = Counter(self._members)
        lost = []
        for operation, value in self._stored(inserts):
            left[value] -= 1
            if left[value] < 0:
                lost.append((operation, value))
        return lost

    def _lost_pieces(self, appends: Bool) -> list[tuple[int, str]]:
        """The appends missing from the string, although nothing can have overwritten them."""
        operations = self.history.operations
        skew = self.history.skew
        overwrites = self._are("write", "cas", "setnx", "delete") & self.begun & ~self.failed
        if overwrites.any():
            if skew is None:
                return []
            appends = appends & (
                operations.start > min(int(operations.end[overwrites].max()) + skew, NEVER)
            )
        text = self._result or ""
        if not isinstance(text, str):
            return []
        shown = json_text(text)
        return [(one, value) for one, value in self._stored(appends) if value[1:-1] not in shown]

    def _last_changes_of_members(self) -> _Evidence:
        """The last add or remove before the call, for each member that the response gets wrong."""
        is_add = self._are("add")
        members = set(self._members)
        last = {
            value: one
            for one, value in self._stored(self._are("add", "remove") & self.finished_before)
        }
        if self.call != "read":
            asked = self.history.given(self.culprit)
            return _Evidence((last[asked],) if asked in last else ())
        pending = self._are("add", "remove") & self.begun & ~self.finished_before & ~self.failed
        unsettled = {value for _, value in self._stored(pending)}
        wrong = [
            one
            for value, one in last.items()
            if is_add[one] != (value in members) and value not in unsettled
        ]
        return _Evidence(tuple(wrong[:MAX_ADDED]))

    def _unbalanced_member(self) -> _Evidence | None:
        """The inserts of a value that a response of nil overlooks.

        The value may also be one that was taken more often than it was put in.
        """
        operations = self.history.operations
        inserts = self._are(*INSERTS)
        removals = self._are(*REMOVALS)
        code = int(self.returned[self.culprit])
        if code == ABSENT:
            took_one = (self.returned != ABSENT) | (operations.outcome != Outcome.OK)
            taken = int(np.count_nonzero(removals & self.begun & ~self.failed & took_one))
            put = self._in_order(inserts & self.finished_before)
            if len(put) <= taken:
                return None
            sentence = (
                f"{count(len(put), 'insert')} had finished, and at most {taken:,} can have been "
                "removed."
            )
            return _Evidence(tuple(put[taken:][-MAX_ADDED:].tolist()), sentence)

        put = self._in_order(inserts & self.begun & ~self.failed & (self.given == code))
        earlier = self._in_order(removals & self.finished_before & (self.returned == code))
        if not len(put) or len(earlier) < len(put):
            return None
        times = (
            f"inserted {count(len(put), 'time')} and already removed {count(len(earlier), 'time')}"
        )
        return _Evidence(
            (int(put[-1]), int(earlier[-1])), f"{self.values.text(code)} had been {times}."
        )

    # Counters and multi-registers

    @cached_property
    def _amounts(self) -> Int64:
        """What each operation adds to a counter; 0 if it is no update by an integer."""
        updates = np.flatnonzero(self._are(*COUNTS) & self.begun)
        codes, code_index = factorize(self.given[updates])
        values = [1 if code == ABSENT else self.values.value(code) for code in codes.tolist()]
        numbers = [value if type(value) is int and abs(value) < 2**40 else 0 for value in values]
        amounts = np.zeros(len(self.given), np.int64)
        amounts[updates] = np.array(numbers, np.int64)[code_index]
        return np.where(self._are("decrement"), -amounts, amounts)

    def _sum_of_updates(self) -> _Evidence:
        updates = self._in_order(self._are(*COUNTS) & self.finished_before)
        if not len(updates):
            return _Evidence(tuple(self._last_updates(self._are(*COUNTS))))
        total = int(self._amounts[updates].sum())
        sentence = (
            f"{count(len(updates), 'update')} with a sum of {total:,} had finished before the read "
            "started."
        )
        return _Evidence(tuple(updates[-MAX_ADDED:].tolist()), sentence)

    @cached_property
    def _fields(self) -> set[tuple[str, str]]:
        """The names and values that a read of a multi-register returned."""
        result = self._result
        if not isinstance(result, dict):
            return set()
        return {(name, json_text(value)) for name, value in result.items()}

    def _fields_written(self, chosen: Bool) -> list[tuple[int, tuple[str, str]]]:
        writes = [
            (one, text)
            for one, text in self._stored(self._are("write") & chosen)
            if text.startswith("{")
        ]
        return [
            (one, (name, json_text(value)))
            for one, text in writes
            for name, value in json.loads(text).items()
        ]

    def _last_writes_of_fields(self) -> _Evidence:
        """The last acknowledged write and the one read, for registers where they differ."""
        writes = self._fields_written(self.finished_before)
        read = dict(self._fields)
        last = {name: (one, value) for one, (name, value) in writes}
        stale = [name for name, (_, value) in last.items() if read.get(name, value) != value][:1]
        sources = [one for one, (name, value) in writes if name in stale and read[name] == value][
            -1:
        ]
        return _Evidence((*sources, *(last[name][0] for name in stale)))

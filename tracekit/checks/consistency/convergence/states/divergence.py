"""Tells how two replicas came to differ: by a key, its values, and its last updates.

    n1 applies add 2 (cart = [2]), then remove 2 (cart = [])
    n3 applies remove 2 (cart stays []), then add 2 (cart = [2])

At each replica, one update last changed the part that differs: the removal at n1, and the add at
n3. Those two, as both replicas applied them, are the story, however many updates came between. But
if one replica never got an update, that is the cause, and the order of the others proves nothing.
"""

from collections.abc import Sequence
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, isin, order_by
from tracekit.base.immutable import immutable
from tracekit.base.words import count
from tracekit.checks.consistency.convergence.printed_values import Value, is_collection
from tracekit.checks.consistency.convergence.states.differences import describe_difference
from tracekit.checks.consistency.convergence.states.replicas import Replicas
from tracekit.checks.consistency.convergence.states.update_names import UpdateNames
from tracekit.execution import Execution

MAX_PARSED = 50
"""The most values that are parsed to find a key that differs, or the update that changed it."""
ORDER_RULE = "Either all replicas must use one order, or the order must not matter."


@immutable
class Divergence:
    """How two states differ.

    Attributes
    ----------
    key: one key whose values differ. It is empty if the whole state is one value.
    clause: ``k8 is 256 at n1, but 247 at n3``.
    cause: sentences about the last updates, if those are recorded.
    updates, states: the steps that deliver those updates, and the two states in terms of the key.
    is_missed: whether the cause is an update that one replica never got.
    """

    key: str
    clause: str
    cause: str
    updates: list[tuple[int, str]]
    states: list[tuple[int, str]]
    is_missed: bool = False


class Divergences:
    """Explains the differences between states of one run. Get it through `execution.derive`."""

    def __init__(self, execution: Execution) -> None:
        self.replicas = replicas = execution.derive(Replicas)
        self.names = execution.derive(UpdateNames)
        codes: dict[str, int] = {}

        def code(key: str) -> int:
            return codes.setdefault(key, len(codes))

        own_key = replicas.values("replica.key", code)
        given_key = np.where(replicas.is_delivery, replicas.values("key", code), -1)
        self.key = np.where(own_key >= 0, own_key, given_key)
        self.key_names = [*codes, ""]
        self.value = replicas.values("replica.value")

    def explain(self, first: int, second: int) -> Divergence | None:
        """Returns how two states differ, or None if the trace has only their digests."""
        replicas = self.replicas
        states = (first, second)
        held = self._find_difference(*states) if replicas.has_digest[[*states]].any() else states
        if held is None:
            return None
        key = self.key_names[self.key[held[0]]]
        values = [replicas.held(at) for at in held]
        clause = describe_difference(values[0], values[1], replicas.tell_apart(*states), key)
        texts = replicas.contrast(held, as_values=True)
        subject = f"{key} = " if key else ""
        steps = [(at, f"holds {subject}{text}") for at, text in zip(states, texts, strict=True)]

        if replicas.process[first] == replicas.process[second]:
            return Divergence(key, clause, "", [], steps)
        for lagging, other in (states, states[::-1]):
            if missed := self._find_missed(lagging, other, self.key[held[0]]):
                cause = self._describe_missed(lagging, missed)
                update = (missed[0], f"applies {self._name(missed[0])}")
                return Divergence(key, clause, cause, [update], steps, is_missed=True)

        histories = [self._list_deliveries(at, self.key[held[0]]) for at in states]
        if not any(map(len, histories)):
            return Divergence(key, clause, "", [], steps)
        last = [self._find_last_change(own, values) for own in histories if len(own)]
        shown = [self._find_same_updates(own, last) for own in histories]
        cause = self._describe_cause(states, shown)
        updates = [
            self._describe_step(at, history)
            for history, some in zip(histories, shown, strict=True)
            for at in some
        ]
        return Divergence(key, clause, cause, updates, steps)

    def _find_missed(self, lagging: int, other: int, key: int) -> list[int]:
        """Returns the deliveries before the other state whose updates the lagging one lacks."""
        replicas = self.replicas
        if not self._logs_every_update[replicas.process[lagging]]:
            return []
        deliveries = replicas.deliveries
        own, theirs = (
            deliveries[(deliveries.incarnation == replicas.incarnation[at]) & (deliveries.at < at)]
            for at in (lagging, other)
        )
        is_missed = ~isin(theirs.update, own.update)
        if key >= 0:
            is_missed &= isin(self.key[theirs.at], (key, -1))

        # Later updates may only have been waiting for the first that anybody logged.
        made = np.full(int(replicas.update.max()) + 1, len(replicas.rows))
        np.minimum.at(made, deliveries.update, replicas.rows[deliveries.at])
        missed = theirs[is_missed]
        oldest_first: list[int] = missed.at[order_by(made[missed.update], missed.at)].tolist()
        return oldest_first

    @cached_property
    def _logs_every_update(self) -> Bool:
        """Shape (names,): the replicas that got no update which their logs leave out.

        Some logs have only the updates of other replicas. Then no update is logged by all, and
        each replica lacks some that all the others have.
        """
        replicas = self.replicas
        logs = replicas.shows(replicas.is_delivery)
        deliveries = replicas.deliveries
        process = replicas.process[deliveries.at]
        _, first = np.unique(combine_codes(process, deliveries.update), return_index=True)
        lacked_by = logs.sum() - np.bincount(deliveries.update[first])
        is_lacked_once = lacked_by == 1
        having = process[first][is_lacked_once[deliveries.update[first]]]
        lacks_some = logs & (np.bincount(having, minlength=len(logs)) < is_lacked_once.sum())
        if lacked_by.all() and lacks_some.sum() > 1:
            return np.zeros(len(logs), np.bool_)
        has_nameless = replicas.shows(replicas.is_delivery & (replicas.update < 0))
        return logs & ~has_nameless & ~replicas.among(replicas.gaps.late_starts)

    def _describe_missed(self, lagging: int, missed: Sequence[int]) -> str:
        replicas = self.replicas
        later = count(len(missed) - 1, "later update")
        others = f", and it lacks {later} too" if len(missed) > 1 else ""
        return (
            f"{replicas.name(lagging)} never got {self._name(missed[0])}, "
            f"which {replicas.name(missed[0])} applied{others}."
        )

    def _find_difference(self, first: int, second: int) -> tuple[int, int] | None:
        """Returns the last records of a key whose values differ, before each of two states."""
        own, other = (self._find_last_records(at) for at in (first, second))
        _, here, there = np.intersect1d(self.key[own], self.key[other], return_indices=True)
        pairs = np.column_stack([own[here], other[there]])
        unlike = pairs[self.value[pairs[:, 0]] != self.value[pairs[:, 1]]]
        for one, two in unlike[np.argsort(-unlike[:, 1])][:MAX_PARSED].tolist():
            if self.replicas.held(one) != self.replicas.held(two):
                return one, two
        return None

    def _find_last_records(self, state: int) -> Int64:
        """Returns the events that give each key's value, where no later delivery may change it."""
        replicas = self.replicas
        at = np.arange(state, replicas.incarnation[state] - 1, -1)
        at = at[replicas.is_delivery[at] | (self.value[at] >= 0)]
        may_change_any_key = (self.key[at] < 0) & (self.value[at] < 0)
        at = at[np.cumsum(may_change_any_key) == 0]
        last: Int64 = at[np.unique(self.key[at], return_index=True)[1]]
        return last[self.value[last] >= 0]

    def _list_deliveries(self, state: int, key: int) -> Int64:
        """Returns the deliveries of a key's updates that led to a state."""
        at = np.arange(self.replicas.incarnation[state], state)
        deliveries: Int64 = at[self.replicas.is_delivery[at] & (self.key[at] == key)]
        return deliveries

    def _find_last_change(self, deliveries: Int64, values: Sequence[Value]) -> int:
        """Returns the delivery that last changed the part in which two values differ."""
        recent = deliveries[-MAX_PARSED:].tolist()
        if (self.value[recent] < 0).any():
            return int(recent[-1])
        last = _keep_difference(self.replicas.held(recent[-1]), values)
        while len(recent) > 1 and _keep_difference(self.replicas.held(recent[-2]), values) == last:
            recent.pop()
        return int(recent[-1])

    def _find_same_updates(self, deliveries: Int64, examples: Sequence[int]) -> list[int]:
        """Returns the last of these deliveries for each update that an example delivers."""
        update = self.replicas.update
        same = set()
        for example in examples:
            is_same = update[deliveries] == update[example]
            if update[example] < 0:
                is_same = deliveries == example
            same.update(deliveries[is_same][-1:].tolist())
        return sorted(same)

    def _describe_cause(self, states: Sequence[int], shown: Sequence[Sequence[int]]) -> str:
        first, second = map(self.replicas.name, states)
        own, other = (self.replicas.update[list(some)].tolist() for some in shown)
        names = [" and then ".join(map(self._name, some)) for some in shown]
        if len(own) == 2 and own == other[::-1]:
            return f"{first} applied {names[0]}, and {second} the other way round. {ORDER_RULE}"
        if own == other and -1 not in own:
            return f"Both applied {names[0]}."
        clauses = [
            f"{replica} applied {name}" if name else f"{replica} records no such update"
            for replica, name in zip((first, second), names, strict=True)
        ]
        return f"{', and '.join(clauses)}."

    def _name(self, at: int) -> str:
        return self.names.describe(int(self.replicas.rows[at]))

    def _describe_step(self, at: int, deliveries: Int64) -> tuple[int, str]:
        text = f"applies {self._name(at)}"
        if self.value[at] < 0:
            return at, text
        earlier = deliveries[deliveries < at][-1:]
        verb = "stays" if (self.value[earlier] == self.value[at]).any() else "becomes"
        key = self.key_names[self.key[at]] or "its state"
        (value,) = self.replicas.contrast([at], as_values=True)
        return at, f"{text}, and {key} {verb} {value}"


def _keep_difference(value: Value, values: Sequence[Value]) -> Value:
    """Of a collection, keeps the members that only one of two values has."""
    first, second = values
    if not (is_collection(value) and is_collection(first) and is_collection(second)):
        return value
    differing = set(first) ^ set(second)
    return frozenset(differing.intersection(value)) if differing else value

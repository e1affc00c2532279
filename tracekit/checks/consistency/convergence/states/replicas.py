"""What replicas record about themselves: the updates that they deliver, and their states."""

from collections.abc import Iterator, Sequence

import numpy as np
import pyarrow as pa
lazy import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.consistency.convergence.printed_values import FLAT, Value, as_map, parse_value
from tracekit.checks.consistency.convergence.states.differences import (
    WIDTH,
    contrast,
    describe_difference,
)
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline, splitmix64
from tracekit.execution import Execution
from tracekit.trace.columns import matching

DELIVER = "replica.deliver"
STATE = "replica.state"
RESET = "replica.reset"


@immutable
class Deliveries(Facts):
    """Updates that a replica applied.

    `incarnation` is the position of the replica's start or last reset.
    """

    update: Int64
    incarnation: Int64


class Replicas(Timeline):
    """The deliveries and states of all replicas. Arrays are indexed by position.

    A state is a digest of everything, or else a value, which may be that of one key.

    Attributes
    ----------
    is_state, is_delivery: which events these are.
    incarnation: the position of the replica's start or last reset.
    update: the code of the delivered update, or -1.
    deliveries: the first delivery of each update in each incarnation.
    has_digest: which events record one.
    key: the code of the key that a state is about, or -1 for a whole state.
    spelling: a code for a state as it was written, or -1. See `meanings`.
    is_unordered: whether the lists in states are sets.
    """

    def __init__(self, execution: Execution) -> None:
        super().__init__(execution)
        self.is_state = self.named(STATE)
        self.is_delivery = self.named(DELIVER)
        positions = np.arange(len(self.rows))
        self.incarnation = np.maximum.accumulate(
            np.where(self.first | self.named(RESET), positions, 0)
        )

        self.update = self.values("replica.update")
        at = positions[self.is_delivery & (self.update >= 0)]
        deliveries = Deliveries(at, self.update[at], self.incarnation[at])
        self.deliveries = deliveries.first("incarnation", "update").by("at")

        digest = self._spellings("replica.digest")
        self.has_digest: Bool = digest >= 0
        self.key = np.full(len(positions), -1)
        self.spelling = digest
        if (self.is_state & ~self.has_digest).any():
            value = self._spellings("replica.value")
            value = np.where(value >= 0, value + digest.max() + 1, -1)
            self.key = np.where(self.has_digest, -1, self.values("replica.key"))
            self.spelling = np.where(self.has_digest, digest, value)

        # Replicas hold the same kind of state, so one line can say it for all.
        self.is_unordered = bool(self.flags("replica.unordered").any())
        self._meaning_of = np.full(int(self.spelling.max(initial=0)) + 1, -1)
        self._codes: dict[Value, int] = {}

    def _spellings(self, name: str) -> Int64:
        """Like `values`, but flat sets and maps in another order have the same code."""
        column = self.trace.get(name)
        codes = self.values(name)
        if column is None or column.texts is None:
            return codes
        return concat(_unify_orders(column.texts), -1)[codes]

    def meanings(self, at: Int64) -> Int64:
        """Codes of some states, equal for equal values.

        Each new spelling is parsed, so ask only about states that are spelled differently.
        """
        spellings = self.spelling[at]
        new = np.flatnonzero(self._meaning_of[spellings] < 0)
        _, examples = np.unique(spellings[new], return_index=True)
        for example in at[new[examples]].tolist():
            code = self._codes.setdefault(self.state(example), len(self._codes))
            self._meaning_of[self.spelling[example]] = code
        return self._meaning_of[spellings]

    def state(self, at: int) -> Value:
        """The value of the state at a position."""
        return parse_value(self.written(at), unordered=self.is_unordered)

    def written(self, at: int) -> str:
        """The state at a position, as it was recorded."""
        return str(self.value("replica.digest" if self.has_digest[at] else "replica.value", at))

    def held(self, at: int) -> Value:
        """The value that an event records, whether or not it also has a digest."""
        return parse_value(str(self.value("replica.value", at)), unordered=self.is_unordered)

    def list_values(self, states: Int64) -> Iterator[tuple[int, int, Value]]:
        """Yields what some states say about the clients' keys: the position, the key and its value.

        A whole state is a map of those keys, or else the value of the only one.
        """
        _, keys = self.execution.operations.keys
        code_of: dict[Value, int] = {}
        for code, key in enumerate(keys):
            code_of[str(key)] = code_of[f'"{key}"'] = code

        for at in states[~self.has_digest[states]].tolist():
            state = self.state(at)
            entries = as_map(state)
            if self.key[at] >= 0:
                entries = {self.key_name(at): state}
            if entries:
                yield from ((at, code_of[key], entries[key]) for key in entries if key in code_of)
            elif len(keys) == 1:
                yield at, 0, state

    def contrast(self, positions: Sequence[int], *, as_values: bool = False) -> list[str]:
        """Writes some states briefly. Of long ones, only what sets them apart is kept.

        as_values: whether to ignore their digests.
        """
        texts = [
            str(self.value("replica.value", at)) if as_values else self.written(at)
            for at in positions
        ]
        if max(map(len, texts)) <= WIDTH and not any("\n" in text for text in texts):
            return [text or '""' for text in texts]
        return contrast([parse_value(text, unordered=self.is_unordered) for text in texts])

    def steps(self, positions: Sequence[int]) -> list[tuple[int, str]]:
        """Describes some states as the steps of a finding."""
        steps = []
        for at, text in zip(positions, self.contrast(positions), strict=True):
            key = f"{self.key_name(at)} = " if self.key[at] >= 0 else ""
            steps.append(
                (at, f"is in state {text}" if self.has_digest[at] else f"holds {key}{text}")
            )
        return steps

    def key_name(self, at: int) -> str:
        """The key of the state at a position; empty for a whole state."""
        return str(self.value("replica.key", at)) if self.key[at] >= 0 else ""

    def difference(self, first: int, second: int) -> str:
        """Says how two states differ."""
        names = self.tell_apart(first, second)
        return describe_difference(
            self.state(first), self.state(second), names, self.key_name(first)
        )

    def tell_apart(self, first: int, second: int) -> tuple[str, str]:
        """Names two states by their replicas, or by their events if the replica is the same."""
        name = self.event if self.process[first] == self.process[second] else self.name
        return name(first), name(second)


def _unify_orders(texts: pa.Array) -> Int64:
    """Maps each string to the first one that lists the same members in braces.

    Most states are such strings, and parsing each of them would take ten times as long.
    """
    same = np.arange(len(texts))
    flat = np.flatnonzero(matching(texts, FLAT))
    if not len(flat):
        return same
    lists = pc.split_pattern(pc.utf8_slice_codeunits(texts.take(flat), 1, -1), ",")
    members = pc.ascii_trim_whitespace(lists.flatten()).dictionary_encode()
    member = members.indices.to_numpy()
    owner = pc.list_parent_indices(lists).to_numpy()
    drawn = splitmix64(len(members.dictionary))
    fingerprint = np.add.reduceat(drawn[member], lists.offsets.to_numpy()[:-1])

    # Braces with a repeated member are a list.
    pair = combine_codes(owner, member)
    order = order_by(pair)
    is_set = np.ones(len(flat), np.bool_)
    is_set[owner[order[1:][np.diff(pair[order]) == 0]]] = False

    sets = flat[is_set]
    _, first, alike = np.unique(fingerprint[is_set], return_index=True, return_inverse=True)
    same[sets] = sets[first[alike]]
    return same

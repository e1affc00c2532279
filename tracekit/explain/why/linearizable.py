"""Explains an operation by its position in a linearization."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np

from tracekit.base.words import count, shorten
from tracekit.checks.consistency.history import DESCRIBED_BY_RESULT
from tracekit.explain.why.explanation import MAX_MENTIONED, Phrases, Timing, sentence
from tracekit.explain.why.orders import Linearization
from tracekit.history.models import ABSENT, ANY, COMPUTED, UNANSWERED, Values
from tracekit.history.operations import Outcome
from tracekit.results import WitnessEvent

NEARBY = 8
"""How many updates on each side of an operation are compared with it."""
INSERTIONS = ("enqueue", "push", "insert")
MAX_STATE = 60
"""Longer states are shortened."""


def explain_position(
    phrases: Phrases, linearization: Linearization, operation: int
) -> tuple[tuple[str, ...], tuple[WitnessEvent, ...]]:
    """The sentences about an operation, and the part of the order that they mention."""
    position = linearization.position(operation)
    if position is None:
        return (_why_absent(phrases, operation),), ()
    story = _Story(phrases, linearization, position)
    sentences = tuple(story.sentences())
    return sentences, story.steps()


def _why_absent(phrases: Phrases, operation: int) -> str:
    noun = phrases.noun(operation)
    outcome = phrases.history.operations.outcome[operation]
    if outcome == Outcome.INFO:
        unanswered = phrases.unanswered(operation)
        return (
            f"The {noun} {unanswered}, so it need not take effect. "
            "There is an order that explains every response without it."
        )
    if outcome == Outcome.FAIL:
        return (
            f"The {noun} failed. Under this model, a failed call has no effect and says nothing "
            "about the state."
        )
    return f"Under this model, the response of this {noun} says nothing about the state."


@dataclass
class _Story:
    """The sentences about the operation at one position.

    mentioned: the positions that they name.
    """

    phrases: Phrases
    linearization: Linearization
    position: int
    mentioned: set[int] = field(default_factory=set)

    def __post_init__(self) -> None:
        self.actions = self.linearization.part.actions
        self.history = self.phrases.history
        self.operation = self._operation(self.position)
        self.this = f"the {self.phrases.noun(self.operation)}"
        self.object = self.history.object_name(self.operation)

    def sentences(self) -> Iterator[str]:
        before, after = self._updates_around(self.position)
        source = self._source(before)
        if self.phrases.is_open(self.operation):
            unanswered = self.phrases.unanswered(self.operation)
            yield f"{self.this.capitalize()} {unanswered}, so it may take effect at any time after it started."
        yield self._where(before, after, sees=source is not None and self.actions.calls is None)
        if source is not None:
            yield from self._about_source(source)
        # A register forgets what came before its last update.
        if source is None or self.actions.calls is not None:
            yield from self._reordered(
                [at for at in before if at != source], self.operation, self.this, "before"
            )
        yield from self._reordered(after, self.operation, self.this, "after")
        yield from self._readers(after)

    def steps(self) -> tuple[WitnessEvent, ...]:
        return tuple(map(self._step, sorted({*self.mentioned, self.position})))

    def _step(self, position: int) -> WitnessEvent:
        changes = (
            self.actions.effect[position] != ANY
            and self.history.call(self._operation(position)) != "drain"
        )
        is_evident = self.actions.calls is None and self.actions.effect[position] != COMPUTED
        state = self._state(position + 1) if changes and not is_evident else ""
        return self.phrases.step(
            self._operation(position), state and f"{self.object} is then {state}"
        )

    def _operation(self, position: int) -> int:
        return int(self.actions.operation[position])

    def _name(self, position: int) -> str:
        self.mentioned.add(position)
        return self.phrases.name(self._operation(position))

    def _state(self, position: int) -> str:
        """The state before a position.

        It is empty where the model keeps only a part of the state.
        """
        values = self.actions.values
        code = int(self.linearization.states[position])
        choice = self.linearization.part.history.choice_or_default
        if isinstance(values, Values):
            return "" if code in values.unseen else shorten(values.text(code), MAX_STATE)
        partial = (
            choice.specification is None or choice.specification.narrow or choice.initial == "any"
        )
        if partial or choice.model.name in ("unique-ids", "bank", "echo"):
            return ""
        return shorten(values.text(code), MAX_STATE)

    def _updates_around(self, position: int) -> tuple[list[int], list[int]]:
        """The nearest updates of other operations before and after a position, nearest first."""
        updates = self.linearization.updates
        own = self._operation(position)
        at = int(np.searchsorted(updates, position))
        sides = updates[max(at - NEARBY, 0) : at][::-1], updates[at : at + NEARBY + 1]
        before, after = (side[self.actions.operation[side] != own].tolist() for side in sides)
        return before, after

    def _where(self, before: list[int], after: list[int], sees: bool) -> str:
        responses = (
            "every response until then" if self.linearization.is_prefix else "every response"
        )
        if not before:
            place = f"takes effect before any update of {self.object}"
        elif sees:
            place = f"sees {self._name(before[0])}"
        elif after:
            place = f"takes effect between {self._name(before[0])} and {self._name(after[0])}"
        else:
            place = f"takes effect after {self._name(before[0])}"
        state = self._state(self.position)
        if state:
            when = f", {'so' if sees else 'when'} {self.object} is {state}"
        else:
            when = ""
        expected = self.actions.differs[self.position]
        if state and expected != ANY and self.actions.effect[self.position] == ANY:
            when += f" and not {self.actions.values.text(int(expected))}"
        return f"In one order that explains {responses}, {self.this} {place}{when}."

    def _source(self, before: list[int]) -> int | None:
        """The update that the response reflects: a register's last one, or the only insertion of an
        element.
        """
        a = self.actions
        position = self.position
        if a.calls is None:
            looks = a.equals[position] != ANY or a.differs[position] != ANY
            return before[0] if before and looks else None
        element = a.calls.answered[position]
        if self.history.call(self.operation) not in DESCRIBED_BY_RESULT or element in (
            ABSENT,
            UNANSWERED,
        ):
            return None
        if self.linearization.part.history.choice_or_default.filled:
            return None
        same = np.flatnonzero(a.calls.given[:position] == element).tolist()
        insertions = [at for at in same if a.calls.functions[a.calls.function[at]] in INSERTIONS]
        return insertions[0] if len(insertions) == 1 else None

    def _about_source(self, source: int) -> Iterator[str]:
        operation = self._operation(source)
        that = f"that {self.phrases.noun(operation)}"
        if self.actions.calls is not None:
            yield f"The element comes from {self._name(source)}."
        if self.phrases.is_open(operation):
            yield (
                f"{that.capitalize()} {self.phrases.unanswered(operation)}, "
                "so it may take effect at any time after it started. "
                f"Here it does so before {self.this}."
            )
        elif comparison := self.phrases.compare(operation, self.operation, self.this):
            overlaps = self.phrases.timing(operation, self.operation) is Timing.OVERLAPS
            yield f"{that.capitalize()} {comparison}{', so either may take effect first' if overlaps else ''}."
        before, after = self._updates_around(source)
        between = [at for at in after if at < self.position]
        a = self.actions
        seem_later = [
            at for at in before if a.start[at] > a.start[source] or a.end[at] > a.end[source]
        ]
        seem_earlier = [
            at for at in between if a.start[at] < a.start[source] or a.end[at] < a.end[source]
        ]
        for side, positions in (("before", seem_later), ("after", seem_earlier)):
            yield from self._reordered(positions, operation, that, side)

    def _reordered(
        self, positions: list[int], anchor: int, anchor_name: str, side: str
    ) -> Iterator[str]:
        """Says why some updates may lie on one side of an operation, unless real time forces them
        to.
        """
        forced = Timing.BEFORE if side == "before" else Timing.AFTER
        told = 0
        for position in positions:
            operation = self._operation(position)
            if told == MAX_MENTIONED or self.phrases.timing(operation, anchor) is forced:
                continue
            if self.phrases.is_open(operation):
                why = self.phrases.unanswered(operation)
            elif not (why := self.phrases.compare(operation, anchor, anchor_name)):
                continue
            told += 1
            yield sentence(
                f"{self._name(position)} {why}, and takes effect {side} {anchor_name} in this order"
            )

    def _readers(self, after: list[int]) -> Iterator[str]:
        """For an update of a register, the operations that see its value before the next update."""
        a = self.actions
        if a.calls is not None or a.effect[self.position] == ANY:
            return
        first = self.position + 1
        last = after[0] + 1 if after else len(a.equals)
        readers = first + np.flatnonzero(a.equals[first:last] != ANY)
        if len(readers):
            more = (
                f" and by {count(len(readers) - 1, 'other operation')}" if len(readers) > 1 else ""
            )
            yield f"Its value is then seen by {self._name(int(readers[0]))}{more}."

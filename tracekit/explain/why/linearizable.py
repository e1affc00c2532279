"""Explains an operation by its position in a linearization."""

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np

from tracekit.base.words import count, shorten
from tracekit.checks.consistency.history import DESCRIBED_BY_RESULT
from tracekit.explain.why.explanation import MAX_MENTIONED, Phrases, Timing, sentence
from tracekit.explain.why.orders import Linearization
from tracekit.history.models import ABSENT, ANY, COMPUTED, UNANSWERED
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
    outcome = int(phrases.history.operations.outcome[operation])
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
        self.is_register = self.actions.calls is None
        self.history = self.phrases.history
        self.operation = self._operation(self.position)
        self.this = f"the {self.phrases.noun(self.operation)}"
        self.object = self.history.object_name(self.operation)

    def sentences(self) -> Iterator[str]:
        before, after = self._updates_around(self.position)
        source = self._source(before)
        sees_last_update = source is not None and self.is_register
        if self.phrases.is_open(self.operation):
            yield self._say_open(self.operation, self.this)
        yield self._say_where(before, after, sees_last_update)
        if source is not None:
            yield from self._about_source(source)

        # A register forgets what came before its last update.
        if not sees_last_update:
            others = [position for position in before if position != source]
            yield from self._reordered(others, self.operation, self.this, "before")
        yield from self._reordered(after, self.operation, self.this, "after")
        yield from self._readers(after)

    def _say_open(self, operation: int, name: str) -> str:
        unanswered = self.phrases.unanswered(operation)
        consequence = "so it may take effect at any time after it started"
        return f"{name.capitalize()} {unanswered}, {consequence}."

    def steps(self) -> tuple[WitnessEvent, ...]:
        return tuple(map(self._step, sorted({*self.mentioned, self.position})))

    def _step(self, position: int) -> WitnessEvent:
        """Describes an operation, and the state after it unless that is evident."""
        operation = self._operation(position)
        effect = self.actions.effect[position]
        changes_state = effect != ANY and self.history.call(operation) != "drain"
        is_evident = self.is_register and effect != COMPUTED
        state = self._state(position + 1) if changes_state and not is_evident else ""
        return self.phrases.step(operation, f"{self.object} is then {state}" if state else "")

    def _operation(self, position: int) -> int:
        return self.linearization.operations[position]

    def _name(self, position: int) -> str:
        self.mentioned.add(position)
        return self.phrases.name(self._operation(position))

    def _state(self, position: int) -> str:
        return shorten(self.linearization.describe_state(position), MAX_STATE)

    def _updates_around(self, position: int) -> tuple[list[int], list[int]]:
        """The nearest updates of other operations before and after a position, nearest first."""
        updates = self.linearization.updates
        index = bisect_left(updates, position)
        before = updates[max(index - NEARBY, 0) : index][::-1]
        after = updates[index : index + NEARBY + 1]

        own = self._operation(position)
        operations = self.linearization.operations
        return (
            [at for at in before if operations[at] != own],
            [at for at in after if operations[at] != own],
        )

    def _say_where(self, before: list[int], after: list[int], sees_last_update: bool) -> str:
        if not before:
            clause = f"takes effect before any update of {self.object}"
        elif sees_last_update:
            clause = f"sees {self._name(before[0])}"
        elif after:
            clause = f"takes effect between {self._name(before[0])} and {self._name(after[0])}"
        else:
            clause = f"takes effect after {self._name(before[0])}"

        state = self._state(self.position)
        if state:
            clause += f", {'so' if sees_last_update else 'when'} {self.object} is {state}"
            refused = self.actions.differs[self.position]
            if refused != ANY and self.actions.effect[self.position] == ANY:
                clause += f" and not {self.actions.values.text(int(refused))}"

        scope = " until then" if self.linearization.is_prefix else ""
        return f"In one order that explains every response{scope}, {self.this} {clause}."

    def _source(self, before: list[int]) -> int | None:
        """The update that the response reflects.

        That is a register's last update, or the only insertion of an element.
        """
        actions = self.actions
        calls = actions.calls
        position = self.position
        if calls is None:
            has_guard = actions.equals[position] != ANY or actions.differs[position] != ANY
            return before[0] if before and has_guard else None

        element = calls.answered[position]
        returns_element = self.history.call(self.operation) in DESCRIBED_BY_RESULT
        if not returns_element or element in (ABSENT, UNANSWERED):
            return None
        if self.linearization.part.history.choice_or_default.filled:
            return None
        insertions: list[int] = [
            earlier
            for earlier in np.flatnonzero(calls.given[:position] == element).tolist()
            if calls.functions[calls.function[earlier]] in INSERTIONS
        ]
        return insertions[0] if len(insertions) == 1 else None

    def _about_source(self, source: int) -> Iterator[str]:
        operation = self._operation(source)
        that = f"that {self.phrases.noun(operation)}"
        if not self.is_register:
            yield f"The element comes from {self._name(source)}."

        if self.phrases.is_open(operation):
            yield f"{self._say_open(operation, that)} Here it does so before {self.this}."
        elif comparison := self.phrases.compare(operation, self.operation, self.this):
            if self.phrases.timing(operation, self.operation) is Timing.OVERLAPS:
                comparison += ", so either may take effect first"
            yield f"{that.capitalize()} {comparison}."

        # Mention the updates whose times suggest that they lie on the other side of the source.
        start = self.actions.start
        end = self.actions.end
        before, after = self._updates_around(source)
        between = [at for at in after if at < self.position]
        seem_later = [at for at in before if start[at] > start[source] or end[at] > end[source]]
        seem_earlier = [at for at in between if start[at] < start[source] or end[at] < end[source]]
        yield from self._reordered(seem_later, operation, that, "before")
        yield from self._reordered(seem_earlier, operation, that, "after")

    def _reordered(
        self, positions: list[int], anchor: int, anchor_name: str, side: str
    ) -> Iterator[str]:
        """Says why updates may lie on one side of an operation, unless real time puts them there."""
        forced = Timing.BEFORE if side == "before" else Timing.AFTER
        explained = 0
        for position in positions:
            operation = self._operation(position)
            if explained == MAX_MENTIONED or self.phrases.timing(operation, anchor) is forced:
                continue
            if self.phrases.is_open(operation):
                why = self.phrases.unanswered(operation)
            else:
                why = self.phrases.compare(operation, anchor, anchor_name)
                if not why:
                    continue
            explained += 1
            name = self._name(position)
            yield sentence(f"{name} {why}, and takes effect {side} {anchor_name} in this order")

    def _readers(self, after: list[int]) -> Iterator[str]:
        """For an update of a register, the operations that see its value before the next update."""
        actions = self.actions
        if not self.is_register or actions.effect[self.position] == ANY:
            return
        first = self.position + 1
        last = after[0] + 1 if after else len(actions.equals)
        readers = first + np.flatnonzero(actions.equals[first:last] != ANY)
        if not len(readers):
            return
        names = self._name(int(readers[0]))
        if len(readers) > 1:
            names += f" and by {count(len(readers) - 1, 'other operation')}"
        yield f"Its value is then seen by {names}."

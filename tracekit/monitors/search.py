"""Trace validation: the search for a behavior of a specification that explains the recorded events.

The problem is that of Cirstea, Kuppe, Loillier & Merz 2024. A configuration is a cut of the run
together with a state. The search is depth-first over events, so a correct run costs about one
action per event. Between two events it is breadth-first over hidden actions, so it assumes as few
as it can. No configuration is visited twice (Lowe 2017).
"""

import inspect
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from traceback import walk_tb
from typing import Any, NamedTuple

from tracekit.execution import Budget
from tracekit.history.models.values import frozen
from tracekit.monitors.events import Event
from tracekit.monitors.schedule import Cut, Schedule
from tracekit.monitors.specification import Disabled, Specification

# Budget steps for calling an action or receiving one of its states, and for examining one chain of
# a cut.
STEPS_PER_CALL = 150
STEPS_PER_CHAIN = 5
HIDDEN = -1
"""In place of an event's number: the move that takes hidden actions."""

Action = Callable[..., Any]
Trail = tuple["Trail", Event | str] | None
"""A behavior as a list linked backward, of events and names of hidden actions."""


class Refusal(NamedTuple):
    """Why an event is impossible in a state.

    `progress` is how many lines into its action that became clear.
    """

    progress: float
    reason: str
    state: Specification
    trail: Trail


@dataclass
class Level:
    """The configurations reached after a given number of events, and their untried moves."""

    seen: set[tuple[Cut, Specification]] = field(default_factory=set)
    moves: deque[tuple[int, Cut, Specification, Trail]] = field(default_factory=deque)


class Search:
    """One search.

    At worst it is exponential in the number of concurrent events, times the states per cut.

    Attributes
    ----------
    longest: the length of the longest explained prefix, not counting operations without a response.
    refusals: for each event that could follow such a prefix, and its cut, why it does not in each
        state.
    compared: for each field that `Specification.recorded` named, whether any event had it.
    """

    def __init__(
        self, schedule: Schedule, actions: Mapping[Event, Sequence[Action]], budget: Budget
    ) -> None:
        self.schedule = schedule
        self.actions = actions
        self.budget = budget
        self.longest = 0
        self.refusals: dict[tuple[int, Cut], list[Refusal]] = {}
        self.compared: dict[str, bool] = {}
        self._levels: dict[int, Level] = {}
        self._waiting = 0

    def run(self, specification: type[Specification]) -> bool | None:
        """Whether some behavior explains all events; None if the budget runs out first."""
        if self.schedule.finished(self.schedule.start):
            return True
        for state in self._states(specification.initial, specification()):
            self._reach(0, self.schedule.start, state, None)
        if not self._waiting and self.budget.left > 0:
            raise ValueError("initial() yields no state")

        depth = 0
        while self._waiting and self.budget.left > 0:
            while depth not in self._levels or not self._levels[depth].moves:
                depth -= 1
            number, cut, state, trail = self._levels[depth].moves.popleft()
            self._waiting -= 1
            self.budget.take(STEPS_PER_CHAIN * len(cut))
            if number == HIDDEN:
                self._take_hidden(depth, cut, state, trail)
            elif self.schedule.ready(cut, number) and (
                states := self._take(depth, number, cut, state, trail)
            ):
                cut = self.schedule.after(cut, number)
                if self.schedule.finished(cut):
                    return True
                if number < self.schedule.certain:
                    if not self._waiting:  # Nothing can lead here again.
                        del self._levels[depth]
                    depth += 1
                for state in reversed(states):
                    self._reach(depth, cut, state, (trail, self.schedule.events[number]))
        return False if self.budget.left > 0 else None

    def _reach(self, depth: int, cut: Cut, state: Specification, trail: Trail) -> None:
        """Queues the moves from a configuration: certain events first, uncertain moves last."""
        level = self._levels.get(depth) or self._levels.setdefault(depth, Level())
        known = len(level.seen)
        level.seen.add((cut, state))
        if len(level.seen) == known:
            return
        if depth > self.longest:
            self.longest = depth
            self.refusals = {}
        moves = self.schedule.due(cut)
        if state._hidden_actions:
            moves = [*moves, HIDDEN]
        self._waiting += len(moves)
        self.budget.take(STEPS_PER_CHAIN * len(cut))
        for number in reversed(moves):
            if 0 <= number < self.schedule.certain:
                add = level.moves.appendleft
            else:
                add = level.moves.append
            add((number, cut, state, trail))

    def _take_hidden(self, depth: int, cut: Cut, state: Specification, trail: Trail) -> None:
        for action in state._hidden_actions:
            try:
                for after in self._states(action, state):
                    self._reach(depth, cut, after, (trail, action.__name__))
            except Disabled:
                continue

    def _take(
        self, depth: int, number: int, cut: Cut, state: Specification, trail: Trail
    ) -> list[Specification]:
        """The states to which an event may lead."""
        event = self.schedule.events[number]
        states: list[Specification] = []
        reasons: list[tuple[float, str]] = []
        for action in self.actions[event]:
            try:
                for after in self._states(action, state, event):
                    if mismatch := self._mismatch(after, event):
                        reasons.append((inf, mismatch))
                    else:
                        states.append(after)
            except Disabled as disabled:
                reasons.append(_locate(disabled, action))
            except Exception as error:
                error.add_note(f"in {action.__name__}, at the event {event}")
                raise

        if not states and depth == self.longest and number < self.schedule.certain:
            progress, why = max(
                reasons or [(0, f"{action.__name__} yields no state")], key=lambda reason: reason[0]
            )
            self.refusals.setdefault((number, cut), []).append(Refusal(progress, why, state, trail))
        return states

    def _states(
        self, action: Action, state: Specification, *event: Event
    ) -> Iterator[Specification]:
        """The states that an action returns or yields, for as long as the budget lasts."""
        self.budget.take(STEPS_PER_CALL)
        given = action(state, *event)
        for after in given if isinstance(given, Iterable) else (given,):
            if not isinstance(after, Specification):
                raise TypeError(
                    f"{action.__name__} returned {after!r}, which is not a state; "
                    "return self, or self.but(...)"
                )
            yield after
            self.budget.take(STEPS_PER_CALL)
            if self.budget.left <= 0:
                return

    def _mismatch(self, state: Specification, event: Event) -> str:
        for name, expected in state.recorded(event).items():
            recorded = event.get(name)
            self.compared[name] = recorded is not None or self.compared.get(name, False)
            if recorded is not None and not _agree(recorded, expected):
                return (
                    f"{event.process} recorded {name} {recorded!r}, but the specification has "
                    f"{expected!r}"
                )
        return ""


def _agree(recorded: Any, expected: Any) -> bool:
    """Compares a recorded value with the specification's.

    Logs have no sets, so a list may stand for one.
    """
    if isinstance(recorded, tuple) and isinstance(expected, set | frozenset):
        return set(recorded) == expected
    return bool(recorded == frozen(expected))


def _locate(disabled: Disabled, action: Action) -> tuple[float, str]:
    """How many lines into an action a requirement failed, and why."""
    code = inspect.unwrap(action).__code__
    lines = (line for frame, line in walk_tb(disabled.__traceback__) if frame.f_code is code)
    line = next(lines, code.co_firstlineno)
    why = str(disabled) or f"{action.__name__} is not possible (line {line})"
    return line - code.co_firstlineno, why

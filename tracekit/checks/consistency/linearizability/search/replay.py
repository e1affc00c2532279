"""Turns the steps that a sweep has logged into a linearization."""

from __future__ import annotations

from typing import Any

from tracekit.base.arrays import Int64
from tracekit.kernels import linearizability_transitions as moves


class Replay:
    """Replays logged steps against the events of one key, with the kernel's rules. Steps are popped from the end.

    The order is kept in parts, each starting at a plain write. A hidden write and the observers that it satisfies go to
    the end of the part before the last plain write.
    """

    def __init__(self, actions: Int64, steps: list[tuple[int, int]], transitions: Int64, value: Any = 0) -> None:
        self.actions, self.steps, self.transitions = actions, steps, transitions
        self.used = {op for op, _ in steps if op >= 0}
        self.value = int(value)
        self.open: dict[int, int] = {}
        self.parts: list[list[int]] = [[]]
        self.done: set[int] = set()

    @property
    def order(self) -> list[int]:
        """The linearization so far."""
        return [op for part in self.parts for op in part]

    def step(self, event: int) -> None:
        """Processes one event. An operation that completes must have taken effect afterward."""
        op = event >> 1
        if not event & 1:
            self.open[op] = len(self.parts)
            self._answer(self.value, hidden=False)
            return
        if op not in self.done and op not in self.used and self.actions[op, moves.PLAIN]:
            self._hide(op)
        while op not in self.done:
            step, state = self.steps.pop()
            if step < 0:
                self._hide(-1 - step)
            else:
                self._use(step, state)
        del self.open[op]

    def _use(self, op: int, state: int) -> None:
        if self.actions[op, moves.PLAIN]:
            self.parts.append([])
        self.value = state
        self._place(op, -1)
        self._answer(self.value, hidden=False)

    def _hide(self, op: int) -> None:
        self._place(op, -2)
        self._answer(self.actions[op, moves.EFFECT], hidden=True)

    def _answer(self, value: Any, *, hidden: bool) -> None:
        for op, parts in self.open.items():
            observer = self.actions[op, moves.EFFECT] == moves.STAYS
            there = not hidden or parts < len(self.parts)
            if observer and there and op not in self.done and moves.fits(self.actions, op, value, self.transitions):
                self._place(op, -2 if hidden else -1)

    def _place(self, op: int, part: int) -> None:
        self.done.add(op)
        self.parts[part].append(op)

"""Turns the steps that a sweep has logged into a linearization."""

from tracekit.base.arrays import Int64
from tracekit.kernels.linearizability import transitions as moves


class Replay:
    """Replays logged steps against the events of one key, with the kernel's rules.

    Steps are popped from the end.

    The order is kept in parts, each starting at a plain write. A hidden write and the observers
    that it satisfies go to the end of the part before the last plain write.
    """

    def __init__(
        self, actions: Int64, steps: list[tuple[int, int]], transitions: Int64, value: int = 0
    ) -> None:
        self._actions = actions
        self._steps = steps
        self._transitions = transitions
        self._value = value
        self._used = {op for op, _ in steps if op >= 0}
        self._done: set[int] = set()
        self._parts: list[list[int]] = [[]]
        self._waiting: dict[int, int] = {}
        """The observers that are not satisfied yet, and how many parts there were when each was
        invoked."""

    @property
    def order(self) -> list[int]:
        """The linearization so far."""
        return [op for part in self._parts for op in part]

    def step(self, event: int) -> None:
        """Processes one event. An operation that completes must have taken effect afterward."""
        op = event >> 1
        if not event & 1:
            self._invoke(op)
            return
        if op not in self._done and op not in self._used and self._actions[op, moves.PLAIN]:
            self._hide(op)
        while op not in self._done:
            step, state = self._steps.pop()
            if step < 0:
                self._hide(-1 - step)
            else:
                self._use(step, state)

    def _invoke(self, op: int) -> None:
        if self._actions[op, moves.EFFECT] != moves.STAYS:
            return
        if moves.fits(self._actions, op, self._value, self._transitions):
            self._place(op, -1)
        else:
            self._waiting[op] = len(self._parts)

    def _use(self, op: int, state: int) -> None:
        if self._actions[op, moves.PLAIN]:
            self._parts.append([])
        self._value = state
        self._place(op, -1)
        self._satisfy(list(self._waiting), state, -1)

    def _hide(self, op: int) -> None:
        self._place(op, -2)
        open_then = [
            observer for observer, parts in self._waiting.items() if parts < len(self._parts)
        ]
        self._satisfy(open_then, int(self._actions[op, moves.EFFECT]), -2)

    def _satisfy(self, observers: list[int], value: int, part: int) -> None:
        for op in observers:
            if moves.fits(self._actions, op, value, self._transitions):
                del self._waiting[op]
                self._place(op, part)

    def _place(self, op: int, part: int) -> None:
        self._done.add(op)
        self._parts[part].append(op)

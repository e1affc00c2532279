"""The interface between a protocol and its runtime, which is the simulator or a real machine."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from reference_impls.runtime.effects import Effect


@dataclass
class Stable:
    """The state that survives a crash.

    Only `Persist` writes it, and the next incarnation is given it.

    started_ns: the process's clock when that incarnation starts. Only the simulator sets it.
    """

    cells: dict[str, Any] = field(default_factory=dict)
    log: list[Any] = field(default_factory=list)
    started_ns: int = field(default=0, compare=False)

    def write(self, cells: Any, log_from: int, entries: Sequence[Any]) -> None:
        """Applies a `Persist`."""
        self.cells.update(cells)
        if log_from:
            self.log[log_from - 1 :] = entries


class Process(Protocol):
    """A pure state machine.

    Its only inputs are its arguments and its random generator, and it only returns effects.

    Every incarnation is a new object, so a crash loses volatile state automatically.
    """

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Handles the first start, or a restart after a crash.

        `stable` is what it had persisted.
        """

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Handles a message. `now_ns` is the process's own clock."""

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Handles an expired timer."""

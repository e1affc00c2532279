"""Turns the mistakes in a user's node into errors that say where they happened."""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Any

from reference_impls.runtime.effects import Effect
from reference_impls.runtime.process import Process, Stable
from tracekit.errors import TracekitError
from tracekit.history.models.alarm import OutOfTime, time_limit
from tracekit.protocols import Simulation

STEP_SECONDS = 5
"""The processor time after which a handler is taken to loop forever."""
WORK_PER_OPERATION = 100
"""How many steps and effects a node may need for each operation. Raft needs about 20."""
NOT_THE_USERS = frozenset({"reference_impls", "tracekit", *sys.stdlib_module_names})


class Steps:
    """Counts the steps of a run, and the work that they may still cause."""

    def __init__(self, simulation: Simulation) -> None:
        self.seed = simulation.seed
        self.numbers = count(1)
        self.work_left = WORK_PER_OPERATION * simulation.nodes * max(simulation.operations, 1000)


@dataclass
class Guard:
    """Wraps one incarnation of a node. `make` runs in the first step, since it may fail too."""

    name: str
    make: Callable[[], Process]
    steps: Steps

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        """Creates the node, and starts it."""

        def start() -> Sequence[Effect]:
            self.process = self.make()
            return self.process.on_start(stable)

        return self._step(start, lambda: "starting")

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        """Passes a message on."""
        return self._step(
            lambda: self.process.on_message(now_ns, sender, message),
            lambda: f"handling {message.event} from {sender}",
        )

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        """Passes a timer on."""
        return self._step(
            lambda: self.process.on_timer(now_ns, name), lambda: f"handling the timer {name}"
        )

    def _step(
        self, handle: Callable[[], Sequence[Effect]], describe: Callable[[], str]
    ) -> Sequence[Effect]:
        number = next(self.steps.numbers)

        def locate() -> str:
            return f"seed {self.steps.seed}, step {number:,}, while {self.name} was {describe()}"

        try:
            # Time spent waiting at a debugger's prompt must not count.
            with time_limit(STEP_SECONDS, of_processor=True):
                effects = handle()
        except OutOfTime as error:
            summary = f"the run never ends: a handler has not returned after {STEP_SECONDS} s"
            raise TracekitError("TK414", summary, at=locate(), found=_list_frames(error)) from None
        except (Exception, SystemExit) as error:
            summary = f"{type(error).__name__}: {error}".removesuffix(": ")
            raise TracekitError("TK413", summary, at=locate(), found=_list_frames(error)) from error

        self.steps.work_left -= 1 + len(effects)
        if self.steps.work_left < 0:
            raise TracekitError(
                "TK414",
                "the run never ends: its nodes keep sending messages or setting timers",
                at=locate(),
                help="look for a message that causes ever more messages, or a timer that is too short",
            )
        return effects


def _list_frames(error: BaseException) -> str:
    """Returns the last few lines of the user's code in a traceback, the innermost last."""
    frames = [
        (frame, line)
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_globals.get("__name__", "").partition(".")[0] not in NOT_THE_USERS
    ]
    return "\n".join(
        f"{frame.filename}, line {frame.lineno}, in {frame.name}:  {frame.line}"
        for frame in traceback.StackSummary.extract(iter(frames[-8:]))
    )

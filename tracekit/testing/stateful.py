"""Workloads from Hypothesis, which chooses the calls and how they interleave, and shrinks both.

Shrinking needs failures that repeat. So the calls are asyncio tasks, and their loop moves only when
a rule says so. The idea: Claessen et al., Finding Race Conditions in Erlang with QuickCheck and
PULSE, ICFP 2009.
"""

import asyncio
import sys
from collections.abc import Coroutine
from typing import Any, Unpack

import hypothesis
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule

from tracekit.api import Settings
from tracekit.record.clients import Rejected
from tracekit.testing.recording import Recording

__tracebackhide__ = True


class Workload(RuleBasedStateMachine):
    """A Hypothesis state machine whose rules `start` calls on wrapped clients.

    Each example is checked at its end.

    Parameters
    ----------
    settings: what to check, with the keywords of `tracekit.analyze`.
    """

    patience = 1.0
    """Seconds to wait for calls at the end of an example. Those that still wait are canceled."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        # To explain a failure, Hypothesis traces every line of every check, slowly, and then blames
        # one of them.
        usual = cls.TestCase.settings
        phases = [phase for phase in usual.phases if phase is not hypothesis.Phase.explain]
        cls.TestCase.settings = hypothesis.settings(usual, phases=phases)

    def __init__(self, **settings: Unpack[Settings]) -> None:
        super().__init__()
        self.recorder = Recording(**settings)
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._tasks: list[asyncio.Task[Any]] = []
        self._handling = sys.exception()

    def start(self, call: Coroutine[Any, Any, Any]) -> None:
        """Lets a new client begin a call at the next `tick`.

        If it raises anything but `Rejected`, the test fails.
        """
        self._tasks.append(self._runner.get_loop().create_task(call))

    @precondition(lambda self: self._tasks)
    @rule()
    def tick(self) -> None:
        """Runs every pending call until it next waits."""
        loop = self._runner.get_loop()
        loop.call_soon(loop.stop)
        loop.run_forever()

    def teardown(self) -> None:
        """Lets the calls end, and checks their history.

        It does neither if a rule has raised or Hypothesis has given up.
        """
        try:
            if sys.exception() is self._handling:
                self._finish()
                # An example without a response that could be wrong is not a failure: Hypothesis
                # starts with those.
                if self.recorder.logs or self.recorder.succeeded:
                    self.recorder.check_so_far()
        finally:
            self._runner.close()
            self.recorder.close(check=False)

    def _finish(self) -> None:
        if self._tasks:
            self._runner.run(asyncio.wait(self._tasks, timeout=self.patience))
        errors = [task.exception() for task in self._tasks if task.done() and not task.cancelled()]
        for error in errors:
            if error is not None and not isinstance(error, Rejected):
                raise error

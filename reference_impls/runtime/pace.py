"""The pace of a short run: a few impatient clients under dense faults, and then a calm end.

Ordinary clients keep a store busy, so most of a run's steps are spent on requests that all go well.
These think between their calls, and give up quickly on a node that has been cut off.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

from reference_impls.runtime.effects import Effect, SetTimer
from reference_impls.runtime.process import Process, Stable

CALM_PATIENCE = 2
"""Once the faults have stopped, a client waits for this many times `Pace.calm_ns`."""


@dataclass(frozen=True)
class Pace:
    """The settings of a short run.

    Attributes
    ----------
    faults_ns: when the faults stop, and with them the clients of a store.
    calm_ns: how long the nodes then have to recover.
    think_ns: the longest pause between two operations of a client.
    patience_ns: how long a client waits for a response.
    keys: how many keys the clients use.
    claims_progress: whether the run also claims not to be stuck at its end.
    """

    faults_ns: int
    calm_ns: int
    think_ns: int
    patience_ns: int
    keys: int
    claims_progress: bool = False


@dataclass
class Mood:
    """What the clients of one short run share.

    Attributes
    ----------
    is_calm: whether the faults have stopped.
    has_left_work: whether one gave up in haste, and no new client has come since the faults
        stopped. The run may then look stuck, although nobody gave the nodes a fair chance.
    """

    is_calm: bool = False
    has_left_work: bool = False


@dataclass
class PacedClient:
    """Any client, with other delays for its timers ``next`` and ``give-up``."""

    client: Process
    pace: Pace
    mood: Mood
    random: Random
    is_hasty: bool = False

    def on_start(self, stable: Stable) -> Sequence[Effect]:
        return self._retime(self.client.on_start(stable))

    def on_message(self, now_ns: int, sender: str, message: Any) -> Sequence[Effect]:
        return self._retime(self.client.on_message(now_ns, sender, message))

    def on_timer(self, now_ns: int, name: str) -> Sequence[Effect]:
        if name == "give-up" and self.is_hasty:
            self.mood.has_left_work = True
        return self._retime(self.client.on_timer(now_ns, name))

    def _retime(self, effects: Sequence[Effect]) -> list[Effect]:
        return [self._set(one) if isinstance(one, SetTimer) else one for one in effects]

    def _set(self, timer: SetTimer) -> SetTimer:
        pace = self.pace
        is_calm = self.mood.is_calm
        if timer.name == "give-up":
            self.is_hasty = not is_calm
            return SetTimer(
                timer.name, CALM_PATIENCE * pace.calm_ns if is_calm else pace.patience_ns
            )
        if timer.name == "next" and not is_calm:
            return SetTimer(timer.name, int(pace.think_ns * self.random.random()))
        return timer

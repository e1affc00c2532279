"""Injects the faults of a simulated run that are anchored to its steps."""

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace

from reference_impls.runtime.effects import Effect
from reference_impls.runtime.faults import Nemesis
from reference_impls.runtime.schedule import Schedule, Scripted
from reference_impls.runtime.simulator import Cause, Host, Simulator
from reference_impls.runtime.steps import Anchor, StepKind, classify

BETWEEN_STEPS = ("crash", "disk-loss")
"""These wait for the end of their step. The others also catch what it sends."""


class Anchors:
    """Counts the steps of each process by their kind, and strikes at those that a schedule names.

    Attributes
    ----------
    counts: the steps so far, by process and kind.
    struck: the anchored faults that have begun, each with its time.
    listener: sees each step under faults, and may call `strike`.
    """

    def __init__(self, simulator: Simulator, nemesis: Nemesis, schedule: Schedule) -> None:
        self.simulator = simulator
        self.nemesis = nemesis
        self.counts: Counter[tuple[str, StepKind]] = Counter()
        self.struck: list[Scripted] = []
        self.listener: Callable[[Anchor, Sequence[Effect]], None] | None = None
        self._waiting: dict[Anchor, list[Scripted]] = defaultdict(list)
        for entry in schedule.script:
            if entry.after:
                self._waiting[entry.after].append(entry)
        if self._waiting or schedule.pace:
            simulator.before_effects = self._count

    def strike(self, entry: Scripted) -> None:
        """Injects a fault at the step that is being performed."""
        if entry.fault in BETWEEN_STEPS:
            self.nemesis.world.later(0, lambda: self._inject(entry))
        else:
            self._inject(entry)

    def _inject(self, entry: Scripted) -> None:
        if self.nemesis.inject(entry.fault, entry.step, entry.for_ns):
            self.struck.append(replace(entry, at_ns=self.simulator.now))

    def _count(self, host: Host, cause: Cause, effects: Sequence[Effect]) -> None:
        if self.nemesis.stopped or host.name not in self.nemesis.world.at_risk:
            return
        kind = classify(cause, effects)
        number = self.counts[host.name, kind] = self.counts[host.name, kind] + 1
        anchor = Anchor(host.name, kind, number)
        for entry in self._waiting.get(anchor, ()):
            self.strike(entry)
        if self.listener:
            self.listener(anchor, effects)

"""How to read and check a run.

The command line, ``tracekit.toml`` and Python's keywords all become `Settings`.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import field, replace
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.base.usercode import names_file, split_name
from tracekit.execution import Options
from tracekit.inputs.recognize.choice import ByLines, Choice
from tracekit.order.precedence.real_time import declare_order
from tracekit.trace.damage.repetitions import declare_repeats
from tracekit.trace.origins.subjects import EXPECTS_STORE
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.run import PROGRESS, Run
from tracekit.trace.trace import Trace
lazy from tracekit.history.models.model import Model
lazy from tracekit.monitors.loading import MonitorSource

QUEUE_MODELS = ("queue", "bag", "total-queue", "unique-ids")


@immutable_value
class Settings:
    """Each field is the option of that name; durations are seconds.

    from_: what ``--from`` and ``--line`` say.
    assume: facts about the run, as in `Run`. They replace those that the recording declares.
    """

    check: tuple[str, ...] = ()
    all: bool = False
    never: tuple[str, ...] = ()
    inevitable: tuple[str, ...] = ()
    monitor: tuple[MonitorSource, ...] = ()
    from_: tuple[Choice, ...] = ()
    model: str | Model | None = None
    expect: str | None = None
    causality: str = Options.causality
    skew: float | None = None
    budget: float = Options.budget_s
    join: bool | None = None
    complete: bool = False
    settle: float | None = None
    assume: Mapping[str, Any] = field(default_factory=dict)
    repeats: str | None = None
    order: str | None = None
    per: tuple[str, ...] = ()
    rule: tuple[str, ...] = ()
    separate_tests: bool = False

    @property
    def options(self) -> Options:
        """The part that checks read."""
        return Options(
            model=self.model,
            skew_ns=None if self.skew is None else round(self.skew * 1e9),
            budget_s=self.budget,
            never=self.never,
            inevitable=self.inevitable,
            causality=self.causality,
            monitors=self.monitor,
        )

    @property
    def files(self) -> tuple[str, ...]:
        """The files that these settings may read: mappings, monitors and a model."""
        model = self.model if isinstance(self.model, str) and names_file(self.model) else None
        code = [name for name in (*self.monitor, model) if isinstance(name, str)]
        formats = [choice.name for choice in self.from_ if not isinstance(choice, ByLines)]
        return tuple(split_name(name)[0] for name in (*formats, *code))

    @property
    def subjects(self) -> set[str]:
        """What a draft should look for: the named checks' families, or else the model's subject.

        Only a model can ask for a queue, since a queue has the same checks as a store.
        """
        families = {pattern.partition(".")[0] for pattern in set(self.check) - {PROGRESS}}
        if not self.model:
            return families or ({EXPECTS_STORE} if self.expect else set())
        name = self.model.partition(":")[0] if isinstance(self.model, str) else ""
        if name in QUEUE_MODELS:
            return families | {"queue"}
        may_be_queue = name == "priority-queue" or not name or name.endswith(".py")
        return (families or {"calls", "isolation"}) | ({"queue"} if may_be_queue else set())

    def as_written(self) -> dict[str, Any]:
        """Returns the fields as saved states spell them."""
        return vars(self) | {"from_": tuple(choice.name for choice in self.from_)}

    def declare_order(self, log: Trace) -> Trace:
        """One log of a run, in the order that the user declares."""
        return declare_order(log, self.order) if self.order else log

    def declare(self, trace: Trace, complete: bool) -> Trace:
        """The trace of a run, with what the user declares about it.

        complete: all its logs are declared complete.
        """
        trace = declare_repeats(trace, self.repeats) if self.repeats else trace
        trace = trace.declaring(complete, self.settle)
        # Naming the check declares what it verifies.
        if "channel.fifo" in self.check:
            trace = in_every_reading(
                replace(self, assume={"channels": {"fifo": True}})._assume, trace
            )
        return in_every_reading(self._assume, trace) if self.assume else trace

    def _assume(self, trace: Trace) -> Trace:
        declared = overlay(json.loads(trace.run.to_json()), self.assume)
        return replace(trace, run=Run.from_json(json.dumps(declared), "assume"))


def overlay(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    """Merges two tables recursively. Values from `above` win."""
    nested = (
        key for key in above if isinstance(above[key], dict) and isinstance(below.get(key), dict)
    )
    return {**below, **above, **{key: overlay(below[key], above[key]) for key in nested}}

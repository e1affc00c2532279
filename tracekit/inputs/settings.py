"""How to read and check a run: the options of ``tracekit analyze``, from its command line or from a file."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import field, replace
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.consistency.ladder import expected
from tracekit.execution import Options
from tracekit.history.models.choice import parse_model
from tracekit.registry import monitor_checks, select_checks
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace


@immutable_value
class Settings:
    """Each field is the option of that name; durations are seconds.

    assume: facts about the run, as in `Run`. They replace those that the recording declares.
    """

    check: tuple[str, ...] = ()
    all: bool = False
    never: tuple[str, ...] = ()
    inevitable: tuple[str, ...] = ()
    monitor: tuple[str, ...] = ()
    from_: tuple[str, ...] = ()
    model: str | None = None
    expect: str | None = None
    causality: str = Options.causality
    skew: float = 0.0
    budget: float = Options.budget_s
    join: bool | None = None
    complete: bool = False
    settle: float | None = None
    assume: Mapping[str, Any] = field(default_factory=dict)

    @property
    def options(self) -> Options:
        """The part that checks read."""
        return Options(
            model=self.model,
            skew_ns=round(self.skew * 1e9),
            budget_s=self.budget,
            never=self.never,
            inevitable=self.inevitable,
            causality=self.causality,
            monitors=self.monitor,
        )

    @property
    def files(self) -> tuple[str, ...]:
        """What may be names of files that are read: mappings, monitors, a model."""
        return (*self.from_, *self.monitor, (self.model or "").rpartition(":")[0])

    def validate(self) -> None:
        """Finds mistakes before any recording is read. Raises TracekitError TK3xx."""
        monitors = monitor_checks(self.options)
        for pattern in self.check:
            select_checks(pattern, monitors)
        if self.expect:
            expected(self.expect)
        if self.model:
            parse_model(self.model)
        if expressions := (*self.never, *self.inevitable):
            from tracekit.order.expressions import parse

            for expression in expressions:
                parse(expression)

    def declare(self, trace: Trace) -> Trace:
        """The trace of a run, with what the user assumes about that run."""
        trace = trace.declaring(complete=False, settle_s=self.settle)  # complete is said of each log
        if not self.assume:
            return trace
        declared = overlay(json.loads(trace.run.to_json()), self.assume)
        return replace(trace, run=Run.from_json(json.dumps(declared), "assume"))


def overlay(below: Mapping[str, Any], above: Mapping[str, Any]) -> dict[str, Any]:
    """Two tables as one. The upper one wins; tables within them are merged in the same way."""
    nested = (key for key in above if isinstance(above[key], dict) and isinstance(below.get(key), dict))
    return {**below, **above, **{key: overlay(below[key], above[key]) for key in nested}}

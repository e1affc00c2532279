"""tracekit.analyze(): the command of that name, for Python. docs/python.md shows it at work."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Unpack, get_args

from tracekit import analysis
from tracekit.base.words import parse_duration
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Execution, Options
from tracekit.history.models.choice import parse_model
from tracekit.history.models.user import model_of
from tracekit.inputs.values import Source, trace_of
from tracekit.results import Result

if TYPE_CHECKING:
    from tracekit.monitors.loading import MonitorSource

Names = str | Sequence[str]
Duration = str | float | timedelta
"""``"5ms"``, or seconds."""
Causality = Literal["sessions", "messages", "both"]

KEYWORDS = {"--check": "checks=", "--expect": "expect=", "--from": "format=", "--model": "model="}
"""What the places of errors are called in Python."""


class Settings(TypedDict, total=False):
    """The keywords of `analyze`, which describes them, and of all that call it."""

    model: object
    checks: Names
    check: Names
    expect: str | None
    everything: bool
    never: Names
    inevitable: Names
    monitors: MonitorSource | Sequence[MonitorSource]
    format: Names
    causality: Causality
    skew: Duration
    budget: Duration
    complete: bool
    settle: Duration


def analyze(source: Source, **settings: Unpack[Settings]) -> Result:
    """Checks one run. A violation is a value of the result, never an exception.

    Parameters
    ----------
    source: a path or the name of a sample; the logs of one run, as paths, folder or glob; a `Trace`; a pandas or Arrow
        table of events or of operations; or operations ``(client, f, key, value, start, end)``, see `Operation`.
    model: what the operations work on: ``"kv"``, ``"register:initial=0"``, or your own class or object with `init`
        and `step` (docs/models.md). Default: what the run declares, else inferred from the operations.
    checks: a name or glob, or several: these decide. Default: those that the run claims, else the usual ones.
    check: the same, as the command line spells it.
    expect: a consistency model or an isolation level that is required: ``"causal"``, ``"serializable"``.
    everything: measure the other checks too, although `checks` or `expect` is given.
    never, inevitable: expressions that no global state may fulfil; that every ordering must pass through.
    monitors: your own rules and specifications, or the files that define them (docs/monitors.md).
    format: of files: a name, or the path of a mapping; one for each kind of file. Default: recognised by content.
    causality: what orders operations for the causal checks: ``"sessions"`` (default), ``"messages"`` or ``"both"``.
    skew: how far the recorders' clocks may differ: ``"5ms"``, a timedelta, or seconds. Default: 0.
    budget: work that each search may do, as the time that it usually takes. Default: 60 s.
    complete: the source holds the whole run; no event is missing.
    settle: how long the run was left idle at its end.

    Raises
    ------
    TracekitError: TK1xx and TK2xx for files; TK301 and TK302 for an unknown check or model; TK320 for another wrong
        argument; TK321 for an operation that cannot be read.
    """
    try:
        execution = execution_of(source, settings)
        result = analysis.analyze(
            execution,
            check=patterns_of(settings),
            expect=settings.get("expect"),
            everything=settings.get("everything", False),
        )
    except TracekitError as error:
        error.at = KEYWORDS.get(error.at or "", error.at)
        raise
    # A new one, so that the result keeps the events alive, but not all that the checks derived from them.
    return replace(result, execution=Execution(execution.trace, execution.options))


def result_of(source: Result | Source, settings: Settings) -> Result:
    """A result as it is; else `analyze`. Raises TracekitError TK320 for settings that come too late to count."""
    if not isinstance(source, Result):
        return analyze(source, **settings)
    for name in settings:
        raise TracekitError("TK320", "a result takes no keywords", at=f"{name}=", help="give them to tracekit.analyze")
    return source


def execution_of(source: Source, settings: Settings) -> Execution:
    """The run as the settings describe it, not yet checked. Raises as `analyze`."""
    options = options_of(settings)
    settle = _seconds(settings["settle"], "settle=") if "settle" in settings else None
    trace = trace_of(source, names(settings.get("format")))
    return Execution(trace.declaring(settings.get("complete", False), settle), options)


def options_of(settings: Settings) -> Options:
    """The settings that checks read. Raises TracekitError for a mistake in them."""
    known = list(Settings.__annotations__)
    for name in sorted(settings.keys() - known):
        raise TracekitError("TK320", f"there is no keyword {name}", want=", ".join(nearest(name, known) or known))
    causality = settings.get("causality", Options.causality)
    if causality not in get_args(Causality):
        want = ", ".join(get_args(Causality))
        raise TracekitError("TK320", "unknown kind of causality", at="causality=", found=repr(causality), want=want)
    model = settings.get("model")
    if isinstance(model, str):
        parse_model(model, at="model=")
    elif model is not None:
        model = model_of(model, getattr(model, "__name__", type(model).__name__), at="model=")
    monitors = settings.get("monitors") or ()
    return Options(
        model=model,
        skew_ns=round(_seconds(settings.get("skew", 0), "skew=") * 1e9),
        budget_s=_seconds(settings.get("budget", Options.budget_s), "budget="),
        never=names(settings.get("never")),
        inevitable=names(settings.get("inevitable")),
        causality=causality,
        monitors=tuple(monitors) if isinstance(monitors, Sequence) and not isinstance(monitors, str) else (monitors,),
    )


def patterns_of(settings: Settings) -> tuple[str, ...]:
    """The checks that are asked for, under either spelling."""
    return names(settings.get("checks")) + names(settings.get("check"))


def names(given: Any) -> tuple[str, ...]:
    """One name or path, several, or None, as a tuple."""
    several = hasattr(given, "__iter__") and not isinstance(given, str)
    return () if given is None else tuple(map(str, given if several else [given]))


def _seconds(given: Duration, at: str) -> float:
    given = given.total_seconds() if isinstance(given, timedelta) else given
    try:
        return parse_duration(given if isinstance(given, str) else f"{given}s")
    except ValueError as error:
        raise TracekitError("TK320", str(error), at=at, want='"5ms", a timedelta, or a number of seconds') from None

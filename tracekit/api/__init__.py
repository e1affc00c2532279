"""The commands as Python functions. docs/reference/python.md shows how to use them.

This module has `analyze` and its keywords, which `show`, `shrink` and `sql` take too.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypedDict, Unpack, get_args
from weakref import WeakKeyDictionary

from tracekit.analysis import whole
from tracekit.analysis.analyst import Analyst, Resources, check_whole
from tracekit.analysis.result import RunResult
from tracekit.analysis.withholding import accept, withhold
from tracekit.api.result import Result
from tracekit.base.line_options import Lines, as_lines
from tracekit.base.words import parse_duration, parse_size
from tracekit.errors import TracekitError, nearest
from tracekit.execution import Execution, Options
from tracekit.history.models.choice import parse_model
from tracekit.history.models.model import Model
from tracekit.history.models.user import model_of
from tracekit.inputs.recognize.choice import Formats, parse_formats, with_lines
from tracekit.inputs.settings import Settings as RunSettings
from tracekit.inputs.whole.python_values import Source, trace_of
from tracekit.trace.trace import Trace

if TYPE_CHECKING:
    from tracekit.monitors.loading import MonitorSource

Names = str | Sequence[str]
Duration = str | float | timedelta
"""``"5ms"``, or a number of seconds."""
Causality = Literal["sessions", "messages", "both"]
Order = Literal["lines", "times"]
Repeats = Literal["keep", "drop"]

KEYWORDS = {
    "--check": "checks=",
    "--expect": "expect=",
    "--from": "format=",
    "--line": "lines=",
    "--model": "model=",
    "--per": "per=",
    "--rule": "rules=",
    "--max-memory": "max_memory=",
    "--engine": "engine=",
    "--horizon": "horizon=",
}
"""How errors spell an option of the command line in Python."""
OPTION_FIELDS = {
    "model": "model",
    "skew": "skew_ns",
    "budget": "budget_s",
    "never": "never",
    "inevitable": "inevitable",
    "causality": "causality",
    "monitors": "monitors",
}
"""The field of `Options` that a keyword sets."""


class Settings(TypedDict, total=False):
    """The keywords of `analyze`, which describes them, and of every function that calls it."""

    model: object
    checks: Names
    check: Names
    expect: str | None
    everything: bool
    never: Names
    inevitable: Names
    monitors: MonitorSource | Sequence[MonitorSource]
    per: Names
    rules: Names
    rule: Names
    format: Formats
    accept: bool
    lines: Lines | None
    causality: Causality
    skew: Duration | None
    budget: Duration
    complete: bool
    join: bool
    repeats: Repeats
    order: Order
    settle: Duration
    listed: int
    progress: whole.Progress | None
    max_memory: str | int
    engine: str
    scratch: str | os.PathLike[str]
    horizon: int


class Origin(NamedTuple):
    """How `simulate` made a trace.

    Attributes
    ----------
    keywords: what it checked. A violation of a monitor would vanish if `analyze` forgot them.
    repeat: if the trace stands for many runs, this makes them again under other keywords.
    """

    keywords: Settings
    repeat: Callable[[Settings], Trace] | None


ORIGINS: WeakKeyDictionary[Trace, Origin] = WeakKeyDictionary()


def origin_of(source: object) -> Origin:
    """Returns a simulated trace's origin. That of any other source is empty."""
    return ORIGINS[source] if isinstance(source, Trace) and source in ORIGINS else Origin({}, None)


def analyze(source: Source | Execution, **settings: Unpack[Settings]) -> Result:
    """Checks one run. A violation is part of the result, never an exception.

    Parameters
    ----------
    source: a path or the name of a sample; the logs of one run, as paths, a folder or a glob; a
        `Trace` or an `Execution`; a pandas or Arrow table of events or of operations; or a list of
        operations ``(client, f, key, value, start, end)``, see `Operation`.
    model: what the operations act on: ``"kv"``, ``"register:initial=0"``, or your own class or
        object with `init` and `step` (docs/reference/models.md). Default: what the run declares, or
        else inferred from the operations.
    checks: one or more names or globs. These checks decide. Default: those that the run claims, or
        else the defaults.
    check: the same, as the command line spells it.
    expect: a consistency model or an isolation level to require: ``"causal"``, ``"serializable"``.
    everything: also run optional and expensive checks, like ``--all``.
    never, inevitable: predicates that must be false in every global state, or become true in every
        ordering.
    monitors: your own rules and specifications, or the files that define them
        (docs/guides/monitors.md).
    per: where the id of each order or job is, like ``--per``: ``"order_id"``, ``"queued {id} as"``.
    rules, rule: what each id must obey, like ``--rule``: ``"charged at most once"``.
    format: a format's name, a mapping's path or ``"reader.py:events"``, like ``--from``. Default:
        detected. It also takes a result's `proposal`.
    accept: let a guessed mapping decide, like ``--accept``, but without saving it.
    lines: what the lines of a log mean, like ``--line``:
        ``"{process} leads term {term} => leader"``, a list of such strings, or a dictionary from
        templates to meanings. Without a verb, they correct the guess for a table.
    causality: what orders operations for the causal checks: ``"sessions"`` (default),
        ``"messages"`` or ``"both"``.
    skew: the maximum clock skew, as ``"5ms"``, a timedelta, or seconds. 0 declares one clock.
    budget: how much work each search may do, as the time that it usually takes. Default: 60 s.
    complete: declares that no event is missing.
    join: declares that all files are one run, and that the tests in them share their servers.
    order: what shows real time in each file: its ``"lines"`` or its ``"times"``.
    repeats: whether identical lines are separate events (``"keep"``) or duplicates (``"drop"``).
    settle: how long the run was left idle at its end.
    listed: describe up to this many violations of each check, even several of one key or anomaly.
    progress: called before each check with its name, the number of checks done, and their total.
    max_memory: a run that is estimated to need more, such as ``"2GB"`` or a number of bytes, is
        checked in parts. Default: what the machine allows. The result's `execution` is then one of
        the parts.
    engine: ``"dask"`` shares the parts of such a run among workers. It takes the same values as
        ``--engine``.
    scratch: the folder in which parts are stored.
    horizon: how many events a split by time looks back.

    Raises
    ------
    TracekitError: TK1xx and TK2xx for files; TK301 and TK302 for an unknown check or model; TK320
        for any other wrong argument; TK321 for an operation that cannot be read.
    """
    try:
        result = _analyze(source, origin_of(source).keywords | settings)
    except TracekitError as error:
        error.at = KEYWORDS.get(error.at or "", error.at)
        raise
    # A new execution keeps the events alive, but not everything that the checks derived from them.
    kept = result.require_execution()
    trace = accept(kept.trace) if settings.get("accept") else kept.trace
    public = Result(**vars(replace(result, execution=Execution(trace, kept.options))))
    return public if settings.get("accept") else withhold(public)


def _analyze(source: Source | Execution, keywords: Settings) -> RunResult:
    settings = settings_of(keywords)
    progress = keywords.get("progress")
    if isinstance(source, Execution):
        return check_whole(execution_of(source, keywords), settings, progress)
    with Analyst(
        _resources(keywords), for_report=True, progress=progress or Analyst.progress
    ) as analyst:
        trace = trace_of(source, settings, analyst.read)
        return analyst.check(trace, settings, _options(Options(), settings, keywords), progress)


def _resources(keywords: Settings) -> Resources:
    memory = keywords.get("max_memory")
    scratch = keywords.get("scratch")
    try:
        memory = parse_size(memory) if isinstance(memory, str) else memory
    except ValueError as error:
        raise TracekitError("TK320", str(error), at="max_memory=") from None
    return Resources(
        memory,
        keywords.get("engine"),
        None if scratch is None else os.fspath(scratch),
        keywords.get("horizon"),
    )


def _options(base: Options, settings: RunSettings, keywords: Settings) -> Options:
    given = {
        field: getattr(settings.options, field)
        for name, field in OPTION_FIELDS.items()
        if name in keywords
    }
    if "listed" in keywords:
        given |= {"listed": keywords["listed"], "list_repeats": True}
    return replace(base, **given)


def result_of(source: Result | Source | Execution, keywords: Settings) -> Result:
    """A result as it is, or else `analyze`.

    Raises TracekitError TK320 for keywords that come too late to count.
    """
    if not isinstance(source, Result):
        return analyze(source, **keywords)
    for name in keywords:
        raise TracekitError(
            "TK320",
            "a result takes no keywords",
            at=f"{name}=",
            help="give them to tracekit.analyze",
        )
    return source


def execution_of(source: Source | Execution, keywords: Settings) -> Execution:
    """The run as the keywords describe it, not yet checked. Raises as `analyze` does."""
    settings = settings_of(keywords)
    options = _options(
        source.options if isinstance(source, Execution) else Options(), settings, keywords
    )
    is_accepted = keywords.get("accept", False)
    if (
        isinstance(source, Execution)
        and options == source.options
        and not is_accepted
        and not (settings.complete or settings.join or settings.repeats or settings.order)
        and settings.settle is None
        and "channel.fifo" not in settings.check
    ):
        return source  # with all that the caller has already derived from it
    trace = trace_of(source.trace if isinstance(source, Execution) else source, settings)
    return Execution(accept(trace) if is_accepted else trace, options)


def settings_of(keywords: Settings) -> RunSettings:
    """Python's keywords as the settings that the command line has too.

    Raises TracekitError for a wrong keyword.
    """
    known = list(Settings.__annotations__)
    for name in sorted(keywords.keys() - known):
        raise TracekitError(
            "TK320", f"there is no keyword {name}", want=", ".join(known), near=nearest(name, known)
        )

    causality = keywords.get("causality", Options.causality)
    if causality not in get_args(Causality):
        want = ", ".join(get_args(Causality))
        raise TracekitError(
            "TK320", "unknown kind of causality", at="causality=", found=repr(causality), want=want
        )
    if keywords.get("repeats", "keep") not in get_args(Repeats):
        found = repr(keywords["repeats"])
        raise TracekitError(
            "TK320",
            "unknown treatment of equal lines",
            at="repeats=",
            found=found,
            want="keep, drop",
        )
    if keywords.get("order", "lines") not in get_args(Order):
        found = repr(keywords["order"])
        raise TracekitError("TK320", "unknown order", at="order=", found=found, want="lines, times")
    listed = keywords.get("listed", Options.listed)
    if not isinstance(listed, int) or listed < 1:
        raise TracekitError(
            "TK320",
            "invalid number of violations",
            at="listed=",
            found=repr(listed),
            want="1 or more",
        )

    monitors = keywords.get("monitors") or ()
    if isinstance(monitors, str) or not isinstance(monitors, Sequence):
        monitors = (monitors,)
    return RunSettings(
        check=patterns_of(keywords),
        all=keywords.get("everything", False),
        never=names(keywords.get("never")),
        inevitable=names(keywords.get("inevitable")),
        monitor=tuple(monitors),
        per=names(keywords.get("per")),
        rule=names(keywords.get("rules")) + names(keywords.get("rule")),
        from_=with_lines(parse_formats(keywords.get("format")), as_lines(keywords.get("lines"))),
        model=_model(keywords.get("model")),
        expect=keywords.get("expect"),
        causality=causality,
        skew=None if (skew := keywords.get("skew")) is None else parse_seconds(skew, "skew="),
        budget=parse_seconds(keywords.get("budget", Options.budget_s), "budget="),
        complete=keywords.get("complete", False),
        join=keywords.get("join") or None,
        order=keywords.get("order"),
        repeats=keywords.get("repeats"),
        settle=parse_seconds(keywords["settle"], "settle=") if "settle" in keywords else None,
    )


def patterns_of(keywords: Settings) -> tuple[str, ...]:
    """The checks that are asked for, under either spelling."""
    return names(keywords.get("checks")) + names(keywords.get("check"))


def names(given: Any) -> tuple[str, ...]:
    """One name or path, several, or None, as a tuple."""
    several = hasattr(given, "__iter__") and not isinstance(given, str)
    if given is None:
        return ()
    return tuple(map(str, given if several else [given]))


def _model(given: object) -> str | Model | None:
    if given is None:
        return None
    if isinstance(given, str):
        parse_model(given, at="model=")
        return given
    return model_of(given, getattr(given, "__name__", type(given).__name__), at="model=")


def parse_seconds(given: Duration, at: str) -> float:
    given = given.total_seconds() if isinstance(given, timedelta) else given
    try:
        return parse_duration(given if isinstance(given, str) else f"{given}s")
    except ValueError as error:
        raise TracekitError(
            "TK320", str(error), at=at, want='"5ms", a timedelta, or a number of seconds'
        ) from None

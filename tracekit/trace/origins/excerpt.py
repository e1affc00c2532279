"""The mark of an excerpt from `tracekit shrink`: which violation it shows, and how to judge it."""

from collections.abc import Callable, Mapping
from dataclasses import field, fields, replace
from typing import Any

from tracekit.base.arrays import ordinals
from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Assumed, Statement
from tracekit.base.words import count, listed
from tracekit.errors import TracekitError
from tracekit.trace.columns import Column
from tracekit.trace.provenance.marks import EXCERPT
from tracekit.trace.run import Run
from tracekit.trace.trace import RUN_SEQ, Trace


@immutable_value
class Mark:
    """What an excerpt says about itself. It is stored in the run's declarations, under `EXCERPT`.

    Attributes
    ----------
    check, anomaly, event: the violation, and the name of the event that breaks the rule.
    original, events: the name of the original run, and how many events it has.
    coverage: if the violation needs the original as proof, that run's `Run.coverage`, which then
        applies. Else None.
    closes_gaps: whether the events that were left out count as not having happened.
    skew_ns, never, inevitable, causality: the `Options` under which the violation was found.
    needs: the options that name Python code. They must be given again, since a recording never runs
        code.
    cause: the violation's cause as the original showed it, as plain JSON.
    """

    check: str
    anomaly: str
    event: str = ""
    original: str = ""
    events: int = 0
    coverage: Mapping[str, Mapping[str, bool]] | None = None
    closes_gaps: bool = False
    skew_ns: int | None = None
    never: tuple[str, ...] = ()
    inevitable: tuple[str, ...] = ()
    causality: str = "sessions"
    needs: tuple[str, ...] = ()
    cause: Mapping[str, Any] | None = field(default=None, repr=False)

    @property
    def proof(self) -> str:
        """A clause that says whether the excerpt is enough to prove the violation."""
        if self.coverage is None:
            return "the violation stands regardless of what was left out"
        return "the violation may depend on the absence of events, so only the original proves it"

    @property
    def statement(self) -> Statement:
        """What every verdict on the excerpt rests on."""
        run = f"{self.original or 'a run'} with {count(self.events, 'event')}"
        needs = f"; it needs {listed(self.needs)}" if self.needs else ""
        cause = "; the cause was found in the original" if self.cause else ""
        return Statement(
            Assumed.COVERAGE,
            f"this is an excerpt of {run}, and {self.proof}{cause}{needs}",
        )

    def applied(self, trace: Trace) -> Trace:
        """The excerpt as the checks see it. Its events keep their names from the original."""
        if self.coverage is None or trace.outline is not None:
            return trace
        trace = replace(trace, run=replace(trace.run, coverage=self.coverage), complete=True)
        if not self.closes_gaps or RUN_SEQ in trace:
            return trace
        seq = ordinals(trace.process, trace.seq)
        return replace(trace, seq=seq, columns={**trace.columns, RUN_SEQ: Column(trace.seq)})

    def stored_in(self, run: Run) -> Run:
        """The declarations with this mark, without the fields that have their defaults."""
        values = {
            one.name: getattr(self, one.name)
            for one in fields(self)
            if getattr(self, one.name) != one.default
        }
        plain = {
            name: list(value) if isinstance(value, tuple) else value
            for name, value in values.items()
        }
        return run.with_mark(EXCERPT, plain)


def _is_count(value: Any) -> bool:
    return type(value) is int and 0 <= value < 2**62


def _are_strings(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(member, str) for member in value)


_SHAPES: Mapping[str, Callable[[Any], bool]] = {
    **dict.fromkeys(
        ("check", "anomaly", "event", "original"), lambda value: isinstance(value, str)
    ),
    **dict.fromkeys(("events", "skew_ns"), _is_count),
    **dict.fromkeys(("never", "inevitable", "needs"), _are_strings),
    "coverage": lambda value: (
        isinstance(value, dict) and all(isinstance(ends, dict) for ends in value.values())
    ),
    "closes_gaps": lambda value: isinstance(value, bool),
    "causality": lambda value: value in ("sessions", "messages", "both"),
    "cause": lambda value: isinstance(value, dict),
}


def mark_of(trace: Trace) -> Mark | None:
    """The mark of an excerpt, or None for any other trace.

    Raises TracekitError TK107 if it is damaged.
    """
    if not trace.run.marks.is_excerpt:
        return None
    raw = trace.run.other[EXCERPT]
    known = {"check": None, "anomaly": None} | {
        k: raw[k] for k in _SHAPES if isinstance(raw, dict) and k in raw
    }
    for name, value in known.items():
        if not _SHAPES[name](value):
            raise TracekitError(
                "TK107",
                "the metadata of this excerpt is damaged",
                at=trace.path,
                found=f"{name}: {value!r:.80}",
                help="run tracekit shrink on the original again",
            )

    values: dict[str, Any] = {
        name: tuple(one) if isinstance(one, list) else one for name, one in known.items()
    }
    return Mark(**values)

"""What is said about a run that may have stopped making progress."""

from collections.abc import Container, Sequence
from dataclasses import KW_ONLY, asdict, replace
from enum import StrEnum
from typing import Any

from tracekit.base.immutable import immutable_value

LONG_OUTAGE_NS = 10 * 10**9
"""A shorter outage is routine, and needs no story."""
MAX_OUTAGES = 1_000
MAX_TOLD = 3
"""A result has up to `MAX_OUTAGES` past outages, and shows this many. The longest are chosen."""


class State(StrEnum):
    """How sure a finding is. The values appear in the JSON result and never change."""

    STUCK = "stuck"
    """Work is overdue, or a process has died. ``--check progress`` is violated."""
    SUSPECTED = "suspected"
    """It looks stuck, but something that is not recorded may explain it. The check is unknown."""
    NOTED = "noted"
    """It is worth knowing, and decides nothing."""


@immutable_value
class Note:
    """One observation, with the name and the ``file:line`` of the event that shows it."""

    text: str
    event: str | None = None
    source: str | None = None


@immutable_value
class Quote:
    """A line of a log, which stands for `count` lines that differ from it only in their numbers.

    Attributes
    ----------
    role: ``repeated`` since progress stopped, ``rare`` and logged there, the ``last`` of a silent
        process, the one ``before`` a panic, part of a ``panic``, a frame at which
        goroutines are ``blocked``, the ``tester``'s verdict, or an ``error``.
    source, last_source: the places of this line and of the last one like it.
    processes: who logged them, as far as that is known.
    first_ns, last_ns: the first and the last time as they are written, or 0.
    first: the first such line in its log, if this is the last one.
    details: the lines of its stack trace that say most.
    log, others: the name of its log, and the other logs that have such a line.
    shape: its words, and on a second line those of its root cause.
    order: larger for a later line.
    is_recent: whether it is among the last lines of a log.
    complains: whether it has words of failure, an exception or the level of an error.
    is_minor: whether it is unlikely to matter, as a warning at start-up is.
    """

    role: str
    text: str
    source: str
    last_source: str
    count: int = 1
    processes: tuple[str, ...] = ()
    _: KW_ONLY
    first_ns: int = 0
    last_ns: int = 0
    first: Quote | None = None
    details: tuple[Quote, ...] = ()
    log: str = ""
    others: tuple[str, ...] = ()
    shape: str = ""
    order: int = 0
    is_recent: bool = False
    complains: bool = False
    is_minor: bool = False

    def resembles(self, other: Quote) -> bool:
        """Whether two lines differ in a word or two, such as the name of a peer or a thread."""
        words = set(self.shape.split())
        other_words = set(other.shape.split())
        shared = len(words & other_words)
        different = len(words ^ other_words)
        return shared > 2 and different <= max(2, shared // 3)

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return {
            "role": self.role,
            "text": self.text,
            "source": self.source,
            "last_source": self.last_source,
            "count": self.count,
            "processes": list(self.processes),
        }


@immutable_value
class Curve:
    """A process's measure, as steps. `at` counts the chart's unit."""

    process: str
    at: tuple[int, ...]
    values: tuple[int, ...]


@immutable_value
class Chart:
    """The measure that goes flat at `stopped`.

    unit: what `stopped`, `end` and the curves count from the start: ``ns``, ``line`` or ``event``.
    """

    measure: str
    unit: str
    stopped: int
    end: int
    curves: tuple[Curve, ...]


@immutable_value
class Stall:
    """Where a run stopped making progress, and what was observed there.

    Attributes
    ----------
    kind: a stable name: that of the owed work, such as ``commit``, or ``panic``, ``availability``,
        ``leader-churn``, ``errors`` or ``test-failed``.
    event, source: where progress stopped.
    waiting, waits_for: the processes that cannot go on, and those that must act for them.
    waited_ns, usual_ns: how long the work has been owed, and how long it used to take.
    rounds: how many retries or repeated steps the run has gone through since.
    advice: what would settle a suspicion.
    """

    _: KW_ONLY
    state: State
    kind: str
    summary: str
    event: str | None = None
    source: str | None = None
    notes: tuple[Note, ...] = ()
    quotes: tuple[Quote, ...] = ()
    waiting: tuple[str, ...] = ()
    waits_for: tuple[str, ...] = ()
    waited_ns: int | None = None
    usual_ns: int | None = None
    rounds: int | None = None
    chart: Chart | None = None
    advice: str = ""

    @property
    def is_stuck(self) -> bool:
        """Whether it is more than a suspicion or a remark."""
        return self.state is State.STUCK

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return _as_json(self) | {"state": str(self.state)}


@immutable_value
class Outage:
    """A period in which a cluster did not serve, as its servers' logs show it.

    Attributes
    ----------
    summary: a few words, such as ``no leader``.
    from_ns, to_ns: the first sign of it, and its end or else the end of the logs.
    least_ns: a lower bound, if the cluster may have served for some time after `from_ns`.
    may_be_longer: whether `from_ns` is only when a server noticed it, as after a timeout.
    is_open: whether it lasts to the end of the logs.
    event, source: where it began.
    clock_offset_ns: added to a time, it gives the time of day in the log. Only the outages that
        are shown have one.
    notes, quotes: how it began and ended, and the lines that say why. A routine one has none.
    """

    summary: str
    from_ns: int
    to_ns: int
    least_ns: int
    is_open: bool
    event: str
    source: str | None
    may_be_longer: bool = False
    clock_offset_ns: int | None = None
    notes: tuple[Note, ...] = ()
    quotes: tuple[Quote, ...] = ()

    @property
    def duration_ns(self) -> int:
        """How long it lasted from its first sign."""
        return self.to_ns - self.from_ns

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return _as_json(self) | {"duration_ns": self.duration_ns}


def choose_shown(outages: Sequence[Outage]) -> list[Outage]:
    """Returns the longest outages and the open ones, in order."""
    return [outage for outage in outages if outage.clock_offset_ns is not None]


def choose_main(outages: Sequence[Outage]) -> Outage:
    """Returns the outage whose story matters most."""
    return max(
        outages, key=lambda one: (bool(one.notes or one.quotes), one.is_open, one.duration_ns)
    )


def without_text[Story: (Stall, Outage)](story: Story, shown: Container[str] = ()) -> Story:
    """Returns a story whose quotes have only their places and counts, unless they are `shown`."""
    quotes = (one if one.text in shown else replace(one, text="") for one in story.quotes)
    return replace(story, quotes=tuple(quotes))


def _as_json(story: Stall | Outage) -> dict[str, Any]:
    quotes = [quote.to_json() for quote in story.quotes]
    return asdict(story, dict_factory=_with_lists) | {"quotes": quotes}


def _with_lists(fields: list[tuple[str, Any]]) -> dict[str, Any]:
    return {name: list(value) if isinstance(value, tuple) else value for name, value in fields}

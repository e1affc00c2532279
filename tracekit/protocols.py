"""What a protocol that can be simulated offers, and how installed ones are found.

They are found through the entry points ``tracekit.protocols``.

tracekit never imports an implementation: a package offers a `Protocol`, or a function that returns
several by name.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from tracekit.base.plugins import installed, named
from tracekit.errors import TracekitError, nearest
lazy from tracekit.results import CheckResult
lazy from tracekit.trace.trace import Trace

NETWORKS = ("sync", "async", "partial-sync")
MAX_NODES = 1000
STORY = "story"
"""The key in `Run.other` that tells the faults of a run from a search, one sentence for each."""
UNSTRUCK = "unstruck"
"""The key that lists the faults that were asked for, but could not strike."""


@dataclass(frozen=True)
class Mutant:
    """A named bug that a protocol can run with.

    Attributes
    ----------
    breaks: the rule that it breaks, with the paper's section.
    caught_by: the check that must find it.
    """

    name: str
    breaks: str
    caught_by: str


@dataclass(frozen=True)
class Simulation:
    """The parameters of one simulated run.

    Attributes
    ----------
    nodes: the number of processes that run the protocol.
    seed: decides everything random, so the same seed gives the same trace. Over TCP it decides only
        what clients and faults do; the timing is up to the machine.
    network: one of `NETWORKS`.
    faults: names of faults, or the path of a schedule. None lets the seed choose among the
        tolerated ones, and () means no faults.
    mutant: the name of a bug, or None.
    clients, operations: the number of clients, and of operations in total.
    transport: ``sim`` for the simulator, or ``tcp`` for real processes that talk over TCP.
    settings: the protocol's own settings, by name. The others keep their defaults.
    """

    nodes: int
    seed: int = 0
    network: str = "async"
    faults: tuple[str, ...] | None = None
    mutant: str | None = None
    clients: int = 4
    operations: int = 1000
    transport: str = "sim"
    settings: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Setting:
    """An option of a protocol, with its possible values."""

    meaning: str
    values: tuple[str, ...]

    @property
    def default(self) -> str:
        """The first value."""
        return self.values[0]


@dataclass(frozen=True)
class Search:
    """A request to search a protocol's runs for a violation.

    Attributes
    ----------
    seconds: how much work to do, as the time that it usually takes.
    judge: checks a run. Given some of its claims, it may leave out all other checks.
    reads_all: whether the judge looks at more than the claims, so that all events are needed.
    say: shows the progress.
    """

    seconds: float
    judge: Callable[[Trace, Sequence[str]], Sequence[CheckResult]]
    reads_all: bool
    say: Callable[[str], None]


@dataclass(frozen=True)
class Searched:
    """The outcome of a search.

    Attributes
    ----------
    trace: a run with the search's verdict.
    schedule: the file that repeats it, unless it holds.
    report: what was tried, as lines with a label.
    """

    trace: Trace
    schedule: str
    report: Sequence[tuple[str, str]]


@dataclass(frozen=True)
class Protocol:
    """A protocol that can be simulated.

    Attributes
    ----------
    claims: globs of the checks that a correct run passes. They are written to the trace, even with
        a mutant.
    faults: the faults that it tolerates, by name, each with a description.
    other_faults: faults that can be injected but break one of its assumptions.
    settings: its options, by name.
    transports: the values of `Simulation.transport` that it runs on.
    schedule_keys: for each fault, the keys that a schedule file must give, apart from its time.
    schedule: an example of a schedule file.
    simulated_faults: the faults that only the simulator can inject.
    networks: the `NETWORKS` on which its guarantees hold, the usual one first. The others break an
        assumption.
    simulate: produces the trace, and raises TracekitError TK4xx for settings that it cannot run.
        Its second argument, if not None, is called with the number of operations done and their
        total.
    search: searches short runs for a violation, if the protocol can.
    """

    name: str
    summary: str
    reference: str
    claims: tuple[str, ...]
    mutants: tuple[Mutant, ...]
    faults: Mapping[str, str]
    simulate: Callable[[Simulation, Callable[[int, int], None] | None], Trace]
    default_nodes: int = 3
    minimum_nodes: int = 1
    other_faults: Mapping[str, str] = field(default_factory=dict)
    settings: Mapping[str, Setting] = field(default_factory=dict)
    transports: tuple[str, ...] = ("sim",)
    schedule_keys: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    schedule: str = ""
    simulated_faults: tuple[str, ...] = ()
    networks: tuple[str, ...] = ("async", "sync", "partial-sync")
    search: Callable[[Simulation, Search], Searched] | None = None


@cache
def protocols() -> Mapping[str, Protocol]:
    """Every installed protocol by name."""
    return dict(sorted(installed("tracekit.protocols", _adopt).items()))


def find_protocol(name: str) -> Protocol:
    """Returns an installed protocol. Raises TracekitError TK401 if none has this name."""
    known = protocols()
    if name not in known:
        raise TracekitError(
            "TK401",
            f"unknown protocol {name}",
            want=", ".join(known),
            near=nearest(name, known),
            help="tracekit list protocols lists all protocols; for your own, name its .py file",
        )
    return known[name]


def parse_faults(text: str) -> tuple[str, ...]:
    """Returns the faults in a comma-separated list, in which ``none`` stands for nothing."""
    names = (name.strip() for name in text.split(","))
    return tuple(name for name in names if name not in ("", "none"))


def _adopt(name: str, offer: object) -> dict[str, Protocol]:
    offers = offer() if callable(offer) else {name: offer}
    return {name: named(name, protocol, Protocol)[name] for name, protocol in offers.items()}

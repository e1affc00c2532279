"""The assumptions about what orders events in real time, which many checks share."""

from copy import copy

from tracekit.base.statements import Assumed, Key, Statement, facts_of
from tracekit.trace.provenance.guesses import IN_LINE_ORDER, Guess
lazy from tracekit.order.physical_clocks.clock_sources import ACROSS_SOURCES

BY_INDEX = Statement(
    Assumed.REAL_TIME,
    "index (one recorder)",
    plain="events happened in the order of `index`",
    key=Key.BY_INDEX,
    routine=True,
)
BY_ROWS = Statement(
    Assumed.REAL_TIME,
    "file order (assumed to come from one recorder)",
    plain=IN_LINE_ORDER,
    key=Key.BY_ROWS,
)
BY_SIMULATOR = Statement(
    Assumed.REAL_TIME, "the simulator's clock", plain="times are the simulator's", obvious=True
)
ONE_CLOCK = Guess(
    Assumed.REAL_TIME,
    "one shared clock",
    "assumed",
    "--skew DURATION",
    plain="all times come from one clock",
)
ONLY_MESSAGES = Statement(
    Assumed.REAL_TIME,
    "happens-before only",
    plain="only messages show the order of events",
    routine=True,
)


def across_sources(assumption: str) -> Statement:
    """Marks an assumption about real time as that of a check which compared several sources."""
    if not isinstance(assumption, Statement):
        assumption = Statement(Assumed.REAL_TIME, assumption)
    marked = copy(assumption)
    marked.facts = {**marked.facts, ACROSS_SOURCES: True}
    return marked


def assume_order(subject: str, source: str) -> Statement:
    """Returns an assumption such as ``lock order: index (one recorder)``."""
    return Statement(Assumed.REAL_TIME, f"{subject}: {source}", **facts_of(source))

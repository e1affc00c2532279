"""How a protocol declares the work that it owes: what opens it, what closes it, whom it waits for.

A family does that in a module ``progress.py``, with a function ``find_work(execution)``.
`tracekit.analysis.progress` alone decides whether open work is overdue. Events are given as rows
of the trace.
"""

from collections.abc import Callable, Sequence
from dataclasses import field

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.base.words import plural
from tracekit.execution import Execution
from tracekit.order.precedence.chronology import Chronology
from tracekit.trace.trace import Trace

OPEN = NO_EVENT = -1
NO_ROWS = np.empty(0, np.int64)
MIN_WAIT_NS = 10**9
"""A busy disk or scheduler explains a shorter wait."""
MIN_RETRIES = 6
"""Chance explains fewer attempts, as with split votes."""


@immutable
class Wait:
    """What one open piece of work waits for.

    Attributes
    ----------
    missing: what did not happen, as the start of a sentence that goes on with "in the last 6 s":
        ``Nothing was committed``.
    notes: sentences about what was observed, each with its event or `NO_EVENT`. They follow the
        waits to their root.
    waiting, waits_for: the processes that cannot go on, and those that must act for them.
    retries: one event for each attempt at this work, if the protocol has attempts.
    failures: the events that show a failed attempt, if the protocol has any. They are quoted.
    request: the event whose line tells this piece from the others, if no sentence can.
    overtaken: the most pieces that one other process has finished meanwhile. Each is a round.
    is_certain: nothing can end the wait, as in a deadlock, so its length does not matter.
    has_lapsed: the protocol may drop this work. It is only a lead for a test that has failed.
    is_local: the others get on without the owner, so a test may have stopped it on purpose.
    is_cut_off: the owner also acts as if it could not reach the others.
    done_by: the process that did this work last, and may still be doing it for the others.
    bystanders: processes whose errors are beside the point, such as a leader that was left behind.
    done_if: an RE2 expression for a line of the owner that may close the work in other words.
    named_by: one for a line about this very piece. Whoever keeps writing those is still waiting.
    may_be_done: the closing line is probably just missing, unless lines keep naming the piece.
    own_step: if the owner has all that it needs, an expression for lines about the step it owes.
    spare: how many of `waits_for` the work can do without.
    is_of_clients: those that wait come and go, so their silence means nothing.
    has_pace: whether the finished pieces are alike enough to be named for comparison.
    advice: what would settle a wait that `Work.may_be_abandoned`.
    """

    missing: str
    notes: Sequence[tuple[str, int]]
    waiting: Sequence[str]
    waits_for: Sequence[str] = ()
    retries: Int64 = field(default_factory=lambda: NO_ROWS)
    overtaken: int = 0
    is_certain: bool = False
    has_lapsed: bool = False
    is_local: bool = False
    is_cut_off: bool = False
    done_by: str = ""
    done_if: str = ""
    bystanders: Sequence[str] = ()
    failures: Int64 = field(default_factory=lambda: NO_ROWS)
    request: int = NO_EVENT
    named_by: str = ""
    may_be_done: bool = False
    own_step: str = ""
    spare: int = 0
    is_of_clients: bool = False
    has_pace: bool = True
    advice: str = ""


@immutable
class Measure:
    """A number that grows at each process while the work gets done, and the events that set it."""

    name: str
    rows: Int64
    values: Int64


@immutable
class Work:
    """All pieces of one kind of work. The finished ones show the run's own pace.

    Attributes
    ----------
    kind: a stable name, such as ``commit``. It is the anomaly of ``--check progress``.
    piece: what one is called, with its article: ``an entry``.
    opened, closed: the events at both ends of each piece; `OPEN` if it is still owed. Pieces that
        were given up are left out.
    owner: the process whose log would show that the piece is done. A stopped one owes nothing.
    describe: says what the open piece with this number waits for. It is called for only a few.
    queue: equal for pieces that wait in one line, so that closing any of them is progress for all.
        By default there is one line.
    measure: by default, how many pieces each process has closed.
    undescribed: if the recording cannot show a closing, the line that is needed; see `lacks_line`.
    patience_ns: how long a wait without retries is normal, whatever the pace is.
    may_deadlock: whether a wait may be `Wait.is_certain`, so that even a recent one is described.
    may_be_abandoned: whether it may stay open in a healthy run, as when its owner leaves without a
        word. A long wait then only keeps ``--check progress`` from passing.
    ended_by: the verbs whose lines can end a wait, apart from faults. By default, any can.
    """

    kind: str
    piece: str
    opened: Int64
    closed: Int64
    owner: Int64
    describe: Callable[[int], Wait]
    queue: Int64 | None = None
    measure: Measure | None = None
    undescribed: str = ""
    patience_ns: int = MIN_WAIT_NS
    may_deadlock: bool = False
    may_be_abandoned: bool = False
    ended_by: Sequence[str] = ()

    @property
    def pieces(self) -> str:
        """What several are called: ``entries``."""
        return plural(self.piece.partition(" ")[2])


def chronology_of(execution: Execution) -> Chronology:
    """The order of a run's events. Get it with ``execution.derive(chronology_of)``."""
    return Chronology(execution.trace)


def has_verb(trace: Trace, *verbs: str) -> bool:
    """Whether one of the user's templates has one of these verbs, even if no line matches it."""
    described = [account for account in trace.accounts if account.is_described]
    used = {verb for account in described for use in account.templates for verb in use.verbs}
    return not used.isdisjoint(verbs)


def lacks_line(trace: Trace, closings: Int64, what: str, *verbs: str) -> str:
    """Names the line that closes some work, unless the recording can show it.

    It can if it has one of the `closings`, or a template with one of the verbs, or if it comes
    from a reference protocol.

    what: continues "the line in which", such as ``a server commits``.
    """
    is_known = trace.run.protocol and trace.run.network
    if len(closings) or is_known or has_verb(trace, *verbs):
        return ""
    return f"{what} (=> {verbs[0]})"

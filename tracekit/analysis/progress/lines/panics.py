"""Finds a panic or a traceback that its process does not come back from.

A process has usually survived an exception if it logs anything else afterward. However, a
shutdown hook logs while the process dies. And a new process may die like the old one, so it must
get further than that one did.
"""

import re

import numpy as np

from tracekit.analysis.progress.lines.quotes import MIN_REPEATS, quote
from tracekit.analysis.progress.lines.stretch import Stretch
from tracekit.analysis.stall import Quote
from tracekit.analysis.summary.panics import MAX_STACK, read_stack
from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.english.activity import READY, STARTS, STOPS
from tracekit.english.trouble import (
    ABORT,
    FATAL,
    HANG,
    SIGNAL,
    STOPPED_BY_USER,
    TRACEBACK,
    UNCAUGHT,
)
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary.server import SHUTDOWN_NS, STARTED, STOPPING
lazy from tracekit.inputs.lines.table import STAMP  # Only a run with a panic needs it.
lazy from tracekit.inputs.parse.runners.headers import FAILURE_REPORT

EXCEPTION = f"{TRACEBACK}|{UNCAUGHT}|{FATAL}"
"""Matches a failure that a program may survive."""
ANY_PANIC = f"{ABORT}|{EXCEPTION}"
ENDS_SESSION = r"\bFATAL:  "
"""PostgreSQL ends one connection this way. Its lines appear in the logs of servers that run it."""
LAST_WORDS = 20
"""While a runtime prints a panic, other threads may still log this many lines."""
STRAGGLERS = 2
"""Even an event may follow it within this many lines."""
HOOK_NS = 5 * 10**9
"""A shutdown that begins later than this after a panic has another cause."""


@immutable
class Panic:
    """Where a process died, and the lines that say why. `process` is empty if it is not known.

    is_starting: it was started again, and the log ends before it gets back to work.
    """

    process: str
    at: int
    quotes: tuple[Quote, ...]
    is_hang: bool = False
    is_starting: bool = False


def shows_work(trace: Trace) -> Bool:
    """Which events show more than that a process starts or shuts down."""
    return ~trace.is_kind(Kind.RESTART) & ~trace.named(STARTED, STOPPING)


def find_panic(stretch: Stretch, trace: Trace) -> Panic | None:
    """The first panic after which its process does not get back to work."""
    is_panic = stretch.search(ANY_PANIC) & (stretch.rows < 0)
    is_panic &= ~np.logical_or.accumulate(stretch.search(FAILURE_REPORT))  # The runner caught it.
    if trace.run.system:
        is_panic &= ~stretch.search(ENDS_SESSION)
    if stretch.table is None or not is_panic.any():
        return None
    signs = _SignsOfLife(stretch, trace, is_panic)
    survived = set()
    for at in np.flatnonzero(is_panic)[-MAX_STACK:].tolist():
        lines = read_stack(stretch.table, at)
        shape = stretch.shapes.codes[lines[0]]
        if shape in survived or re.search(STOPPED_BY_USER, stretch.text(lines[0])):
            continue
        earlier, later = signs.split_own_lines(at)
        is_restarted = signs.is_restarted(later)
        if is_restarted and signs.is_superseded(at, earlier, later):
            continue
        if not is_restarted and signs.goes_on(at, earlier, later):
            if signs.proves_harmless(at, later):
                survived.add(shape)
            continue

        if re.search(HANG, stretch.text(at)):
            return Panic("", at, (quote(stretch, "panic", at),), is_hang=True)
        before = [quote(stretch, "before", at - 1)] if at else []
        quotes = (*before, *(quote(stretch, "panic", line) for line in lines))
        is_starting = is_restarted and not signs.has_failed_before(at, earlier)
        return Panic(stretch.writer(at), at, quotes, is_starting=is_starting)
    return None


class _SignsOfLife:
    """What the lines around panics say about their processes.

    The methods take a panic's position, and those of its process's `earlier` and `later` lines.

    Attributes
    ----------
    is_familiar, is_usual: the lines whose shapes occur before the first panic at all, or often.
    is_logged: the lines that belong to no panic and no stack.
    """

    def __init__(self, stretch: Stretch, trace: Trace, is_panic: Bool) -> None:
        self.stretch = stretch
        self.is_panic = is_panic
        self.is_abort = stretch.search(ABORT)
        self.is_fatal = stretch.search(FATAL)
        self.shapes = stretch.shapes.codes
        healthy = slice(np.argmax(is_panic))
        occurrences = np.bincount(stretch.groups[healthy], minlength=len(stretch))
        self.is_familiar = isin(self.shapes, self.shapes[healthy])
        self.is_usual = occurrences[stretch.groups] >= MIN_REPEATS

        is_event = stretch.rows >= 0
        self.is_work = isin(stretch.rows, np.flatnonzero(shows_work(trace)))
        self.is_stamped = stretch.search(STAMP)
        names = "|".join(map(re.escape, stretch.writers.labels))
        is_signed = stretch.writers.present & stretch.search(rf"^\[?(?:{names})\]? ")
        is_entry = (self.is_stamped | is_signed | self.is_familiar) & stretch.search(r"^\S")
        is_unusual = ~self.is_usual & ~self.is_work
        is_marked_stop = isin(stretch.rows, np.flatnonzero(trace.named(STOPPING)))
        self.is_signal = stretch.search(SIGNAL)
        self.is_stop = is_marked_stop | (is_unusual & stretch.search(STOPS))
        self.is_start = is_event & ~self.is_work & ~is_marked_stop
        is_banner = (self.shapes == self.shapes[0]) & ~is_panic
        self.is_start |= is_unusual & is_entry & (stretch.search(STARTS) | is_banner)
        self.is_ready = stretch.search(READY)
        self.is_logged = (is_entry | is_event) & ~is_panic

    def split_own_lines(self, at: int) -> tuple[Int64, Int64]:
        """The lines of the last process to log, before a panic and after it, without stacks."""
        writers = self.stretch.writers
        is_own = self.is_logged.copy()
        named = np.flatnonzero(writers.present[: at + 1])
        if len(named):
            is_own &= writers.codes == writers.codes[named[-1]]
            is_own |= self.is_panic & isin(writers.codes, [writers.codes[named[-1]], -1])
        else:
            is_own |= self.is_panic
        own = np.flatnonzero(is_own)
        return own[own < at], own[own > at]

    def is_restarted(self, later: Int64) -> bool:
        """Whether a new process starts before the old one has done any more work."""
        soon = later[:LAST_WORDS]
        telling = soon[self.is_start[soon] | self.is_work[soon] | self.is_usual[soon]]
        return bool(self.is_start[telling[:1]].any())

    def is_superseded(self, at: int, earlier: Int64, later: Int64) -> bool:
        """Whether the new process gets back to work, or has a panic of its own."""
        life = later[np.argmax(self.is_start[later]) :]
        if (self.is_work | self.is_panic)[life].any() or self._lasts(life[0], life[-1]):
            return True
        if self.has_failed_before(at, earlier):
            last_life = earlier[earlier >= earlier[self.is_start[earlier]][-1]]
            return not isin(self.shapes[life], self.shapes[last_life]).all()
        return len(life) > LAST_WORDS or bool((self.is_usual | self.is_ready)[life].any())

    def has_failed_before(self, at: int, earlier: Int64) -> bool:
        """Whether the same panic also ended an earlier process, and no work was done since."""
        alike = earlier[self.shapes[earlier] == self.shapes[at]]
        since = earlier[earlier > alike[-1]] if len(alike) else alike
        return bool(self.is_start[since].any() and not (self.is_work | self.is_usual)[since].any())

    def goes_on(self, at: int, earlier: Int64, later: Int64) -> bool:
        """Whether the process logs more than its last words."""
        later = later[self.is_logged[later]]
        if self.is_abort[at]:
            has_event = self.is_work[later[later > at + STRAGGLERS]].any()
            return bool(has_event or self.is_familiar[later].sum() > LAST_WORDS)
        return len(later) > 0 and not self._is_shutdown_hook(at, earlier, later)

    def proves_harmless(self, at: int, later: Int64) -> bool:
        """Whether the process surely outlived a panic, so that its repeats need not count."""
        if self.is_fatal[at]:  # The later lines may be a start, in words that we do not know.
            return bool((self.is_work | self.is_usual)[later].any())
        return not self.is_abort[at]

    def _is_shutdown_hook(self, at: int, earlier: Int64, later: Int64) -> bool:
        """Whether the later lines are those of a shutdown that nobody had asked for."""
        stops = later[self.is_stop[later]]
        if not len(stops) and self.is_fatal[at] and len(later) <= LAST_WORDS:
            # After a line that announces the end, a hook need not say so again.
            stops = later[:0] if (self.is_ready | self.is_familiar)[later].any() else later[-1:]
        if not len(stops) or self.is_work[later].any() or self._lasts(at, later[-1]):
            return False
        recent = earlier[-LAST_WORDS:]
        recent = recent[recent > recent[self.is_start[recent]].max(initial=-1)]
        if (self.is_stop | self.is_signal)[recent].any() or self.is_signal[later].any():
            return False
        has_worked = self.is_familiar[later[later < stops[0]]].any()
        has_worked |= self.is_usual[later].sum() >= MIN_REPEATS
        # A stack without a timestamp has the time of the line above it, which may be much older.
        is_late = self.is_stamped[at] and self._lasts(at, stops[0], HOOK_NS)
        return not has_worked and not is_late

    def _lasts(self, first: int, last: int, limit_ns: int = SHUTDOWN_NS) -> bool:
        times = self.stretch.times
        return times is not None and bool(times[last] - times[first] > limit_ns)

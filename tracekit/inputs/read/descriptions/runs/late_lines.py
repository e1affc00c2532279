"""Finds the lines that the servers of one test print after the next test has begun.

    S0 sends a heartbeat in term 1
    ... Passed
    S0 sends a heartbeat in term 1       continues the test before, so it may be late
    S1 stands in term 1                  the first line that is surely of the new servers

Nobody leads before the first candidacy, so this heartbeat is left out. Other lines only may be
late, and a violation counts if it remains without them. Old servers that go on printing after the
new ones have begun cannot be told from them, so then no violation counts.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, order_by, unique
from tracekit.base.statements import Assumed
from tracekit.inputs.read.descriptions.events import select
from tracekit.inputs.read.descriptions.log import DescribedLog, count_within
from tracekit.inputs.read.descriptions.runs.counters import COMMITTED, TERM, Counter, read_counters
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

MAX_LATE_TERMS = 2
"""How many more elections a server may see before it notices that it was stopped."""
MAX_LATE_HEARTBEATS = 8
"""A last heartbeat may take one line for each peer."""
ADVICE = "run this test by itself"


class LateLines:
    """The late lines of one log. `runs` has the run of each row."""

    def __init__(self, log: DescribedLog, events: Events, runs: Int64) -> None:
        self.log = log
        self._runs = runs
        self._is_late = np.zeros(len(log), np.bool_)
        self._is_heartbeat = np.zeros(len(log), np.bool_)
        self._is_straggler = np.zeros(len(log), np.bool_)
        self._counters = read_counters(log, events) if runs.any() else {}
        if self._counters:
            self._is_late = self._find_last_lines()
        if TERM in self._counters:
            self._is_straggler[self._find_stragglers(self._counters[TERM])] = True

    @property
    def may_be_late(self) -> Bool:
        """Which rows may be those of the run before. Beside a straggler, any may be."""
        return self._is_late | isin(self._runs, self._runs[self._is_straggler])

    def doubt(self, events: Events, build: Callable[[Events], Trace]) -> list[Guess]:
        """Returns a guess if a run may have lines of the one before."""
        is_late = self._is_late[events.rows]
        is_straggler = self._is_straggler[events.rows]
        reread = None
        if is_straggler.any():
            row = events.rows[is_straggler.argmax()]
        elif is_late.any():
            row = events.rows[is_late.argmax()]
            reread = partial(build, self.remove(events))
        else:
            return []
        other = Alternative(
            "a server of the run before was still printing",
            f"{self.log.place(row)} continues that run",
            ADVICE,
            reread,
            reverses=(VIOLATION,),
        )
        chosen = "no line is left from an earlier run"
        return [Guess(Assumed.READER, chosen, "assumed", ADVICE, [other])]

    def remove_certain(self, events: Events) -> Events:
        """Returns some events without an old leader's heartbeats before a run's first candidacy."""
        is_certain = self._is_late & self._is_heartbeat
        if not is_certain.any():
            return events
        terms = self._counters[TERM]
        others = terms.take(np.flatnonzero(~is_certain[terms.row] & (terms.value > 0)))
        numbers, firsts = np.unique(self._runs[others.row], return_index=True)
        opens_election = others.stands[firsts] & (others.value[firsts] == 1)
        is_certain &= isin(self._runs, numbers[opens_election])
        return select(events, np.flatnonzero(~is_certain[events.rows]))

    def remove(self, events: Events) -> Events:
        """Returns some events without those that may be the last lines of an earlier run."""
        is_late = self._is_late[events.rows]
        return select(events, np.flatnonzero(~is_late)) if is_late.any() else events

    def _find_last_lines(self) -> Bool:
        """Returns which rows continue the run before, ahead of the first that does not."""
        runs = self._runs
        continues, is_fresh, has_term, has_index = np.zeros((4, len(runs)), np.bool_)
        for name, counter in self._counters.items():
            is_old = self._continues(name, counter)
            continues[counter.row[is_old]] = True
            is_fresh[counter.row[~is_old & (counter.value > 0)]] = True  # Starting up shows zeros.
            (has_term if name == TERM else has_index)[counter.row] = True

        fresh_rows = np.flatnonzero(is_fresh)
        numbers, firsts = np.unique(runs[fresh_rows], return_index=True)
        first_fresh = np.zeros(runs.max() + 1, np.int64)
        first_fresh[numbers] = fresh_rows[firsts]
        start = first_fresh[runs]
        # New servers begin with an election. If a command comes first, that election is above it.
        is_election = has_term & ~has_index
        is_late: Bool = continues & (np.arange(len(runs)) < start)
        is_late &= is_election[start] | ~is_election | self._is_heartbeat
        return is_late

    def _continues(self, name: str, counter: Counter) -> Bool:
        """Returns which events the servers of the run before could have printed next."""
        run = self._runs[counter.row]
        own_end, end = self._find_previous_ends(counter)
        value = counter.value
        if name != TERM:
            is_next = value >= own_end if name == COMMITTED else value > own_end
            return (run > self._runs[counter.row[:1]]) & is_next & (value > 0)

        reigns = combine_codes(run, counter.server, value)
        has_heartbeats = len(unique(reigns[counter.leads])) < counter.leads.sum()
        earlier, current = np.split(
            combine_codes(concat(run + 1, run), np.tile(counter.server, 2), np.tile(value, 2)), 2
        )
        has_led = counter.leads & isin(current, earlier[counter.leads])
        is_heartbeat = has_heartbeats & (count_within(reigns) <= MAX_LATE_HEARTBEATS)
        self._is_heartbeat[counter.row[has_led & is_heartbeat]] = True
        is_new_election = (value <= 1) & (counter.stands | (counter.answer >= 0))
        is_new_election |= counter.leads & (value <= end)
        is_near = (value >= np.maximum(own_end, 1)) & (value <= end + MAX_LATE_TERMS)
        return is_near & np.where(has_led, is_heartbeat, ~is_new_election)

    def _find_previous_ends(self, counter: Counter) -> tuple[Int64, Int64]:
        """Returns for each event its server's last value in the run before, and the highest such.

        A run's highest value will not do, because that may be in a late line too.
        """
        run = self._runs[counter.row]
        _, from_end = np.unique(combine_codes(run, counter.server)[::-1], return_index=True)
        last = len(counter) - 1 - from_end
        shape = (run.max(initial=0) + 2, counter.server.max(initial=0) + 1)
        ends = np.full(shape, -MAX_LATE_TERMS - 1)
        ends[run[last] + 1, counter.server[last]] = counter.value[last]
        return ends[run, counter.server], ends.max(axis=1)[run]

    def _find_stragglers(self, terms: Counter) -> Int64:
        """Returns the later rows after which a term falls from where the run before ended."""
        terms = terms.take(np.flatnonzero(~self._is_late[terms.row]))
        terms = terms.take(order_by(terms.server))
        run = self._runs[terms.row]
        _, end = self._find_previous_ends(terms)
        continues = np.abs(terms.value - end) <= MAX_LATE_TERMS
        falls = (np.diff(terms.value) < 0) & (np.diff(terms.server) == 0) & (np.diff(run) == 0)
        return terms.row[np.flatnonzero(falls & continues[:-1])]

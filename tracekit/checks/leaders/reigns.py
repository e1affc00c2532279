"""The periods in which each leader led."""

from typing import Literal

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, ends_run, order_by
from tracekit.base.immutable import immutable
from tracekit.checks.leaders.roles import Roles
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.timeline import Timeline
from tracekit.order.precedence.real_time import physical_clock
from tracekit.trace.schema import Kind
from tracekit.vocabulary import server

ENDINGS = ("unknown", "crashed", "stepped down", "still leading")
ENDING_CODES = ("unknown", "crashed", "stepped-down", "still-leading")
"""The same endings for programs. They appear in the JSON result and never change."""
UNKNOWN, CRASHED, STEPPED_DOWN, STILL_LEADING = range(4)


@immutable
class Reigns(Facts):
    """Periods in which a process acted as the leader. `at` is the first event that shows each.

    Attributes
    ----------
    last: the last event that shows it.
    until: the event that ended it. If none is recorded, that is `last`.
    ending: an index into `ENDINGS`.
    """

    leader: Int64
    term: Int64
    last: Int64
    until: Int64
    ending: Int64


@immutable
class Reign:
    """One of the `Reigns`, with names and times instead of positions.

    Attributes
    ----------
    term: None if the protocol numbers none. term_word: what the protocol calls a term.
    ending: an index into `ENDINGS`.
    first_row, last_row: the rows of the events at which it began and ended.
    from_ns, to_ns: their times, if they have any.
    """

    leader: str
    group: str
    term: int | None
    term_word: str
    ending: int
    first_row: int
    last_row: int
    from_ns: int | None
    to_ns: int | None

    def began_before(self, time_ns: int) -> bool:
        """Whether it is known to have begun before a time."""
        return self.from_ns is not None and self.from_ns < time_ns

    def began_between(self, since_ns: int, until_ns: int) -> bool:
        """Whether it is known to have begun between two times, inclusive."""
        return self.from_ns is not None and since_ns <= self.from_ns <= until_ns

    def ended_before(self, time_ns: int) -> bool:
        """Whether its last event is before a time.

        A reign that lasts to the end of the recording has not ended.
        """
        return self.ending != STILL_LEADING and self.to_ns is not None and self.to_ns < time_ns


def times_of(view: Timeline) -> Int64:
    """The time of each event since some origin that precedes them all; -1 where it is absent."""
    clock = physical_clock(view.trace)
    time = view.numbers(clock)
    origin = int(time.min(initial=0))
    if origin >= -1:
        return time
    # Times without a date lie before 1970.
    return np.where(view.present(clock), time.astype(np.int64) - origin, -1)


def next_stop(goes_on: Bool, at: Int64) -> Int64:
    """For each position, the next one that does not continue its state.

    That may be past its process's last event.
    """
    stops = concat(np.flatnonzero(~goes_on), len(goes_on))
    following: Int64 = stops[np.searchsorted(stops, at, side="right")]
    return following


def reigns_of(roles: Roles, time: Int64) -> Reigns:
    """The reigns of each section, in the order of their terms. O(n).

    If some have no term, they are in the order of their times.
    """
    view = roles.view
    leads = roles.leads

    # The term of a reign may be recorded only after its start.
    same_term = (view.before(roles.term) == roles.term) | (view.before(roles.term) < 0)
    goes_on = leads & (view.before(leads) == 1) & same_term & ~view.kind(Kind.RESTART)
    at = np.flatnonzero(leads & ~goes_on)
    stop = next_stop(goes_on, at)
    last = stop - 1
    following = np.minimum(stop, len(leads) - 1)
    log_ends = (stop == len(leads)) | view.first[following]

    # These events show that the process has lost the lead, but not when.
    noticed_late = view.named("raft.restart", "raft.init", "zab.start", "lock.lack")
    noticed_late = noticed_late | view.kind(Kind.RESTART) | view.named(server.STARTED)
    crashed = (view.kind(Kind.CRASH) | view.named("raft.crash", server.FATAL))[following]
    ending = np.select(
        [log_ends | noticed_late[following], crashed], [UNKNOWN, CRASHED], STEPPED_DOWN
    )
    until = np.where(ending == UNKNOWN, last, following)
    reigns = Reigns(at, view.process[at], roles.term[last], last, until, ending)
    named = roles.named
    if named is not None:
        reigns += Reigns(
            named.at, named.process, named.term, named.at, named.at, np.full(len(named), UNKNOWN)
        )

    section = view.sections.of(reigns.at)
    has_terms = ~view.sections.having(reigns.at[reigns.term < 0])[section]
    sort_term = np.where(has_terms, reigns.term, 0)
    order = order_by(section, sort_term, time[reigns.at], view.rows[reigns.at])

    # A section's last reign may still go on if the leader's own log ends during it.
    is_from_own_log = order < len(at)
    latest = order[ends_run(section[order]) & is_from_own_log]
    latest = latest[log_ends[latest]]

    # A log also ends when its process is killed. Later trouble suggests that.
    troubles = np.flatnonzero(roles.stands | view.named(server.NOT_SERVING))
    last_trouble = view.sections.maximum(troubles, time[troubles])
    is_challenged = (last_trouble[section[latest]] > time[last[latest]]) & (not roles.all_recorded)
    reigns.ending[latest] = np.where(is_challenged, UNKNOWN, STILL_LEADING)
    return _with_kills(view, reigns[order], time)


def _with_kills(view: Timeline, reigns: Reigns, time: Int64) -> Reigns:
    """Ends a reign where a tester killed the leader, which its own log cannot show."""
    kills = np.flatnonzero(view.named("fault.kill") & (time >= 0))
    if not len(kills) or not len(reigns):
        return reigns
    kills = kills[order_by(time[kills], -kills)]
    victims = view.texts("fault.process", lambda name: view.codes.get(name, -1), kills)

    began = time[reigns.at]
    is_last = ends_run(view.sections.of(reigns.at))
    next_began = np.where(is_last, np.iinfo(np.int64).max, np.roll(began, -1))
    first_kill = first_from(victims, time[kills], reigns.leader, began, "left")
    is_killed = (began >= 0) & (first_kill >= 0) & (time[kills[first_kill]] <= next_began)
    is_open = (reigns.ending == UNKNOWN) | (reigns.ending == STILL_LEADING)
    hit = is_open & is_killed
    reigns.until[hit] = kills[first_kill[hit]]
    reigns.ending[hit] = CRASHED
    return reigns


def first_from(
    owners: Int64, times: Int64, owner: Int64, since: Int64, side: Literal["left", "right"]
) -> Int64:
    """For each `owner`, the index of its first event from the time `since` on; -1 if there is none.

    owners, times: those of the events. side: ``right`` leaves out the events at that very time.
    """
    # Events and queries share one code that sorts by owner and then by time.
    codes = combine_codes(concat(owners, owner), concat(times, since))
    event_codes = codes[: len(owners)]
    query_codes = codes[len(owners) :]
    order = order_by(event_codes)
    position = np.searchsorted(event_codes[order], query_codes, side)

    # The appended -1 answers queries that sort after every event.
    first = concat(order, -1)[position]
    is_own = concat(owners, -1)[first] == owner
    return np.where(is_own, first, -1)

"""When a cluster was down. No other code derives that from its servers' events.

A killed server cannot log its death, and a healthy leader may log nothing for hours. So downtime is
measured as the followers see it. Each sign of service proves that the cluster was up at that
moment, and only the *gaps* between those signs can hold an outage:

    n1   leads .........................x
    n2   follows   restarts   follows       lost n1   stands   leads
    n3   follows                                lost n1              follows
                |---- gap ----|      |---------- gap ----------|
                                            |----- outage -----|

A gap has an outage if it ends with a new leader, or if a server that kept running had to wait in it.
The first gap above has neither. The outage begins with the first trouble. If the old leader ran on
after that, the trouble may have been one follower's own, and the logs give only bounds.
"""

from dataclasses import KW_ONLY
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, max_by_group, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.leaders.reigns import CRASHED, STEPPED_DOWN, Reigns, first_from
from tracekit.checks.leaders.roles import Roles
from tracekit.checks.leaders.signs import Signs, State, find_signs
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.vocabulary import server

DETECTION_NS = 15 * 10**9
"""The followers of most systems all notice within this time that their leader is gone."""
TAKEOVER_NS = 2 * 10**9
"""A follower may log that it has a new leader this much earlier than the leader itself does."""
RESTARTING = (State.STOPPED, State.DEAD, State.STARTING)


@immutable
class Gaps(Facts):
    """Periods without a sign of service. `at` is the sign that ends each, or else its last one.

    Attributes
    ----------
    start, stop: the range of its signs in `Availability.signs`.
    served: the sign of service before it, or -1.
    attempt: its first attempt, or -1.
    is_open: whether it lasts to the end of the recording.
    old, new: the reign before it and the one that ends it, as indexes of the reigns, or -1.
    """

    _: KW_ONLY
    start: Int64
    stop: Int64
    served: Int64
    attempt: Int64
    is_open: Bool
    old: Int64
    new: Int64


@immutable
class Outages(Facts):
    """Periods without service, from the event `at` to the event `until`.

    Attributes
    ----------
    latest: the event at which it began at the latest. It is `until` if nobody noticed it.
    last_seen: the old leader's last event as leader before the end, or -1.
    is_dated: whether an event shows when that leader was lost. If not, the followers took an
        unknown time to notice.
    is_partial: whether only a minority noticed it. The others may have served, or been frozen.
    gap: its index in `Availability.gaps`.
    """

    until: Int64
    latest: Int64
    last_seen: Int64
    is_dated: Bool
    is_partial: Bool
    gap: Int64


class Availability:
    """The timeline of each section of a view. All events are positions in that view.

    Parameters
    ----------
    time: of each event as `times_of` gives it, so never negative unless it is absent.
    rank: orders the events. By default, their times do.

    Attributes
    ----------
    signs: in order within each section.
    """

    def __init__(
        self, roles: Roles, reigns: Reigns, time: Int64, rank: Int64 | None = None
    ) -> None:
        self.roles = roles
        self.view = view = roles.view
        self.time = time
        self.reigns = reigns if roles.leaders_serve else reigns[:0]
        signs = find_signs(roles, self.reigns, time)
        when = time if rank is None else rank
        self.signs = signs[
            order_by(view.sections.of(signs.at), when[signs.at], view.rows[signs.at])
        ]
        self._section = view.sections.of(self.signs.at)

    def signs_in(self, gap: int) -> Signs:
        """Returns the signs of one gap."""
        return self.signs[self.gaps.start[gap] : self.gaps.stop[gap]]

    @cached_property
    def last_signs(self) -> Signs:
        """The last sign of each server."""
        return self.signs.by("at")[::-1].first("server")

    # Gaps

    @cached_property
    def gaps(self) -> Gaps:
        """The gaps in which anything happened, in order."""
        signs = self.signs
        begun_reign = np.full(len(signs), -1)
        sign, reign = signs.join(self.reigns, "at")
        begun_reign[sign] = reign
        serves = (signs.shows == State.SERVING) & ~self._anticipates(begun_reign)

        is_last = np.diff(self._section, append=-1) != 0
        last = np.flatnonzero(serves | is_last)
        first = concat(0, last + 1)[:-1]
        is_eventful = (first < last) | ~serves[last] | (begun_reign[last] >= 0)
        first = first[is_eventful]
        last = last[is_eventful]

        served = np.where(is_last[first - 1], -1, signs.at[first - 1])
        attempt = self._find_first(signs.shows == State.WAITING, first, last + 1)
        new = begun_reign[last]
        old = np.where(new >= 0, new - 1, np.maximum.accumulate(begun_reign)[last])
        old_section = concat(self.view.sections.of(self.reigns.at), -1)[old]
        old[old_section != self._section[last]] = -1
        return Gaps(
            at=signs.at[last],
            start=first,
            stop=last + 1,
            served=served,
            attempt=attempt,
            is_open=~serves[last],
            old=old,
            new=new,
        )

    def _anticipates(self, begun_reign: Int64) -> Bool:
        """Which signs are about the next leader, whose own line has a later time."""
        signs = self.signs
        elections = np.flatnonzero(begun_reign >= 0)
        index = np.arange(len(signs))
        if not len(elections):
            return index < 0
        election = elections[np.minimum(np.searchsorted(elections, index), len(elections) - 1)]
        is_before = (index < election) & (self._section == self._section[election])

        new_term = self.reigns.term[begun_reign[election]]
        knows_term = (new_term >= 0) & (self.roles.term[signs.at] == new_term)
        attempts = np.cumsum(signs.shows == State.WAITING)
        is_just_before = self.time[signs.at[election]] - self.time[signs.at] < TAKEOVER_NS
        anticipates: Bool = is_before & (
            knows_term | (is_just_before & (attempts == attempts[election]))
        )
        return anticipates

    def _find_first(self, is_wanted: Bool, first: Int64, stop: Int64) -> Int64:
        """Returns the first wanted event in each range of signs, or -1."""
        wanted = concat(np.flatnonzero(is_wanted), len(is_wanted))
        sign = wanted[np.searchsorted(wanted, first)]
        events: Int64 = np.where(sign < stop, concat(self.signs.at, -1)[sign], -1)
        return events

    # Outages

    @cached_property
    def outages(self) -> Outages:
        """The outages, in order. An open one may be that of a minority whose peers are quiet."""
        gaps = self.gaps
        trouble = self._find_first(self._is_trouble, gaps.start, gaps.stop)
        is_at_edge = gaps.is_open | (gaps.served < 0)
        is_down = (gaps.new >= 0) | ((trouble >= 0) & is_at_edge)
        affects_most = self._affects_most()
        # After their restarts, servers need a moment to find each other.
        waits_long = (trouble >= 0) & (self.time[gaps.at] - self.time[trouble] > DETECTION_NS)
        is_down |= affects_most & waits_long
        surprise = self._find_first(self._is_surprise, gaps.start, gaps.stop)
        chosen = np.flatnonzero(is_down | (surprise >= 0))
        is_partial = ~(is_down | affects_most)[chosen]
        outages = self._measure(chosen, trouble[chosen], surprise[chosen], is_partial)
        return outages[outages.at >= 0]

    def _measure(self, chosen: Int64, trouble: Int64, surprise: Int64, is_partial: Bool) -> Outages:
        """Finds where the outages in some gaps began, given the first trouble and surprise in each."""
        gaps = self.gaps[chosen]

        # A leader that is still there afterward says nothing about the outage.
        old = np.where(gaps.is_open | (gaps.new >= 0), gaps.old, -1)
        last_seen = self._find_last_seen(old, gaps.at)
        ended = self._find_recorded_end(old, gaps)
        is_own_word = (last_seen >= 0) & (
            self.view.process[surprise] == self.view.process[last_seen]
        )
        ended = self._earliest(ended, np.where(is_own_word, surprise, -1))
        noticed = self._earliest(surprise, ended)
        noticed = np.where(noticed >= 0, noticed, trouble)
        missed = self._find_lost_contact(old, gaps, np.where(noticed >= 0, noticed, gaps.at))
        noticed = self._earliest(noticed, missed)

        latest = self._find_latest_start(gaps, noticed, last_seen, ended)
        last_service = np.where(last_seen >= 0, self._latest(last_seen, gaps.served), -1)
        # If only restarted servers complain, the cluster may have been down for as long as they were.
        is_dated = (ended >= 0) | (missed >= 0)
        lacks_witness = (surprise < 0) & ~is_dated & ~gaps.is_open
        began = np.where(lacks_witness, self._earliest(noticed, last_service), noticed)
        return Outages(
            at=self._earliest(began, self._find_isolation(gaps, ended)),
            until=gaps.at,
            latest=np.where(is_partial, gaps.at, latest),
            last_seen=last_seen,
            is_dated=is_dated,
            is_partial=is_partial,
            gap=chosen,
        )

    @cached_property
    def _server_counts(self) -> Int64:
        servers = unique(self.signs.server)
        return self.view.count_by_section(servers)

    @cached_property
    def _is_trouble(self) -> Bool:
        """Which signs say that clients may go unserved. A lone server need only be gone for that."""
        signs = self.signs
        has_leaders = self.view.sections.having(self.reigns.at)
        is_alone = (self._server_counts == 1) & ~has_leaders & (not self.view.trace.run.system)
        is_gone = isin(signs.shows, (State.STOPPED, State.DEAD))
        is_trouble: Bool = (signs.shows == State.WAITING) | (is_gone & is_alone[self._section])
        return is_trouble

    @cached_property
    def _dropouts(self) -> _SignsInGaps:
        """For each gap and server, the first sign that the server is not serving."""
        gap, sign = expand_ranges(self.gaps.start, self.gaps.stop)
        is_out = isin(self.signs.shows[sign], (State.WAITING, *RESTARTING))
        return _SignsInGaps(sign, gap, self.signs.server[sign])[is_out].first("gap", "server")

    @cached_property
    def _is_surprise(self) -> Bool:
        """Which signs begin the trouble of a server that was not just restarted."""
        return self._is_trouble & isin(np.arange(len(self.signs)), self._dropouts.at)

    def _affects_most(self) -> Bool:
        """In which gaps most servers did not serve."""
        gaps = self.gaps
        affected = np.bincount(self._dropouts.gap, minlength=len(gaps))
        servers = self._server_counts[self._section[gaps.start]]
        # In a tie, the other half has a leader that saw no reason to resign.
        return np.where(gaps.old >= 0, 2 * affected > servers, 2 * affected >= servers)

    def _find_last_seen(self, old: Int64, until: Int64) -> Int64:
        """Returns the last event of each reign that is not later than another event, or -1."""
        known = np.flatnonzero(old >= 0)
        reigns = self.reigns[old[known]]
        overlaps = self.time[reigns.last] > self.time[until[known]]
        needs_search = overlaps | (self.time[reigns.last] < 0)
        which, at = expand_ranges(np.where(needs_search, reigns.at, reigns.last), reigns.last + 1)
        is_in_time = (self.time[at] >= 0) & (self.time[at] <= self.time[until[known[which]]])
        return max_by_group(known[which[is_in_time]], at[is_in_time], len(old), -1)

    def _find_recorded_end(self, old: Int64, gaps: Gaps) -> Int64:
        """Returns where each old leader crashed or stepped down, if that opened its gap; else -1."""
        is_recorded = isin(self.reigns.ending, (CRASHED, STEPPED_DOWN))
        end = concat(np.where(is_recorded, self.reigns.until, -1), -1)[old]
        when = self._time_of(end)
        # Its last messages may arrive after it. Service that is much later had another leader.
        is_recent = when >= self._time_of(gaps.served) - TAKEOVER_NS
        return np.where((when >= 0) & is_recent & (when <= self.time[gaps.at]), end, -1)

    def _find_lost_contact(self, old: Int64, gaps: Gaps, noticed: Int64) -> Int64:
        """Returns where a server lost contact with each old leader, shortly before `noticed`."""
        view = self.view
        at = np.flatnonzero(view.named(server.UNREACHABLE) & (self.time >= 0))
        if len(at):  # A server that stops or starts loses contact with everybody.
            states = np.full(len(self.time), -1)
            states[self.signs.at] = self.signs.state
            at = at[~isin(view.carry_forward(states, states >= 0)[at], RESTARTING)]
        peers = view.texts(server.PEER, lambda name: view.codes.get(name, -1), at)
        leader = concat(self.reigns.leader, -1)[old]
        since = np.maximum(self._time_of(gaps.served), self.time[noticed] - DETECTION_NS)
        lost = concat(at, -1)[first_from(peers, self.time[at], leader, since, "left")]
        return np.where((leader >= 0) & (self._time_of(lost) <= self.time[noticed]), lost, -1)

    def _find_isolation(self, gaps: Gaps, ended: Int64) -> Int64:
        """Returns where each leader lost its last peer, if it soon gave up and nobody took over."""
        process = self.view.process
        losses = np.flatnonzero(self.view.named(server.UNREACHABLE))
        loss = concat(losses, -1)[np.searchsorted(losses, ended) - 1]
        since = np.maximum(self._time_of(gaps.served), self.time[ended] - DETECTION_NS)
        is_cause = (process[loss] == process[ended]) & (self._time_of(loss) > since)
        is_long = self.time[gaps.at] - self.time[ended] > DETECTION_NS
        return np.where(is_cause & is_long & ~self.view.named(*server.ENDS_ROLE)[ended], loss, -1)

    def _find_latest_start(
        self, gaps: Gaps, noticed: Int64, last_seen: Int64, ended: Int64
    ) -> Int64:
        """Returns the first event of each gap from which no leader can have been serving."""
        signs = self.signs
        attempts = signs.at[signs.shows == State.WAITING]
        sections = self.view.sections
        seen_at = self._time_of(last_seen)
        following = first_from(
            sections.of(attempts), self.time[attempts], sections.of(gaps.at), seen_at, "left"
        )
        after_leader = self._earliest(concat(attempts, -1)[following], gaps.at)
        has_run_on = seen_at > self._time_of(noticed)
        latest = np.select([noticed < 0, has_run_on], [gaps.at, after_leader], noticed)

        # A follower that complains much later than another one had a leader in between.
        losses = np.flatnonzero((signs.state == State.WAITING) & (signs.previous == State.SERVING))
        loss = concat(losses, -1)[np.searchsorted(losses, gaps.stop) - 1]
        last_loss = np.where(loss >= gaps.start, signs.at[loss], -1)
        is_late = self._time_of(last_loss) > self.time[latest] + DETECTION_NS
        start: Int64 = np.select([ended >= 0, is_late], [ended, last_loss], latest)
        return start

    def _time_of(self, at: Int64) -> Int64:
        return np.where(at >= 0, self.time[at], -1)

    def _earliest(self, *choices: Int64) -> Int64:
        events = np.stack(choices)
        times = np.where(events >= 0, self.time[events], np.iinfo(np.int64).max)
        earliest: Int64 = np.choose(times.argmin(axis=0), events)
        return earliest

    def _latest(self, one: Int64, other: Int64) -> Int64:
        return np.where(self._time_of(one) >= self._time_of(other), one, other)


@immutable
class _SignsInGaps(Facts):
    """Here `at` is an index of the signs."""

    gap: Int64
    server: Int64

"""`timing.leaders`: who led when, the periods without a leader, and the elections that failed."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import count, duration, listed
from tracekit.checks.leaders.availability import Availability, Outages
from tracekit.checks.leaders.elections import REASON_CODES, REASONS, Candidacies, failed_candidacies
from tracekit.checks.leaders.reigns import (
    CRASHED,
    ENDING_CODES,
    ENDINGS,
    STEPPED_DOWN,
    STILL_LEADING,
    Reign,
    Reigns,
    reigns_of,
    times_of,
)
from tracekit.checks.leaders.roles import (
    Roles,
    has_leaders,
    has_raft_roles,
    other_roles,
    raft_roles,
)
from tracekit.checks.leaders.step_downs import CAUSES, StepDowns, explain_step_downs
from tracekit.checks.raft.batches import Batch, Batches
from tracekit.checks.raft.view import Raft
from tracekit.checks.rules.check import check
from tracekit.checks.rules.facts import Facts, Groups
from tracekit.execution import Execution, Options
from tracekit.order.precedence.real_time import physical_clock
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace
from tracekit.vocabulary.server import NOT_SERVING

MAX_ENTRIES = 1_000
"""The most entries of each list in the facts. The totals count all of them."""
MAX_NAMED = 4
"""The remark names up to this many leaders."""
LONG_VACANCY_NS = 1_000_000_000
MIN_CHALLENGES = 3
"""Any server may lose an election or two."""

Entry = dict[str, Any]


@immutable
class Vacancies(Facts):
    """The parts of outages in which no leader is known, from the event `at` to the event `until`.

    Attributes
    ----------
    certain: whether both ends are recorded, and no process without a log can have led in between.
    is_noticed: false if the old leader may only have been quiet for most of that time.
    """

    until: Int64
    certain: Bool
    is_noticed: Bool


@immutable
class Leadership:
    """The reigns, vacancies and failed elections of one group: a cluster, a Raft group or a lease.

    Attributes
    ----------
    group: its name; empty if the run has no others.
    roles: those of a view that may hold other groups too. Positions refer to that view.
    trace, rows: the run's trace, and its row at each position.
    lengths: how long each vacancy lasted, in ns.
    availability, outages: the timeline of the view, and this group's outages in it.
    """

    group: str
    roles: Roles
    trace: Trace
    rows: Int64
    reigns: Reigns
    step_downs: StepDowns
    vacancies: Vacancies
    lengths: Int64
    elections: Groups[Candidacies]
    availability: Availability
    outages: Outages

    def name(self, process: int) -> str:
        """The name of a process of the view."""
        view = self.roles.view
        return view.sections.own_name(view.names[process])

    @property
    def reasons(self) -> Int64:
        """Why each election failed, as an index into `REASONS`."""
        return self.elections.facts.reason[self.elections.bounds[:-1]]

    def first_reigns(self) -> Iterator[Reign]:
        """Yields up to `MAX_ENTRIES` reigns."""
        reigns = self.reigns[:MAX_ENTRIES]
        columns = (column.tolist() for column in reigns.columns.values())
        for at, leader, term, _, until, ending in zip(*columns, strict=True):
            yield Reign(
                leader=self.name(leader),
                group=self.group,
                term=term if term >= 0 else None,
                term_word=self.roles.word,
                ending=ending,
                first_row=int(self.rows[at]),
                last_row=int(self.rows[until]),
                from_ns=self._time(at),
                to_ns=self._time(until),
            )

    def leaders(self) -> Iterator[Entry]:
        """Each reign as JSON."""
        for number, reign in enumerate(self.first_reigns()):
            code, cause = self._describe_cause(number)
            yield {
                "leader": reign.leader,
                "term": reign.term,
                "ended": ENDINGS[reign.ending],
                "ended code": ENDING_CODES[reign.ending],
                "cause": cause,
                "cause code": code,
                "group": reign.group or None,
                "from": self.trace.event(reign.first_row),
                "to": self.trace.event(reign.last_row),
                "from, ns": reign.from_ns,
                "to, ns": reign.to_ns,
            }

    def _describe_cause(self, reign: int) -> tuple[str | None, str | None]:
        ends = self.step_downs
        if ends.cause[reign] < 0:
            return None, None
        code, words = CAUSES[ends.cause[reign]]
        term = f"{self.roles.word} {ends.term[reign]}"
        return code, words.format(term=term, candidate=self.name(ends.candidate[reign]))

    def without_leader(self) -> Iterator[Entry]:
        """Each vacancy as JSON."""
        for at, until, certain, _, ns in zip(
            *self.vacancies.columns.values(), self.lengths, strict=True
        ):
            yield {"duration, ns": int(ns), "certain": bool(certain)} | self._period(at, until)

    def failed_elections(self) -> Iterator[Entry]:
        """Each failed election as JSON."""
        names = self.trace.get("name")
        for attempts in self.elections:
            first = self._earliest_first(attempts.at)[0]
            last = self._earliest_first(attempts.until)[-1]
            first_name = None if names is None else names.at(self.rows[attempts.at[0]])
            term = int(attempts.term[0])
            reason = attempts.reason[0]
            yield {
                "term": term if term >= 0 else None,
                "candidates": [self.name(code) for code in unique(attempts.candidate).tolist()],
                "attempts": len(attempts),
                "pre-vote": first_name == "raft.become_pre_candidate",
                "reason": REASONS[reason],
                "reason code": REASON_CODES[reason],
                **self._period(first, last),
            }

    def _earliest_first(self, at: Int64) -> list[int]:
        return sorted(at.tolist(), key=lambda one: (self._time(one) or 0, self.rows[one]))

    def _time(self, at: int) -> int | None:
        clock = self.trace.get(physical_clock(self.roles.view.trace))
        time = None if clock is None else clock.at(int(self.rows[at]))
        return time if isinstance(time, int) else None

    def _period(self, at: int, until: int) -> Entry:
        return {
            "group": self.group or None,
            "from": self.trace.event(self.rows[at]),
            "to": self.trace.event(self.rows[until]),
            "from, ns": self._time(at),
            "to, ns": self._time(until),
        }


def leaderships(execution: Execution) -> list[Leadership]:
    """Returns the groups that have had a leader or an election."""
    groups = measure_groups(execution)
    return [group for group in groups if len(group.reigns) or len(group.elections)]


def measure_groups(execution: Execution) -> list[Leadership]:
    """Returns all groups of a run."""
    groups = _raft_groups(execution) if has_raft_roles(execution.trace) else []
    for roles in other_roles(execution):
        groups += _measure(roles, [roles.group], execution.trace, roles.view.rows)
    return groups


def _raft_groups(execution: Execution) -> list[Leadership]:
    batches = execution.derive(Batches)
    if not batches.groups:
        raft = execution.derive(Raft)
        return _measure(raft_roles(raft), [""], execution.trace, raft.rows)

    def measure_batch(batch: Batch) -> dict[int, Leadership]:
        numbers = batch.numbers.tolist()
        names = [batches.groups[number].name for number in numbers]
        rows = batch.rows_in_run(np.arange(len(batch.trace)))
        return dict(
            zip(
                numbers, _measure(raft_roles(batch.raft), names, execution.trace, rows), strict=True
            )
        )

    by_number = {
        number: group for _, some in batches.map(measure_batch) for number, group in some.items()
    }
    return [by_number[number] for number in sorted(by_number)]


def _measure(roles: Roles, names: Sequence[str], trace: Trace, rows: Int64) -> list[Leadership]:
    """Measures all sections of a view at once. `names` has the name of the group in each."""
    if not len(rows):
        return []
    sections = roles.view.sections
    time = times_of(roles.view)
    reigns = reigns_of(roles, time)
    failed = failed_candidacies(roles, reigns)
    step_downs = explain_step_downs(roles, reigns, time)
    availability = Availability(roles, reigns, time)
    outages = availability.outages
    vacancies = _find_vacancies(availability, failed.at)
    lengths = time[vacancies.until] - time[vacancies.at]
    elections = failed[order_by(failed.reason)].per("election")
    election_at = elections.facts.at[elections.bounds[:-1]]
    slices = (sections.slices(at) for at in (reigns.at, vacancies.at, election_at, outages.at))
    groups = []
    for name, led, vacant, lost, down in zip(names, *slices, strict=True):
        own_elections = elections.between(lost) if len(elections) else elections
        groups.append(
            Leadership(
                group=name,
                roles=roles,
                trace=trace,
                rows=rows,
                reigns=reigns[led],
                step_downs=step_downs[led],
                vacancies=vacancies[vacant],
                lengths=lengths[vacant],
                elections=own_elections,
                availability=availability,
                outages=outages[down],
            )
        )
    return groups


def _find_vacancies(availability: Availability, failed: Int64) -> Vacancies:
    """Returns the parts of the outages in which the old leader did not act as one.

    failed: the candidacies that failed. A run normally begins with an election, and may end in
        one, so those count only if an attempt failed in them.
    """
    view = availability.view
    time = availability.time
    reigns = availability.reigns
    outages = availability.outages
    gaps = availability.gaps[outages.gap]
    ending = concat(reigns.ending, -1)[gaps.old]
    reign_ended = concat(time[reigns.until], -1)[gaps.old]

    is_noticed = outages.latest != outages.until
    last_known = np.where(time[outages.last_seen] > time[outages.at], outages.last_seen, outages.at)
    at = np.where(is_noticed | (outages.last_seen < 0), outages.latest, last_known)
    last_event = view.sections.lowest(np.arange(len(time)), ~time)[view.sections.of(at)]
    until = np.where(gaps.is_open, last_event, outages.until)

    signs = availability.signs.at
    failures = concat(0, np.cumsum(isin(signs, failed) | view.named(NOT_SERVING)[signs]))
    has_failed = failures[gaps.stop] > failures[gaps.start]
    is_change = (gaps.old >= 0) & (gaps.new >= 0)
    has_resigned = is_change & outages.is_dated & view.named(NOT_SERVING)[at]
    is_over = has_resigned | (reign_ended <= time[at])
    is_vacant = (ending != STILL_LEADING) & is_over & (time[at] < time[until])

    # Nobody else can have led between two consecutive terms.
    terms = concat(reigns.term, -1)
    is_next = (terms[gaps.old] >= 0) & (terms[gaps.new] == terms[gaps.old] + 1)
    is_recorded = isin(ending, (-1, CRASHED, STEPPED_DOWN))
    certain = is_recorded & (is_next | availability.roles.all_recorded)
    return Vacancies(at, until, certain, is_noticed)[is_vacant & (is_change | has_failed)]


@check("timing.leaders", applies=has_leaders, measured=True, only_measures=lambda execution: True)
def leaders(execution: Execution, options: Options) -> CheckResult:
    """This check only measures and never fails."""
    groups = leaderships(execution)
    if not groups:
        return CheckResult(applicable=False)
    lengths = np.concatenate([group.lengths for group in groups])
    reasons = Counter(REASONS[code] for group in groups for code in group.reasons.tolist())
    totals = {
        "leaders": sum(len(group.reigns) for group in groups),
        "without leader": len(lengths),
        "without leader, ns": sum(lengths.tolist()),
        "failed elections": reasons.total(),
        "reasons": {reason: number for reason, number in reasons.most_common() if reason},
    }
    facts = {
        "term is called": groups[0].roles.word or None,
        "clock": physical_clock(execution.trace) or None,
        "leaders": _first(entry for group in groups for entry in group.leaders()),
        "without leader": _first(entry for group in groups for entry in group.without_leader()),
        "failed elections": _first(entry for group in groups for entry in group.failed_elections()),
        "totals": totals,
    }
    phrases = (
        _describe_leaders(groups),
        _describe_vacancies(lengths, groups),
        _describe_failures(reasons, groups[0]),
        next(filter(None, map(_describe_challenger, groups)), ""),
    )
    changed = any(len(group.reigns) > 1 for group in groups)
    return CheckResult(
        applicable=False,
        facts=facts,
        remark="; ".join(filter(None, phrases)),
        remarkable=changed or bool(reasons) or bool((lengths >= LONG_VACANCY_NS).any()),
    )


def _first(entries: Iterator[Entry]) -> list[Entry]:
    return list(islice(entries, MAX_ENTRIES))


def _describe_leaders(groups: Sequence[Leadership]) -> str:
    """``n1 led term 1, then n3 (term 4)``."""
    total = sum(len(group.reigns) for group in groups)
    word = groups[0].roles.word
    if not total:
        return "no leader is recorded"
    names = {group.group for group in groups} - {""}
    if names and len(groups) > 1:
        changes = sum(max(len(group.reigns) - 1, 0) for group in groups)
        return f"{count(changes, 'change')} of leader in {count(len(names), 'group')}"
    if total > MAX_NAMED:
        last = next(group for group in reversed(groups) if len(group.reigns))
        leader = last.name(last.reigns.leader[-1])
        term = int(last.reigns.term[-1])
        in_term = f" ({word} {term})" if term >= 0 else ""
        return f"{count(total, 'leader')} elected, most recently {leader}{in_term}"

    reigns = [
        reign.leader + ("" if reign.term is None else f" ({word} {reign.term})")
        for group in groups
        for reign in group.first_reigns()
    ]
    terms = [term for group in groups for term in group.reigns.term.tolist() if term >= 0]
    are_rivals = len(groups) == 1 and len(set(terms)) < len(terms)
    return f"led by {listed(reigns) if are_rivals else ', then '.join(reigns)}"


def _describe_vacancies(lengths: Int64, groups: Sequence[Leadership]) -> str:
    if not len(lengths):
        return ""
    leader = "leader" if all(group.vacancies.certain.all() for group in groups) else "known leader"
    bound = "" if all(group.vacancies.is_noticed.all() for group in groups) else "up to "
    total = f"no {leader} for {bound}{duration(sum(lengths.tolist()))}"
    if len(lengths) == 1:
        return total
    return f"{total} in {len(lengths):,} periods (longest {duration(int(lengths.max()))})"


def _describe_challenger(group: Leadership) -> str:
    """Names a server whose lost elections began most changes of leader."""
    challenged = group.step_downs[group.step_downs.challenger >= 0]
    if len(challenged) < MIN_CHALLENGES:
        return ""
    challenger = int(np.argmax(np.bincount(challenged.challenger)))
    own = challenged[challenged.challenger == challenger]
    changes = len(group.reigns) - 1
    if len(own) < MIN_CHALLENGES or 2 * len(own) <= changes:
        return ""
    where = f" in group {group.group}" if group.group else ""
    share = f"{len(own):,} of {changes:,} changes of leader{where}"
    name = group.name(challenger)
    if own.is_deposed.all():
        return f"{name} caused {share}: it deposed the leader, and then lost the election"
    return f"{name} campaigned first in {share}, and won none of them"


def _describe_failures(reasons: Counter[str | None], group: Leadership) -> str:
    unit = "view change" if group.roles.word == "view" else "election"
    known = [(reason, number) for reason, number in reasons.most_common() if reason]
    if not known:
        return f"{count(reasons.total(), unit)} failed" if reasons else ""
    if len(reasons) == 1:
        why = known[0][0]
    else:
        why = ", ".join(f"{reason}: {number:,}" for reason, number in known)
    return f"{count(reasons.total(), unit)} failed ({why})"

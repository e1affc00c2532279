"""Snapshots of any algorithm, judged only by what they recorded."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.rules.answers import NO
from tracekit.checks.rules.rule import Finding, never, rule, together
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.chandy_lamport import has_markers
from tracekit.checks.snapshot.cuts import judge_cuts
from tracekit.checks.snapshot.global_state import ONCE
from tracekit.checks.snapshot.lai_yang import has_colors
from tracekit.checks.snapshot.reading import INIT, RECORD
from tracekit.checks.snapshot.recorded import Recorded
from tracekit.checks.snapshot.totals import judge_totals
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.checks.snapshot.violations import describe_violation, snapshot_name
from tracekit.results import CUT_UNCHECKED, Violation
from tracekit.trace.schema import Kind

NO_EVIDENCE = (
    "the recorded states show neither a cut nor a total; "
    "log message ids (message), the states' vector clocks (vclock), "
    "or amounts (snapshot.value and snapshot.total)"
)


@rule(
    Recorded,
    "snapshot.consistent",
    "snapshot",
    applies=lambda execution: RECORD in execution.trace.names,
    superseded=lambda execution: has_markers(execution) or has_colors(execution),
    reads=("snapshot.id",),
    if_nothing_examined=NO_EVIDENCE,
)
def consistent(r: Recorded) -> Finding:
    """The recorded states of each snapshot form a consistent cut, and add up to the total with
    their channels.
    """
    return judge_results(r)


def judge_results(r: Recorded) -> Finding:
    """Judges the cuts and the totals, as far as the log shows them."""
    cuts = judge_cuts(r)
    totals = judge_totals(r, has_cuts=cuts is not None)
    findings = [finding for finding in (cuts, totals) if finding]
    unread = (*r.why_vague(), *_why_ambiguous(r))
    if not findings and not (unread and _has_evidence(r)):
        return Finding(0)

    complete = int(r.has_all_states.sum())
    cut_count = complete if cuts else 0
    total_count = totals.examined if totals else 0
    judged = [f"cuts by {cuts.method}"] if cuts and cuts.method else []
    if totals and totals.facts:
        judged.append(f"an expected total of {totals.facts['conserved total']:,}")
    examined = max(cut_count, total_count)

    by_unit = {}
    remark = ""
    if examined:
        by_unit = {"snapshots": examined, "cuts": cut_count, "totals": total_count}
    if examined and judged:
        remark = f"{count(examined, 'snapshot')}, {listed(judged)}"
    if remark and not cuts:
        remark += f", {CUT_UNCHECKED}"
    facts = {"unfinished": len(r.id) - complete}
    if totals:
        facts.update(totals.facts)
    return together(
        r,
        "state",
        *findings,
        _recorded_once(r),
        examined=examined,
        by_unit=by_unit,
        reasons=(*unread, *_why_incomplete(r, examined)),
        facts=facts,
        remark=remark,
        rests_on=tuple(assumption for finding in findings for assumption in finding.rests_on),
        method=cuts.method if cuts else "sums",
    )


def _has_evidence(r: Recorded) -> bool:
    """Whether the log might show a cut or a total if all its states could be read."""
    s = r.s
    on_states = s.named(RECORD) & (s.present("snapshot.value") | s.present("vclock"))
    return bool(on_states.any()) or r.execution.messages.identified


def _recorded_once(r: Recorded) -> Finding:
    """A process gives only one amount per snapshot, unless it has started again in between."""
    s = r.s
    amounts = r.execution.derive(Amounts)
    value, stated = amounts.recorded
    states = r.states[isin(r.states.snapshot, r.ambiguous)]
    repeats = np.flatnonzero(states.nth > 0)
    earlier = states.at[repeats - 1]
    later = states.at[repeats]
    differs = (
        stated[earlier] & stated[later] & (amounts.is_zero(value[earlier] - value[later], 2) == NO)
    )

    # Ids that start over are those of another run.
    fresh_starts = np.cumsum(s.named(RECORD, INIT) | s.kind(Kind.RESTART))
    is_next: Bool = fresh_starts[later] - fresh_starts[earlier] == 1
    cases = states[repeats[differs & is_next]].first("snapshot", "sender")
    anomaly, sentence = ONCE["sender_recorded"]

    def describe(i: int) -> Violation:
        own = states.at[(states.snapshot == cases.snapshot[i]) & (states.sender == cases.sender[i])]
        shown = own[cases.nth[i] - 1 : cases.nth[i] + 1]
        return describe_violation(s, anomaly, cases[[i]], "sender", sentence, shown, times=len(own))

    return never(cases, describe)


def _why_ambiguous(r: Recorded) -> Iterator[Statement]:
    for id in r.ambiguous[:1]:
        name = snapshot_name(r.s, id)
        sentence = (
            f"some states of snapshot {name} are logged more often than others; "
            "give each snapshot its own id"
        )
        yield Statement(Why.AMBIGUOUS, sentence)


def _why_incomplete(r: Recorded, examined: int) -> Iterator[Statement]:
    """Reports a state that is missing.

    Once a snapshot was examined, the log may end while later ones are taken.
    """
    is_logged = r.state_at < UNRECORDED
    is_missing = ~is_logged & r.members
    if examined and not r.s.ended:
        shows_progress = is_logged.copy()
        number, channel = np.nonzero(r.channel_at < UNRECORDED)
        shows_progress[number, r.receiver[channel]] = True
        goes_on = np.logical_or.accumulate(shows_progress[::-1])[::-1]
        is_missing &= goes_on | r.s.has_stalled(r.id)[:, np.newaxis]
    for number, process in np.argwhere(is_missing)[:1]:
        sentence = f"the state of {r.s.names[process]} in snapshot {r.name(number)} is not logged"
        yield Statement(Why.EVENTS_MISSING, sentence, excusable=not examined)

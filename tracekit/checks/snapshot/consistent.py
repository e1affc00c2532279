"""Checks a distributed snapshot by its result, without knowing which algorithm took it.

In a snapshot, each process records its own state at a different moment. Together with the messages
in flight, these states must form a global state that the system could have been in. Suppose that A
and B start with 100 each::

    A: records 100, then sends 10 to B
    B: receives the 10, then records 110

There are three tests, and each is used if the log supports it:

- The *cut*, which is the events before each process's recording, must include the send of every
  receive in it (`cuts`). Here it has only the receive. This takes message ids or vector clocks.
- If the system conserves an amount, the states and channels must add up to it (`totals`). Here they
  give 210 instead of 200. This takes only the recorded amounts.
- The state of each channel must hold the messages that cross the cut (`in_flight`).

Every real global state passes these tests, so a failure is a violation under any algorithm. But
errors in a sum can cancel out, so a pass by totals alone says that the cut was not checked. Missing
or ambiguous states prevent a pass, except in snapshots that were still under way when the log
ended. Runs with markers or colored messages get the stricter rules of their own algorithm.

This file combines the tests; read `judge_results` first. `r` holds the recorded states by
snapshot and process, and `s` holds all events. An event is given by its position, or `UNRECORDED`.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import count, listed
from tracekit.checks.rules.answers import NO
from tracekit.checks.rules.rule import Finding, never, rule, suspect, together
from tracekit.checks.snapshot.amounts import Amounts
from tracekit.checks.snapshot.chandy_lamport import has_markers
from tracekit.checks.snapshot.cuts import BY_IDS, are_logged_last, judge_cuts
from tracekit.checks.snapshot.global_state import ONCE
from tracekit.checks.snapshot.in_flight import judge_channels
from tracekit.checks.snapshot.lai_yang import has_colors
from tracekit.checks.snapshot.reading import INIT, RECORD
from tracekit.checks.snapshot.recorded import Recorded
from tracekit.checks.snapshot.totals import NO_AMOUNTS, TOTAL_MAY_CHANGE, judge_totals
from tracekit.checks.snapshot.traffic import UNRECORDED
from tracekit.checks.snapshot.violations import describe_violation, snapshot_name
from tracekit.results import CUT_UNCHECKED, Violation
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import Kind

NO_EVIDENCE = Statement(
    Why.NOTHING_EXAMINED, "the recorded states show neither a cut nor a total"
).with_step(
    "log message ids (message), the states' vector clocks (vclock), "
    "or amounts (snapshot.value and snapshot.total)"
)
CONSTANT_TOTAL = Guess(
    Assumed.CONVENTION,
    "the total never changes",
    "assumed",
    "--check snapshot.consistent",
    [Alternative("deposits change it", "no total is declared", NO_AMOUNTS, reverses=(VIOLATION,))],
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
    """Judges the cuts, the channels and the totals, as far as the log shows them."""
    cuts = judge_cuts(r)
    totals = judge_totals(r)
    why_unreadable = (*r.why_vague(), *_why_ambiguous(r))
    if not cuts and not totals and not (why_unreadable and _has_evidence(r)):
        return Finding(0)

    complete = int(r.has_all_states.sum())
    cut_count = complete if cuts else 0
    total_count = totals.examined if totals else 0
    channels = judge_channels(r, totals) if cuts else Finding(0)
    if cuts and cuts.method == BY_IDS and total_count and _seem_printed_at_exit(r):
        cut_count = 0
        channels = Finding(0)

    once = _recorded_once(r)
    if totals and len(totals.broken) and not len(r.execution.derive(Amounts).totals):
        # The guess would withdraw the other violations too, which do not depend on it.
        if any(len(other.broken) for other in (cuts, channels, once) if other):
            totals = suspect(totals, TOTAL_MAY_CHANGE)
        else:
            totals = replace(totals, rests_on=(*totals.rests_on, CONSTANT_TOTAL))
    findings = [finding for finding in (cuts, totals) if finding]

    judged = [f"cuts by {cuts.method}"] if cuts and cuts.method and cut_count else []
    if totals and totals.facts:
        judged.append(f"an expected total of {totals.facts['conserved total']:,}")
    examined = max(cut_count, total_count)

    by_unit = {}
    remark = ""
    if examined:
        by_unit = {"snapshots": examined, "cuts": cut_count, "totals": total_count}
    if examined and r.s.logs_channels:
        by_unit["channel states"] = channels.examined
    if examined and judged:
        remark = f"{count(examined, 'snapshot')}, {listed(judged)}"
    if remark and not cut_count:
        remark += f", {CUT_UNCHECKED}"
    facts = {"unfinished": len(r.id) - complete}
    if totals:
        facts.update(totals.facts)
    return together(
        r,
        "state",
        *findings,
        channels,
        once,
        examined=examined,
        by_unit=by_unit,
        reasons=(*why_unreadable, *_why_incomplete(r, examined)),
        suspected=channels.suspected,
        facts=facts,
        remark=remark,
        rests_on=tuple(assumption for finding in findings for assumption in finding.rests_on),
        method=cuts.method if cuts else "sums",
    )


def _seem_printed_at_exit(r: Recorded) -> bool:
    """Whether the positions of the states do not show their cut.

    The sign is that a channel holds an amount, although every message arrived before the states.
    """
    s = r.s
    amounts = r.execution.derive(Amounts).recorded[0]
    all_arrived = (s.computation.received < UNRECORDED).all()
    is_in_flight = amounts[r.channel_states.at].any()
    return bool(is_in_flight and all_arrived and are_logged_last(s, s.notes["sender_recorded"].at))


def _has_evidence(r: Recorded) -> bool:
    """Whether the log might show a cut or a total if all its states could be read."""
    s = r.s
    on_states = s.named(RECORD) & (s.present("snapshot.value") | s.present("vclock"))
    return bool(on_states.any()) or r.execution.messages.identified


def _recorded_once(r: Recorded) -> Finding:
    """Finds the processes that record two different amounts for one snapshot."""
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

    # The two records must be consecutive. A restart or another snapshot in between suggests that
    # the ids have started over, so that they belong to different snapshots.
    records_and_starts = np.cumsum(s.named(RECORD, INIT) | s.kind(Kind.RESTART))
    is_consecutive: Bool = records_and_starts[later] - records_and_starts[earlier] == 1
    cases = states[repeats[differs & is_consecutive]].first("snapshot", "sender")
    anomaly, sentence = ONCE["sender_recorded"]

    def describe(i: int) -> Violation:
        own = states.at[(states.snapshot == cases.snapshot[i]) & (states.sender == cases.sender[i])]
        shown = own[cases.nth[i] - 1 : cases.nth[i] + 1]
        return describe_violation(s, anomaly, cases[[i]], "sender", sentence, shown, times=len(own))

    return never(cases, describe)


def _why_ambiguous(r: Recorded) -> Iterator[Statement]:
    for id in r.ambiguous[:1]:
        name = snapshot_name(r.s, id)
        sentence = f"some states of snapshot {name} are logged more often than others"
        yield Statement(Why.AMBIGUOUS, sentence).with_step("give each snapshot its own id")


def _why_incomplete(r: Recorded, examined: int) -> Iterator[Statement]:
    """Yields a reason not to pass if some process's state is missing from a snapshot.

    A log may simply end during a snapshot. So if another snapshot was examined and the run is not
    known to have ended, a missing state counts only if the snapshot has stalled, or if its process
    logs something for this snapshot or a later one.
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

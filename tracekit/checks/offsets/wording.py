"""Says what the offsets between clocks have to do with a verdict."""

import re
from dataclasses import replace

from tracekit.base.statements import Assumed, Link, Statement, Why, facts_of
from tracekit.base.words import count, duration
from tracekit.checks.consistency.doubts import suspend
from tracekit.order.physical_clocks.clock_sources import ACROSS_SOURCES, MAX_OFFSET_NS
from tracekit.order.physical_clocks.offset_search import DRIFT_PPM, Conflict, Demand, Lead
from tracekit.results import CheckResult, Edge, Violation
from tracekit.trace.run import MACHINE
from tracekit.trace.trace import Trace

DECLARE = "if all times come from one clock: --skew 0"


def doubt_uptimes(result: CheckResult) -> CheckResult:
    """Withdraws a pass that compared the uptimes of several sources."""
    why = _clocks_differ(
        "the times are not dates, so each log may count from its own start, "
        "and times from different logs cannot be compared"
    )
    steps = ("if all logs count from the same moment: --skew 0", "log dates and times of day")
    return replace(result, reasons=(why,), tried=steps, certificate=None)


def excuse(result: CheckResult, suspect: Violation, lead: Lead, trace: Trace) -> CheckResult:
    """Withdraws violations that offsets explain, and names the largest lead that this takes."""
    sentence = f"But the run may be correct if {_describe(lead, trace)}."
    return suspend(replace(result, violations=(suspect,)), _clocks_differ(sentence), (DECLARE,))


def give_up(result: CheckResult) -> CheckResult:
    """Withdraws violations that offsets may or may not explain."""
    sentence = "But the times come from several clocks, whose differences may explain it."
    return suspend(result, _clocks_differ(sentence), (DECLARE,))


def explain_alone(violation: Violation, demand: Demand, trace: Trace) -> Violation:
    """Says how wrong a clock would have to be, for a violation that is beyond the limit."""
    if not demand:
        return violation
    note = f"Clock skew explains it only if {_describe(demand[0], trace)}."
    return replace(violation, unless=f"{violation.unless} {note}".lstrip())


def explain(violation: Violation, demand: Demand, conflict: Conflict, trace: Trace) -> Violation:
    """Says why no offsets explain a violation together with the rest of the run."""
    if not conflict.leads:
        return violation
    first, *others = sorted(conflict.leads, key=lambda lead: (lead not in demand, -lead.ns))
    clauses = [
        f"{trace.place(lead.ahead)} fits only if {_describe(lead, trace)}" for lead in others
    ]
    if not conflict.is_cycle:
        clauses.append(f"clocks are assumed to differ by at most {duration(MAX_OFFSET_NS)}")
    subject = "It" if first in demand else trace.place(first.ahead)
    note = (
        f"Clock skew cannot explain the run. {subject} would fit if {_describe(first, trace)}, "
        f"but then {', and '.join(clauses)}."
    )
    if len(conflict.demands) > len(conflict.leads):
        note += " All other offsets fail too."
    events = violation.events
    reason = Statement(Link.ARGUMENT, note, **{ACROSS_SOURCES: True})
    argument = Edge(events[0].event, events[-1].event, reason)
    return replace(violation, edges=(*violation.edges, argument))


def convict(result: CheckResult, recorded: CheckResult, limit: int | None) -> CheckResult:
    """Replaces the assumption of one clock with the weaker one that a conviction rests on."""
    bound = "any amount" if limit is None else f"up to {duration(limit)}"
    plain = f"each log has one clock, and clocks may differ by {bound}"
    sentence = f"real time: {plain} and drift apart by at most {2 * DRIFT_PPM} ppm (assumed)"
    offsets = Statement(Assumed.REAL_TIME, sentence, plain=plain)
    rests_on = (offsets if facts_of(one).get(ACROSS_SOURCES) else one for one in result.rests_on)

    remark = result.remark
    if recorded.violations_total > result.violations_total:
        total = f"{count(recorded.violations_total, 'violation')} if the clocks agree"
        remark = "; ".join(filter(None, (total, remark)))
    return replace(result, rests_on=tuple(rests_on), remark=remark)


def _clocks_differ(sentence: str) -> Statement:
    # The evidence is in the log, so a run cannot pass by declaring that it may lack some.
    return Statement(Why.CLOCKS_DIFFER, sentence, excusable=False)


def _describe(lead: Lead, trace: Trace) -> str:
    """Returns ``the clock of b.log was at least 9 ms ahead of that of a.log``."""
    if lead.ns > 0:
        amount = f"at least {duration(lead.ns)} ahead of"
    else:
        amount = f"at most {duration(-lead.ns)} behind"
    ahead, behind = (_name_source(trace, row) for row in (lead.ahead, lead.behind))
    return f"the clock of {ahead} was {amount} that of {behind}"


def _name_source(trace: Trace, row: int) -> str:
    process = trace.processes[trace.process[row]]
    source = trace.run.sources.get(process, "")
    # A recorder names its machine by a hash, which tells the reader nothing.
    is_hash = re.fullmatch(f"{MACHINE}[0-9a-f]{{8,}}", source)
    return process if is_hash or not source else source.removeprefix(MACHINE)

"""Looks for the causes of a run's violations in all the evidence that it has."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from tracekit.analysis.causes.calls import Miss, Witness, is_named, miss_of
from tracekit.analysis.causes.common import EITHER_READ, allows_staleness, common_cause
from tracekit.analysis.causes.dependencies import Suspect, find_early_write, list_suspects
from tracekit.analysis.causes.events import Events
from tracekit.analysis.causes.responders import name_responders
from tracekit.analysis.causes.sightings import Evidence
from tracekit.analysis.causes.story import Story, start_story
from tracekit.analysis.causes.two_reads import blame_other_read, find_other_miss, order_writes
from tracekit.checks.consistency.tally import is_tally
from tracekit.execution import Execution
from tracekit.inputs.lines.files import LogFiles
from tracekit.results import Cause, CheckResult, Violation, WitnessEvent
from tracekit.vocabulary.span import SPAN_ID
lazy from tracekit.analysis.causes.lines import LineEvidence
lazy from tracekit.analysis.causes.spans import Spans

MAX_CAUSES = 30
"""How many violations of a run get a cause. Each takes a pass over the servers' events."""


def with_causes(
    checks: Sequence[CheckResult], chosen: Sequence[CheckResult], execution: Execution
) -> list[CheckResult]:
    """Returns all the checks, with causes for the first violations of the chosen ones."""
    files = LogFiles(execution.trace)
    # Each check gets its first violation explained before any gets its second.
    ranked = [
        ((number > 0, not check.required, number, check.position), violation)
        for check in chosen
        for number, violation in enumerate(check.violations)
        if violation.cause is None
    ]
    violations = [
        violation for _, violation in sorted(ranked, key=lambda pair: pair[0])[:MAX_CAUSES]
    ]
    of_isolation = {
        id(one)
        for check in chosen
        if check.check.startswith("isolation.")
        for one in check.violations
    }
    single = [one for one in violations if not is_tally(one) and id(one) not in of_isolation]
    misses = [(violation, miss) for violation in single if (miss := miss_of(violation, execution))]
    may_lag = {id(one) for check in chosen if allows_staleness(check) for one in check.violations}
    suspects = {
        id(one): list_suspects(Witness(one, execution)) for one, _ in misses if id(one) in may_lag
    }
    others = {id(one): find_other_miss(one, miss, execution) for one, miss in misses}
    sought = [*(miss for _, miss in misses), *filter(None, others.values())]
    for suspect in chain.from_iterable(suspects.values()):
        sought += [suspect.miss, replace(suspect.miss, write=suspect.dependent)]
    evidence = _evidence(sought, execution, files) if misses else []
    traced = {
        id(one): _add_cause(one, miss, others[id(one)], suspects.get(id(one)), evidence, execution)
        for one, miss in misses
    }
    if "replica.server" in execution.trace:
        for one in violations:
            if id(one) not in traced:
                traced[id(one)] = replace(one, cause=name_responders(one, execution))

    explained = [
        replace(check, violations=tuple(traced.get(id(one), one) for one in check.violations))
        for check in checks
    ]
    return [replace(check, common_cause=common_cause(check, execution)) for check in explained]


def _add_cause(
    violation: Violation,
    miss: Miss,
    other: Miss | None,
    suspects: Sequence[Suspect] | None,
    evidence: Sequence[Evidence],
    execution: Execution,
) -> Violation:
    """Returns the violation with what the servers did.

    other: the read that is stale instead if the two writes came in the other order.
    suspects: None unless the model allows stale reads.
    """
    if suspects and (cause := find_early_write(violation, suspects, evidence, execution)):
        return replace(violation, cause=cause)
    may_lag = suspects is not None
    if may_lag and miss.write and not is_named(miss.write, violation.summary):
        miss = replace(miss, write=None)  # The summary is about other writes of a long witness.
        other = None

    order = order_writes(miss, evidence, execution) if other else None
    correct: list[WitnessEvent] = []
    if other and order and order[0].position > order[1].position:
        if blamed := blame_other_read(violation, execution):
            correct.append(violation.events[-1])
            violation = blamed
            miss = other
        order = order[::-1] if blamed else None

    story = start_story(violation, miss, evidence, execution)
    if story is None:
        return violation
    story.after += correct
    code, summary = story.tell(evidence, may_lag=may_lag)
    if order:
        summary = f"{story.add_order(*order)} {summary}"
    elif other and code != "dropped-write":
        return replace(violation, cause=_name_both_servers(story, other, evidence))
    return replace(violation, cause=story.cause(code, summary))


def _name_both_servers(story: Story, other: Miss, evidence: Sequence[Evidence]) -> Cause | None:
    """The cause of a violation in which either of two reads may be the stale one."""
    violation = story.violation
    rival = start_story(violation, other, evidence, story.execution)
    if rival is None:
        return None
    also = " also" if rival.server == story.server else ""
    summary = (
        f"{story.server} served the read. {rival.server}{also} served the read of "
        f"{other.read.text}. The servers' records do not show which write came last, so either "
        "read may be the wrong one."
    )
    return Cause(EITHER_READ, summary, story.server, violation.events, violation.edges)


def _evidence(misses: Sequence[Miss], execution: Execution, files: LogFiles) -> list[Evidence]:
    if SPAN_ID in execution.trace:
        return [Events(execution), Spans(execution)]
    if files.with_other_lines():
        return [Events(execution), LineEvidence(execution, files, misses)]
    return [Events(execution)]

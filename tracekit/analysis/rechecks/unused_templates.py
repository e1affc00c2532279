"""Decides which violations stand although a template has matched no line.

The template may be wrong, so the log may have such events in other words.
"""

from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import Doubt, apply_doubts
from tracekit.base.statements import Statement, Why
from tracekit.base.words import clean
from tracekit.errors import TracekitError
from tracekit.results import Verdict
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.descriptions.doubts.unused_templates import UnusedTemplate
lazy from tracekit.inputs.read.language.line import Clause

CONTRADICTIONS = (
    "raft.election-safety",
    "raft.one-vote-per-term",
    "raft.term-monotonic",
    "smr.slot-agreement",
    "atomic-commit.agreement",
)
"""The checks that two recorded events violate, whatever happened between them."""


def declares_all(trace: Trace) -> bool:
    """Whether some process is said to leave out no event, as with ``--complete``."""
    return any(ends.get("all") for ends in trace.run.coverage.values())


def weigh_or_raise(
    result: RunResult, unused: Sequence[UnusedTemplate], is_complete: bool
) -> RunResult:
    """Weighs the result of the only run. Raises TracekitError TK212 unless `is_worth_reporting`."""
    result = weigh_unused(result, unused, is_complete)
    if unused and not is_worth_reporting(result, unused):
        raise blame_template(unused[0], [result])
    return result


def is_worth_reporting(result: RunResult, unused: Sequence[UnusedTemplate]) -> bool:
    """Whether a weighed result has a violation, or is undecided through no fault of a template."""
    if result.violations:
        return True
    is_undecided = any(check.verdict is Verdict.UNKNOWN for check in result.required)
    return is_undecided and all(template.is_absent for template in unused)


def blame_template(template: UnusedTemplate, results: Sequence[RunResult]) -> TracekitError:
    """Returns the error TK212, with the first violation that the weighed results suspect."""
    error = template.error
    for result in results:
        # The error's note tells the story of a stall.
        checks = [check for check in result.required if check.check != "progress"]
        checks.sort(key=lambda check: check.position)
        if suspects := [suspect for check in checks for suspect in check.suspected]:
            suspicion = clean(f"suspected, if the templates are right: {suspects[0].summary}")
            error.found = "\n".join(filter(None, [error.found, suspicion]))
            break
    return error


def weigh_unused(
    result: RunResult, unused: Sequence[UnusedTemplate], is_complete: bool
) -> RunResult:
    """Withdraws the required passes, and the violations that the missing lines could excuse."""
    lines = {use.line for account in result.trace.accounts for use in account.templates}
    own = [template for template in unused if str(template.line) in lines]
    if not own:
        return result
    doubts = []
    for check in result.checks:
        if check.verdict is Verdict.VIOLATED:
            culprits = [
                template
                for template in own
                for clause in template.line.clauses
                if _may_excuse(template, clause, check.check, is_complete)
            ]
        elif check.verdict is Verdict.HOLDS and check.required:
            culprits = own
        elif check.verdict is Verdict.UNKNOWN and check.required:
            culprits = [template for template in own if template.is_absent]
        else:
            continue
        if culprits:
            sentence = clean(f"a template matches no line: {culprits[0].line}")
            steps = tuple(template.advice for template in culprits)
            doubts.append(Doubt(check, Statement(Why.OPEN_QUESTION, sentence), steps))
    return replace(result, checks=tuple(apply_doubts(doubts, result.checks).values()))


def _may_excuse(template: UnusedTemplate, clause: Clause, check: str, is_complete: bool) -> bool:
    """Whether more events of a verb could explain a violation. In doubt, they could."""
    family = check.partition(".")[0]
    event = clause.verb.constants
    is_fault = event.get("kind") == "fault"
    if family in ("consistency", "session", "isolation"):
        return not (is_fault or "name" in event or event.get("f") == "read")
    if family == "lock":
        return event.get("name") != "lock.request"
    # Unlike a short verb, a full name can start a new cluster or change its members.
    if "." in clause.name or "name" in clause.settings:
        return True
    if check in CONTRADICTIONS:
        return False
    if family not in ("raft", "smr"):
        return True
    # These rules allow for missing events, unless the log seems to have all of their sort.
    shows_other_restarts = template.has_twin and event.get("kind") in ("crash", "restart")
    return shows_other_restarts or is_complete

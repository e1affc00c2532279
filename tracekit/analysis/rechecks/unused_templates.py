"""Decides which violations stand although a template has matched no line.

The template may be wrong, so the log may have such events in other words.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import Doubt, apply_doubts
from tracekit.base.statements import Statement, Why
from tracekit.base.words import clean
from tracekit.results import Verdict
from tracekit.trace.trace import Trace

if TYPE_CHECKING:
    from tracekit.inputs.read.descriptions.doubts.unused_templates import UnusedTemplate
    from tracekit.inputs.read.language.line import Clause

CONTRADICTIONS = (
    "raft.election-safety",
    "raft.one-vote-per-term",
    "raft.term-monotonic",
    "smr.slot-agreement",
    "atomic-commit.agreement",
)
"""The checks that two recorded events violate, whatever happened between them."""
STEP = "correct the template, or add ? to its verb if a run may lack such lines"


def declares_all(trace: Trace) -> bool:
    """Whether some process is said to leave out no event, as with ``--complete``."""
    return any(ends.get("all") for ends in trace.run.coverage.values())


def require_violation(
    result: RunResult, unused: Sequence[UnusedTemplate], is_complete: bool
) -> RunResult:
    """Weighs the result of the only run. Raises TracekitError TK212 unless a violation stands."""
    result = weigh_unused(result, unused, is_complete)
    if unused and not result.violations:
        raise unused[0].error
    return result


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
        else:
            continue
        if culprits:
            sentence = clean(f"a template matches no line: {culprits[0].line}")
            doubts.append(Doubt(check, Statement(Why.OPEN_QUESTION, sentence), (STEP,)))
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

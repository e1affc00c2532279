"""Points to the description if a rule fails nearly everywhere.

Most bugs are rare. A template that marks the wrong number, or has the wrong verb, breaks a rule in
every line. So can a real bug, and therefore the finding stays.
"""

import re
from dataclasses import replace

from tracekit.base.arrays import Bool, unique
from tracekit.base.words import clean
from tracekit.english.headers import shorten_line
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.language.verbs import DIRECTIVES, find_verb
from tracekit.results import CheckResult
from tracekit.trace.provenance.accounts import TemplateUse, joint_uses
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import Trace

MANY = 10
NEARLY_ALL = 0.75
ONCE_PER = {
    "raft.election-safety": "raft.term",
    "raft.one-vote-per-term": "raft.term",
    "raft.state-machine-safety": "smr.index",
    "smr.slot-agreement": "smr.index",
    "atomic-commit.agreement": "commit.txn",
    "atomic-commit.validity": "commit.txn",
    "lock.fencing": "lock.token",
}
"""These rules compare the events that share the value of a field."""


def suspect_description(result: CheckResult, trace: Trace) -> CheckResult:
    """Adds to the first violation that its template may be wrong, if nearly all such lines fail."""
    if not result.violations or not result.required:
        return result
    first, *others = result.violations
    row = trace.find(first.culprit or "")
    if row is None:
        return result
    is_alike = _find_alike(trace, row)
    uses = [use for use in joint_uses(trace.accounts) if use.understood and _gives(use, trace, row)]
    # The checks of clocks count only root causes as violations, and all errors among their facts.
    errors = result.facts.get(first.anomaly)
    failures = errors if isinstance(errors, int) else result.violations_total
    fails_mostly = failures >= NEARLY_ALL * _count_comparisons(result, trace, is_alike)
    if not uses or is_alike.sum() < MANY or not fails_mostly:
        return result

    use = max(uses, key=lambda use: use.count)
    says = f' says "{shorten_line(use.example)}", which' if use.example else ""
    hint = clean(
        "This rule fails nearly everywhere, so the template may be wrong. "
        f"{use.place}{says} was read as "
        f"`{'; '.join(use.verbs)}` with {use.understood}."
    )
    return replace(result, violations=(replace(first, unless=hint), *others))


def _find_alike(trace: Trace, row: int) -> Bool:
    """Returns the events with the kind, name and function of one."""
    is_alike: Bool = trace.kind == trace.kind[row]
    for name in ("name", "f"):
        codes = Values.of_column(trace.get(name), len(trace)).codes
        is_alike &= codes == codes[row]
    if (value := trace.get("value")) is not None and value.filled[row]:
        is_alike &= value.filled  # Responses may lack their function, but only reads have a value.
    return is_alike


def _count_comparisons(result: CheckResult, trace: Trace, is_alike: Bool) -> int:
    column = trace.get(ONCE_PER.get(result.check, ""))
    if column is not None and (is_alike & column.filled).any():
        return len(unique(column.array[is_alike & column.filled]))
    events = int(is_alike.sum())
    if result.check != "lock.mutual-exclusion":
        return events
    # A lock that is granted twice in every turn has half as many releases as grants.
    names = Values.of_column(trace.get("name"), len(trace))
    return max(int(names.among(("lock.release",)).sum()), events // 2)


def _gives(use: TemplateUse, trace: Trace, row: int) -> bool:
    """Whether one of a template's verbs makes events like that of a row."""
    fields = {**trace.fields(row), "kind": list(KINDS)[trace.kind[row]]}
    if "value" in fields and not re.search(r"\b(?:value|result)=", use.understood):
        return False
    verbs = (find_verb(name) for name in use.verbs if name not in DIRECTIVES)
    sorts = ({"kind": "internal", **verb.constants} for verb in verbs if verb)
    return any(sort.items() <= fields.items() for sort in sorts)

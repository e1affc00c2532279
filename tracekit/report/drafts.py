"""Narrows the result of a draft of prose to what it decided.

A draft takes a word such as "commit" for a sign of a protocol. If it then cannot decide that
protocol's checks, the log most likely has no such protocol, and naming it would only mislead.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import reads
from tracekit.base.statements import facts_of
from tracekit.base.words import family_of
from tracekit.inputs.read.language.verbs import find_verb
from tracekit.results import CheckResult, Verdict
from tracekit.trace.provenance.accounts import Account, joint_uses


def hide_undecided(result: RunResult, unasked: Sequence[CheckResult]) -> RunResult:
    """Leaves out the `unasked` checks that are undecided, and what only they read or assume."""
    hidden = _select_hidden(result, unasked)
    shown = tuple(check for check in result.checks if check not in hidden)
    accounts = tuple(_narrow_account(one, shown, hidden) for one in result.trace.accounts)
    templates = [use.line for use in joint_uses(accounts)]
    unused = {one for check in hidden for one in check.rests_on}
    unused -= {one for check in shown for one in check.rests_on}
    for assumption in result.rests_on:
        facts = facts_of(assumption)
        if field := facts.get("drafted"):
            if _is_evident(field, templates) or _is_foreign([field], shown, hidden):
                unused.add(assumption)
        elif "mapping" in facts:  # It only says that the draft has missed nothing.
            unused.add(assumption)
    rests_on = tuple(one for one in result.rests_on if one not in unused)
    trace = replace(result.trace, accounts=accounts)
    return replace(result, checks=shown, trace=trace, rests_on=rests_on)


def _select_hidden(result: RunResult, unasked: Sequence[CheckResult]) -> list[CheckResult]:
    """The undecided checks, and the measurements of their families if no rule there is decided."""
    doubtful = {
        family_of(check.check) for check in result.checks if check.verdict is Verdict.UNKNOWN
    }
    doubtful -= {
        family_of(check.check)
        for check in result.checks
        if check.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
    }
    return [
        check
        for check in unasked
        if check.verdict is Verdict.UNKNOWN or family_of(check.check) in doubtful
    ]


def _narrow_account(
    account: Account, shown: Sequence[CheckResult], hidden: Sequence[CheckResult]
) -> Account:
    templates = (
        use for use in account.templates if not _is_foreign(_fields_of(use.line), shown, hidden)
    )
    # A line that was not understood is only ever a reason for UNKNOWN.
    undecided = [check for check in shown if check.verdict is Verdict.UNKNOWN]
    shapes = (
        shape if _any_reads(undecided, shape.fields) else replace(shape, fields=())
        for shape in account.shapes
    )
    return replace(account, templates=tuple(templates), shapes=tuple(shapes))


def _fields_of(line: str) -> set[str]:
    """The fields that a ``TEMPLATE => VERB`` line gives, or none if any check may rest on it."""
    fields = set(re.findall(r"\{(lamport|vclock|\w+\.\w+)\}", line))
    for clause in line.rpartition(" => ")[2].split("; "):
        verb = find_verb(clause.partition(" ")[0])
        # Messages order the events of every protocol.
        if verb is None or verb.constants.get("kind") in ("send", "receive"):
            return set()
        fields.update(verb.constants, verb.fields.values())
    return fields


def _is_evident(field: str, templates: Sequence[str]) -> bool:
    """Whether the templates already show where a field comes from."""
    if field == "process" and not all("{process}" in line for line in templates):
        return False
    return bool(templates)


def _is_foreign(
    fields: Collection[str], shown: Sequence[CheckResult], hidden: Sequence[CheckResult]
) -> bool:
    """Whether only hidden checks read the fields."""
    return _any_reads(hidden, fields) and not _any_reads(shown, fields)


def _any_reads(checks: Sequence[CheckResult], fields: Collection[str]) -> bool:
    return any(reads(check.check, fields) for check in checks)

"""Narrows the result of a draft of prose to what it decided.

A draft takes a word such as "commit" for a sign of a protocol. If it then cannot decide that
protocol's checks, the log most likely has no such protocol, and naming it would only mislead.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.analysis.weighing import reads
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.base.statements import facts_of
from tracekit.results import CheckResult, Verdict
from tracekit.trace.accounts import Account, joint_uses
from tracekit.trace.run import PROGRESS


def is_fruitless_draft(result: RunResult) -> bool:
    """Whether a draft of prose gave no verdict, and none of its undecided checks was asked for."""
    if not result.trace.is_drafted_prose or result.verdict is not Verdict.UNKNOWN:
        return False
    if NOT_CHECKED in result:
        return False
    return all(
        check.verdict is Verdict.HOLDS for check in result.required if check.check in result.asked
    )


def is_asked(check: CheckResult, result: RunResult) -> bool:
    """Whether the user chose a check. No draft requires progress by itself."""
    return check.check in result.asked or check.check in (PROGRESS, NOT_CHECKED)


def narrow_to_decided(result: RunResult) -> RunResult:
    """Leaves out the undecided checks that only a draft of prose chose, and what only they read.

    The verdict stays the same, so a result that is UNKNOWN only because of them stays whole.
    """
    if not result.trace.is_drafted_prose:
        return result
    hidden = _select_hidden(result)
    shown = tuple(check for check in result.checks if check not in hidden)
    narrowed = replace(result, checks=shown)
    if is_fruitless_draft(result) or narrowed.verdict is not result.verdict:
        return result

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
    return replace(narrowed, trace=replace(result.trace, accounts=accounts), rests_on=rests_on)


def _select_hidden(result: RunResult) -> list[CheckResult]:
    """The undecided checks, and the measurements of their families if no rule there is decided."""
    doubtful = {_family(check) for check in result.checks if check.verdict is Verdict.UNKNOWN}
    doubtful -= {
        _family(check)
        for check in result.checks
        if check.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
    }
    unasked = (check for check in result.checks if not is_asked(check, result))
    return [
        check for check in unasked if check.verdict is Verdict.UNKNOWN or _family(check) in doubtful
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
    from tracekit.inputs.read.language.verbs import find_verb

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


def _family(check: CheckResult) -> str:
    return check.check.partition(".")[0]

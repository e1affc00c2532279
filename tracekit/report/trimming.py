"""Leaves details out of an UNKNOWN, so that its reason and its next step stand out."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple

from tracekit.analysis.result import RunResult
from tracekit.base.statements import Key, facts_of, without_key
from tracekit.trace.provenance.accounts import Account


class Trimmed(NamedTuple):
    """A result without some details of its input, and how much to say about the rest."""

    result: RunResult
    brief: bool = False
    lists_templates: bool = True


def trim_stepwise(result: RunResult) -> Iterator[Trimmed]:
    """Yields ever shorter ways to show a result."""
    facts = (facts_of(reason) for check in result.required for reason in check.reasons)
    quoted = {own["quotes"][1] for own in facts if "quotes" in own}
    result = _with_accounts(result, lambda account: _without_repeats(account, quoted))
    yield Trimmed(result)

    result = _with_accounts(result, _without_examples)
    yield Trimmed(result)
    yield Trimmed(result, brief=True)
    yield Trimmed(result, brief=True, lists_templates=False)


def _with_accounts(result: RunResult, change: Callable[[Account], Account]) -> RunResult:
    accounts = tuple(map(change, result.trace.accounts))
    return replace(result, trace=replace(result.trace, accounts=accounts))


def _without_repeats(account: Account, quoted: set[str]) -> Account:
    """Drops the lines that the reasons quote, and the offer to check even more."""
    shapes = (one for one in account.shapes if one.dismiss or one.place not in quoted)
    notes = without_key(account.notes, Key.OPTIONAL_CHECKS)
    return replace(account, shapes=tuple(shapes), notes=notes)


def _without_examples(account: Account) -> Account:
    return replace(
        account, templates=tuple(replace(use, understood="") for use in account.templates)
    )

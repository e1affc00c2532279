"""Leaves details out of an UNKNOWN, so that its reason and its next step stand out."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import NamedTuple

from tracekit.analysis.result import RunResult
from tracekit.report.plain_words import OPTIONAL_CHECKS
from tracekit.trace.provenance.accounts import Account


class Trimmed(NamedTuple):
    """A result without some details of its input, and how much to say about the rest."""

    result: RunResult
    brief: bool = False
    lists_templates: bool = True


def trim_stepwise(result: RunResult) -> Iterator[Trimmed]:
    """Yields ever shorter ways to show a result."""
    reasons = " ".join(reason for check in result.required for reason in check.reasons)
    result = _with_accounts(result, lambda account: _without_repeats(account, reasons))
    yield Trimmed(result)

    result = _with_accounts(result, _without_examples)
    yield Trimmed(result)
    yield Trimmed(result, brief=True)
    yield Trimmed(result, brief=True, lists_templates=False)


def _with_accounts(result: RunResult, change: Callable[[Account], Account]) -> RunResult:
    accounts = tuple(map(change, result.trace.accounts))
    return replace(result, trace=replace(result.trace, accounts=accounts))


def _without_repeats(account: Account, reasons: str) -> Account:
    """Drops the lines that the reasons quote, and the offer to check even more."""
    shapes = (one for one in account.shapes if one.dismiss or f" {one.place}: " not in reasons)
    notes = (note for note in account.notes if not note.startswith(OPTIONAL_CHECKS))
    return replace(account, shapes=tuple(shapes), notes=tuple(notes))


def _without_examples(account: Account) -> Account:
    return replace(
        account, templates=tuple(replace(use, understood="") for use in account.templates)
    )

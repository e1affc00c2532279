"""Words what became of the input's lines. The terminal and the report show the same sentences."""

from __future__ import annotations

from collections.abc import Sequence

from tracekit.base.words import clean, count
from tracekit.trace.accounts import Account

SHOWN_SHAPES = 3


def describe_accounts(accounts: Sequence[Account], verbose: bool = False) -> list[str]:
    """The lines of the READ block. Unless `verbose`, only the shapes that may matter are listed."""
    lines = []
    for account in accounts:
        lines += [_totals(account), *account.notes]
        shapes = [shape for shape in account.shapes if verbose or shape.fields]
        for shape in shapes[: None if verbose else SHOWN_SHAPES]:
            lines.append(f"{'may matter' if shape.fields else 'harmless'}: {shape.place}  {clean(shape.example)}")
            if shape.fields and shape.dismiss:
                lines.append(f"  if it does not, add to the mapping: {shape.dismiss}")
    return lines


def _totals(account: Account) -> str:
    head = f"{account.source} as {account.reader}"
    if account.used == account.total:
        return f"{head}: all {count(account.total, account.unit)}"
    parts = [f"{account.used:,} used"]
    if account.ignored:
        parts.append(f"{account.ignored:,} ignored")
    if account.not_understood:
        parts.append(f"{account.not_understood:,} not understood ({count(len(account.shapes), 'shape')})")
    return f"{head}: {count(account.total, account.unit)} = {', '.join(parts)}"

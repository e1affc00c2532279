"""Words what became of the input's lines. The terminal and the report show the same sentences."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from tracekit.base.line_options import OPTION
from tracekit.base.statements import facts_of
from tracekit.base.words import clean, count, listed
from tracekit.trace.accounts import DRAFTED, NEAR_MISS, UNMATCHED, Account, Shape, joint_uses

SHOWN_SHAPES = 3
SHOWN_HARMLESS = 10
SHOWN_INPUTS = 3
MIN_LIKENESS = 0.3
"""Lines with less of a template's words are listed only on request."""


def describe_accounts(
    accounts: Sequence[Account],
    verbose: bool = False,
    most: int = SHOWN_INPUTS,
    advice: Sequence[str] = (),
) -> list[str]:
    """The lines of the READ block. Unless `verbose`, only the shapes that may matter are listed.

    most: more inputs than this are added up if they were read in the same way.
    advice: the steps that the output has already suggested.
    """
    lines = []
    dismissals = []
    for account in accounts if verbose else _summarize(accounts, most):
        lines.append(_totals(account))
        shapes = [shape for shape in account.shapes if shape.fields]
        shown = shapes[: None if verbose else SHOWN_SHAPES]
        harmless = [
            shape
            for shape in account.shapes
            if verbose and not shape.fields and not account.is_described
        ]
        lines += [_describe_shape("may matter", shape) for shape in shown]
        lines += [_describe_shape("harmless", shape) for shape in harmless[:SHOWN_HARMLESS]]
        if len(shapes) > len(shown):
            lines.append(
                f"{count(len(shapes) - len(shown), 'more shape')} may matter; -v lists them"
            )
        if len(harmless) > SHOWN_HARMLESS:
            lines.append(f"and {count(len(harmless) - SHOWN_HARMLESS, 'other harmless shape')}")
        dismissals += [shape.dismiss for shape in shown if shape.dismiss]
    unsaid = [one for one in dict.fromkeys(dismissals) if not any(one in step for step in advice)]
    if unsaid:
        lines += ["if these lines do not matter, add this to the mapping:", *unsaid]
    return [
        *lines,
        *_describe_templates(accounts),
        *_describe_unmatched(accounts, verbose),
        *_notes(accounts),
    ]


def describe_totals(accounts: Sequence[Account]) -> list[str]:
    """Only the lines of the READ block that say how much of each input was used."""
    return [_totals(account) for account in _summarize(accounts, SHOWN_INPUTS)]


def _describe_shape(label: str, shape: Shape) -> str:
    others = f" (and {shape.count - 1:,} like it)" if shape.count > 1 else ""
    return f"{label}: {shape.place}  {clean(shape.example)}{others}"


def _describe_templates(accounts: Sequence[Account]) -> Iterator[str]:
    """Yields each template with its count, and how one of its lines was understood."""
    for use in joint_uses(account for account in accounts if account.is_described):
        yield clean(f"{use.count:,} × {use.line}")
        if use.understood:
            yield clean(f"    {use.place}  {use.understood}")
    guessed = joint_uses(account for account in accounts if account.reader == DRAFTED)
    if guessed:
        yield "as guessed:"
    yield from (clean(f"{use.count:,} × {use.line}") for use in guessed if use.count)


def _describe_unmatched(accounts: Sequence[Account], verbose: bool) -> Iterator[str]:
    """Yields the lines that are most like a template, since that may be too narrow."""
    shapes: dict[str, Shape] = {}
    for shape in (
        shape for account in accounts if account.is_described for shape in account.shapes
    ):
        if not shape.fields and (verbose or shape.likeness >= MIN_LIKENESS):
            key = re.sub(r"[\W\d]+", " ", shape.example)
            earlier = shapes.get(key)
            shapes[key] = replace(earlier, count=earlier.count + shape.count) if earlier else shape
    ranked = sorted(shapes.values(), key=lambda shape: (-shape.likeness, shape.count))
    for shape in ranked[: SHOWN_HARMLESS if verbose else SHOWN_SHAPES]:
        yield _describe_shape("may matter" if shape.likeness == NEAR_MISS else "not matched", shape)


def _summarize(accounts: Sequence[Account], most: int) -> list[Account]:
    """Adds up many inputs that were read the same way, unless they have lines that may matter."""
    groups: dict[object, list[Account]] = {}
    for number, account in enumerate(accounts):
        harmless = not any(shape.fields for shape in account.shapes)
        # A file that gave no event may have been misread, so the others must not hide it.
        reading = (account.reader, account.unit, account.used > 0)
        groups.setdefault(reading if harmless else number, []).append(account)
    return [
        one for group in groups.values() for one in (group if len(group) <= most else [_sum(group)])
    ]


def _sum(accounts: Sequence[Account]) -> Account:
    total, used, ignored = (
        sum(getattr(account, name) for account in accounts) for name in ("total", "used", "ignored")
    )
    return replace(
        accounts[0],
        source=count(len(accounts), "file"),
        total=total,
        used=used,
        ignored=ignored,
        shapes=(),
    )


def _totals(account: Account) -> str:
    head = f"{account.source} {'with' if account.reader == OPTION else 'as'} {account.reader}"
    total = count(account.total, account.unit)
    if account.used == account.total:
        return f"{head}: {'all ' if account.total > 1 else ''}{total}"
    parts = [f"{account.used:,} used"]
    if account.ignored:
        parts.append(f"{account.ignored:,} ignored")
    if account.not_understood and account.is_described:
        parts.append(f"{account.not_understood:,} not matched")
    elif account.not_understood:
        shapes = f" ({count(len(account.shapes), 'shape')})" if account.shapes else ""
        parts.append(f"{account.not_understood:,} not understood{shapes}")
    return f"{head}: {total} = {', '.join(parts)}"


def _notes(accounts: Sequence[Account]) -> Iterator[str]:
    """Yields each note once. The values of one option that match no line share a sentence."""
    unmatched: dict[str, list[str]] = {}
    for note in dict.fromkeys(note for account in accounts for note in account.notes):
        if subject := facts_of(note).get(UNMATCHED):
            unmatched.setdefault(subject[1], []).append(f'"{subject[2]}"')
        else:
            yield note
    if unmatched:
        yield "no line contains " + "; ".join(
            f"{listed(values, 'or')} (`{where}`)" for where, values in unmatched.items()
        )

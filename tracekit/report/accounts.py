"""Words what a verdict rests on: what became of the input's lines, and how the run was cut.

Without ``-v``, the terminal shows only what could reveal a misreading.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby

from tracekit.analysis.result import RunResult
from tracekit.base.line_options import OPTION
from tracekit.base.statements import facts_of, plain_of
from tracekit.base.words import as_sentence, clean, count, listed, wrapped
from tracekit.report.assumptions import list_all, list_telling
from tracekit.report.finding import LABEL, labelled_block, wrap_commands
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import (
    BY_CELLS,
    DRAFTED,
    NEAR_MISS,
    SHOWN_SHAPES,
    UNMATCHED,
    Account,
    Shape,
    TemplateUse,
    joint_uses,
    rank_unmatched,
)
from tracekit.trace.run import PROGRESS

SHOWN_HARMLESS = 10
SHOWN_INPUTS = 3
MIN_LIKENESS = 0.3
"""Lines with less of a template's words are listed only on request."""


def describe_accounts(
    accounts: Sequence[Account],
    verbose: bool = False,
    most: int = SHOWN_INPUTS,
    advice: Sequence[str] = (),
    lists_templates: bool = True,
) -> list[str]:
    """The lines of the READ block. Unless `verbose`, only the shapes that may matter are listed.

    most: more inputs than this are added up if they were read in the same way.
    advice: the steps that the output has already suggested.
    lists_templates: whether to list the user's own. Guessed ones are always listed.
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
        lines += [_describe_shape("not used", shape) for shape in harmless[:SHOWN_HARMLESS]]
        if len(shapes) > len(shown):
            more = count(len(shapes) - len(shown), "more kind")
            lines.append(f"{more} of line may matter; -v lists them")
        if len(harmless) > SHOWN_HARMLESS:
            more = count(len(harmless) - SHOWN_HARMLESS, "other kind")
            lines.append(f"and {more} of line that no check needs")
        dismissals += [shape.dismiss for shape in shown if shape.dismiss]
    unsaid = [one for one in dict.fromkeys(dismissals) if not any(one in step for step in advice)]
    if unsaid:
        lines += ["if these lines do not matter, add this to the mapping:", *unsaid]
    return [
        *lines,
        *_describe_templates([one for one in accounts if lists_templates or not one.is_described]),
        *_describe_unmatched(accounts, verbose),
        *(note if verbose else plain_of(note) for note in _notes(accounts)),
    ]


def describe_totals(accounts: Sequence[Account]) -> list[str]:
    """Only the lines of the READ block that say how much of each input was used."""
    return [_totals(account) for account in _summarize(accounts, SHOWN_INPUTS)]


def _describe_shape(label: str, shape: Shape) -> str:
    others = f" (and {shape.count - 1:,} like it)" if shape.count > 1 else ""
    line = f"{shape.place}  {clean(shape.quote or shape.example)}".rstrip()
    return f"{label}: {line}{others}"


def _describe_templates(accounts: Sequence[Account]) -> Iterator[str]:
    """Yields each template with its count, and how one of its lines was understood."""
    for use in joint_uses(account for account in accounts if account.is_described):
        yield _count_matches(use)
        if use.understood:
            yield clean(f"    {use.place}  {use.understood}")
    tables = (one for one in accounts if one.reader == OPTION and one.not_understood)
    if any(use.basis == BY_CELLS for use in joint_uses(tables)):
        yield "a verb replaces the whole guess, so only these kinds of rows are read"
    guessed = joint_uses(account for account in accounts if account.reader == DRAFTED)
    if guessed:
        yield "guessed templates:"
    yield from (_count_matches(use) for use in guessed if use.count)


def _count_matches(use: TemplateUse) -> str:
    return clean(f"{use.count:,} × {use.line}")


def _describe_unmatched(accounts: Sequence[Account], verbose: bool) -> Iterator[str]:
    """Yields the lines that are most like a template, since that may be too narrow."""
    shapes: dict[tuple[str, float], Shape] = {}
    for shape in (
        shape for account in accounts if account.is_described for shape in account.shapes
    ):
        if not shape.fields and (verbose or shape.likeness >= MIN_LIKENESS):
            key = re.sub(r"[\W\d]+", " ", shape.example) or shape.place, shape.likeness
            earlier = shapes.get(key)
            shapes[key] = replace(earlier, count=earlier.count + shape.count) if earlier else shape
    ranked = sorted(shapes.values(), key=lambda shape: rank_unmatched(shape.likeness, shape.count))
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
    reader = "guessed" if account.reader == DRAFTED else account.reader
    head = f"{account.source} {'with' if reader == OPTION else 'as'} {reader}"
    total = count(account.total, account.unit)
    if account.used == account.total:
        return f"{head}: {'all ' if account.total > 1 else ''}{total}"
    parts = [f"{account.used:,} used"]
    if account.ignored:
        parts.append(f"{account.ignored:,} ignored")
    if account.not_understood and account.is_described:
        parts.append(f"{account.not_understood:,} not matched")
    elif account.not_understood:
        kinds = f" ({count(len(account.shapes), 'kind')})" if account.shapes else ""
        parts.append(f"{account.not_understood:,} not understood{kinds}")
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


def assumptions_block(
    result: RunResult, verbose: bool, width: int, lists_templates: bool = True
) -> str:
    """The assumptions behind the verdicts, and the command that the trace says produced it."""
    blocks = [_read_block(result, verbose, width, lists_templates)]
    if result.cuts:
        blocks.append(labelled_block("PARTS", describe_cuts(result), width))
    unsearched = [one for one in result.not_checked if one.startswith(f"{PROGRESS} (")]
    if unsearched and not verbose:
        blocks.append(labelled_block("NOT CHECKED", unsearched, width))
    skipped = [what for one in result.not_checked if (what := facts_of(one).get("skipped"))]
    if skipped and not verbose:
        blocks.append(labelled_block("SKIPPED", [f"{'; '.join(skipped)}; use --all"], width))
    already_shown = {violation.broken_assumption for violation in result.violations}
    broken = [
        one
        for one in result.broken_assumptions
        if verbose or not any(one in sentence for sentence in already_shown)
    ]
    if broken:
        blocks.append(labelled_block("CAVEAT", [" ".join(map(as_sentence, broken))], width))
    assumptions = "; ".join(list_all(result) if verbose else list_telling(result))
    if assumptions or verbose:
        text = assumptions or "nothing beyond what is recorded or declared"
        blocks.append(labelled_block("ASSUMES", [text], width))
    if verbose and result.not_checked:
        blocks.append(labelled_block("NOT CHECKED", ["; ".join(result.not_checked)], width))
    if result.again and (verbose or not result):
        blocks.append(f"{'RECORDED BY':<{LABEL}}{clean(result.again)}   (quoted from the file)")
    return "\n".join(filter(None, blocks))


def _read_block(result: RunResult, verbose: bool, width: int, lists_templates: bool) -> str:
    accounts = result.trace.accounts
    advice = [
        step
        for check in result.required
        if check.verdict is Verdict.UNKNOWN
        for step in check.tried
    ]
    lines = describe_accounts(
        accounts, verbose, 1 if result else SHOWN_INPUTS, advice, lists_templates
    )
    dismissals = {shape.dismiss for account in accounts for shape in account.shapes}
    templates = set(map(_count_matches, joint_uses(accounts)))
    notes = {note if verbose else plain_of(note) for note in _notes(accounts)}
    rows = []
    for line in lines:
        if line in dismissals | templates:
            rows.append(line)
        elif line in notes:  # It may offer a command.
            rows += wrap_commands(clean(line), width - LABEL)
        else:
            rows += wrapped(clean(line), width - LABEL)
    return labelled_block("READ", rows, width, to_paste=set(rows))


def describe_cuts(result: RunResult) -> list[str]:
    """How a large run was cut, with one line for each cut."""
    lines = []
    for cut in result.cuts:
        families = [
            (family, list(names))
            for family, names in groupby(cut.checks, lambda c: c.partition(".")[0])
        ]
        names = [
            name
            for family, some in families
            for name in (some if len(some) < 3 else [f"{family} ({len(some)} checks)"])
        ]
        size = f"{cut.parts:,} parts of up to " if cut.parts > 1 else ""
        horizon = "" if cut.horizon is None else f", horizon {cut.horizon:,}"
        lines.append(f"{', '.join(names)}: {cut.cut}, {size}{count(cut.largest, 'event')}{horizon}")
    return lines

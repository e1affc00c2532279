"""Words what a verdict rests on. Without ``-v``, that is what could reveal a misreading."""

from __future__ import annotations

import re
from itertools import groupby

from tracekit.analysis.result import RunResult
from tracekit.base.statements import Assumed, code_of, facts_of
from tracekit.base.words import as_sentence, clean, count
from tracekit.report.accounts import SHOWN_INPUTS, describe_accounts
from tracekit.report.blocks import LABEL, labelled_block
from tracekit.results import Verdict
from tracekit.trace.guesses import Guess, guesses_among
from tracekit.trace.run import PROGRESS

RECORDED = (Assumed.MODEL, Assumed.REAL_TIME, Assumed.ORDER, Assumed.SESSIONS)
"""The subjects of the assumptions that a healthy run lists only if they are guesses or caveats."""
ROUTINE = (
    "times without a zone are UTC",
    "times without a date enter a new day",
    "times without a year enter a new year",
    "the logs are one run",
    "identical lines are separate events",
    "messages that fit no template of the mapping",
    "each process's events are ordered by its own clock component",
    "schema version ",
)
"""How the assumptions begin that nearly every input of their kind has. They are told by their
words, because a converted file stores some of them as plain strings."""
ROUTINE_UNLESS_VIOLATED = ("the recording is complete", "events are in the order of their lines")
"""These are the first to question about a violation that seems false."""


def assumptions_block(result: RunResult, verbose: bool, width: int) -> str:
    """The assumptions behind the verdicts, and the command that the trace says produced it."""
    blocks = [_read_block(result, verbose, width)]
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
        blocks.append(labelled_block("BROKEN", [" ".join(map(as_sentence, broken))], width))
    assumptions = "; ".join(_assumptions(result, verbose))
    if assumptions or verbose:
        text = assumptions or "nothing beyond what is recorded or declared"
        blocks.append(labelled_block("ASSUMES", [text], width))
    if verbose and result.not_checked:
        blocks.append(labelled_block("NOT CHECKED", ["; ".join(result.not_checked)], width))
    if result.again and (verbose or not result):
        blocks.append(f"{'RECORDED BY':<{LABEL}}{clean(result.again)}   (says the trace)")
    return "\n".join(filter(None, blocks))


def _read_block(result: RunResult, verbose: bool, width: int) -> str:
    accounts = result.trace.accounts
    advice = [
        step
        for check in result.required
        if check.verdict is Verdict.UNKNOWN
        for step in check.tried
    ]
    lines = describe_accounts(accounts, verbose, 1 if result else SHOWN_INPUTS, advice)
    dismissals = {shape.dismiss for account in accounts for shape in account.shapes}
    templates = {clean(line) for line in lines if re.match(r"[\d,]+ × ", line)}
    return labelled_block("READ", lines, width, dismissals | templates)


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


def _assumptions(result: RunResult, verbose: bool) -> list[str]:
    """What the verdicts assume, with the choices of a draft in one phrase."""
    phrases = list(result.rests_on) if verbose else _select_telling(result)
    drafted = {guess: guess.chosen for guess in guesses_among(phrases) if "drafted" in guess.facts}
    others = [phrase for phrase in phrases if phrase not in drafted]
    if not drafted:
        return others
    return [f"in the drafted mapping, {', '.join(drafted.values())}", *others]


def _select_telling(result: RunResult) -> list[str]:
    """Leaves out the assumptions that are routine, or that only measurements make.

    A pass also leaves out what the recording states.
    """
    left_out: set[str] = set()
    if result.required:
        left_out.update(one for check in result.checks for one in check.rests_on)
    for check in result.checks:
        if check.required or check.verdict is Verdict.VIOLATED:
            left_out.difference_update(check.rests_on)
    if result.verdict is Verdict.HOLDS:
        left_out.update(filter(_is_recorded, result.rests_on))

    routine: tuple[str, ...] = ROUTINE
    if result.verdict is not Verdict.VIOLATED:
        routine += ROUTINE_UNLESS_VIOLATED
    return [one for one in result.rests_on if one not in left_out and not one.startswith(routine)]


def _is_recorded(assumption: str) -> bool:
    """Whether an assumption only names its source.

    Examples are ``order: message ids`` and ``model: kv (declared)``.
    """
    is_plain = (
        re.fullmatch(r"[^(\d]*(?: \((?:declared|one recorder|replica\.server)\))?", assumption)
        is not None
    )
    is_declared = assumption.endswith("(declared)")
    return (
        is_plain
        and (is_declared or code_of(assumption) in RECORDED)
        and not isinstance(assumption, Guess)
    )

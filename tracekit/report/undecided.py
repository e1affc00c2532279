"""Words the checks that are undecided. Each reason and each piece of advice appears once."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.doubts import SUSPECTED, fork_of
from tracekit.base.statements import Statement, facts_of
from tracekit.base.words import Style, clean, count, listed, wrapped
from tracekit.report.finding import LABEL, wrap_commands
from tracekit.report.measurements import NOTHING_EXAMINED, extent
from tracekit.report.next_steps import EXPLAIN, next_steps, split_instruction
from tracekit.report.plain_words import reword_choice
from tracekit.results import CheckResult, Verdict

MAY_BELONG = ", which may belong to "
"""Each family reports the same skipped rows, and adds its own subject after these words."""
GUESS = re.compile(r"The verdict depends on a guess: .+?\.(?= If )")
TRY = "  try: "
SKIPPED_ROWS = re.compile(
    r"(?P<number>\S+) (?:rows? or fields? \w+ skipped|lines? \w+ not understood) "
    r"\(first: (?P<place>[^\s,)]+)"
)


def unknown_blocks(
    checks: Sequence[CheckResult],
    result: RunResult,
    style: Style,
    width: int,
    *,
    verbose: bool = False,
    brief: bool = False,
) -> list[str]:
    """One block for each group of checks that share a family, a reason or a piece of advice.

    verbose: give every reason as the JSON result has it, and point to the manual.
    brief: give the reasons of only one check of each group.
    """
    blocks = []
    for group in _group_related(checks):
        steps = next_steps(group, _templates_of(result))
        if verbose:
            steps += [step for check in group for step in check.tried if step.startswith(EXPLAIN)]
            reasons = _list_reasons(group, group, width, names_all=True)
        else:
            most_telling = next((check for check in group if check.suspected), group[0])
            shown = list(map(_in_plain_words, [most_telling] if brief else group))
            reasons = _list_reasons(shown, group, width, names_all=False)
        lines = [_heading(group, style), *reasons]
        for step in dict.fromkeys(steps):
            lines += _hang(TRY, wrap_commands(clean(step), width - len(TRY)))
        blocks.append("\n".join(lines))
    return blocks


def steps_for_all(checks: Sequence[CheckResult], result: RunResult) -> list[str]:
    """The steps that `unknown_blocks` spreads over its blocks."""
    templates = _templates_of(result)
    return [step for group in _group_related(checks) for step in next_steps(group, templates)]


def _templates_of(result: RunResult) -> list[str]:
    return [use.line for account in result.trace.accounts for use in account.templates]


def _group_related(checks: Sequence[CheckResult]) -> list[list[CheckResult]]:
    groups: list[list[CheckResult]] = []
    for check in checks:
        ties = _ties(check)
        related = [group for group in groups if any(ties & _ties(other) for other in group)]
        if not related:
            groups.append([check])
            continue
        first, *others = related
        for group in others:
            first += group
            groups.remove(group)
        first.append(check)
    return groups


def _ties(check: CheckResult) -> set[str]:
    """What a check may have in common with others."""
    doubts = map(_doubt_of, _reasons(check))
    return {check.check.partition(".")[0], *doubts, *check.tried}


def _reasons(check: CheckResult) -> tuple[str, ...]:
    return check.reasons or (NOTHING_EXAMINED,)


def _heading(checks: Sequence[CheckResult], style: Style) -> str:
    size = extent(checks) if len(checks) == 1 else f"{len(checks)} rules"
    label = style("UNKNOWN", Verdict.UNKNOWN) + " " * (LABEL - len("UNKNOWN"))
    return f"{label}{style(clean(_title(checks)), 'name')}   {size}".rstrip()


def _title(checks: Sequence[CheckResult]) -> str:
    if len(checks) == 1:
        return checks[0].check
    return ", ".join(dict.fromkeys(check.check.partition(".")[0] for check in checks))


def _list_reasons(
    shown: Sequence[CheckResult], group: Sequence[CheckResult], width: int, *, names_all: bool
) -> list[str]:
    """Returns the reasons of some of a group's checks, below the names of those that give them.

    names_all: also name the checks if a reason is that of the whole group.
    """
    lines: list[str] = []
    common_prefix = f"{_title(group)}."
    for names, reasons in _group_reasons(shown).items():
        indent = "  "
        is_for_all = len(names) == len(group) and not lines
        if len(group) > 1 and (names_all or not is_for_all):
            heading = ", ".join(name.removeprefix(common_prefix) for name in names)
            if len(shown) < len(group):
                heading += f" (-v shows {count(len(group) - len(shown), 'more rule')})"
            lines += [""] if len(shown) > 1 else []
            lines += [indent + line for line in wrapped(clean(heading), width - 2)]
            indent = "    "
        for reason in reasons:
            label = f"{indent}why: "
            lines += _hang(label, wrapped(clean(reason), width - len(label)))
    return lines


def _hang(label: str, lines: Sequence[str]) -> list[str]:
    first, *rest = lines
    return [label + first, *(" " * len(label) + line for line in rest)]


def _in_plain_words(check: CheckResult) -> CheckResult:
    """Rewords a check's reasons, and drops what its steps or its other reasons say."""
    reasons = []
    for reason in check.reasons:
        if _is_quoted_by_another(reason, check.reasons):
            continue
        plain, _ = split_instruction(reason)
        if (fork := fork_of(reason)) and not reason.startswith(SUSPECTED):
            plain = plain.replace(fork.chosen, reword_choice(fork.chosen), 1)
        reasons.append(reason.reworded(plain) if isinstance(reason, Statement) else plain)
    return replace(check, reasons=tuple(reasons))


def _is_quoted_by_another(reason: str, reasons: Sequence[str]) -> bool:
    """Whether a reason counts skipped rows, and another one quotes the same lines."""
    skipped = SKIPPED_ROWS.match(reason)
    return skipped is not None and any(
        other.startswith(f"{skipped['number']} line") and f" {skipped['place']}: " in other
        for other in reasons
    )


def _group_reasons(checks: Sequence[CheckResult]) -> dict[tuple[str, ...], list[str]]:
    """The distinct reasons, by the names of the checks that give them."""
    names_by_cause = defaultdict(list)
    wordings_by_cause = defaultdict(list)
    for check in checks:
        for reason in _reasons(check):
            cause = reason.partition(MAY_BELONG)[0]
            names_by_cause[cause].append(check.check)
            wordings_by_cause[cause].append(reason)

    grouped = defaultdict(list)
    for cause, names in names_by_cause.items():
        grouped[tuple(dict.fromkeys(names))].append(_merge_subjects(wordings_by_cause[cause]))

    said: list[str] = []
    for reasons in grouped.values():
        for position, reason in enumerate(reasons):
            reasons[position] = _refer_back(reason, said)
            said.append(reason)
    return grouped


def _refer_back(reason: str, said: Sequence[str]) -> str:
    """Shortens a reason whose doubt has been spelled out for another finding."""
    if not any(_doubt_of(reason) == _doubt_of(earlier) for earlier in said):
        return reason
    if caveat := facts_of(reason).get("caveat"):
        return reason.replace(caveat, "But the doubt above applies here too.")
    if guess := GUESS.match(reason):
        return reason.replace(guess[0], "The verdict also depends on the guess above.")
    return reason


def _doubt_of(reason: str) -> str:
    """The part of a reason that is about the recording, and not about one check."""
    if caveat := facts_of(reason).get("caveat"):
        return str(caveat).removeprefix("But ").removesuffix(", which may explain it.")
    if guess := GUESS.match(reason):
        return guess[0]
    return reason.partition(MAY_BELONG)[0]


def _merge_subjects(wordings: Sequence[str]) -> str:
    """``3 rows were skipped, which may belong to raft or smr``, from one such reason for each."""
    subjects = [one.partition(MAY_BELONG)[2] for one in wordings if MAY_BELONG in one]
    if not subjects:
        return wordings[0]
    cause = wordings[0].partition(MAY_BELONG)[0]
    return cause + MAY_BELONG + listed(list(dict.fromkeys(subjects)), "or")

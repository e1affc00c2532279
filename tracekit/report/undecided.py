"""Words the checks that are undecided. Each reason and each piece of advice appears once."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence

from tracekit.base.statements import facts_of
from tracekit.base.words import Style, clean, listed, wrapped
from tracekit.report.finding import LABEL
from tracekit.report.measurements import NOTHING_EXAMINED, extent
from tracekit.results import CheckResult, Verdict

MAY_BELONG = ", which may belong to "
"""Each family reports the same skipped rows, and adds its own subject after these words."""
GUESS = re.compile(r"The verdict depends on a guess: .+?\.(?= If )")


def unknown_blocks(checks: Sequence[CheckResult], style: Style, width: int) -> list[str]:
    """One block for each group of checks that share a family, a reason or a piece of advice."""
    return [_unknown_block(group, style, width) for group in _group_related(checks)]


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


def _unknown_block(checks: Sequence[CheckResult], style: Style, width: int) -> str:
    families = list(dict.fromkeys(check.check.partition(".")[0] for check in checks))
    if len(checks) == 1:
        title = checks[0].check
        size = extent(checks)
    else:
        title = ", ".join(families)
        size = f"{len(checks)} rules"
    label = style("UNKNOWN", Verdict.UNKNOWN) + " " * (LABEL - len("UNKNOWN"))
    lines = [f"{label}{style(clean(title), 'name')}   {size}".rstrip()]

    common_prefix = f"{title}."
    for names, reasons in _group_reasons(checks).items():
        indent = "  "
        if len(checks) > 1:
            heading = ", ".join(name.removeprefix(common_prefix) for name in names)
            lines += ["", *(indent + line for line in wrapped(clean(heading), width - 2))]
            indent = "    "
        for reason in reasons:
            first, *rest = wrapped(clean(reason), width - len(f"{indent}why: "))
            lines += [f"{indent}why: {first}", *(f"{indent}     {line}" for line in rest)]

    lines += [f"  try: {clean(step)}" for step in _merge_steps(check.tried for check in checks)]
    return "\n".join(lines)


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


def _merge_steps(advice: Iterable[Sequence[str]]) -> list[str]:
    """Lists each step once, before those that follow it in its own check's advice."""
    merged: list[str] = []
    for steps in advice:
        position = len(merged)
        for step in reversed(steps):
            if step in merged:
                position = merged.index(step)
            else:
                merged.insert(position, step)
    return merged

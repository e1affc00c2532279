"""Words the checks that are undecided. Each reason and each piece of advice appears once."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from tracekit.analysis.result import RunResult
from tracekit.base.statements import Statement, facts_of, plain_of
from tracekit.base.words import Style, clean, count, listed, wrapped
from tracekit.report.finding import beside, wrap_commands
from tracekit.report.measurements import NOTHING_EXAMINED, extent
from tracekit.report.next_steps import EXPLAIN, next_steps
from tracekit.results import CheckResult, Verdict

TRY = "  try: "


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
        steps = next_steps(group, result.trace.accounts)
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
    groups = _group_related(checks)
    return [step for group in groups for step in next_steps(group, result.trace.accounts)]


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
    doubts = map(_cause_of, _reasons(check))
    return {check.check.partition(".")[0], *doubts, *check.tried}


def _reasons(check: CheckResult) -> tuple[str, ...]:
    return check.reasons or (NOTHING_EXAMINED,)


def _heading(checks: Sequence[CheckResult], style: Style) -> str:
    size = extent(checks) if len(checks) == 1 else f"{len(checks)} rules"
    title = f"{style(clean(_title(checks)), 'name')}   {size}".rstrip()
    return beside("UNKNOWN", [title], style, Verdict.UNKNOWN)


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
    """Rewords a check's reasons, and drops those that only count lines which another one quotes."""
    quoted = {facts_of(reason).get("quotes") for reason in check.reasons}
    reasons = [
        reason.reworded(plain_of(reason)) if isinstance(reason, Statement) else reason
        for reason in check.reasons
        if facts_of(reason).get("counts", ()) not in quoted or "caveat" in facts_of(reason)
    ]
    return replace(check, reasons=tuple(reasons))


def _group_reasons(checks: Sequence[CheckResult]) -> dict[tuple[str, ...], list[str]]:
    """The distinct reasons, by the names of the checks that give them."""
    names_by_stem = defaultdict(list)
    wordings_by_stem = defaultdict(list)
    for check in checks:
        for reason in _reasons(check):
            stem = reason.removesuffix(_subject_of(reason))
            names_by_stem[stem].append(check.check)
            wordings_by_stem[stem].append(reason)

    grouped = defaultdict(list)
    for stem, names in names_by_stem.items():
        grouped[tuple(dict.fromkeys(names))].append(_merge_subjects(stem, wordings_by_stem[stem]))

    said: set[str] = set()
    for reasons in grouped.values():
        for position, reason in enumerate(reasons):
            if _cause_of(reason) in said:
                reasons[position] = facts_of(reason).get("again", reason)
            said.add(_cause_of(reason))
    return grouped


def _cause_of(reason: str) -> str:
    return str(facts_of(reason).get("cause", plain_of(reason)))


def _subject_of(reason: str) -> str:
    """Each family reports the same skipped rows, and ends the reason with its own subject."""
    subject: str = facts_of(reason).get("subject", "")
    return subject if reason.endswith(subject) else ""


def _merge_subjects(stem: str, wordings: Sequence[str]) -> str:
    """``3 rows were skipped, which may belong to raft or smr``, from one such reason for each."""
    subjects = list(dict.fromkeys(map(_subject_of, wordings)))
    first = wordings[0]
    if len(subjects) == 1 or not isinstance(first, Statement):
        return first
    return first.reworded(stem + listed(subjects, "or"))

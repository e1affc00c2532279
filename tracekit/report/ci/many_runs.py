"""The text for many runs: their groups first, and then the shortest run of each."""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence

from tracekit.base.words import Style, clean, count, shorten, wrapped
from tracekit.inputs.find.table_parts import natural_order
from tracekit.report.ci.groups import RunGroup, count_statuses, name_runs
from tracekit.report.ci.outcome import CheckedRun, Outcome, Status, list_statuses
from tracekit.report.finding import LABEL, beside
from tracekit.report.headline import about_operations, caveats
from tracekit.trace.run import PROGRESS

MAX_NAMED = 8
"""Without ``-v``, a group names this many of its runs."""
MIN_TITLE = 40
NUMBER = re.compile(r"(#?\b\d+|(?<=_)\d+)")


def describe_groups(
    groups: Sequence[RunGroup], outcome: Outcome, style: Style, verbose: bool, width: int
) -> str:
    """Returns a table with a row for each group, and one for the unreadable files."""
    names = name_runs(outcome.runs)
    total = len(outcome.runs) + len(outcome.errors)
    most = total if verbose else MAX_NAMED
    digits = len(f"{total:,}")
    indent = LABEL + digits + 2

    def lay_out(status: Status, number: int, texts: Sequence[str]) -> list[str]:
        first, *rest = [line for text in texts for line in wrapped(text, width - indent)] or [""]
        head = _start_row(status, number, digits, style) + first
        return [head.rstrip(), *(" " * indent + line for line in rest)]

    lines = [_introduce(groups, total), ""]
    if outcome.errors:
        files = _list_names(list(map(clean, outcome.errors)), most)
        lines += lay_out(Status.UNREADABLE, len(outcome.errors), [files])
    for group in groups:
        if group.is_healthy:
            texts = _list_caveats({names[at]: outcome.runs[at] for at in group.runs})
        else:
            texts = [group.title, _name_members(group, names, most)]
            texts += _name_other_violations({names[at]: outcome.runs[at] for at in group.runs})
        if seen := group.observation:
            texts += [seen.introduction, f"| {seen.text}   ({seen.source})"]
        lines += lay_out(group.status, len(group.runs), texts)
    return "\n".join(lines)


def recall_groups(
    groups: Sequence[RunGroup], runs: Sequence[CheckedRun], style: Style, width: int
) -> list[str]:
    """Returns one line for each group but the healthy one, with its shortest run on the right."""
    names = name_runs(runs)
    digits = len(f"{len(runs):,}")
    lines = []
    for group in (group for group in groups if not group.is_healthy):
        shortest = group.runs[0]
        name = f"   {_locate_finding(runs[shortest]) or names[shortest]}"
        room = max(width - LABEL - digits - 2 - len(name), MIN_TITLE)
        title = shorten(group.title, room).ljust(room)
        lines.append(_start_row(group.status, len(group.runs), digits, style) + title + name)
    return lines


def _locate_finding(run: CheckedRun) -> str:
    """The ``path:line`` at which a rule broke or progress stopped, if that is known."""
    result = run.remaining
    source = result.stall.source if result.stall and result.stall.is_stuck else None
    for violation in result.violations[:1]:
        if violation.events and violation.check != PROGRESS:
            source = violation.events[-1].source
    place = run.locate(source)
    return str(place) if place.line else ""


def _start_row(status: Status, number: int, digits: int, style: Style) -> str:
    return beside(status, [f"{number:>{digits},}  "], style, status)


def _introduce(groups: Sequence[RunGroup], total: int) -> str:
    sizes = [len(group.runs) for group in groups if group.went_wrong]
    if not sizes:
        return count(total, "run")
    reasons = f" for {count(len(sizes), 'reason')}" if sum(sizes) > 1 else ""
    return f"{count(total, 'run')}, of which {sum(sizes):,} went wrong{reasons}"


def _name_members(group: RunGroup, names: Sequence[str], most: int) -> str:
    """``shortest: run-031.log; also 077, 140``."""
    shortest = names[group.runs[0]]
    others = sorted((names[at] for at in group.runs[1:]), key=natural_order)
    if len(others) > 1:  # A single number would read like a count.
        others = [_abbreviate(name, shortest) for name in others]
    return f"shortest: {shortest}; also {_list_names(others, most - 1)}" if others else shortest


def _name_other_violations(runs: dict[str, CheckedRun]) -> list[str]:
    """Names the checks that the first of some runs does not violate, each with a run that does."""
    violators: dict[str, str] = {}
    for name, run in runs.items():
        for violation in run.remaining.violations:
            violators.setdefault(violation.check, name)
    first = next(iter(runs))
    others = [f"{check} in {name}" for check, name in violators.items() if name != first]
    return [f"also violated: {', '.join(others)}"] if others else []


def _abbreviate(name: str, model: str) -> str:
    """Returns only a number, if the names differ in nothing else and have no other number."""
    parts = NUMBER.split(name)
    model_parts = NUMBER.split(model)
    return parts[1] if len(parts) == 3 and parts[::2] == model_parts[::2] else name


def _list_names(names: Sequence[str], most: int) -> str:
    if len(names) <= most + 1:
        return ", ".join(names)
    return f"{', '.join(names[:most])} and {len(names) - most:,} more"


def _list_caveats(runs: dict[str, CheckedRun]) -> list[str]:
    """What limits the passes of some runs, by name. Where they differ, the weakest is the example."""
    alike: dict[tuple[str, int], dict[str, str]] = defaultdict(dict)
    for name in sorted(runs, key=lambda name: _measure_evidence(runs[name])):
        for phrase in filter(None, caveats(runs[name].result).split("; ")):
            words = re.sub(r"\d[\d,]*|s\b", "", phrase)
            alike[words, _grade_success(runs[name], phrase)][name] = phrase

    common = []
    partial = []
    for phrases in alike.values():
        weakest, phrase = next(iter(phrases.items()))
        if list(phrases.values()) == [phrase] * len(runs):
            common.append(phrase)
        else:
            more = f" (and {count(len(phrases) - 1, 'run')} like it)" if len(phrases) > 1 else ""
            partial.append(f"in {weakest}: {phrase}{more}")
    return [f"in each: {'; '.join(common)}", *partial] if common else partial


def _grade_success(run: CheckedRun, phrase: str) -> int:
    """Tells apart runs in which none, few, most or nearly all operations succeeded."""
    operations = run.result.operation_count
    if not operations or phrase not in about_operations(operations)[:1]:
        return 0
    return sum(operations.succeeded > share * operations.total for share in (0, 0.5, 0.9))


def _measure_evidence(run: CheckedRun) -> tuple[int, int]:
    operations = run.result.operation_count
    rules = sum(family.held for family in run.result.rule_counts)
    return rules, operations.succeeded if operations else 0


def choose_explained(groups: Sequence[RunGroup], verbose: bool) -> list[int]:
    """Returns the positions of the runs that are explained below the table."""
    if verbose:
        return [at for group in groups for at in group.runs]
    return [group.runs[0] for group in groups if not group.is_healthy]


def tally_groups(groups: Sequence[RunGroup], outcome: Outcome) -> str:
    """``200 runs: 4 violated, 3 stuck, 193 hold``, with the numbers of the table."""
    numbers = Counter({Status.UNREADABLE: len(outcome.errors)}) + count_statuses(groups)
    skipped = f"; {count(outcome.skipped, 'file')} skipped" if outcome.skipped else ""
    return f"{count(numbers.total(), 'run')}: {list_statuses(numbers)}{skipped}"

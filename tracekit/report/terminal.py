"""A result as text for a terminal: about 35 lines, unless everything is asked for."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Sequence
from itertools import groupby

from tracekit.base.words import clean, count, wrapped
from tracekit.consistency.ladder import RELATED, any_violated, implied
from tracekit.report.finding import Style, finding, plain, sentences
from tracekit.report.waterfall import waterfalls
from tracekit.results import CheckResult, Result, Verdict
from tracekit.trace.trace import IGNORED

WIDTH = 100
LINES = 36
"""Of a longer result, only the first violation is told in full."""
LABEL = 14
FAMILY = 13
SHOWN_VIOLATIONS = 3
NAMED_CHECKS = 4
"""A family that holds names its checks if there are no more than these."""


def render(result: Result, style: Style = plain, verbose: bool = False, width: int = WIDTH) -> str:
    """The result as text, without the closing line of the command.

    Parameters
    ----------
    style: colours a text by its role: a verdict, ``dim`` or ``name``.
    verbose: one line a check, with its method and time; every listed violation.
    width: of the terminal, in characters.
    """
    text = _text(result, style, width, verbose, brief=False)
    if verbose or result.verdict is not Verdict.VIOLATED or text.count("\n") < LINES:
        return text
    return _text(result, style, width, verbose, brief=True)


def outline(result: Result) -> str:
    """The result in at most five lines: the verdict, and the first checks that do not hold."""
    failed = _failed(result)
    lines = [f"Result {result.verdict.upper()}: {_tally(result.required)}, {count(result.trace.events, 'event')}"]
    lines += [textwrap.shorten(clean(f"{c.check}: {gist(c)}"), WIDTH + 16, placeholder=" ...") for c in failed[:3]]
    lines += [f"and {len(failed) - 3} more"] if len(failed) > 3 else []
    return "<" + "\n  ".join(lines) + ">"


def headline(result: Result) -> str:
    """The result in one line."""
    told = (clean(f"{c.check} is {c.verdict}: {gist(c)}") for c in _failed(result))
    return next(told, _tally(result.required))


def gist(check: CheckResult) -> str:
    """One sentence: the first violation, else why it is unknown, else what was measured."""
    return sentences(check.violations[0].summary)[0] if check.violations else next(iter(check.reasons), check.remark)


def _failed(result: Result) -> list[CheckResult]:
    required = causes_first(result.required)
    return [c for verdict in (Verdict.VIOLATED, Verdict.UNKNOWN) for c in required if c.verdict is verdict]


def explain(check: CheckResult, result: Result) -> str:
    """One violated or unknown check of a result as plain text that stands alone."""
    violated = check.verdict is Verdict.VIOLATED
    text = _violated(check, plain, WIDTH, 1) if violated else _unknown(check, plain, WIDTH)
    return f"{text}\n\n{_foundations(result, False, WIDTH)}"


def causes_first(checks: Iterable[CheckResult]) -> list[CheckResult]:
    """Checks in the order of telling: a violation that names its consequences explains the others, so it leads.

    Of isolation levels the weakest leads, since its violation is the gravest.
    """

    def turn(check: CheckResult) -> tuple[bool, int]:
        height = len(implied(check.check)) if check.check.startswith("isolation.") else 0
        return not (check.violations and check.violations[0].damage), height

    return sorted(checks, key=turn)


def _text(result: Result, style: Style, width: int, verbose: bool, brief: bool) -> str:
    required = result.required
    wrong = causes_first(c for c in required if c.verdict is Verdict.VIOLATED)
    undecided = [c for c in required if c.verdict is Verdict.UNKNOWN]
    holds = [c for c in required if c.verdict is Verdict.HOLDS]
    blocks = [_head(result, style, width)]
    if brief:
        blocks += [_violated(wrong[0], style, width, 1), "\n".join(_mentioned(c, style, width) for c in wrong[1:])]
    else:
        blocks += [_violated(c, style, width, len(c.violations) if verbose else SHOWN_VIOLATIONS) for c in wrong]
    blocks += [
        _unknown(checks[0], style, width) if len(checks) == 1 else _unknown_family(family, checks, style, width)
        for family, checks in _by_family(undecided)
    ]
    if verbose:
        blocks.append("\n".join(_line(c, style, width) for c in result.checks))
    elif wrong or undecided:
        blocks.append(_labelled("HOLDS", [_folded(holds)], width) if holds else "")
    else:
        blocks.append(_families(result, holds, width))
    blocks += waterfalls(result, width, style)
    blocks += [_measured(result, verbose, width, brief), _foundations(result, verbose, width)]
    return "\n\n".join(block for block in blocks if block)


def _labelled(label: str, texts: Iterable[str], width: int) -> str:
    lines = [line for text in texts for line in wrapped(clean(text), width - LABEL)]
    return "\n".join(f"{label if i == 0 else '':<{LABEL}}{line}".rstrip() for i, line in enumerate(lines))


def _head(result: Result, style: Style, width: int) -> str:
    trace = result.trace
    events, name = count(trace.events, "event"), trace.path.rpartition("/")[2] or "trace"
    title = clean(f"{name}   {trace.title}")
    beside = len(title) + len(events) + 3 <= width
    lines = [f"{title}{events:>{width - len(title)}}"] if beside else wrapped(f"{title}   {events}", width)
    for reason, number in trace.set_aside_counts.items():
        first = next((f", first at {s['place']}" for s in trace.set_aside_first if s["reason"] == reason), "")
        ignored = f"  {count(number, 'line')} {IGNORED}"
        lines += wrapped(clean(ignored if reason == IGNORED else f"  set aside: {number:,} × {reason}{first}"), width)
    verdict = result.verdict
    label = style(str(verdict).upper(), verdict) + " " * (LABEL - len(verdict))
    return "\n".join([*lines, "", label + _tally(result.required)])


def _tally(required: Sequence[CheckResult]) -> str:
    """``20 required checks hold``, ``1 of 15 required checks violated, 1 unknown``."""
    verdicts = [c.verdict for c in required if c.verdict is not Verdict.NOT_APPLICABLE]
    if not verdicts:
        return "no required check examined anything, so nothing is decided"
    wrong, undecided = verdicts.count(Verdict.VIOLATED), verdicts.count(Verdict.UNKNOWN)
    checks = count(len(verdicts), "required check")
    if not wrong and not undecided:
        return f"{checks} hold{'s' if len(verdicts) == 1 else ''}"
    if not wrong:
        return f"{undecided} of {checks} unknown"
    return f"{wrong} of {checks} violated" + (f", {undecided} unknown" if undecided else "")


def counted(number: int, unit: str) -> str:
    """``1,018 commits``, ``1 entry``: units are given in the plural."""
    if number == 1:
        unit = unit.removesuffix("ies") + "y" if unit.endswith("ies") else unit.removesuffix("s")
    return f"{number:,} {unit}"


def extent(checks: Iterable[CheckResult]) -> str:
    """How much was looked at; of several checks the most of each unit."""
    most: dict[str, int] = {}
    for check in checks:
        for unit, number in check.examined.items():
            most[unit] = max(most.get(unit, 0), number)
    return ", ".join(counted(number, unit) for unit, number in most.items() if number)


def _families(result: Result, holds: Sequence[CheckResult], width: int) -> str:
    """A line for each family: its checks, and what they examined."""
    lines = []
    for family, group in _by_family(holds):
        members = [member for member in group if member.implied_by is None]
        names = [member.check.partition(".")[2] for member in members]
        named = ", ".join(names) if len(names) <= NAMED_CHECKS else f"{len(names)} rules"
        if any(c.implied_by in {m.check for m in members} for c in result.checks):
            named += ", and what it implies" if family == "isolation" else ", and so all weaker models"
        beside = width - FAMILY - 47
        if beside < 30 or len(named) > 44:  # no room beside the names: what was examined stands below them
            first, *rest = [*wrapped(named, width - FAMILY - 2), *wrapped(extent(members), width - FAMILY - 2)]
        else:
            examined, *rest = wrapped(extent(members), beside)
            first, rest = f"{named:<44} {examined}", [f"{'':<45}{line}" for line in rest]
        lines.append(f"  {family:<{FAMILY - 1}} {first}".rstrip())
        lines += [f"{'':<{FAMILY + 2}}{line}".rstrip() for line in rest]
    return "\n".join(lines)


def _folded(holds: Sequence[CheckResult]) -> str:
    """``clock 2, raft 11``."""
    return ", ".join(f"{family} {len(members)}" for family, members in _by_family(holds))


def _by_family(checks: Iterable[CheckResult]) -> list[tuple[str, list[CheckResult]]]:
    return [(family, list(members)) for family, members in groupby(checks, key=lambda c: c.check.partition(".")[0])]


def measured(result: Result, width: int = WIDTH, verbose: bool = False) -> list[tuple[str, str]]:
    """What the checks found beside the verdict, by family; of those that are undecided why, in full where everything is
    asked for."""
    facts = [(c.check.partition(".")[0], c.remark) for c in result.checks if c.remark]
    rungs = [c.check.partition(".")[0] for c in result.checks if c.check in RELATED]
    if any_violated(result.checks) and rungs != ["isolation"]:  # a single level is the required one, and told above
        facts.append(("isolation" if "isolation" in rungs else "consistency", result.ladder))
    facts += _undecided(result.checks, verbose, width)
    for c in result.checks:
        family, _, name = c.check.partition(".")
        on_ladder = c.implied_by is not None or (c.check in RELATED and (bool(c) or family == "isolation"))
        decided = c.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
        if decided and not (c.required or c.remark or on_ladder):
            number = count(c.violations_total, "violation") if c.violations_total else ""
            facts.append((family, f"{name}: {c.verdict}, {number or extent([c])}"))
    families = list(dict.fromkeys(family for family, _ in facts))
    return sorted(dict.fromkeys(facts), key=lambda f: families.index(f[0]))  # several may say the same


def _measured(result: Result, verbose: bool, width: int, brief: bool) -> str:
    facts = measured(result, width, verbose)
    if not facts:
        return ""
    if brief and len(facts) > 1:
        families = ", ".join(dict.fromkeys(family for family, _ in facts))
        return _labelled("MEASURED", [f"{count(len(facts), 'fact')} ({families}); -v shows them"], width)
    lines, before = [f"{'MEASURED':<{LABEL}}facts, never a failure"], ""
    for family, fact in facts:
        first, *rest = wrapped(clean(fact), width - FAMILY - 4)
        lines.append(f"  {family if family != before else '':<{FAMILY - 1}} {first}")
        lines += [" " * (FAMILY + 4) + line for line in rest]
        before = family
    return "\n".join(lines)


def _undecided(checks: Sequence[CheckResult], verbose: bool, width: int) -> list[tuple[str, str]]:
    """Why measured checks are undecided: by family, those with one reason together."""
    why: dict[tuple[str, str], list[str]] = {}
    for c in checks:
        if not c.required and c.verdict is Verdict.UNKNOWN:
            family, _, name = c.check.partition(".")
            reason = "; ".join(c.reasons) or "its events occur, but nothing in them could be examined"
            why.setdefault((family, reason), []).append(name)
    shown = 10_000 if verbose else 2 * (width - FAMILY) - 60
    return [
        (family, f"{', '.join(names)}: unknown: {textwrap.shorten(reason, shown, placeholder=' ...')}")
        for (family, reason), names in why.items()
    ]


def _foundations(result: Result, verbose: bool, width: int) -> str:
    """What the verdicts assume, and by which command the trace says that it was made."""
    blocks = []
    if result.broken_assumptions:
        blocks.append(_labelled("BROKEN", [f"assumptions: {'; '.join(result.broken_assumptions)}"], width))
    blocks.append(_labelled("ASSUMES", ["; ".join(result.rests_on) or "nothing but the events themselves"], width))
    if verbose and result.not_checked:
        blocks.append(_labelled("NOT CHECKED", ["; ".join(result.not_checked)], width))
    if result.again:
        blocks.append(f"{'RECORDED BY':<{LABEL}}{clean(result.again)}   (says the trace)")
    return "\n".join(blocks)


def _violated(check: CheckResult, style: Style, width: int, shown: int) -> str:
    reference = _reference(check)
    head = f"{'VIOLATED':<{LABEL}}{check.check}"
    gap = width - len(head) - len(reference)
    beside = f"{' ' * gap}{reference}" if gap >= 3 else ""
    lines = [f"{style('VIOLATED', Verdict.VIOLATED)}{' ' * (LABEL - 8)}{style(check.check, 'name')}{beside}"]
    lines += [] if beside else [" " * LABEL + line for line in wrapped(reference, width - LABEL)]
    for violation in check.violations[:shown]:
        lines += ["", *(f"  {line}".rstrip() for line in finding(violation, width - 2, style))]
    hidden = check.violations_total - min(shown, len(check.violations))
    if hidden > 0:
        listed = len(check.violations)
        which = f"{listed - shown} of them" if listed < check.violations_total else "them" if hidden > 1 else "it"
        listed_ones = f"; -v shows {which}" if shown < listed else ""
        examined = extent([check])
        lines += ["", f"  {hidden:,} more{f' in {examined}' if examined else ''}{listed_ones}"]
    return "\n".join(line.rstrip() for line in lines)


def _mentioned(check: CheckResult, style: Style, width: int) -> str:
    """A violated check with one sentence of its first violation."""
    times = f"   {check.violations_total:,} times" if check.violations_total > 1 else ""
    lines = [f"{style('VIOLATED', Verdict.VIOLATED)}{' ' * (LABEL - 8)}{style(check.check, 'name')}{times}"]
    for violation in check.violations[:1]:
        lines += [f"  {line}" for line in wrapped(clean(sentences(violation.summary)[0]), width - 2)]
    return "\n".join(lines)


def _reference(check: CheckResult) -> str:
    from tracekit.registry import find_check

    known = find_check(check.check)
    return known.reference if known else ""


def _unknown(check: CheckResult, style: Style, width: int) -> str:
    name = f"{style(clean(check.check), 'name')}   {extent([check])}".rstrip()
    lines = [f"{style('UNKNOWN', Verdict.UNKNOWN)}{' ' * (LABEL - 7)}{name}"]
    for reason in check.reasons or ("its events occur, but nothing in them could be examined",):
        first, *rest = wrapped(clean(reason), width - 7)
        lines += [f"  why: {first}", *(f"       {line}" for line in rest)]
    lines += [f"  try: {clean(what)}" for what in check.tried]
    return "\n".join(lines)


def _unknown_family(family: str, checks: Sequence[CheckResult], style: Style, width: int) -> str:
    """Several checks of a family, those with the same reason together."""
    why: dict[str, list[str]] = {}
    for check in checks:
        reason = "; ".join(check.reasons) or "its events occur, but nothing in them could be examined"
        why.setdefault(reason, []).append(check.check.partition(".")[2])
    lines = [
        f"{style('UNKNOWN', Verdict.UNKNOWN)}{' ' * (LABEL - 7)}{style(clean(family), 'name')}   {len(checks)} rules"
    ]
    for reason, names in why.items():
        lines += ["", *(f"  {line}" for line in wrapped(", ".join(names), width - 2))]
        first, *rest = wrapped(clean(reason), width - 9)
        lines += [f"    why: {first}", *(f"         {line}" for line in rest)]
    lines += [f"  try: {clean(what)}" for what in dict.fromkeys(what for check in checks for what in check.tried)]
    return "\n".join(lines)


def _line(check: CheckResult, style: Style, width: int) -> str:
    role = "" if check.required else "  (measured)"
    verdict = str(check.verdict)
    if check.verdict is Verdict.NOT_APPLICABLE:
        verdict = "measured" if check.remark else "no events"
    label = style(verdict.upper(), check.verdict) + " " * (LABEL - len(verdict))
    facts = f"{clean(check.check):<34} {extent([check])}{role}   {check.seconds:.3f} s"
    first, *rest = [facts] if LABEL + len(facts) <= width else wrapped(facts, width - LABEL)
    rest += [style(line, "dim") for line in wrapped(clean(check.method), width - LABEL)] if check.method else []
    return "\n".join([label + first, *(" " * LABEL + line for line in rest)])

"""Renders a result for a terminal, in about 35 lines unless it is verbose."""

from __future__ import annotations

import textwrap
from collections.abc import Container, Iterable, Sequence
from itertools import groupby

from tracekit.base.words import clean, count, singular, wrapped
from tracekit.blame import causes_first
from tracekit.consistency.ladder import RELATED, any_violated
from tracekit.report.accounts import describe_accounts
from tracekit.report.finding import Style, finding, plain, sentences
from tracekit.report.headline import tally
from tracekit.report.waterfall import waterfalls
from tracekit.results import CheckResult, Result, Verdict, Violation
from tracekit.trace.guesses import guesses_among
from tracekit.trace.trace import SkipKind, skip_kind

WIDTH = 100
MAX_LINES = 36
"""If the output would be longer, only the first violation is shown in full."""
LABEL = 14
FAMILY = 13
SHOWN_VIOLATIONS = 3
NAMED_CHECKS = 4
"""A family that holds lists its checks by name if it has at most this many."""
NOTHING_EXAMINED = "its events occur, but nothing in them could be examined"


def render(result: Result, style: Style = plain, verbose: bool = False, width: int = WIDTH) -> str:
    """Renders a result as text, without the command's closing line.

    Parameters
    ----------
    style: colours a string according to its role: a verdict, ``dim`` or ``name``.
    verbose: show every check with its method and time, and every listed violation.
    width: the terminal's width in characters.
    """
    text = _text(result, style, width, verbose, brief=False)
    if verbose or result.verdict is not Verdict.VIOLATED or text.count("\n") < MAX_LINES:
        return text
    return _text(result, style, width, verbose, brief=True)


def outline(result: Result) -> str:
    """The result in at most five lines: the verdict, and the first checks that do not hold."""
    failed = _failed_checks(result)
    first = f"Result {result.verdict.upper()}: {tally(result.required)}, {count(result.trace.events, 'event')}"
    lines = [clean(first)]
    lines += [textwrap.shorten(clean(f"{c.check}: {gist(c)}"), WIDTH + 16, placeholder=" ...") for c in failed[:3]]
    lines += [f"and {len(failed) - 3} more"] if len(failed) > 3 else []
    return "<" + "\n  ".join(lines) + ">"


def headline(result: Result) -> str:
    """The result in one line."""
    failures = (clean(f"{c.check} is {c.verdict}: {gist(c)}") for c in _failed_checks(result))
    return next(failures, tally(result.required))


def gist(check: CheckResult) -> str:
    """One sentence: the first violation, or else why the verdict is unknown, or else the measurement."""
    return sentences(check.violations[0].summary)[0] if check.violations else next(iter(check.reasons), check.remark)


def _failed_checks(result: Result) -> list[CheckResult]:
    required = causes_first(result.required)
    return [c for verdict in (Verdict.VIOLATED, Verdict.UNKNOWN) for c in required if c.verdict is verdict]


def explain(check: CheckResult, result: Result) -> str:
    """Renders one violated or unknown check as self-contained plain text."""
    violated = check.verdict is Verdict.VIOLATED
    text = _violated_block(check, plain, WIDTH, 1) if violated else _unknown_block(check, plain, WIDTH)
    return f"{text}\n\n{_assumptions_block(result, False, WIDTH)}"


def render_violation(violation: Violation, style: Style, width: int) -> str:
    """Renders one violation under the name of its check."""
    return _violated_block(CheckResult(violations=(violation,), check=violation.check), style, width, 1)


def _text(result: Result, style: Style, width: int, verbose: bool, brief: bool) -> str:
    required = result.required
    violated = causes_first(c for c in required if c.verdict is Verdict.VIOLATED)
    undecided = [c for c in required if c.verdict is Verdict.UNKNOWN]
    holds = [c for c in required if c.verdict is Verdict.HOLDS]
    blocks = [_head(result, style, width)]
    if brief:
        blocks += [
            _violated_block(violated[0], style, width, 1),
            "\n".join(_brief_violated_block(c, style, width) for c in violated[1:]),
        ]
    else:
        blocks += [
            _violated_block(c, style, width, len(c.violations) if verbose else SHOWN_VIOLATIONS) for c in violated
        ]
    blocks += [
        _unknown_block(checks[0], style, width)
        if len(checks) == 1
        else _unknown_family_block(family, checks, style, width)
        for family, checks in _by_family(undecided)
    ]
    if verbose:
        blocks.append("\n".join(_line(c, style, width) for c in result.checks))
    elif violated or undecided:
        blocks.append(_labelled_block("HOLDS", [_family_counts(holds)], width) if holds else "")
    else:
        blocks.append(_families(result, holds, width))
    blocks += waterfalls(result, width, style)
    closing = [_measurements_block(result, verbose, width, brief), _assumptions_block(result, verbose, width)]
    blocks += ["\n".join(filter(None, closing))] if brief else closing
    return "\n\n".join(block for block in blocks if block)


def _labelled_block(label: str, texts: Iterable[str], width: int, to_paste: Container[str] = ()) -> str:
    lines = [line for text in texts for line in ([text] if text in to_paste else wrapped(clean(text), width - LABEL))]
    return "\n".join(f"{label if i == 0 else '':<{LABEL}}{line}".rstrip() for i, line in enumerate(lines))


def _head(result: Result, style: Style, width: int) -> str:
    trace = result.trace
    events, name = count(trace.events, "event"), trace.path.rpartition("/")[2] or "trace"
    title = clean(f"{name}   {trace.title}")
    fits = len(title) + len(events) + 3 <= width
    lines = [f"{title}{events:>{width - len(title)}}"] if fits else wrapped(f"{title}   {events}", width)
    for reason, number in trace.set_aside_counts.items():
        if trace.accounts and skip_kind(reason) is SkipKind.OTHER_OUTPUT:  # READ has these lines
            continue
        first = next((f", first at {s['place']}" for s in trace.set_aside_first if s["reason"] == reason), "")
        ignored = f"  {count(number, 'line')} {reason}"
        skipped = f"  set aside: {number:,} × {reason}{first}"
        lines += wrapped(clean(ignored if skip_kind(reason) is SkipKind.IGNORED else skipped), width)
    verdict = result.verdict
    label = style(str(verdict).upper(), verdict) + " " * (LABEL - len(verdict))
    first, *more = wrapped(clean(tally(result.required)), width - LABEL)
    return "\n".join([*lines, "", label + first, *(" " * LABEL + line for line in more)])


def extent(checks: Iterable[CheckResult]) -> str:
    """Describes how much was examined. For several checks, it takes the maximum of each unit."""
    most: dict[str, int] = {}
    for check in checks:
        for unit, number in check.examined.items():
            most[unit] = max(most.get(unit, 0), number)
    return ", ".join(f"{n:,} {singular(unit) if n == 1 else unit}" for unit, n in most.items() if n)


def _families(result: Result, holds: Sequence[CheckResult], width: int) -> str:
    """One line per family: its checks, and what they examined."""
    lines = []
    for family, group in _by_family(holds):
        members = [member for member in group if member.implied_by is None]
        names = [member.check.partition(".")[2] for member in members]
        named = ", ".join(names) if len(names) <= NAMED_CHECKS else f"{len(names)} rules"
        if any(c.implied_by in {m.check for m in members} for c in result.checks):
            named += ", and what it implies" if family == "isolation" else ", and so all weaker models"
        room = width - FAMILY - 47
        if room < 30 or len(named) > 44:  # There is no room next to the names, so the counts go below them.
            first, *rest = [*wrapped(named, width - FAMILY - 2), *wrapped(extent(members), width - FAMILY - 2)]
        else:
            examined, *rest = wrapped(extent(members), room)
            first, rest = f"{named:<44} {examined}", [f"{'':<45}{line}" for line in rest]
        lines.append(f"  {family:<{FAMILY - 1}} {first}".rstrip())
        lines += [f"{'':<{FAMILY + 2}}{line}".rstrip() for line in rest]
    return "\n".join(lines)


def _family_counts(holds: Sequence[CheckResult]) -> str:
    """``clock 2, raft 11``."""
    return ", ".join(f"{family} {len(members)}" for family, members in _by_family(holds))


def _by_family(checks: Iterable[CheckResult]) -> list[tuple[str, list[CheckResult]]]:
    return [(family, list(members)) for family, members in groupby(checks, key=lambda c: c.check.partition(".")[0])]


def measured(result: Result, width: int = WIDTH, verbose: bool = False) -> list[tuple[str, str]]:
    """The measurements by family, with the reasons of undecided ones. Reasons are shortened unless `verbose`."""
    facts = [(c.check.partition(".")[0], c.remark) for c in result.checks if c.remark]
    rungs = [c.check.partition(".")[0] for c in result.checks if c.check in RELATED]
    # A single level is the required one, which is reported above.
    if any_violated(result.checks) and rungs != ["isolation"]:
        facts.append(("isolation" if "isolation" in rungs else "consistency", result.ladder))
    facts += _undecided_reasons(result.checks, verbose, width)
    for c in result.checks:
        family, _, name = c.check.partition(".")
        on_ladder = c.implied_by is not None or (c.check in RELATED and (bool(c) or family == "isolation"))
        decided = c.verdict in (Verdict.HOLDS, Verdict.VIOLATED)
        if decided and not (c.required or c.remark or on_ladder):
            number = count(c.violations_total, "violation") if c.violations_total else ""
            facts.append((family, f"{name}: {c.verdict}, {number or extent([c])}"))
    families = list(dict.fromkeys(family for family, _ in facts))
    return sorted(dict.fromkeys(facts), key=lambda f: families.index(f[0]))  # Several checks may report the same fact.


def _measurements_block(result: Result, verbose: bool, width: int, brief: bool) -> str:
    facts = measured(result, width, verbose)
    if not facts:
        return ""
    if brief and len(facts) > 1:
        families = ", ".join(dict.fromkeys(family for family, _ in facts))
        return _labelled_block("MEASURED", [f"{count(len(facts), 'fact')} ({families}); -v shows them"], width)
    lines, before = [f"{'MEASURED':<{LABEL}}facts, never a failure"], ""
    for family, fact in facts:
        first, *rest = wrapped(clean(fact), width - FAMILY - 4)
        lines.append(f"  {family if family != before else '':<{FAMILY - 1}} {first}")
        lines += [" " * (FAMILY + 4) + line for line in rest]
        before = family
    return "\n".join(lines)


def _undecided_reasons(checks: Sequence[CheckResult], verbose: bool, width: int) -> list[tuple[str, str]]:
    """The reasons why measured checks are undecided, grouped by family and reason."""
    why: dict[tuple[str, str], list[str]] = {}
    for c in checks:
        if not c.required and c.verdict is Verdict.UNKNOWN:
            family, _, name = c.check.partition(".")
            reason = "; ".join(c.reasons) or NOTHING_EXAMINED
            why.setdefault((family, reason), []).append(name)
    shown = 10_000 if verbose else 2 * (width - FAMILY) - 60
    return [
        (family, f"{', '.join(names)}: unknown: {textwrap.shorten(reason, shown, placeholder=' ...')}")
        for (family, reason), names in why.items()
    ]


def _assumptions_block(result: Result, verbose: bool, width: int) -> str:
    """The assumptions behind the verdicts, and the command that the trace says produced it."""
    blocks = []
    if result.trace.accounts:
        dismissals = {shape.dismiss for account in result.trace.accounts for shape in account.shapes}
        blocks.append(_labelled_block("READ", describe_accounts(result.trace.accounts, verbose), width, dismissals))
    if result.cuts:
        blocks.append(_labelled_block("PARTS", describe_cuts(result), width))
    if result.broken_assumptions:
        blocks.append(_labelled_block("BROKEN", [f"assumptions: {'; '.join(result.broken_assumptions)}"], width))
    blocks.append(
        _labelled_block("ASSUMES", ["; ".join(_assumptions(result)) or "nothing but the events themselves"], width)
    )
    if verbose and result.not_checked:
        blocks.append(_labelled_block("NOT CHECKED", ["; ".join(result.not_checked)], width))
    if result.again:
        blocks.append(f"{'RECORDED BY':<{LABEL}}{clean(result.again)}   (says the trace)")
    return "\n".join(blocks)


def describe_cuts(result: Result) -> list[str]:
    """How a large run was cut, with one line for each cut."""
    lines = []
    for cut in result.cuts:
        families = [(family, list(names)) for family, names in groupby(cut.checks, lambda c: c.partition(".")[0])]
        names = [
            name
            for family, some in families
            for name in (some if len(some) < 3 else [f"{family} ({len(some)} checks)"])
        ]
        size = f"{cut.parts:,} parts of up to " if cut.parts > 1 else ""
        horizon = "" if cut.horizon is None else f", horizon {cut.horizon:,}"
        lines.append(f"{', '.join(names)}: {cut.cut}, {size}{count(cut.largest, 'event')}{horizon}")
    return lines


def _assumptions(result: Result) -> list[str]:
    """What the verdicts assume, with the choices of a draft in one phrase."""
    drafted = {guess: guess.chosen for guess in guesses_among(result.rests_on) if "drafted" in guess.facts}
    others = [phrase for phrase in result.rests_on if phrase not in drafted]
    return [f"in the draft, {', '.join(drafted.values())}", *others] if drafted else others


def _violated_block(check: CheckResult, style: Style, width: int, shown: int) -> str:
    reference = _reference(check)
    head = f"{'VIOLATED':<{LABEL}}{check.check}"
    gap = width - len(head) - len(reference)
    suffix = f"{' ' * gap}{reference}" if gap >= 3 else ""
    lines = [f"{style('VIOLATED', Verdict.VIOLATED)}{' ' * (LABEL - 8)}{style(check.check, 'name')}{suffix}"]
    lines += [] if suffix else [" " * LABEL + line for line in wrapped(reference, width - LABEL)]
    for violation in check.violations[:shown]:
        lines += ["", *(f"  {line}".rstrip() for line in finding(violation, width - 2, style))]
    lines += (
        ["", *(f"  {line}" for line in wrapped(clean(check.common_cause), width - 2))] if check.common_cause else []
    )
    hidden = check.violations_total - min(shown, len(check.violations))
    if hidden > 0:
        listed = len(check.violations)
        which = f"{listed - shown} of them" if listed < check.violations_total else "them" if hidden > 1 else "it"
        listed_ones = f"; -v shows {which}" if shown < listed else ""
        examined = extent([check])
        number = f"{hidden:,} more" if listed else count(hidden, "violation")
        lines += ["", f"  {number}{f' in {examined}' if examined else ''}{listed_ones}"]
    return "\n".join(line.rstrip() for line in lines)


def _brief_violated_block(check: CheckResult, style: Style, width: int) -> str:
    """A violated check with only the first sentence of its first violation."""
    times = f"   {check.violations_total:,} times" if check.violations_total > 1 else ""
    lines = [f"{style('VIOLATED', Verdict.VIOLATED)}{' ' * (LABEL - 8)}{style(check.check, 'name')}{times}"]
    for violation in check.violations[:1]:
        lines += [f"  {line}" for line in wrapped(clean(sentences(violation.summary)[0]), width - 2)]
    return "\n".join(lines)


def _reference(check: CheckResult) -> str:
    from tracekit.registry import find_check

    known = find_check(check.check)
    return known.reference if known else ""


def _unknown_block(check: CheckResult, style: Style, width: int) -> str:
    name = f"{style(clean(check.check), 'name')}   {extent([check])}".rstrip()
    lines = [f"{style('UNKNOWN', Verdict.UNKNOWN)}{' ' * (LABEL - 7)}{name}"]
    for reason in check.reasons or (NOTHING_EXAMINED,):
        first, *rest = wrapped(clean(reason), width - 7)
        lines += [f"  why: {first}", *(f"       {line}" for line in rest)]
    lines += [f"  try: {clean(what)}" for what in check.tried]
    return "\n".join(lines)


def _unknown_family_block(family: str, checks: Sequence[CheckResult], style: Style, width: int) -> str:
    """Several unknown checks of one family, grouped by reason."""
    why: dict[str, list[str]] = {}
    for check in checks:
        reason = "; ".join(check.reasons) or NOTHING_EXAMINED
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

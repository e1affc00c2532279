"""Renders a result for a terminal: a healthy run in ten lines, a violated one in about a screen."""

import os
import re
import textwrap
from collections import defaultdict
from collections.abc import Container, Sequence
from dataclasses import replace

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.result import RunResult, is_stall_guessed
from tracekit.analysis.verdicts.doubts import fork_of
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.base.statements import Key, facts_of, key_of, with_its_step
from tracekit.base.words import Style, clean, count, listed, plain, wrapped
from tracekit.checks.consistency import ladder
from tracekit.report.accounts import assumptions_block
from tracekit.report.finding import (
    LABEL,
    beside,
    describe_test,
    labelled_block,
    sentences,
    verdict_block,
    wrap_commands,
)
from tracekit.report.headline import (
    about_operations,
    name_held,
    uncovered,
    verdict_line,
    what_holds,
)
from tracekit.report.measurements import ABOUT_ELECTIONS, extent, faults, measured, notable
from tracekit.results import CheckResult, Verdict, Violation, finding
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.run import PROGRESS
from tracekit.trace.trace import SetAside, SkipKind, skip_kind
lazy from tracekit.registry import find_check
lazy from tracekit.report import proposed
lazy from tracekit.report.drafts import hide_undecided
lazy from tracekit.report.ids import groups_block
lazy from tracekit.report.outages import describe_outages
lazy from tracekit.report.stall import describe_logs, describe_progress
lazy from tracekit.report.trimming import trim_stepwise
lazy from tracekit.report.undecided import unknown_blocks
lazy from tracekit.report.waterfall import waterfalls

WIDTH = 100
MAX_LINES = 35
"""If the output would be longer, only the first violation is shown in full."""
UNKNOWN_LINES = 18
"""What an UNKNOWN may take, before the blank line and the closing line of the command."""
FAMILY = 13
SHOWN_VIOLATIONS = 3
HEALTHY_LINES = 8
"""What a healthy run may take, before the blank line and the closing line of the command."""
NOTABLE_LINES = 3
CLOSING_LINES = 5
"""What the command may add around a result: empty lines, a note, and its closing line."""
NO_VERDICT = "The format is unknown, and a guessed reading gave no verdict; -v shows it."


def render(
    result: RunResult,
    style: Style = plain,
    verbose: bool = False,
    width: int = WIDTH,
    *,
    lists_templates: bool = True,
    accept: str = "--accept",
) -> str:
    """Renders a result as text, without the command's closing line.

    Parameters
    ----------
    style: colors a string according to its role: a verdict, ``dim`` or ``name``.
    verbose: show every check with its method and time, and every listed violation.
    width: the terminal's width in characters.
    lists_templates: list the user's templates under READ, even without `verbose`.
    accept: how the user's interface spells the option that accepts a guess.
    """
    if result.if_accepted is not None:
        return _render_proposed(result.if_accepted, style, verbose, width, accept)
    if not verbose:
        result = narrow_to_decided(result)
    if not verbose and result.verdict is Verdict.UNKNOWN:
        text = _shortest_unknown(result, style, width, lists_templates)
        return _with_logs(text, result, width, verbose)
    assumptions = assumptions_block(result, verbose, width, lists_templates or verbose)
    text = _text(result, assumptions, style, width, verbose, brief=False)
    if not verbose and result.verdict is Verdict.VIOLATED and text.count("\n") >= MAX_LINES:
        text = _text(result, assumptions, style, width, verbose, brief=True)
    return _with_logs(text, result, width, verbose)


def _render_proposed(
    if_accepted: RunResult, style: Style, verbose: bool, width: int, accept: str
) -> str:
    """The title, the proposal, what it would give, and how to accept it."""
    shown = proposed.without_proposed(if_accepted)
    text = render(shown, proposed.without_verdict_colors(style), verbose, width)
    head = _head(shown, proposed.without_verdict_colors(style), width, verbose)
    blocks = [
        head,
        proposed.describe_proposals(if_accepted, width, in_full=verbose),
        proposed.make_tentative(text.removeprefix(head).strip("\n"), style),
        "\n".join(wrapped(clean(proposed.ask_to_accept(if_accepted, accept)), width)),
    ]
    return "\n\n".join(filter(None, blocks))


def _shortest_unknown(result: RunResult, style: Style, width: int, lists_templates: bool) -> str:
    """The text of an UNKNOWN. Details are left to ``-v`` until it is short enough."""
    for trimmed, brief, has_room in trim_stepwise(result):
        assumptions = assumptions_block(trimmed, False, width, lists_templates and has_room)
        text = _text(result, assumptions, style, width, verbose=False, brief=brief)
        if len(text.splitlines()) <= UNKNOWN_LINES:
            break
    return text


def _with_logs(text: str, result: RunResult, width: int, verbose: bool) -> str:
    """Adds what the logs say, in the rest of the screen."""
    if not result.log_summary:
        return text
    taken = None if verbose else len(text.splitlines()) + CLOSING_LINES
    return f"{text}\n\n{describe_logs(result, width, taken)}".rstrip()


def is_fruitless_draft(result: RunResult) -> bool:
    """Whether a draft of prose gave no verdict, and none of its undecided checks was asked for."""
    if not result.trace.is_drafted_prose or result.verdict is not Verdict.UNKNOWN:
        return False
    if NOT_CHECKED in result:
        return False
    if result.if_accepted is not None:
        return is_fruitless_draft(result.if_accepted)
    if _lacks_only_skipped_files(result):
        return False
    return all(
        check.verdict is Verdict.HOLDS for check in result.required if check.check in result.asked
    )


def _lacks_only_skipped_files(result: RunResult) -> bool:
    """Whether the run would pass, if no file beside its logs had been skipped."""
    skipped = {guess.chosen for guess in guesses_among(result.rests_on) if "skipped" in guess.facts}
    forks = [fork_of(reason) for check in result.required for reason in check.reasons]
    return bool(forks) and all(fork and fork.chosen in skipped for fork in forks)


def is_asked(check: CheckResult, result: RunResult) -> bool:
    """Whether the user chose a check. No draft requires progress by itself."""
    return check.check in result.asked or check.check in (PROGRESS, NOT_CHECKED)


def narrow_to_decided(result: RunResult) -> RunResult:
    """Leaves out the undecided checks that only a draft of prose chose.

    The verdict stays the same, so a result that is UNKNOWN only because of them stays whole.
    """
    result = without_guessed_stall(result)
    if result.if_accepted is not None:
        shown = set(narrow_to_decided(result.if_accepted))
        return replace(result, checks=tuple(one for one in result.checks if one.check in shown))
    is_whole = is_fruitless_draft(result) or _lacks_only_skipped_files(result)
    if not result.trace.is_drafted_prose or is_whole:
        return result
    unasked = [check for check in result.checks if not is_asked(check, result)]
    narrowed = hide_undecided(result, unasked)
    return narrowed if narrowed.verdict is result.verdict else result


def without_guessed_stall(result: RunResult) -> RunResult:
    """Leaves out a stall that rests only on a draft of prose."""
    return replace(result, stall=None) if is_stall_guessed(result) else result


def render_fruitless_draft(result: RunResult, style: Style, width: int) -> str:
    """Renders a run whose draft of prose gave no verdict, without anything that was guessed."""
    size = count(sum(account.total for account in result.trace.accounts), "line")
    head = _title_lines(result, "", size, width, verbose=False)
    head.append(verdict_block(Verdict.UNKNOWN, NO_VERDICT, style, width))

    asked = [check for check in result.required if is_asked(check, result)]
    if held := [check for check in asked if check.verdict is Verdict.HOLDS]:
        head.append(labelled_block("HOLDS", [what_holds(held, with_sizes=True)], width))
    unknown = [check for check in asked if check.verdict is Verdict.UNKNOWN]
    blocks = [
        "\n".join(head),
        *(unknown_blocks(unknown, result, style, width) if unknown else ()),
        _stall_block(result, style, width),
    ]
    return _with_logs("\n\n".join(filter(None, blocks)), result, width, verbose=False)


def outline(result: RunResult) -> str:
    """The result in at most five lines: the verdict, and the first checks that do not hold."""
    result = narrow_to_decided(result)
    failed = failed_checks(result)
    first = (
        f"Result {result.verdict.upper()}: {verdict_line(result)}, "
        f"{count(result.trace.events, 'event')}"
    )
    lines = [clean(first)]
    lines += [
        textwrap.shorten(clean(f"{c.check}: {gist(c)}"), WIDTH + 16, placeholder=" ...")
        for c in failed[:3]
    ]
    lines += [f"and {len(failed) - 3} more"] if len(failed) > 3 else []
    return "<" + "\n  ".join(lines) + ">"


def headline(result: RunResult) -> str:
    """The result in one line."""
    failures = (
        clean(f"{c.check} is {c.verdict}: {gist(c)}")
        for c in failed_checks(narrow_to_decided(result))
    )
    return next(failures, verdict_line(result))


def gist(check: CheckResult) -> str:
    """One sentence: the first violation, else why the verdict is unknown, else the measurement."""
    if check.violations:
        return sentences(check.violations[0].summary)[0]
    return next(map(with_its_step, check.reasons), check.remark)


def failed_checks(result: RunResult) -> list[CheckResult]:
    """The required checks that are violated, causes first, and then the undecided ones."""
    required = causes_first(result.required)
    return [
        c
        for verdict in (Verdict.VIOLATED, Verdict.UNKNOWN)
        for c in required
        if c.verdict is verdict
    ]


def explain(check: CheckResult, result: RunResult) -> str:
    """Renders one violated or unknown check as self-contained plain text."""
    if result.if_accepted is not None:
        return _explain_proposed(check, result.if_accepted)
    violated = check.verdict is Verdict.VIOLATED
    if violated and check.check == PROGRESS:
        text = _stall_block(result, plain, WIDTH)
    elif violated:
        text = _violated_block(check, plain, WIDTH, 1)
    else:
        (text,) = unknown_blocks([check], result, plain, WIDTH)
    return f"{text}\n\n{assumptions_block(result, False, WIDTH)}".rstrip()


def _explain_proposed(withheld: CheckResult, if_accepted: RunResult) -> str:
    shown = proposed.without_proposed(if_accepted)
    check = shown[withheld.check] if withheld.check in shown else withheld
    if check.verdict is Verdict.HOLDS:
        text = labelled_block("HOLDS", [what_holds([check], with_sizes=True)], WIDTH)
    else:
        text = explain(check, shown)
    blocks = [
        proposed.describe_proposals(if_accepted, WIDTH),
        proposed.make_tentative(text, plain),
        clean(proposed.ask_to_accept(if_accepted)),
    ]
    return "\n\n".join(filter(None, blocks))


def render_violation(violation: Violation, style: Style, width: int) -> str:
    """Renders one violation under the name of its check."""
    return _violated_block(
        CheckResult(violations=(violation,), check=violation.check), style, width, 1
    )


def _text(
    result: RunResult, assumptions: str, style: Style, width: int, verbose: bool, brief: bool
) -> str:
    blocks = [
        _head(result, style, width, verbose),
        *_finding_blocks(result, style, width, verbose, brief),
        _ids_block(result, width, verbose),
    ]
    requests = []
    if (verbose or not result.ids) and any(check.suspected for check in result.checks):
        requests = waterfalls(result, width, style)

    if verbose:
        every_check = "\n".join(_line(check, style, width) for check in result.checks)
        blocks += [every_check, *requests, _measurements_block(result, width), assumptions]
        return "\n\n".join(filter(None, blocks))

    closing = ["" if brief else _undescribed_block(result, width), assumptions]
    if result.verdict is Verdict.HOLDS and not requests:
        return _shortest_healthy(result, blocks, closing, style, width)

    passed = ""
    if not result and any(check.verdict is Verdict.HOLDS for check in result.required):
        passed = labelled_block("HOLDS", [name_held(result, with_sizes=True)], width)
    notable = ""
    if result.verdict is not Verdict.UNKNOWN or not brief:
        notable = _notable_block(result, width, _count_notable_lines(result, brief))
    blocks += [*requests, "\n".join(filter(None, [passed, notable, *closing]))]
    return "\n\n".join(filter(None, blocks))


def _finding_blocks(
    result: RunResult, style: Style, width: int, verbose: bool, brief: bool
) -> list[str]:
    """The verdict, and then the required checks that are violated or undecided."""
    required = result.required
    violated = causes_first(check for check in required if check.verdict is Verdict.VIOLATED)
    unknown = [check for check in required if check.verdict is Verdict.UNKNOWN]

    blocks = []
    has_own_heading = len(violated) + len(unknown) == 1 or (
        unknown and not violated and not verbose
    )
    if not has_own_heading:
        blocks.append(_verdict_lines(result, style, width, with_sizes=True))
    unsafe = [check for check in violated if check.check != PROGRESS]
    blocks += _violated_blocks(unsafe, style, width, verbose, brief)
    if unknown:
        is_brief = brief and not violated
        blocks += unknown_blocks(unknown, result, style, width, verbose=verbose, brief=is_brief)
    is_aside = brief and bool(unsafe)
    progress = [
        _stall_block(result, style, width, is_aside),
        describe_outages(result, style, width, is_aside) if result.outages else "",
    ]
    return [*blocks, "\n".join(filter(None, progress))]


def _verdict_lines(result: RunResult, style: Style, width: int, *, with_sizes: bool) -> str:
    """The verdict, and below a pass what it does not cover."""
    line = verdict_line(result, with_sizes=with_sizes, in_full=True)
    left_out = labelled_block("", uncovered(result), width)
    return f"{verdict_block(result.verdict, line, style, width)}\n{left_out}".rstrip()


def _ids_block(result: RunResult, width: int, verbose: bool) -> str:
    if result.ids is None:
        return ""
    matches = labelled_block("STEPS", result.ids.matches, width)
    return f"{groups_block(result.ids, width, verbose)}\n{matches}".rstrip()


def _stall_block(result: RunResult, style: Style, width: int, brief: bool = False) -> str:
    """Where progress stopped."""
    if result.stall is None:
        return ""
    return describe_progress(result, style, width, brief)


def _shortest_healthy(
    result: RunResult, blocks: list[str], closing: list[str], style: Style, width: int
) -> str:
    """The text of a run that holds. The sizes are left out if that makes it short enough."""
    full = _healthy(result, blocks, closing, width)
    if len(full.splitlines()) <= HEALTHY_LINES or not about_operations(result.operation_count):
        return full
    # What became of the operations says more than the sizes do.
    without_sizes = _verdict_lines(result, style, width, with_sizes=False)
    short = _healthy(result, [blocks[0], without_sizes, *blocks[2:]], closing, width)
    return short if len(short.splitlines()) <= HEALTHY_LINES else full


def _count_notable_lines(result: RunResult, brief: bool) -> int:
    if brief:
        return 2
    return NOTABLE_LINES if result.verdict is Verdict.VIOLATED else 3 * NOTABLE_LINES


def _healthy(result: RunResult, opening: Sequence[str], closing: Sequence[str], width: int) -> str:
    """The output of a pass, with as many notable facts as fit."""
    room = HEALTHY_LINES - len("\n".join(filter(None, [*opening, *closing])).splitlines())
    room = room if room > 0 else 2 * NOTABLE_LINES  # It is too long anyway.
    return "\n".join(filter(None, [*opening, _notable_block(result, width, room), *closing]))


def _violated_blocks(
    violated: Sequence[CheckResult], style: Style, width: int, verbose: bool, brief: bool
) -> list[str]:
    """The causes in full, as far as there is room, and each consequence in one sentence."""
    if verbose:
        return [
            _violated_block(check, style, width, len(check.violations))
            for check in _drop_repeated_advice(violated)
        ]
    names = {check.check for check in violated}
    causes = [
        check for check in violated if check.consequence_of not in names or check is violated[0]
    ]
    in_full = causes[:1] if brief else [one for one in causes if not _repeats(one, violated[0])]
    blocks = [
        _violated_block(check, style, width, 1 if brief else SHOWN_VIOLATIONS)
        for check in _drop_repeated_advice(in_full)
    ]
    others = (check for check in violated if check not in in_full)
    above = [violation for check in in_full for violation in check.violations[:1]]
    return [
        *blocks,
        "\n".join(_brief_violated_block(check, style, width, names, above) for check in others),
    ]


def _repeats(check: CheckResult, first: CheckResult) -> bool:
    """Whether a check is a weaker model than the first one, and blames the same event."""
    if check.check not in ladder.implied(first.check):
        return False
    culprits = [[one.culprit for one in result.violations[:1]] for result in (check, first)]
    return culprits[0] == culprits[1]


def _drop_repeated_advice(violated: Sequence[CheckResult]) -> list[CheckResult]:
    """Only the first check that needs a sort of line asks the user to describe it."""
    advised: set[str] = set()
    checks = []
    for check in violated:
        new_lines = tuple(line for line in check.next_lines if line not in advised)
        advised.update(new_lines)
        checks.append(replace(check, next_lines=new_lines))
    return checks


def _title_lines(
    result: RunResult, subject: str, size: str, width: int, verbose: bool
) -> list[str]:
    """The files and their subject, with the size on the right. Too many files are only counted."""
    names = result.trace.path.replace(os.sep, "/").rpartition("/")[2] or "trace"
    first, *others = names.split(", ")
    if len(others) > 1 and not verbose and len(f"{names}   {subject}   {size}") > width:
        names = f"{first} and {count(len(others), 'more file')}"
    title = clean(f"{names}   {subject}").rstrip()
    if len(f"{title}   {size}") > width:
        return wrapped(f"{title}   {size}", width)
    return [title + size.rjust(width - len(title))]


def _head(result: RunResult, style: Style, width: int, verbose: bool) -> str:
    trace = result.trace
    lines = _title_lines(result, trace.title, count(trace.events, "event"), width, verbose)
    counted_in_accounts = {SkipKind.OTHER_OUTPUT}
    if not verbose and any(account.ignored for account in trace.accounts):
        counted_in_accounts.add(SkipKind.IGNORED)
    for reason, number in trace.set_aside_counts.items():
        if trace.accounts and skip_kind(reason) in counted_in_accounts:
            continue
        entries = (
            SetAside(s["place"], reason, s["text"])
            for s in trace.set_aside_first
            if s["reason"] == reason
        )
        first = next((f", first at {entry.place_with_value}" for entry in entries), "")
        ignored = f"  {count(number, 'line')} {reason}"
        label = "lost" if skip_kind(reason) is SkipKind.LOST else "skipped"
        skipped = f"  {label}: {number:,} × {reason}{first}"
        lines += wrapped(
            clean(ignored if skip_kind(reason) is SkipKind.IGNORED else skipped), width
        )
    if trace.test:
        lines.append(describe_test(trace.test, style, width, holds=bool(result)))
    return "\n".join(lines)


def _notable_block(result: RunResult, width: int, room: int) -> str:
    """The faults and the remarkable facts, as far as they fit in some lines.

    The faults are always shown. So is the first fact, unless it is about the elections they caused.
    """
    facts = notable(result)
    of_faults = list(filter(None, [faults(result)]))
    clauses = [*of_faults, *(clause for fact in facts for clause in fact.split("; "))]
    of_elections = [check.remark for check in result.checks if check.check in ABOUT_ELECTIONS]
    is_routine = bool(of_faults and facts) and facts[0] in of_elections
    least = len(of_faults) + bool(facts and not is_routine)
    for number in range(len(clauses), 0, -1):
        text = "; ".join(clauses[:number]) + ("" if number == len(clauses) else "; -v shows more")
        lines = wrap_commands(clean(text), width - LABEL)
        block = labelled_block("NOTABLE" if facts else "FAULTS", lines, width)
        if number <= least or block.count("\n") < room:
            return block
    return ""


def _undescribed_block(result: RunResult, width: int) -> str:
    """Names the rules that the user's templates are not enough for, and says why."""
    if not any(account.is_described for account in result.trace.accounts):
        return ""
    if all(check.verdict is Verdict.NOT_APPLICABLE for check in result.required):
        to_describe = [one for one in result.not_checked if key_of(one) == Key.TO_DESCRIBE]
        return labelled_block("NOT CHECKED", to_describe, width)

    rules = defaultdict(list)
    for check in result.checks:
        for reason in check.reasons:
            if not check.required and facts_of(reason).get("undescribed"):
                rules[with_its_step(reason)].append(check.check)
    return "\n".join(
        labelled_block("UNDECIDED", [f"{', '.join(names)}, because {reason}"], width)
        for reason, names in rules.items()
    )


def _measurements_block(result: RunResult, width: int) -> str:
    facts = measured(result, verbose=True)
    if not facts:
        return ""
    lines = [f"{'MEASURED':<{LABEL}}these do not affect the verdict"]
    before = ""
    for family, fact in facts:
        first, *rest = wrapped(clean(fact), width - FAMILY - 4)
        lines.append(f"  {family if family != before else '':<{FAMILY - 1}} {first}")
        lines += [" " * (FAMILY + 4) + line for line in rest]
        before = family
    return "\n".join(lines)


def _violated_block(check: CheckResult, style: Style, width: int, shown: int) -> str:
    reference = _reference(check)
    gap = width - LABEL - len(check.check) - len(reference)
    head = [style(check.check, "name")]
    if gap >= 3:
        head[0] += " " * gap + reference
    else:
        head += wrapped(reference, width - LABEL)
    if check.later_than:
        later = f"later than {check.later_than}, and not known to follow from it"
        head += wrapped(later, width - LABEL)
    lines = beside("VIOLATED", head, style, Verdict.VIOLATED).split("\n")
    for violation in check.violations[:shown]:
        # It is enough to say once what was guessed.
        brief = violation if violation is check.violations[0] else replace(violation, guess="")
        lines += ["", *(f"  {line}".rstrip() for line in finding(brief, width - 2, style))]

    lines += (
        ["", *(f"  {line}" for line in wrapped(clean(check.common_cause), width - 2))]
        if check.common_cause
        else []
    )
    hidden = check.violations_total - min(shown, len(check.violations))
    if hidden > 0:
        listed = len(check.violations)
        if listed < check.violations_total:
            which = f"{listed - shown} of them"
        elif hidden > 1:
            which = "them"
        else:
            which = "it"
        listed_ones = f"; -v shows {which}" if shown < listed else ""
        examined = extent([check])
        number = f"{hidden:,} more" if listed else count(hidden, "violation")
        lines += ["", f"  {number}{f' in {examined}' if examined else ''}{listed_ones}"]
    if check.next_lines:
        lines += ["", "  This may be only a symptom. To find its cause, describe the line in which"]
        lines += [f"    {line}" for line in check.next_lines]
    return "\n".join(line.rstrip() for line in lines)


def _brief_violated_block(
    check: CheckResult, style: Style, width: int, shown: Container[str], above: Sequence[Violation]
) -> str:
    """A violated check with only the first sentence of its first violation.

    shown: the checks that are listed.
    above: the first violation of each check that is shown in full.
    """
    notes = [f"{check.violations_total:,} times"] if check.violations_total > 1 else []
    notes += [f"a consequence of {check.consequence_of}"] if check.consequence_of in shown else []
    notes += [f"later than {check.later_than}"] if check.later_than in shown else []
    head = beside("VIOLATED", [style(check.check, "name")], style, Verdict.VIOLATED)
    is_short = LABEL + len(check.check) + 3 + len(", ".join(notes)) <= width
    lines = (
        [f"{head}   {', '.join(notes)}".rstrip()]
        if is_short
        else [head, *wrapped(", ".join(notes), width)]
    )
    for violation in check.violations[:1]:
        sentence = sentences(violation.summary)[0]
        if check.check.startswith("rule."):
            sentence = violation.summary  # The rest names the other ids.
        sentence += _explain_labels(sentence, violation, above)
        lines += [f"  {line}" for line in wrapped(clean(sentence), width - 2)]
    return "\n".join(lines)


def _explain_labels(sentence: str, violation: Violation, above: Sequence[Violation]) -> str:
    """Says which transactions a sentence means, unless the steps above give them the same labels.

    Every finding numbers its own transactions from T1.
    """
    words = set(re.findall(r"\w+", sentence))
    used = {label: event for label, event in _labels(violation).items() if label in words}
    if all(used.items() <= _labels(other).items() for other in above):
        return ""
    return f" Here {listed([f'{label} is {event}' for label, event in used.items()])}."


def _labels(violation: Violation) -> dict[str, str]:
    """The event of each transaction of a finding, by its label."""
    picture = violation.moment or {}
    if picture.get("picture") != "transactions":
        return {}
    return {box["name"].split()[0]: box["event"] for box in picture["transactions"]}


def _reference(check: CheckResult) -> str:
    known = find_check(check.check)
    return known.reference if known else ""


def _line(check: CheckResult, style: Style, width: int) -> str:
    role = "" if check.required else "  (measured)"
    verdict = str(check.verdict)
    if check.verdict is Verdict.NOT_APPLICABLE:
        verdict = "measured" if check.remark else "no events"
    facts = f"{clean(check.check):<34} {extent([check])}{role}   {check.seconds:.3f} s"
    lines = [facts] if LABEL + len(facts) <= width else wrapped(facts, width - LABEL)
    if check.method:
        lines += [style(line, "dim") for line in wrapped(clean(check.method), width - LABEL)]
    return beside(verdict, lines, style, check.verdict)

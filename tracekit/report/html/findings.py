"""Packs what the diagram shows of an article: its steps and its picture (``page.schema.json``)."""

import sys
from collections.abc import Mapping, Sequence
from typing import Any

from tracekit.base.statements import code_of, facts_of
from tracekit.checks.consistency.ladder import LINEARIZABLE, RELATED, in_turn
from tracekit.execution import Execution
from tracekit.report.html.arrows import add_story_arrows
from tracekit.report.html.article import Article
from tracekit.report.html.clocks import describe_clock
from tracekit.report.html.columns import Columns
from tracekit.report.html.packing import plain
from tracekit.results import SERVES, CheckResult, Step, Verdict
lazy from tracekit.report.divergence import Divergence
lazy from tracekit.report.html.linearizations import draw_linearizations
lazy from tracekit.report.html.sessions import draw_sessions
lazy from tracekit.report.html.values import ValueHistories

CONVERGENCE = {"consistency.eventual", "consistency.strong-eventual"}
SESSION_MODELS = {name for name in RELATED if not name.startswith("isolation.")} - {LINEARIZABLE}


def pack_difference(divergence: Divergence, side: int, columns: Columns) -> dict[str, Any]:
    """The point where this run diverges from the other, in the form of a finding."""
    steps = list(divergence.steps(side))
    marked = [
        (Step(s.event, s.text), "culprit" if k == len(steps) else "")
        for k, s in enumerate(steps, 1)
    ]
    return pack_story(
        "differs", False, marked, {"picture": "beginning", "cut": dict(divergence.common)}, columns
    )


def pack_finding(article: Article, columns: Columns) -> dict[str, Any]:
    """What the diagram shows of an article.

    That is its story, or the events between which a search gave up.
    """
    check = article.check
    story = article.story
    steps = article.steps
    if story is None and check.verdict is Verdict.UNKNOWN:
        steps = [(Step(event, text), "") for event, text in find_undecided_range(check.facts)]
    moment = story.moment if story else None
    if article.violation and check.check in CONVERGENCE:
        events = [step.event for step, _ in steps]
        moment = _trace_values(columns).draw(article.violation.facts.get("key"), events) or moment
    finding = pack_story(str(check.verdict), check.required, steps, moment, columns)
    add_story_arrows(finding["steps"], article, columns)
    finding["clock"] = describe_clock(check.check, columns.trace)
    cause = story.cause if story else None
    names = columns.trace.processes
    if cause and cause.server in names:
        finding["server"] = names.index(cause.server)
    return finding


def draw_pass(
    checks: Sequence[CheckResult], execution: Execution, columns: Columns
) -> dict[str, Any] | None:
    """Returns the picture of why the strongest consistency model that a run must keep holds."""
    held = {one.check: one for one in checks if one.required and one.verdict is Verdict.HOLDS}
    is_whole = execution.trace.outline is None
    if is_whole and LINEARIZABLE in held:
        return execution.derive(draw_linearizations)
    of_sessions = [name for name in in_turn(RELATED & held.keys()) if name in SESSION_MODELS]
    if is_whole and of_sessions:
        return draw_sessions(execution, held[of_sessions[0]], checks)
    return _trace_values(columns).draw_convergence() if CONVERGENCE & held.keys() else None


def _trace_values(columns: Columns) -> ValueHistories:
    return columns.execution.derive(ValueHistories)


def pack_story(
    verdict: str,
    required: bool,
    steps: Sequence[tuple[Step, str]],
    moment: Mapping[str, Any] | None,
    columns: Columns,
) -> dict[str, Any]:
    """A finding with its steps as event numbers. Steps that are not on the page are left out."""
    shown: list[dict[str, Any]] = []
    culprit = -1
    for number, (step, role) in enumerate(steps, 1):
        event = columns.of(step.event)
        if event is None:
            continue
        culprit = len(shown) if role in ("culprit", "stop") else culprit
        message = [columns.of(end) for end in step.message or ()]
        shown.append(
            {
                "event": event,
                "number": number,
                "label": plain(step.text),
                "wrong": role in ("culprit", "rival"),
                "cause": role == "cause",
                "message": message if message and None not in message else None,
            }
        )
        if role == "part":
            shown[-1]["sign"] = "+"
        if step.text == SERVES:
            shown[-1]["serves"] = True
    picture = _picture(moment) if moment else None
    return {
        "verdict": verdict,
        "required": required,
        "steps": shown,
        "culprit": culprit,
        "moment": picture,
    }


def _picture(moment: Mapping[str, Any]) -> Any:
    """The data of a family's picture.

    Its ties get their code and facts, so that no script has to read a sentence.
    """
    picture = dict(moment)
    if "ties" in picture:
        picture["ties"] = [
            tie | {"code": code_of(tie["reason"]), "facts": dict(facts_of(tie["reason"]))}
            for tie in picture["ties"]
        ]
    return plain(picture, sys.maxsize)


def find_undecided_range(facts: Mapping[str, Any]) -> Sequence[tuple[str, str]]:
    """The events between which a search gave up, if the check reports them."""
    undecided = facts.get("undecided") or [{}]
    first = undecided[0] if isinstance(undecided, list) and isinstance(undecided[0], dict) else {}
    return [
        (first[end], text)
        for end, text in (("from", "undecided from here"), ("to", "to here"))
        if first.get(end)
    ]

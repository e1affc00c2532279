"""Describes what a monitor found.

That is a broken rule, or the longest explained prefix and the states after it.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from tracekit.base.statements import Link, Statement
from tracekit.base.words import count
from tracekit.checks.rules.witness import violation
from tracekit.execution import Execution
from tracekit.monitors.events import Event, identify, rows_of
from tracekit.monitors.rules import Broken
from tracekit.monitors.search import Refusal, Search, Trail
from tracekit.results import PER, Edge, Violation

# How much is shown: the last events of a prefix, states, the last members of a collection, and
# characters.
MAX_EVENTS = 6
MAX_STATES = 4
MAX_MEMBERS = 6
MAX_CHARACTERS = 80


def describe_broken(
    execution: Execution, statement: str, per: str | Sequence[str], broken: Broken
) -> Violation:
    """The user's reason, followed by the user's statement of the rule."""
    summary = " ".join(map(_sentence, filter(None, (broken.reason, statement))))
    facts = {PER: identify(broken.events[-1], per)} if per else {}
    return violation(
        execution, "rule-broken", summary, _rows(execution, broken.events), facts=facts
    )


def describe_dead_end(execution: Execution, part: str, search: Search) -> Violation:
    """Describes the first event that cannot follow a longest explained prefix.

    part: labels the group of events.
    """
    # The first one tried is closest to the recorded order.
    number, cut = next(iter(search.refusals))
    event = search.schedule.events[number]
    # The state in which the action got furthest has the most natural reason.
    refusals = sorted(search.refusals[number, cut], key=lambda refusal: -refusal.progress)
    steps = _steps((refusals[0].trail, event))

    shown = steps[-MAX_EVENTS:]
    rows = _rows(execution, [step for step, _ in shown])
    for index, (_, hidden) in enumerate(shown):
        if hidden:
            row, text = rows[index]
            rows[index] = row, f"{text} (preceded by hidden actions: {_list_actions(hidden)})"

    extent = f"{search.longest:,} of {count(search.schedule.certain, 'event')}"
    if part:
        extent += f" of {part}"
    reason = _sentence(refusals[0].reason)
    summary = f"{reason} The specification explains {extent}, but cannot explain {event}."

    last_of_process = {step.process: str(step) for step, _ in steps[:-1]}
    facts = {
        "part": part,
        "explained": search.longest,
        "prefix_ends": list(last_of_process.values()),
        "states_total": len(refusals),
        "states": [
            {name: _show(value) for name, value in vars(refusal.state).items()}
            for refusal in refusals[:MAX_STATES]
        ],
    }
    if per := refusals[0].state._per:
        facts[PER] = identify(event, per)
    picture = _table(event, refusals)
    dead_end = violation(
        execution, "no-behaviour", summary, rows, facts=facts, ties=(), moment=picture
    )

    previous = dead_end.events[-2:][0].event
    edges = [
        Edge(previous, str(event), Statement(Link.ARGUMENT, sentence))
        for sentence in _states(event, refusals)
    ]
    return replace(dead_end, edges=tuple(edges))


def _list_actions(actions: Iterable[str]) -> str:
    counts = Counter(actions)
    return ", ".join(name if times == 1 else f"{times} × {name}" for name, times in counts.items())


def _steps(trail: Trail) -> list[tuple[Event, list[str]]]:
    """The events of a behavior that ends in an event.

    Each comes with the hidden actions just before it.
    """
    steps: list[tuple[Event, list[str]]] = []
    while trail:
        trail, step = trail
        if isinstance(step, Event):
            steps.append((step, []))
        else:
            steps[-1][1].append(step)
    return [(event, hidden[::-1]) for event, hidden in reversed(steps)]


def _states(event: Event, refusals: Sequence[Refusal]) -> list[str]:
    """Sentences about the possible states.

    They say what all of them share, how each differs, and why the event cannot follow it.
    """
    first = vars(refusals[0].state)
    differing = [
        name for name in first if any(vars(r.state)[name] != first[name] for r in refusals)
    ]
    lines = [
        f"{count(len(refusals), 'state')} {'are' if differing else 'is'} possible before {event}."
    ]
    lines += [f"{name} = {_show(value)}." for name, value in first.items() if name not in differing]
    one_reason = len({refusal.reason for refusal in refusals}) == 1
    for at, refusal in enumerate(refusals[:MAX_STATES] if differing else ()):
        values = "; ".join(f"{name} = {_show(vars(refusal.state)[name])}" for name in differing)
        why = "" if one_reason else f": then {refusal.reason.rstrip('.')}"
        lines.append(f"{'Or' if at else 'Either'} {values}{why}.")
    if len(refusals) > MAX_STATES:
        lines.append(f"{len(refusals) - MAX_STATES:,} more not shown.")
    return lines


def _table(event: Event, refusals: Sequence[Refusal]) -> dict[str, Any]:
    """The picture for the report: a column for each possible state, a row for each variable."""
    rows: dict[str, dict[str, Any]] = {}
    columns = {
        f"state {number}": refusal for number, refusal in enumerate(refusals[:MAX_STATES], 1)
    }
    for column, refusal in columns.items():
        texts = {name: _show(value) for name, value in vars(refusal.state).items()} | {
            "why not": refusal.reason
        }
        for row, text in texts.items():
            rows.setdefault(row, {})[column] = {
                "text": text,
                "event": str(event),
                "wrong": row == "why not",
            }
    title = f"{count(len(refusals), 'state')} possible before {event}"
    return {"picture": "table", "title": title, "columns": list(columns), "rows": rows}


def _show(value: Any) -> str:
    if isinstance(value, dict):
        return (
            f"{{{_members([f'{_show(key)}: {_show(member)}' for key, member in value.items()])}}}"
        )
    if isinstance(value, frozenset):
        return f"{{{_members(sorted(map(_show, value)))}}}"
    if type(value) is tuple:
        return f"[{_members(list(map(_show, value)))}]"
    text = value if isinstance(value, str) and value.isidentifier() else repr(value)
    return text if len(text) <= MAX_CHARACTERS else f"{text[:MAX_CHARACTERS]}..."


def _members(texts: Sequence[str]) -> str:
    left_out = len(texts) - MAX_MEMBERS
    return ", ".join([f"({left_out:,} more)", *texts[left_out:]] if left_out > 2 else texts)


def _rows(execution: Execution, events: Iterable[Event]) -> list[tuple[int, str]]:
    return [(row, execution.text(row)) for _, row in map(rows_of, events)]


def _sentence(text: str) -> str:
    return text if text.endswith((".", "!", "?")) else f"{text}."

"""A user's safety rule: a function from events to their violations."""

import inspect
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from tracekit.monitors.events import Event, Pattern


class Broken:
    """A violation of a rule.

    Parameters
    ----------
    reason: who did what, in your words.
    events: the events that show it. The rule is broken at the last one.
    certain: no missing event could explain it, so it is reported even if the recording has gaps.
    """

    def __init__(self, reason: str, *events: Event, certain: bool = False) -> None:
        if not (
            isinstance(reason, str) and events and all(isinstance(event, Event) for event in events)
        ):
            raise TypeError(
                'Broken takes a reason and at least one event: Broken("why", earlier, event)'
            )
        self.reason = reason
        self.events = events
        self.certain = certain


RuleFunction = Callable[[list[Event]], Iterable[Broken]]


@dataclass(frozen=True, eq=False)
class Rule:
    """A function decorated with `rule`."""

    function: RuleFunction
    pattern: Pattern
    per: str | Sequence[str]


def rule(
    *names: str, per: str | Sequence[str] = (), **where: Any
) -> Callable[[RuleFunction], Rule]:
    """Turns a function that takes a list of events and yields `Broken` into a rule.

    Its docstring states the rule.

    The events arrive in one order in which they may have happened. Only `Event.precedes` tells what
    is certain.

    Parameters
    ----------
    names: the names of the events, or globs. Without any, all events match.
    per: one or more fields. The function is called once for each value, or combination of values,
        with the events that share it. If a selected event lacks one of the fields, the function is
        never called and the verdict is UNKNOWN. To skip such events, also require the field, as in
        ``per="order", order=...``.
    where: required field values, such as ``kind="send"``. ``...`` matches any value, and None an
        absent one.
    """
    pattern = Pattern(names, where)

    def declare(function: RuleFunction) -> Rule:
        # Otherwise `return False` could pass.
        if not inspect.isgeneratorfunction(inspect.unwrap(function)):
            raise TypeError(
                f'{function.__name__} must yield its violations: yield Broken("why", event)'
            )
        return Rule(function, pattern, per)

    return declare

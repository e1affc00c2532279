"""Keeps a verdict from resting on the order of processes that nothing links.

    billing: charged         No message is recorded, so neither event precedes the other.
    depot:         shipped   `not charged.precedes(shipped)` accuses every order, and
                             `shipped.precedes(charged)` excuses every one.

`Event.precedes` must return a bool, so it notes such questions. A monitor that has asked one cannot
hold. A rule is then run again with other results, to see which violations do not depend on them.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress

from tracekit.base.statements import Statement, Why
from tracekit.monitors.events import Event
from tracekit.monitors.rules import Broken, Rule

ADVICE = (
    "log the messages between them, and describe them with `send` and `receive`; "
    "or, if their clocks agree, compare `event.time_ns` in the monitor"
)


class Questions:
    """Responds to `Event.precedes` for the unlinked events of one monitor.

    doubt: names the first such question about the current group of events.
    """

    def __init__(self, any_event: Event) -> None:
        self.doubt: Statement | None = None
        self._table = any_event._table
        self._table.order_unlinked = self._note

    def start_group(self) -> None:
        """Forgets the questions about the previous group."""
        self.doubt = None

    def _note(self, first: Event, second: Event) -> bool:
        self.doubt = self.doubt or Statement(
            Why.ORDER_UNKNOWN,
            f"the monitor asks whether {first} precedes {second}, and no recorded messages link "
            f"{first.process} and {second.process} at that point",
        )
        return False

    def confirm(self, rule: Rule, events: list[Event], suspects: Sequence[Broken]) -> set[Broken]:
        """Returns the violations that remain if unlinked events precede each other."""
        position = {event: at for at, event in enumerate(events)}
        orders: list[Callable[[Event, Event], bool]] = [
            lambda first, second: position[first] < position[second],
            lambda first, second: position[first] > position[second],
            lambda first, second: True,
        ]
        reruns = [self._rerun(rule, events, order) for order in orders]
        always = set.intersection(*reruns)
        confirmed = {broken for broken in suspects if frozenset(broken.events) in always}
        # A rule that stops at its first violation may find a different one in each order.
        if len(suspects) == 1 and all(reruns) and _compares_within_process(suspects[0]):
            confirmed.add(suspects[0])
        return confirmed

    def _rerun(
        self, rule: Rule, events: list[Event], order: Callable[[Event, Event], bool]
    ) -> set[frozenset[Event]]:
        """Returns the events of each violation."""
        witnesses = set()
        self._table.order_unlinked = order
        with suppress(Exception):  # The rule need not cope with an order that was made up.
            for broken in rule.function(list(events)):
                witnesses.add(frozenset(broken.events))
        self._table.order_unlinked = self._note
        return witnesses


def _compares_within_process(broken: Broken) -> bool:
    return len(broken.events) > 1 and len({event.process for event in broken.events}) == 1

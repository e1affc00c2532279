"""What an explanation consists of, and the phrases that all models share."""

import re
from enum import Enum, auto
from functools import cache

from tracekit.base.immutable import immutable_value
from tracekit.base.words import duration
from tracekit.checks.consistency.history import History
from tracekit.english.outcomes import TIMEOUT
from tracekit.history.operations import BEGINNING, NEVER, Outcome
from tracekit.order.precedence.real_time import PHYSICAL_CLOCKS
from tracekit.results import Violation, WitnessEvent

MAX_MENTIONED = 2
"""How many operations of one sort an explanation mentions."""


@immutable_value
class Explanation:
    """Why one response is allowed, which rule it breaks, or why neither can be said.

    Attributes
    ----------
    subject: the operation or event that was asked about.
    check: the check that allows the response or is violated by it. It is empty if there is no
        explanation.
    sentences: the explanation, or the reason why there is none.
    order: the operations that the sentences mention and the subject, as the certificate orders
        them.
    violation: the finding, if the subject breaks the rule of `check`.
    rests_on: what the explanation assumes.
    """

    subject: WitnessEvent
    check: str
    sentences: tuple[str, ...]
    order: tuple[WitnessEvent, ...] = ()
    violation: Violation | None = None
    rests_on: tuple[str, ...] = ()


class Timing(Enum):
    """How one operation lies to another in real time."""

    BEFORE = auto()
    OVERLAPS = auto()
    AFTER = auto()
    UNKNOWN = auto()


class Phrases:
    """Names the operations of a history, and compares their times.

    transactions: whether to call them that.
    """

    def __init__(self, history: History, transactions: bool = False) -> None:
        self.history = history
        self.transactions = transactions
        # An operation appears in the explanations of many others.
        self.noun = cache(self._noun)
        self.name = cache(self._name)
        self._steps = cache(self._step)
        self._interval = cache(self._find_interval)

    def place(self, operation: int, completed: bool = False) -> str:
        """Where to find an operation: ``api.log:19``, or else the event's name."""
        trace = self.history.execution.trace
        row = self.history.row(operation, completed)
        return trace.source(row) or trace.event(row)

    def _noun(self, operation: int) -> str:
        """The kind of operation, such as ``read``."""
        return "transaction" if self.transactions else self.history.call(operation)

    def _name(self, operation: int) -> str:
        """A noun phrase, such as ``c1's write of 3 (api.log:19)``."""
        history = self.history
        value = ""
        if not self.transactions:
            plain = history.call(operation) != "cas"
            value = history.value(operation) if plain else history.given(operation)
            if value == "nil":
                value = ""
            elif plain:
                value = f" of {value}"
            else:
                value = f" {value}"
        return f"{history.who(operation)}'s {self.noun(operation)}{value} ({self.place(operation)})"

    def step(self, operation: int, remark: str = "") -> WitnessEvent:
        """An operation as one line of an order."""
        return self._steps(operation, remark)

    def _step(self, operation: int, remark: str) -> WitnessEvent:
        history = self.history
        row = self.history.row(operation)
        text = (remark or "runs a transaction") if self.transactions else history.does(operation)
        outcome = int(history.operations.outcome[operation])
        if (
            outcome == Outcome.FAIL
            and self.noun(operation) == "cas"
            and not history.choice_or_default.fail_asserts
        ):
            text = f"calls cas {history.given(operation)} on {history.object_name(operation)}"
        if outcome == Outcome.FAIL:
            text += " (failed)"
        elif outcome != Outcome.OK:
            text += " (outcome unknown)"
        text += f"; {remark}" if remark and not self.transactions else ""
        trace = history.execution.trace
        return WitnessEvent(trace.event(row), text, trace.source(row))

    def is_open(self, operation: int) -> bool:
        """Whether the client never learned the outcome."""
        return int(self.history.operations.outcome[operation]) == Outcome.INFO

    def unanswered(self, operation: int) -> str:
        """What the recording shows of an open operation: ``timed out at api.log:19``."""
        row = int(self.history.operations.completion[operation])
        if row < 0:
            return "never got a response"
        fields = self.history.execution.trace.fields(row)
        errors = "".join(str(value) for name, value in fields.items() if "error" in name).lower()
        timed_out = re.search(TIMEOUT, errors)
        return (
            f"{'timed out' if timed_out else 'ended with an unknown outcome'} at "
            f"{self.place(operation, True)}"
        )

    def timing(self, one: int, other: int) -> Timing:
        """How the first operation lies to the second by the recorded times.

        An open one never finishes.
        """
        interval = self._interval(one)
        other_interval = self._interval(other)
        if interval is None or other_interval is None:
            return Timing.UNKNOWN
        start, end = interval
        other_start, other_end = other_interval
        if end < other_start:
            return Timing.BEFORE
        if other_end < start:
            return Timing.AFTER
        unbounded = BEGINNING in (start, other_start) or NEVER in (end, other_end)
        return Timing.UNKNOWN if unbounded else Timing.OVERLAPS

    def _find_interval(self, operation: int) -> tuple[int, int] | None:
        """An operation's start and end, unless they cannot be compared with those of others."""
        operations = self.history.operations
        if self.history.skew is None or operations.doubtful[operation]:
            return None
        return int(operations.start[operation]), int(operations.end[operation])

    def compare(self, one: int, other: int, other_name: str) -> str:
        """A verb phrase about the first operation, such as ``overlapped the read``.

        It is empty if that is unknown.
        """
        operations = self.history.operations
        skew = self.history.skew
        timing = self.timing(one, other)
        if timing is Timing.UNKNOWN:
            return ""
        if timing is Timing.OVERLAPS:
            return f"overlapped {other_name}"

        first, second = (one, other) if timing is Timing.BEFORE else (other, one)
        gap = int(operations.start[second]) - int(operations.end[first])
        if operations.real_time.column in PHYSICAL_CLOCKS:
            by = f" {duration(gap)}"
        else:
            by = ""
        if timing is Timing.BEFORE:
            phrase = f"finished{by} before {other_name} started"
        else:
            phrase = f"started{by} after {other_name} finished"

        within = skew and gap <= skew and operations.process[one] != operations.process[other]
        if not within:
            return phrase
        return f"{phrase} (by clocks that may differ by {duration(skew or 0)})"


def sentence(text: str) -> str:
    """Ends a clause with a period.

    A client's name keeps its case, but the word for a numbered one gets a capital.
    """
    return f"{'P' + text[1:] if text.startswith('process ') else text}."

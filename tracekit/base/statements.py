"""Reasons and assumptions as data: each has a code for programs and a sentence for people.

Logic reads the code and the facts, never the sentence, so rewording a message cannot change a
verdict.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Any, Self


class Code(StrEnum):
    """What a statement is about. The values appear in the JSON result and never change."""


class Why(Code):
    """Why a check cannot decide."""

    FIELD_MISSING = "field-missing"
    """A field that the check reads is absent, or has the wrong type or an unusable value."""
    INPUT_SKIPPED = "input-skipped"
    """Rows or fields could not be read, and they may matter."""
    EVENTS_MISSING = "events-missing"
    """Events that are not recorded could decide it: a gap, a cut log, an absent process."""
    ORDER_UNKNOWN = "order-unknown"
    """The recording does not show which of two events came first."""
    CLOCKS_DIFFER = "clocks-differ"
    """Times from different processes cannot be compared."""
    AMBIGUOUS = "ambiguous"
    """The recording allows several readings, and they give different verdicts."""
    CONTRADICTORY = "contradictory"
    """The recording contradicts itself or what the run declares."""
    UNDECLARED = "undeclared"
    """The run must declare something first, such as its members or a bound."""
    NOT_SETTLED = "not-settled"
    """The run may have ended too early to judge what must happen eventually."""
    UNSUPPORTED = "unsupported"
    """The check has no method for these operations, values or sizes."""
    NOTHING_EXAMINED = "nothing-examined"
    """The run has no events that the check could judge."""
    BUDGET = "budget"
    """The search used up its budget."""
    MEMORY = "memory"
    """The check needs more memory than is available."""
    OTHER_PART = "other-part"
    """The run was cut into parts, and events in another part could decide it."""
    INTERRUPTED = "interrupted"
    """The analysis was interrupted."""
    OPEN_QUESTION = "open-question"
    """The mapping has a question that is still unanswered."""
    UNKNOWN_CLAIM = "unknown-claim"
    """The run claims a check that does not exist."""


class Assumed(Code):
    """What a verdict rests on."""

    ORDER = "order"
    """Where the order of events comes from."""
    REAL_TIME = "real-time"
    """Which clock is used, and how far clocks may differ."""
    COVERAGE = "coverage"
    """How much of the run is recorded."""
    MODEL = "model"
    """The object that the operations act on."""
    INITIAL_VALUE = "initial-value"
    """What the objects held at the start."""
    NEW_VALUES = "new-values"
    """Unrecorded writes wrote values that no recorded write did."""
    SESSIONS = "sessions"
    """Which operations belong to one client or replica."""
    MEMBERS = "members"
    """Which processes take part, and how many make a quorum."""
    FAULTS = "faults"
    """Which failures of processes and of the network the protocol tolerates."""
    CONVENTION = "convention"
    """Which variant of a protocol or clock the system follows."""
    READER = "reader"
    """Something that the reader of the file inferred."""
    SETTINGS = "settings"
    """What a settings file sets for the run."""


class Link(Code):
    """What ties two events of a witness together."""

    PROGRAM_ORDER = "program-order"
    """They belong to one process or session."""
    MESSAGE = "message"
    """One or more messages lead from the first to the second."""
    HAPPENS_BEFORE = "happens-before"
    """The first happens before the second, by vector clocks or by a longer path."""
    READS_FROM = "reads-from"
    """The second read what the first wrote."""
    REAL_TIME = "real-time"
    """The first finished before the second started."""
    OVERWRITES = "overwrites"
    """The second write replaced the first."""
    REVISION = "revision"
    """The store gave the second a later revision than the first."""
    ARGUMENT = "argument"
    """A whole sentence explains the link. It is shown below the steps."""


OTHER = "other"
"""The code of a plain string, which a plugin may give instead of a statement."""


class Statement(str):
    """A reason or an assumption.

    It is a string, because results have always offered these as strings.

    code: what it is about.
    facts: the values that logic needs from it, by name.
    """

    code: Code
    facts: Mapping[str, Any]

    def __new__(cls, code: Code, sentence: str, /, **facts: Any) -> Self:
        statement = super().__new__(cls, sentence)
        statement.code = code
        statement.facts = facts
        return statement

    def __getnewargs__(self) -> tuple[Code, str]:  # type: ignore[override]
        return self.code, str(self)

    def reworded(self, sentence: str) -> Statement:
        """The same statement in another sentence, usually one that quotes this one."""
        return Statement(self.code, sentence, **self.facts)

    def after_finding(self, summary: str) -> Statement:
        """This doubt, preceded by the suspected violation that it is about.

        The fact ``caveat`` keeps it alone.
        """
        return Statement(self.code, f"{summary} {self}", **{**self.facts, "caveat": str(self)})


def code_of(statement: str) -> str:
    """The code of a statement, or `OTHER` for a plain string."""
    return statement.code if isinstance(statement, Statement) else OTHER


def facts_of(statement: str) -> Mapping[str, Any]:
    """The facts of a statement. A plain string has none."""
    return statement.facts if isinstance(statement, Statement) else {}


def has_code(statements: Iterable[str], code: Code) -> bool:
    """Whether any of the statements has this code."""
    return any(code_of(statement) == code for statement in statements)

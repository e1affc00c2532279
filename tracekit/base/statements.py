"""Reasons and assumptions as data. Logic reads a code, a key and facts, but never a sentence.

A statement is the sentence that files, JSON and ``-v`` have. If that is terse, the same call gives
the plain words of the usual output, so nothing else needs to know either wording::

    Statement(Assumed.MEMBERS, "voters: all 3 processes that run Raft (assumed)",
              plain="the 3 recorded servers are the whole cluster")
"""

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
    NOT_ACCEPTED = "not-accepted"
    """The mapping is a guess that the user has not accepted."""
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


class Key(StrEnum):
    """Marks a statement that other code must recognize. Saved states have these values."""

    # What a reader has inferred
    ABSENT_EVENTS = "coverage"
    COMPONENTS = "components"
    FIRST_READ = "first-read"
    KEYS_IN_VALUES = "key"
    LINE_ORDER = "index"
    NEAR_MISSES = "near-misses"
    NEWEST_FIRST = "newest-first"
    ONE_CLIENT = "one-client"
    ONLY_STARTS = "only-starts"
    REPEATS = "repeats"
    SHARED_SERVERS = "shared-servers"
    SPELLING = "spelling"
    STRAY_LINES = "stray-lines"
    TIED_CALLS = "tied-calls"
    UNDECLARED_SCHEMA = "undeclared-schema"
    UNREAD_PARTS = "unread-parts"

    # What a check assumes
    BY_INDEX = "by-index"
    BY_ROWS = "by-rows"
    COMPLETE = "complete"
    END_UNMARKED = "end-unmarked"
    NEW_IDS = "new-ids"

    # Why a check is undecided, or was not run
    FILTERED = "filtered"
    LOST_LINES = "lost-lines"
    MISREAD = "misread"
    NEEDS_FINER_TIMES = "needs-finer-times"
    NEEDS_MESSAGES = "needs-messages"
    NEEDS_TIMES = "needs-times"
    NOT_DECLARED_COMPLETE = "not-declared-complete"
    NOT_READ_BACK = "not-read-back"
    SUSPECTED = "suspected"
    TO_DESCRIBE = "to-describe"

    # Notes on an input
    LOGS_LEFT_OUT = "logs-left-out"
    ONLY_LOG_RECORDS = "only-log-records"
    OPTIONAL_CHECKS = "optional-checks"
    SERVER_LOG = "server-log"
    UNREAD_FIELDS = "unread-fields"
    UNREAD_LOG_RECORDS = "unread-log-records"


OTHER = "other"
"""The code of a plain string, which a plugin may give instead of a statement."""


class Statement(str):
    """A reason or an assumption.

    It is a string, because results have always offered these as strings.

    code: what it is about.
    facts: the values that logic needs from it, by name. Any statement may have these:

        key      a `Key`
        plain    its wording in the usual output
        step     what to do about a reason
        quoted   the parts of it that quote a log, and that it can do without
        cause    the part of a reason that is about the recording, which other checks may share
        again    the reason's wording once that cause has been spelled out for another check
        obvious  whether an assumption goes without saying, so that only ``-v`` lists it
        routine  whether an assumption is worth listing only under a violation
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

    def reworded(self, sentence: str, **facts: Any) -> Statement:
        """The same statement in another sentence. If that quotes it, so do its other wordings."""
        others = self.facts.keys() & {"plain", "again"}
        wordings = {name: sentence.replace(self, self.facts[name], 1) for name in others}
        return Statement(self.code, sentence, **{**self.facts, **wordings, **facts})

    def with_step(self, step: str, *, in_brackets: bool = False) -> Statement:
        """This reason, followed by what to do about it. The usual output shows the two apart."""
        if self.endswith("."):
            sentence = f"{self} {step[0].upper()}{step[1:]}."
        else:
            sentence = f"{self} ({step})" if in_brackets else f"{self}; {step}"
        return self.reworded(sentence, plain=plain_of(self), step=step)

    def as_caveat(self) -> Statement:
        """This doubt as a sentence that can follow a finding."""
        return self.reworded(f"But {self}, which may explain it.", cause=plain_of(self))

    def after_finding(self, summary: str) -> Statement:
        """This doubt, preceded by the suspected violation that it is about.

        The fact ``caveat`` keeps it alone.
        """
        cause = self.facts.get("cause", plain_of(self))
        again = f"{summary} But the doubt above applies here too."
        return self.reworded(f"{summary} {self}", caveat=plain_of(self), cause=cause, again=again)

    def belonging_to(self, subject: str) -> Statement:
        """This reason about skipped input, with what the input may have recorded."""
        sentence = f"{self}, which may belong to {subject}"
        return self.reworded(sentence, cause=plain_of(self), subject=subject)


def worded(stored: str, plain: str) -> Statement:
    """A step or a condition of a guess, with the plain words for the usual output."""
    return Statement(Assumed.READER, stored, plain=plain)


def code_of(statement: str) -> str:
    """The code of a statement, or `OTHER` for a plain string."""
    return statement.code if isinstance(statement, Statement) else OTHER


def without_quote(statement: str) -> str:
    """Returns a statement with only the counts and places of the lines that it quotes."""
    if not isinstance(statement, Statement) or "quoted" not in statement.facts:
        return statement

    def unquote(wording: str) -> str:
        for part in statement.facts["quoted"]:
            wording = wording.replace(part, "")
        return wording

    names = statement.facts.keys() & {"plain", "cause", "caveat", "again"}
    wordings = {name: unquote(statement.facts[name]) for name in names}
    return Statement(statement.code, unquote(statement), **{**statement.facts, **wordings})


def facts_of(statement: str) -> Mapping[str, Any]:
    """The facts of a statement. A plain string has none."""
    return statement.facts if isinstance(statement, Statement) else {}


def key_of(statement: str) -> str:
    """The `Key` of a statement, or an empty string."""
    return str(facts_of(statement).get("key", ""))


def plain_of(statement: str) -> str:
    """A statement in the words of the usual output."""
    return str(facts_of(statement).get("plain", statement))


def with_its_step(reason: str) -> str:
    """A reason in plain words with its own step, for an output that lists no steps."""
    step = facts_of(reason).get("step")
    return f"{plain_of(reason).removesuffix('.')}; {step}" if step else plain_of(reason)


def has_code(statements: Iterable[str], code: Code) -> bool:
    """Whether any of the statements has this code."""
    return any(code_of(statement) == code for statement in statements)


def has_key(statements: Iterable[str], key: Key) -> bool:
    """Whether any of the statements has this key."""
    return any(key_of(statement) == key for statement in statements)


def without_key(statements: Iterable[str], key: Key) -> tuple[str, ...]:
    """The statements that do not have this key."""
    return tuple(statement for statement in statements if key_of(statement) != key)

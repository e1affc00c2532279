"""The trace schema, version 1.

docs/reference/trace-format.md is generated from this definition of the columns.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum, StrEnum

VERSION = 1
"""Written as ``tracekit.version``. A reader refuses files with a newer version."""

NEMESIS = "nemesis"
"""The pseudo-process of fault events. It takes no part in happens-before or in vector clocks."""

CAUSE = "recorder.cause"
TIMER = "recorder.timer"
"""The columns that say what set an event off."""

MAX_TIMESTAMP = 2**63 - 1
"""The largest clock value that is kept. Larger ones are skipped."""


class Kind(IntEnum):
    """The kind of an event. The numbers are the codes in ``Trace.kind``."""

    INTERNAL = 0
    SEND = 1
    RECEIVE = 2
    INVOKE = 3
    OK = 4
    FAIL = 5
    INFO = 6
    CRASH = 7
    RESTART = 8
    FAULT = 9

    @property
    def label(self) -> str:
        """The name used in files, such as ``receive``."""
        return self.name.lower()


KINDS: dict[str, Kind] = {kind.label: kind for kind in Kind}


class Type(StrEnum):
    """The type of a column, as the schema writes it."""

    TEXT = "string"
    INT = "int64"
    FLOAT = "float64"
    NUMBER = "int64 or float64"
    BOOL = "bool"
    TEXT_OR_INT = "string or int64"
    VECTOR = "list<int64>"
    TEXTS = "list<string>"
    TRANSACTION = "list<struct<f, key, value>>"


NUMERIC = (Type.INT, Type.FLOAT, Type.NUMBER)


@dataclass(frozen=True, slots=True)
class Field:
    """A column's name, type, meaning and, if it has one, unit."""

    name: str
    type: Type
    meaning: str
    unit: str = ""
    required: bool = False
    is_ballot: bool = False
    """Whether it holds whole numbers, or else strings for pairs such as ``1.8``."""

    @property
    def is_numeric(self) -> bool:
        """Whether its integers are quantities, and not names."""
        return self.type is Type.INT or self.is_ballot


FindField = Callable[[str], Field | None]
"""Returns the field with a name. Those of the domains are not known to this package."""

FIELDS: tuple[Field, ...] = (
    Field("process", Type.TEXT, "The process at which the event happened.", required=True),
    Field(
        "seq",
        Type.INT,
        "Position in the process's program order, counted from 0. If absent, file order is used.",
    ),
    Field("kind", Type.TEXT, f"One of {', '.join(KINDS)}.", required=True),
    Field(
        "name",
        Type.TEXT,
        "What happened, in the domain's vocabulary, such as `raft.become_leader`.",
    ),
    Field(
        "index",
        Type.INT,
        "Position in a single recorder's total order, such as Jepsen's `:index`. "
        "If one recorder wrote a file without times, this is the order of the lines.",
    ),
    Field("time_ns", Type.INT, "The process's own physical clock.", unit="ns"),
    Field("true_time_ns", Type.INT, "The simulator's global clock, if there is one.", unit="ns"),
    Field(
        "lamport",
        Type.INT,
        "Lamport timestamp. uint64 is also accepted, but values of 2^63 or more are skipped.",
    ),
    Field(
        "vclock",
        Type.VECTOR,
        "Vector timestamp, in the order of `tracekit.processes`. "
        "Shorter lists are padded with zeros. Maps and structs from process to number are also "
        "accepted.",
    ),
    Field(
        "message",
        Type.TEXT_OR_INT,
        "Message id, unique in the trace. It links a send to its receives, "
        "of which a multicast has several.",
    ),
    Field("peer", Type.TEXT, "The receiver of a send, or the sender of a receive."),
    Field(
        "op",
        Type.INT,
        "Operation id. Together with `process`, it links an invoke to its ok, fail or info.",
    ),
    Field(
        "f",
        Type.TEXT,
        "What the operation does, in Jepsen's terms: read, write, cas, append, add, enqueue, ...",
    ),
    Field(
        "key",
        Type.TEXT_OR_INT,
        "The object that the operation acts on. If absent, there is a single object.",
    ),
    Field(
        "value",
        Type.TEXT_OR_INT,
        "The value that was written or read. Text is canonical JSON, "
        "so strings are quoted and a cas is `[old,new]`. "
        "In an ok read, null means that the read returned nothing.",
    ),
    Field(
        "txn", Type.TRANSACTION, "Micro-operations of a transaction, filled in at its completion."
    ),
    Field("source", Type.TEXT, "File that the event came from."),
    Field("line", Type.INT, "Line in that file, counted from 1."),
)

FIELD: dict[str, Field] = {field.name: field for field in FIELDS}
REQUIRED: tuple[str, ...] = tuple(field.name for field in FIELDS if field.required)
NAMES = (
    "peer",
    "fault.process",
    "raft.vote",
    "raft.leader",
    "lock.holder",
    "snapshot.channel_from",
    "snapshot.process",
)
"""The columns that name a process."""

"""The changes of a run's state, as columns."""

from tracekit.base.arrays import Int64, Rows
from tracekit.base.immutable import immutable
from tracekit.trace.columns import AnyColumn, Column

ALL_KEYS = -1
NEVER = -1


@immutable
class Values:
    """Some cells of a column. An index of -1 stands for no value."""

    column: AnyColumn
    index: Int64


@immutable
class Series:
    """The assignments of one variable, in program order.

    Attributes
    ----------
    rows: the events.
    keys: for each, an index into `StateTable.keys`, or `ALL_KEYS`.
    values: what each assigns. No value means unknown.
    initially: what is shown before the first.
    """

    name: str
    rows: Rows
    keys: Int64
    values: Values
    initially: str

    @property
    def is_keyed(self) -> bool:
        """Whether the variable has a value for each key."""
        return bool((self.keys != ALL_KEYS).any())


@immutable
class Phrase:
    """A part of each item's label: a value between two fixed texts.

    It is left out where there is no value.
    """

    before: str
    values: Values
    after: str


@immutable
class Lifetimes:
    """The items of a collection. A cut has an item if it contains its beginning, but not its end.

    Attributes
    ----------
    owner: the process in whose row each item is shown.
    begin, end: rows. The end may be `NEVER`.
    """

    name: str
    owner: Int64
    begin: Rows
    end: Rows
    label: tuple[Phrase, ...]


@immutable
class LogTree:
    """All of Raft's logs as one tree of entries.

    A log is the path from a root, which has index 0, to its last entry.

    Attributes
    ----------
    parent, index, term, command: of each entry. The term is -1 if unknown, and the entry then may
        stand for several.
    previous_run: of each entry, the last one before it that has another term.
    last: each server's last entry.
    floor: the first index that is recorded of its log.
    committed: the highest index that it has ever known to be committed. Unlike the commit index, it
        survives a crash.
    is_sure: 0 where the log may have changed without a record, else 1.
    shift: what to subtract from an index to show it as the run counts it.
    """

    parent: Int64
    index: Int64
    term: Int64
    command: Values
    previous_run: Int64
    last: Series
    floor: Series
    committed: Series
    is_sure: Series
    shift: int


@immutable
class Keys:
    """The keys of a table.

    Attributes
    ----------
    field, word: see `State`.
    names: each key.
    of_row: shape (n,): each event's key, as an index into `names`, or `ALL_KEYS`.
    """

    field: str
    word: str
    names: Column
    of_row: Int64


@immutable
class StateTable:
    """One table of the state, over the whole run.

    Attributes
    ----------
    processes: those that have a row.
    is_background: whether nearly every event changes it, so that stepping from change to change
        ignores it.
    """

    title: str
    processes: Int64
    keys: Keys
    series: tuple[Series, ...]
    lifetimes: tuple[Lifetimes, ...]
    logs: LogTree | None
    is_background: bool

    @property
    def assigned(self) -> tuple[Series, ...]:
        """The variables, and the logs if there are any."""
        return (*self.series, self.logs.last) if self.logs else self.series

    @property
    def shown_keys(self) -> int:
        """How many keys are shown at once."""
        if self.logs:
            return 1
        columns_per_key = sum(series.is_keyed for series in self.series)
        return max(2, 10 // max(columns_per_key, 1))

"""A parsed mapping: how the columns of a JSON Lines, CSV or text log become those of a trace.

``tracekit explain mapping`` describes the language (docs/reference/mapping.md).
"""

from __future__ import annotations

import datetime
import re
from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, field, replace
from pathlib import Path
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.base.line_options import OPTION
from tracekit.inputs.parse.numbers import Notation
from tracekit.inputs.read.language.message_templates import MEANING, Template
from tracekit.inputs.read.language.patterns import Pattern
from tracekit.trace.run import Run
lazy from tracekit.inputs.read.language.line import Line

LIBRARY = Path(__file__).parents[1] / "mappings" / "library"
UNSAVED = Path("the guess")
"""What messages call a mapping that ``--from infer`` drafted."""
SERVER = "@server"
"""The column with the server that wrote a line."""
TIME_SOURCE = "time_source"
"""The field that names the machine whose clock gave a line's time."""
MARK = "@mark"
"""The column with the verb that [servers.marks] gives a line."""
RETRY = "still-not-serving"
"""The mark that means ``not-serving``, unless the server last said that it serves.

A Sentinel aborts a failover if no replica fits, but also if the master has come back."""
RECOVERY = "serving-again"
"""The mark that means ``serving``, unless the server last said that it serves.

A Patroni replica keeps saying that it follows a dead leader, until the leader's lease expires."""


@immutable_value
class Source:
    """Where one column of the trace comes from. The page on mappings explains each option.

    Attributes
    ----------
    line, text: the line of the mapping, for errors.
    columns: columns of the log, or strings with columns in braces. The first with a value in a row
        is used. If there are none, `constant` is.
    members: columns whose values form a list, as an alternative to `columns`.
    bits: the first and the last bit to keep.
    unit: of times. If it is empty, they are in ns.
    nil: whether a row without a value means nil, if the mapping says so.
    only: the rows that the source's whole table applies to, by their values. If it is empty, all
        rows.
    """

    target: str
    line: int
    text: str
    columns: tuple[str, ...] = ()
    members: tuple[str, ...] = ()
    constant: Any = None
    pattern: Pattern | None = None
    base: int | None = None
    bits: tuple[int, int] | None = None
    values: Mapping[str, Any] | None = None
    default: Any = None
    keep: bool = False
    when: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    unless: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    each: bool = False
    absent: Any = None
    carry: bool = False
    unit: str = ""
    optional: bool = False
    nil: bool | None = None
    per: str = field(default="", kw_only=True)
    only: Mapping[str, tuple[str, ...]] = field(default_factory=dict, kw_only=True)

    @property
    def paths(self) -> Iterator[str]:
        """Every column of the log that this source reads."""
        for column in (*self.columns, *self.members):
            yield from braces(column)[1::2] or [column]
        yield from self.when
        yield from self.unless
        yield from self.only


@immutable_value
class OtherReading:
    """An `unsure` or `unread` line that names another reading of a target.

    sources: what the target would come from. Without any, the reading cannot be tried.
    only_violations: whether it is tried only to see if a violation remains.
    """

    sort: str
    target: str
    reading: str
    evidence: str
    sources: tuple[Source, ...] = ()
    only_violations: bool = field(default=False, kw_only=True)

    @property
    def only(self) -> Mapping[str, tuple[str, ...]]:
        """The rows of the table that the reading belongs to."""
        return self.sources[0].only if self.sources else {}

    @property
    def key(self) -> str:
        """The key of the line in the mapping."""
        if "." in self.target:
            return f'{self.sort}."{self.target}"'
        return f"{self.sort}.{self.target}"


@immutable_value
class Suspicion:
    """An entry of `suspect`: why a violation is in doubt if its witness has all of some labels.

    field: only the checks that read it are concerned.
    """

    labels: tuple[str, ...]
    field: str
    because: str

    def as_table(self) -> dict[str, Any]:
        """Returns the entry as a mapping has it."""
        return {"labels": list(self.labels), "field": self.field, "because": self.because}


@immutable_value
class Rival:
    """An [[otherwise]] table: a mapping that reads the same lines as another subject."""

    reading: str
    evidence: str
    mapping: MappingFile


def braces(text: str) -> list[str]:
    """Splits ``"{a}/x"`` into alternating literals and column names: ``["", "a", "/x"]``."""
    return re.split(r"\{([^{}]+)\}", text)


@immutable_value
class Filter:
    """Selects rows to keep or to ignore, by a pattern in their line or by the value of a column.

    wanted: the values, as strings. ``*`` matches any.
    """

    keep: bool
    expression: Pattern | None = None
    column: str = ""
    wanted: tuple[str, ...] = ()


@immutable_value
class Layout:
    """How the log is written.

    Attributes
    ----------
    kind: ``jsonl``, ``csv``, ``text`` or ``spans``.
    pattern: matches a line of text. Its named groups are the columns.
    ignore_rest: selects the lines to ignore among those that `pattern` does not match.
    delimiter: for CSV. If it is empty, the reader infers it.
    columns: the names for a CSV file without a header.
    absent: the strings that mean "no value" in CSV and text.
    encoding: if it is empty, the file is UTF-8 or has a byte-order mark.
    templates: by the column to which they apply.
    keeps_escapes: whether escape codes stay in the lines, because a pattern refers to them.
    pattern_text: `pattern` as a person wrote it. A draft's is too loose for a second match to mean
        anything.
    notation: how times and durations are written, if the mapping says so.
    logs_calls_first: whether each call has a line before it is made, so that half a last record
        hides nothing.
    is_joined: whether ``--join`` says that all tests in the log are one run.
    by_cells: the lines whose templates have matched cells in some log of the run.
    file_names: by the name of a file, its ``@file``, if another file of the run has the same
        `stem`.
    corrections: the lines with which the user has amended a draft; see `Corrections`.
    """

    kind: str
    pattern: Pattern | None = None
    ignore_rest: Pattern | None = None
    delimiter: str = ""
    columns: tuple[str, ...] = ()
    absent: frozenset[str] = frozenset()
    filters: tuple[Filter, ...] = ()
    encoding: str = ""
    templates: Mapping[str, tuple[Template, ...]] = field(default_factory=dict)
    keeps_escapes: bool = False
    pattern_text: str = ""
    notation: Notation | None = None
    logs_calls_first: bool = False
    file_names: Mapping[str, str] = field(default_factory=dict)
    is_joined: bool = field(default=False, kw_only=True)
    by_cells: frozenset[str] = field(default=frozenset(), kw_only=True)
    corrections: tuple[str, ...] = field(default=(), kw_only=True)

    @property
    def slots(self) -> set[str]:
        """The columns that the templates create."""
        return {
            name
            for some in self.templates.values()
            for one in some
            for name in (MEANING, *one.expression.groups)
        }


@immutable_value
class ServerRules:
    """The table [servers], which makes a mapping find out which server wrote each line.

    Attributes
    ----------
    own: selects more lines that the server wrote itself. Their times show where another log begins.
    name: the sources of the server's name, in the rows that have one.
    once: by meaning, a column. One server writes no two such lines with the same value in it.
    group: the sources of the Raft group, if a server's name is unique only within it.
    marks: the lines in which a server says how it is, each with its verb.
    reading: who gets the lines whose server is in doubt (`tracekit.inputs.read.authors`).
    """

    own: Pattern | None
    name: tuple[Source, ...]
    once: Mapping[str, str]
    group: tuple[Source, ...] = ()
    marks: tuple[Template, ...] = ()
    reading: int = 0


@immutable_value
class MappingFile:
    """A parsed and validated mapping.

    Attributes
    ----------
    events: the sources of each [event] table. If a target has several, the first with a value in a
        row is used.
    operation: the sources of [operation], or none if there is no such table.
    one_recorder: whether line order is event order, even if the lines have times.
    drafted: whether tracekit drafted the mapping, and nobody has confirmed it.
    harmless: the shapes of lines that do not matter if they are not understood.
    date, zone: the day of the first line and the UTC offset in ns, for times that lack them.
    date_order: that of dates such as 05/03/2026. It overrules that of a `unit`.
    in_order: whether the lines are in time order. sequential: whether a process makes one call at a
        time. Both are None unless the mapping says.
    unwrap: whether the mapping is for the lines without their wrapper, such as Docker's. If None,
        both are tried.
    rivals: other subjects that the log may be about.
    tests: whether a test runner's headers separate the tests. subtests: whether weaker signs do
        too, on trial.
    lines: what the lines of the log mean. Such a mapping has no `events` and no `operation`.
    label: the column that names the kinds of rows in a drafted table. Their events keep it.
    text: the TOML that it was parsed from.
    """

    _: KW_ONLY
    path: Path
    layout: Layout
    events: tuple[tuple[Source, ...], ...]
    operation: tuple[Source, ...]
    run: Run
    processes: tuple[str, ...]
    one_recorder: bool = False
    drafted: bool = False
    harmless: tuple[str, ...] = field(default=(), kw_only=True)
    other_readings: tuple[OtherReading, ...] = ()
    date: datetime.date | None = None
    zone: int | None = None
    date_order: str | None = None
    in_order: bool | None = None
    sequential: bool | None = None
    unwrap: bool | None = None
    servers: ServerRules | None = field(default=None, kw_only=True)
    rivals: tuple[Rival, ...] = field(default=(), kw_only=True)
    tests: bool = field(default=False, kw_only=True)
    subtests: bool = field(default=False, kw_only=True)
    lines: tuple[Line, ...] = field(default=(), kw_only=True)
    label: str = ""
    suspicions: tuple[Suspicion, ...] = ()
    text: str = field(default="", compare=False, repr=False)

    @property
    def name(self) -> str:
        """What messages call the mapping.

        One that ships with tracekit has the name of its format.
        """
        return self.path.stem if self.path.parent == LIBRARY else self.path.name

    @property
    def title(self) -> str:
        """What advice calls the mapping."""
        return title_of(self.path)

    @property
    def sources(self) -> tuple[Source, ...]:
        """The sources of all tables."""
        return tuple(source for table in (*self.events, self.operation) for source in table)

    def with_layout(self, **changes: Any) -> MappingFile:
        """Returns the mapping with some fields of its layout replaced."""
        return replace(self, layout=replace(self.layout, **changes))

    @property
    def selects_rows(self) -> bool:
        """Whether a table applies only to some rows."""
        return any(source.only for source in self.sources)


def title_of(path: Path) -> str:
    """Returns what advice calls the mapping in a file."""
    if path == Path(OPTION):
        return "a mapping with these [lines]"
    return "the mapping that --accept saves" if path == UNSAVED else path.name


def at(path: Path, line: int, text: str) -> str:
    """Formats the location of an error."""
    return f"{path}, line {line}:  {text}" if line else str(path)

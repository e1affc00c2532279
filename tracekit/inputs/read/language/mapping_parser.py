"""Parses a mapping.

A mapping is a TOML file that says how the columns of a JSON Lines, CSV or text log become those of
a trace.

``tracekit explain mapping`` describes the language (docs/reference/mapping.md).
"""

from __future__ import annotations

import codecs
import datetime
import json
import re
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, fields, replace
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tracekit.base.immutable import immutable_value
from tracekit.base.line_options import OPTION
from tracekit.base.nesting import NestingError, parse_shallow
from tracekit.base.spelling import near_miss
from tracekit.errors import TracekitError, nearest
from tracekit.inputs.parse.numbers import DECIMAL_COMMA, DECIMAL_POINT, Notation
from tracekit.inputs.parse.times.dates import UNITS, parse_zone
from tracekit.inputs.read.language.message_templates import MEANING, Template, compile_template
from tracekit.inputs.read.language.patterns import Pattern, compile_pattern, mentions_escape
from tracekit.trace.run import DEFAULTS, Run
from tracekit.trace.schema import FIELD, REQUIRED
from tracekit.trace.subjects import CORE_SUBJECTS, about_subjects
from tracekit.vocabulary.span import SPAN_ID

if TYPE_CHECKING:
    from tracekit.inputs.read.language.line import Line

TOP = ("absent", "csv", "date", "decimal", "drafted", "encoding", "event", "ignore", "in_order", "lines",
       "one_recorder", "only", "operation", "otherwise", "patterns", "recognise", "run", "sequential", "servers",
       "spans", "templates", "tests", "text", "unwrap", "zone")  # fmt: skip
WITH_LINES = (
    "date",
    "drafted",
    "encoding",
    "in_order",
    "lines",
    "one_recorder",
    "run",
    "sequential",
    "unwrap",
    "zone",
)
"""The keys that a mapping with [lines] can have."""
MEANINGS = ("event", "one_recorder", "operation", "otherwise", "patterns", "run", "templates")
"""The keys that say what lines mean. An [[otherwise]] table has its own, and shares the others."""
LIBRARY = Path(__file__).parents[1] / "mappings" / "library"
UNSAVED = Path("the draft")
"""What messages call a mapping that ``--from infer`` drafted."""
SPAN_OPERATION = {
    "process": "span.session",
    "start": "span.start",
    "end": "span.end",
    SPAN_ID: {"join": ["span.trace", "span.id"], "optional": True},
    "outcome": {"column": "span.status", "optional": True},
}
"""The defaults of [operation] for spans. An error does not prove that nothing happened, so its
outcome is unknown."""
ONE_CLIENT = (
    'Is each file one client with one call at a time? If so, write process = "@file". '
    "If not, give a `duration`."
)
OPTIONS = (
    "absent", "base", "bits", "carry", "column", "constant", "default", "each", "join", "keep", "list", "nil",
    "optional", "pattern", "per", "unit", "unless", "values", "when",
)  # fmt: skip
PER = (("message", "channel"), ("message", "sender"), ("snapshot.id", "channel"))
NOTATIONS = {".": DECIMAL_POINT, ",": DECIMAL_COMMA}
ORIGINS = ("column", "constant", "join", "list")
TABLE_KEYS = {
    "text": ("pattern", "ignore"),
    "csv": ("delimiter", "columns"),
    "run": (*(entry.name for entry in fields(Run) if entry.name != "other"), "processes"),
}
RESERVED = ("source", "line", "txn")
"""The columns that a mapping cannot fill, because the reader fills them or such a log cannot
express them."""
OPERATION = (
    "process",
    "f",
    "key",
    "argument",
    "answer",
    "outcome",
    "start",
    "end",
    "duration",
    "transaction",
)
"""The keys that [operation] has in addition to the columns of a trace."""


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
    keep_colours: whether ANSI color codes stay in the lines, because a pattern refers to them.
    pattern_text: `pattern` as a person wrote it. A draft's is too loose for a second match to mean
        anything.
    notation: how times and durations are written, if the mapping says so.
    logs_calls_first: whether each call has a line before it is made, so that half a last record
        hides nothing.
    file_names: by the name of a file, its ``@file``, if another file of the run has the same
        `stem`.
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
    keep_colours: bool = False
    pattern_text: str = ""
    notation: Notation | None = None
    logs_calls_first: bool = False
    file_names: Mapping[str, str] = field(default_factory=dict)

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
    reading: who gets the lines whose server is in doubt (`tracekit.inputs.read.authors`).
    """

    own: Pattern | None
    name: tuple[Source, ...]
    once: Mapping[str, str]
    group: tuple[Source, ...] = ()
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
    in_order: whether the lines are in time order. sequential: whether a process makes one call at a
        time. Both are None unless the mapping says.
    unwrap: whether the mapping is for the lines without their wrapper, such as Docker's. If None,
        both are tried.
    rivals: other subjects that the log may be about.
    tests: whether a test runner's headers separate the tests. subtests: whether weaker signs do
        too, on trial.
    lines: what the lines of the log mean. Such a mapping has no `events` and no `operation`.
    """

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
    in_order: bool | None = None
    sequential: bool | None = None
    unwrap: bool | None = None
    servers: ServerRules | None = field(default=None, kw_only=True)
    rivals: tuple[Rival, ...] = field(default=(), kw_only=True)
    tests: bool = field(default=False, kw_only=True)
    subtests: bool = field(default=False, kw_only=True)
    lines: tuple[Line, ...] = field(default=(), kw_only=True)

    @property
    def name(self) -> str:
        """What messages call the mapping.

        One that ships with tracekit has the name of its format.
        """
        return self.path.stem if self.path.parent == LIBRARY else self.path.name

    @property
    def title(self) -> str:
        """What advice calls the mapping."""
        return _title(self.path)

    @property
    def sources(self) -> tuple[Source, ...]:
        """The sources of all tables."""
        return tuple(source for table in (*self.events, self.operation) for source in table)

    @property
    def selects_rows(self) -> bool:
        """Whether a table applies only to some rows."""
        return any(source.only for source in self.sources)


def load_mapping(path: Path) -> MappingFile:
    """Reads a mapping.

    Raises
    ------
    TracekitError: TK101 if the file cannot be read, TK203 for an unusable pattern, TK204 for any
        other mistake.
    """
    try:
        text = path.read_text("utf-8-sig")
    except OSError as error:
        raise TracekitError(
            "TK101", "cannot read the mapping", at=str(path), found=str(error.strerror)
        ) from None
    except UnicodeDecodeError as error:
        raise TracekitError(
            "TK204", "the mapping is not valid TOML", at=str(path), found=str(error)
        ) from None
    return parse_mapping(text, path)


def parse_mapping(text: str, path: Path) -> MappingFile:
    """Parses a mapping's text.

    `path` is used in errors. Raises TracekitError like `load_mapping`.
    """
    try:
        as_json = json.dumps(parse_shallow(tomllib.loads, text), default=str)
    except NestingError as error:
        raise TracekitError(
            "TK204", "the mapping is nested too deeply", at=str(path), found=str(error)
        ) from None
    except ValueError as error:
        raise TracekitError(
            "TK204", "the mapping is not valid TOML", at=str(path), found=str(error)
        ) from None
    return _Parser(path, text.splitlines()).mapping(json.loads(as_json))


def mapping_of_lines(texts: Sequence[str]) -> MappingFile:
    """Returns the mapping that some values of ``--line`` stand for. Raises TracekitError TK211."""
    return MappingFile(
        Path(OPTION),
        Layout("text"),
        (),
        (),
        Run(),
        (),
        lines=_parse_lines(dict.fromkeys(texts, "")),
    )


def _parse_lines(places: Mapping[str, str]) -> tuple[Line, ...]:
    from tracekit.inputs.read.language.description import Description
    from tracekit.inputs.read.language.line import parse_line

    lines = tuple(parse_line(text, place) for text, place in places.items())
    Description(lines).validate()
    return lines


def _title(path: Path) -> str:
    if path == Path(OPTION):
        return "a mapping with these [lines]"
    return "the draft (`tracekit convert --infer` saves it)" if path == UNSAVED else path.name


def at(path: Path, line: int, text: str) -> str:
    """Formats the location of an error."""
    return f"{path}, line {line}:  {text}" if line else str(path)


class _Parser:
    """Turns the tables of one file into a mapping, and reports each mistake with its line."""

    def __init__(self, path: Path, lines: list[str]) -> None:
        self.path = path
        self.lines = lines
        self.keep_colours = False

    def pattern(self, text: str, at: str, *, unnamed: bool = False) -> Pattern:
        self.keep_colours |= mentions_escape(text)
        return compile_pattern(text, at, unnamed=unnamed)

    def place(self, key: str) -> tuple[int, str]:
        """Returns the number and the text of the line that defines a key.

        The number is 0 if it is not found.
        """
        name = f"[\"']?{re.escape(key)}[\"']?"
        for number, line in enumerate(self.lines, 1):
            if key in line and re.match(rf"\s*{name}\s*=|\s*\[+\s*{name}\s*\]", line):
                return number, line.strip()
        return 0, ""

    def at(self, key: str) -> str:
        return at(self.path, *self.place(key))

    def invalid(self, key: str, found: Any, want: str) -> TracekitError:
        return TracekitError(
            "TK204",
            f"invalid value for `{key}` in the mapping",
            at=self.at(key),
            found=repr(found)[:120],
            want=want,
        )

    def unknown(self, what: str, name: str, place: str, known: tuple[str, ...]) -> TracekitError:
        return TracekitError(
            "TK204",
            f"{what} `{name}`",
            at=place,
            want=", ".join(known),
            near=nearest(name, known, 1),
        )

    def mapping(self, raw: dict[str, Any]) -> MappingFile:
        harmless = tuple(_pop_harmless(raw))
        for key in raw:
            if key not in TOP:
                raise self.unknown("mappings have no key", key, self.at(key), TOP)
        described = self.table_of_lines(raw)
        event_tables, run, operation = self.main_tables(raw)
        self.check_spelling(raw)

        # Open questions may be in any table. The run collects them.
        other_readings = list[OtherReading]()
        sorts = ("unsure", "unread")
        tables = [*event_tables, operation, described]
        run = run | {sort: self.questions(sort, tables, other_readings) for sort in sorts}
        if misspelled := self.misspelled(operation):
            run |= {sort: [*run[sort], *misspelled] for sort in sorts}

        processes = self.texts("processes", run.pop("processes", []))
        layout = self.layout(raw)
        events = tuple(map(self.sources, event_tables))
        calls = self.sources(operation)
        layout = replace(layout, logs_calls_first=not calls and all(map(_has_invocations, events)))

        declared = Run.from_json(json.dumps(run), f"{self.path}, [run]")
        declared = replace(declared, unsure=tuple(run["unsure"]))
        is_draft = bool(self.flag("drafted", raw))
        # The drafts of earlier releases did not claim the defaults.
        if is_draft and declared.claims and DEFAULTS not in declared.claims:
            declared = replace(declared, claims=(*declared.claims, DEFAULTS))

        return MappingFile(
            self.path,
            replace(layout, keep_colours=self.keep_colours),
            events,
            calls,
            declared,
            processes,
            bool(self.flag("one_recorder", raw)),
            drafted=is_draft,
            other_readings=tuple(other_readings),
            date=self.date(raw.get("date")),
            zone=self.zone(raw.get("zone")),
            in_order=self.flag("in_order", raw),
            sequential=self.flag("sequential", raw),
            harmless=harmless,
            unwrap=self.flag("unwrap", raw),
            servers=self.servers(raw, layout),
            rivals=tuple(self.rivals(raw)),
            tests=bool(self.flag("tests", raw)),
            lines=self.meanings(described) if "lines" in raw else (),
        )

    def main_tables(
        self, raw: dict[str, Any]
    ) -> tuple[list[dict[str, Any]], dict[str, Any], dict[str, Any]]:
        """Validates and returns the [event] tables, [run] and [operation]. Any may be empty."""
        needs_event = "operation" not in raw and "lines" not in raw
        events = raw.get("event", {} if needs_event else [])
        if not isinstance(events, list):
            events = [events]
        run = raw.get("run", {})
        operation = raw.get("operation")

        named = [("event", table) for table in events]
        for name, table in [*named, ("run", run), ("operation", operation or {})]:
            if not isinstance(table, dict):
                raise self.invalid(name, table, f"a [{name}] table")
        for table in events:
            self.require(table, "event", *REQUIRED)
        if operation is None:
            return events, run, {}

        if "spans" in raw:
            operation = SPAN_OPERATION | operation
        self.require(operation, "operation", "f")
        if "end" not in operation and not {"start", "duration"} <= operation.keys():
            raise self.invalid("operation", sorted(operation), "end, or start and duration")
        if not {"process", "start", "duration", "transaction"} & operation.keys():
            operation.setdefault("unsure", {"process": ONE_CLIENT})
        operation.setdefault("process", "@file")
        return events, run, operation

    def table_of_lines(self, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Returns [lines], or an empty table.

        It replaces the other ways of saying what a line means.
        """
        table = raw.get("lines", {})
        if not isinstance(table, dict):
            raise self.invalid(
                "lines",
                table,
                '[lines] with entries such as "{process} leads term {term}" = "leader"',
            )
        for key in raw if "lines" in raw else ():
            if key not in WITH_LINES:
                summary = f"a mapping with [lines] cannot have `{key}`"
                raise TracekitError("TK204", summary, at=self.at(key), want=", ".join(WITH_LINES))
        return table

    def meanings(self, table: Mapping[str, Any]) -> tuple[Line, ...]:
        """Parses the entries of [lines]. One with an empty meaning is still to be filled in."""
        places = {}
        for template, meaning in table.items():
            if not isinstance(meaning, str):
                raise self.invalid(template, meaning, 'a verb in quotes, such as "leader"')
            if meaning:
                if self.place(template)[0]:
                    place = self.at(template)
                else:
                    place = f"{self.path}:  {template!r}"
                places[f"{template} => {meaning}"] = place
        if not places:
            advice = (
                "write a verb for each template that matters; tracekit explain lines lists them"
            )
            raise TracekitError(
                "TK211", "no entry of [lines] has a meaning", at=self.at("lines"), help=advice
            )
        return _parse_lines(places)

    def rivals(self, raw: Mapping[str, Any]) -> Iterator[Rival]:
        """Parses the [[otherwise]] tables."""
        tables = raw.get("otherwise", [])
        shared = {key: value for key, value in raw.items() if key not in MEANINGS}
        for table in tables if isinstance(tables, list) else [None]:
            if not isinstance(table, dict) or not {"if", "because"} <= table.keys():
                raise self.invalid(
                    "otherwise", tables, '[[otherwise]] with if = "..." and because = "..."'
                )
            reading = str(table.pop("if"))
            evidence = str(table.pop("because"))
            yield Rival(reading, evidence, self.mapping(shared | table))

    def servers(self, raw: Mapping[str, Any], layout: Layout) -> ServerRules | None:
        table = raw.get("servers")
        if table is None:
            return None
        if not isinstance(table, dict) or table.keys() - {"own", "name", "once", "group"}:
            raise self.invalid("servers", table, "a table with own, name, once or group")
        if layout.kind != "text" or not layout.templates:
            raise self.invalid(
                "servers", table, "a mapping with [text], and with [templates] or [patterns]"
            )

        once = {
            meaning: columns[0]
            for meaning, columns in self.condition("once", table.get("once", {})).items()
            if columns
        }
        name, group = (
            self.sources({"name": table[key]} if key in table else {}) for key in ("name", "group")
        )
        own = self.pattern(str(table["own"]), self.at("own")) if "own" in table else None
        return ServerRules(own, name, once, group)

    def flag(self, key: str, table: Mapping[str, Any]) -> bool | None:
        value = table.get(key)
        if not isinstance(value, bool | None):
            raise self.invalid(key, value, "true or false")
        return value

    def date(self, value: Any) -> datetime.date | None:
        if value is None:
            return None
        with suppress(ValueError, TypeError):
            if 1900 <= (day := datetime.date.fromisoformat(value)).year <= 2100:
                return day
        raise self.invalid("date", value, 'a day, such as "2026-03-01"')

    def zone(self, value: Any) -> int | None:
        offset = None if value is None else parse_zone(str(value))
        if offset is None and value is not None:
            raise self.invalid("zone", value, 'an offset from UTC, such as "+01:00"')
        return offset

    def check_spelling(self, raw: Mapping[str, Any]) -> None:
        """Refuses near misses in the tables that tolerate keys of the user's own."""
        for name, known in TABLE_KEYS.items():
            table = raw[name] if isinstance(raw.get(name), dict) else {}
            for key in table:
                if key not in known and (meant := near_miss(key, known)) and meant not in table:
                    raise self.unknown(f"[{name}] has no key", key, self.at(key), known)

    def misspelled(self, operation: Mapping[str, Any]) -> list[str]:
        """Asks about each user column that is named almost like a missing part of an operation."""
        missing = [
            part
            for part in OPERATION
            if part not in operation or (part, operation[part]) == ("process", "@file")
        ]
        return [
            f"{self.at(key)}: operations have no field `{key}`. "
            f"Write `{meant}`, or choose a less similar name."
            for key in operation
            if key not in (*OPERATION, *FIELD)
            and (meant := near_miss(key, missing) or _almost_key(key, missing))
        ]

    def questions(
        self, sort: str, tables: list[dict[str, Any]], others: list[OtherReading]
    ) -> list[str]:
        """Removes a draft's open questions from its tables, and returns them with their locations.

        others: receives the entries that name another reading in place of asking.
        """
        questions: list[str] = []
        for table in tables:
            entries = table.pop(sort, {})
            if not isinstance(entries, dict):
                raise self.invalid(sort, entries, f'{sort}.key = "a question"')
            for target, entry in entries.items():
                readings = entry if isinstance(entry, list) else [entry]
                if all(isinstance(reading, dict) and "if" in reading for reading in readings):
                    others += [
                        self.other_reading(sort, target, reading, table) for reading in readings
                    ]
                else:
                    questions.append(
                        _about_table(f"{_title(self.path)} ({sort}.{target}): {entry}", table)
                    )
        return questions

    def other_reading(
        self, sort: str, target: str, entry: Mapping[str, Any], table: Mapping[str, Any]
    ) -> OtherReading:
        if entry.keys() - {"then", "only_violations"} != {"if", "because"}:
            raise self.invalid(
                f"{sort}.{target}", entry, '{ if = "...", because = "...", then = SOURCE }'
            )
        only = {"only": table["only"]} if _selects_rows(table) else {}
        sources = self.sources({**only, target: entry["then"]}) if "then" in entry else ()
        only_violations = bool(self.flag("only_violations", entry))
        return OtherReading(
            sort,
            target,
            str(entry["if"]),
            str(entry["because"]),
            sources,
            only_violations=only_violations,
        )

    def require(self, table: dict[str, Any], name: str, *required: str) -> None:
        for target in required:
            if target not in table:
                raise TracekitError(
                    "TK204",
                    f"the mapping does not say where `{target}` comes from",
                    at=str(self.path),
                    want=f'under [{name}]:  {target} = "the log\'s column"',
                    help=(
                        "tracekit explain mapping has examples; convert LOG --infer drafts a "
                        "mapping"
                    ),
                )

    def texts(self, key: str, value: Any) -> tuple[str, ...]:
        entries = value if isinstance(value, list) else [value]
        if not all(isinstance(entry, str) for entry in entries):
            raise self.invalid(key, value, "a string or a list of strings")
        return tuple(entries)

    def layout(self, raw: Mapping[str, Any]) -> Layout:
        encoding = raw.get("encoding", "")
        try:
            codecs.lookup(encoding or "utf-8")
        except (LookupError, TypeError, ValueError):
            raise self.invalid(
                "encoding", encoding, "the name of an encoding, such as latin-1, utf-16 or cp1252"
            ) from None

        mark = raw.get("decimal", "")
        if mark not in ("", *NOTATIONS):
            raise self.invalid("decimal", mark, 'the decimal mark, "." or ","')
        shared: dict[str, Any] = {
            "absent": frozenset(self.texts("absent", raw.get("absent", []))),
            "encoding": encoding,
            "filters": (*self.filters("only", raw), *self.filters("ignore", raw)),
            "templates": self.templates(raw),
            "notation": NOTATIONS.get(mark),
        }
        if "lines" in raw:
            return Layout("text", **shared)
        if "spans" in raw:
            if raw["spans"] != {} or any(kept.expression for kept in shared["filters"]):
                raise self.invalid(
                    "spans",
                    raw["spans"],
                    "an empty table; to select spans, put `only` or `ignore` above it",
                )
            return Layout("spans", **shared)

        text = raw.get("text")
        csv = raw.get("csv")
        if text is not None:
            if not isinstance(text, dict) or not isinstance(text.get("pattern"), str):
                raise self.invalid("text", text, "[text] with a pattern")
            pattern = self.pattern(text["pattern"], self.at("pattern"))
            if not pattern.groups:
                raise self.invalid(
                    "pattern",
                    text["pattern"],
                    "named groups such as (?<name>...), which become the columns",
                )
            ignore = text.get("ignore")
            if not isinstance(ignore, str | None):
                raise self.invalid("ignore", ignore, "a regular expression")
            rest = None if ignore is None else self.pattern(ignore, self.at("ignore"))
            written = "" if raw.get("drafted") else text["pattern"]
            return Layout("text", pattern=pattern, ignore_rest=rest, pattern_text=written, **shared)
        if csv is None:
            return Layout("jsonl", **shared)

        delimiter = csv.get("delimiter", "") if isinstance(csv, dict) else None
        if not isinstance(delimiter, str) or len(delimiter) > 1 or delimiter in ("\r", "\n", '"'):
            raise self.invalid(
                "csv",
                csv,
                "a [csv] table, optionally with a one-character `delimiter` and a list of "
                "`columns`",
            )

        return Layout(
            "csv",
            delimiter=delimiter,
            columns=self.texts("columns", csv.get("columns", [])),
            **shared,
        )

    def templates(self, raw: Mapping[str, Any]) -> dict[str, tuple[Template, ...]]:
        """Parses [templates] and [patterns], which are templates written as regular expressions."""
        by_column: dict[str, tuple[Template, ...]] = {}
        for key, example, compile_one in (
            ("templates", '"won term {term}"', compile_template),
            (
                "patterns",
                r"'won term (?<term>\d+)'",
                lambda text, means, at: Template(text, means, self.pattern(text, at)),
            ),
        ):
            columns = raw.get(key, {})
            tables = columns.values() if isinstance(columns, dict) else [None]
            if not all(
                isinstance(table, dict) and set(map(type, table.values())) <= {str}
                for table in tables
            ):
                raise self.invalid(
                    key, columns, f'[{key}.COLUMN] with lines such as {example} = "leader"'
                )
            for column, table in columns.items():
                some = (
                    compile_one(text, meaning, self.at(text)) for text, meaning in table.items()
                )
                by_column[column] = (*by_column.get(column, ()), *some)
        return by_column

    def words(self, key: str, value: Any) -> tuple[str, ...]:
        """Returns column values as strings, so that 404 matches "404"."""
        entries = value if isinstance(value, list) else [value]
        return self.texts(
            key, [json.dumps(word) if isinstance(word, int) else word for word in entries]
        )

    def condition(self, target: str, value: Any) -> dict[str, tuple[str, ...]]:
        if not isinstance(value, dict):
            raise self.invalid(
                target, value, 'columns with their values, such as { status = ["404"] }'
            )
        return {name: self.words(target, wanted) for name, wanted in value.items()}

    def filters(self, key: str, raw: Mapping[str, Any]) -> Iterator[Filter]:
        """Parses `only` or `ignore`: a pattern for whole lines, or columns with values.

        `ignore` may list several.
        """
        entries = raw.get(key, {})
        for entry in entries if isinstance(entries, list) and key == "ignore" else [entries]:
            if isinstance(entry, str):
                yield Filter(key == "only", expression=self.pattern(entry, self.at(key)))
            elif isinstance(entry, dict):
                for column, wanted in entry.items():
                    yield Filter(key == "only", column=column, wanted=self.words(key, wanted))
            else:
                raise self.invalid(
                    key, entry, 'a regular expression, or { column = ["text", ...] }'
                )

    def sources(self, table: Mapping[str, Any]) -> tuple[Source, ...]:
        only = self.condition("only", table["only"]) if _selects_rows(table) else {}
        sources = tuple(
            self.source(target, choice)
            for target, value in table.items()
            if target != "only" or not only
            for choice in (value or [None] if isinstance(value, list) else [value])
        )
        # A log need not have any of the selected rows, nor their columns.
        if not only:
            return sources
        return tuple(replace(source, only=only, optional=True) for source in sources)

    def source(self, target: str, value: Any) -> Source:
        number, text = self.place(target)
        options = self.source_options(target, value)

        columns = self.texts(target, options.get("column", []))
        members = self.texts(target, options.get("list", []))
        joined = self.texts(target, options.get("join", []))
        if joined:
            columns = (":".join(f"{{{column}}}" for column in joined),)
        if not (columns or members or "constant" in options):
            raise self.invalid(target, options, "at least one column")

        values = options.get("values")
        when = options.get("when", {})
        unit = options.get("unit", "")
        if not isinstance(values, dict | None) or not isinstance(when, dict) or not _is_unit(unit):
            expected = (
                f"tables for `values` and `when`, and a `unit` that is {', '.join(UNITS)} or a "
                "format like %H:%M:%S"
            )
            raise self.invalid(target, options, expected)
        if "per" in options and (target, options["per"]) not in PER:
            expected = (
                'per = "channel" or "sender" for `message`, or per = "channel" for `snapshot.id`'
            )
            raise self.invalid(target, options, expected)

        pattern = options.get("pattern")
        if pattern is not None:
            pattern = self.pattern(str(pattern), at(self.path, number, text), unnamed=True)
        return Source(
            target,
            number,
            text,
            columns=columns,
            members=members,
            constant=options.get("constant"),
            pattern=pattern,
            base=self.number(target, options.get("base"), 2, 36),
            bits=self.bits(target, options.get("bits")),
            values=values,
            default=options.get("default"),
            keep=bool(options.get("keep")),
            when=self.condition(target, when),
            unless=self.condition(target, options.get("unless", {})),
            absent=options.get("absent"),
            each=bool(options.get("each")),
            carry=bool(options.get("carry")),
            unit=unit,
            optional=bool(options.get("optional")),
            nil=self.flag("nil", options),
            per=options.get("per", ""),
        )

    def source_options(self, target: str, value: Any) -> dict[str, Any]:
        """Returns a source as a table of known options, exactly one of which is its origin."""
        if target in RESERVED:
            raise self.invalid(target, value, "a trace column that can be mapped")
        if value is None:
            raise self.invalid(target, value, "at least one source")
        if isinstance(value, str):
            return {"column": value}
        if not isinstance(value, dict):
            raise self.invalid(target, value, 'the name of a column, or { column = "...", ... }')
        for option in value:
            if option not in OPTIONS:
                raise self.unknown(
                    "mapped columns have no option", option, self.at(target), OPTIONS
                )
        if sum(origin in value for origin in ORIGINS) != 1:
            raise self.invalid(target, value, f"one of {', '.join(ORIGINS)}")
        return value

    def number(self, target: str, value: Any, least: int, most: int) -> int | None:
        if value is not None and (type(value) is not int or not least <= value <= most):
            raise self.invalid(target, value, f"a number from {least} to {most}")
        return value

    def bits(self, target: str, value: Any) -> tuple[int, int] | None:
        if value is None:
            return None
        if not isinstance(value, list) or len(value) != 2:
            raise self.invalid(target, value, "bits = [first, last], where 0 is the lowest bit")
        first, last = (self.number(target, bit, 0, 127) or 0 for bit in value)
        return first, last


def _selects_rows(table: Mapping[str, Any]) -> bool:
    """Whether a table's `only` is a condition, and not the source of a column with that name."""
    only = table.get("only")
    return isinstance(only, dict) and bool(only) and only.keys().isdisjoint(ORIGINS)


def _about_table(question: str, table: Mapping[str, Any]) -> str:
    """A question about some of the rows concerns only the checks that read their fields."""
    if not _selects_rows(table):
        return question
    subjects = {
        target.partition(".")[0] for target in table if "." in target or target in CORE_SUBJECTS
    }
    return about_subjects(question, subjects)


def _almost_key(name: str, missing: Sequence[str]) -> str | None:
    """Finds a slip in the word `key`, which is too short for `near_miss`."""
    if "key" in missing and len(name) <= 4 and get_close_matches(name.lower(), ["key"], 1, 0.65):
        return "key"
    return None


def _has_invocations(sources: Sequence[Source]) -> bool:
    """Whether an [event] table reads calls whose lines say `invoke` and `ok` themselves."""
    has_own_kinds = all(
        source.columns and source.values is None for source in sources if source.target == "kind"
    )
    return has_own_kinds and any(source.target == "f" for source in sources)


def _pop_harmless(value: Any) -> Iterator[str]:
    """Removes the lines ``harmless.'shape' = true`` and yields their shapes.

    They may be in any table.
    """
    if isinstance(value, dict):
        shapes = value.get("harmless")
        if isinstance(shapes, dict) and all(isinstance(flag, bool) for flag in shapes.values()):
            yield from (shape for shape, flag in value.pop("harmless").items() if flag)
        for inner in value.values():
            yield from _pop_harmless(inner)
    elif isinstance(value, list):
        for inner in value:
            yield from _pop_harmless(inner)


def _is_unit(unit: Any) -> bool:
    return isinstance(unit, str) and (not unit or unit in UNITS or "%" in unit)

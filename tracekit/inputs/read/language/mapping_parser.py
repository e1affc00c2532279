"""Parses and validates a mapping file."""

import datetime
import json
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, replace
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tracekit.base.line_options import OPTION
from tracekit.base.nesting import NestingError, parse_shallow
from tracekit.base.spelling import near_miss
from tracekit.base.statements import worded
from tracekit.errors import TracekitError
from tracekit.inputs.parse.times.dates import parse_zone
from tracekit.inputs.parse.times.looks import DATE_ORDERS
from tracekit.inputs.read.language.layout_parser import parse_layout
from tracekit.inputs.read.language.mapping import (
    MARK,
    RECOVERY,
    RETRY,
    UNSAVED,
    Layout,
    MappingFile,
    OtherReading,
    Rival,
    ServerRules,
    Source,
    Suspicion,
    title_of,
)
from tracekit.inputs.read.language.mapping_text import MappingText
from tracekit.inputs.read.language.message_templates import Template
from tracekit.inputs.read.language.source_parser import parse_sources, selects_rows
from tracekit.trace.origins.subjects import CALLS, CORE_SUBJECTS, NEEDLESS_FOR
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.provenance.stored_sentences import without_edits
from tracekit.trace.run import DEFAULTS, IN_TURN, Run, about_subjects
from tracekit.trace.schema import FIELD, REQUIRED
from tracekit.vocabulary.span import SPAN_ID

if TYPE_CHECKING:
    from tracekit.inputs.read.language.line import Line

TOP = ("absent", "corrections", "csv", "date", "date_order", "decimal", "drafted", "encoding", "event",
       "ignore", "in_order", "label", "lines", "one_recorder", "only", "operation", "otherwise", "patterns",
       "recognise", "run", "sequential", "servers", "spans", "suspect", "templates", "tests", "text",
       "unwrap", "zone")  # fmt: skip
WITH_LINES = (
    "date",
    "date_order",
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
NO_SLIPS = ("other", "sources")
"""The fields of `Run` that a key of the user's own, such as `source`, may resemble."""
TABLE_KEYS = {
    "text": ("pattern", "ignore"),
    "csv": ("delimiter", "columns"),
    "run": (*(entry.name for entry in fields(Run) if entry.name not in NO_SLIPS), "processes"),
}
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
    mapping = _parse_tables(MappingText(path, text.splitlines()), json.loads(as_json))
    return replace(mapping, text=text)


def mapping_of_lines(texts: Sequence[str]) -> MappingFile:
    """Returns the mapping that some values of ``--line`` stand for. Raises TracekitError TK211."""
    return MappingFile(
        path=Path(OPTION),
        layout=Layout("text"),
        events=(),
        operation=(),
        run=Run(),
        processes=(),
        lines=_parse_lines(dict.fromkeys(texts, "")),
    )


def _parse_lines(places: Mapping[str, str]) -> tuple[Line, ...]:
    from tracekit.inputs.read.language.description import Description
    from tracekit.inputs.read.language.line import parse_line, share_instants

    lines = share_instants([parse_line(text, place) for text, place in places.items()])
    Description(lines).validate()
    return lines


def _parse_tables(file: MappingText, raw: dict[str, Any]) -> MappingFile:
    harmless = tuple(_pop_harmless(raw))
    for key in raw:
        if key not in TOP:
            raise file.unknown("mappings have no key", key, file.at(key), TOP)
    described = _table_of_lines(file, raw)
    event_tables, run, operation = _main_tables(file, raw)
    _check_spelling(file, raw)

    # Open questions may be in any table. The run collects them.
    other_readings = list[OtherReading]()
    sorts = ("unsure", "unread")
    tables = [*event_tables, operation, described]
    run = run | {sort: _pop_questions(file, sort, tables, other_readings) for sort in sorts}
    if misspelled := _find_misspelled(file, operation):
        run |= {sort: [*run[sort], *misspelled] for sort in sorts}

    processes = file.texts("processes", run.pop("processes", []))
    layout = parse_layout(file, raw)
    events = tuple(parse_sources(file, table) for table in event_tables)
    calls = parse_sources(file, operation)
    layout = replace(layout, logs_calls_first=not calls and all(map(_has_invocations, events)))
    servers = _parse_servers(file, raw, layout)
    if servers and servers.marks:
        events = (*map(_without_marks, events), _sources_of_marks(file, events))
        calls = _without_marks(calls)

    declared = Run.from_json(json.dumps(run), f"{file.path}, [run]")
    declared = replace(declared, unsure=tuple(run["unsure"]), unread=tuple(run["unread"]))
    is_draft = bool(file.flag("drafted", raw))
    # The drafts of earlier releases did not claim the defaults.
    if is_draft and declared.claims and DEFAULTS not in declared.claims:
        declared = replace(declared, claims=(*declared.claims, DEFAULTS))

    return MappingFile(
        path=file.path,
        layout=replace(layout, keeps_escapes=file.keeps_escapes),
        events=events,
        operation=calls,
        run=declared,
        processes=processes,
        one_recorder=bool(file.flag("one_recorder", raw)),
        drafted=is_draft,
        other_readings=tuple(other_readings),
        date=_parse_date(file, raw.get("date")),
        zone=_parse_zone(file, raw.get("zone")),
        date_order=_parse_date_order(file, raw.get("date_order")),
        in_order=file.flag("in_order", raw),
        sequential=file.flag("sequential", raw),
        harmless=harmless,
        unwrap=file.flag("unwrap", raw),
        servers=servers,
        rivals=tuple(_parse_rivals(file, raw)),
        tests=bool(file.flag("tests", raw)),
        lines=_parse_meanings(file, described) if "lines" in raw else (),
        label=str(raw.get("label", "")),
        suspicions=tuple(_parse_suspicions(file, raw.get("suspect", []))),
    )


def _parse_suspicions(file: MappingText, entries: Any) -> Iterator[Suspicion]:
    for entry in entries if isinstance(entries, list) else [entries]:
        if not isinstance(entry, dict) or entry.keys() != {"labels", "field", "because"}:
            raise file.invalid("suspect", entry, "a list of tables with labels, field and because")
        labels = file.texts("suspect", entry["labels"])
        yield Suspicion(labels, str(entry["field"]), str(entry["because"]))


def _main_tables(
    file: MappingText, raw: dict[str, Any]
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
            raise file.invalid(name, table, f"a [{name}] table")
    for table in events:
        _require(file, table, "event", *REQUIRED)
    if operation is None:
        return events, run, {}

    if "spans" in raw:
        operation = SPAN_OPERATION | operation
    _require(file, operation, "operation", "f")
    if "end" not in operation and not {"start", "duration"} <= operation.keys():
        raise file.invalid("operation", sorted(operation), "end, or start and duration")
    if not {"process", "start", "duration", "transaction"} & operation.keys():
        operation.setdefault("unsure", {"process": ONE_CLIENT})
    operation.setdefault("process", "@file")
    return events, run, operation


def _table_of_lines(file: MappingText, raw: Mapping[str, Any]) -> dict[str, Any]:
    """Returns [lines], or an empty table.

    It replaces the other ways of saying what a line means.
    """
    table = raw.get("lines", {})
    if not isinstance(table, dict):
        raise file.invalid(
            "lines",
            table,
            '[lines] with entries such as "{process} leads term {term}" = "leader"',
        )
    for key in raw if "lines" in raw else ():
        if key not in WITH_LINES:
            summary = f"a mapping with [lines] cannot have `{key}`"
            raise TracekitError("TK204", summary, at=file.at(key), want=", ".join(WITH_LINES))
    return table


def _parse_meanings(file: MappingText, table: Mapping[str, Any]) -> tuple[Line, ...]:
    """Parses the entries of [lines]. One with an empty meaning is still to be filled in."""
    places = {}
    for template, meaning in table.items():
        if not isinstance(meaning, str):
            raise file.invalid(template, meaning, 'a verb in quotes, such as "leader"')
        if meaning:
            if file.place(template)[0]:
                place = file.at(template)
            else:
                place = f"{file.path}:  {template!r}"
            places[f"{template} => {meaning}"] = place
    if not places:
        advice = "write a verb for each template that matters; tracekit explain lines lists them"
        raise TracekitError(
            "TK211", "no entry of [lines] has a meaning", at=file.at("lines"), help=advice
        )
    return _parse_lines(places)


def _parse_rivals(file: MappingText, raw: Mapping[str, Any]) -> Iterator[Rival]:
    """Parses the [[otherwise]] tables."""
    tables = raw.get("otherwise", [])
    shared = {key: value for key, value in raw.items() if key not in MEANINGS}
    for table in tables if isinstance(tables, list) else [None]:
        if not isinstance(table, dict) or not {"if", "because"} <= table.keys():
            raise file.invalid(
                "otherwise", tables, '[[otherwise]] with if = "..." and because = "..."'
            )
        reading = str(table.pop("if"))
        evidence = str(table.pop("because"))
        yield Rival(reading, evidence, _parse_tables(file, shared | table))


def _parse_servers(file: MappingText, raw: Mapping[str, Any], layout: Layout) -> ServerRules | None:
    table = raw.get("servers")
    if table is None:
        return None
    if not isinstance(table, dict) or table.keys() - {"own", "name", "once", "group", "marks"}:
        raise file.invalid("servers", table, "a table with own, name, once, group or marks")
    if layout.kind != "text" or not layout.templates:
        raise file.invalid(
            "servers", table, "a mapping with [text], and with [templates] or [patterns]"
        )

    once = {
        meaning: columns[0]
        for meaning, columns in file.condition("once", table.get("once", {})).items()
        if columns
    }
    name, group = (
        parse_sources(file, {"name": table[key]} if key in table else {})
        for key in ("name", "group")
    )
    own = file.pattern(str(table["own"]), file.at("own")) if "own" in table else None
    return ServerRules(own, name, once, group, _parse_marks(file, table.get("marks", {})))


def _events_of_marks() -> dict[str, str]:
    """Returns the name of the event that each verb of [servers.marks] stands for."""
    from tracekit.vocabulary.server import EVENTS, NOT_SERVING, SERVING

    names = {name.partition(".")[2].replace("_", "-"): name for name in EVENTS}
    return names | {RETRY: NOT_SERVING, RECOVERY: SERVING}


def _parse_marks(file: MappingText, table: Any) -> tuple[Template, ...]:
    """Parses [servers.marks]. An empty verb makes an exception to the entries below it."""
    if not isinstance(table, dict):
        raise file.invalid("marks", table, "entries such as 'no quorum' = \"not-serving\"")
    verbs = tuple(_events_of_marks())
    marks = []
    for text, verb in table.items():
        if verb not in ("", *verbs):
            raise file.unknown("there is no mark", str(verb), file.at(text), verbs)
        marks.append(Template(text, verb, file.pattern(text, file.at(text))))
    return tuple(marks)


def _without_marks(sources: Sequence[Source]) -> tuple[Source, ...]:
    """Makes a table pass over the rows of marks."""
    return tuple(replace(source, unless={**source.unless, MARK: ("*",)}) for source in sources)


def _sources_of_marks(file: MappingText, events: Sequence[Sequence[Source]]) -> tuple[Source, ...]:
    """Returns the [event] table that makes an event of each mark."""
    table = {
        "only": {MARK: "*"},
        "process": "@server",
        "time_ns": "@time",
        "kind": {"constant": "internal"},
        "name": {"column": MARK, "values": _events_of_marks()},
        "server.peer": "peer",
    }
    groups = [source for sources in events for source in sources if source.target == "raft.group"]
    if groups:
        columns = [column for source in groups for column in source.columns]
        table["raft.group"] = {"column": ["group", *columns]}
    return parse_sources(file, table)


def _parse_date(file: MappingText, value: Any) -> datetime.date | None:
    if value is None:
        return None
    with suppress(ValueError, TypeError):
        if 1900 <= (day := datetime.date.fromisoformat(value)).year <= 2100:
            return day
    raise file.invalid("date", value, 'a day, such as "2026-03-01"')


def _parse_date_order(file: MappingText, value: Any) -> str | None:
    if value is not None and str(value) not in DATE_ORDERS:
        raise file.invalid("date_order", value, '"dmy", "mdy" or "ymd"')
    return value and str(value)


def _parse_zone(file: MappingText, value: Any) -> int | None:
    offset = None if value is None else parse_zone(str(value))
    if offset is None and value is not None:
        raise file.invalid("zone", value, 'an offset from UTC, such as "+01:00"')
    return offset


def _check_spelling(file: MappingText, raw: Mapping[str, Any]) -> None:
    """Refuses near misses in the tables that tolerate keys of the user's own."""
    for name, known in TABLE_KEYS.items():
        table = raw[name] if isinstance(raw.get(name), dict) else {}
        for key in table:
            if key not in known and (meant := near_miss(key, known)) and meant not in table:
                raise file.unknown(f"[{name}] has no key", key, file.at(key), known)


def _find_misspelled(file: MappingText, operation: Mapping[str, Any]) -> list[str]:
    """Asks about each user column that is named almost like a missing part of an operation."""
    missing = [
        part
        for part in OPERATION
        if part not in operation or (part, operation[part]) == ("process", "@file")
    ]
    return [
        f"{file.at(key)}: operations have no field `{key}`. "
        f"Write `{meant}`, or choose a less similar name."
        for key in operation
        if key not in (*OPERATION, *FIELD)
        and (meant := near_miss(key, missing) or _almost_key(key, missing))
    ]


def _pop_questions(
    file: MappingText, sort: str, tables: list[dict[str, Any]], others: list[OtherReading]
) -> list[str]:
    """Removes a draft's open questions from its tables, and returns them with their locations.

    others: receives the entries that name another reading in place of asking.
    """
    questions: list[str] = []
    for table in tables:
        entries = table.pop(sort, {})
        if not isinstance(entries, dict):
            raise file.invalid(sort, entries, f'{sort}.key = "a question"')
        for target, entry in entries.items():
            readings = entry if isinstance(entry, list) else [entry]
            if all(isinstance(reading, dict) and "if" in reading for reading in readings):
                others += [
                    _parse_other_reading(file, sort, target, reading, table) for reading in readings
                ]
            else:
                question = f"{title_of(file.path)} ({sort}.{target}): {entry}"
                if file.path == UNSAVED:
                    question = worded(question, without_edits(str(entry)))
                if (sort, target) == ("unsure", "process") and _has_only_responses(table):
                    question = about_subjects(question, (CALLS, IN_TURN))
                elif (sort, target) == ("unsure", "duration") and _has_only_responses(table):
                    question = about_subjects(question, (IN_TURN,))
                elif sort == "unsure":
                    question = _about_table(question, table)
                elif target in NEEDLESS_FOR:  # It blocks every pass, unless a check is named.
                    question = about_subjects(question, (ANY_FIELD, target))
                questions.append(question)
    return questions


def _parse_other_reading(
    file: MappingText, sort: str, target: str, entry: Mapping[str, Any], table: Mapping[str, Any]
) -> OtherReading:
    if entry.keys() - {"then", "only_violations"} != {"if", "because"}:
        raise file.invalid(
            f"{sort}.{target}", entry, '{ if = "...", because = "...", then = SOURCE }'
        )
    only = {"only": table["only"]} if selects_rows(table) else {}
    sources = parse_sources(file, {**only, target: entry["then"]}) if "then" in entry else ()
    only_violations = bool(file.flag("only_violations", entry))
    return OtherReading(
        sort,
        target,
        str(entry["if"]),
        str(entry["because"]),
        sources,
        only_violations=only_violations,
    )


def _require(file: MappingText, table: dict[str, Any], name: str, *required: str) -> None:
    for target in required:
        if target not in table:
            raise TracekitError(
                "TK204",
                f"the mapping does not say where `{target}` comes from",
                at=str(file.path),
                want=f'under [{name}]:  {target} = "the log\'s column"',
                help=(
                    "tracekit explain mapping has examples; convert LOG --infer guesses a mapping"
                ),
            )


def _has_only_responses(table: Mapping[str, Any]) -> bool:
    """Whether a table reads calls, and nothing says when they began."""
    return CALLS in table and table.keys().isdisjoint(("kind", "start", "duration", "op"))


def _about_table(question: str, table: Mapping[str, Any]) -> str:
    """A question about some of the rows concerns only the checks that read their fields."""
    if not selects_rows(table):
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

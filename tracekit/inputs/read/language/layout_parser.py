"""Parses how a mapping turns lines into rows: [text], [csv], templates and filters."""

import codecs
from collections.abc import Iterator, Mapping
from typing import Any

from tracekit.inputs.parse.numbers import DECIMAL_COMMA, DECIMAL_POINT
from tracekit.inputs.read.language.mapping import Filter, Layout
from tracekit.inputs.read.language.mapping_text import MappingText
from tracekit.inputs.read.language.message_templates import Template, compile_template

NOTATIONS = {".": DECIMAL_POINT, ",": DECIMAL_COMMA}


def parse_layout(file: MappingText, raw: Mapping[str, Any]) -> Layout:
    """Parses the keys that say how a log is written."""
    encoding = raw.get("encoding", "")
    try:
        codecs.lookup(encoding or "utf-8")
    except LookupError, TypeError, ValueError:
        raise file.invalid(
            "encoding", encoding, "the name of an encoding, such as latin-1, utf-16 or cp1252"
        ) from None

    mark = raw.get("decimal", "")
    if mark not in ("", *NOTATIONS):
        raise file.invalid("decimal", mark, 'the decimal mark, "." or ","')
    shared: dict[str, Any] = {
        "absent": frozenset(file.texts("absent", raw.get("absent", []))),
        "encoding": encoding,
        "filters": (*_parse_filters(file, "only", raw), *_parse_filters(file, "ignore", raw)),
        "templates": _parse_templates(file, raw),
        "notation": NOTATIONS.get(mark),
        "corrections": file.texts("corrections", raw.get("corrections", [])),
    }
    if "lines" in raw:
        return Layout("text", **shared)
    if "spans" in raw:
        if raw["spans"] != {} or any(kept.expression for kept in shared["filters"]):
            raise file.invalid(
                "spans",
                raw["spans"],
                "an empty table; to select spans, put `only` or `ignore` above it",
            )
        return Layout("spans", **shared)

    text = raw.get("text")
    csv = raw.get("csv")
    if text is not None:
        if not isinstance(text, dict) or not isinstance(text.get("pattern"), str):
            raise file.invalid("text", text, "[text] with a pattern")
        pattern = file.pattern(text["pattern"], file.at("pattern"))
        if not pattern.groups:
            raise file.invalid(
                "pattern",
                text["pattern"],
                "named groups such as (?<name>...), which become the columns",
            )
        ignore = text.get("ignore")
        if not isinstance(ignore, str | None):
            raise file.invalid("ignore", ignore, "a regular expression")
        rest = None if ignore is None else file.pattern(ignore, file.at("ignore"))
        written = "" if raw.get("drafted") else text["pattern"]
        return Layout("text", pattern=pattern, ignore_rest=rest, pattern_text=written, **shared)
    if csv is None:
        return Layout("jsonl", **shared)

    delimiter = csv.get("delimiter", "") if isinstance(csv, dict) else None
    if not isinstance(delimiter, str) or len(delimiter) > 1 or delimiter in ("\r", "\n", '"'):
        raise file.invalid(
            "csv",
            csv,
            "a [csv] table, optionally with a one-character `delimiter` and a list of `columns`",
        )

    return Layout(
        "csv",
        delimiter=delimiter,
        columns=file.texts("columns", csv.get("columns", [])),
        **shared,
    )


def _parse_templates(file: MappingText, raw: Mapping[str, Any]) -> dict[str, tuple[Template, ...]]:
    """Parses [templates] and [patterns], which are templates written as regular expressions."""
    by_column: dict[str, tuple[Template, ...]] = {}
    for key, example, compile_one in (
        ("templates", '"won term {term}"', compile_template),
        (
            "patterns",
            r"'won term (?<term>\d+)'",
            lambda text, means, at: Template(text, means, file.pattern(text, at)),
        ),
    ):
        columns = raw.get(key, {})
        tables = columns.values() if isinstance(columns, dict) else [None]
        if not all(
            isinstance(table, dict) and set(map(type, table.values())) <= {str} for table in tables
        ):
            raise file.invalid(
                key, columns, f'[{key}.COLUMN] with lines such as {example} = "leader"'
            )
        for column, table in columns.items():
            some = (compile_one(text, meaning, file.at(text)) for text, meaning in table.items())
            by_column[column] = (*by_column.get(column, ()), *some)
    return by_column


def _parse_filters(file: MappingText, key: str, raw: Mapping[str, Any]) -> Iterator[Filter]:
    """Parses `only` or `ignore`: a pattern for whole lines, or columns with values.

    `ignore` may list several.
    """
    entries = raw.get(key, {})
    for entry in entries if isinstance(entries, list) and key == "ignore" else [entries]:
        if isinstance(entry, str):
            yield Filter(key == "only", expression=file.pattern(entry, file.at(key)))
        elif isinstance(entry, dict):
            for column, wanted in entry.items():
                yield Filter(key == "only", column=column, wanted=file.words(key, wanted))
        else:
            raise file.invalid(key, entry, 'a regular expression, or { column = ["text", ...] }')

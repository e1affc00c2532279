"""Parses the entries of a mapping that say where each column of the trace comes from."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from tracekit.inputs.parse.times.dates import UNITS
from tracekit.inputs.read.language.mapping import Source, at
from tracekit.inputs.read.language.mapping_text import MappingText

OPTIONS = (
    "absent", "base", "bits", "carry", "column", "constant", "default", "each", "join", "keep", "list", "nil",
    "optional", "pattern", "per", "unit", "unless", "values", "when",
)  # fmt: skip
PER = (("message", "channel"), ("message", "sender"), ("snapshot.id", "channel"))
ORIGINS = ("column", "constant", "join", "list")
RESERVED = ("source", "line", "txn")
"""The columns that a mapping cannot fill, because the reader fills them or such a log cannot
express them."""


def parse_sources(file: MappingText, table: Mapping[str, Any]) -> tuple[Source, ...]:
    """Parses an [event] or [operation] table."""
    only = file.condition("only", table["only"]) if selects_rows(table) else {}
    sources = tuple(
        _parse_source(file, target, choice)
        for target, value in table.items()
        if target != "only" or not only
        for choice in (value or [None] if isinstance(value, list) else [value])
    )
    # A log need not have any of the selected rows, nor their columns.
    if not only:
        return sources
    return tuple(replace(source, only=only, optional=True) for source in sources)


def _parse_source(file: MappingText, target: str, value: Any) -> Source:
    number, text = file.place(target)
    options = _source_options(file, target, value)

    columns = file.texts(target, options.get("column", []))
    members = file.texts(target, options.get("list", []))
    joined = file.texts(target, options.get("join", []))
    if joined:
        columns = (":".join(f"{{{column}}}" for column in joined),)
    if not (columns or members or "constant" in options):
        raise file.invalid(target, options, "at least one column")

    values = options.get("values")
    when = options.get("when", {})
    unit = options.get("unit", "")
    if not isinstance(values, dict | None) or not isinstance(when, dict) or not _is_unit(unit):
        expected = (
            f"tables for `values` and `when`, and a `unit` that is {', '.join(UNITS)} or a "
            "format like %H:%M:%S"
        )
        raise file.invalid(target, options, expected)
    if "per" in options and (target, options["per"]) not in PER:
        expected = 'per = "channel" or "sender" for `message`, or per = "channel" for `snapshot.id`'
        raise file.invalid(target, options, expected)

    pattern = options.get("pattern")
    if pattern is not None:
        pattern = file.pattern(str(pattern), at(file.path, number, text), unnamed=True)
    return Source(
        target,
        number,
        text,
        columns=columns,
        members=members,
        constant=options.get("constant"),
        pattern=pattern,
        base=file.number(target, options.get("base"), 2, 36),
        bits=_parse_bits(file, target, options.get("bits")),
        values=values,
        default=options.get("default"),
        keep=bool(options.get("keep")),
        when=file.condition(target, when),
        unless=file.condition(target, options.get("unless", {})),
        absent=options.get("absent"),
        each=bool(options.get("each")),
        carry=bool(options.get("carry")),
        unit=unit,
        optional=bool(options.get("optional")),
        nil=file.flag("nil", options),
        per=options.get("per", ""),
    )


def _source_options(file: MappingText, target: str, value: Any) -> dict[str, Any]:
    """Returns a source as a table of known options, exactly one of which is its origin."""
    if target in RESERVED:
        raise file.invalid(target, value, "a trace column that can be mapped")
    if value is None:
        raise file.invalid(target, value, "at least one source")
    if isinstance(value, str):
        return {"column": value}
    if not isinstance(value, dict):
        raise file.invalid(target, value, 'the name of a column, or { column = "...", ... }')
    for option in value:
        if option not in OPTIONS:
            raise file.unknown("mapped columns have no option", option, file.at(target), OPTIONS)
    if sum(origin in value for origin in ORIGINS) != 1:
        raise file.invalid(target, value, f"one of {', '.join(ORIGINS)}")
    return value


def _parse_bits(file: MappingText, target: str, value: Any) -> tuple[int, int] | None:
    if value is None:
        return None
    if not isinstance(value, list) or len(value) != 2:
        raise file.invalid(target, value, "bits = [first, last], where 0 is the lowest bit")
    first, last = (file.number(target, bit, 0, 127) or 0 for bit in value)
    return first, last


def selects_rows(table: Mapping[str, Any]) -> bool:
    """Whether a table's `only` is a condition, and not the source of a column with that name."""
    only = table.get("only")
    return isinstance(only, dict) and bool(only) and only.keys().isdisjoint(ORIGINS)


def _is_unit(unit: Any) -> bool:
    return isinstance(unit, str) and (not unit or unit in UNITS or "%" in unit)

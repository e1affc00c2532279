"""Reads a log's table as a mapping's layout describes it, and skips lines that are not rows."""

import re
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.base.exact_json import NUMBER
from tracekit.inputs.parse.json.documents import split_documents
from tracekit.inputs.parse.json.records import REPEATED_KEY, is_start_of_object
from tracekit.inputs.parse.json.steps import first_names
from tracekit.inputs.parse.lines import joined_at, split_lines, with_line_feeds
from tracekit.inputs.parse.regex.captures import values_of_key
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.damage import Damage
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import DAMAGED, Rejects
from tracekit.inputs.read.language.mapping import Layout
from tracekit.inputs.read.language.message_templates import UNFITTED, Template, apply_templates
from tracekit.inputs.read.language.patterns import compile_second_match, is_open
from tracekit.inputs.read.tables.cells import build_columns, column_of, number_or_text
from tracekit.inputs.read.tables.json_table import JsonTable, load_embedded
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.trace import IGNORED, TORN
lazy from tracekit.inputs.read.language.corrections import parse_corrections
lazy from tracekit.inputs.read.mappings.rows.csv_table import read_csv
lazy from tracekit.inputs.read.tables.arrow_table import ArrowTable

FILE = "@file"
PATH = "@path"
EXTENSIONS = r"(?<=.)\.(?:log|txt|(?:std)?(?:out|err)|jsonl?|ndjson|[ct]sv|parquet|gz|zst|xz|bz2|lz4)(?![A-Za-z]).*"
"""Matches a usual extension, and whatever rotation or compression has added to it."""
PAIRS = "pairs"
"""The ``key=value`` pairs in a pattern's group of this name also become columns."""
JSON_VALUE = rf'^\s*(?:\[\s*(?:[\[\]{{"]|{NUMBER}\s*,|{NUMBER}\s*\]\s*$)|(?:"[^"]*"|{NUMBER}|true|false|null)\s*$)'
"""Matches a line that is JSON, but not an object."""


def read_table(
    data: bytes | pa.Table, layout: Layout, file: Path, needs: Needs, rejects: Rejects
) -> LogTable:
    """Reads the rows of a log, except those that the mapping ignores."""
    filtered = (kept.column for kept in layout.filters if kept.column)
    needs = needs._replace(paths=[*needs.paths, *layout.templates, *filtered])
    if layout.corrections:
        needs = parse_corrections(layout.corrections).translate(needs)
    if isinstance(data, bytes):
        read = {"jsonl": _read_json, "csv": _read_csv, "text": _read_text}[layout.kind]
        table = read(data, layout, needs, rejects)
    else:
        table = _read_arrow(data, layout, needs, rejects)
    return select_rows(table, layout, file, rejects)


def _filters_lines(layout: Layout) -> bool:
    return any(rule.expression for rule in layout.filters)


def _pass_filters(texts: pa.Array, layout: Layout) -> Bool:
    """Returns which lines the patterns of `only` and `ignore` leave in."""
    passes = np.ones(len(texts), np.bool_)
    for kept in layout.filters:
        if kept.expression is not None:
            passes[passes] = kept.expression.found_in(_only(texts, passes)) == kept.keep
    return passes


def _only(texts: pa.Array, rows: Bool) -> pa.Array:
    return texts if rows.all() else texts.filter(pa.array(rows))


def add_templates(table: LogTable, path: str, templates: Sequence[Template]) -> list[str]:
    """Adds the columns that templates extract, and returns their names.

    They take precedence over the log's own.
    """
    extracted = apply_templates(templates, table.column(path))
    table.columns[UNFITTED] = extracted.pop(UNFITTED)
    for name, values in extracted.items():
        if table.typed:
            typed = values.map(partial(number_or_text, exact=name in table.needs.verbatim))
        else:
            typed = values
        table.columns[name] = typed.or_else(table.column(name))
    return list(extracted)


def select_rows(table: LogTable, layout: Layout, file: Path, rejects: Rejects) -> LogTable:
    """Applies corrections and templates, and removes ignored rows and values that mean "absent"."""
    if layout.corrections:
        corrections = parse_corrections(layout.corrections)
        table = keep_rows(table, corrections.apply(table), rejects, IGNORED)
    for column, templates in layout.templates.items():
        add_templates(table, column, templates)
    if layout.absent:
        table.columns = {
            path: values.only(~values.among(layout.absent))
            for path, values in table.columns.items()
        }

    for kept in layout.filters:
        if kept.column and kept.keep:
            table.comparisons.append(
                (f"only.{kept.column}", kept.wanted, table.column(kept.column))
            )

    for kept in layout.filters:
        if kept.column:
            table = keep_rows(
                table,
                table.column(kept.column).matching(kept.wanted) == kept.keep,
                rejects,
                IGNORED,
            )

    name = layout.file_names.get(file.name) or stem(file)
    table.columns |= {
        FILE: Values.constant(name, len(table)),
        PATH: Values.constant(str(file), len(table)),
    }
    return table


def stem(file: Path) -> str:
    """Returns a file's name without any extensions."""
    return re.sub(r"(?<=.)\..*", "", file.name)


def without_extensions(file: Path) -> str:
    """Does what `stem` does, but keeps the dots in a name such as ``10.0.0.1.log``."""
    return re.sub(EXTENSIONS, "", file.name)


def keep_rows(table: LogTable, kept: Bool, rejects: Rejects, reason: str) -> LogTable:
    """Returns some rows of a table, and records the others as skipped."""
    if kept.all():
        return table
    skip_rows(table, ~kept, rejects, reason)
    return table.take(np.flatnonzero(kept))


def skip_rows(
    table: LogTable, chosen: Bool, rejects: Rejects, reason: str, field: str | None = None
) -> None:
    """Records rows, or one field of them, as skipped."""
    rows = np.flatnonzero(chosen)
    rejects.add_many(table.lines[rows].tolist(), reason, lambda k: table.text(int(rows[k])), field)


def _skip_lines(chosen: Bool, lines: Int64, texts: pa.Array, rejects: Rejects, reason: str) -> None:
    rows = np.flatnonzero(chosen)
    rejects.add_many(
        lines[rows].tolist(), reason, lambda k: texts[int(rows[k])].as_py().rstrip("\n")
    )


def _read_arrow(rows: pa.Table, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    table = ArrowTable(rows, rejects.source, needs)
    if isinstance(rejects, Ledger):
        rejects.in_rows(table.lines, table.texts_at)
    if not _filters_lines(layout):
        return table
    return keep_rows(table, _pass_filters(table.texts, layout), rejects, IGNORED)


def _read_csv(data: bytes, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    data = with_line_feeds(data)
    if _filters_lines(layout):
        # Ignored lines become blank, so that the others keep their numbers.
        lines, texts = split_lines(data)
        kept = _pass_filters(texts, layout)
        _skip_lines(~kept, lines, texts, rejects, IGNORED)
        data = joined_at(lines[kept], texts.filter(kept))
    return read_csv(data, layout, needs, rejects)


def _read_json(data: bytes, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    """Reads one object per line or record.

    It skips those that give two values to a key that the mapping reads.
    """
    names = first_names(needs.paths)
    lines, texts = split_lines(data, keep_ends=not _filters_lines(layout))
    if records := split_documents(lines, texts, names, rejects.source):
        lines = rejects.in_records(*records)
        texts = records[1]
    kept = _pass_filters(texts, layout)
    _skip_lines(~kept, lines, texts, rejects, IGNORED)
    table = JsonTable(lines[kept], _only(texts, kept), {}, needs)
    extracted = table.load(needs.paths, guarded=names)

    others = np.flatnonzero(~extracted.is_object)
    if len(others):
        is_unfinished = (
            others[-1] == len(table) - 1
            and kept[-1]
            and not records
            and not data.endswith((b"\n", b"\r"))
        )
        may_be_torn = layout.logs_calls_first and bool(is_unfinished)
        _skip_other_lines(table.lines[others], table.texts_at(others), may_be_torn, rejects)
    is_row = extracted.is_object
    for row, key in extracted.repeated.items():
        rejects.add(int(table.lines[row]), REPEATED_KEY.format(key), table.text(row).strip())
        is_row[row] = False
    return table if is_row.all() else table.take(np.flatnonzero(is_row))


def _skip_other_lines(lines: Int64, texts: pa.Array, may_be_torn: bool, rejects: Rejects) -> None:
    """Records the lines that are not JSON objects.

    may_be_torn: the last one hides nothing if it is half a record.
    """
    is_torn = np.zeros(len(lines), np.bool_)
    last = texts[-1].as_py()
    # Its result may be the violation.
    shows_response = re.search(r'(?i):\s*"(?:ok|fail)', last) is not None
    is_torn[-1] = may_be_torn and is_start_of_object(last) and not shows_response
    is_value = matching(texts, JSON_VALUE)
    is_other = matching(texts, r"\S") & ~is_value & ~is_torn
    rejects.doubt(lines[is_other | (is_value & ~matching(texts, r"^\s*\["))])
    _skip_lines(is_other, lines, texts, rejects, "not JSON")
    _skip_lines(is_value, lines, texts, rejects, "not a JSON object")
    _skip_lines(is_torn, lines, texts, rejects, TORN)


def _read_text(data: bytes, layout: Layout, needs: Needs, rejects: Rejects) -> LogTable:
    assert layout.pattern is not None, "text has a pattern"
    lines, texts = split_lines(data)
    ignored = ~_pass_filters(texts, layout)
    captures = layout.pattern.extract(_only(texts, ~ignored))
    matched = ~ignored
    matched[~ignored] = numbers_of(captures.is_valid())
    others = ~matched & ~ignored
    others[others] = ~matching(_only(texts, others), r"^\s*$")
    if layout.ignore_rest is not None:
        ignored[others] = layout.ignore_rest.found_in(_only(texts, others))
        others &= ~ignored
    records = _only(texts, matched)
    captures = _only(captures, numbers_of(captures.is_valid()))
    damaged = np.zeros(len(lines), np.bool_)
    if isinstance(rejects, Ledger):  # Otherwise a mapping is being drafted, and uses no column yet.
        damage = Damage(records, rejects.scope)
        damaged[matched] = _hide_records(damage, lines[matched], layout, needs)
        damaged[ignored] = damage.find_glued(_only(texts, ignored), partial(_are_records, layout))

    _skip_lines(ignored & ~damaged, lines, texts, rejects, IGNORED)
    _skip_lines(damaged, lines, texts, rejects, DAMAGED)
    rejects.doubt(lines[others])
    _skip_lines(others, lines, texts, rejects, "the pattern does not match")
    is_whole = ~damaged[matched]
    lines = lines[matched][is_whole]
    texts = _only(records, is_whole)
    captures = _only(captures, is_whole)
    groups = dict(zip(layout.pattern.groups, captures.flatten(), strict=True))
    table = LogTable(lines, texts, _columns_of_groups(groups, layout, needs, len(lines)), needs)
    load_embedded(
        table, [path for path in needs.paths if "." in path and path not in table.columns]
    )
    return table


def _hide_records(damage: Damage, lines: Int64, layout: Layout, needs: Needs) -> Bool:
    """Returns in which of the records the pattern passes over another one."""
    records = damage.lines
    if not len(lines) or not is_open(layout.pattern_text):
        return np.zeros(len(lines), np.bool_)
    are_records = partial(_are_records, layout)
    used = frozenset(first_names([*needs.paths, PAIRS]))
    search = compile_second_match(layout.pattern_text, used, "the mapping's pattern")
    if search is None:
        is_suspect = damage.find_glued(records, after=".")
        suspects = _only(records, is_suspect)
        has_second = damage.find_joined(suspects, are_records)
    else:
        is_suspect = search.may_be_in(records)
        suspects = _only(records, is_suspect)
        has_second = search.found_in(suspects)

    hides = np.zeros(len(lines), np.bool_)
    hides[is_suspect] = has_second
    # A loose pattern may also fit the remarks with which most lines end.
    if damage.is_usual("records", lines, hides):
        hides[is_suspect] &= bool(search) and damage.find_glued(suspects, are_records, after=r"\s")
    hides[is_suspect] |= damage.find_glued(suspects, are_records)
    return hides


def _are_records(layout: Layout, texts: pa.Array) -> Bool:
    assert layout.pattern is not None, "text has a pattern"
    return layout.pattern.found_in(texts) & _pass_filters(texts, layout)


def without_garbled(table: LogTable, rejects: Ledger) -> LogTable:
    """Skips damaged lines, from which the loose patterns of a draft would read nonsense."""
    if not table.has_lines:
        return table
    damage = Damage(table.texts, rejects.scope)
    is_garbled = damage.find_garbled(table.texts)
    if damage.is_usual("rows", table.lines, is_garbled):
        return table
    return keep_rows(table, ~is_garbled, rejects, DAMAGED)


def _columns_of_groups(
    groups: dict[str, pa.Array], layout: Layout, needs: Needs, rows: int
) -> dict[str, Values]:
    """Returns a column for each group of the pattern, and for each needed key.

    A key gets a column only if some line has it among its pairs.
    """
    keys = (
        name
        for path in needs.paths
        for name in (path, path.partition(".")[0])
        if name not in groups
    )
    pairs = (
        {key: values_of_key(groups[PAIRS], key) for key in dict.fromkeys(keys)}
        if PAIRS in groups
        else {}
    )
    quoted = {*pairs, *re.findall(r"""["']\(\?P?<(\w+)>""", layout.pattern_text)}
    cells = groups | pairs

    def build(name: str) -> Values:
        return column_of(
            cells[name],
            is_bulk=name in needs.bulk,
            keeps_spaces=name in quoted and name in needs.verbatim,
        )

    columns = build_columns(build, cells, rows)
    return {
        name: values for name, values in columns.items() if name in groups or values.present.any()
    }

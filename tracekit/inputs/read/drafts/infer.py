"""Drafts a mapping from a log.

It finds how the log is written, what its columns mean, and how much of it the draft understands.
"""

import csv
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, field, replace
from functools import lru_cache, partial
from itertools import compress
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
lazy import msgspec

from tracekit.base.arrays import difference
from tracekit.base.immutable import immutable_value
from tracekit.base.nesting import parse_json
from tracekit.base.words import clean, count, listed, shorten
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.files import size_of
from tracekit.inputs.open.text import first_line, is_binary, read_start, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.json.documents import arrays_in
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.json.steps import split_variants
from tracekit.inputs.parse.lines import all_lines, offsets_of
from tracekit.inputs.parse.runners.headers import announces_test, strip_headers
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.damage import Damage
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.drafts.guesses import has_word, is_named
from tracekit.inputs.read.drafts.guesses import listed as word_list
from tracekit.inputs.read.drafts.layout import JSON, columns_of, keys_of, patterns_of
from tracekit.inputs.read.drafts.log_columns import LogColumns, best_of, inline
from tracekit.inputs.read.drafts.omissions.arrays import Arrays
from tracekit.inputs.read.drafts.writer import Writer, with_unread_evidence
from tracekit.inputs.read.format import have_phrases
from tracekit.inputs.read.language.mapping import UNSAVED, Layout, MappingFile
from tracekit.inputs.read.language.mapping_parser import parse_mapping
from tracekit.inputs.read.mappings.reader import read_with
from tracekit.inputs.read.mappings.rows.table import FILE, PAIRS, PATH, read_table, stem
from tracekit.inputs.read.mappings.shipped import FORMATS
from tracekit.inputs.read.tables.header import choose_delimiter, find_header
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.building.assemble import CORE
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.tables.arrow_types import ROW_LABELS
from tracekit.trace.trace import SkipKind, Trace
from tracekit.vocabulary import find_field
lazy from tracekit.inputs.read.language.corrections import not_a_table, parse_corrections

MAX_BYTES = 1 << 24
MAX_LINE = 1 << 12
"""Longer lines are skipped unless they are JSON, because searching them for words would take too
long."""
SAMPLE = 2000
DEPTH = 3
PATHS = 120
RULED = r"^[ |+-]*--[ |+-]*$|^\(\d+ rows?\)$"
"""Matches the rule that psql draws below its header, and its closing row count."""
DRAFTED = "drafted = true    # delete this line once you have checked the mapping"
TESTS = "tests = true    # each test that the runner announces has its own servers"
NO_CHECK = """\
# No check can use this mapping yet, because tracekit did not recognize what the log is about.
# Add the fields that a check reads. `tracekit explain mapping` lists them, with examples."""


@immutable_value
class Draft:
    """A drafted mapping.

    Attributes
    ----------
    text: the TOML, with comments that say what was found.
    kind: what a line of the log represents, such as ``one line an operation``.
    understood, total: numbers of rows.
    checkable: whether a check can use what it maps. Only then is a file drafted without being
        asked.
    topic: the log's main subject, such as ``locks``.
    meant: for each log, how many of its rows are about that subject.
    unused, other_arrays: the columns of a table, and the arrays beside it, that it does not read.
    trials: for each small log, the text on which the draft was tried, and the trace that it gave.
    """

    _: KW_ONLY
    text: str
    kind: str
    understood: int
    total: int
    checkable: bool
    topic: str = ""
    meant: tuple[int, ...] = ()
    unused: tuple[str, ...] = ()
    other_arrays: tuple[str, ...] = ()
    trials: Mapping[Path, tuple[bytes, Trace]] = field(default_factory=dict, compare=False)

    def read(self, log: Path, data: bytes | None = None) -> Trace:
        """Reads a log, or the given text of it. A trial on the same text is not repeated."""
        if log in self.trials:
            tried, trace = self.trials[log]
            if tried == (read_text(log) if data is None else data):
                return trace
        return read_with(log, self.mapping, data)

    @property
    def mapping(self) -> MappingFile:
        """The draft, parsed as if it had been saved."""
        return _parse_draft(self.text)

    @property
    def is_history(self) -> bool:
        """Whether it maps the calls of clients."""
        return any(source.target == "f" for source in self.mapping.sources)

    @property
    def has_clocks(self) -> bool:
        """Whether it maps logical clocks."""
        return any(source.target in ("lamport", "vclock") for source in self.mapping.sources)

    @property
    def is_of_prose(self) -> bool:
        """Whether its meanings were guessed from sentences, and not from the labels of a table."""
        if not self.checkable or not self.topic:
            return False
        layout = self.mapping.layout
        texts = [template.text for templates in layout.templates.values() for template in templates]
        return (
            len(layout.templates) == 1
            and layout.kind != "csv"
            and any(re.search("[ {]", text) for text in texts)
        )


def draft(
    paths: Sequence[Path],
    about: Collection[str] = (),
    echoes: Sequence[str] = (),
    *,
    must_check: bool = False,
    corrections: Sequence[str] = (),
) -> Draft:
    """Returns a mapping for logs of one kind: a built-in one if it fits, or else a new one.

    Only the start of a large log is read.

    Parameters
    ----------
    about: the families of the checks that the user has asked for.
    echoes: patterns for the lines that repeat the calls in other logs.
    must_check: whether to give up as soon as it is clear that no check can use the draft.
    corrections: the values of ``--line`` that amend the draft of a table.

    Raises
    ------
    TracekitError: TK210 if no row can be understood as an event, TK1xx or TK2xx if a file cannot be
        read, TK211 if a correction does not fit it.
    """
    with collector_paused():
        logs = _samples(paths)
        kinds = _group(logs)
        if len(kinds) > 1:
            raise TracekitError(
                "TK210",
                "one mapping cannot read logs of several kinds",
                at=str(kinds[1][0]),
                found="; ".join(listed([path.name for path in kind]) for kind in kinds),
                help="run convert --infer on each kind, then give --from once for each",
            )

        shipped = None if corrections else _draft_from_shipped(logs)
        if shipped is not None:
            return shipped

        stripped = [strip_headers(data) for data in logs.values()]
        has_tests = any(announces_test(headers) for _, headers in stripped)
        texts = [text for text, _ in stripped] if has_tests else logs.values()
        kept = [_without_damage(_without(data, echoes)) for data in texts]
        writer = _choose_layout(list(logs), kept, about, corrections)
        if must_check and not writer.parts.main.tables.checkable:
            raise _no_draft(paths[0], "nothing that a check can use")
        tables = writer.write(echoes)
        renamings = [line for line in corrections if line.lstrip().startswith("*")]
        if len(renamings) < len(corrections):
            of_all_rows = _choose_layout(list(logs), kept, about, renamings).write(echoes)
            tables = with_unread_evidence(tables, of_all_rows)

        ending = [""] if tables.checkable else ["", NO_CHECK, ""]
        body = "\n".join([*tables.lines, *ending])
        if has_tests:
            body = body.replace(DRAFTED, f"{DRAFTED}\n{TESTS}", 1)
        try:
            traces = _read(logs, body)
            annotated = _annotate(logs, list(traces.values()), body, tables.kind)
            small = [log for log in traces if size_of(log)[0] <= MAX_BYTES]
            return replace(
                annotated,
                topic=tables.topic,
                meant=tables.meant,
                unused=tables.unused,
                other_arrays=tuple(writer.arrays.others),
                trials={log: (logs[log], traces[log]) for log in small},
            )
        except TracekitError as error:
            if error.code == "TK205":  # That is no fault of the draft. Reading reports it.
                text = f"# The vector clocks are too large to try this mapping.\n\n{body}"
                return Draft(
                    text=text,
                    kind=tables.kind,
                    understood=0,
                    total=0,
                    checkable=tables.checkable,
                    topic=tables.topic,
                    meant=tables.meant,
                )
            raise _no_draft(paths[0], error.summary) from None


def _draft_from_shipped(logs: dict[Path, bytes]) -> Draft | None:
    """Returns the first mapping that ships with tracekit and fits the logs, if there is one."""
    scattered = [known for known in FORMATS if known.scattered]
    candidates = list(compress(logs, have_phrases(list(logs.values()), scattered)))
    has_objects = any(b"{" in data for data in logs.values())
    for known in FORMATS:
        if known.scattered and not any(known.can_read(path, logs[path]) for path in candidates):
            continue
        if not has_objects and _parse_draft(known.example).layout.kind == "jsonl":
            continue

        try:
            # its first lines show most cheaply that a log is of another kind
            if not known.scattered:
                first_lines = {
                    path: data[: data.find(b"\n", 1 << 16) + 1] or data
                    for path, data in logs.items()
                }
                _read(first_lines, known.example)
            traces = _read(logs, known.example)
        except TracekitError:
            continue

        skips_little = all(trace.set_aside.count * 100 < len(trace) for trace in traces.values())
        if known.scattered or skips_little:
            body = f"{DRAFTED}\n\n{known.example}"
            return _annotate(logs, list(traces.values()), body, f"a log for --from {known.name}")
    return None


def by_kind(paths: Sequence[Path]) -> list[list[Path]]:
    """Groups the logs that one mapping could read: JSON, text, and tables with the same columns."""
    return _group(_samples(paths))


def _group(logs: Mapping[Path, bytes]) -> list[list[Path]]:
    kinds: dict[tuple[str, ...], list[Path]] = {}
    for path, data in logs.items():
        lines = [
            line.strip()
            for line in data[: 1 << 16].decode("utf-8", "replace").splitlines()
            if line.strip()
        ]
        if lines:
            objects = sum(line.startswith(("{", "[{")) for line in lines) * 2 > len(lines)
            kinds.setdefault(("JSON",) if objects else tuple(_column_names(lines)), []).append(path)
    return list(kinds.values())


@lru_cache(maxsize=8)
def _parse_draft(text: str) -> MappingFile:
    """Compiling the templates takes longer than reading a small log, and each file needs them."""
    return parse_mapping(text, UNSAVED)


def _read(logs: Mapping[Path, bytes], mapping: str) -> dict[Path, Trace]:
    parsed = _parse_draft(mapping)
    traces = {}
    for left, (path, data) in enumerate(logs.items(), 1 - len(logs)):
        try:
            traces[path] = read_with(path, parsed, data)
        except TracekitError as error:
            # an idle process is not a mistake
            if error.kind is not ErrorKind.ALL_IGNORED or not (traces or left):
                raise
    return traces


def _samples(paths: Sequence[Path]) -> dict[Path, bytes]:
    return {
        path: _sample(_start_of(path), max(MAX_BYTES // len(paths), MAX_BYTES // 64))
        for path in paths
    }


def _start_of(path: Path) -> bytes:
    """Returns more than `MAX_BYTES` of a log in UTF-8, or all of it.

    It may be larger than memory.
    """
    text = read_start(path, 2 * MAX_BYTES + 8).text
    return text if b"\n" in text else text.replace(b"\r", b"\n")


def _sample(data: bytes, size: int) -> bytes:
    """Returns enough lines to show what a log is, with overlong lines blanked."""
    longest = len(data) if len(data) <= MAX_BYTES else data.rfind(b"\n", 0, MAX_BYTES) + 1
    data = data[: data.find(b"\n", size, longest) + 1 or longest]
    if np.diff(offsets_of(b"\n", data), prepend=-1, append=len(data)).max() <= MAX_LINE:
        return data
    return b"\n".join(
        line if len(line) <= MAX_LINE or _json(line) is not None else b""
        for line in data.split(b"\n")
    )


def _without(data: bytes, patterns: Sequence[str]) -> bytes:
    """Removes the lines that match one of the patterns."""
    for pattern in patterns:
        expression = re.compile(pattern.encode())
        data = b"\n".join(line for line in data.split(b"\n") if not expression.search(line))
    return data


def _without_damage(data: bytes) -> bytes:
    """Removes the lines that would mislead a draft: damaged ones, and those shipped twice."""
    lines = data.split(b"\n")
    texts = pa.array(lines, pa.large_binary()).view(pa.large_string())
    dropped = Damage(texts).find_garbled(texts)
    if dropped.mean() > 0.3:
        return data
    repeats = 1 + np.flatnonzero(numbers_of(pc.equal(texts[1:], texts[:-1])))
    dropped[repeats] |= matching(texts.take(repeats), r"\d[.,]\d{3}|\d{13}")
    return b"\n".join(compress(lines, (~dropped).tolist())) if dropped.any() else data


def _no_draft(path: Path, found: str) -> TracekitError:
    return TracekitError(
        "TK210",
        "cannot guess a mapping for the log",
        at=str(path),
        found=found,
        want="rows that say who did what",
        help="tracekit explain lines shows how to say what its lines mean",
        kind=ErrorKind.UNKNOWN_FORMAT,
    )


def _annotate(logs: Collection[Path], traces: Sequence[Trace], body: str, kind: str) -> Draft:
    """Puts a comment above the mapping that says how much of the logs it reads."""
    accounts = [account for trace in traces for account in trace.accounts]
    layout = _parse_draft(body).layout
    understood = sum(
        account.used - (layout.kind == "csv" and not layout.columns) for account in accounts
    )
    ignored = sum(trace.set_aside.count_of(SkipKind.IGNORED) for trace in traces)
    total = understood + ignored + sum(account.not_understood for account in accounts)
    names = listed([path.name for path in logs])
    comment = f"Guessed from {names} ({kind}). Understood {understood:,} of {count(total, 'line')}."
    text = f"# {clean(comment)}\n\n{body}"
    return Draft(
        text=text, kind=kind, understood=understood, total=total, checkable=NO_CHECK not in body
    )


def _choose_layout(
    files: Sequence[Path],
    logs: Sequence[bytes],
    about: Collection[str],
    corrections: Sequence[str] = (),
) -> Writer:
    """Returns the writer for the first layout that a check can use, or else for the first."""
    beginnings = [log[: 1 << 22].decode("utf-8", "replace").splitlines() for log in logs]
    if len(logs) > 1:
        lines_per_log = SAMPLE // len(logs) + 1
        beginnings = [beginning[:lines_per_log] for beginning in beginnings]
    lines = [line for beginning in beginnings for line in beginning if line.strip()]
    if not lines or is_binary(logs[0]):
        raise _no_draft(files[0], first_line(logs[0]))
    is_object = lines[0].lstrip().startswith("{") and (len(lines) == 1 or _json(lines[0]) is None)
    arrays = Arrays(arrays_in(_json("\n".join(lines))) if is_object else {})
    keys = [f"corrections = {inline(list(corrections))}"] if corrections else []
    keys += arrays.selection()
    drafts = (
        _with_layout(files, logs, [*keys, *written], paths, about, arrays)
        for written, paths in _layouts(files[0], lines)
    )
    best = best_of((writer.parts.main.tables, writer) for writer in drafts if writer)
    if not best:
        raise _no_draft(files[0], shorten(lines[0]))
    return best[1]


def _with_layout(
    files: Sequence[Path],
    logs: Sequence[bytes],
    written: list[str],
    paths: list[str],
    about: Collection[str],
    arrays: Arrays,
) -> Writer | None:
    """Finds the main subject, assuming that the logs have this layout."""
    layout = _parse_layout(written)
    if layout.kind == "csv" and not layout.columns:  # keep only the first header
        logs = [logs[0], *(log.removeprefix(logs[0].partition(b"\n")[0]) for log in logs[1:])]
    data = b"\n".join(logs)
    if layout.corrections:
        paths = _list_corrected(data, layout, files[0], paths)
    table = read_table(data, layout, files[0], Needs(paths), Rejects(""))
    if not len(table):
        return None
    if layout.corrections:  # The labels of ignored rows must not suggest a subject.
        table.columns = {path: cells.without_unused() for path, cells in table.columns.items()}

    top = [DRAFTED, *_remove_absent(table)]
    # pandas gives its row numbers no name, and drafting takes an empty name for no column.
    table.columns.pop("", None)
    begins = np.cumsum([0, *(log.count(b"\n") + 1 for log in logs[:-1])])
    record_of = np.searchsorted(begins, table.lines - 1, side="right") - 1
    file = FILE if len(set(map(stem, files))) == len(files) else PATH
    table.columns[file] = Values.of(
        record_of.astype(np.int32), [stem(f) if file == FILE else str(f) for f in files]
    )
    names = [name for name in paths or table.names() if not re.fullmatch(ROW_LABELS, name)]
    columns = [name for name in names if table.column(name).present.any()]
    if {*CORE} <= {*columns}:
        columns = _without_own_subject(columns)
    table.columns |= {name: _deduplicate(table.column(name)) for name in columns}
    log = LogColumns(
        table=table,
        paths=columns,
        log=record_of,
        file=file,
        text=data[: 1 << 20].decode("utf-8", "replace"),
        is_table=layout.kind != "text" and not layout.columns,
        may_be_queue="queue" in about,
    )
    return Writer(log, top, written, about, partial(_unmatched, data, table, layout), arrays)


def _list_corrected(data: bytes, layout: Layout, file: Path, paths: list[str]) -> list[str]:
    """Returns a table's columns after its corrections. Raises TracekitError TK211 if they misfit."""
    if layout.kind == "text":
        raise not_a_table(file)
    corrections = parse_corrections(layout.corrections)
    table = read_table(data, replace(layout, corrections=()), file, Needs(paths), Rejects(""))
    corrections.require_columns(table)
    return corrections.list_view(paths, table)


def _without_own_subject(columns: list[str]) -> list[str]:
    """Leaves out what the reader of our own tables keeps, and a draft would misread."""
    ours = {name for name in columns if "." in name and find_field(name)}
    if ours:
        ours.add("name")
    return [name for name in columns if name not in ours and name != "true_time_ns"]


def _unmatched(data: bytes, table: LogTable, layout: Layout) -> list[str]:
    """Returns the lines that are not rows, unless they may be parts of a table or JSON document."""
    if layout.kind == "text" and not layout.filters:
        every = all_lines(data)
        others = every.take(difference(np.arange(len(every)), table.lines - 1)).to_pylist()
        texts = (line.decode("utf-8", "replace").removesuffix("\n") for line in others)
        return list(filter(None, texts))
    if layout.kind != "jsonl":
        return []
    return [line for line in data.decode("utf-8", "replace").split("\n") if re.match(r"\w", line)]


def _deduplicate(values: Values) -> Values:
    """Gives equal numbers the same code. Readers skip that work if most numbers differ."""
    if isinstance(values.distinct, list) or values.is_text:
        return values
    encoded = values.distinct.take(pa.array(values.codes, mask=~values.present)).dictionary_encode()
    return Values(numbers_of(encoded.indices.fill_null(-1)), encoded.dictionary)


def _remove_absent(table: LogTable) -> list[str]:
    """Removes the strings that mean "no value" from an untyped table.

    It returns the line that declares them.
    """
    if table.typed:
        return []
    no_value = word_list("@no_value")
    columns = [table.column(name) for name in table.names()]
    used = {label for values in columns for label in values.only(values.among(no_value)).labels}
    markers = [text for text in no_value if text in used]
    table.columns = {
        path: values.only(~values.among(markers)) for path, values in table.columns.items()
    }
    return [f"absent = {msgspec.json.encode(markers).decode()}"] if markers else []


def _layouts(path: Path, lines: Sequence[str]) -> Iterator[tuple[list[str], list[str]]]:
    """Yields the log's possible layouts, each as TOML.

    Each comes with the paths of its columns if they may be nested.
    """
    some = lines[:SAMPLE]
    starts_like_json = lines[0].lstrip().startswith(("[", "{"))
    are_mostly_objects = 2 * sum(line.lstrip().startswith("{") for line in some) > len(some)
    if starts_like_json or are_mostly_objects:
        table = read_table("\n".join(lines).encode(), Layout("jsonl"), path, Needs(), Rejects(""))
        texts = table.texts[:SAMPLE].to_pylist()
        objects = [row for text in texts if isinstance(row := _json(text), dict)]
        if objects:
            paths = list(
                dict.fromkeys(path for row in split_variants(objects) for path in _paths(row))
            )
            yield [], paths[:PATHS]
            return
    if max(map(len, lines)) > MAX_LINE:
        raise _no_draft(path, shorten(lines[0]))

    cells = [line for line in some if not re.search(RULED, line)]
    if names := _column_names(cells):
        toml = ["[csv]", ""]
        if len(cells) < len(some):
            toml = [f"ignore = '{RULED}'    # the table's borders and footer", "", *toml]
        yield toml, names
        return

    yield from _aligned_layout(cells)
    yield from _without_header(cells)
    for pattern in patterns_of(lines):
        quotes = "'''" if "'" in pattern else "'"
        groups = re.findall(r"\(\?<(\w+)>", pattern)
        paths = (
            [name for name in dict.fromkeys([*groups, *keys_of(some)]) if name != PAIRS]
            if PAIRS in groups
            else []
        )
        if pattern.endswith(JSON):
            inner = (path for line in some for path in _paths({"json": line[line.find("{") :]}))
            paths = [path for path in dict.fromkeys([*groups, *inner]) if path != "json"][:PATHS]
        yield ["[text]", f"pattern = {quotes}{pattern}{quotes}", ""], paths


def _aligned_layout(lines: Sequence[str]) -> list[tuple[list[str], list[str]]]:
    """Returns the layout if the lines are a table with a header and spaces between its cells."""
    names = lines[0].removeprefix("#").split() if lines else []
    named = len(set(names)) == len(names) > 2 and all(
        re.fullmatch(r"[A-Za-z_]+", name) for name in names
    )
    if not named or not all(
        len(line.split()) == len(names) and re.search(r"\d", line) for line in lines[1:]
    ):
        return []

    header = r"\s+".join(names)
    cells = r"\s+".join(rf"(?<{name}>\S+)" for name in names)
    return [
        (
            [
                f"ignore = '{header}|{RULED}'    # the header",
                "",
                "[text]",
                rf"pattern = '^\s*{cells}'",
                "",
            ],
            names,
        )
    ]


def _without_header(lines: Sequence[str]) -> list[tuple[list[str], list[str]]]:
    """Returns the layout of a table if all lines have the same number of short cells."""
    delimiter = choose_delimiter(lines[0] if lines else "")
    rows = [[cell.strip() for cell in line.split(delimiter)] for line in lines]
    alike = len(set(map(len, rows))) == 1 and len(rows[0]) > 3
    if not alike or any(re.search(" .* |=|: ", cell) for row in rows for cell in row):
        return []
    names = columns_of(rows)
    toml = ["[csv]", f"delimiter = {inline(delimiter)}", f"columns = {inline(names)}", ""]
    return [(toml, names)]


def _parse_layout(written: Sequence[str]) -> Layout:
    events = ["[event]", 'process = "x"', 'kind = "x"']
    return parse_mapping("\n".join([*written, *events]), UNSAVED).layout


def _column_names(lines: Sequence[str]) -> list[str]:
    """Returns the names in the header, if the lines have one and most others are as wide."""
    header = find_header(lines)
    if header is None or header.line == len(lines):
        return []
    names = [name for name in header.names if name]
    rows = csv.reader(lines[header.row :], delimiter=header.delimiter, skipinitialspace=True)
    widths = [len(row) for row in rows]
    is_table = widths.count(len(header.names)) > 0.8 * len(widths)
    return names if is_table and len(set(names)) == len(names) else []


def _json(text: str | bytes) -> Any:
    data = text.encode() if isinstance(text, str) else text
    try:
        return parse_json(data)
    except ValueError:
        return parse_object(data)


def _paths(row: Mapping[str, Any], before: str = "", depth: int = 0) -> Iterator[str]:
    """Yields an object's columns, even inside strings.

    Numbers keyed by process or account form one column.
    """
    for name, written in row.items():
        value = _json(written) if isinstance(written, str) and written.startswith('{"') else written
        numbers = (
            isinstance(value, dict)
            and value
            and all(type(number) is int for number in value.values())
        )
        named = is_named(name, "vclock") or has_word(name, "@accounts")
        whole = numbers and (named or all(re.search(r"\d|^.$", key) for key in value))
        whole = whole or (isinstance(value, dict) and has_word(name, "@channel"))
        if isinstance(value, dict) and depth < DEPTH and not whole:
            yield from _paths(value, f"{before}{name}.", depth + 1)
        else:
            yield f"{before}{name}"

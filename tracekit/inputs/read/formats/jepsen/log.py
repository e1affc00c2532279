"""Jepsen's operations as lines, such as ``0<tab>:invoke<tab>:read<tab>nil``.

They appear in ``history.txt``, a log, or a terminal.
"""

import re
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, difference, isin, union
from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.json.columns import BYTES_PER_STEP, Source
from tracekit.inputs.parse.lines import offsets_of, slices, with_line_feeds
from tracekit.inputs.parse.regex.matches import find_all, texts_at
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import DAMAGED, Clues
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.jepsen.beginning import Start, find_ellipses, with_ellipses
from tracekit.inputs.read.formats.jepsen.kafka import as_partitions
from tracekit.inputs.read.formats.jepsen.line_times import with_logger_times
from tracekit.inputs.read.formats.jepsen.operations import operation_columns
from tracekit.inputs.read.formats.jepsen.scan import canonical_edn, with_plain_spaces
from tracekit.inputs.read.formats.jepsen.store import with_test
from tracekit.kernels.engine import kernels
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import AnyColumn, Column
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.join import index_from_line_order
from tracekit.trace.schema import REQUIRED
from tracekit.trace.trace import NOT_AN_EVENT, Trace

NAME = "jepsen-log"
EXAMPLE = "INFO  jepsen.util - 0\t:invoke\t:write\t3"
# The bounded and possessive repetitions keep pathological lines from taking quadratic time.
LINE = re.compile(
    rb"^(?:[^\n]{0,500}?\bjepsen\.[\w.-]{1,100}(?: {1,9}-|:)?[ \t]++|[ \t>*`]*+(?:\d{1,9}[:\t][ \t]*+)?)"
    rb"(?P<process>\d+|:nemesis[\w-]*)[ \t]++:(?P<kind>invoke|ok|fail|info)[ \t]++:(?P<f>[^\s:]++)[ \t]++"
    rb"(?P<value>[^\t\n]*[^\s])[ ]*(?:\t(?P<error>[^\n]*))?$",
    re.MULTILINE,
)
_REMARK = re.compile(rb"\s+(?:<[-=]|//|# |\xe2\x86\x90)|\*\*|`")
"""Matches what people write after an operation to point at it."""
_KIND = re.compile(rb":(?:invoke|ok|fail|info)[ \t]")
SETUP = re.compile(
    rb"jepsen\.(?:core|cli)(?: {1,9}-|:)? (?:Test version \w|Test options:|Command line:|Running test:)"
)
"""Matches the lines with which a test starts. A terminal may show several tests."""
STARTED = re.compile(
    rb"Relative time begins now|[Ww]orker \d+ starting|Running worker|Running test"
)
"""Matches what a log says before the first operation of a test."""
RECOVERY = b"Waiting for recovery..."
"""Maelstrom logs this before its final reads. A map marks them with ``:final?``, but a line does
not."""
END = r"jepsen\.core(?: +-|:)? (?:Run complete|Analyzing)"
OTHER_LOGGER = r"\b(?:INFO|WARN|ERROR)\b.*(?:\] | - )[a-z][\w-]*(?:\.[\w-]+)+:? [^\d:]"
CLUES = Clues(
    harmless=r":nemesis|:type :|^\s*[\[{(#]\S*:|jepsen\.util - nemesis",
    suspect=r"(?:^|\s):(?:invoke|ok|fail|info)\s+:|\t:[^\t]*\t|jepsen\.(?:util|print)(?: +-|:)? \d+\s*(?::|$)",
    may_be_torn=True,
)
"""The analysis at the end of a log quotes operations, as maps."""
SECOND_OPERATION = r"(?:\d|:nemesis[\w-]*)[ \t]+:(?:invoke|ok|fail|info)[ \t]+:[^\s:]+[ \t]"
COLON = ord(":")


def can_read(path: Path, head: bytes) -> bool:
    """Whether a line is an operation, or one with which Jepsen starts a test."""
    head = with_plain_spaces(head)
    if b"jepsen.c" in head and SETUP.search(head):
        return True
    return bool(_KIND.search(head)) and LINE.search(with_line_feeds(head)) is not None


def read(path: Path) -> list[Trace]:
    """Reads the history of each test in the file, and skips other output. O(bytes).

    The order of the lines becomes the history's `index`.

    If an `info` or `fail` has a keyword such as ``:timed-out`` in place of its value, that keyword
    becomes its `error`.

    Raises
    ------
    TracekitError: TK201 if no line is a history line.
    """
    return read_chunk(path, ChunkScope())


def read_chunk(path: Path, scope: ChunkScope) -> list[Trace]:
    """Reads a file that holds some lines of a log. Raises TracekitError like `read`."""
    data = with_line_feeds(with_plain_spaces(read_text(path)))
    spans = find_all(LINE, data, 0, len(data))
    if not len(spans) and SETUP.search(data):
        raise TracekitError(
            "TK201",
            "this Jepsen log has no operations",
            at=str(path),
            found="a test that ended during its setup",
            help="the end of the log may say why; if the test did run, name its history.edn",
            kind=ErrorKind.EMPTY_FILE,
        )
    if not len(spans):
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")

    starts = np.array(
        [data.rfind(b"\n", 0, match.start()) + 1 for match in SETUP.finditer(data)], np.int64
    )
    before, first = np.unique(np.searchsorted(spans[:, 0, 0], starts), return_index=True)
    cuts = [0, *starts[first[(before > 0) & (before < len(spans))]].tolist(), len(data)]
    feeds = offsets_of(b"\n", data)
    traces = []
    for number, (begin, end) in enumerate(pairwise(cuts), 1):
        own = spans[slice(*np.searchsorted(spans[:, 0, 0], [begin, end]))]
        trace = _history(path, data, begin, end, own, feeds, scope)
        before_first = data[begin : own[0, 0, 0]]
        is_cut = b"jepsen worker" in data[slice(*own[0, 0])] and not STARTED.search(before_first)
        start = Start.NOT_LOGGED if is_cut else Start.UNKNOWN
        trace = with_test(trace, path, before_first, start if scope.is_start else Start.EARLIER)
        traces.append(trace if len(cuts) == 2 else replace(trace, path=f"{path}#{number}"))
    return traces


def is_operation(line: bytes) -> bool:
    """Whether a line is an operation."""
    return LINE.match(with_plain_spaces(line).rstrip(b"\r\n")) is not None


def _history(
    path: Path, data: bytes, begin: int, end: int, spans: Int64, feeds: Int64, scope: ChunkScope
) -> Trace:
    """Reads the operations in one stretch of the text.

    feeds: the offsets of all line feeds.
    """
    first_line_number = int(np.searchsorted(feeds, begin)) + 1
    rejects = Ledger(path.name, NAME, data[begin:end], first_line_number, scope)

    def skip(numbers: Int64, reason: str) -> None:
        rejects.add_many(
            numbers.tolist(), reason, lambda k: _text_of_line(data, feeds, int(numbers[k]))
        )

    lines = np.searchsorted(feeds, spans[:, 0, 0]) + 1
    rejects.use(lines)
    rejects.ignore(_other_output(rejects, lines))
    skip(rejects.unexplained(r"\S"), NOT_AN_EVENT)

    columns, inferred, unparsed = _columns(data, spans)
    glued = _with_second_operation(data, spans)
    unparsed = difference(unparsed, glued)
    skip(lines[unparsed], "the value is not EDN")
    skip(lines[glued], DAMAGED)

    kept = np.delete(np.arange(len(spans)), concat(unparsed, glued))
    columns = {
        name: column.take(kept)
        for name, column in columns.items()
        if name in (*REQUIRED, "value") or column.filled[kept].any()
    }
    columns["index"] = Column(np.arange(len(kept)))
    columns["line"] = Column(lines[kept])
    columns["source"] = constant(path.name, len(kept))

    # What the clients do after the recovery is final.
    recovery = data.find(RECOVERY, begin, end)
    if recovery >= 0:
        scope.keep.append(int(np.searchsorted(feeds, recovery)) + 1)
        is_client = ~_begins_with_colon(data, spans[kept, LINE.groupindex["process"]])
        is_final = is_client & (spans[kept, 0, 0] > recovery)
        columns["final?"] = coded(["true"], np.where(is_final, 0, -1))

    trace = assemble(
        columns, at=str(path), path=str(path), inferred=(*inferred, index_from_line_order())
    )
    trace = spell_out_nil(trace)
    # Only whole files can be interleaved so that each keeps the order of its lines.
    if not scope.is_chunked:
        starts_test = SETUP.search(data, begin, spans[0, 0, 0]) is not None
        trace = with_logger_times(
            trace, slices(data, concat(0, feeds + 1)), starts_test=starts_test
        )

    ellipses = find_ellipses(rejects, lines)
    trace = as_partitions(rejects.close(trace, CLUES), ellipses)
    return with_ellipses(trace, ellipses)


def _with_second_operation(data: bytes, spans: Int64) -> Int64:
    """Returns the rows whose value or error runs into another operation after a lost line feed."""
    rests = np.stack([spans[:, LINE.groupindex["value"], 0], spans[:, 0, 1]], axis=1)
    long = np.flatnonzero(rests[:, 1] - rests[:, 0] > len("0 :ok :r"))
    texts = texts_at(data, rests[long])
    if texts.texts is None:
        return long[:0]
    rows: Int64 = long[hold_any([SECOND_OPERATION], texts.texts)[texts.array]]
    return rows


def _other_output(rejects: Ledger, operations: Int64) -> Int64:
    """Returns the lines of other loggers, and those that describe the test or its results.

    operations: their lines.
    """
    lines, logged, setup, end = (
        rejects.unexplained(wanted, unless=CLUES.suspect)
        for wanted in (r"\S", OTHER_LOGGER, SETUP.pattern.decode(), END)
    )
    first = operations[0] if len(setup) else 0
    last = max(end[0], operations[-1]) if len(end) else np.inf
    return union(lines[(lines < first) | (lines > last)], logged)


def _text_of_line(data: bytes, feeds: Int64, line: int) -> str:
    start = feeds[line - 2] + 1 if line > 1 else 0
    end = feeds[line - 1] if line <= len(feeds) else len(data)
    return data[start:end].decode("utf-8", "replace")


def _columns(data: bytes, spans: Int64) -> tuple[dict[str, AnyColumn], tuple[str, ...], Int64]:
    """Returns the columns of all history lines, the guesses, and the rows with a non-EDN value."""
    process, kind, f, value, error = (
        spans[:, LINE.groupindex[name]].copy() for name in LINE.groupindex
    )
    fault = _begins_with_colon(data, process)
    kinds = texts_at(data, kind)
    failed = isin(kinds.array, [kinds.code("info"), kinds.code("fail")]) & ~fault
    why = failed & _begins_with_colon(data, value)
    error[why] = value[why]
    value[why] = -1
    source = Source(data, False, len(data) // BYTES_PER_STEP, canonical_edn)
    _split_errors(source, value, error, failed)
    error[_begins_with_colon(data, error), 0] += 1
    bad: dict[int, str] = {}
    columns, inferred = operation_columns(
        source,
        value,
        process=texts_at(data, process),
        kind=kinds,
        f=texts_at(data, f),
        key=None,
        fault=fault,
        bad=bad.setdefault,
    )
    return columns | {"error": texts_at(data, error)}, inferred, np.array(sorted(bad), np.int64)


def _split_errors(source: Source, value: Int64, error: Int64, failed: Bool) -> None:
    """Splits an error or a remark from the value if only spaces separate them.

    The value is the first form.
    """
    ends = np.empty(len(value), np.int64)
    kernels("edn.forms", source.work).first_forms(
        source.data, source.json, value, ends, source.stack
    )
    has_more_text = (value[:, 0] >= 0) & (ends < value[:, 1])
    lacks_error = error[:, 0] < 0
    for row in np.flatnonzero(has_more_text & lacks_error).tolist():
        end = int(ends[row])
        if not failed[row] and not _REMARK.match(source.data, end):
            continue
        rest = source.data[end : value[row, 1]]
        gap = len(rest) - len(rest.lstrip())
        error[row] = end + gap, value[row, 1]
        value[row, 1] = end


def _begins_with_colon(data: bytes, spans: Int64) -> Bool:
    """Returns which ranges are non-empty and start with a colon.

    An empty range may lie at the end of the file.
    """
    begin, end = spans.T
    there: Bool = (begin >= 0) & (begin < end)
    there[there] = np.frombuffer(data, np.uint8)[begin[there]] == COLON
    return there


FORMAT = Format(
    name=NAME,
    summary="Jepsen's log lines (jepsen.log, history.txt)",
    can_read=can_read,
    read=read,
    scattered=True,
    example=EXAMPLE,
    refines="jepsen-edn",
)

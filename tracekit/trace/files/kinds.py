"""Tells whether a file is an earlier output, which a new one of the same kind may replace.

A shell turns ``--report *.parquet`` into ``--report a.parquet b.parquet``, so an output's name
proves nothing. Its first bytes do. Other programs write most of these formats too, so a pattern
matches only our own layout. It must also match that of every release.
"""

import re
from collections.abc import Callable
from itertools import islice
from pathlib import Path
from typing import NamedTuple

lazy import pyarrow as pa
lazy import pyarrow.parquet as pq

HEAD = 1 << 16
_XML = rb"\s*(?:<\?xml[^>]*>\s*)?"


class FileKind(NamedTuple):
    """What an output holds.

    Attributes
    ----------
    name: a noun with its article.
    start: matches the first `HEAD` bytes of such a file.
    confirms: looks further, if those do not tell.
    """

    name: str
    start: bytes
    confirms: Callable[[Path], bool] | None = None

    def includes(self, path: Path) -> bool:
        """Whether a file is of this kind."""
        if not re.match(self.start, read_head(path)):
            return False
        return self.confirms is None or self.confirms(path)


def read_head(path: Path) -> bytes:
    """Returns the first `HEAD` bytes of a file."""
    with path.open("rb") as file:
        return file.read(HEAD)


def _has_trace_columns(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            schema = pq.read_schema(file)
    except OSError, ValueError, pa.ArrowException:
        return False
    is_ours = "seq" in schema.names or b"tracekit.run" in (schema.metadata or {})
    return is_ours and {"process", "kind"} <= set(schema.names)


def _lists_columns(path: Path) -> bool:
    """A recorder's log begins like a converted one, but cannot know its columns in advance."""
    with path.open("rb") as file:
        return b'"tracekit.columns":' in file.readline()


def _has_our_title(path: Path) -> bool:
    """Whether a page has a report's title, which may list so many logs that it exceeds `HEAD`."""
    # The page of a large run is in ASCII, so its dot is a character reference.
    ours = rb"<title>(?:tracekit report|[^<]* (?:\xc2\xb7|&#183;) tracekit)</title>"
    with path.open("rb") as file:
        return re.search(ours, b"".join(islice(file, 20))) is not None


PARQUET = FileKind("a Parquet trace", rb"PAR1", _has_trace_columns)
JSONL = FileKind("a trace converted to JSON Lines", rb'\{"tracekit\.version":', _lists_columns)
CSV = FileKind("a trace converted to CSV", rb'"process","seq","kind"')
SHIVIZ = FileKind("an export for ShiViz", rb'[^\n]*\n[^\n]* \{"[^\n]*":\d+\}\n')
JEPSEN = FileKind("an export for Jepsen", rb"\{:index 0, :process \d+, :type :invoke, .*:client ")
OTLP_JSON = FileKind("an export of spans", rb'\{"resourceSpans":.*?"scopeSpans":\[\{"spans":')
PERFETTO = FileKind("an export for Perfetto", rb'\{"displayTimeUnit":.*"name":"tracekit"')
DOT = FileKind("an export for Graphviz", rb"strict digraph\s+\{\s*node \[.*colorscheme=pastel1")
GRAPHML = FileKind(
    "an export in GraphML",
    _XML + rb'<graphml\b[^>]*>\s*(?:<graph [^>]*/>|[\s\S]*attr\.name="event")',  # It may be empty.
)
MERMAID = FileKind("an export for Mermaid", rb"sequenceDiagram\n(?:$| +participant p\d+ as )")
OTLP_PROTOBUF = FileKind(
    "a recording in OTLP protobuf",
    # A request begins with two nested messages. The control character rules out blank lines.
    rb"(?s)\n[\x80-\xff]{0,4}[\x00-\x7f][\n\x12].{0,999}?[\x00-\x08\x10\x12]",
)

REPORT = FileKind("an HTML report from tracekit", rb"<!doctype html>\n", _has_our_title)
ASSET = FileKind(
    "a style or script of tracekit's reports",
    rb'/\* Verdict colou?rs |"use strict";\n\(\(\) => \{\nconst modules |/\*\*\n\* plotly\.js ',
)
RESULT = FileKind("a JSON result", rb'\s*\{\s*"schema": ?"tracekit\.(?:results?|finding|stall)/')
JUNIT = FileKind("a JUnit report from tracekit", _XML + rb'<testsuites [^>]*name="tracekit"')
SARIF = FileKind(
    "a SARIF report from tracekit",
    rb'(?s)\s*\{\s*"\$schema": ?"[^"]*sarif.*?"driver": ?\{\s*"name": ?"tracekit"',
)
GITLAB = FileKind(
    "a GitLab report from tracekit",
    rb'\s*\[\s*(?:\]\s*$|\{\s*"check_name": ?"([^"]*)",\s*"description": ?"\1: )',
)
BASELINE = FileKind("a baseline", rb"", lambda path: b"tracekit.baseline/" in path.read_bytes())
STATE = FileKind("a state of --follow", rb'\{"schema": ?"tracekit\.state/')

_RECOGNIZED = (
    PARQUET, JSONL, CSV, JEPSEN, OTLP_JSON, PERFETTO, DOT, GRAPHML, MERMAID, REPORT, RESULT, JUNIT,
    SARIF, STATE,
)  # fmt: skip


def describe_mismatch(path: Path, wanted: FileKind) -> str:
    """Says what a file is, as far as that is known, and what it is not."""
    for kind in _RECOGNIZED:
        if kind.includes(path):
            return f"{kind.name}, not {wanted.name}"
    return f"a file that is not {wanted.name}"

"""The report of logs that made no run: their summary, and their lines merged by time.

It needs no script, so the browser's own search finds every line.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pyarrow.compute as pc
from markupsafe import Markup

from tracekit.analysis.summary.layout import abbreviate
from tracekit.analysis.summary.model import LogSummary
from tracekit.base.arrays import Int64, order_by
from tracekit.base.words import shorten
from tracekit.inputs.find.paths import relative
from tracekit.inputs.lines.files import open_logs
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.table import LineTable, on_one_clock
from tracekit.inputs.lines.texts import Text
from tracekit.report.html.lines import MAX_LINE_LENGTH
from tracekit.report.html.log_summary import list_sections
from tracekit.report.html.page import load_template, write_assets
from tracekit.report.html.scripts import STYLE, page_style
from tracekit.trace.columns import numbers_of
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole

MARKUP = 70
"""About this many characters surround each line."""
BLOCK = 200
"""The browser lays out only the blocks of this many lines that are in view."""
COLORS = 6


class Line(NamedTuple):
    """A line on the page. source: its ``file:line``, of which `label` is a short form."""

    source: str
    label: str
    style: str
    text: str


def write_logs_page(
    summary: LogSummary,
    logs: Sequence[Path],
    advice: str,
    path: str,
    size: int,
    assets: str | None,
    lines: str,
) -> None:
    """Writes the page. The last four arguments, and the errors, are those of `write_report`."""
    sections = list_sections(summary, shows_text=lines != "none")
    texts = open_logs(logs) if lines == "all" else {}
    tables, total = _read_ends(texts, size - len(page_style()))
    listed = list(_merge(tables)) if tables else []
    cited = {row.source for section in sections for row in (*section.rows, *section.folded)}
    styles = "'unsafe-inline'" if assets is None else "'self'"
    text = load_template("logs_page.html").render(
        summary=summary,
        sections=sections,
        advice="" if lines == "none" else advice,
        blocks=[listed[start : start + BLOCK] for start in range(0, len(listed), BLOCK)],
        listed=len(listed),
        total=total,
        linked=cited.intersection(line.source for line in listed),
        untimed=[name for name, table in tables.items() if not table.times.local.any()],
        policy=Markup(
            f"default-src 'none'; style-src {styles}; base-uri 'none'; form-action 'none'"
        ),
        assets=assets and relative(assets, Path(path).parent),
        style=Markup(page_style()),
    )
    if assets is not None:
        write_assets(assets, {STYLE: page_style()})
    write_whole(path, lambda file: file.write(text.encode()), kinds.REPORT, "the report")


def _read_ends(texts: dict[str, Text], room: int) -> tuple[dict[str, LineTable], int]:
    """Returns the last lines of each log that fit into `room` characters, and the count of all."""
    total = 0
    tables: dict[str, LineTable] = {}
    for name, text in texts.items():
        for piece in text.oldest_first().tables():
            tables[name] = tables[name].followed_by(piece) if name in tables else piece
            total += len(piece)
            tables = _share_room(tables, room)
    return {name: table for name, table in tables.items() if table}, total


def _share_room(tables: dict[str, LineTable], room: int) -> dict[str, LineTable]:
    """Keeps the same number of characters from the end of each log, unless it has fewer."""
    sizes = {name: _measure(table)[::-1].cumsum() for name, table in tables.items()}
    kept: dict[str, int] = {}
    for name in sorted(tables, key=lambda name: sizes[name].max(initial=0)):
        fitting = sizes[name][sizes[name] <= room // (len(tables) - len(kept))]
        kept[name] = len(fitting)
        room -= int(fitting.max(initial=0))
    return {
        name: table.take(np.arange(len(table) - kept[name], len(table)))
        for name, table in tables.items()
    }


def _measure(table: LineTable) -> Int64:
    lengths = numbers_of(pc.binary_length(table.texts))
    escapes = numbers_of(pc.count_substring(table.texts, '"')) * len("#34;")
    sizes: Int64 = np.minimum(lengths, MAX_LINE_LENGTH) + escapes + MARKUP
    return sizes


def _merge(tables: dict[str, LineTable]) -> Iterator[Line]:
    """Yields the lines by time. Each log keeps its order, and one without times comes last."""
    labels = abbreviate(list(tables))
    lines: list[Line] = []
    for color, (name, table) in enumerate(tables.items()):
        label = labels.get(name, name) if name == table.file else name.partition(" in ")[0]
        levels = table.levels[table.heads].tolist()
        for at, text in enumerate(table.texts.to_pylist()):
            style = f"c{color % COLORS} {Level(levels[at]).name.lower()}"
            text = shorten(text.expandtabs(4), MAX_LINE_LENGTH)
            lines.append(Line(table.place(at), f"{label}:{abs(table.numbers[at])}", style, text))
    times = [np.maximum.accumulate(own) for own in on_one_clock(list(tables.values()))]
    return (lines[at] for at in order_by(np.concatenate(times)).tolist())

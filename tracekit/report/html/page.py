"""The page itself: findings as plain HTML, data as inert JSON, style and script in one file that asks for no other."""

from __future__ import annotations

import base64
import hashlib
import json
import math
import os
import re
from collections.abc import Sequence
from functools import cache
from operator import methodcaller
from pathlib import Path
from typing import Any

import jinja2
from markupsafe import Markup

from tracekit.base.words import duration
from tracekit.execution import Execution
from tracekit.report.divergence import Divergence
from tracekit.report.html.data import SIZE, Report
from tracekit.report.html.packing import squeezed, visible
from tracekit.report.html.scripts import page_script, static
from tracekit.report.terminal import extent
from tracekit.results import Result
from tracekit.trace.output import unwritable, write_whole

Runs = Sequence[tuple[Result, Execution]]
PathLike = os.PathLike[str] | str
STYLE, SCRIPT, PLOTLY = "style.css", "report.js", "plotly.js"
NANOSECONDS = re.compile(r",?[ _]ns(?![a-z])")
DATA = "<!--data-->"
"""Stands for the data until it is known how much room the rest leaves. Escaped text cannot contain it."""


def write_report(
    runs: Runs | Result,
    execution: Execution | PathLike,
    path: PathLike | None = None,
    /,
    *,
    size: int = SIZE,
    assets: PathLike | None = None,
) -> None:
    """Writes the page of one analysis, ``write_report(result, execution, path)``, or of several,
    ``write_report([(result, execution), ...], path)``.

    Parameters
    ----------
    size: how many characters it may have, about.
    assets: a folder for style and script, where a server's policy forbids those within a page.

    Raises
    ------
    TracekitError: TK109 where the file cannot be written.
    """
    several = isinstance(runs, Sequence)
    place = execution if several else path
    assert isinstance(place, str | os.PathLike), "where to write it"
    pairs = runs if isinstance(runs, Sequence) else [(runs, execution)]
    beside = None if assets is None else os.path.relpath(assets, Path(place).parent)
    reports = [Report(r, e, f"{k}/" if len(pairs) > 1 else "") for k, (r, e) in enumerate(pairs, 1)]  # type: ignore[arg-type]
    text = page(reports, size, beside).encode()
    if assets is not None:
        try:
            Path(assets).mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise unwritable("the report's assets", assets, error) from None
        for name, content in ((STYLE, static(STYLE)), (SCRIPT, page_script()), (PLOTLY, static(f"vendor/{PLOTLY}"))):
            write_whole(Path(assets, name), methodcaller("write", content.encode()), "the report's assets")
    write_whole(place, lambda file: file.write(text), "the report")


def render_report(result: Result, execution: Execution) -> str:
    """The page of one analysis as text."""
    return page([Report(result, execution)])


def write_difference(divergence: Divergence, results: Sequence[Result], path: PathLike) -> None:
    """Writes the page of two runs, which opens where they diverge. Raises as `write_report`."""
    reports = [Report(results[k], run, f"{k + 1}/", (divergence, k)) for k, run in enumerate(divergence.runs)]
    text = page(reports).encode()
    write_whole(path, lambda file: file.write(text), "the report")


def page(reports: Sequence[Report], size: int = SIZE, assets: str | None = None, window: int = 0) -> str:
    """The page as text.

    assets: where style and script are; None: in the page.
    window: if a server hands out the events that the page lacks, how many in a row it may ask for.
    """
    script, plotly = page_script(), static(f"vendor/{PLOTLY}")
    packed = _packed(plotly) if assets is None else ""
    allowed = (
        f"script-src {_hash(script)} {_hash(plotly)}; style-src 'unsafe-inline'"
        if assets is None
        else "script-src 'self'; style-src 'self'"
    )
    allowed += "; connect-src 'self'" if window else ""
    frame = _template().render(
        reports=reports,
        policy=Markup(f"default-src 'none'; {allowed}; base-uri 'none'; form-action 'none'"),
        assets=assets,
        style=Markup(static(STYLE)),
        script=Markup(script),
        plotly=packed,
        data=Markup(DATA),
    )
    room = (size - len(frame)) // len(reports)
    return frame.replace(DATA, inert({"window": window, "runs": [report.data(room) for report in reports]}), 1) + "\n"


@cache
def _template() -> jinja2.Template:
    environment = jinja2.Environment(
        autoescape=True, trim_blocks=True, lstrip_blocks=True, undefined=jinja2.StrictUndefined,
        finalize=lambda value: value if isinstance(value, Markup) else visible(value),
    )  # fmt: skip
    environment.filters |= {
        "parts": _parts, "spoken": _spoken, "told": _told, "heading": _heading,
        "counted": lambda check: extent([check]) or "nothing",
    }  # fmt: skip
    return environment.from_string(static("page.html"))


@cache
def _packed(script: str) -> str:
    return squeezed(script.encode())


def _parts(text: str) -> list[tuple[bool, str]]:
    """Paragraphs of a check's page; those with deeper indentation keep their lines."""
    parts = [part for part in text.split("\n\n") if part.strip()]
    return [(any(line.startswith("  ") for line in part.splitlines()), part) for part in parts]


def _spoken(text: str) -> list[tuple[bool, str]]:
    """A text in pieces, and whether each stood between backticks."""
    return [(k % 2 == 1, piece) for k, piece in enumerate(text.split("`")) if piece]


def _told(value: Any, name: str = "") -> str:
    """A fact as people read it. name: says whether its numbers are nanoseconds."""
    if isinstance(value, bool) or value is None:
        return "–" if value is None else str(value).lower()
    if isinstance(value, int | float) and NANOSECONDS.search(name) and math.isfinite(value):
        return "-" * (value < 0) + duration(round(abs(value)))
    if isinstance(value, int | float):
        return f"{value:,}" if isinstance(value, int) else f"{value:.7g}"
    if isinstance(value, list | tuple):
        more = f" and {len(value) - 20} more" if len(value) > 20 else ""
        members = [f"({_told(one)})" if isinstance(one, list | tuple) else _told(one, name) for one in value[:20]]
        return ", ".join(members) + more
    return value if isinstance(value, str) else json.dumps(value, default=str, ensure_ascii=False)[:2000]


def _heading(name: str) -> str:
    """The name of a fact, without a unit that its value has."""
    return NANOSECONDS.sub("", name).replace("_", " ")


def inert(value: Any) -> str:
    """JSON that no HTML parser can take for markup: ASCII, without ``<``, ``>`` and ``&``.

    Text that is not valid Unicode (single surrogates) stays what it is, as an escape.
    """
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=True, allow_nan=False)
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _hash(script: str) -> str:
    """The source expression of Content-Security-Policy that allows exactly this inline script."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()}'"

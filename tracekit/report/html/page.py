"""Assembles the self-contained page.

It has the findings as plain HTML, the data as inert JSON, the style sheet and the script.
"""

import base64
import hashlib
import json
import math
import os
import re
from collections.abc import Collection, Mapping, Sequence
from functools import cache, partial
from operator import methodcaller
from pathlib import Path
from typing import Any

import jinja2
from markupsafe import Markup

from tracekit.analysis.result import RunResult
from tracekit.base.statements import facts_of, plain_of
from tracekit.base.words import as_sentence, count, duration
from tracekit.execution import Execution
from tracekit.inputs.find.paths import relative
from tracekit.report.assumptions import reword_alone
from tracekit.report.html.cached import CompiledTemplates, compress_script
from tracekit.report.html.data import SIZE, Report
from tracekit.report.html.lines_privacy import validate_choice
from tracekit.report.html.packing import visible
from tracekit.report.html.scripts import PLOTLY, SCRIPT, STYLE, page_script, page_style, static
from tracekit.report.measurements import extent
from tracekit.report.next_steps import next_steps, own_steps
from tracekit.results import CheckResult, Verdict
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable, unwritable, write_whole
lazy from tracekit.report.ci.groups import RunGroup
lazy from tracekit.report.divergence import Divergence
lazy from tracekit.report.html.groups import RunIndex

Runs = Sequence[tuple[RunResult, Execution]]
PathLike = os.PathLike[str] | str
NANOSECONDS = re.compile(r",?[ _]ns(?![a-z])")
DATA = "<!--data-->"
"""A placeholder for the data, whose size limit depends on the rest of the page. Escaped text cannot
contain it."""
LARGE_RUN = 20_000


def write_report(
    runs: Runs | RunResult,
    execution: Execution | PathLike,
    path: PathLike | None = None,
    /,
    *,
    size: int = SIZE,
    assets: PathLike | None = None,
    arguments: Sequence[Sequence[str]] = (),
    lines: str = "used",
    groups: Sequence[RunGroup] | None = None,
    missing: Sequence[str] = (),
) -> None:
    """Writes the report of one analysis or of several.

    Call it as ``write_report(result, execution, path)`` or ``write_report([(result, execution),
    ...], path)``.

    Parameters
    ----------
    size: the approximate size limit, in characters.
    assets: a folder for the style sheet and the scripts, for servers whose policy forbids inline
        ones.
    arguments: for each run, the arguments that read it again. The page uses them in the commands
        that it suggests.
    lines: which original lines to list: ``used`` for those that gave events, ``all``, or ``none``.
    groups: how several runs are grouped, by their positions. The default is by reason of failure.
    missing: the names of other runs, which could not be read or checked.

    Raises
    ------
    TracekitError: TK109 if a file cannot be written, TK305 if it holds something of another kind.
    """
    several = isinstance(runs, Sequence)
    target = execution if several else path
    assert isinstance(target, str | os.PathLike), "where to write it"
    require_replaceable(target, kinds.REPORT)
    pairs = runs if isinstance(runs, Sequence) else [(runs, execution)]
    assets_url = None if assets is None else relative(Path(assets), Path(target).parent)
    reports = [Report(r, e, f"{k}/" if len(pairs) > 1 else "") for k, (r, e) in enumerate(pairs, 1)]  # type: ignore[arg-type]
    for report, words in zip(reports, arguments, strict=False):
        report.arguments = words

    for report in reports:
        report.which_lines = validate_choice(lines)
    index = None
    if len(reports) > 1:
        traces = [run.trace for _, run in pairs]  # type: ignore[union-attr]
        index = RunIndex(reports, traces, groups, missing)
    text = page(reports, size, assets_url, index=index).encode()
    if assets is not None:
        plotly = static(f"vendor/{PLOTLY}")
        write_assets(assets, {STYLE: page_style(), SCRIPT: page_script(), PLOTLY: plotly})
    write_whole(target, lambda file: file.write(text), kinds.REPORT, "the report")


def write_assets(folder: PathLike, files: Mapping[str, str]) -> None:
    """Writes the files that a page refers to. Raises like `write_report`."""
    try:
        Path(folder).mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise unwritable("the report's assets", folder, error) from None
    for name, content in files.items():
        write = methodcaller("write", content.encode())
        write_whole(Path(folder, name), write, kinds.ASSET, "the report's assets")


def render_report(result: RunResult, execution: Execution) -> str:
    """Renders the report of one analysis as a string."""
    return page([Report(result, execution)])


def write_difference(divergence: Divergence, results: Sequence[RunResult], path: PathLike) -> None:
    """Writes a report that compares two runs and opens where they diverge.

    Raises like `write_report`.
    """
    reports = [
        Report(results[k], run, f"{k + 1}/", (divergence, k))
        for k, run in enumerate(divergence.runs)
    ]
    text = page(reports).encode()
    write_whole(path, lambda file: file.write(text), kinds.REPORT, "the report")


def page(
    reports: Sequence[Report],
    size: int = SIZE,
    assets: str | None = None,
    window: int = 0,
    index: RunIndex | None = None,
) -> str:
    """Renders the page as a string.

    assets: the folder of the style sheet and the scripts, or None to inline them.
    window: how many consecutive events the page may request, if a server provides those that it
        lacks.
    index: the groups of the runs. Without it, all runs are included and share the room equally.
    """
    script = page_script()
    plotly = static(f"vendor/{PLOTLY}")
    packed = compress_script(plotly) if assets is None else ""
    if assets is None:
        allowed = f"script-src {_hash(script)} {_hash(plotly)}; style-src 'unsafe-inline'"
    else:
        allowed = "script-src 'self'; style-src 'self'"

    allowed += "; connect-src 'self'" if window else ""
    render = partial(
        load_template("page.html").render,
        index=index,
        reports=reports,
        policy=Markup(f"default-src 'none'; {allowed}; base-uri 'none'; form-action 'none'"),
        assets=assets,
        style=Markup(page_style()),
        script=Markup(script),
        plotly=packed,
        data=Markup(DATA),
    )
    if index:
        room = size - len(render(parts=[], included=()))
        included = index.fill(room, _render_run)
        frame = render(parts=[part.html for part in included.values()], included=included)
        runs = [part.data for part in included.values()]
    else:
        frame = render(parts=map(_render_run, reports))
        room = (size - len(frame)) // len(reports)
        runs = [report.data(room) for report in reports]

    if sum(report.result.trace.events for report in reports) > LARGE_RUN:
        # One character beyond ASCII makes a browser decode the whole file slowly, and in one task.
        frame = frame.encode("ascii", "xmlcharrefreplace").decode()
    return frame.replace(DATA, inert({"window": window, "runs": runs}), 1) + "\n"


def _render_run(report: Report, explained: Collection[str] = ()) -> Markup:
    """Renders a run's articles, without the documentation of checks that are already explained."""
    return Markup(load_template("run.html").render(report=report, explained=explained))


@cache
def load_template(name: str) -> jinja2.Template:
    """Returns a template in ``static/``, which escapes every value."""
    environment = jinja2.Environment(
        loader=jinja2.FunctionLoader(static),
        bytecode_cache=CompiledTemplates(),
        optimized=False,  # Folding constants takes longer than it saves.
        autoescape=True,
        trim_blocks=True,
        lstrip_blocks=True,
        undefined=jinja2.StrictUndefined,
        finalize=lambda value: value if isinstance(value, Markup) else visible(value),
    )
    environment.filters |= {
        "paragraphs": _paragraphs,
        "code_spans": _code_spans,
        "counted": count,
        "fact": _format_fact,
        "heading": _heading,
        "without_finding": _without_finding,
        "in_plain_words": reword_alone,
        "what_to_try": _what_to_try,
        "extent": extent,
        "sentence": as_sentence,
    }
    return environment.get_template(name)


def _paragraphs(text: str) -> list[tuple[bool, str]]:
    """Splits a check's documentation into paragraphs. Indented ones are flagged as preformatted."""
    parts = [part for part in text.split("\n\n") if part.strip()]
    return [(any(line.startswith("  ") for line in part.splitlines()), part) for part in parts]


def _code_spans(text: str) -> list[tuple[bool, str]]:
    """Splits a string into pieces, each with a flag that says whether it was between backticks."""
    return [(k % 2 == 1, piece) for k, piece in enumerate(text.split("`")) if piece]


def _format_fact(value: Any, name: str = "") -> str:
    """Formats a fact for reading. Its name shows whether its numbers are nanoseconds."""
    if isinstance(value, bool) or value is None:
        return "–" if value is None else str(value).lower()
    if isinstance(value, int | float) and NANOSECONDS.search(name) and math.isfinite(value):
        sign = "-" if value < 0 else ""
        return sign + duration(round(abs(value)))
    if isinstance(value, int | float):
        return f"{value:,}" if isinstance(value, int) else f"{value:.7g}"
    if isinstance(value, list | tuple):
        more = f" and {len(value) - 20} more" if len(value) > 20 else ""
        members = [
            f"({_format_fact(one)})" if isinstance(one, list | tuple) else _format_fact(one, name)
            for one in value[:20]
        ]
        return ", ".join(members) + more
    if isinstance(value, str):
        return value
    return json.dumps(value, default=str, ensure_ascii=False)[:2000]


def _without_finding(reason: str) -> str:
    """A reason without the suspected violation it quotes, which the article's heading shows."""
    return str(facts_of(reason).get("caveat", plain_of(reason)))


def _what_to_try(check: CheckResult) -> Sequence[str]:
    return (
        next_steps([check])
        if check.verdict is Verdict.UNKNOWN
        else [*own_steps(check.reasons), *check.tried]
    )


def _heading(name: str) -> str:
    """The name of a fact without its unit, which the formatted value shows."""
    return NANOSECONDS.sub("", name).replace("_", " ")


def inert(value: Any) -> str:
    """Serializes to JSON that an HTML parser cannot mistake for markup.

    The result is ASCII without ``<``, ``>`` or ``&``.

    Invalid Unicode (lone surrogates) is preserved as an escape.
    """
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=True, allow_nan=False)
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _hash(script: str) -> str:
    """The Content-Security-Policy source expression that allows exactly this inline script."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()}'"

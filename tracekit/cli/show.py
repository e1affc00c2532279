"""tracekit show"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any
lazy import webbrowser
lazy from threading import Thread
lazy from urllib.parse import quote

import click

from tracekit.base import shell
from tracekit.cli.analyze import GROUPS
from tracekit.cli.completion import offer
from tracekit.cli.grouped import Brief, GroupedCommand
from tracekit.cli.one_run import given_options, read_with_settings, run_options
from tracekit.cli.output import emit
from tracekit.cli.reading_options import BRIEF_READING
from tracekit.cli.text import read_one, status, style, width
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import Choice, as_options, with_lines
lazy from tracekit.analysis.causes import with_server_events
lazy from tracekit.analysis.whole import analyze, title
lazy from tracekit.analysis.withholding import withhold
lazy from tracekit.base.words import clean, count, listed, wrapped
lazy from tracekit.checks.request.requests import Requests, spans_recorded
lazy from tracekit.checks.request.waterfall import waterfall
lazy from tracekit.execution import Execution, Options
lazy from tracekit.explain.paths.picture import draw_path
lazy from tracekit.explain.paths.steps import SLOWEST, Paths
lazy from tracekit.explain.why import explain
lazy from tracekit.order.cuts import unjoined
lazy from tracekit.order.global_states.expressions import fields_of, parse
lazy from tracekit.order.global_states.selection import events_where
lazy from tracekit.order.predicates import Detection, possibly
lazy from tracekit.report.explanation import explanation_text
lazy from tracekit.report.html.axis import Numbering
lazy from tracekit.report.html.data import Report
lazy from tracekit.report.html.server import ReportServer
lazy from tracekit.report.lanes import describe_links, lanes, neighbourhood
lazy from tracekit.report.listing import listing
lazy from tracekit.report.overview import overview
lazy from tracekit.report.state.caveats import describe_caveats
lazy from tracekit.report.state.text import format_state
lazy from tracekit.report.waterfall import path_text
lazy from tracekit.results import Violation
lazy from tracekit.trace.schema import NEMESIS

SHOWN_PROCESSES = 40
"""The most processes whose state is printed."""
QUESTIONS = ("--around", "--at", "--why", "--path", "--where", "--possibly")
ALWAYS_USED = ("--line", "--from", "--skew", "--budget")
"""The options of `analyze` that have an effect without ``--why``."""

BRIEF = Brief(
    about=(
        "Inspect a recorded run. Without options, print an overview. "
        "Name an EVENT as PROCESS:SEQ (n1:203) or FILE:LINE (n1.log:912)."
    ),
    options={
        "--around": "Show an event with its nearest causes and effects.",
        "--at": "Show the state of every process after an event.",
        "--why": "Explain why a response is allowed, or why it is not.",
        "--path": "Follow a call through the servers, and time each step.",
        "--where": "List the events that match EXPR.",
        "--possibly": "Look for a global state in which EXPR is true.",
        "--browser": "Open the interactive report in a browser.",
        **BRIEF_READING,
    },
    examples=(
        "tracekit show run.parquet --around n1:203",
        """tracekit show run.parquet --where 'raft.role == "leader"'""",
    ),
)


@click.command(
    cls=GroupedCommand,
    groups={
        "What to show": (*QUESTIONS, "--browser"),
        **GROUPS,
    },
    brief=BRIEF,
    short_help="Inspect a run, its events, or its possible states.",
    epilog="""\b
Examples:
  tracekit show run.parquet
  tracekit show run.parquet --around n1:203           # the event with its causes and effects
  tracekit show run.parquet --around n1.log:912
  tracekit show run.parquet --at n1:203               # every process's state after the event
  tracekit show history.edn --why history.edn:19      # why this response is allowed
  tracekit show run.parquet --path slowest            # where this call's time went
  tracekit show run.parquet --where 'raft.role == "leader"'
  tracekit show run.parquet --where 'process == "n2" and 3 <= time < 4'
  tracekit show run.parquet --possibly 'count(raft.role == "leader" and up) >= 2'
  tracekit show run.parquet --browser

\b
Exit codes:
  0  The command succeeded.
  2  The arguments are wrong, or the input cannot be read.
  3  --possibly could not decide, or --why found no explanation.""",
)
@click.argument(
    "traces", nargs=-1, required=True, metavar="TRACE...", shell_complete=offer(files=True)
)
@click.option(
    "--around",
    metavar="EVENT",
    help=(
        "Show this event with its nearest causes and effects. "
        "Name it as PROCESS:SEQ (n1:203) or FILE:LINE (n1.log:912)."
    ),
)
@click.option(
    "--at",
    metavar="EVENT",
    help=(
        "Show the state of every process after this event, as the report does. "
        "Name the event as for --around."
    ),
)
@click.option(
    "--why",
    metavar="EVENT",
    help=(
        "Explain why the response to a client's operation is allowed, "
        "or show the rule that it breaks. Name the event as for --around."
    ),
)
@click.option(
    "--path",
    metavar="EVENT",
    help=(
        "List the steps and messages that led to a call's response, with the time that each took. "
        "Name one of the call's events as for --around, or say `slowest` for the slowest that succeeded."
    ),
)
@click.option(
    "--where",
    metavar="EXPR",
    help=(
        "List the events that match EXPR. The expression can use any field, as well as process, "
        "kind, seq and time (in seconds)."
    ),
)
@click.option(
    "--possibly",
    "expression",
    metavar="EXPR",
    help=(
        "Look for a global state that the run could have passed through and in which EXPR is true. "
        "See `tracekit explain predicates`."
    ),
)
@click.option(
    "--browser",
    is_flag=True,
    help=(
        "Serve the interactive report on 127.0.0.1 and open it in a browser. "
        "Press Ctrl-C to stop the server."
    ),
)
@run_options
def command(
    traces: tuple[str, ...],
    around: str | None,
    why: str | None,
    path: str | None,
    where: str | None,
    expression: str | None,
    browser: bool,
    at: str | None = None,
    **settings: Any,
) -> int:
    """Inspect a recorded run. Without options, print an overview.

    Several files are joined as the logs of one run.

    Of the options that this command shares with `tracekit analyze`, all except --line, --from,
    --skew and --budget require --why. Only --why reads the configuration file.
    """
    questions = zip(QUESTIONS, (around, at, why, path, where, expression), strict=True)
    asked = [option for option, value in questions if value is not None]
    if len(asked) > 1:
        raise click.UsageError(f"{listed(asked)} cannot be combined")
    if browser and set(asked) & {"--why", "--where", "--possibly"}:
        raise click.UsageError(
            f"--browser cannot be combined with {asked[0]}; the page has its own search and "
            "explanations"
        )
    if why is not None:
        return _explain(traces, why, settings)
    if unused := [option for option in given_options(settings) if option not in ALWAYS_USED]:
        raise click.UsageError(f"{unused[0]} requires --why")

    skew_ns = None if settings["skew"] is None else round(settings["skew"] * 1e9)
    budget = settings["budget"]
    choices = with_lines(settings["from_"], settings["lines"])
    execution = Execution(read_one(traces, choices), Options(skew_ns=skew_ns))
    if browser:
        _serve(execution, around or at or path, asked[0] if asked else "")
        return 0
    if path is not None:
        emit(path_text(_draw_path(execution, path), width(), style))
        return 0
    if at is not None:
        emit(_state_at(execution, at))
        return 0
    if where is not None:
        emit(_matching_events(execution, where))
        return 0
    if expression is not None:
        with status("looking for a state") as _:
            detection = possibly(execution, expression, skew_ns=skew_ns, budget_s=budget)
        emit(_state(execution, expression, detection))
        return 3 if detection.answer is None else 0
    emit(_overview(execution, traces, choices) if around is None else _around(execution, around))
    return 0


def _explain(sources: Sequence[str], event: str, options: dict[str, Any]) -> int:
    """Prints why the response at an event is allowed, and returns the exit code."""
    from tracekit.analysis.analyst import check_whole

    trace, settings = read_with_settings(sources, options)
    execution = Execution(trace, settings.options)
    row = row_of(execution, event, "--why")
    with status("checking") as say:
        result = check_whole(
            execution, settings, lambda name, done, total: say(f"{name}   ({done + 1} of {total})")
        )
        say("looking for an order")
        explanation = explain(execution, result, [row], thorough=True)[row]
    emit(explanation_text(explanation, width(), style))
    if links := describe_links(execution, _list_involved(execution, row, explanation.violation)):
        emit("".join(f"\n  {line}" for link in links for line in wrapped(link, width() - 2)))
    return 0 if explanation.check and not trace.run.marks.is_proposed else 3


def _list_involved(execution: Execution, row: int, violation: Violation | None) -> list[int]:
    """Lists an event, the events of its violation, and what its client did during its call."""
    steps = violation.events if violation else ()
    rows = [row, *(execution.trace.find(step.event) for step in steps)]
    calls = execution.operations
    program = execution.program_order
    is_asked = (calls.invoke == row) | (calls.completion == row)
    for invoke, completion in zip(calls.invoke[is_asked], calls.completion[is_asked], strict=True):
        if invoke >= 0 and completion >= 0:
            own = program.of_process(execution.trace.process[row])
            rows += own[program.index[invoke] : program.index[completion]].tolist()
    return [row for row in rows if row is not None]


def _overview(execution: Execution, paths: Sequence[str], choices: Sequence[Choice]) -> str:
    trace = execution.trace
    aside = f", {trace.set_aside}" if trace.set_aside.count else ""
    head = (
        f"{', '.join(Path(path).name for path in paths)}   {title(trace)}   "
        f"{count(len(trace), 'event')}{aside}"
    )
    some = trace.event(len(trace) // 2) if len(trace) else "EVENT"
    return "\n".join(
        [
            clean(head),
            "",
            overview(execution, width()),
            "",
            f"next: {shell.command('show', *shell.inputs(paths), *as_options(choices), '--around', some)}",
            "in a browser: add --browser",
        ]
    )


def _around(execution: Execution, event: str) -> str:
    trace = execution.trace
    order = execution.happens_before
    row = row_of(execution, event)
    before = len(order.past(row))
    after = len(order.future(row))
    unknown = int(order.is_unknown(row, range(len(trace))).sum())
    concurrent = len(trace) - 1 - before - after - unknown
    unknown_text = f", {unknown:,} in an unknown order" if unknown else ""
    fields = ", ".join(f"{name} {value}" for name, value in trace.fields(row).items())
    place = trace.source(row)
    head = [
        clean(f"{trace.event(row)}   {execution.text(row)}" + (f"   ({place})" if place else "")),
        *(f"  {line}" for line in wrapped(clean(fields), width() - 2)),
        (
            f"  {count(before, 'event')} happened before it, {after:,} after it, "
            f"{concurrent:,} concurrently{unknown_text}"
        ),
    ]
    drawn = lanes(execution, neighbourhood(execution, row), row, style, width())
    rests = clean(order.words)
    if len(order.guesses):
        rests += '\n"probably" marks a guess, which the counts and the checks do not use'
    return "\n".join(
        [
            *head,
            "",
            drawn,
            "",
            "▶ sends   ◀ receives   ● other   × crashes   ↻ restarts   ◆ this event",
            rests,
        ]
    )


def _draw_path(execution: Execution, event: str) -> Mapping[str, Any]:
    """Returns the waterfall of a call, or of a request if the run has only spans."""
    if len(execution.operations) or not spans_recorded(execution):
        return draw_path(execution, execution.derive(Paths).find_call(event))
    requests = execution.derive(Requests)
    root = requests.find_slowest() if event.lower() == SLOWEST else requests.find_root(event)
    return waterfall(requests, root).moment or {}


def _state_at(execution: Execution, event: str) -> str:
    execution = with_server_events(execution, ())
    row = row_of(execution, event, "--at")
    place = execution.trace.source(row)
    head = f"after {execution.trace.event(row)}   {execution.text(row)}" + (
        f"   ({place})" if place else ""
    )
    tables = format_state(execution, execution.derive(Numbering).position, row, width())
    return f"{clean(head)}\n\n{tables}\n{describe_caveats(execution)}".rstrip()


def _matching_events(execution: Execution, expression: str) -> str:
    trace = execution.trace
    rows, unseen = events_where(trace, expression)
    if not len(rows):
        return clean("\n".join(["no event matches", *unseen]), lines=True)
    names = [trace.processes[code] for code in sorted(set(trace.process[rows].tolist()))]
    many = (
        [*names[:SHOWN_PROCESSES], f"{len(names) - SHOWN_PROCESSES:,} more"]
        if len(names) > SHOWN_PROCESSES
        else names
    )
    return f"{listing(execution, rows)}\n\n{count(len(rows), 'event')} from {clean(listed(many))}"


def _state(execution: Execution, expression: str, found: Detection) -> str:
    lines = [clean(expression), ""]
    if found.answer is None:
        lines += [f"UNKNOWN       {found.reason}"]
    elif not found.answer:
        lines += ["IMPOSSIBLE    this is never true, in any possible ordering of the events"]
        lines += [f"              {found.reason}"] if found.reason else []
    else:
        lines += ["POSSIBLE      the run may have been in this state"]
        doubt = unjoined(execution.happens_before, found.cut)
        lines += [clean(f"              but {doubt}")] if doubt else []

    cut = found.cut or found.asynchronous
    if cut is not None:
        wanted = fields_of(parse(expression))
        states = replace(found, cut=cut).states(also=wanted)
        states = {name: state for name, state in states.items() if name != NEMESIS}
        widest = max(7, *(len(clean(name)) for name in states)) + 2
        room = max(width() - widest - 16, 24)
        lines += ["", f"  {'process':<{widest}}{'after':<14}state"]
        for name, state in list(states.items())[:SHOWN_PROCESSES]:
            fields = [
                *(key for key in wanted if key in state),
                *(key for key in state if key not in wanted),
            ]
            text = clean(
                ", ".join(
                    f"{key} {state[key]}" for key in fields if key not in ("event", "in_flight")
                )
            )
            text = text if len(text) <= room else text[: room - 4] + " ..."
            lines.append(
                f"  {clean(name):<{widest}}{clean(str(state['event'] or 'its start')):<14}{text}".rstrip()
            )
        if len(states) > SHOWN_PROCESSES:
            lines.append(f"  {len(states) - SHOWN_PROCESSES:,} more processes are not shown")
        channels = [f"{a} to {b}: {n:,}" for (a, b), n in cut.channels().items()]
        total = sum(cut.channels().values())
        shown = ", ".join(channels[:8]) + (", ..." if len(channels) > 8 else "")
        lines += [
            "",
            clean(f"  {count(total, 'message')} in flight" + (f" ({shown})" if shown else "")),
        ]
    lines += ["", clean(f"method: {found.method}; {execution.happens_before.words}")]
    return "\n".join(lines)


def row_of(execution: Execution, event: str, option: str = "--around") -> int:
    """The row of the event that an option names. Raises TracekitError TK310 if there is none."""
    try:
        return execution.trace.row(event)
    except TracekitError as error:
        error.at = option
        raise


def _serve(execution: Execution, event: str | None, option: str) -> None:
    """Analyzes, and serves the page until Ctrl-C."""
    view = ""
    selected = []
    if event is not None and option == "--path":
        picture = _draw_path(execution, event)
        selected = picture.get("events", [picture["spans"][0]["event"]])[:1]
        view = f"#run?e={quote(selected[0], safe=':')}&tab=path"
    elif event is not None:
        drawn = with_server_events(execution, ())
        name = drawn.trace.event(row_of(drawn, event, option))
        view = f"#run?e={quote(name, safe=':')}"

    with status("checking and drawing") as say:
        result = analyze(
            execution, progress=lambda name, done, total: say(f"{name}   ({done + 1} of {total})")
        )
        say("drawing")
        report = Report(withhold(result), execution)
        report.selected = selected
        server = ReportServer(report)

    with server, suppress(KeyboardInterrupt):
        emit(
            f"{server.url}{view}\nOpen this address if no browser starts. Ctrl-C stops the server."
        )
        # may block until the browser closes
        Thread(target=webbrowser.open, args=(server.url + view,), daemon=True).start()
        server.serve_forever()

"""The two ways to look for a run that does not hold: consecutive seeds, and a protocol's search."""

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tracekit.analysis import whole
from tracekit.analysis.analyst import check_whole
from tracekit.analysis.result import RunResult
from tracekit.api import Settings, execution_of, settings_of
from tracekit.base import shell
from tracekit.base.redaction import redact_path
from tracekit.base.statements import Why, has_code
from tracekit.errors import TracekitError
from tracekit.protocols import Protocol, Search, Searched, Simulation
from tracekit.results import CheckResult, Verdict
from tracekit.trace.files.kinds import FileKind
from tracekit.trace.files.output import require_replaceable, write_whole
from tracekit.trace.parquet import write_parquet
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

HEADER = b"# Found by tracekit simulate --search. To repeat the run, pass this file to --faults.\n"
SCHEDULE = FileKind("a schedule that a search saved", b"# Found by tracekit simulate")


class Seeds(NamedTuple):
    """The run that a series of seeds has settled on, and the sums over the series."""

    trace: Trace
    result: RunResult
    runs: int
    events: int
    runs_with_faults: int


def judge(trace: Trace, keywords: Settings, *, brief: bool = False) -> RunResult:
    """Checks a simulated run. Ctrl-C must end the series, and not just this analysis."""
    with whole.without_digests():
        result = check_whole(execution_of(trace, keywords), settings_of(keywords), None, brief)
    if any(has_code(check.reasons, Why.INTERRUPTED) for check in result.checks):
        raise KeyboardInterrupt
    return result


def try_seeds(
    protocol: Protocol,
    simulation: Simulation,
    runs: int,
    keywords: Settings,
    progress: Callable[[int, int], None] | None = None,
) -> Iterator[Seeds]:
    """Yields the state after each of consecutive seeds, up to the first run that does not hold.

    Under faults, a user's protocol may never reach what it claims. The search for a violation then
    goes on, but it ends on that undecided run unless it finds one.
    """
    events = 0
    with_faults = 0
    undecided = None
    for done, seed in enumerate(range(simulation.seed, simulation.seed + runs), 1):
        trace = protocol.simulate(replace(simulation, seed=seed), progress)
        result = judge(trace, keywords)
        events += len(trace)
        with_faults += bool(trace.is_kind(Kind.FAULT, Kind.CRASH).any())
        if result.verdict is Verdict.UNKNOWN and trace.run.marks.is_own_protocol:
            undecided = undecided or (trace, result)
        elif result.exit_code:
            yield Seeds(trace, result, done, events, with_faults)
            return
        yield Seeds(*(undecided or (trace, result)), done, events, with_faults)


def search_and_save(
    protocol: Protocol,
    simulation: Simulation,
    seconds: float,
    keywords: Settings,
    output: str | os.PathLike[str] | None,
    say: Callable[[str], None] = lambda text: None,
) -> Searched:
    """Searches, and writes the trace and its schedule if there is an output."""
    if protocol.search is None:
        raise TracekitError("TK407", f"{protocol.name} has no search", help="use --runs")
    if output is not None:
        require_replaceable(schedule_beside(output), SCHEDULE)

    request = Search(seconds, partial(_list_required, keywords), bool(keywords), say)
    searched = protocol.search(simulation, request)
    if output is None:
        return searched

    trace = searched.trace
    if searched.schedule:
        path = schedule_beside(output)
        text = HEADER + b"\n" + searched.schedule.encode()
        write_whole(path, lambda file: file.write(text), SCHEDULE, "the schedule")
        words = redact_path(protocol.name), "--faults", redact_path(path), "-o", "run.parquet"
        again = trace.run.command and shell.command("simulate", *words)
        trace = replace(trace, run=replace(trace.run, command=again))
    write_parquet(trace, output)
    return replace(searched, trace=trace)


def schedule_beside(output: str | os.PathLike[str]) -> str:
    """Returns ``bug.toml`` for ``bug.parquet``."""
    return str(Path(output).with_suffix(".toml"))


def _list_required(
    keywords: Settings, trace: Trace, claims: Sequence[str]
) -> Sequence[CheckResult]:
    """Naming the claims spares the optional checks, unless the user has chosen others."""
    return judge(trace, keywords or {"checks": claims}, brief=True).required

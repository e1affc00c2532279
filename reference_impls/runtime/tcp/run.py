"""Runs a plan as real processes, and joins their logs into one trace."""

import asyncio
import os
import signal
import threading
from collections.abc import Coroutine, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from reference_impls.runtime.faults import Nemesis
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.tcp.cluster import ProcessCluster
from tracekit.errors import TracekitError
from tracekit.inputs.whole.one_file import read_trace
from tracekit.protocols import Simulation
from tracekit.trace.columns import from_values
from tracekit.trace.damage.nil import spell_out_nil
from tracekit.trace.join import join
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace

CLOCK = "the monotonic clock of one machine"
"""The clock domain of every process. They all read one machine's clock, which never steps."""
MAX_NODES = 40
"""Each node is a Python process of about 28 MB that takes 0.2 s to start."""


def run_processes(plan: Plan) -> tuple[Trace, Nemesis]:
    """Runs a plan.

    Returns the joined trace, with its clocks and coverage, and the nemesis with its faults.

    SIGINT, SIGTERM and SIGHUP end the run first, and then have their usual effect.

    Raises
    ------
    TracekitError: TK401 for too many nodes; TK402 without POSIX signals; TK406 if the schedule
        names a process that does not exist; TK409 if a node fails; TK410 if the run exceeds
        `deadline`.
    """
    if os.name != "posix":
        raise TracekitError(
            "TK402", "real processes need POSIX signals", at="--transport", want="sim"
        )
    if len(plan.nodes) > MAX_NODES:
        raise TracekitError(
            "TK401",
            "too many nodes to run as processes on one machine",
            at="--nodes, --transport tcp",
            found=str(len(plan.nodes)),
            want=f"{MAX_NODES} or fewer",
        )

    caught: list[int] = []
    try:
        with TemporaryDirectory(prefix="tracekit-") as folder:
            cluster = _complete(_run(plan, Path(folder), caught))
            return _join_logs(cluster), cluster.nemesis
    except asyncio.CancelledError:
        if not caught:
            raise
    signal.raise_signal(caught[0])
    raise SystemExit(128 + caught[0])


def _complete(run: Coroutine[None, None, ProcessCluster]) -> ProcessCluster:
    """Does what `asyncio.run` does, also in a notebook, whose thread already runs an event loop."""
    if not _is_in_event_loop():
        return asyncio.run(run)
    with closing(asyncio.new_event_loop()) as loop, ThreadPoolExecutor(1) as thread:
        task = loop.create_task(run)
        try:
            return thread.submit(loop.run_until_complete, task).result()
        except KeyboardInterrupt:
            loop.call_soon_threadsafe(task.cancel)
            raise


def _is_in_event_loop() -> bool:
    try:
        return asyncio.get_running_loop().is_running()
    except RuntimeError:
        return False


def deadline(simulation: Simulation) -> float:
    """The seconds that a run may take. On an idle machine it needs a twentieth of that."""
    return 100.0 + 0.2 * simulation.operations


async def _run(plan: Plan, folder: Path, caught: list[int]) -> ProcessCluster:
    cluster = ProcessCluster(plan, folder)
    seconds = deadline(plan.simulation)
    with _signals(caught):
        try:
            async with asyncio.timeout(seconds) as limit:
                await cluster.run()
        except TimeoutError:
            if not limit.expired():
                raise
            raise TracekitError(
                "TK410",
                f"the run did not finish within {seconds:.0f} s",
                found=cluster.describe_progress(),
                help=(
                    "the machine may be too busy for this many nodes, or the protocol may be "
                    "stuck; try --transport sim"
                ),
            ) from None
    return cluster


@contextmanager
def _signals(caught: list[int]) -> Iterator[None]:
    """Makes SIGTERM and SIGHUP shut the run down cleanly first, as asyncio does for SIGINT."""
    task = asyncio.current_task()
    loop = asyncio.get_running_loop()
    assert task is not None, "this is one"

    def end(number: int) -> None:
        caught.append(number)
        task.cancel()

    main = threading.current_thread() is threading.main_thread()
    before = {
        number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGHUP) if main
    }
    handled = [
        number for number, handler in before.items() if handler not in (signal.SIG_IGN, None)
    ]
    for number in handled:
        loop.add_signal_handler(number, end, number)

    try:
        yield
    finally:
        for number in handled:
            loop.remove_signal_handler(number)
            signal.signal(number, before[number])


def _join_logs(cluster: ProcessCluster) -> Trace:
    """Joins all logs.

    File names and line numbers are dropped, because the logs are about to be deleted.
    """
    traces = [read_trace(path) for path in cluster.logs]
    names = [*cluster.nodes, *cluster.clients]
    trace = join(traces)
    coverage = {
        name: {"start": True, "end": log.complete} for name, log in zip(names, traces, strict=False)
    }
    columns = {
        name: column for name, column in trace.columns.items() if name not in ("source", "line")
    }
    if "op" in columns:  # The value column must exist even if no operation has a value.
        columns.setdefault("value", from_values([None] * len(trace)))
    clocks = dict.fromkeys((*names, NEMESIS), CLOCK)
    run = replace(trace.run, clocks=clocks, coverage=coverage, sources={})
    return spell_out_nil(replace(trace, columns=columns, run=run))

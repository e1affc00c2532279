"""Recognizes the logs of several hosts whose threads have the same names.

    web1.log   10:00:00 [Thread-1] acquired jobs    10:00:05 [Thread-1] releasing jobs
    web2.log   10:00:02 [Thread-1] acquired jobs    10:00:07 [Thread-1] releasing jobs

Logs that share a process are usually separate runs, and each of these passes by itself. But they
overlap in time, so they may be one run, in which web1/Thread-1 and web2/Thread-1 both hold the lock.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path

from tracekit.base.statements import Assumed, Statement
from tracekit.english.labels import RUN_NAME, SERVER_NAME
from tracekit.inputs.assemble.aligning import time_range
from tracekit.inputs.assemble.grouping import HOUR_NS, MAX_TRIED
from tracekit.inputs.find.process_names import name_files
from tracekit.trace.join import shared_without_seq
from tracekit.trace.provenance.guesses import Alternative, Guess, in_every_reading
from tracekit.trace.trace import WEIGHT, Trace

Origins = dict[Trace, tuple[str, ...]]
NAMED_BY_FILES = Statement(
    Assumed.READER, "each file has its own processes (if not, add --order times)"
)


def seem_hosts(logs: Origins) -> bool:
    """Whether described logs have the same threads at the same time."""
    active = [log for log in logs if len(log)]
    if not all(logs.values()) or not all(log.run.marks.is_unlinked for log in active):
        return False
    # A name that other processes use, or a server's name, means one process on every host.
    if any(log.run.marks.is_test or "peer" in log or "vclock" in log for log in active):
        return False
    shared = shared_without_seq(active)
    are_clients = any("f" in log or "lock.grant" in log.names for log in active)
    if not shared or (all(map(SERVER_NAME.fullmatch, shared)) and not are_clients):
        return False
    if all(map(RUN_NAME.match, _name_hosts(logs).values())):
        return False
    # Hosts run the same program. One process may write its calls and its responses to two files.
    sorts = [set(log.names) or {str(log.kind.min())} for log in active]
    if not set.intersection(*sorts):
        return False
    # Times near zero are from stopwatches.
    ranges = sorted(times for log in active if (times := time_range(log)) and times[0] >= HOUR_NS)
    return any(start < end for (_, end), (start, _) in pairwise(ranges))


def guess_separate_hosts(logs: Origins, join: Callable[[Origins], Trace]) -> Guess:
    """Returns the guess that logs which `seem_hosts` are separate runs."""
    thread = min(shared_without_seq(list(logs)))
    are_samples = any(WEIGHT in log for log in logs)
    joined = None if are_samples or len(logs) > MAX_TRIED else partial(join, name_by_files(logs))
    reading = f"they are one run, and each file has its own {thread}"
    other = Alternative(reading, "they overlap in time", "--join", joined)
    chosen = "the files are separate runs"
    return Guess(Assumed.READER, chosen, "they share a process", "--separate", [other])


def name_by_files(logs: Origins) -> Origins:
    """Puts the name of each log's file before those of its processes."""
    hosts = _name_hosts(logs)
    return {in_every_reading(partial(_on_host, hosts[log]), log): logs[log] for log in logs}


def _name_hosts(logs: Origins) -> dict[Trace, str]:
    paths = {log: Path(files[0]) for log, files in logs.items()}
    names = name_files(paths.values(), join=True)
    return {log: names[str(path)] for log, path in paths.items()}


def _on_host(host: str, log: Trace) -> Trace:
    processes = tuple(f"{host}/{name}" for name in log.processes)
    coverage = {f"{host}/{name}": ends for name, ends in log.run.coverage.items()}
    run = replace(log.run, coverage=coverage)
    run = run.with_sources_renamed(zip(log.processes, processes, strict=True))
    return replace(log, processes=processes, run=run, inferred=(*log.inferred, NAMED_BY_FILES))

"""Works out `Run.sources`: whose clock gave the times of each process.

Each file is a source, unless it names its processes' sources itself. A process has only one source,
so sources that share a process are merged:

    web1.log     c1 c2        c1, c2, c3: web1.log
    web1.log.1   c2 c3
    web2.log     c4           c4: web2.log
"""

import os
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.arrays import unique
from tracekit.trace.columns import Column
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.run import MACHINE
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace


def joint_sources(logs: Sequence[Trace]) -> dict[str, str]:
    """Returns the sources of the run that some logs make up."""
    timed = [log for log in logs if "time_ns" in log and len(log)]
    files = _name_files(timed)

    # Only the name of a machine means the same in every log.
    uses = Counter([*set(files), *(name for log in timed for name in {*log.run.sources.values()})])
    pairs: list[tuple[str, str]] = []
    for log, file in zip(timed, files, strict=True):
        for process, name in log.run.sources.items():
            is_clear = name.startswith(MACHINE) or uses[name] == 1
            pairs.append((process, name if is_clear else f"{name} in {file}"))
        pairs += ((name, file) for name in _with_events(log) if name not in log.run.sources)
    return _merge(pairs)


def with_sources_from(trace: Trace, column: Column | None, prefix: str = "") -> Trace:
    """Makes each string of a column the source of the processes in whose rows it appears."""
    if column is None or column.texts is None or "time_ns" not in trace:
        return trace
    names = [prefix + text for text in column.texts.to_pylist()]
    codes = trace.process.astype(np.int64) * len(names) + column.array
    pairs = (divmod(code, len(names)) for code in unique(codes[column.filled]).tolist())
    sources = _merge((trace.processes[process], names[name]) for process, name in pairs)
    return replace(trace, run=replace(trace.run, sources=sources))


def on_machine(trace: Trace, machine: str | None) -> Trace:
    """Gives one source to all processes that declare no machine. With None, it has no name."""

    def declare(one: Trace) -> Trace:
        sources = dict.fromkeys(_with_events(one), machine) if machine else {}
        sources |= {name: own for name, own in one.run.sources.items() if own.startswith(MACHINE)}
        return replace(one, run=replace(one.run, sources=sources))

    return in_every_reading(declare, trace) if machine or trace.run.sources else trace


def _with_events(log: Trace) -> list[str]:
    return [log.processes[code] for code in np.flatnonzero(np.bincount(log.process)).tolist()]


def _name_files(logs: Sequence[Trace]) -> list[str]:
    """Names each log by as much of its path as tells it apart. Logs in memory get numbers."""
    paths = [Path(log.path or "a trace") for log in logs]
    names = [path.name for path in paths]
    for depth in range(2, max((len(path.parts) for path in paths), default=0) + 1):
        uses = Counter(dict(zip(paths, names, strict=True)).values())
        names = [
            Path(*path.parts[-depth:]).as_posix() if uses[name] > 1 else name
            for path, name in zip(paths, names, strict=True)
        ]
    uses = Counter(names)
    return [
        name if uses[name] == 1 or os.path.isfile(path) else f"{name} {number}"  # noqa: PTH113 (it never raises)
        for number, (path, name) in enumerate(zip(paths, names, strict=True), 1)
    ]


def _merge(pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Returns one source for each process, or nothing if all have the same undeclared one."""
    sources: dict[str, str] = {}
    merged_into: dict[str, str] = {}

    def resolve(name: str) -> str:
        while name in merged_into:
            name = merged_into[name]
        return name

    for process, name in pairs:
        earlier = resolve(sources.setdefault(process, name))
        if process != NEMESIS and earlier != resolve(name):  # Any log may record faults.
            merged_into[resolve(name)] = earlier
    sources = {process: resolve(name) for process, name in sources.items()}
    names = set(sources.values())
    return sources if len(names) > 1 or any(name.startswith(MACHINE) for name in names) else {}

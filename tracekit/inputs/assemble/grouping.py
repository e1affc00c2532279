"""Which logs belong to the same run, when the user has not said."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed, Key, has_key
from tracekit.base.usercode import names_file
from tracekit.inputs.assemble.aligning import MAX_ZONE_HOURS, on_nearest_days, time_range
from tracekit.inputs.assemble.series import follow_each_other
from tracekit.inputs.find.paths import folder_of_logs
from tracekit.trace.building.vectors import UNNAMED
from tracekit.trace.join import first_seqs
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.mappings.shipped import FORMATS

HOUR_NS = 3600 * 10**9
MAX_TRIED = 12
"""Each separate log is also checked together with the others, unless there are more than this
many."""


def group_into_runs(logs: Sequence[Trace], *, mapped: bool = False) -> list[list[Trace]]:
    """The logs of each run, in the order of their first log.

    Two logs belong together if they record different processes, and one mentions a process that the
    other records or both name the same cluster.

    mapped: they are programs' own logs, which seldom name their peers. Being from the same hour is
        then enough.
    """
    recorded = [_recorded_processes(log) for log in logs]
    mentioned = [_mentioned_processes(log) - own for log, own in zip(logs, recorded, strict=True)]
    systems = [log.fragment.system if log.fragment else "" for log in logs]

    # A single client's log does not name the other clients either, and an excerpt of a server's log
    # may not.
    def is_anonymous(number: int) -> bool:
        if mapped:
            return True
        log = logs[number]
        if len(recorded[number]) != 1 or "time_ns" not in log:
            return False
        return _names_no_peers(log) or bool(log.fragment and not systems[number])

    anonymous = [is_anonymous(number) for number in range(len(logs))]

    has_one_system = len(set(systems) - {""}) == 1

    # A server that dies at its start never names its cluster.
    def may_be_member(number: int, sibling: int) -> bool:
        if not (has_one_system and anonymous[number] and systems[sibling]):
            return False
        log = logs[number]
        has_only_marks = all(name.startswith("server.") for name in log.names)
        return has_only_marks and log.run.system == logs[sibling].run.system

    def are_related(one: int, other: int) -> bool:
        if systems[one] and systems[one] == systems[other]:
            return True
        if mentioned[one] & recorded[other] or mentioned[other] & recorded[one]:
            return True
        if may_be_member(one, other) or may_be_member(other, one):
            return _are_contemporary(logs[one], logs[other])
        return anonymous[one] and anonymous[other] and _are_contemporary(logs[one], logs[other])

    # Many runs of one test record the same processes. Groups are filed by these, so that they are
    # ruled out together.
    groups: dict[frozenset[str], list[list[int]]] = {}
    for log, own in enumerate(recorded):
        joined = [log]
        processes = own
        for theirs in [theirs for theirs in groups if own.isdisjoint(theirs)]:
            for group in list(groups[theirs]):
                if any(are_related(log, member) for member in group):
                    groups[theirs].remove(group)
                    joined += group
                    processes |= theirs
            if not groups[theirs]:
                del groups[theirs]
        groups.setdefault(processes, []).append(sorted(joined))
    in_order = sorted(group for alike in groups.values() for group in alike)
    return [[logs[member] for member in group] for group in in_order]


def _names_no_peers(log: Trace) -> bool:
    """Whether the log holds a client's calls or a Raft server's states, which need no messages."""
    return "f" in log or "raft.observed" in log


def group_by_period(logs: Sequence[Trace], *, mapped: bool) -> list[list[Trace]]:
    """Does what `group_into_runs` does.

    If that puts a process in a run twice, each period is grouped by itself.
    """
    groups = group_into_runs(logs, mapped=mapped)
    if not any(map(_repeats_a_process, groups)):
        return groups
    ranges = {log: times for log in logs if (times := time_range(log))}
    if len(ranges) < len(logs):
        return groups
    periods: list[list[Trace]] = [[]]
    for log in sorted(logs, key=ranges.__getitem__):
        if _repeats_a_process([*periods[-1], log]):
            periods.append([])
        periods[-1].append(log)
    spans = [(ranges[period[0]][0], max(ranges[log][1] for log in period)) for period in periods]
    if len(set(spans)) < len(spans) or not follow_each_other(spans):
        return groups
    return [group for period in periods for group in group_into_runs(period, mapped=mapped)]


def _repeats_a_process(logs: Sequence[Trace]) -> bool:
    """Whether a process is in two of the logs, and no recorded `seq` says how they fit together."""
    if len(logs) < 2:
        return False
    # A Raft server's states begin with its start, so they do not continue another file.
    may_continue = (log for log in logs if log.fragment and "raft.observed" not in log)
    unplaced = {log for log in logs if not log.numbered}.difference(may_continue)
    recorded = list(map(_recorded_processes, unplaced))
    return sum(map(len, recorded)) > len(frozenset().union(*recorded))


def is_mapped(log: Trace) -> bool:
    """Whether it is a program's own log, which a mapping has read."""
    if log.run.marks.is_unlinked or any(names_file(one.reader) for one in log.accounts):
        return True
    shipped = {format.name for format in FORMATS}
    return any(
        one.reader in (DRAFTED, *shipped) or one.reader.endswith(".toml") for one in log.accounts
    )


def group_recordings(files: Mapping[Trace, str]) -> Iterator[list[Trace]]:
    """Yields each history of ``tracekit record`` that names servers' traces, with those traces."""
    by_path = {Path(file).absolute(): log for log, file in files.items()}
    for history, file in files.items():
        paths = [folder_of_logs(file).absolute() / name for name in history.run.marks.server_traces]
        if servers := [by_path[path] for path in paths if path in by_path]:
            yield [history, *servers]


def split_by_folder(files: Mapping[Trace, str], depth: int = 0) -> Iterator[list[Trace]]:
    """Keeps folders apart if they record the same process, as they then hold different runs."""
    folders: dict[tuple[str, ...], dict[Trace, str]] = defaultdict(dict)
    for log, file in files.items():
        folders[Path(file).absolute().parent.parts[depth : depth + 1]][log] = file
    if len(folders) > 1:
        processes = [
            {name for log in folder for name in _recorded_processes(log)}
            for folder in folders.values()
        ]
        if sum(map(len, processes)) == len(set().union(*processes)):
            yield list(files)
            return
    for name, folder in folders.items():
        if name:
            yield from split_by_folder(folder, depth + 1)
        else:
            yield list(folder)


def _recorded_processes(log: Trace) -> frozenset[str]:
    if log.fragment:
        return log.fragment.covers
    recorded = frozenset(first_seqs(log)) - {NEMESIS}
    if not has_key(log.inferred, Key.COMPONENTS):
        return recorded
    # Other logs know such a process only by its position in their clocks.
    components = enumerate(log.processes[: log.components])
    return recorded | {
        UNNAMED.format(position) for position, name in components if name in recorded
    }


def _mentioned_processes(log: Trace) -> frozenset[str]:
    """The processes in the log's vector clocks, and the peers of its messages."""
    if log.fragment:
        return log.fragment.mentions
    peer = log.get("peer")
    peers = (
        []
        if peer is None or peer.texts is None
        else [peer.text(c) for c in unique(peer.array[peer.filled])]
    )
    return frozenset([*(log.processes[: log.components] if "vclock" in log else ()), *peers])


def _are_contemporary(*logs: Trace) -> bool:
    """Whether the logs declare the same claims and model, and are close in time.

    No log may end long before another begins.
    """
    if all(log.run.marks.is_unlinked for log in logs):  # Their few events may well be hours apart.
        return True
    # A draft's claims declare nothing. But a log without times would lose the order of its lines in
    # a join.
    are_drafted = all(
        "time_ns" in log and any(one.reader == DRAFTED for one in log.accounts) for log in logs
    )
    if len({(None if are_drafted else log.run.claims, log.run.model) for log in logs}) > 1:
        return False
    return _time_between(logs) < HOUR_NS


def _time_between(logs: Sequence[Trace]) -> int:
    """The time from the end of the first log to the start of the last.

    It is negative if they all overlap.
    """
    ranges = [times for log in on_nearest_days(logs) if (times := time_range(log))]
    return max(first for first, _ in ranges) - min(last for _, last in ranges) if ranges else -1


def guess_joined(logs: Sequence[Trace]) -> Guess:
    """The guess that logs are one run.

    The same threads at other times, or on clocks from 0, speak against it.
    """
    threads = list(map(_threads, logs))
    stopwatches = all((times := time_range(log)) is None or 0 <= times[0] < HOUR_NS for log in logs)
    others = []
    shared = set.intersection(*threads)
    if shared and (stopwatches or _time_between(logs) > 0):
        evidence = f"each of them has a process called {min(shared)}"
        others.append(
            Alternative("each is a separate run", evidence, "--separate", reverses=(VIOLATION,))
        )
    return Guess(
        Assumed.READER,
        "the logs are one run",
        "they record different processes",
        "--join",
        others,
        obvious=True,
    )


def _threads(log: Trace) -> set[str]:
    """The names that follow that of the file, as in ``n1/main``.

    In ``n1/raft`` from ``n1/raft.log``, there is none.
    """
    threads = {name.rpartition("/")[2] for name in _recorded_processes(log) if "/" in name}
    file = Path(log.path or "").name
    return {thread for thread in threads if not f"{file}.".startswith(f"{thread}.")}


def seem_one_run(logs: Sequence[Trace]) -> bool:
    """Whether logs that nothing connects may still be one run.

    They may if they record the same things about different processes.
    """
    recorded = [_recorded_processes(log) for log in logs]
    if len(logs) < 2:
        return False

    # Excerpts of one server may follow each other.
    if sum(map(len, recorded)) > len(frozenset().union(*recorded)):
        return all(log.fragment for log in logs) and 0 < _time_between(logs) < HOUR_NS
    subjects = [
        {name.partition(".")[0] for name in log.columns if name == "f" or "." in name}
        for log in logs
    ]
    declarations = {(log.run.claims, log.run.model) for log in logs}
    if len(declarations) > 1 or not set.intersection(*subjects):
        return False
    if all(len(own) == 1 for own in recorded):
        return _time_between(logs) < MAX_ZONE_HOURS * HOUR_NS + HOUR_NS
    on_one_clock = all("time_ns" in log and "index" not in log for log in logs)
    return on_one_clock and _time_between(logs) < HOUR_NS


def guess_separate(number: int, joined: Callable[[], Trace]) -> Guess:
    """The guess that each of some logs is a run of its own, although they `seem_one_run`."""
    evidence = f"the {number} logs record different processes or periods"
    other = Alternative(
        "they are one run", evidence, "--join", joined if number <= MAX_TRIED else None
    )
    return Guess(
        Assumed.READER,
        "this log is a separate run",
        "it mentions no process from the other logs",
        "--separate",
        [other],
    )

"""Decides which described logs are one run."""

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from pathlib import Path

from tracekit.base.statements import Assumed
from tracekit.base.words import count
from tracekit.english.labels import RUN_NAME, SERVER_NAME
from tracekit.inputs.assemble.aligning import time_range
from tracekit.inputs.assemble.hosts import Origins, seem_hosts
from tracekit.inputs.assemble.series import follow_each_other
from tracekit.inputs.find.process_names import DATE, stems_of
from tracekit.inputs.read.descriptions.doubts.near_misses import doubts_of_near_misses
from tracekit.inputs.read.descriptions.linking.names import pattern_of
from tracekit.inputs.read.language.verbs import NEW_RUN
from tracekit.inputs.read.mappings.rows.table import without_extensions
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.provenance.marks import SEVERAL_TESTS, TEST
from tracekit.trace.trace import Trace


def group_described(
    logs: Origins, group: Callable[[Origins], list[Origins]], *, join: bool
) -> list[Origins]:
    """Returns the logs of each run.

    `group` does that for logs with events that follow equally many `new-run` lines.

    A file without events in a run still belongs to it, since it is a process and may have lines
    that nearly match.
    """
    tests = {log: files for log, files in logs.items() if _is_split_at_tests(log)}
    if tests:
        others = {log: files for log, files in logs.items() if log not in tests}
        matter = any(len(log) or doubts_of_near_misses(log) for log in others)
        runs = [{log: files} for log, files in tests.items()]
        runs += group_described(others, group, join=join) if matter else []
        return runs if _are_whole_outputs(logs) else _doubt_outputs(runs)

    by_number: dict[int, Origins] = defaultdict(dict)
    doubtful: dict[int, Origins] = defaultdict(dict)
    for log, files in logs.items():
        if len(log):
            by_number[log.run.marks.run_number][log] = files
        elif doubts_of_near_misses(log):
            doubtful[log.run.marks.run_number][log] = files
    runs = [own for number, own in doubtful.items() if by_number and number not in by_number]
    unlinked = {files: log for log, files in logs.items() if log.run.marks.is_unlinked}
    are_folders_runs = not join and _have_same_series(logs)
    for number, alike in sorted(by_number.items()):
        with_events = set(alike.values())
        silent = {files: log for files, log in unlinked.items() if files not in with_events}
        silent |= {files: log for log, files in doubtful[number].items()}
        folders = _split_by_folder(alike) if are_folders_runs else [alike]
        groups = _doubt_separation([own for folder in folders for own in group(folder)])
        for own in groups:
            beside = {files: log for files, log in silent.items() if _is_beside(files, own, groups)}
            model = next((log for log in own if log.run.marks.is_unlinked), None)
            others = {_without_events(log, model or log): files for files, log in beside.items()}
            runs.append(
                _doubt_numbering(own | others) if number or len(by_number) > 1 else own | others
            )
    return runs or [logs]


def _is_split_at_tests(log: Trace) -> bool:
    """Whether a log has a number that no `new-run` line gave it. It means nothing in other files."""
    return log.run.marks.run_number > 0 and not any(map(_count_starts, log.accounts))


def _are_whole_outputs(logs: Origins) -> bool:
    """Whether each file with events is the output of some tests, with servers of the same names."""
    processes: dict[tuple[str, ...], set[str]] = defaultdict(set)
    for log in filter(len, logs):
        if not log.run.marks.is_test:
            return False
        processes[logs[log]].update(log.processes)
    names = [name for own in processes.values() for name in own]
    share_names = len(set(names)) < len(names)
    return share_names or len(processes) < 2


def _doubt_outputs(runs: list[Origins]) -> list[Origins]:
    advice = "describe the line that starts a test in each file as `new-run`"
    evidence = "they seem to record different processes"
    other = Alternative("they are about the same tests", evidence, advice, reverses=(PASS,))
    guess = Guess(Assumed.READER, "the files are unrelated", "assumed", "--separate", [other])
    return [_with_guess(run, guess) for run in runs]


def _have_same_series(logs: Origins) -> bool:
    """Folders that each have the same series of files are runs.

    This holds even if different files have the events in each.
    """
    stems = defaultdict(set)
    for path in (Path(files[0]) for files in logs.values() if files):
        stems[path.parent].add(re.sub(DATE, "", without_extensions(path)))
    shared = set.intersection(*stems.values()) if stems else set()
    return len(stems) > 1 and _has_series(shared)


def _split_by_folder(chosen: Origins) -> list[Origins]:
    if not all(chosen.values()):
        return [chosen]
    folders: dict[Path, Origins] = defaultdict(dict)
    for log, files in chosen.items():
        folders[Path(files[0]).parent][log] = files
    return list(folders.values())


def _has_series(names: Collection[str]) -> bool:
    return len(set(map(pattern_of, names))) < len(set(names))


def _doubt_separation(runs: list[Origins]) -> list[Origins]:
    """Logs that share a process are checked apart, which hides whatever they disagree on.

    That is surely right if they follow each other, or if their names show that they are runs.
    """
    are_tests = all(log.run.marks.is_test for run in runs for log in run)
    if len(runs) < 2 or are_tests or _are_named_like_runs(runs):
        return runs
    if seem_hosts({log: files for run in runs for log, files in run.items()}):
        return runs  # They get a guess whose other reading can be tried.
    periods = [_period(run) for run in runs]
    if all(periods) and follow_each_other(sorted(filter(None, periods))):
        return runs
    other = Alternative(
        "they are one run", "nothing shows that they ran apart", "--join", reverses=(PASS,)
    )
    declare = "give one run at a time" if any(len(run) > 1 for run in runs) else "--separate"
    guess = Guess(
        Assumed.READER, f"the files are {len(runs)} runs", "they share a process", declare, [other]
    )
    return [_with_guess(run, guess) for run in runs]


def _are_named_like_runs(runs: Sequence[Origins]) -> bool:
    """Whether each has a series of processes: the same one, or one in folders of its own."""
    processes = [frozenset(name for log in run for name in log.processes) for run in runs]
    paths = [{Path(file) for files in run.values() for file in files} for run in runs]
    if _may_be_folders_of_servers(set().union(*paths), set().union(*processes)):
        return False
    if len(set(processes)) == 1 and _has_series(processes[0]):
        return True
    folders = [{path.parent for path in own} for own in paths]
    are_apart = sum(map(len, folders)) == len(set().union(*folders))
    return are_apart and all(any(pattern_of(name) != name for name in own) for own in processes)


def _may_be_folders_of_servers(files: Collection[Path], processes: set[str]) -> bool:
    """Whether the folders may be those of servers, if only paths name the processes.

    In that case, ``run1/n2.log`` and ``n1/part2.log`` differ in nothing but their words.
    """
    if not processes <= set(stems_of(files).values()):
        return False
    folders = {file.parent.name for file in files}
    if all(map(RUN_NAME.match, folders)):
        return False
    if any(map(SERVER_NAME.fullmatch, folders)):
        return True
    return not all(map(SERVER_NAME.fullmatch, processes))


def _period(logs: Origins) -> tuple[int, int] | None:
    times = [time for log in logs for time in time_range(log) or ()]
    return (min(times), max(times)) if times else None


def _with_guess(logs: Origins, guess: Guess) -> Origins:
    return {replace(log, inferred=(*log.inferred, guess)): files for log, files in logs.items()}


def _is_beside(files: Sequence[str], run: Origins, runs: Sequence[Origins]) -> bool:
    """Whether no other run has a log that is nearer to a file in the tree of folders."""
    if not files:
        return True
    folders = set(Path(files[0]).absolute().parents)

    def nearness(logs: Origins) -> int:
        shared = (
            folders.intersection(Path(file).absolute().parents)
            for own in logs.values()
            for file in own
        )
        return max(map(len, shared), default=0)

    return nearness(run) == max(map(nearness, runs))


def _without_events(log: Trace, model: Trace) -> Trace:
    run = replace(log.run, claims=(), other=model.run.other).without_marks(TEST, SEVERAL_TESTS)
    doubts = (
        doubts_of_near_misses(log) if log.run.marks.run_number == model.run.marks.run_number else ()
    )
    return replace(log.select(slice(0)), columns={}, run=run, inferred=doubts, kept=None)


def _doubt_numbering(logs: Origins) -> Origins:
    """If one file lacks a `new-run` line, its events are compared with those of the wrong run."""
    starts = {
        _count_starts(account): account.source
        for log in logs
        for account in log.accounts
        if account.used
    }
    if len(starts) < 2:
        return logs

    most = max(starts)
    fewest = min(starts)
    evidence = (
        f"{starts[most]} has {count(most, 'new-run line')}, and {starts[fewest]} has {fewest}"
    )
    advice = (
        "describe a line that every file has once per run, or use --separate if the files are "
        "unrelated"
    )
    other = Alternative("they start different runs", evidence, advice)
    guess = Guess(
        Assumed.READER,
        "the k-th new-run lines of all files start one run",
        "assumed",
        advice,
        [other],
    )
    return _with_guess(logs, guess)


def _count_starts(account: Account) -> int:
    return sum(use.count for use in account.templates if NEW_RUN in use.verbs)

"""From files to runs. Every command and every Python function gets its runs from `read_runs`.

Each file is read with its settings, stray files are skipped, the logs of one run are joined, and
what the user declares about the run is applied.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from tracekit.base.statements import Assumed, facts_of
from tracekit.errors import ErrorKind, ErrorTrait, TracekitError
from tracekit.inputs.assemble.ordering import in_real_order
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files, existing, find_files
from tracekit.inputs.find.table_parts import as_file
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.binaries import is_data_file
from tracekit.inputs.recognize.catalog import find_format
from tracekit.inputs.recognize.choice import Choice, find_function, has_lines
from tracekit.inputs.recognize.detection import late_start
from tracekit.inputs.recognize.drafting import is_table
from tracekit.inputs.recognize.near_traces import readers_of
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.many_files import Logs, Origins
from tracekit.inputs.whole.one_file import Reader, read_file
from tracekit.inputs.whole.one_log import MISFITS
from tracekit.trace.files.output import same_file
from tracekit.trace.origins.runner_tests import marked_test
from tracekit.trace.provenance.accounts import DRAFTED, NOT_DECODED, note_skipped
from tracekit.trace.provenance.fingerprints import take_fingerprint
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.trace import Trace
lazy from tracekit.english.activity import REPLICATING
lazy from tracekit.inputs.assemble.described_runs import group_described
lazy from tracekit.inputs.assemble.grouping import (
    group_by_period,
    group_recordings,
    guess_joined,
    guess_separate,
    is_mapped,
    seem_one_run,
    split_by_folder,
)
lazy from tracekit.inputs.assemble.hosts import guess_separate_hosts, name_by_files, seem_hosts
lazy from tracekit.inputs.assemble.linking import finish_run
lazy from tracekit.inputs.read.drafts.gate.whole_run import doubt_choices
lazy from tracekit.inputs.read.formats.tracing.span_files import merge_traced
lazy from tracekit.inputs.recognize.server_line import SKIPPED
lazy from tracekit.inputs.recognize.server_logs import ServerLogs
lazy from tracekit.inputs.whole.described_files import read_described_logs
lazy from tracekit.inputs.whole.unread import add_proposal
lazy from tracekit.inputs.whole.user_function import read_with_function
lazy from tracekit.trace.origins.several_tests import as_one_test, split_into_tests

if TYPE_CHECKING:
    from tracekit.inputs.read.descriptions.doubts.unused_templates import UnusedTemplate

ALWAYS_RECORDINGS = {".edn", ".jsonl", ".ndjson", ".parquet", ".pb"}
"""Such a file is never skipped: if it cannot be read, a test may have crashed while recording
it."""
UNREADABLE = (ErrorKind.UNKNOWN_FORMAT, ErrorKind.FOREIGN_BINARY)
DOCUMENTS = ("readme", "license", "notes", "requirements")


@dataclass
class Inputs:
    """What became of the files.

    Attributes
    ----------
    runs: one trace for each run, ready to be checked. Those of failed tests come first.
    errors: by path. Each one fails the command.
    skipped: by path, why a file is not a recording.
    unused: the templates that match no line.
    """

    runs: Origins = field(default_factory=dict)
    errors: dict[str, TracekitError] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)
    unused: list[UnusedTemplate] = field(default_factory=list)

    @property
    def notes(self) -> list[str]:
        """One line for each skipped file."""
        return [f"note: skipped {path}: {why}" for path, why in self.skipped.items()]


def read_runs(
    files: Files,
    config: Config,
    read: Reader = read_file,
    *,
    loaded: Sequence[Trace] = (),
    merge_spans: bool = False,
    in_parallel: bool = False,
    allows_unused: bool = False,
) -> Inputs:
    """The runs in some files.

    A file that cannot be read becomes an error, and costs only its own run.

    Parameters
    ----------
    loaded: more logs, which are already in memory.
    merge_spans: treat files of spans as one run, even if they share no request.
    in_parallel: see `Logs`.
    allows_unused: the caller answers for `Inputs.unused`, so they are not an error yet.

    Raises
    ------
    TracekitError: TK3xx for a wrong setting, which would be wrong for every file.
    """
    inputs = Inputs(errors=dict(files.errors))
    if inputs.errors and config.given.get("join"):
        return inputs

    # Only files that fall under the same `join` setting can be one run.
    sections = defaultdict(list)
    for path in files.paths:
        sections[config.join_section(path)].append(path)

    unread: dict[str, TracekitError] = {}
    for paths in sections.values() or [[]]:
        join = config.settings(*paths[:1]).join
        logs, failed = _read_logs(paths, files, config, read, join, in_parallel, inputs.unused)
        data_files = _find_data_files(logs, failed, files)
        inputs.skipped |= dict.fromkeys(sorted(data_files), "the file is not text")
        logs = {log: own for log, own in logs.items() if data_files.isdisjoint(own)}
        logs = dict.fromkeys(loaded, ()) | logs
        inputs.skipped |= _skip_strays(failed, files, logs, join)
        unread |= failed
        if join and any(path not in inputs.skipped for path in failed):
            continue  # a part of a run may show false violations

        unknown = [
            path
            for path, error in failed.items()
            if error.kind in UNREADABLE and inputs.skipped.get(path) == error.summary
        ]
        runs = _group(logs, join, merge_spans)
        guesses: list[tuple[str, ...]] = [()] * len(runs)
        if join is None and len(logs) > 1:
            guesses = _guess_runs(runs, config)
        for run_logs, guessed in zip(runs, guesses, strict=True):
            _add_run(inputs, run_logs, config, (*guessed, *_doubt_skipped(run_logs, unknown)))

    if inputs.unused and not (allows_unused and any(map(len, inputs.runs))):
        raise inputs.unused[0].error

    for paths in files.folders:  # a folder without any recording must not pass
        if all(path in inputs.skipped for path in paths):
            inputs.skipped = {
                path: why for path, why in inputs.skipped.items() if path not in paths
            }

    inputs.errors |= {path: error for path, error in unread.items() if path not in inputs.skipped}
    _propose_mapping(inputs.errors, files)
    failed_first = sorted(inputs.runs.items(), key=lambda entry: not _has_failed(entry[0]))
    inputs.runs = {_with_files(run, own, inputs.skipped, files): own for run, own in failed_first}
    return inputs


def _has_failed(run: Trace) -> bool:
    test = marked_test(run.run)
    return test is not None and test.has_failed


def _find_data_files(logs: Origins, failed: Mapping[str, TracekitError], files: Files) -> set[str]:
    """Returns the databases and programs that lie in a folder of logs, and were tried as text."""
    suffixes = {Path(path).suffix for log, own in logs.items() if len(log) for path in own}
    if not suffixes:
        return set()
    undecoded = {path for path, error in failed.items() if error.kind is ErrorKind.NOT_DECODED}
    for log, own in logs.items():
        if not len(log) and len(own) == 1 and NOT_DECODED in log.set_aside.counts:
            undecoded.update(own)
    # A file that is named like the logs may be a damaged one.
    unlike = {path for path in undecoded - files.named if suffixes.isdisjoint(Path(path).suffixes)}
    return {path for path in unlike if is_data_file(head_of(files.paths[path]))}


def _skip_strays(
    failed: dict[str, TracekitError], files: Files, logs: Origins, join: bool | None
) -> dict[str, str]:
    """Returns the unreadable files that are not recordings, with the reason to skip each.

    A recording that only starts late in its file is not skipped. Its error in `failed` says so.
    """
    skipped = {}
    drafted = (path for log, own in logs.items() if DRAFTED in readers_of(log) for path in own)
    suffixes = {Path(path).suffix for path in drafted if path not in files.named}
    for path, error in failed.items():
        is_sibling = error.kind is ErrorKind.UNKNOWN_FORMAT and Path(path).suffix in suffixes
        if is_sibling and is_table(files.paths[path]):  # It may be one more run, or a part of one.
            continue
        if not _may_skip(path, error, files, join, beside_others=bool(logs)):
            continue
        if error.kind is ErrorKind.UNKNOWN_FORMAT and (late := late_start(files.paths[path])):
            failed[path] = late
        else:
            skipped[path] = error.summary

    if failed and logs and join is not False:
        skipped |= _server_logs(failed, skipped, files, logs)
    return skipped


def _doubt_skipped(logs: Origins, unknown: Sequence[str]) -> list[Guess]:
    """Returns a guess that blocks a pass, if a file with the extension of a log was not read."""
    own = _files_of(logs)
    suffixes = {suffix for file in own for suffix in Path(file).suffixes}
    alike = [path for path in _find_beside(own, unknown) if suffixes & set(Path(path).suffixes)]
    alike = [path for path in alike if Path(path).stem.lower() not in DOCUMENTS]
    # The reader of a well-known server's logs has searched such files, and found none of its lines.
    formats = [find_format(reader) for log in logs for reader in readers_of(log)]
    if not alike or all(format and format.scattered for format in formats):
        return []
    evidence = f"{alike[0]} could not be read, and has the extension of a file that was"
    advice = "write it in the format of the others, or describe all files with --line"
    other = Alternative("it belongs to the run", evidence, advice, reverses=(PASS,))
    chosen = "the skipped files have no events"
    declare = "name only the files to check"
    return [Guess(Assumed.READER, chosen, "assumed", declare, [other], skipped=alike[0])]


def _find_beside(own: Sequence[str], paths: Iterable[str]) -> list[str]:
    """Returns the paths in or below the folders of a run's files."""
    folders = {Path(file).parent for file in own}
    return [path for path in paths if not folders.isdisjoint(Path(path).parents)]


def _with_files(run: Trace, own: Sequence[str], skipped: Mapping[str, str], files: Files) -> Trace:
    """Tells a run its files, and each skipped file in or below their folders.

    Such a skipped file may belong to the run.
    """
    if not own:
        return run
    beside = _find_beside(own, skipped)
    notes = tuple(note_skipped(path, skipped[path]) for path in beside)
    paths = tuple(files.paths[path] for path in (*own, *beside) if path in files.paths)
    fingerprints = tuple(filter(None, map(take_fingerprint, paths)))
    return replace(run, notes=notes or run.notes, files=paths, fingerprints=fingerprints)


def read_run(
    sources: Sequence[str | Trace],
    settings: Settings,
    note: Callable[[str], None],
    read: Reader = read_file,
    output: str | None = None,
    gather: Callable[..., Inputs] = read_runs,
) -> Trace:
    """`read_runs` for callers that take exactly one run.

    Several sources are the logs of one run. The files of a single folder or glob must show that
    they are.

    note: receives each of `Inputs.notes`.
    output: a file that the caller is going to write.
    gather: takes the place of `read_runs`.

    Raises
    ------
    TracekitError: the error of a file; TK206 if there are several runs; TK305 if the output is an
        input.
    """
    arguments = [source for source in sources if isinstance(source, str)]
    files = find_files(arguments)
    if output and any(same_file(source, output) for source in (*files.on_disk, *settings.files)):
        raise TracekitError(
            "TK305",
            "the output would overwrite an input file",
            at=output,
            help="write to another file",
        )

    inputs = require_runs(sources, files, settings, note, read, gather)
    if len(inputs.runs) == 1:
        return next(iter(inputs.runs))
    if len(files.paths) == 1:
        raise TracekitError(
            "TK206",
            "the file holds several runs",
            at=arguments[0],
            found=f"{len(inputs.runs)} runs",
            help=(
                "tracekit analyze checks each of them; in Python, tracekit.read_traces returns "
                "them all"
            ),
        )

    raise TracekitError(
        "TK206",
        "the files seem to be several runs",
        at=arguments[0],
        found=f"{len(inputs.runs)} runs",
        help="give one run at a time; if these files are the logs of one run, name each of them",
    )


def require_runs(
    sources: Sequence[str | Trace],
    files: Files,
    settings: Settings,
    note: Callable[[str], None],
    read: Reader = read_file,
    gather: Callable[..., Inputs] = read_runs,
) -> Inputs:
    """Reads the runs in some sources and their files, or raises the most helpful error."""
    loaded = [source for source in sources if isinstance(source, Trace)]
    config = Config(given=vars(settings) | {"join": settings.join or None})
    if len(sources) > 1:
        config = config.joining()
    inputs = gather(files, config, read, loaded=loaded, merge_spans=True)
    for line in inputs.notes:
        note(line)
    if inputs.errors:
        raise max(inputs.errors.values(), key=lambda error: error.help is not None)
    return inputs


def unjoined_logs(runs: Origins, config: Config) -> list[str]:
    """Files that each record a different single process and were not joined.

    They may well be one run.
    """
    processes = {
        files[0]: trace.processes[0]
        for trace, files in runs.items()
        if len(trace.processes) == 1
        and not trace.run.marks.is_excerpt
        and config.settings(files[0]).join is None
    }
    are_distinct = len(set(processes.values())) == len(processes)
    return list(processes) if are_distinct and len(processes) > 1 else []


def _read_logs(
    paths: list[str],
    files: Files,
    config: Config,
    read: Reader,
    join: bool | None,
    in_parallel: bool,
    unused: list[UnusedTemplate],
) -> tuple[Origins, dict[str, TracekitError]]:
    by_choices: dict[Sequence[Choice], dict[str, Path]] = defaultdict(dict)
    for path in paths:
        by_choices[config.settings(path).from_][path] = files.paths[path]
    logs: Origins = {}
    failed: dict[str, TracekitError] = {}
    for choices, alike in by_choices.items():
        if find_function(choices):
            logs |= _read_with_function(choices, alike, bool(join))
            continue
        about = {subject for path in alike for subject in config.settings(path).subjects}
        reader = Logs(
            read=read,
            choices=choices,
            join=join,
            named=files.named,
            about=about,
            in_parallel=in_parallel,
            join_logs=join_aligned,
        )
        if _describe_lines(choices, alike.values()):
            some, errors = read_described_logs(reader, alike, unused)
        else:
            some, errors = reader.read_all(alike)
        logs |= some
        failed |= errors

    # Settings may declare only some logs of a run complete.
    declared = {
        log.declaring(config.settings(*own).complete, None): own for log, own in logs.items()
    }
    return declared, failed


def _describe_lines(choices: Sequence[Choice], files: Iterable[Path]) -> bool:
    """Whether a choice says what lines mean. Raises TracekitError TK211 if it does so wrongly."""
    try:
        return any(map(has_lines, choices))
    except TracekitError as error:
        from tracekit.inputs.recognize.unread.tables import suggest_columns

        raise suggest_columns(error, map(as_file, files)) from None


def _read_with_function(
    choices: Sequence[Choice], files: Mapping[str, Path], join: bool
) -> Origins:
    by_file = read_with_function(choices, list(map(existing, files.values())), join=join)
    return {
        in_real_order(log): (path,)
        for path, logs in zip(files, by_file, strict=True)
        for log in logs
    }


def _server_logs(
    failed: Mapping[str, TracekitError], skipped: Mapping[str, str], files: Files, logs: Origins
) -> dict[str, str]:
    """The unreadable files that are the logs of a history's servers, with the reason to skip."""
    histories = {log: files.paths[own[0]] for log, own in logs.items() if own and "f" in log}
    misfits = {}
    for path, error in failed.items() if histories else ():
        is_misfit = error.code in MISFITS or error.kind is ErrorKind.UNKNOWN_FORMAT
        if not is_misfit or ErrorTrait.SERVER_LOG in error.traits:
            continue
        # A file that is skipped anyway gains only a better note, so it must be quick to tell.
        if path not in skipped or re.search(REPLICATING.encode(), head_of(files.paths[path])):
            misfits[path] = files.paths[path]
    if not misfits:
        return {}
    servers = ServerLogs(list(misfits.values()), histories)
    return {path: SKIPPED for path, file in misfits.items() if servers.can_skip(file)}


def _may_skip(
    path: str, error: TracekitError, files: Files, join: bool | None, beside_others: bool
) -> bool:
    if error.kind is ErrorKind.ALL_IGNORED:
        return beside_others
    if ErrorTrait.OTLP_LOG_RECORDS in error.traits and beside_others:
        return True
    if join or path in files.named:  # the user said that it belongs to the run
        return False
    if ALWAYS_RECORDINGS.intersection(Path(path).suffixes):
        return False
    return error.kind in (*UNREADABLE, ErrorKind.EMPTY_FILE)


def _group(logs: Origins, join: bool | None, merge_spans: bool) -> list[Origins]:
    """The logs of each run."""
    if join is not False and any(log.run.marks.is_unlinked for log in logs):
        return group_described(
            logs, partial(_group_by_content, join=join, merge_spans=merge_spans), join=bool(join)
        )
    return _group_by_content(logs, join, merge_spans)


def _group_by_content(logs: Origins, join: bool | None, merge_spans: bool) -> list[Origins]:
    if join is False or len(logs) < 2:
        return [{log: files} for log, files in logs.items()]
    excerpts = {log: files for log, files in logs.items() if log.run.marks.is_excerpt}
    if excerpts and not join:
        others = {log: files for log, files in logs.items() if log not in excerpts}
        return _group(others, join, merge_spans) + _group(excerpts, False, merge_spans)

    merged = merge_traced(list(logs), always=bool(join) or merge_spans)
    consumed = tuple(file for log in logs if log not in merged for file in logs[log])
    logs = {log: logs.get(log, consumed) for log in merged}
    if join:
        return [logs]

    first_files = {log: files[0] for log, files in logs.items()}
    groups = list(group_recordings(first_files))
    grouped = {log for group in groups for log in group}
    for part in split_by_folder(
        {log: file for log, file in first_files.items() if log not in grouped}
    ):
        groups += group_by_period(part, mapped=any(map(is_mapped, part)))
    return [{log: logs[log] for log in group} for group in groups]


def _guess_runs(runs: list[Origins], config: Config) -> list[tuple[str, ...]]:
    """For each run, what is guessed about the logs that belong to it."""
    guesses: list[tuple[str, ...]] = [
        (guess_joined(list(logs)),) if len(logs) > 1 else () for logs in runs
    ]
    by_folder = defaultdict(list)
    for number, logs in enumerate(runs):
        if len(logs) != 1:
            continue
        (log,) = logs
        files = _files_of(logs)
        if len(files) == 1 and not log.run.marks.is_excerpt:
            by_folder[Path(files[0]).absolute().parent].append(number)

    everywhere = [number for numbers in by_folder.values() for number in numbers]
    for numbers in (everywhere, *by_folder.values()):
        logs = {log: files for number in numbers for log, files in runs[number].items()}
        if len(_files_of(logs)) == len(logs) and seem_one_run(list(logs)):
            with suppress(TracekitError):  # logs that cannot be joined are not one run
                joined = as_run(logs, config)
                for number in numbers:
                    if not guesses[number]:
                        guesses[number] = (guess_separate(len(logs), partial(replace, joined)),)

    by_test = defaultdict(list)
    for number, logs in enumerate(runs):
        by_test[max((log.run.marks.run_number for log in logs), default=0)].append(number)
    for numbers in by_test.values():
        logs = {log: files for number in numbers for log, files in runs[number].items()}
        if len(numbers) > 1 and seem_hosts(logs):
            guess = guess_separate_hosts(logs, partial(as_run, config=config))
            for number in numbers:
                guesses[number] += (guess,)
    return guesses


def _add_run(inputs: Inputs, logs: Origins, config: Config, guesses: tuple[str, ...]) -> None:
    files = _files_of(logs)
    is_recording = any(log.run.marks.server_traces for log in logs)
    try:
        run = as_run(logs, config, is_asked=is_recording or bool(config.settings(*files).join))
    except TracekitError as error:
        inputs.errors[files[0] if files else ""] = error
    else:
        run = replace(run, inferred=(*run.inferred, *guesses)) if guesses else run
        inputs.runs |= dict.fromkeys(_separate_tests(run, config.settings(*files)), files)


def _separate_tests(run: Trace, settings: Settings) -> list[Trace]:
    """Returns a run for each test, if the user says that each has its own servers."""
    # Ids are also in the lines of tests without events, which would be in none of the runs.
    if not settings.separate_tests or settings.per:
        return [run]
    return split_into_tests(run)


def _files_of(logs: Origins) -> tuple[str, ...]:
    return tuple(dict.fromkeys(file for some in logs.values() for file in some))


def as_run(logs: Origins, config: Config, *, is_asked: bool = False) -> Trace:
    """Joins the logs of one run, and applies what the user declares about it.

    is_asked: see `tracekit.trace.join.join`.
    """
    files = _files_of(logs)
    settings = config.settings(*files)
    # Joining looks again for absent processes and late starts, so this must be declared after it.
    complete = settings.complete and all(config.settings(file).complete for file in files)
    may_name_hosts = is_asked and not config.is_join_implied and settings.order != "times"
    if may_name_hosts and seem_hosts(logs):
        logs = name_by_files(logs)
    ordered = [config.settings(*own).declare_order(log) for log, own in logs.items()]
    run = join_aligned(ordered, is_asked=is_asked, by_time=settings.order == "times")
    if settings.join and not (config.is_join_implied or settings.separate_tests):
        run = as_one_test(run)
    finished = _finish(run, settings, complete)
    if run.run.marks.is_unlinked and run.run.marks.has_several_tests:
        return replace(finished, link_anew=partial(_finish, run, settings, complete))
    return finished


def _finish(
    run: Trace, settings: Settings, complete: bool, change: Callable[[Trace], Trace] | None = None
) -> Trace:
    run = change(run) if change else run
    if run.run.marks.is_unlinked:
        run = finish_run(run)
    if any(facts_of(phrase).get("unconfirmed") for phrase in run.inferred):
        run = doubt_choices(run)
    return settings.declare(run, complete)


def join_aligned(logs: list[Trace], *, is_asked: bool = False, by_time: bool = False) -> Trace:
    """Joins the logs of one run on one time axis."""
    if len(logs) == 1:
        return logs[0]
    from tracekit.inputs.assemble.aligning import (
        align,  # a single file does not pay for these imports
    )
    from tracekit.trace.join import join

    return join(align(logs), is_asked=is_asked, by_time=by_time)


def _propose_mapping(errors: Mapping[str, TracekitError], files: Files) -> None:
    """Begins a mapping for the files of unknown formats. Skipped files do not pay for this."""
    unknown = {
        path: error for path, error in errors.items() if error.kind is ErrorKind.UNKNOWN_FORMAT
    }
    if unknown:
        own = {path: as_file(file) for path, file in files.paths.items() if path in unknown}
        undrafted = {path for path in own.keys() - files.named if not is_table(own[path])}
        add_proposal(unknown, own, undrafted)

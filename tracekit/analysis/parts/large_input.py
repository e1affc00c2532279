"""Finds the runs in files that do not fit in memory, or that a cluster is to check.

Each log is scanned, and its sample stands in for it. `read_runs` then groups and joins the
samples, and applies what the user declares, exactly as it would with the logs themselves.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.analysis import whole
from tracekit.analysis.parts.analysis import analyze_in_parts
from tracekit.analysis.parts.chunk_readers import files_of, parquet_readers
from tracekit.analysis.parts.engines import Engine, Local, Progress, Workplace
from tracekit.analysis.parts.estimate import TEXT_FACTOR, analysis_bytes, file_bytes
from tracekit.analysis.parts.large_run import LOG, LargeRun, has_moved_times
from tracekit.analysis.parts.linking import is_unlinked
from tracekit.analysis.parts.rows import with_columns
from tracekit.analysis.parts.scanning import (
    ScannedLog,
    log_in_memory,
    log_of,
    scan_chunks,
    scan_text,
)
from tracekit.analysis.parts.schedule import Sizes
from tracekit.analysis.parts.scratch import scratch_folder
from tracekit.analysis.result import RunResult
from tracekit.base.memory import BASE, ShortageError, too_large
from tracekit.base.usercode import names_file
from tracekit.base.words import size
from tracekit.errors import ErrorKind, TracekitError
from tracekit.execution import Execution, Options
from tracekit.inputs.assemble.ordering import with_doubts_of_order
from tracekit.inputs.chunked.choose_adapter import choices_by_file
from tracekit.inputs.chunked.kept_lines import read_sifted
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files, existing
from tracekit.inputs.find.rotation import JoinedPath
from tracekit.inputs.find.table_parts import with_missing_parts
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.choice import NATIVE, ByDraft, ByMapping, Choice, WithMapping
from tracekit.inputs.recognize.detection import is_trace
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_file import Reader
from tracekit.inputs.whole.runs import Inputs, read_runs
from tracekit.trace.columns import Column
from tracekit.trace.join import shared_without_seq
from tracekit.trace.parquet import MAGIC
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.trace import WEIGHT, Trace, without_columns

# The largest chunk of a table, and of a text. Larger ones are no faster.
CHUNK_ROWS = 1 << 19
CHUNK_BYTES = 1 << 25
CHUNKS_IN_MEMORY = 8
"""A task must have room for the analysis of this many chunks."""

Task = tuple[Callable[..., Any], tuple[Any, ...]]
Key = tuple[str, tuple[Choice, ...], tuple[str | None, ...]]
"""A file, the formats with which it is read, and what each of them calls its process."""


@contextmanager
def large_input(
    engine: str | None,
    memory: int,
    is_asked: bool,
    scratch: str | None,
    horizon: int,
    progress: Progress,
    for_report: bool,
) -> Iterator[LargeInput]:
    """Makes the scratch folder and starts the engine.

    Raises TracekitError TK109, TK115 or TK116.
    """
    with ExitStack() as stack:
        folder = stack.enter_context(scratch_folder(scratch))
        chosen: Engine = Local(memory - BASE)
        if engine not in (None, "local"):
            from tracekit.analysis.parts.cluster import dask_engine

            chosen = stack.enter_context(dask_engine(str(engine), memory, is_asked))
        yield LargeInput(Workplace(chosen, folder, progress, for_report), horizon)


@dataclass
class LargeInput:
    """The logs that have been scanned, and what is needed to check their runs."""

    place: Workplace
    horizon: int
    logs: list[ScannedLog] = field(default_factory=list)
    _outcomes: dict[Key, ScannedLog | TracekitError] = field(default_factory=dict)
    _files: Files = field(default_factory=Files)
    _config: Config = field(default_factory=Config)
    _origins: Mapping[Trace, Sequence[str]] = field(default_factory=dict)

    # Reading

    def read(self, files: Files, config: Config, read: Reader, **more: Any) -> Inputs:
        """Like `read_runs`, but returns samples in place of runs that can be read in chunks."""
        self._files = files
        self._config = config
        choices = choices_by_file(files.paths, config)
        self._scan([(file, _stated(choices[name])) for name, file in files.paths.items()])
        inputs = read_runs(files, config, partial(self._read_sample, read), **more)
        self._origins = inputs.runs
        return inputs

    def _scan(self, files: Sequence[tuple[Path, Sequence[Choice]]]) -> None:
        """Scans all files at once, so that workers can share them."""
        plans: dict[Key, tuple[Path, list[Task]]] = {}
        for file, choices in files:
            try:
                plans[_key(file, choices)] = (
                    file,
                    self._tasks(file if isinstance(file, JoinedPath) else existing(file), choices),
                )
            except TracekitError as error:
                self._outcomes[_key(file, choices)] = error
        tasks = [task for _, some in plans.values() for task in some]
        outcomes = self.place.tasks("reading", _attempt, tasks)
        for key, (file, some) in plans.items():
            own = list(islice(outcomes, len(some)))
            failure = next((outcome for outcome in own if isinstance(outcome, TracekitError)), None)
            log = failure or log_of([scanned for outcome in own for scanned in outcome], file)
            if isinstance(log, ScannedLog):
                log = replace(log, sample=with_doubts_of_order(replace(log.sample, path=str(file))))
            self._outcomes[key] = log

    def _tasks(self, file: Path, choices: Sequence[Choice]) -> list[Task]:
        if self.place.engine.workers:
            file = file.absolute()
            choices = [*map(_absolute, choices)]
        parts = files_of(file)
        if parts and not head_of(parts[0]).startswith(MAGIC):
            progress = None if self.place.engine.workers else self._progress_in(file)
            return [(scan_text, (file, choices, self._chunk_bytes, self.place.scratch, progress))]
        if parts and set(choices) <= {NATIVE} and is_trace(parts[0]):
            estimate = file_bytes(parts[0], 0)
            rows = self._chunk_rows((estimate.loaded + estimate.extra) / max(1, estimate.rows))
            if readers := parquet_readers(file, rows):
                return [(scan_chunks, (reader,)) for reader in readers]
        raise TracekitError(
            "TK114",
            "this input cannot be read in pieces",
            at=str(file),
            kind=ErrorKind.NOT_IN_PIECES,
            help="give the table the columns of a trace; tracekit explain trace-format lists them",
        )

    def _progress_in(self, file: Path) -> Callable[[int, int], None]:
        return partial(self.place.progress, f"reading {file.name}")

    @property
    def _chunk_bytes(self) -> int:
        return min(CHUNK_BYTES, self.place.engine.memory // TEXT_FACTOR)

    def _chunk_rows(self, row_bytes: float) -> int:
        return max(
            1000,
            min(CHUNK_ROWS, int(self.place.engine.memory / CHUNKS_IN_MEMORY / max(1.0, row_bytes))),
        )

    def _read_sample(self, read: Reader, file: Path, choices: Sequence[Choice]) -> list[Trace]:
        """A `Reader`.

        A file that cannot be read in chunks is read whole, if the lines that matter fit.
        """
        key = _key(file, choices)
        if key not in self._outcomes or isinstance(file, JoinedPath):
            self._scan([(file, choices)])
        log = self._outcomes[key]
        if isinstance(log, ScannedLog) and not log.events and is_unlinked(log.sample):
            return [without_columns(log.sample, [WEIGHT])]
        if isinstance(log, ScannedLog):
            self.logs.append(log)
            sample = with_missing_parts(
                log.sample, file.live if isinstance(file, JoinedPath) else file
            )
            return [
                with_columns(sample, **{LOG: Column(np.full(len(log.sample), len(self.logs) - 1))})
            ]
        if log.kind is not ErrorKind.NOT_IN_PIECES:
            raise log

        needed = sum(file_bytes(one, 0).loaded for one in files_of(file) or [file])
        memory = self.place.engine.memory
        with suppress(MemoryError):
            if file.is_file() and (
                traces := read_sifted(file, choices, self._chunk_bytes, self._progress_in(file))
            ):
                return traces
            if needed <= memory:
                try:
                    return read(file, choices)
                except ShortageError as shortage:
                    raise shortage.error from None

        log.found = "\n".join(
            filter(
                None, (log.found, f"reading it all at once needs more than {size(needed + BASE)}")
            )
        )
        raise log

    # Checking

    def stands_for_run(self, trace: Trace) -> bool:
        """Whether a trace that `read` has returned is only a sample."""
        return LOG in trace

    def _is_small(self, sample: Trace) -> bool:
        weights = sample.get(WEIGHT)
        assert weights is not None, "it is a sample"
        return (
            analysis_bytes(sample, np.where(weights.filled, weights.array, 1))
            <= self.place.engine.memory
        )

    def _own_files(self, sample: Trace) -> Files:
        names = self._origins[sample]
        return Files(
            {name: self._files.paths[name] for name in names}, self._files.named.intersection(names)
        )

    def _can_read_alone(self, sample: Trace) -> bool:
        """Templates name the processes, and must match, among the files of all runs."""
        is_described = any(account.templates for account in sample.accounts)
        return self._is_small(sample) and (len(self._origins) == 1 or not is_described)

    def read_if_small(self, sample: Trace) -> Trace | None:
        """The run itself, if it fits after all and there are no workers to share it."""
        numbers = sample.get(LOG)
        assert numbers is not None, "it is a sample"
        is_mixed = not numbers.filled.all()
        if self._can_read_alone(sample) and (is_mixed or not self.place.engine.workers):
            with suppress(MemoryError):
                return _read_whole(self._own_files(sample), self._config, sample.inferred)
        if is_mixed:
            error = too_large(sample.path or "the run", "some of its logs cannot be read in pieces")
            error.help = "convert those to Parquet first: tracekit convert LOG -o LOG.parquet"
            raise error
        return None

    def check(self, sample: Trace, settings: Settings, options: Options) -> RunResult:
        """Checks the run that a sample stands for, in parts."""
        numbers = sample.get(LOG)
        assert numbers is not None, "it is a sample"
        logs = [self.logs[number] for number in dict.fromkeys(numbers.array.tolist())]
        _refuse_moved_times(sample, logs)
        _refuse_shared_processes(sample, logs)
        run = LargeRun.of(sample, logs)
        rows = self._chunk_rows(
            analysis_bytes(run.outline.sample, run.weights) / max(1, run.events)
        )
        return analyze_in_parts(run, settings, options, Sizes(rows, self.horizon), self.place)

    def check_loaded(self, trace: Trace, settings: Settings, options: Options) -> RunResult:
        """Checks a run that is in memory, and takes half of it."""
        place = replace(self.place, engine=Local(self.place.engine.memory // 2))
        rows = self._chunk_rows(2 * analysis_bytes(trace) / len(trace))
        log = log_in_memory(trace, rows)
        return analyze_in_parts(
            LargeRun.of(log.sample, [log]), settings, options, Sizes(rows, self.horizon), place
        )

    def spread(
        self, runs: Mapping[Trace, Sequence[str]], config: Config
    ) -> dict[Trace, Callable[[], RunResult]]:
        """If there are workers and several runs, makes a task of each small run.

        Call the results in order.
        """
        if not self.place.engine.workers or len(runs) < 2 or self.place.for_report:
            return {}
        tasks = {}
        for sample, paths in runs.items():
            if not (self.stands_for_run(sample) and self._can_read_alone(sample)):
                continue
            if all(config.settings(path) == config.settings(*paths) for path in paths):
                files = _files_everywhere(self._own_files(sample))
                settings = _portable(config.settings(*paths))
                tasks[sample] = (_check_files, (files, settings, sample.inferred))
        outcomes = self.place.tasks("checking the runs", _attempt, list(tasks.values()))

        def result_of(sample: Trace) -> RunResult:
            result: RunResult | TracekitError = next(outcomes)
            if isinstance(result, TracekitError):
                raise result
            return replace(
                result, trace=replace(result.trace, path=sample.path or ""), notes=sample.notes
            )

        return {sample: partial(result_of, sample) for sample in tasks}


def _key(file: Path, choices: Sequence[Choice]) -> Key:
    file_names = [choice.file_names for choice in choices if isinstance(choice, WithMapping)]
    processes = (names.get(str(file)) or names.get(file.name) for names in file_names)
    return str(file), tuple(choices), tuple(processes)


def _attempt(function: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
    """A task that returns its error, which concerns only its own file.

    Without scratch, nothing can go on.
    """
    try:
        return function(*arguments)
    except TracekitError as error:
        if error.code == "TK109" or error.code.startswith("TK3"):
            raise
        return error


def _read_whole(files: Files, config: Config, inferred: Sequence[str]) -> Trace:
    """Reads the one run in some files.

    inferred: what was guessed when all files were seen together.
    """
    inputs = read_runs(files, config, merge_spans=True, allows_unused=True)
    for error in inputs.errors.values():
        raise error
    if len(inputs.runs) != 1:
        raise TracekitError(
            "TK206", "it is unclear which logs belong together", help="add --join or --separate"
        )
    trace = next(iter(inputs.runs))
    apart = [
        guess
        for guess in guesses_among(inferred)
        if guess.declare == "--separate" or "skipped" in guess.facts
        if guess not in trace.inferred
    ]
    return replace(trace, inferred=(*trace.inferred, *apart))


def _check_files(files: Files, settings: Settings, inferred: Sequence[str]) -> RunResult:
    """A task: checks a run that fits in memory."""
    execution = Execution(
        _read_whole(files, Config(given=vars(settings)), inferred), settings.options
    )
    return whole.analyze(
        execution, check=settings.check, expect=settings.expect, everything=settings.all
    )


def _refuse_moved_times(sample: Trace, logs: Sequence[ScannedLog]) -> None:
    if has_moved_times(sample, [log.sample for log in logs]):
        error = too_large(
            sample.path or "the run",
            "logs whose times lack a date or a zone, and that must be aligned",
        )
        error.help = "give `date` and `zone` in their mapping, so that they can be read in pieces"
        raise error


def _refuse_shared_processes(sample: Trace, logs: Sequence[ScannedLog]) -> None:
    """Joining has ordered such events only in the sample."""
    if shared := shared_without_seq([log.sample for log in logs]):
        error = too_large(
            sample.path or "the run",
            f"logs that must be merged by time, since {shared[0]} is in several",
        )
        error.help = "record `seq`, or merge the logs into one file"
        raise error


# Workers have another current folder.


def _stated(choices: Sequence[Choice]) -> list[Choice]:
    return [choice for choice in choices if not isinstance(choice, ByDraft)]


def _absolute(choice: Choice) -> Choice:
    if not isinstance(choice, WithMapping):
        return choice
    if isinstance(choice, ByMapping):
        choice = replace(choice, name=str(Path(choice.name).absolute()))
    names = choice.file_names
    absolute_names = {str(Path(file).absolute()): name for file, name in names.items()}
    return replace(choice, file_names={**names, **absolute_names})


def _files_everywhere(files: Files) -> Files:
    return replace(files, paths={name: file.absolute() for name, file in files.paths.items()})


def _portable(settings: Settings) -> Settings:
    def code(name: Any) -> Any:
        return str(Path(name).absolute()) if isinstance(name, str) and names_file(name) else name

    monitors = tuple(map(code, settings.monitor))
    return replace(
        settings,
        from_=tuple(map(_absolute, settings.from_)),
        monitor=monitors,
        model=code(settings.model),
    )

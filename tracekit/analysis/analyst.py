"""From files to results: reads runs, and checks each either whole or in parts.

    with Analyst() as analyst:
        inputs = analyst.read(files, config)
        for trace, paths in inputs.runs.items():
            settings = config.settings(*paths)
            result = analyst.check(trace, settings, settings.options, progress=None)

The analyst decides how the work fits in memory, and leaves the judging to others:

    the files fit, and so does the analysis   `whole.analyze` checks the run
    the files fit, but the analysis does not  the loaded run is checked in parts (`parts/`)
    the files do not fit                      `read` returns a *sample* of the run, and `check` goes
                                              through the files in parts

Sizes are only estimates, so work that runs out of memory is done again in parts. `batch.py` builds
on this to check many runs at once.
"""

from __future__ import annotations

import gc
import re
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from tracekit.analysis import whole
from tracekit.analysis.parts.engines import Progress
from tracekit.analysis.parts.estimate import (
    FileBytes,
    analysis_bytes,
    file_bytes,
    ran_out_of_memory,
)
from tracekit.analysis.progress.check import with_summary
from tracekit.analysis.result import RunResult
from tracekit.analysis.stall import Stall
from tracekit.base.immutable import immutable_value
from tracekit.base.memory import BASE, MINIMUM, allowed
from tracekit.base.statements import Why, has_code
from tracekit.base.words import size
from tracekit.errors import ErrorKind, TracekitError
from tracekit.execution import Execution, Options
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_file import Reader, read_file
from tracekit.inputs.whole.runs import Inputs, read_runs
from tracekit.registry import has_plugins
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import has_other_lines
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.causes import quote
lazy from tracekit.analysis.ids.check import check_with_ids
lazy from tracekit.analysis.ids.reading import read_with_ids
lazy from tracekit.analysis.parts.undecided_prose import starts_undecided, stays_undecided
lazy from tracekit.analysis.rechecks.unused_templates import declares_all, weigh_or_raise
lazy from tracekit.analysis.summary.model import TROUBLE
lazy from tracekit.analysis.summary.unread import add_lines, is_shown_as_table, summarize_files

if TYPE_CHECKING:
    from tracekit.analysis.parts.large_input import LargeInput
    from tracekit.analysis.summary.model import LogSummary
    from tracekit.inputs.read.descriptions.doubts.unused_templates import UnusedTemplate

HORIZON = 5000
"""By default, a window can hand on this many recent events to the next, whether they are known to
matter or not."""
NOT_UNDERSTOOD = ("TK201", "TK210", "TK212", "TK231", "TK233")
"""The errors for logs whose lines could be read, but did not make a run."""
MIN_SPLIT = 50_000
"""A run with fewer events is not worth splitting, whatever it is estimated to need."""
LARGE_PROSE = 1 << 27
PROSE_MEMORY = 10**9
"""A log of prose with `LARGE_PROSE` bytes is first tried in parts, in this much memory."""


@immutable_value
class Resources:
    """What an analysis may use. Each field is the option of that name; None is the default."""

    max_memory: int | None = None
    engine: str | None = None
    scratch: str | None = None
    horizon: int | None = None

    @property
    def memory(self) -> int:
        """The bytes that all processes on this machine may take together."""
        return max(MINIMUM, min(self.max_memory or allowed(), allowed()))

    def validate(self) -> None:
        """Raises TracekitError TK346 for a value that cannot be used."""
        if self.max_memory is not None and self.max_memory < MINIMUM:
            found = size(self.max_memory)
            want = f"at least {size(MINIMUM)}"
            raise TracekitError(
                "TK346",
                "the memory limit is too low for tracekit to run",
                at="--max-memory",
                found=found,
                want=want,
            )
        if self.engine not in (None, "local") and not re.fullmatch(
            r"dask(:\d{1,4}|:\w+://.+)?", self.engine or ""
        ):
            want = "local, dask, dask:WORKERS or dask:tcp://HOST:PORT"
            raise TracekitError(
                "TK346", "unknown engine", at="--engine", found=self.engine, want=want
            )
        if self.scratch and Path(self.scratch).is_file():
            raise TracekitError(
                "TK346",
                "the scratch folder is a file",
                at="--scratch",
                found=self.scratch,
                help="name a folder after --scratch, and the files to analyze after that",
            )
        if self.horizon is not None and self.horizon < 0:
            raise TracekitError(
                "TK346", "the horizon is negative", at="--horizon", want="a number of events"
            )


@dataclass
class Analyst:
    """Reads and checks runs.

    Use it in a ``with`` block, at whose end scratch files and workers are gone.

    Attributes
    ----------
    progress: is told about the work on large runs.
    for_report: give each result an execution to draw. For a large run, that is one of its parts.
    large: reads and checks runs in parts. It is None as long as everything has fit in memory.
    unused_templates: the line templates that matched nothing in `read`.
    unread_summary: what the logs say that `read` could not understand.
    """

    resources: Resources = field(default_factory=Resources)
    progress: Progress = lambda what, done, total: None
    for_report: bool = False
    large: LargeInput | None = field(default=None, init=False)
    unused_templates: Sequence[UnusedTemplate] = field(default=(), init=False)
    unread_summary: LogSummary | None = field(default=None, init=False)
    _files: Files = field(default_factory=Files)
    _undecided: dict[Trace, RunResult] = field(default_factory=dict)
    """The results that `_try_as_large_prose` has already found, by sample."""
    _stack: ExitStack = field(default_factory=ExitStack)

    def __enter__(self) -> Self:
        self.resources.validate()
        return self

    def __exit__(self, *error: Any) -> None:
        self._stack.__exit__(*error)

    def read(self, files: Files, config: Config, read: Reader = read_file, **more: Any) -> Inputs:
        """Returns the runs in some files, as `read_runs` does, which also explains `more`.

        In place of a large run, it returns a sample that only this analyst can check.
        """
        self._files = files
        try:
            if config.has_ids and not more.get("loaded"):
                inputs = self._read_with_ids(files, config, read)
            elif not more and (prose := self._try_as_large_prose(files, config, read)):
                inputs = prose
            else:
                inputs = self._read_runs(files, config, read, **more)
        except TracekitError as error:
            self.quote_logs(error)
            raise

        # One error quotes all the files that could not be read.
        for unread in inputs.errors.values():
            if unread.help and unread.code in NOT_UNDERSTOOD:
                self.quote_logs(unread, only=inputs.errors)
                break
        self.unused_templates = inputs.unused
        return inputs

    def check(
        self, trace: Trace, settings: Settings, options: Options, progress: whole.Progress | None
    ) -> RunResult:
        """Checks one of the runs that `read` has returned.

        Raises like `tracekit.analysis.whole.analyze` and `weigh_or_raise`.
        """
        result = self.judge(trace, settings, options, progress)
        if not self.unused_templates:
            return result
        try:
            return weigh_or_raise(result, self.unused_templates, declares_all(trace))
        except TracekitError as error:
            self.quote_logs(error, stall=result.stall)
            raise

    def judge(
        self,
        trace: Trace,
        settings: Settings,
        options: Options,
        progress: whole.Progress | None,
        brief: bool = False,
    ) -> RunResult:
        """Checks a run whole if it fits in memory, and else in parts.

        Unlike `check`, it leaves `unused_templates` to the caller. See `whole.analyze` for `brief`.
        """
        if settings.per or settings.rule:  # Rules about ids are never checked in parts.
            result = check_whole(Execution(trace, options), settings, progress)
            if result.ids and not self.for_report:
                result = replace(result, ids=replace(result.ids, stories=None))
            return result
        if trace in self._undecided:
            return _add_log_lines(self._undecided[trace], trace)

        if self.large is not None and self.large.stands_for_run(trace):
            loaded = self.large.read_if_small(trace)
            if not loaded:
                return _add_log_lines(self.large.check(trace, settings, options), trace)
            trace = loaded

        is_small = len(trace) < MIN_SPLIT
        if is_small or analysis_bytes(trace) <= self._free_memory:
            result = check_whole(Execution(trace, options), settings, progress, brief)
            if is_small or not any(map(ran_out_of_memory, result.required)):
                return result
            del result  # Let go of its execution.
            gc.collect()
        return _add_log_lines(self._start_large().check_loaded(trace, settings, options), trace)

    def read_joined(self, paths: Sequence[str], config: Config) -> Inputs:
        """Reads some of the files of `read` again, as ``--join`` would."""
        return self._read_runs(self._files.only(paths), config.joining(*paths), read_file)

    def quote_logs(
        self, error: TracekitError, only: Iterable[str] | None = None, stall: Stall | None = None
    ) -> None:
        """Adds the most telling lines of the logs to an error, if it is about not understanding them.

        only: the names of the logs to quote. Default: all that `read` was given.
        """
        if error.code not in NOT_UNDERSTOOD:
            return
        files = self._files.paths
        names = files if only is None else only
        logs = [files[name] for name in names if name in files]
        summary = summarize_files(logs)
        is_unknown = error.kind is ErrorKind.UNKNOWN_FORMAT
        if is_unknown:
            self.unread_summary = summary
        needs_all = is_unknown and not is_shown_as_table(error, logs)
        add_lines(error, summary if needs_all else summary.only(*TROUBLE), stall)

    @cached_property
    def _free_memory(self) -> int:
        """The bytes that are left for runs, once tracekit itself is loaded."""
        return self.resources.memory - BASE

    def _start_large(self) -> LargeInput:
        """Returns `large`. The first call makes its scratch folder and starts its workers."""
        if self.large is None:
            # A small run does not pay for this import.
            from tracekit.analysis.parts.large_input import large_input

            resources = self.resources
            large = large_input(
                engine=resources.engine,
                memory=resources.memory,
                is_asked=bool(resources.max_memory),
                scratch=resources.scratch,
                horizon=HORIZON if resources.horizon is None else resources.horizon,
                progress=self.progress,
                for_report=self.for_report,
            )
            self.large = self._stack.enter_context(large)
        return self.large

    def _fits(self, estimates: Sequence[FileBytes]) -> bool:
        """Whether some files can all be in memory, along with what any one of them needs on top."""
        largest_extra = max((file.extra for file in estimates), default=0)
        return sum(file.loaded for file in estimates) + largest_extra <= self._free_memory

    def _read_runs(self, files: Files, config: Config, read: Reader, **more: Any) -> Inputs:
        """Reads the files whole if they fit in memory, and else returns samples."""
        more["allows_unused"] = True
        is_loaded = bool(more.get("loaded"))
        is_local = self.resources.engine in (None, "local")
        estimates = [file_bytes(file, self._free_memory) for file in files.paths.values()]
        if is_loaded or (is_local and self._fits(estimates)):
            with suppress(MemoryError):
                # A plugin may keep state, or print.
                inputs = read_runs(files, config, read, in_parallel=not has_plugins(), **more)
                is_too_large = any(error.code == "TK114" for error in inputs.errors.values())
                if is_loaded or not is_too_large:
                    return inputs
            inputs = Inputs()  # Let go of what was read.
            gc.collect()
        return self._start_large().read(files, config, read, **more)

    def _read_with_ids(self, files: Files, config: Config, read: Reader) -> Inputs:
        """Reads the files for rules about each order, job or other id."""
        read_whole = partial(read_runs, read=read, allows_unused=True)
        read_any_size = partial(self._read_runs, read=read)
        return read_with_ids(files, config, self._free_memory, read_whole, read_any_size)

    def _try_as_large_prose(self, files: Files, config: Config, read: Reader) -> Inputs | None:
        """Returns the sample of one large log, if its parts show that its draft decides nothing.

        Such a log would fit in memory, but is not worth it; see `parts/undecided_prose.py`.
        """
        if len(files.paths) != 1 or self.for_report or self.resources != Resources():
            return None
        [(name, log)] = files.paths.items()
        settings = config.settings(name)
        if name not in files.named or settings != Settings():
            return None
        estimate = file_bytes(log, self._free_memory)
        if estimate.loaded < LARGE_PROSE or not self._fits([estimate]):
            return None
        frugal = Analyst(Resources(PROSE_MEMORY), self.progress)
        with suppress(TracekitError, MemoryError), frugal:
            if not starts_undecided(log):
                return None
            large = frugal._start_large()
            inputs = large.read(files, config, read)
            if len(inputs.runs) != 1:
                return None
            [sample] = inputs.runs
            if not large.stands_for_run(sample):
                return inputs  # Its draft needs the whole log, which has now been read.
            result = large.check(sample, settings, settings.options)
            is_interrupted = any(has_code(one.reasons, Why.INTERRUPTED) for one in result.checks)
            if is_interrupted or stays_undecided(result):
                self._undecided[sample] = result
                return inputs
        return None


def _add_log_lines(result: RunResult, trace: Trace) -> RunResult:
    """Adds the original lines to the violations of a run in parts, or the summary of its logs.

    It does not look for causes as `check_whole` does, because no part has all that a cause needs.
    """
    if result.verdict is Verdict.UNKNOWN and has_other_lines(trace.accounts):
        result = with_summary(result, trace)
    return replace(result, checks=quote(result.checks, trace))


def check_whole(
    execution: Execution, settings: Settings, progress: whole.Progress | None, brief: bool = False
) -> RunResult:
    """Checks a run as a whole. The result keeps the execution. See `whole.analyze` for `brief`."""
    if settings.per or settings.rule:
        return check_with_ids(
            execution, settings, progress, partial(check_whole, progress=progress)
        )

    result = whole.analyze(
        execution,
        check=settings.check,
        expect=settings.expect,
        everything=settings.all,
        progress=progress,
        brief=brief,
    )
    if not brief and any(check.violations or check.suspected for check in result.checks):
        from tracekit.analysis.causes import explain

        result = replace(result, checks=explain(result.checks, execution))
    return replace(result, execution=execution)

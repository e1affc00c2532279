"""From files to results.

A run that fits in memory is read and checked whole, and any other in parts.
"""

from __future__ import annotations

import gc
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Self

from tracekit.analysis import whole
from tracekit.analysis.parts.engines import Progress
from tracekit.analysis.parts.estimate import analysis_bytes, file_bytes, ran_out_of_memory
from tracekit.analysis.progress.check import with_summary
from tracekit.analysis.rechecks.unused_templates import (
    blame_template,
    declares_all,
    is_worth_reporting,
    weigh_or_raise,
    weigh_unused,
)
from tracekit.analysis.result import RunResult, TraceSummary
from tracekit.analysis.stall import Stall
from tracekit.base.immutable import immutable_value
from tracekit.base.memory import BASE, MINIMUM, allowed, sharing_results
from tracekit.base.statements import Why, has_code
from tracekit.base.usercode import names_file
from tracekit.base.words import size
from tracekit.errors import ErrorKind, TracekitError
from tracekit.execution import Execution, Options
from tracekit.inputs.config import Config
from tracekit.inputs.find.paths import Files
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_file import Reader, read_file
from tracekit.inputs.whole.runs import Inputs, read_runs
from tracekit.inputs.whole.workers import count_tasks, share
from tracekit.registry import has_plugins
from tracekit.results import Verdict
from tracekit.trace.provenance.accounts import has_other_lines
from tracekit.trace.trace import Trace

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
MIN_BRIEF = 20
"""With fewer runs, checking them briefly saves less than it costs to check some of them again."""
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
    explains_few: of many runs, only a few will be explained. `check_all` may then leave out what
        decides no verdict, and `complete` adds it.
    unread_summary: what the logs say that `read` could not understand.
    """

    resources: Resources = field(default_factory=Resources)
    progress: Progress = lambda what, done, total: None
    for_report: bool = False
    explains_few: bool = field(default=False, kw_only=True)
    unread_summary: LogSummary | None = field(default=None, init=False)
    _files: Files = field(default_factory=Files)
    _unused: Sequence[UnusedTemplate] = ()
    _undecided: dict[Trace, RunResult] = field(default_factory=dict)
    _traces: dict[int, tuple[TraceSummary, Trace]] = field(default_factory=dict)
    """Each run by the `id` of its summary, which is kept so that the id stays unique."""
    _brief: set[Trace] = field(default_factory=set)
    _stack: ExitStack = field(default_factory=ExitStack)

    def __enter__(self) -> Self:
        self.resources.validate()
        return self

    def __exit__(self, *error: Any) -> None:
        self._stack.__exit__(*error)

    @cached_property
    def _room(self) -> int:
        return self.resources.memory - BASE

    @cached_property
    def _large(self) -> LargeInput:
        # A small run does not pay for these imports.
        from tracekit.analysis.parts.large_input import large_input

        horizon = HORIZON if self.resources.horizon is None else self.resources.horizon
        given = self.resources
        place = large_input(
            given.engine,
            given.memory,
            bool(given.max_memory),
            given.scratch,
            horizon,
            self.progress,
            self.for_report,
        )
        return self._stack.enter_context(place)

    def read(self, files: Files, config: Config, read: Reader = read_file, **more: Any) -> Inputs:
        """Does what `read_runs` does.

        In place of a large run, it returns a sample that only `check` can use.
        """
        self._files = files
        try:
            inputs = None
            if config.has_ids and not more.get("loaded"):
                inputs = self._read_with_ids(files, config, read)
            elif not more:
                inputs = self._try_as_large_prose(files, config, read)
            inputs = inputs or self._read(files, config, read, **more)
        except TracekitError as error:
            self._quote_logs(error, files.paths)
            raise
        for unread in inputs.errors.values():
            if unread.help and self._quote_logs(unread, inputs.errors):
                break
        self._unused = inputs.unused
        return inputs

    def _read_with_ids(self, files: Files, config: Config, read: Reader) -> Inputs:
        from tracekit.analysis.ids.reading import read_with_ids

        read_whole = partial(read_runs, read=read, allows_unused=True)
        return read_with_ids(files, config, self._room, read_whole, partial(self._read, read=read))

    def _try_as_large_prose(self, files: Files, config: Config, read: Reader) -> Inputs | None:
        """Returns the sample of one large log, if its parts show that its draft decides nothing."""
        if len(files.paths) != 1 or self.for_report or self.resources != Resources():
            return None
        [(name, log)] = files.paths.items()
        settings = config.settings(name)
        if name not in files.named or settings != Settings():
            return None
        estimate = file_bytes(log, self._room)
        is_whole_by_default = estimate.loaded + estimate.extra <= self._room
        if estimate.loaded < LARGE_PROSE or not is_whole_by_default:
            return None
        from tracekit.analysis.parts.undecided_prose import starts_undecided, stays_undecided

        frugal = Analyst(Resources(PROSE_MEMORY), self.progress)
        with suppress(TracekitError, MemoryError), frugal:
            if not starts_undecided(log):
                return None
            inputs = frugal._large.read(files, config, read)
            if len(inputs.runs) != 1:
                return None
            [sample] = inputs.runs
            if not frugal._large.stands_for_run(sample):
                return inputs  # Its draft needs the whole log, which has now been read.
            result = frugal._large.check(sample, settings, settings.options)
            is_interrupted = any(has_code(one.reasons, Why.INTERRUPTED) for one in result.checks)
            if is_interrupted or stays_undecided(result):
                self._undecided[sample] = result
                return inputs
        return None

    def _quote_logs(
        self, error: TracekitError, paths: Iterable[str], stall: Stall | None = None
    ) -> bool:
        """Adds the telling lines of some logs to an error about not understanding them."""
        if error.code not in NOT_UNDERSTOOD:
            return False
        from tracekit.analysis.summary.model import TROUBLE
        from tracekit.analysis.summary.unread import add_lines, is_shown_as_table, summarize_files

        files = self._files.paths
        logs = [files[path] for path in paths if path in files]
        summary = summarize_files(logs)
        is_unknown = error.kind is ErrorKind.UNKNOWN_FORMAT
        if is_unknown:
            self.unread_summary = summary
        needs_all = is_unknown and not is_shown_as_table(error, logs)
        add_lines(error, summary if needs_all else summary.only(*TROUBLE), stall)
        return True

    def _read(self, files: Files, config: Config, read: Reader, **more: Any) -> Inputs:
        more["allows_unused"] = True
        is_local = self.resources.engine in (None, "local")
        estimates = [file_bytes(file, self._room) for file in files.paths.values()]
        largest_extra = max((one.extra for one in estimates), default=0)
        peak = sum(one.loaded for one in estimates) + largest_extra
        if more.get("loaded") or (is_local and peak <= self._room):
            with suppress(MemoryError):
                # A plugin may keep state, or print.
                inputs = read_runs(files, config, read, in_parallel=not has_plugins(), **more)
                if more.get("loaded") or not any(
                    error.code == "TK114" for error in inputs.errors.values()
                ):
                    return inputs
            inputs = Inputs()  # Let go of what was read.
            gc.collect()
        return self._large.read(files, config, read, **more)

    def check_all(
        self,
        runs: Mapping[Trace, Sequence[str]],
        config: Config,
        command: str,
        progress: whole.Progress | None,
        is_stopped: Callable[[], bool] = bool,
    ) -> Iterator[tuple[Sequence[str], RunResult | TracekitError]]:
        """Yields the files and the result of each run. An error costs only its own run.

        Runs that follow each other in time come last, because they may turn out to be one.

        is_stopped: whether the user has pressed Ctrl-C. The remaining runs are then `unchecked`.

        Raises TracekitError TK212 if a template is unused and no run `is_worth_reporting`.
        """
        results = self._check_series(runs, config, command, progress, is_stopped)
        if self._unused:
            held_back = []
            for paths, result in results:
                if isinstance(result, RunResult) and not self.for_report:
                    result = replace(result, execution=None)
                held_back.append((paths, result))
                if isinstance(result, RunResult) and is_worth_reporting(result, self._unused):
                    break
            else:
                checked = [one for _, one in held_back if isinstance(one, RunResult)]
                stall = next((one.stall for one in checked if one.stall), None)
                error = blame_template(self._unused[0], checked)
                self._quote_logs(error, self._files.paths, stall)
                raise error
            yield from held_back
        yield from results

    def find_trace(self, result: RunResult) -> Trace | None:
        """Returns which of several runs a result of `check_all` is about, unless it joins some."""
        _, trace = self._traces.get(id(result.trace), (None, None))
        return trace

    def complete(self, config: Config, paths: Sequence[str], result: RunResult) -> RunResult:
        """Returns a result of `check_all` with all that `explains_few` has left out."""
        trace = self.find_trace(result)
        if trace is None or trace not in self._brief:
            return result
        gave_up = any(has_code(check.reasons, Why.BUDGET) for check in result.required)
        if gave_up and not result.violations:
            return result  # The search would use up its budget again, and there is no witness.
        self._brief.remove(trace)
        with suppress(KeyboardInterrupt):
            [(_, full)] = self._check_each({trace: paths}, config, result.command, None, bool)
            if isinstance(full, RunResult) and full.verdict is result.verdict:
                return replace(full, notes=result.notes, execution=None)
        return result

    def _check_series(
        self,
        runs: Mapping[Trace, Sequence[str]],
        config: Config,
        command: str,
        progress: whole.Progress | None,
        is_stopped: Callable[[], bool],
    ) -> Iterator[tuple[Sequence[str], RunResult | TracekitError]]:
        if len(runs) < 2 or config.has_ids:
            yield from self._check_each(runs, config, command, progress, is_stopped)
            return
        from tracekit.analysis.rechecks.continuations import Continuations, series_of_runs

        all_series = series_of_runs(runs, config)
        waiting = {member.path for series in all_series for member in series}
        continuations = Continuations(
            {}, config, partial(self._check_joined, config, command, is_stopped)
        )
        if self.explains_few and len(runs) >= MIN_BRIEF and "_large" not in vars(self):
            # The result of a run in a series depends on the others, so it cannot be made again.
            alone = (trace for trace, paths in runs.items() if waiting.isdisjoint(paths))
            self._brief = {trace for trace in alone if len(trace) < MIN_SPLIT}
        for paths, result in self._check_each(runs, config, command, progress, is_stopped):
            if waiting.isdisjoint(paths):
                yield paths, result
            elif isinstance(result, TracekitError) or self.for_report:
                continuations.checked[paths[0]] = paths, result
            else:
                continuations.checked[paths[0]] = paths, replace(result, execution=None)
        for series in all_series:
            continuations.settle(series)
        yield from continuations.checked.values()

    def _check_joined(
        self, config: Config, command: str, is_stopped: Callable[[], bool], paths: Sequence[str]
    ) -> RunResult | None:
        """Checks some of the files as ``--join`` would. Returns None after an error or Ctrl-C."""
        if is_stopped():
            return None
        files = Files({path: self._files.paths[path] for path in paths}, self._files.named)
        with suppress(TracekitError, MemoryError, KeyboardInterrupt):
            inputs = self._read(files, config.joining(*paths), read_file)
            if len(inputs.runs) == 1 and not inputs.errors:
                [(_, result)] = self._check_each(inputs.runs, config, command, None, is_stopped)
                return result if isinstance(result, RunResult) else None
        return None

    def _check_each(
        self,
        runs: Mapping[Trace, Sequence[str]],
        config: Config,
        command: str,
        progress: whole.Progress | None,
        is_stopped: Callable[[], bool],
    ) -> Iterator[tuple[Sequence[str], RunResult | TracekitError]]:
        spread = (
            self._large.spread(runs, config)
            if "_large" in vars(self) and not config.has_ids
            else {}
        )
        traces = list(runs)
        settings = [config.settings(*paths) for paths in runs.values()]
        stage = f"checking {len(traces):,} runs"

        def check_here(number: int) -> RunResult:
            trace = traces[number]
            own = settings[number]
            if trace in spread:
                return spread[trace]()
            return self._check(trace, own, own.options, progress)

        def check_in_worker(number: int) -> RunResult:
            trace = traces[number]
            own = settings[number]
            result = check_whole(Execution(trace, own.options), own, None, trace in self._brief)
            if any(map(ran_out_of_memory, result.checks)):
                raise MemoryError  # The command as a whole may have enough.
            return replace(result, execution=None)

        def show_waiting(number: int) -> None:
            self.progress(stage, number, len(traces))

        shared_results: dict[object, Any] = {}
        with share(
            check_in_worker, len(traces), in_parallel=self._may_share(traces, settings)
        ) as workers:
            for number, (trace, paths) in enumerate(runs.items()):
                try:
                    if is_stopped():
                        raise KeyboardInterrupt
                    with sharing_results(shared_results):
                        result = workers.result(
                            number, partial(check_here, number), partial(show_waiting, number)
                        )
                    count_tasks(stage, number + 1, len(traces))
                except TracekitError as error:
                    yield paths, error
                except KeyboardInterrupt:
                    workers.stop()
                    if len(runs) == 1:
                        raise
                    yield paths, replace(whole.unchecked(trace), command=command)
                else:
                    result = weigh_unused(result, self._unused, declares_all(trace))
                    if len(runs) > 1:
                        self._traces[id(result.trace)] = result.trace, trace
                    rests_on = (*result.rests_on, *config.describe(*paths))
                    yield paths, replace(result, command=command, rests_on=rests_on)

    def _may_share(self, traces: Sequence[Trace], settings: Sequence[Settings]) -> bool:
        """Whether other processes may check the runs.

        They return no execution, and must not run the user's code.
        """
        if (
            self.for_report
            or has_plugins()
            or "_large" in vars(self)
            or any(len(trace) >= MIN_SPLIT for trace in traces)
        ):
            return False
        return not any(
            own.per or own.monitor or names_file(str(own.model or "")) for own in settings
        )

    def check(
        self, trace: Trace, settings: Settings, options: Options, progress: whole.Progress | None
    ) -> RunResult:
        """Checks one of the runs that `read` has returned.

        Raises like `tracekit.analysis.whole.analyze` and `weigh_or_raise`.
        """
        result = self._check(trace, settings, options, progress)
        try:
            return weigh_or_raise(result, self._unused, declares_all(trace))
        except TracekitError as error:
            self._quote_logs(error, self._files.paths, result.stall)
            raise

    def _check(
        self, trace: Trace, settings: Settings, options: Options, progress: whole.Progress | None
    ) -> RunResult:
        if settings.per or settings.rule:
            result = check_whole(Execution(trace, options), settings, progress)
            if result.ids and not self.for_report:
                result = replace(result, ids=replace(result.ids, stories=None))
            return result
        if trace in self._undecided:
            return _quoted(self._undecided[trace], trace)
        if "_large" in vars(self) and self._large.stands_for_run(trace):
            loaded = self._large.read_if_small(trace)
            if loaded:
                return self._check(loaded, settings, options, progress)
            return _quoted(self._large.check(trace, settings, options), trace)
        if len(trace) < MIN_SPLIT or analysis_bytes(trace) <= self._room:
            result = check_whole(
                Execution(trace, options), settings, progress, trace in self._brief
            )
            if not any(map(ran_out_of_memory, result.required)) or len(trace) < MIN_SPLIT:
                return result
            del result
            gc.collect()
        return _quoted(self._large.check_loaded(trace, settings, options), trace)


def _quoted(result: RunResult, trace: Trace) -> RunResult:
    """Adds the original lines to the violations of a run in parts, or the summary of its logs.

    No part has all that a cause needs.
    """
    from tracekit.analysis.causes import quote

    if result.verdict is Verdict.UNKNOWN and has_other_lines(trace.accounts):
        result = with_summary(result, trace)
    return replace(result, checks=quote(result.checks, trace))


def check_whole(
    execution: Execution, settings: Settings, progress: whole.Progress | None, brief: bool = False
) -> RunResult:
    """Checks a run as a whole. The result keeps the execution. See `whole.analyze` for `brief`."""
    if settings.per or settings.rule:
        from tracekit.analysis.ids.check import check_with_ids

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

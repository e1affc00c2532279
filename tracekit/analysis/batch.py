"""Checks all the runs of one command, such as the logs of a thousand tests.

An `Analyst` checks one run. A `Batch` adds what matters only among several:

- An error or Ctrl-C costs only the runs that it hits.
- Small runs are shared among worker processes.
- If only a few runs will be explained, all are checked briefly, and those few again in full.
- Runs that follow each other in time (a *series*) may turn out to be one run.
- A line template that matches nothing is an error, unless some run is worth reporting anyway.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import partial
from typing import Any

from tracekit.analysis import whole
from tracekit.analysis.analyst import MIN_SPLIT, Analyst, check_whole
from tracekit.analysis.parts.estimate import ran_out_of_memory
from tracekit.analysis.result import RunResult, TraceSummary
from tracekit.base.memory import sharing_results
from tracekit.base.statements import Why, has_code
from tracekit.base.usercode import names_file
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.config import Config
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.workers import count_tasks, share
from tracekit.registry import has_plugins
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.rechecks.continuations import Continuations, series_of_runs
lazy from tracekit.analysis.rechecks.unused_templates import (
    blame_template,
    declares_all,
    is_worth_reporting,
    weigh_unused,
)

MIN_BRIEF = 20
"""With fewer runs, checking them briefly saves less than it costs to check some of them again."""

Runs = Mapping[Trace, Sequence[str]]
"""Each run, with the names of its files."""
Results = Iterator[tuple[Sequence[str], RunResult | TracekitError]]
"""The names of each run's files, with its result or its error."""


@dataclass
class Batch:
    """Checks the runs that an analyst has read.

    Attributes
    ----------
    command: the command line, which each result records.
    explains_few: only a few of the runs will be explained. `check` may then leave out what decides
        no verdict, and `complete` adds it.
    is_stopped: whether the user has pressed Ctrl-C. The remaining runs are then `unchecked`.
    """

    analyst: Analyst
    config: Config
    command: str = ""
    _: KW_ONLY
    explains_few: bool = False
    is_stopped: Callable[[], bool] = lambda: False
    _brief: set[Trace] = field(default_factory=set, init=False)
    """The runs that are checked briefly."""
    _traces: dict[int, tuple[TraceSummary, Trace]] = field(default_factory=dict, init=False)
    """Each run by the `id` of its summary, which is kept so that the id stays unique."""

    def check(self, runs: Runs, progress: whole.Progress | None = None) -> Results:
        """Yields the files and the result of each run. The runs of a series come last.

        Raises TracekitError TK212 if a template is unused and no run `is_worth_reporting`.
        """
        if len(runs) < 2 or self.config.has_ids:
            results = self._check_each(runs, progress, self.is_stopped)
        else:
            results = self._check_with_series(runs, progress)
        if self.analyst.unused_templates:
            return self._hold_back(results)
        return results

    def find_trace(self, result: RunResult) -> Trace | None:
        """Returns which of several runs a result of `check` is about, unless it joins some."""
        _, trace = self._traces.get(id(result.trace), (None, None))
        return trace

    def complete(self, paths: Sequence[str], result: RunResult) -> RunResult:
        """Returns a result of `check` with all that `explains_few` has left out."""
        trace = self.find_trace(result)
        if trace is None or trace not in self._brief:
            return result
        gave_up = any(has_code(check.reasons, Why.BUDGET) for check in result.required)
        if gave_up and not result.violations:
            return result  # The search would use up its budget again, and there is no witness.
        self._brief.remove(trace)
        with suppress(KeyboardInterrupt):
            [(_, full)] = self._check_each({trace: paths}, None, is_stopped=lambda: False)
            if isinstance(full, RunResult) and full.verdict is result.verdict:
                return replace(full, notes=result.notes, execution=None)
        return result

    def _hold_back(self, results: Results) -> Results:
        """Yields the results once one is worth reporting. If none is, blames an unused template."""
        unused = self.analyst.unused_templates
        held_back = []
        for paths, full_result in results:
            result = self._drop_execution(full_result)
            held_back.append((paths, result))
            if isinstance(result, RunResult) and is_worth_reporting(result, unused):
                break
        else:
            checked = [result for _, result in held_back if isinstance(result, RunResult)]
            stall = next((result.stall for result in checked if result.stall), None)
            error = blame_template(unused[0], checked)
            self.analyst.quote_logs(error, stall=stall)
            raise error
        del full_result  # Let go of its execution.
        yield from held_back
        yield from results

    def _drop_execution(self, result: RunResult | TracekitError) -> RunResult | TracekitError:
        """Returns a result without its execution, which is large, unless a report needs that."""
        if isinstance(result, TracekitError) or self.analyst.for_report:
            return result
        return replace(result, execution=None)

    def _check_with_series(self, runs: Runs, progress: whole.Progress | None) -> Results:
        """Checks each run, and then decides for each series whether its runs are really one."""
        all_series = series_of_runs(runs, self.config)
        in_series = {member.path for series in all_series for member in series}
        if self.explains_few and len(runs) >= MIN_BRIEF and self.analyst.large is None:
            # The result of a run in a series depends on the others, so it cannot be made again.
            alone = (trace for trace, paths in runs.items() if in_series.isdisjoint(paths))
            self._brief = {trace for trace in alone if len(trace) < MIN_SPLIT}

        continuations = Continuations({}, self.config, self._check_joined)
        for paths, result in self._check_each(runs, progress, self.is_stopped):
            if in_series.isdisjoint(paths):
                yield paths, result
            else:
                continuations.checked[paths[0]] = paths, self._drop_execution(result)
        for series in all_series:
            continuations.settle(series)
        yield from continuations.checked.values()

    def _check_joined(self, paths: Sequence[str]) -> RunResult | None:
        """Checks some of the files as ``--join`` would. Returns None after an error or Ctrl-C."""
        if self.is_stopped():
            return None
        with suppress(TracekitError, MemoryError, KeyboardInterrupt):
            inputs = self.analyst.read_joined(paths, self.config)
            if len(inputs.runs) == 1 and not inputs.errors:
                [(_, result)] = self._check_each(inputs.runs, None, self.is_stopped)
                return result if isinstance(result, RunResult) else None
        return None

    def _check_each(
        self, runs: Runs, progress: whole.Progress | None, is_stopped: Callable[[], bool]
    ) -> Results:
        """Yields the results in order, whether a cluster, a worker or this process finds them."""
        on_cluster = {}
        if self.analyst.large is not None and not self.config.has_ids:
            on_cluster = self.analyst.large.spread(runs, self.config)
        traces = list(runs)
        settings = [self.config.settings(*paths) for paths in runs.values()]
        stage = f"checking {len(runs):,} runs"

        def check_here(number: int) -> RunResult:
            trace = traces[number]
            if trace in on_cluster:
                return on_cluster[trace]()
            own = settings[number]
            return self.analyst.judge(trace, own, own.options, progress, trace in self._brief)

        def check_in_worker(number: int) -> RunResult:
            trace = traces[number]
            own = settings[number]
            result = check_whole(Execution(trace, own.options), own, None, trace in self._brief)
            if any(map(ran_out_of_memory, result.checks)):
                raise MemoryError  # The command as a whole may have enough.
            return replace(result, execution=None)

        shared_results: dict[object, Any] = {}
        in_parallel = self._may_use_workers(traces, settings)
        with share(check_in_worker, len(runs), in_parallel=in_parallel) as workers:
            for number, (trace, paths) in enumerate(runs.items()):
                show_waiting = partial(self.analyst.progress, stage, number, len(runs))
                try:
                    if is_stopped():
                        raise KeyboardInterrupt
                    with sharing_results(shared_results):
                        result = workers.result(number, partial(check_here, number), show_waiting)
                    count_tasks(stage, number + 1, len(runs))
                except TracekitError as error:
                    yield paths, error
                except KeyboardInterrupt:
                    workers.stop()
                    if len(runs) == 1:
                        raise
                    yield paths, replace(whole.unchecked(trace), command=self.command)
                else:
                    result = self._weigh_unused(result, trace)
                    if len(runs) > 1:
                        self._traces[id(result.trace)] = result.trace, trace
                    rests_on = (*result.rests_on, *self.config.describe(*paths))
                    yield paths, replace(result, command=self.command, rests_on=rests_on)

    def _weigh_unused(self, result: RunResult, trace: Trace) -> RunResult:
        """Withdraws the verdicts that a template which matched nothing puts in doubt."""
        if not self.analyst.unused_templates:
            return result
        return weigh_unused(result, self.analyst.unused_templates, declares_all(trace))

    def _may_use_workers(self, traces: Sequence[Trace], settings: Sequence[Settings]) -> bool:
        """Whether other processes may check the runs.

        They return no execution, have little memory, and must not run the user's code.
        """
        if self.analyst.for_report or has_plugins():
            return False
        if self.analyst.large is not None or any(len(trace) >= MIN_SPLIT for trace in traces):
            return False
        return not any(
            own.per or own.monitor or names_file(str(own.model or "")) for own in settings
        )

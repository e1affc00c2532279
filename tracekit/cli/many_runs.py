"""What `tracekit analyze` shows of many runs: their groups, and one run of each."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from tracekit.analysis.batch import Batch
from tracekit.analysis.whole import NOT_CHECKED
from tracekit.cli.delivery import Delivery
from tracekit.cli.text import style, width
from tracekit.report.ci.groups import RunGroup, group_runs
from tracekit.report.ci.log import FEW_RUNS
from tracekit.report.ci.many_runs import choose_explained, describe_groups
from tracekit.report.ci.observations import group_by_lines
from tracekit.report.ci.outcome import CheckedRun, Outcome


def show_runs(
    outcome: Outcome,
    batch: Batch,
    delivery: Delivery,
    is_shown_later: Callable[[CheckedRun], bool],
) -> list[RunGroup]:
    """Prints the table of groups and the runs that explain them. Returns the groups."""
    runs = outcome.runs
    among = len(runs) + len(outcome.errors)
    groups = []
    explained: Sequence[int] = range(len(runs))
    if among > FEW_RUNS:  # Many files may have turned out to be one run.
        groups = _find_groups(runs, batch)
        delivery.log(describe_groups(groups, outcome, style, delivery.verbose, width()))
        explained = choose_explained(groups, delivery.verbose)

    for run in (runs[at] for at in explained):
        if not is_shown_later(run) and NOT_CHECKED not in run.result:
            result = batch.complete(run.files, run.result)
            batch.analyst.progress("", 0, 0)
            if result is not run.result:
                run = delivery.admit(replace(run, result=result))
            delivery.show_run(run, among)
    return groups


def _find_groups(runs: Sequence[CheckedRun], batch: Batch) -> list[RunGroup]:
    """Returns the groups with their observations, or without them after Ctrl-C."""
    try:
        batch.analyst.progress("comparing the logs", 0, 0)
        return group_by_lines(runs, [batch.find_trace(run.result) for run in runs])
    except KeyboardInterrupt, MemoryError:
        return group_runs(runs)
    finally:
        batch.analyst.progress("", 0, 0)

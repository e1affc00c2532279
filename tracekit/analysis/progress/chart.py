"""Each process's measure over the whole run, in few enough points to draw."""

import numpy as np

from tracekit.analysis.progress.overdue import Overdue
from tracekit.analysis.stall import Chart, Curve
from tracekit.base.arrays import Int64, order_by, unique
from tracekit.checks.rules.work import OPEN

MAX_POINTS = 60
MAX_CURVES = 9


def draw_chart(overdue: Overdue) -> Chart:
    """Returns one curve per process, which goes flat where that process stops making progress."""
    log = overdue.log
    work = overdue.work
    time = log.order.time if overdue.is_timed else None

    def place(rows: Int64) -> Int64:
        return log.locate(rows) if time is None else time[rows] - time.min()

    # Some work has no measure such as a commit index, so count its finished pieces instead.
    rows = work.measure.rows if work.measure else work.closed[work.closed != OPEN]
    in_order = order_by(log.order.rank[rows])
    process = log.trace.process[rows[in_order]]
    codes = unique(process).tolist()
    steps = {}
    if len(codes) > MAX_CURVES and not work.measure:
        steps["all"] = in_order
    else:
        names = [*overdue.wait.waiting, *(log.trace.processes[code] for code in codes)]
        for name in sorted(list(dict.fromkeys(names))[:MAX_CURVES]):
            steps[name] = in_order[process == log.trace.process_code(name)]

    curves = []
    for name, own in steps.items():
        values = work.measure.values[own] if work.measure else np.arange(1, len(own) + 1)
        shown = np.linspace(0, len(own) - 1, min(len(own), MAX_POINTS)).round().astype(np.int64)
        curves.append(
            Curve(name, tuple(place(rows[own[shown]]).tolist()), tuple(values[shown].tolist()))
        )

    stopped = int(place(np.array([overdue.since]))[0])
    measure = work.measure.name if work.measure else f"{work.pieces} finished"
    unit = "ns" if overdue.is_timed else log.unit
    return Chart(measure, unit, stopped, stopped + overdue.waited, tuple(curves))

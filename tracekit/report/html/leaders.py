"""Who led when: the facts of ``timing.leaders`` on one axis with the faults, for
``static/families/leaders.js``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from tracekit.execution import Execution
from tracekit.order.episodes import episodes
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import fault_rows
from tracekit.report.times import Times

LISTS = {"leaders": "leaders", "without leader": "gaps", "failed elections": "elections"}
"""The lists among the facts, with their names in the picture."""


def leaders_picture(facts: Mapping[str, Any], execution: Execution) -> dict[str, Any]:
    """Gives every period a ``start`` and an ``end``: times since the first event, or else positions
    in causal order.
    """
    times = execution.derive(Times)
    numbering = execution.derive(Numbering)
    periods = [period for name in LISTS for period in facts[name]]
    timed = facts["clock"] == times.name and all(
        None not in (p["from, ns"], p["to, ns"]) for p in periods
    )
    last = times.end - times.origin if timed else len(execution.trace) - 1

    def place_of_row(row: int | None) -> int | None:
        if row is None:
            return last
        if timed:
            return times.at(row)
        return int(numbering.position[row])

    def place(period: Mapping[str, Any], end: str) -> int:
        return int(
            period[f"{end}, ns"] - times.origin
            if timed
            else place_of_row(numbering.row_of(period[end])) or 0
        )

    lists: dict[str, list[dict[str, Any]]] = {
        key: [
            {**period, "start": place(period, "from"), "end": place(period, "to")}
            for period in facts[name]
        ]
        for name, key in LISTS.items()
    }
    faults = [
        {
            "state": e.state,
            "process": e.process,
            "groups": e.groups,
            "start": place_of_row(e.start),
            "end": place_of_row(e.end),
            "from": execution.trace.event(e.start),
        }
        for e in episodes(execution.trace, execution.derive(fault_rows).tolist())
        if e.start != e.end
    ]
    # The facts list only the first periods of a long run. Beyond them, an empty row would be a
    # false statement.
    until = min(
        (
            max(period["start"] for period in lists[key])
            for name, key in LISTS.items()
            if facts["totals"][name] > len(lists[key]) > 0
        ),
        default=last,
    )
    lists["faults"] = [fault for fault in faults if None not in (fault["start"], fault["end"])]
    return {
        "picture": "leaders",
        "word": facts["term is called"],
        "unit": "ns" if timed else "",
        "last": last,
        "until": until,
        **{key: [one for one in some if one["start"] <= until] for key, some in lists.items()},
    }

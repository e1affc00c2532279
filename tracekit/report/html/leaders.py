"""Who led when: the facts of ``timing.leaders`` on one axis with the faults.

The data is for ``static/families/leaders.js``.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from tracekit.execution import Execution
from tracekit.order.faults.episodes import episodes
from tracekit.report.html.axis import Numbering
from tracekit.report.html.bands import fault_rows
from tracekit.report.times import Times

LISTS = {"leaders": "leaders", "without leader": "gaps", "failed elections": "elections"}
"""The lists among the facts, with their names in the picture."""


def leaders_picture(facts: Mapping[str, Any], execution: Execution) -> dict[str, Any]:
    """Gives every period a ``start`` and an ``end`` on one axis."""
    axis = _Axis(facts, execution)
    lists = {key: [axis.locate(period) for period in facts[name]] for name, key in LISTS.items()}

    # The facts list only the first periods of a long run. Beyond them, an empty row would be a
    # false statement.
    truncated = [
        lists[key] for name, key in LISTS.items() if 0 < len(lists[key]) < facts["totals"][name]
    ]
    last_starts = [max(period["start"] for period in periods) for periods in truncated]
    until = min(last_starts, default=axis.last)

    lists["faults"] = list(_locate_faults(execution, axis))
    picture = {
        "picture": "leaders",
        "word": facts["term is called"],
        "unit": "ns" if axis.is_timed else "",
        "last": axis.last,
        "until": until,
    }
    for key, periods in lists.items():
        picture[key] = [period for period in periods if period["start"] <= until]
    return picture


class _Axis:
    """Times since the first event if every period has them, or else positions in causal order."""

    def __init__(self, facts: Mapping[str, Any], execution: Execution) -> None:
        self._times = execution.derive(Times)
        self._numbering = execution.derive(Numbering)
        periods = [period for name in LISTS for period in facts[name]]
        have_times = all(None not in (period["from, ns"], period["to, ns"]) for period in periods)
        self.is_timed = have_times and facts["clock"] == self._times.name
        if self.is_timed:
            self.last = self._times.end - self._times.origin
        else:
            self.last = len(execution.trace) - 1

    def at_row(self, row: int | None) -> int | None:
        """The coordinate of an event, if it has one. No event stands for the end of the run."""
        if row is None:
            return self.last
        if self.is_timed:
            return self._times.at(row)
        return int(self._numbering.position[row])

    def locate(self, period: Mapping[str, Any]) -> dict[str, Any]:
        return {**period, "start": self._at(period, "from"), "end": self._at(period, "to")}

    def _at(self, period: Mapping[str, Any], side: str) -> int:
        if self.is_timed:
            return int(period[f"{side}, ns"] - self._times.origin)
        return self.at_row(self._numbering.row_of(period[side])) or 0


def _locate_faults(execution: Execution, axis: _Axis) -> Iterator[dict[str, Any]]:
    """Yields the faults that lasted, if both of their ends are on the axis."""
    for episode in episodes(execution.trace, execution.derive(fault_rows).tolist()):
        start = axis.at_row(episode.start)
        end = axis.at_row(episode.end)
        if episode.start != episode.end and start is not None and end is not None:
            yield {
                "state": "one-way partition" if episode.is_one_way else episode.state,
                "process": episode.process,
                "groups": [episode.messages] if episode.messages else episode.groups,
                "start": start,
                "end": end,
                "from": execution.trace.event(episode.start),
            }

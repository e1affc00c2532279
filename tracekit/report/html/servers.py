"""The timeline of servers' logs: the outages, and a row with each server's states.

The data is for ``static/families/leaders.js``.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.stall import Outage
from tracekit.base.arrays import Bool, concat
from tracekit.base.words import duration_between, short_id
from tracekit.checks.leaders.availability import DETECTION_NS
from tracekit.checks.leaders.check import MAX_ENTRIES, Leadership, measure_groups
from tracekit.checks.leaders.reigns import UNKNOWN
from tracekit.checks.leaders.signs import State
from tracekit.execution import Execution
from tracekit.inputs.lines.files import find_texts
from tracekit.inputs.parse.times.rollovers import DAY
from tracekit.report.times import Times
from tracekit.trace.schema import Kind
from tracekit.vocabulary import server


class Look(NamedTuple):
    """How a period is drawn: its CSS classes, its label, and a sentence without its subject."""

    kind: str
    label: str
    text: str


LOOKS = {
    State.SERVING: Look("serving", "serving", "served"),
    State.WAITING: Look("election", "not serving", "could not serve"),
    State.UNSURE: Look("serving unsure", "running", "ran, with or without a leader"),
    State.STARTING: Look("starting", "started", "started"),
    State.STOPPED: Look("fault", "stopped", "was shut down"),
    State.DEAD: Look("vacant", "crashed", "crashed"),
}
SILENT = Look("fault unsure", "silent", "showed no more signs of life")


class Bar(NamedTuple):
    """A period of one row. `event` names the event that shows it."""

    from_ns: int
    to_ns: int
    event: str
    look: Look


def draw_servers(execution: Execution, outages: Sequence[Outage]) -> dict[str, Any] | None:
    """Returns the picture of one cluster, unless the picture of its leaders says more."""
    times = execution.derive(Times)
    groups = measure_groups(execution)
    has_tester = execution.trace.is_kind(Kind.FAULT).any()
    if times.name != "time_ns" or len(groups) != 1 or has_tester:
        return None
    (group,) = groups
    logs = Logs(execution, find_texts(execution.trace))
    end_ns = max(times.end, *(log.find_last_time() for log in logs.with_events()))

    last_signs = group.availability.last_signs
    rows = [_draw_server(group, code, outages, end_ns) for code in last_signs.server.tolist()]
    if not rows or any(len(bars) > MAX_ENTRIES for _, bars in rows):
        return None
    rows.sort(key=lambda row: row[0])
    if outages:
        rows.insert(0, ("outages", list(map(_draw_outage, outages))))

    row = int(group.rows[last_signs.at[0]])
    return {
        "picture": "leaders",
        "unit": "ns",
        "last": end_ns - times.origin,
        "until": end_ns - times.origin,
        "clock": (times.origin + logs.having(row).find_clock_offset(row)) % DAY,
        "rows": [
            {"name": name, "leader": True, "bars": [_pack(bar, times.origin) for bar in bars]}
            for name, bars in rows
        ],
    }


def find_vanished_leaders(execution: Execution) -> Bool:
    """Returns which rows are the last sign of a leader whose end no line shows."""
    is_last = np.zeros(len(execution.trace), np.bool_)
    for group in measure_groups(execution):
        reigns = group.reigns
        # An election must still be drawn as the start of a reign.
        vanished = reigns[(reigns.ending == UNKNOWN) & (reigns.last > reigns.at)]
        is_last[group.rows[vanished.last]] = True
    return is_last


def _pack(bar: Bar, origin: int) -> dict[str, Any]:
    return {
        "start": bar.from_ns - origin,
        "end": bar.to_ns - origin,
        "from": bar.event,
        "kind": bar.look.kind,
        "labels": [bar.look.label],
        "text": bar.look.text,
    }


def _draw_outage(outage: Outage) -> Bar:
    length = duration_between(outage.least_ns, outage.duration_ns)
    kind = "vacant" if 2 * outage.least_ns >= outage.duration_ns else "vacant unsure"
    look = Look(kind, length, f"Outage of {length}: {outage.summary}.")
    return Bar(outage.from_ns, outage.to_ns, outage.event, look)


def _draw_server(
    group: Leadership, code: int, outages: Sequence[Outage], end_ns: int
) -> tuple[str, list[Bar]]:
    name = short_id(group.name(code))
    bars = [
        bar._replace(look=bar.look._replace(text=f"{name} {bar.look.text}."))
        for bar in _list_states(group, code, outages, end_ns)
    ]
    return name, bars


def _list_states(
    group: Leadership, code: int, outages: Sequence[Outage], end_ns: int
) -> Iterator[Bar]:
    """Yields a server's states. One that it never left ends where the others miss the server."""
    roles = group.roles
    view = roles.view
    time = view.numbers("time_ns")
    signs = group.availability.signs
    signs = signs[signs.server == code].by("at")
    # A candidate that steps back and stands again has been waiting all along.
    is_brief = concat(np.diff(time[signs.at]) < DETECTION_NS, False)
    signs = signs[~(is_brief & (signs.state == State.UNSURE) & (signs.previous == State.WAITING))]
    leads = roles.leads[signs.at] & roles.leaders_serve
    is_change = (np.diff(signs.state, prepend=-1) != 0) | (leads & ~np.roll(leads, 1))
    changes = signs[is_change][: MAX_ENTRIES + 1]

    is_missed = view.texts(server.PEER, lambda name: view.codes.get(name, -1)) == code
    alarms = np.array([*time[is_missed], *(outage.from_ns for outage in outages)], np.int64)
    log_end = int(np.searchsorted(view.process, code, "right"))
    stops = [*changes.at[1:].tolist(), log_end]
    next_states = [*changes.state[1:].tolist(), State.STARTING]
    for at, state, stop, next_state in zip(
        changes.at, changes.state, stops, next_states, strict=True
    ):
        to_ns = end_ns if stop == log_end else int(time[stop])
        silent_ns = to_ns
        if next_state == State.STARTING and state in (State.SERVING, State.UNSURE):
            silent_ns = int(alarms[alarms >= time[stop - 1]].min(initial=to_ns))
        look = LOOKS[State(state)]
        if state == State.SERVING and roles.leads[at] and roles.leaders_serve:
            term = f" {roles.word} {roles.term[at]}" if roles.term[at] >= 0 else ""
            look = Look("leader", f"leads{term}", f"led{term}")
        yield Bar(int(time[at]), silent_ns, group.trace.event(group.rows[at]), look)
        if silent_ns < to_ns:
            yield Bar(silent_ns, to_ns, group.trace.event(group.rows[stop - 1]), SILENT)

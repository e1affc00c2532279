"""Lists the outages in servers' logs, and finds the servers that have died."""

from collections.abc import Iterator, Sequence

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.progress.lines.quotes import quote
from tracekit.analysis.progress.obstacles import (
    MORE_LOGS,
    OPEN_OUTAGE,
    PARTIAL_OUTAGE,
    Health,
    Obstacle,
)
from tracekit.analysis.progress.outages.telling import Period, describe, tell
from tracekit.analysis.progress.overdue import Overdue
from tracekit.analysis.progress.story import StallDoubt
from tracekit.analysis.stall import (
    LONG_OUTAGE_NS,
    MAX_OUTAGES,
    MAX_TOLD,
    Note,
    Outage,
    Stall,
    State,
)
from tracekit.analysis.summary.panics import read_stack
from tracekit.base.arrays import Int64, isin, max_by_group
from tracekit.base.words import count, listed, with_subjects
from tracekit.checks.leaders import signs
from tracekit.checks.leaders.availability import DETECTION_NS, TAKEOVER_NS
from tracekit.checks.leaders.check import Leadership, measure_groups
from tracekit.checks.leaders.ending import BETWEEN_ATTEMPTS, Ending, endings_of
from tracekit.checks.rules.work import chronology_of
from tracekit.vocabulary import server


def find_health(logs: Logs, waits: Sequence[tuple[StallDoubt, Overdue]]) -> Health:
    """Reads the servers' timeline. `waits` are the waits for service, short ones included."""
    trace = logs.trace
    outages = _find_past_outages(logs)
    obstacles = []
    may_go_on = []
    # A test stops its servers as it likes, and its clients show better whether they served.
    is_tested = "f" in trace and not trace.run.is_described
    owners = {
        overdue.owner
        for doubt, overdue in waits
        if doubt is not StallDoubt.CUT_OFF and (overdue.is_long or not is_tested)
    }
    for ending in logs.execution.derive(endings_of):
        if owners.isdisjoint(ending.view.names[code] for code in ending.waiting):
            if not is_tested and (doubt := _find_doubt(ending, logs)):
                obstacles.append(Obstacle.of(doubt, MORE_LOGS))
            continue
        survivors = _find_survivors(ending, logs)
        may_go_on += survivors
        obstacles.append(PARTIAL_OUTAGE if survivors else OPEN_OUTAGE)
        if ending.cluster.order.time is not None and len(obstacles) <= MAX_TOLD:
            outages.append(_tell_open_outage(ending, logs, is_partial=bool(survivors)))
    obstacle = next(iter(obstacles), None)
    return Health(tuple(outages), _find_fatal_exit(logs), obstacle, tuple(may_go_on))


def _find_doubt(ending: Ending, logs: Logs) -> str:
    """Says why a cluster may be down although nobody waits, or returns nothing."""
    retreats = ending.find_last_retreats()
    if not len(retreats):
        return ending.find_doubt()
    # A server that had no leader would have tried again. A leader without a majority would resign.
    last = int(ending.time[retreats].max())
    own = [logs.of(ending.view.name(at)) for at in retreats]
    others = map(logs.of, ending.others)
    has_settled = all(log and log.find_last_time() > last + signs.ELECTION_NS for log in own)
    is_minority = any(log and log.find_last_time() > last - DETECTION_NS for log in others)
    return "" if has_settled or is_minority else BETWEEN_ATTEMPTS


def _find_survivors(ending: Ending, logs: Logs) -> list[str]:
    """Returns the servers that may have run after a minority began to wait, and then fell quiet."""
    view = ending.view
    every = ending.availability.signs
    waits = every[isin(every.server, ending.waiting) & (every.shows == signs.State.WAITING)]
    losses = waits[isin(waits.previous, (-1, signs.State.SERVING, signs.State.STARTING))]
    if len(losses) and (losses.previous < 0).all():
        return ending.others  # The wait may be much older than these excerpts.
    began = int(ending.time[(losses if len(losses) else waits).at].max())

    # Each side of a partition notices it after its own timeout.
    peers = view.texts(server.PEER, lambda name: view.codes.get(name, -1))
    has_noticed = isin(peers, ending.waiting) & (ending.time >= began - DETECTION_NS)
    # ZooKeeper names no peer, but then both sides time out together.
    is_unnamed = view.named(server.UNREACHABLE) & ~view.present(server.PEER)
    has_noticed |= is_unnamed & (ending.time >= began - TAKEOVER_NS)
    witnesses = set(map(view.name, np.flatnonzero(has_noticed)))
    return [
        name
        for name in ending.others
        if name in witnesses or ((log := logs.of(name)) and log.find_last_time() >= began)
    ]


def _find_past_outages(logs: Logs) -> list[Outage]:
    """Returns the outages that are over, in order. Only the longest have a story."""
    time = logs.execution.derive(chronology_of).time
    if time is None:
        return []
    periods = [one for group in measure_groups(logs.execution) for one in _list_past(group, time)]
    if "f" in logs.trace:  # The clients' own view says more about a short one.
        periods = [period for period in periods if period.least_ns >= LONG_OUTAGE_NS]
    periods.sort(key=lambda one: (one.is_partial, -one.weight, one.from_ns - one.to_ns))
    outages = [tell(period, logs) for period in periods[:MAX_TOLD]]
    outages += [describe(period, logs.trace) for period in periods[MAX_TOLD:MAX_OUTAGES]]
    return sorted(outages, key=lambda outage: (outage.from_ns, outage.to_ns))


def _list_past(group: Leadership, time_of_row: Int64) -> Iterator[Period]:
    availability = group.availability
    outages = group.outages
    gaps = availability.gaps[outages.gap]
    time = time_of_row[group.rows]
    is_brief = time[outages.until] - time[outages.at] < LONG_OUTAGE_NS
    for number in np.flatnonzero(~gaps.is_open & ~(outages.is_partial & is_brief)).tolist():
        period = Period(availability, outages[number : number + 1], group.rows, time, group.group)
        if not period.is_first or (period.least_ns >= LONG_OUTAGE_NS and not _is_new(period)):
            yield period


def _is_new(period: Period) -> bool:
    """Whether a cluster waits for its first leader ever. A log may also begin with a restart."""
    view = period.view
    if period.new >= 0 and 0 <= period.availability.reigns.term[period.new] <= 1:
        return True
    starts = period.signs[period.signs.shows == signs.State.STARTING]
    last_start = max_by_group(starts.server, period.time[starts.at], len(view.names), -1)
    is_first_life = period.time >= last_start[view.process]
    return bool(
        (view.named("raft.bootstrap") & is_first_life & (period.time <= period.to_ns)).any()
    )


def _tell_open_outage(ending: Ending, logs: Logs, *, is_partial: bool) -> Outage:
    last = ending.availability.outages[-1:]
    period = Period(
        ending.availability, last, ending.cluster.rows, ending.time, ending.cluster.name
    )
    period.is_partial = is_partial
    waiting = [logs.of(ending.view.names[code]) for code in ending.waiting]
    period.to_ns = max([period.to_ns, *(log.find_last_time() for log in waiting if log)])
    return tell(period, logs)


def _find_fatal_exit(logs: Logs) -> Stall | None:
    """Finds the servers whose last start ends in a line that is marked as fatal."""
    trace = logs.trace
    for ending in logs.execution.derive(endings_of):
        deaths = ending.find_deaths()
        if not len(deaths):
            continue
        names = sorted(map(ending.view.name, deaths))
        summary = f"{listed(names)} hit a fatal error and did not come back."
        row = int(ending.cluster.rows[deaths[-1]])
        log = logs.having(row)
        stretch, _ = log.since(row)
        at = int(np.searchsorted(stretch.numbers, log.numbers[log.rows == row][0]))
        lines = read_stack(stretch.table, at) if stretch.table else [at]
        return Stall(
            state=State.STUCK,
            kind="panic",
            summary=with_subjects(summary, trace.processes),
            event=trace.event(row),
            source=trace.source(row),
            notes=tuple(_describe_deaths(ending, int(deaths[-1]))),
            quotes=tuple(quote(stretch, "panic", line) for line in lines),
            waits_for=tuple(names),
        )
    return None


def _describe_deaths(ending: Ending, death: int) -> Iterator[Note]:
    view = ending.view
    trace = ending.cluster.execution.trace
    every = ending.availability.signs
    own = every[every.server == view.process[death]]
    last_service = own.at[own.state == signs.State.SERVING].max(initial=-1)
    is_exit = view.named(server.FATAL)[own.at] & (own.previous != signs.State.DEAD)
    exits = own.at[is_exit & (own.at > last_service)]
    if len(exits) > 1:
        row = int(ending.cluster.rows[exits[0]])
        text = f"{view.name(death)} has exited {count(len(exits), 'time')} without serving."
        yield Note(with_subjects(text, trace.processes), trace.event(row), trace.source(row))
    is_up = isin(ending.last.state, (signs.State.SERVING, signs.State.UNSURE))
    if ending.leader >= 0 and 2 * is_up.sum() > ending.size:
        yield Note(f"The others report no outage, and {view.name(ending.leader)} still leads.")

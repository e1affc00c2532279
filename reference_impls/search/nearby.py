"""Varies a given schedule.

After a harmless edit, the nodes draw other random numbers, and the exact run is gone. The bug is
usually still near: under the same faults with another seed, or with some of them shifted.
"""

from dataclasses import replace
from random import Random

from reference_impls.runtime.faults import HOLD
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.schedule import Scripted
from reference_impls.search.settings import round_time


def vary(given: Plan, fresh: Plan, random: Random) -> Plan:
    """Returns a run like the given one, with the seed and at times the settings of a fresh one."""
    share = random.choice((0, 0.2, 0.5))
    script = tuple(
        _shift(entry, random) if random.random() < share else entry
        for entry in given.schedule.script
    )
    keeps_settings = given.schedule.pace is not None and random.random() < 0.7
    model = given if keeps_settings else fresh
    assert model.schedule.pace and fresh.schedule.pace
    # Shrinking has left no time and no operation to spare.
    length_ns = max(given.schedule.length_ns, model.schedule.pace.faults_ns)
    pace = replace(
        model.schedule.pace,
        faults_ns=round_time(length_ns * random.choice((1.2, 1.5, 2))),
        calm_ns=fresh.schedule.pace.calm_ns,
        claims_progress=fresh.schedule.pace.claims_progress,
    )
    simulation = replace(
        model.simulation,
        seed=fresh.simulation.seed,
        faults=None,
        clients=max(model.simulation.clients, given.simulation.clients),
        operations=model.simulation.operations * random.choice((1, 2, 4)),
    )
    schedule = replace(given.schedule, script=script, pace=pace)
    return replace(given, simulation=simulation, schedule=schedule)


def lengthen(entry: Scripted, factor: float) -> Scripted:
    """Returns a fault that lasts this many times as long."""
    step = entry.step
    if entry.fault in ("pause", HOLD):
        step = replace(step, time_ns=round_time(step.time_ns * factor))
    return replace(entry, step=step, for_ns=entry.for_ns and round_time(entry.for_ns * factor))


def _shift(entry: Scripted, random: Random) -> Scripted:
    """Makes a fault up to twice as long or as short, and moves it to a neighboring step."""
    after = entry.after
    if after:
        after = after._replace(number=max(1, after.number + random.randint(-1, 1)))
    return replace(lengthen(entry, 2 ** random.uniform(-1, 1)), after=after)

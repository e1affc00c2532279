"""Makes a violating run simpler, for as long as it stays violated in the same way.

It first drops half of the faults, then a quarter, and so on down to single ones, as in delta
debugging (Zeller and Hildebrandt 2002). Dropping a fault shifts all later random delays, so a
candidate that passes gets further chances with other seeds.
"""

from collections.abc import Iterator
from dataclasses import replace

from reference_impls.runtime.plan import Plan
from reference_impls.runtime.watch import CHECK
from reference_impls.search.settings import round_time
from reference_impls.search.sharing import computing
from reference_impls.search.trials import Outcome, Trials

SEEDS = (0, 3, 12)
"""How many other seeds each candidate gets, round by round."""
MAX_WORK_S = 8
FEW_FAULTS = 3
"""With no more faults than this, the costly last round is not worth the wait."""


def shrink(trials: Trials, found: Outcome, calm_ns: int) -> Iterator[Outcome]:
    """Yields ever simpler runs that violate the same check.

    calm_ns: the usual calm end, which keeps the candidates short.
    """
    best = found
    work_s = 0.0
    for seeds in SEEDS:
        if seeds == SEEDS[-1] and len(best.schedule.script) <= FEW_FAULTS:
            return
        while work_s < MAX_WORK_S:
            candidates = list(_list_candidates(trials.plan(best), calm_ns, seeds, best.violated))
            simpler, spent_s = _find_first(trials, candidates, best.violated, MAX_WORK_S - work_s)
            work_s += spent_s
            if simpler is None:
                break
            best = simpler
            yield best


def _find_first(
    trials: Trials, candidates: list[Plan], check: str, most_s: float
) -> tuple[Outcome | None, float]:
    """Returns the first candidate that violates a check, and the work that was done."""
    work_s = 0.0
    with computing(lambda number: trials.run(candidates[number]), len(candidates)) as outcomes:
        for outcome in outcomes:
            work_s += outcome.coverage.work_s
            if outcome.violated == check:
                return outcome, work_s
            if work_s >= most_s:
                break
    return None, work_s


def _list_candidates(plan: Plan, calm_ns: int, seeds: int, check: str) -> Iterator[Plan]:
    assert plan.schedule.pace
    plan = _with_pace(plan, calm_ns=calm_ns)
    simpler = [*_with_fewer_faults(plan), *_with_less_work(plan)]
    if check != CHECK:  # A broken invariant ends its run anyway.
        simpler += _with_less_time(plan)
    yield from simpler
    for seed in range(seeds):
        for one in _with_fewer_faults(plan):
            yield replace(one, simulation=replace(one.simulation, seed=seed))


def _with_fewer_faults(plan: Plan) -> Iterator[Plan]:
    script = plan.schedule.script
    size = len(script)
    while size:
        for start in range(0, len(script), size):
            rest = script[:start] + script[start + size :]
            yield replace(plan, schedule=replace(plan.schedule, script=rest))
        size //= 2


def _with_less_work(plan: Plan) -> Iterator[Plan]:
    simulation = plan.simulation
    clients = simulation.clients
    each = simulation.operations // clients
    if clients > 1 and f"c{clients}" not in plan.schedule.processes:
        fewer = replace(simulation, clients=clients - 1, operations=each * (clients - 1))
        yield replace(plan, simulation=fewer)
    for number in sorted({1, each // 2, each * 3 // 4, each - 1}):
        if 0 < number < each:
            yield replace(plan, simulation=replace(simulation, operations=number * clients))
    if plan.schedule.pace and plan.schedule.pace.keys > 1:
        yield _with_pace(plan, keys=1)


def _with_less_time(plan: Plan) -> Iterator[Plan]:
    length_ns = plan.schedule.length_ns
    for share in (0.5, 0.8):
        if (shorter_ns := round_time(share * length_ns)) < length_ns:
            yield _with_pace(plan, faults_ns=shorter_ns)


def _with_pace(plan: Plan, **changes: int) -> Plan:
    assert plan.schedule.pace
    pace = replace(plan.schedule.pace, **changes)  # type: ignore[arg-type]  # only numbers change
    return replace(plan, schedule=replace(plan.schedule, pace=pace))

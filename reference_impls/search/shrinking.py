"""Makes a violating run simpler, for as long as it violates the same check.

It first drops half of the faults, then a quarter, and so on down to single ones, as in delta
debugging (Zeller and Hildebrandt 2002). That soon gets stuck, because dropping an early fault shifts
everything after it: another node may lead, and the later faults then miss. So it also tries a few
of the faults in new runs, on whichever nodes play the same parts there (`mimic.py`).
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from random import Random

from reference_impls.runtime.plan import Plan
from reference_impls.runtime.watch import CHECK
from reference_impls.search.mimic import Mimic
from reference_impls.search.settings import MAX_SEED, Space, round_time
from reference_impls.search.sharing import computing
from reference_impls.search.trials import Outcome, Trials
from tracekit.base.words import count

MAX_WORK_S = 6
FEW_FAULTS = 3
"""With no more faults than this, new runs are not worth the wait."""
MAX_NEW_RUNS = 300
"""Shrinking ends once this many new runs in a row have not helped."""


class Shrinker:
    """Shrinks one violation.

    best: the simplest run so far, which has not been confirmed yet.
    """

    def __init__(self, trials: Trials, found: Outcome, space: Space) -> None:
        self.trials = replace(trials, wanted=found.violated)
        self.best = found
        self.space = space
        self.work_s = 0.0
        self.random = Random(f"{found.simulation.seed}/shrink")

    def run(self) -> None:
        """Shrinks until nothing helps, or the work is used up."""
        self._drop_faults()
        while self.best.size > FEW_FAULTS and self._try_new_runs():
            self._drop_faults()
        self.work_s = min(self.work_s, 0.8 * MAX_WORK_S)  # Some work is always left for this.
        while self._try_plans(list(_with_less_work(self._plan()))):
            self._drop_faults()

    def _plan(self) -> Plan:
        """Returns the plan of the best run. A broken invariant needs little time after it."""
        plan = _with_pace(self.trials.plan(self.best), calm_ns=self.space.calm_ns)
        length_ns = round_time(1.2 * self.best.end_ns)
        if self.best.violated == CHECK and length_ns < plan.schedule.length_ns:
            return _with_pace(plan, faults_ns=length_ns)
        return plan

    def _drop_faults(self) -> None:
        size = self.best.size
        while size:
            if not self._try_plans(list(_without_faults(self._plan(), size))):
                size //= 2

    def _try_plans(self, plans: list[Plan]) -> bool:
        return self._take_first(lambda number: self.trials.run(plans[number]), len(plans))

    def _try_new_runs(self) -> bool:
        plan = self._plan()
        script = plan.schedule.script
        timeout_ns = max(self.space.timeouts)
        first_seed = self.random.randrange(MAX_SEED)

        def run(number: int) -> Outcome:
            random = Random(first_seed + number)
            kept = _pick_fewer(len(script), random)
            faults = [script[position] for position in kept]
            fresh = replace(
                plan,
                simulation=replace(plan.simulation, seed=first_seed + number),
                schedule=replace(plan.schedule, script=tuple(f for f in faults if not f.after)),
            )
            return self.trials.run(
                fresh, lambda cluster: Mimic(cluster, faults, timeout_ns, random)
            )

        return self._take_first(run, MAX_NEW_RUNS)

    def _take_first(self, run: Callable[[int], Outcome], total: int) -> bool:
        """Takes the first candidate that is still violated, and returns whether there was one."""
        self.trials.request.say(f"shrinking, {count(self.best.size, 'fault')} left")
        with computing(run, total if self.work_s < MAX_WORK_S else 0) as outcomes:
            for outcome in outcomes:
                self.work_s += outcome.coverage.work_s
                if outcome.violated == self.best.violated:
                    self.best = outcome
                    return True
                if self.work_s >= MAX_WORK_S:
                    break
        return False


def _pick_fewer(total: int, random: Random) -> list[int]:
    """Returns the positions of some of the faults, with at least one left out."""
    first = random.choice((0, random.randrange(total - 2)))
    positions = range(first, total)
    left_out = random.randint(0 if first else 1, max(1, len(positions) // 4))
    return sorted(random.sample(positions, len(positions) - left_out))


def _without_faults(plan: Plan, size: int) -> Iterator[Plan]:
    """Yields the plan without each stretch of this many faults. Late ones shift the least."""
    script = plan.schedule.script
    for end in range(len(script), 0, -size):
        rest = script[: max(0, end - size)] + script[end:]
        yield replace(plan, schedule=replace(plan.schedule, script=rest))


def _with_less_work(plan: Plan) -> Iterator[Plan]:
    """Yields the plan with fewer clients, operations or keys, or with less time."""
    simulation = plan.simulation
    clients = simulation.clients
    each = simulation.operations // clients
    for fewer in range(1, clients):
        if f"c{fewer + 1}" not in plan.schedule.processes:
            smaller = replace(simulation, clients=fewer, operations=each * fewer)
            yield replace(plan, simulation=smaller)
    for number in sorted({1, each // 4, each // 2, each * 3 // 4, each - 1}):
        if 0 < number < each:
            yield replace(plan, simulation=replace(simulation, operations=number * clients))

    assert plan.schedule.pace
    if plan.schedule.pace.keys > 1:
        yield _with_pace(plan, keys=1)
    length_ns = plan.schedule.length_ns
    for share in (0.25, 0.5, 0.75):
        if (shorter_ns := round_time(share * length_ns)) < length_ns:
            yield _with_pace(plan, faults_ns=shorter_ns)


def _with_pace(plan: Plan, **changes: int) -> Plan:
    assert plan.schedule.pace
    pace = replace(plan.schedule.pace, **changes)  # type: ignore[arg-type]  # only numbers change
    return replace(plan, schedule=replace(plan.schedule, pace=pace))

"""Makes a violating run simpler, for as long as it violates the same check.

It first drops half of the faults, then a quarter, and so on down to single ones, as in delta
debugging (Zeller and Hildebrandt 2002). That soon gets stuck, because dropping an early fault shifts
everything after it: another node may lead, and the later faults then miss. So it also tries a few
of the faults in new runs, on whichever nodes play the same parts there (`mimic.py`).
If many faults remain, it is often quicker to find the bug again in a shorter run.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from random import Random

from reference_impls.runtime.plan import Plan
from reference_impls.runtime.schedule import Scripted
from reference_impls.runtime.watch import CHECK
from reference_impls.search.adversary import pick_strategy
from reference_impls.search.mimic import Mimic
from reference_impls.search.nearby import lengthen
from reference_impls.search.settings import MAX_SEED, Space, round_time
from reference_impls.search.sharing import computing
from reference_impls.search.trials import Outcome, Trials
from tracekit.base.words import count

FEW_FAULTS = 3
"""With no more faults than this, new runs are not worth the wait."""
MANY_FAULTS = 5
WORK_S = 4
MAX_WORK_S = 24
"""The work for shrinking, and for as long as more than `MANY_FAULTS` are left."""
SHORT_RUN = 8
"""The length, in timeouts, of a run that looks for a smaller find."""
MAX_STRETCH = 14
"""A new run repeats at most this many faults."""
MAX_LEAD = 3
SLACK = 0.2
"""In timeouts: how long a new run goes before its first fault, and how early a fault may come."""


class Shrinker:
    """Shrinks one violation.

    Attributes
    ----------
    current: the run that is being simplified.
    best: the simplest run so far, which has not been confirmed yet.
    """

    def __init__(self, trials: Trials, found: Outcome, space: Space) -> None:
        self.trials = replace(trials, wanted=found.violated)
        self.current = self.best = found
        self.space = space
        self.work_s = 0.0
        self.random = Random(f"{found.simulation.seed}/shrink")

    def run(self) -> None:
        """Shrinks until nothing helps, or the work is used up."""
        self._drop_faults()
        while self.best.size > FEW_FAULTS and self._has_work_left():
            self._try_new_runs()
        self.current = self.best
        self.work_s = 0
        while self._try_plans(list(_with_less_work(self._plan()))):
            self._drop_faults()

    def _has_work_left(self) -> bool:
        return self.work_s < (MAX_WORK_S if self.best.size > MANY_FAULTS else WORK_S)

    def _plan(self) -> Plan:
        """Returns the plan of the current run. A broken invariant needs little time after it."""
        plan = _with_pace(self.trials.plan(self.current), calm_ns=self.space.calm_ns)
        length_ns = round_time(1.2 * self.current.end_ns)
        if self.current.violated == CHECK and length_ns < plan.schedule.length_ns:
            return _with_pace(plan, faults_ns=length_ns)
        return plan

    def _drop_faults(self) -> None:
        size = self.current.size
        while size:
            if not self._try_plans(list(_without_faults(self._plan(), size))):
                size //= 2

    def _try_plans(self, plans: list[Plan]) -> bool:
        return self._take_first(lambda number: self.trials.run(plans[number]), len(plans))

    def _try_new_runs(self) -> None:
        """Finds the violation in a new run, and shrinks that.

        Some finds cannot be made short, so a long one gives way to the next, even to a longer one.
        """
        first_seed = self.random.randrange(MAX_SEED)
        is_long = self.best.size > MANY_FAULTS
        if not is_long:
            self.current = self.best

        def run(number: int) -> Outcome:
            starts_over = is_long and number % 2
            return (self._search_anew if starts_over else self._mimic)(first_seed + number)

        if self._take_first(run, sys.maxsize):
            self._drop_faults()

    def _search_anew(self, seed: int) -> Outcome:
        """Searches a very short run, with only the kinds of fault that have proved useful."""
        random = Random(seed)
        timeout_ns = random.choice(self.space.timeouts)
        names = tuple(dict.fromkeys(entry.fault for entry in self.best.schedule.script))
        plan = replace(self.space, faults=names).draw_plan(random, timeout_ns)
        plan = _with_pace(plan, faults_ns=round_time(SHORT_RUN * timeout_ns))
        strategy = pick_strategy(seed, names)
        return self.trials.run(plan, lambda cluster: strategy(cluster, names, timeout_ns, random))

    def _mimic(self, seed: int) -> Outcome:
        """Runs some of the faults with another seed, and without the quiet time before them."""
        random = Random(seed)
        plan = self._plan()
        # A longer fault may do the work of two.
        factors = random.choice(((1,), (1, 1, 2, 4)))
        faults = [
            lengthen(entry, random.choice(factors))
            for entry in _pick_fewer(plan.schedule.script, random)
        ]
        timeout_ns = max(self.space.timeouts)
        first_ns = min((entry.at_ns for entry in faults if entry.after), default=0)
        skipped_ns = max(0, first_ns - round_time(MAX_LEAD * timeout_ns * random.random()))

        throughout = tuple(entry for entry in faults if not entry.after)
        fresh = replace(
            plan,
            simulation=replace(plan.simulation, seed=seed),
            schedule=replace(plan.schedule, script=throughout),
        )
        fresh = _with_pace(fresh, faults_ns=round_time(plan.schedule.length_ns - skipped_ns))
        earlier_ns = skipped_ns + int(SLACK * timeout_ns)
        return self.trials.run(fresh, lambda cluster: Mimic(cluster, faults, earlier_ns))

    def _take_first(self, run: Callable[[int], Outcome], total: int) -> bool:
        """Takes the first candidate that is still violated, and returns whether there was one."""
        self.trials.request.say(f"shrinking, {count(self.best.size, 'fault')} left")
        with computing(run, total if self._has_work_left() else 0) as outcomes:
            for outcome in outcomes:
                self.work_s += outcome.coverage.work_s
                if outcome.violated == self.best.violated:
                    self.current = outcome
                    self.best = min(outcome, self.best, key=lambda one: one.size)
                    return True
                if not self._has_work_left():
                    break
        return False


def _pick_fewer(faults: Sequence[Scripted], random: Random) -> list[Scripted]:
    """Returns a stretch of the faults, often the last ones, with a few left out."""
    length = random.randint(FEW_FAULTS, min(len(faults), MAX_STRETCH))
    end = random.choice((len(faults), random.randint(length, len(faults))))
    left_out = random.randint(length == len(faults), max(1, length // 4))
    positions = random.sample(range(end - length, end), length - left_out)
    return [faults[position] for position in sorted(positions)]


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

"""Gives each run its own random settings, since no one setting brings out every bug.

This is swarm testing (Groce et al. 2012). Durations are multiples of one of the protocol's own
timeouts, because a fault matters most if it lasts about as long as the nodes take to notice it.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from random import Random
from statistics import median_low

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.effects import CancelTimer, Effect, SetTimer
from reference_impls.runtime.faults import HOLD, Step
from reference_impls.runtime.mistakes import run_guarded
from reference_impls.runtime.network import MILLISECOND, SECOND
from reference_impls.runtime.pace import Pace
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.recording import History
from reference_impls.runtime.schedule import Schedule, Scripted
from reference_impls.runtime.simulator import Cause, Host
from reference_impls.runtime.steps import name_timer
from tracekit.protocols import Simulation

MIN_TIMEOUT_NS = 20 * MILLISECOND
"""A shorter unit would be lost in the network's own delays."""
OPERATIONS_PER_CLIENT = 20
RATES = {"loss": (0, 0, 0.05, 0.3), "duplication": (0, 0, 0.1), "reordering": (0, 0, 0.2, 0.8)}
"""The faults that last for a whole run, each with the rates to choose from."""


@dataclass(frozen=True)
class Space:
    """The runs that a search may choose from.

    Attributes
    ----------
    base: the run as the user gave it.
    faults: the names of the faults that may strike.
    timeouts: the protocol's timeouts in ns.
    """

    base: Plan
    faults: tuple[str, ...]
    timeouts: tuple[int, ...]

    @classmethod
    def around(cls, base: Plan) -> Space:
        """Runs the protocol once without faults, which also shows a user's plain mistakes."""
        faults = base.schedule.names if base.schedule.is_named else tuple(base.tolerates)
        if base.simulation.network != "async" and not base.schedule.is_named:
            faults = tuple(name for name in faults if name != HOLD)
        return cls(base, faults, _measure_timeouts(base))

    def draw_plan(self, random: Random, timeout_ns: int) -> Plan:
        """Returns a short run, with those of its faults that last throughout."""
        given = self.base.simulation
        clients = given.clients
        if clients == Simulation.clients:
            clients = random.choice((1, 2, 2, 3, 3))
        operations = given.operations
        if operations == Simulation.operations:
            operations = clients * OPERATIONS_PER_CLIENT
        seed = random.randrange(1_000_000)
        simulation = replace(given, seed=seed, faults=None, clients=clients, operations=operations)

        pace = Pace(
            faults_ns=round_time(timeout_ns * random.choice((5, 10, 15))),
            calm_ns=self.calm_ns,
            think_ns=round_time(timeout_ns * random.choice((0.3, 1, 2.5))),
            patience_ns=round_time(timeout_ns * random.choice((0.2, 1, 2.5))),
            keys=random.choice((1, 2)),
            claims_progress=self.base.design.claims_progress,
        )
        rates = {name: random.choice(RATES[name]) for name in RATES if name in self.faults}
        script = tuple(
            Scripted(0, name, Step(rate=rate, drawn=False)) for name, rate in rates.items() if rate
        )
        return replace(
            self.base, simulation=simulation, schedule=Schedule(script=script, pace=pace)
        )

    @property
    def calm_ns(self) -> int:
        """How long nodes have to recover. To converge, they get the second of an ordinary run."""
        calm_ns = round_time(2 * max(self.timeouts))
        claims = set(self.base.design.claims)
        is_strong = "consistency.linearizable" in claims and "consistency.eventual" not in claims
        return calm_ns if is_strong else max(calm_ns, SECOND)


def round_time(ns: float) -> int:
    """Rounds a duration to whole milliseconds, but not to 0, so that a schedule is easy to read."""
    return max(1, round(ns / MILLISECOND)) * MILLISECOND


def _measure_timeouts(base: Plan) -> tuple[int, ...]:
    """Returns the usual delay of each timer that is postponed or canceled more often than it fires.

    That tells a timeout from a heartbeat. If there is none, all timers count.
    """
    delays: dict[str, list[int]] = defaultdict(list)
    averted: Counter[str] = Counter()

    def observe(host: Host, cause: Cause, effects: Sequence[Effect]) -> None:
        if host.name not in base.nodes:
            return
        if isinstance(cause, str):
            averted[name_timer(cause)] -= 1
        for effect in effects:
            if isinstance(effect, SetTimer):
                delays[name_timer(effect.name)].append(effect.delay_ns)
            if isinstance(effect, SetTimer | CancelTimer) and effect.name in host.deadlines:
                averted[name_timer(effect.name)] += 1

    simulation = replace(base.simulation, faults=(), operations=OPERATIONS_PER_CLIENT)
    cluster = Cluster(replace(base, simulation=simulation, schedule=Schedule()), History())
    cluster.simulator.before_effects = observe
    run_guarded(cluster)

    usual = {max(median_low(delays[name]), MIN_TIMEOUT_NS) for name in +averted or delays}
    return tuple(sorted(usual)) or (MIN_TIMEOUT_NS,)

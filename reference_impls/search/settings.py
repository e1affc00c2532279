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
from reference_impls.runtime.effects import CancelTimer, Effect, Operation, SetTimer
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
MAX_SEED = 1_000_000
OPERATIONS_PER_CLIENT = 40
RATES = {
    "loss": (0, 0, 0, 0, 0, 0.05, 0.05, 0.3),
    "duplication": (0, 0, 0.1),
    "reordering": (0, 0, 0, 0, 0, 0.2, 0.2, 0.8),
}
"""The faults that last for a whole run, each with the rates to choose from."""


@dataclass(frozen=True)
class Space:
    """The runs that a search may choose from.

    Attributes
    ----------
    base: the run as the user gave it.
    faults: the names of the faults that may strike.
    timeouts: the protocol's timeouts in ns.
    latency_ns: how long a call usually takes.
    """

    base: Plan
    faults: tuple[str, ...]
    timeouts: tuple[int, ...]
    latency_ns: int

    @classmethod
    def around(cls, base: Plan) -> Space:
        """Runs the protocol once without faults, which also shows a user's plain mistakes."""
        faults = base.schedule.names if base.schedule.is_named else tuple(base.tolerates)
        if base.simulation.network != "async" and not base.schedule.is_named:
            faults = tuple(name for name in faults if name != HOLD)
        settings = base.simulation.settings
        if base.schedule.is_named and settings.get("byzantine") == "drawn":
            simulation = replace(base.simulation, settings={**settings, "byzantine": "none"})
            base = replace(base, simulation=simulation)
        timing = _Timing(base)
        return cls(base, faults, timing.timeouts, timing.latency_ns)

    def draw_plan(self, random: Random, timeout_ns: int) -> Plan:
        """Returns a short run, with those of its faults that last throughout."""
        given = self.base.simulation
        clients = given.clients
        if clients == Simulation.clients:
            clients = random.choice((2, 3, 3, 5))
        operations = given.operations
        if operations == Simulation.operations:
            operations = clients * OPERATIONS_PER_CLIENT
        seed = random.randrange(MAX_SEED)
        simulation = replace(given, seed=seed, faults=None, clients=clients, operations=operations)

        pace = Pace(
            faults_ns=round_time(timeout_ns * random.choice((8, 15, 25))),
            calm_ns=self.calm_ns,
            think_ns=round_time(timeout_ns * random.choice((0.2, 0.5, 1.5))),
            patience_ns=round_time(2 * self.latency_ns + timeout_ns * random.choice((0.2, 1, 2.5))),
            keys=random.choice((1, 2, 8, 8)),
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


class _Timing:
    """Measures the nodes' timers and the clients' calls in a run without faults."""

    def __init__(self, base: Plan) -> None:
        self.delays: dict[str, list[int]] = defaultdict(list)
        self.averted: Counter[str] = Counter()
        self.invoked: dict[str, int] = {}
        self.latencies: list[int] = []
        simulation = replace(base.simulation, faults=(), operations=20)
        self.cluster = Cluster(replace(base, simulation=simulation, schedule=Schedule()), History())
        self.cluster.simulator.before_effects = self._observe
        run_guarded(self.cluster)

    @property
    def latency_ns(self) -> int:
        """How long a call usually takes."""
        return median_low(self.latencies or [0])

    @property
    def timeouts(self) -> tuple[int, ...]:
        """The usual delay of each timer that is postponed or canceled more often than it fires.

        That tells a timeout from a heartbeat. If there is none, all timers count.
        """
        least_ns = max(MIN_TIMEOUT_NS, 2 * self.latency_ns)
        usual = [median_low(self.delays[name]) for name in +self.averted or self.delays]
        return tuple(sorted({max(one, least_ns) for one in usual})) or (least_ns,)

    def _observe(self, host: Host, cause: Cause, effects: Sequence[Effect]) -> None:
        if host.name in self.cluster.nodes:
            self._observe_timers(host, cause, effects)
            return
        now = self.cluster.simulator.now
        for effect in effects:
            if isinstance(effect, Operation) and effect.kind == "invoke":
                self.invoked[host.name] = now
            elif isinstance(effect, Operation) and effect.kind == "ok":
                self.latencies.append(now - self.invoked[host.name])

    def _observe_timers(self, host: Host, cause: Cause, effects: Sequence[Effect]) -> None:
        if isinstance(cause, str):
            self.averted[name_timer(cause)] -= 1
        for effect in effects:
            if isinstance(effect, SetTimer):
                self.delays[name_timer(effect.name)].append(effect.delay_ns)
            if isinstance(effect, SetTimer | CancelTimer) and effect.name in host.deadlines:
                self.averted[name_timer(effect.name)] += 1

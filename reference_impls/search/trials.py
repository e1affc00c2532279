"""Runs one short run and judges it: first cheaply, and then in full if anything looks wrong."""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.mistakes import run_guarded
from reference_impls.runtime.network import SECOND
from reference_impls.runtime.plan import Plan
from reference_impls.runtime.recording import History, Recording
from reference_impls.runtime.reference import list_struck, trace_of
from reference_impls.runtime.schedule import Schedule
from reference_impls.runtime.watch import CHECK
from reference_impls.search.coverage import Coverage
from tracekit.base.statements import Why, code_of
from tracekit.base.words import family_of
from tracekit.errors import TracekitError
from tracekit.protocols import Search, Simulation
from tracekit.results import CheckResult, Verdict
from tracekit.trace.run import PROGRESS
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

ABOUT_CALLS = ("consistency", "session", "isolation", "own", PROGRESS)
"""The families of checks that need no messages."""
LONGER_CALM = 6
"""A run that seems stuck gets this many times as long to recover, in case its nodes back off."""
LONG_SILENCE_NS = 120 * SECOND
"""Nodes without clients get at least this long, since a short timer may poll for a long timeout."""

# The usual times in seconds, on two cores.
STEP_S = 13e-6
ROW_S = 3e-6
ANALYSIS_S = 4e-3
CHECK_S = 6e-4


@dataclass(frozen=True)
class Outcome:
    """A run that has been judged, in a form that repeats it.

    Attributes
    ----------
    violated: the first violated check, or an empty string.
    undecided: a check that had something to examine but could not decide, or an empty string.
    end_ns: when the run ended.
    """

    simulation: Simulation
    schedule: Schedule
    coverage: Coverage
    end_ns: int
    violated: str = ""
    undecided: str = ""

    @property
    def size(self) -> int:
        """The number of faults."""
        return len(self.schedule.script)


@dataclass(frozen=True)
class Trials:
    """Runs variants of one plan for one search.

    wanted: the only check that matters, while its violation is shrunk. Nothing is replayed in full then.
    """

    base: Plan
    request: Search
    wanted: str = ""

    def plan(self, outcome: Outcome) -> Plan:
        """Returns the plan that repeats a run."""
        return replace(self.base, simulation=outcome.simulation, schedule=outcome.schedule)

    def run(self, plan: Plan, prepare: Callable[[Cluster], object] = lambda _: None) -> Outcome:
        """Runs a plan, and confirms what it finds. `prepare` may add an adversary."""
        outcome = self._run_once(plan, prepare)
        if self.wanted == outcome.violated == PROGRESS:
            longer = self._run_once(self.plan(self._with_longer_calm(outcome)), lambda _: None)
            outcome.coverage.work_s += longer.coverage.work_s
            return replace(outcome, violated=longer.violated)
        return outcome

    def _run_once(self, plan: Plan, prepare: Callable[[Cluster], object]) -> Outcome:
        claims = plan.design.claims
        is_history = all(family_of(claim) in ABOUT_CALLS for claim in claims)
        is_lean = self.wanted == CHECK or (is_history and not self.request.reads_all)
        cluster = Cluster(plan, History() if is_lean else None)
        prepare(cluster)
        run_guarded(cluster)

        coverage = _cover(cluster)
        schedule = replace(plan.schedule, script=tuple(list_struck(cluster)))
        outcome = Outcome(plan.simulation, schedule, coverage, cluster.simulator.now)
        if cluster.watch.is_violated:
            return replace(outcome, violated=CHECK)
        if self.wanted == CHECK:
            return outcome

        trace = trace_of(cluster)
        results = self._judge(trace, trace.run.claims or (), coverage)
        coverage.calls = int(trace.is_kind(Kind.INVOKE).sum())
        coverage.succeeded = int(trace.is_kind(Kind.OK).sum())
        coverage.held.update({one.check: int(one.verdict is Verdict.HOLDS) for one in results})
        if self.wanted:
            is_found = any(one.check == self.wanted and one.violations for one in results)
            return replace(outcome, violated=self.wanted if is_found else "")
        if any(map(_is_alarming, results)):
            return self._confirm(outcome, cluster.simulator.steps)
        return outcome

    def replay(self, plan: Plan) -> Cluster:
        """Runs a plan with full recording."""
        cluster = Cluster(plan, Recording())
        run_guarded(cluster)
        return cluster

    def _confirm(self, outcome: Outcome, steps: int) -> Outcome:
        """Judges a run as `tracekit analyze` will."""
        cluster = self.replay(self.plan(outcome))
        if cluster.simulator.steps != steps:
            raise unrepeatable(self.base)
        alarms = self._list_alarms(cluster, outcome.coverage)
        if [one.check for one in alarms] == [PROGRESS]:
            outcome = self._with_longer_calm(outcome)
            alarms = self._list_alarms(self.replay(self.plan(outcome)), outcome.coverage)

        alarms.sort(key=lambda one: (one.check == PROGRESS, one.position))
        violated = [one.check for one in alarms if one.verdict is Verdict.VIOLATED]
        if violated:
            return replace(outcome, violated=violated[0])
        return replace(outcome, undecided=alarms[0].check) if alarms else outcome

    def _with_longer_calm(self, outcome: Outcome) -> Outcome:
        pace = outcome.schedule.pace
        assert pace
        least_ns = LONG_SILENCE_NS if self.base.design.is_timed else 0
        pace = replace(pace, calm_ns=max(LONGER_CALM * pace.calm_ns, least_ns))
        return replace(outcome, schedule=replace(outcome.schedule, pace=pace))

    def _list_alarms(self, cluster: Cluster, coverage: Coverage) -> list[CheckResult]:
        coverage.work_s += STEP_S * cluster.simulator.steps
        return list(filter(_is_alarming, self._judge(trace_of(cluster), (), coverage)))

    def _judge(
        self, trace: Trace, claims: Sequence[str], coverage: Coverage
    ) -> Sequence[CheckResult]:
        results = self.request.judge(trace, claims)
        coverage.work_s += ANALYSIS_S + ROW_S * len(trace) + CHECK_S * len(results)
        return results


def unrepeatable(plan: Plan) -> TracekitError:
    """Returns the error for a protocol whose runs do not depend on their seed alone."""
    return TracekitError(
        "TK413",
        "the same seed and faults gave two different runs",
        at=plan.design.name,
        help="use self.random and self.now, and let the nodes share no global or class variables",
    )


def _cover(cluster: Cluster) -> Coverage:
    faults = Counter(entry.fault for entry in list_struck(cluster))
    if cluster.plan.byzantine:
        faults["byzantine"] = len(cluster.plan.byzantine)
    return Coverage(
        runs=1,
        work_s=STEP_S * cluster.simulator.steps,
        steps=cluster.simulator.steps,
        faults=faults,
        kinds=Counter({kind for _, kind in cluster.anchors.counts}),
    )


def _is_alarming(result: CheckResult) -> bool:
    """Whether a check is violated, or undecided although it had something to examine."""
    if result.verdict is Verdict.VIOLATED or result.suspected:
        return True
    doubts = [why for why in result.reasons if code_of(why) is not Why.NOTHING_EXAMINED]
    return bool(doubts) and result.check != PROGRESS

"""Tries one short run after another, until one is violated or the work is done.

Each run depends only on the search's seed and its own number, and the results are taken in that
order. So the same search finds the same run, however many cores share the work.
"""

import sys
from contextlib import suppress
from dataclasses import replace
from functools import partial
from random import Random

from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.plan import Design
from reference_impls.runtime.reference import plan_of, trace_of, with_saved_settings
from reference_impls.runtime.schedule_file import format_schedule
from reference_impls.runtime.settings import command, validate
from reference_impls.runtime.watch import CHECK
from reference_impls.search.adversary import pick_strategy
from reference_impls.search.coverage import Coverage
from reference_impls.search.nearby import vary
from reference_impls.search.settings import Space, round_time
from reference_impls.search.sharing import computing
from reference_impls.search.shrinking import Shrinker
from reference_impls.search.trials import Outcome, Trials, unrepeatable
from tracekit.base.redaction import redact_path
from tracekit.base.words import count
from tracekit.errors import TracekitError
from tracekit.protocols import Search, Searched, Simulation
from tracekit.trace.run import PROGRESS


def search(design: Design, simulation: Simulation, request: Search) -> Searched:
    """Returns a shrunk violation, or else a run that has the verdict of the whole search.

    Raises TracekitError as `simulate` does.
    """
    if simulation.transport != "sim":
        raise TracekitError(
            "TK402", "a search runs only in the simulator", at="--transport", help="leave it out"
        )
    given = with_saved_settings(design, simulation)
    validate(design, given)
    space = Space.around(plan_of(design, given))
    return _Searcher(space, Trials(space.base, request), simulation).run()


class _Searcher:
    """One search.

    Attributes
    ----------
    asked: the simulation as the user gave it, whose seed is that of the search.
    best: the run that says the most so far.
    """

    def __init__(self, space: Space, trials: Trials, asked: Simulation) -> None:
        self.space = space
        self.trials = trials
        self.asked = asked
        self.request = trials.request
        self.coverage = Coverage()
        self.best: Outcome | None = None

    def run(self) -> Searched:
        """Searches and shrinks. After Ctrl-C, it concludes from what it has."""
        is_interrupted = True
        with suppress(KeyboardInterrupt):
            self._find()
            is_interrupted = False
        if self.best is None:
            raise KeyboardInterrupt
        if self.best.violated:
            return self._shrink(self.best)

        coverage = self.coverage
        gap = coverage.find_gap(self.space.base.design.claims)
        if is_interrupted:
            gap = "the search was interrupted"
        return self._conclude(self.best, list(coverage.describe()), gap)

    def _find(self) -> None:
        """Tries runs until one is violated, or the work is done."""
        coverage = self.coverage
        with computing(self._try_run, sys.maxsize) as outcomes:
            for outcome in outcomes:
                coverage.add(outcome.coverage)
                self.best = max(self.best or outcome, outcome, key=_rank)
                if outcome.violated or coverage.work_s >= self.request.seconds:
                    return
                self.request.say(
                    f"{coverage.work_s / self.request.seconds:.0%}, "
                    f"{count(coverage.runs, 'run')}, {count(coverage.faults.total(), 'fault')}"
                )

    def _shrink(self, found: Outcome) -> Searched:
        shrinker = Shrinker(self.trials, found, self.space)
        with suppress(KeyboardInterrupt):
            shrinker.run()
        shrunk = self.trials.run(self.trials.plan(shrinker.best))
        best = shrunk if shrunk.violated else found

        effort = f"{count(self.coverage.runs, 'run')} with {count(self.coverage.steps, 'step')}"
        if best.size < found.size:
            effort += f"; shrunk from {count(found.size, 'fault')} to {best.size}"
        return self._conclude(best, [("TRIED", effort)], None)

    def _try_run(self, number: int) -> Outcome:
        space = self.space
        given = space.base
        random = Random(f"{self.asked.seed}/search/{number}")
        timeout_ns = random.choice(space.timeouts)
        plan = space.draw_plan(random, timeout_ns)
        if given.schedule.script or given.schedule.pace:
            plan = given if number == 0 and given.schedule.pace else vary(given, plan, random)
            if number == 0 or random.random() < 0.5:  # These have no faults but the given ones.
                return self.trials.run(plan)
        strategy = pick_strategy(number, space.faults)
        return self.trials.run(
            plan, partial(strategy, allowed=space.faults, timeout_ns=timeout_ns, random=random)
        )

    def _conclude(
        self, chosen: Outcome, report: list[tuple[str, str]], gap: str | None
    ) -> Searched:
        """Replays the chosen run with full recording. `gap` says why it must not pass."""
        plan = self.trials.plan(_trim(chosen))
        cluster = self.trials.replay(plan)
        if cluster.watch.is_violated != (chosen.violated == CHECK):
            raise unrepeatable(plan)

        trace = trace_of(cluster)
        design = replace(plan.design, name=redact_path(plan.design.name))
        faults = self.asked.faults and tuple(map(redact_path, self.asked.faults))
        option = "--search", f"{self.request.seconds:g}s"
        again = command(design, replace(self.asked, faults=faults), plan.bug, *option)
        other = {**trace.run.other, "search": [f"{label} {text}" for label, text in report]}
        run = replace(trace.run, command=again, unread=(gap,) if gap else (), other=other)
        is_finding = chosen.violated or chosen.undecided
        schedule = format_schedule(plan.schedule, plan.simulation) if is_finding else ""
        return Searched(replace(trace, run=run), schedule, report)


def _rank(outcome: Outcome) -> tuple[int, ...]:
    """Among runs that hold, the best has faults, and the most checks that examined something."""
    coverage = outcome.coverage
    held = coverage.held.total() - coverage.held[PROGRESS]
    has_progress = coverage.held[PROGRESS]
    return (
        bool(outcome.violated),
        bool(outcome.undecided),
        bool(coverage.faults),
        held,
        has_progress,
    )


def _trim(outcome: Outcome) -> Outcome:
    """Cuts off what follows a broken invariant, and claims progress only if that is the finding."""
    pace = outcome.schedule.pace
    assert pace
    is_about_progress = PROGRESS in (outcome.violated, outcome.undecided)
    pace = replace(pace, claims_progress=pace.claims_progress and is_about_progress)
    if outcome.violated == CHECK:
        end_ns = round_time(outcome.end_ns + MILLISECOND)
        pace = replace(pace, faults_ns=min(pace.faults_ns, end_ns))
    return replace(outcome, schedule=replace(outcome.schedule, pace=pace))

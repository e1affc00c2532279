"""Chooses the faults of a run while it goes on, by what the protocol does.

A run follows one of three strategies:

    Rare     The rarer a kind of step has been, the likelier a fault right after it. That finds
             the crash just after a vote, among thousands of heartbeats.
    Ambush   A few kinds of step each get a fault, which strikes again and again. That finds the bug
             that needs three leaders in a row to be cut off as they take office.
    Uneven   Some links are hundreds of times slower than others, and that changes at a few steps.
             This is the idea of PCT (Burckhardt et al. 2010), with delays for priorities.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from random import Random

from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.crash_points import find_points
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.faults import DROP, FAULTS, FILTERS, HOLD, Step
from reference_impls.runtime.schedule import Scripted
from reference_impls.runtime.simulator import Envelope
from reference_impls.runtime.steps import Anchor, StepKind
from reference_impls.search.settings import RATES, round_time

CRASHES = ("crash", "mid-step-crash", "disk-loss")
INSTANT = ("pause", "clock-step", "clock-drift")
"""These need no end."""
WEIGHTS = {"partition": 4, "one-way-partition": 2, DROP: 2, HOLD: 4}
"""How often a run uses a fault, compared with the 1 of the others."""
MAX_FAULTS = 60


class Adversary:
    """Injects faults into one run. A subclass decides when.

    Parameters
    ----------
    allowed: the names of the faults that it may use. It picks a few of them.
    timeout_ns: the unit of their durations.
    """

    def __init__(
        self, cluster: Cluster, allowed: Sequence[str], timeout_ns: int, random: Random
    ) -> None:
        self.cluster = cluster
        self.allowed = allowed
        self.timeout_ns = timeout_ns
        self.random = random
        self.seen: Counter[StepKind] = Counter()
        self.messages: dict[str, None] = {}
        self.crashes = [name for name in allowed if name in CRASHES]
        self.faults = self._pick_faults()
        # Some bugs show only if a node is back before the others notice, and some only if not.
        self.brief_crashes = random.choice((0.2, 0.5, 1))
        self.prepare()
        cluster.anchors.listener = self._on_step

    def prepare(self) -> None:
        """Makes the strategy's choices for the whole run."""

    def choose(self, anchor: Anchor) -> str | None:
        """Returns the name of the fault that strikes at a step, if any."""
        raise NotImplementedError

    def _pick_faults(self) -> list[str]:
        others = [name for name in self.allowed if name not in (*CRASHES, *RATES)]
        weights = [WEIGHTS.get(name, 1) for name in others]
        faults = self.random.choices(others, weights, k=2) if others else []
        if self.crashes:
            crash = self.random.choice(self.crashes)
            faults += [crash] * self.random.choice((0, 0, 1, 2, 4) if others else (1,))
        return faults

    def _on_step(self, anchor: Anchor, effects: Sequence[Effect]) -> None:
        self.seen[anchor.kind] += 1
        if self.seen[anchor.kind] == 1:
            self.messages.update(dict.fromkeys(anchor.kind.sent))
        name = self.choose(anchor) if self.faults else None
        if name is None or len(self.cluster.anchors.struck) >= MAX_FAULTS:
            return
        for_ns = self._draw_duration(name)
        step = self._draw_step(name, anchor, effects, for_ns)
        if step is None:
            return
        self.strike(name, step, 0 if name in INSTANT else for_ns, anchor)
        if name == HOLD and not step.message and self.random.random() < 0.5:  # in both directions
            self.strike(name, replace(step, groups=step.groups[::-1]), for_ns, anchor)

    def strike(self, name: str, step: Step, for_ns: int, anchor: Anchor) -> None:
        """Injects a fault at the step that is being performed."""
        step = replace(step, drawn=False, anchored=True)
        self.cluster.anchors.strike(Scripted(0, name, step, for_ns, anchor))

    def _draw_duration(self, name: str) -> int:
        """A fault is over at once, or lasts between a third of the timeout and five times it."""
        random = self.random
        if random.random() < (self.brief_crashes if name in CRASHES else 0.15):
            return round_time(self.timeout_ns * random.uniform(0.01, 0.13))
        return round_time(self.timeout_ns / 3 * 16 ** random.random())

    def _draw_step(
        self, name: str, anchor: Anchor, effects: Sequence[Effect], for_ns: int
    ) -> Step | None:
        """Aims a fault at the process that takes a step. Returns None if it does not fit there."""
        if name == "mid-step-crash":
            points = len(list(find_points(effects)))
            return Step(anchor.process, point=self.random.randint(1, points)) if points else None
        if name == "pause":
            return Step(anchor.process, time_ns=for_ns)
        if "groups" in FAULTS[name].needs:
            return self._draw_links(name, anchor, for_ns)

        usual = FAULTS[name].draw(replace(self.cluster.nemesis, random=self.random))[0]
        rate = usual.rate and round(usual.rate, 2)
        time_ns = round(usual.time_ns, -6)
        return Step(anchor.process, rate=rate, time_ns=time_ns)

    def _draw_links(self, name: str, anchor: Anchor, for_ns: int) -> Step | None:
        random = self.random
        everyone = tuple(self.cluster.at_risk)
        # Cutting off the sender of a message also catches the response to it.
        cause = self.cluster.simulator.cause
        sender = cause.sender if isinstance(cause, Envelope) else None
        victim = sender if sender in everyone and random.random() < 0.5 else anchor.process
        others = [other for other in everyone if other != victim]
        if not others:
            return None
        allies = random.sample(others, random.randrange(len(others)) * (random.random() < 0.25))
        side = (victim, *sorted(allies))
        rest = tuple(other for other in others if other not in allies)
        if name in FILTERS and random.random() < 0.3:
            rest = (random.choice(rest),)
        is_inbound = name != "partition" and random.random() < 0.5
        groups = (rest, side) if is_inbound else (side, rest)
        if name not in FILTERS:
            return Step(groups=groups)

        message = ""
        if self.messages and random.random() < 0.4:
            message = random.choice(list(self.messages))
            groups = random.choice((groups, (everyone, everyone)))
        return Step(groups=groups, message=message, time_ns=for_ns if name == HOLD else 0)


class Rare(Adversary):
    """Strikes after kinds of step that have been rare so far."""

    def prepare(self) -> None:
        self.chance = self.random.choice((0.25, 0.4, 0.8))

    def choose(self, anchor: Anchor) -> str | None:
        if self.random.random() < self.chance / self.seen[anchor.kind]:
            return self.random.choice(self.faults)
        return None


class Ambush(Adversary):
    """Gives a few kinds of step a fault each, which strikes at the first several of them."""

    def prepare(self) -> None:
        self.share = self.random.choice((0.15, 0.3, 0.5))
        self.traps: dict[StepKind, tuple[str, float]] = {}

    def choose(self, anchor: Anchor) -> str | None:
        random = self.random
        times = self.seen[anchor.kind]
        if times == 1 and random.random() < self.share:
            self.traps[anchor.kind] = random.choice(self.faults), random.choice((0.5, 1))
        name, chance = self.traps.get(anchor.kind, (None, 0))
        return name if name and random.random() < chance * (4 / max(times, 4)) ** 2 else None


class Uneven(Adversary):
    """Slows down some links from the start, and others at a few steps. It also crashes nodes."""

    def prepare(self) -> None:
        random = self.random
        self.senders: set[str] = set()
        self.changes = {random.randrange(300) for _ in range(random.randint(1, 4))}
        self.crash_chance = random.choice((0, 0.003, 0.01, 0.03)) if self.crashes else 0
        self.steps = 0

    def choose(self, anchor: Anchor) -> str | None:
        self.steps += 1
        if anchor.process not in self.senders:
            self._slow_links_from(anchor)
        if self.steps in self.changes:
            return HOLD
        if self.random.random() < self.crash_chance:
            return self.random.choice(self.crashes)
        return None

    def _slow_links_from(self, anchor: Anchor) -> None:
        self.senders.add(anchor.process)
        for other in self.cluster.at_risk:
            lag = self.random.choice((0, 0, 0, 0.07, 0.7, 2.7))
            if lag and other != anchor.process:
                groups = (anchor.process,), (other,)
                time_ns = round_time(lag * self.timeout_ns)
                self.strike(HOLD, Step(groups=groups, time_ns=time_ns), 0, anchor)


def pick_strategy(number: int, allowed: Sequence[str]) -> type[Adversary]:
    """Returns the strategy of a search's run with this number. They take turns."""
    strategies = (Rare, Ambush) * 3 + (Uneven,) if HOLD in allowed else (Rare, Ambush)
    return strategies[number % len(strategies)]

"""The faults that the environment can inject into a run.

Each one is recorded as a row of the trace.

A fault is data that says how it is drawn at random, how it starts and how it ends. A schedule
(`schedule.py`) selects the faults of a run: either kinds by name, which then occur at random from
the seed, or individual faults from a file.

Clients that are not at risk stay connected to every node, so a partitioned node still gets
requests.

The number of faults does not grow with the length of a run; the pauses between them do. A restarted
Raft server applies its log from the start, which would dominate a long run with many restarts.
"""

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from random import Random

from reference_impls.runtime.crash_points import CrashPoints, find_points
from reference_impls.runtime.effects import Effect
from reference_impls.runtime.network import MILLISECOND, SECOND, Filter
from reference_impls.runtime.world import World

POLL_NS = 50 * MILLISECOND
MAX_WAIT_NS = 20 * SECOND
"""How long a run waits for a fault that may never strike, such as a partition of one node."""


@dataclass(frozen=True)
class Ambush:
    """Crashes a node right after it records a given event.

    This provokes interleavings that chance rarely produces.

    Attributes
    ----------
    chance, down_ns: the probability of triggering, and how long the node stays down.
    times: the maximum number of times that it triggers.
    fault: ``crash``, or ``partition`` to cut the node off from all others while clients can still
        reach it.
    """

    event: str
    chance: float
    down_ns: int
    times: int
    fault: str = "crash"


@dataclass(frozen=True, eq=False)
class Step:
    """The parameters of one occurrence of a fault.

    Attributes
    ----------
    process: the affected process.
    groups: the sides of a partition. A one-way partition cuts only the direction from the first to
        the second.
    rate: a fraction of messages, or a clock's rate. None leaves the clock's rate unchanged.
    time_ns: the size of a clock step, the time per step of a slow process, the length of a pause,
        or how long a message is held.
    drawn: whether it was drawn at random. Random faults never crash more than a minority of the
        nodes at once.
    message: the name of the affected messages, or an empty string for all.
    anchored: whether a step of the protocol triggers it. Nobody knows when that will be, so it
        spares a majority too.
    point: for a crash within that step, at which of its points, from 1.
    """

    process: str = ""
    groups: tuple[tuple[str, ...], ...] = ()
    rate: float | None = None
    time_ns: int = 0
    drawn: bool = True
    message: str = ""
    anchored: bool = False
    point: int = 0


@dataclass(frozen=True)
class Fault:
    """A kind of fault.

    Attributes
    ----------
    meaning: its description for users.
    needs: the fields of a `Step` that a schedule must provide.
    draw: draws random steps, which start together.
    begin: starts a step and returns whether that was possible. If not, `end` is not called.
    pause, lasting: the ranges, in ms, of the time between two such faults and of their duration.
        Without a pause, the fault lasts for the whole run.
    delays: whether messages may arrive later than the network promises.
    simulated: whether it needs the simulator, which controls each process's clock and steps.
    on_request: whether it occurs only if it is named. Drawing a new fault would change the run
        that each seed gives.
    like: a protocol that tolerates one of these faults tolerates this one too.
    takes: the further fields of a `Step` that a schedule may provide.
    """

    meaning: str
    needs: tuple[str, ...]
    draw: Callable[[Nemesis], Sequence[Step]]
    begin: Callable[[Nemesis, Step], bool]
    end: Callable[[Nemesis, Step], None] = lambda nemesis, step: None
    pause: tuple[float, float] | None = None
    lasting: tuple[float, float] = (200, 600)
    delays: bool = False
    simulated: bool = False
    on_request: bool = False
    like: tuple[str, ...] = ()
    takes: tuple[str, ...] = ()


@dataclass(eq=False)
class Nemesis:
    """Injects faults into a run until `stop` is called.

    Attributes
    ----------
    pace: scales the pauses between faults, with 1.0 for a run of a few seconds. The number of
        faults should not grow with the length of the run, because every restart replays the log.
    repair_ns: how long random crashes pause after a restart.
    happened: the names of the faults that actually started.
    most_down: the maximum number of nodes that were down at once.
    repairs: how many processes have restarted within the last `repair_ns`.
    active: the faults that have begun and not ended, with their names.
    owed: the faults that the user asked for, by name or as a step, and that have yet to strike.
    last_due_ns: when the last fault with a fixed time is due.
    last_for_ns: how long the latest injected fault lasts.
    """

    world: World
    random: Random
    pace: float
    repair_ns: int = 0
    happened: dict[str, None] = field(default_factory=dict)
    most_down: int = 0
    stopped: bool = False
    active: dict[Step, str] = field(default_factory=dict)
    crash_points: CrashPoints = field(default_factory=CrashPoints)
    repairs: int = 0
    owed: set[str | Step] = field(default_factory=set)
    last_due_ns: int = 0
    last_for_ns: int = 0

    def begin(self, names: Iterable[str], ambushes: Sequence[Ambush] = ()) -> None:
        """Starts injecting the named faults at random, and arms the ambushes."""
        for name in names:
            self._resume(self._at_random(name))
        for ambush in ambushes:
            self._arm_ambush(ambush)

    def inject(self, name: str, step: Step, for_ns: int) -> bool:
        """Injects one fault immediately, and returns whether that was possible.

        If `for_ns` is 0, it lasts until `stop`.
        """
        self.owed.discard(step)
        if self.stopped or not self._begin(name, step):
            return False
        self.last_for_ns = for_ns
        if for_ns:
            self.world.later(for_ns, lambda: None if self.stopped else self._end(name, step))
        return True

    def finish(self, then: Callable[[], None], waited_ns: int = 0) -> None:
        """Calls `stop` and `then`, but first lets the owed faults strike and take effect."""
        if self.owed and not self.stopped and waited_ns < self.last_due_ns + MAX_WAIT_NS:
            self.world.later(POLL_NS, lambda: self.finish(then, waited_ns + POLL_NS))
        elif waited_ns:
            self.world.later(max(SECOND, self.last_for_ns), lambda: self._stop_and(then))
        else:
            self._stop_and(then)

    def _stop_and(self, then: Callable[[], None]) -> None:
        self.stop()
        then()

    def stop(self) -> None:
        """Ends all faults: heals the network and slow machines, and restarts crashed processes."""
        self.stopped = True
        for step, name in list(self.active.items()):
            if name in FILTERS:
                self._end(name, step)
        self.active.clear()
        self.world.network.heal()
        if self.happened:
            self.note("heal")
        for name in self.world.at_risk:
            self.world.slow(name, 0)
            self.restart(name)

    # Actions

    def crash(self, name: str, keep: bool = True, within: int | None = None) -> bool:
        """Crashes a process, unless it is down or `within` nodes are already down.

        None means no limit.
        """
        if not self._may_crash(name, within):
            return False
        self._count_crash(name)
        self.world.crash(name, keep)
        return True

    def choose_crash(self, step: Step, effects: Sequence[Effect]) -> int | None:
        """Returns after how many effects a process crashes, if at all, and plans its restart."""
        name = step.process
        if self.stopped or not self._may_crash(name, self.limit(step)):
            return None
        performed = self.crash_points.choose(effects, self.random)
        if performed is not None:
            self._count_crash(name)
            # Some bugs show only if it is back before the others notice, and some only if not.
            downtime = self.random.choice([(1, 20), (20, 400)])
            self.world.later(self.duration(*downtime), lambda: self.restart(name))
        return performed

    def crash_at_point(self, step: Step) -> bool:
        """Crashes a process within the step that it is about to perform, if it may crash."""

        def choose(effects: Sequence[Effect]) -> int:
            self.world.crash_in_steps(step.process, None)
            points = [performed for performed, _ in find_points(effects)]
            return points[step.point - 1] if step.point <= len(points) else len(effects)

        if not self._may_crash(step.process, self.limit(step)):
            return False
        self._count_crash(step.process)
        self.world.crash_in_steps(step.process, choose)
        return True

    def limit(self, step: Step) -> int | None:
        """How many nodes may be down at once after this crash. None means all."""
        return self.minority() if step.drawn or step.anchored else None

    def _may_crash(self, name: str, within: int | None) -> bool:
        if not self.world.is_up(name):
            return False
        if within is None or name not in self.world.nodes:
            return True
        return self._nodes_down() < within and not self.repairs

    def _count_crash(self, name: str) -> None:
        """Counts a process that is about to crash."""
        is_node = name in self.world.nodes
        self.most_down = max(self.most_down, self._nodes_down() + is_node)

    def _nodes_down(self) -> int:
        return sum(not self.world.is_up(node) for node in self.world.nodes)

    def minority(self) -> int:
        """The maximum number of nodes that random faults keep down at once."""
        return max(1, (len(self.world.nodes) - 1) // 2)

    def restart(self, name: str) -> None:
        """Restarts a crashed process."""
        if self.world.is_up(name):
            return
        self.world.restart(name)
        if self.repair_ns:
            self.repairs += 1
            self.world.later(self.repair_ns, self._end_repair)

    def _end_repair(self) -> None:
        self.repairs -= 1

    def block(self, name: str, groups: Sequence[Sequence[str]], one_way: bool = False) -> None:
        """Blocks messages from each group to the later ones, and back unless `one_way` is set."""
        blocked = self.world.network.blocked
        for index, group in enumerate(groups):
            for other in groups[index + 1 :]:
                blocked.update((a, b) for a in group for b in other)
                if not one_way:
                    blocked.update((b, a) for a in group for b in other)
        self.note(name, **{"fault.groups": [" ".join(group) for group in groups]})

    def heal(self) -> None:
        """Unblocks every link."""
        self.world.network.blocked.clear()
        self.note("heal")

    def note(self, name: str, **fields: object) -> None:
        """Records a fault event."""
        self.world.note(f"fault.{name}", fields)

    # Random choices

    def split(self) -> tuple[tuple[str, ...], ...]:
        """Splits the processes at risk into two random groups, both non-empty if possible."""
        shuffled = self.random.sample(list(self.world.at_risk), len(self.world.at_risk))
        cut = self.random.randint(1, max(1, len(shuffled) - 1))
        return tuple(shuffled[:cut]), tuple(shuffled[cut:])

    def victim(self) -> str:
        """A random process at risk."""
        return self.random.choice(list(self.world.at_risk))

    def duration(self, low_ms: float, high_ms: float) -> int:
        """A random duration in ns."""
        return int(self.random.uniform(low_ms, high_ms) * MILLISECOND)

    # Scheduling

    def _at_random(self, name: str) -> Generator[int]:
        fault = FAULTS[name]
        if fault.pause is None:
            for step in fault.draw(self):
                self._begin(name, step)
            return
        while True:
            yield int(self.pace * self.random.uniform(*fault.pause) * MILLISECOND)
            begun = [step for step in fault.draw(self) if self._begin(name, step)]
            if begun:
                yield self.duration(*fault.lasting)
                for step in begun:
                    self._end(name, step)

    def _begin(self, name: str, step: Step) -> bool:
        begun = FAULTS[name].begin(self, step)
        if begun:
            self.happened[name] = None
            self.active[step] = name
            self.owed.discard(name)
        return begun

    def _end(self, name: str, step: Step) -> None:
        self.active.pop(step, None)
        FAULTS[name].end(self, step)

    def _resume(self, fault: Generator[int]) -> None:
        wait = None if self.stopped else next(fault, None)
        if wait is not None:
            self.world.later(wait, lambda: self._resume(fault))

    def _arm_ambush(self, ambush: Ambush) -> None:
        left = ambush.times

        def strike(name: str) -> None:
            nonlocal left
            if self.stopped:
                return
            if ambush.fault == "partition":
                if not self.world.network.blocked:
                    left -= 1
                    others = tuple(node for node in self.world.at_risk if node != name)
                    self.inject("partition", Step(groups=((name,), others)), ambush.down_ns)
            elif self.crash(name, within=self.minority()):
                self.happened["crash"] = None
                left -= 1
                self.world.later(ambush.down_ns, lambda: self.restart(name))

        def trigger(name: str) -> None:
            if left > 0 and self.random.random() < ambush.chance:
                self.world.later(0, lambda: strike(name))  # after the current step

        self.world.on_event(ambush.event, trigger)


def _message_fault(name: str, rate: float) -> Fault:
    """A fault that affects a fraction of all messages."""
    meaning = {
        "loss": f"{rate:.0%} of messages are lost",
        "duplication": f"{rate:.0%} of messages arrive twice",
        "reordering": f"{rate:.0%} of messages are held back, so that later ones overtake them",
    }[name]

    def begin(nemesis: Nemesis, step: Step) -> bool:
        setattr(nemesis.world.network, name, step.rate)
        nemesis.note(name, **{"fault.rate": step.rate})
        return True

    def end(nemesis: Nemesis, step: Step) -> None:
        setattr(nemesis.world.network, name, 0.0)
        nemesis.note(name, **{"fault.rate": 0.0})

    return Fault(meaning, ("rate",), lambda nemesis: [Step(rate=rate)], begin, end)


def _partition(name: str, meaning: str, lasting: tuple[float, float]) -> Fault:
    """A fault that splits the processes into groups. Random ones never overlap."""

    def draw(nemesis: Nemesis) -> Sequence[Step]:
        if len(nemesis.world.at_risk) < 2 or nemesis.world.network.blocked:
            return ()
        return [Step(groups=nemesis.split())]

    def begin(nemesis: Nemesis, step: Step) -> bool:
        nemesis.block(name, step.groups, one_way=name == "one-way-partition")
        return True

    def end(nemesis: Nemesis, step: Step) -> None:
        nemesis.heal()
        for other, kind in nemesis.active.items():
            if kind in ("partition", "one-way-partition") and not other.drawn:
                FAULTS[kind].begin(nemesis, other)

    return Fault(
        meaning=meaning,
        needs=("groups",),
        draw=draw,
        begin=begin,
        end=end,
        pause=(300, 900),
        lasting=lasting,
    )


FLAP_NS = 60 * MILLISECOND
"""The time between two changes of a flapping link."""


def _flap(nemesis: Nemesis, step: Step) -> bool:
    """Alternately cuts and restores the same links while the fault is active."""

    def toggle() -> None:
        if step not in nemesis.active:
            return
        if nemesis.world.network.blocked:
            nemesis.heal()
        else:
            nemesis.block("flapping-partition", step.groups)
        nemesis.world.later(FLAP_NS, toggle)

    nemesis.block("flapping-partition", step.groups)
    nemesis.world.later(FLAP_NS, toggle)
    return True


def _omission_fault(name: str, meaning: str) -> Fault:
    """A fault in which one process loses some of its own messages."""
    table = name.replace("-", "_")

    def begin(nemesis: Nemesis, step: Step) -> bool:
        getattr(nemesis.world.network, table)[step.process] = step.rate
        nemesis.note(name, **{"fault.process": step.process, "fault.rate": step.rate})
        return True

    def end(nemesis: Nemesis, step: Step) -> None:
        getattr(nemesis.world.network, table).pop(step.process, None)
        nemesis.note(f"{name}-end", **{"fault.process": step.process})

    def draw(nemesis: Nemesis) -> Sequence[Step]:
        return [Step(nemesis.victim(), rate=0.4)]

    return Fault(meaning, ("process", "rate"), draw, begin, end, (300, 900))


FILTERS = DROP, HOLD = "drop-messages", "hold-messages"


def _filter_fault(name: str, meaning: str, like: tuple[str, ...]) -> Fault:
    """A fault that drops or holds the messages from one group to another."""
    holds = name == HOLD

    def draw(nemesis: Nemesis) -> Sequence[Step]:
        if len(nemesis.world.at_risk) < 2:
            return ()
        return [Step(groups=nemesis.split(), time_ns=nemesis.duration(50, 400))]

    def as_filter(step: Step) -> Filter:
        senders, receivers = step.groups
        return Filter(senders, receivers, step.message, step.time_ns if holds else None)

    def note(nemesis: Nemesis, event: str, step: Step) -> None:
        fields = {
            "fault.groups": [" ".join(group) for group in step.groups],
            "fault.message": step.message or None,
            "fault.delay_ns": step.time_ns if holds else None,
        }
        nemesis.note(event, **{key: value for key, value in fields.items() if value is not None})

    def begin(nemesis: Nemesis, step: Step) -> bool:
        nemesis.world.network.filters.append(as_filter(step))
        note(nemesis, name, step)
        return True

    def end(nemesis: Nemesis, step: Step) -> None:
        nemesis.world.network.filters.remove(as_filter(step))
        note(nemesis, f"{name}-end", step)

    return Fault(
        meaning=f"{meaning}; only on request",
        needs=("groups", "time") if holds else ("groups",),
        draw=draw,
        begin=begin,
        end=end,
        pause=(300, 900),
        delays=holds,
        simulated=True,
        on_request=True,
        like=like,
        takes=("message",),
    )


def _crash(nemesis: Nemesis, step: Step, keep: bool = True) -> bool:
    begun = nemesis.crash(step.process, keep, nemesis.limit(step))
    if begun and not keep:
        nemesis.note("disk-loss", **{"fault.process": step.process})
    return begun


def _crash_mid_step(nemesis: Nemesis, step: Step) -> bool:
    if step.point:
        return nemesis.crash_at_point(step)
    nemesis.world.crash_in_steps(step.process, partial(nemesis.choose_crash, step))
    return True


def _crash_mid_step_end(nemesis: Nemesis, step: Step) -> None:
    nemesis.world.crash_in_steps(step.process, None)
    if step.point:
        nemesis.restart(step.process)


def _slow(nemesis: Nemesis, step: Step) -> bool:
    nemesis.world.slow(step.process, step.time_ns)
    nemesis.note("slow", **{"fault.process": step.process, "fault.service_ns": step.time_ns})
    return True


def _slow_end(nemesis: Nemesis, step: Step) -> None:
    nemesis.world.slow(step.process, 0)
    nemesis.note("slow-end", **{"fault.process": step.process})


def _pause(nemesis: Nemesis, step: Step) -> bool:
    nemesis.world.pause(step.process, step.time_ns)
    nemesis.note("pause", **{"fault.process": step.process, "fault.service_ns": step.time_ns})
    return True


def _clock(name: str) -> Callable[[Nemesis, Step], bool]:
    def begin(nemesis: Nemesis, step: Step) -> bool:
        nemesis.world.clock(step.process, step.rate, step.time_ns)
        rate = {} if step.rate is None else {"fault.rate": step.rate}
        nemesis.note(
            name, **{"fault.process": step.process, **rate, "fault.offset_ns": step.time_ns}
        )
        return True

    return begin


def _draw_drifts(nemesis: Nemesis) -> Sequence[Step]:
    random = nemesis.random
    return [
        Step(name, rate=random.uniform(0.9, 1.1), time_ns=random.randint(-200, 200) * MILLISECOND)
        for name in nemesis.world.at_risk
    ]


FAULTS: Mapping[str, Fault] = {
    "loss": _message_fault("loss", 0.03),
    "duplication": _message_fault("duplication", 0.05),
    "reordering": _message_fault("reordering", 0.05),
    "partition": _partition(
        "partition",
        "the network splits the nodes into two groups that cannot reach each other",
        (200, 700),
    ),
    "one-way-partition": _partition(
        "one-way-partition",
        "messages between two groups of nodes get through in only one direction",
        (200, 600),
    ),
    "crash": Fault(
        meaning="nodes crash, a minority at a time, and restart with their persisted state",
        needs=("process",),
        draw=lambda n: [Step(n.victim())],
        begin=_crash,
        end=lambda n, s: n.restart(s.process),
        pause=(200, 800),
        lasting=(50, 600),
    ),
    "clock-drift": Fault(
        "clocks run up to 10% fast or slow, and are offset by up to 200 ms",
        ("process", "rate", "time"),
        _draw_drifts,
        _clock("clock-drift"),
        simulated=True,
    ),
    "slow": Fault(
        "a node takes 2 to 10 ms for every step",
        ("process", "time"),
        lambda n: [Step(n.victim(), time_ns=n.duration(2, 10))],
        _slow,
        _slow_end,
        (300, 900),
        delays=True,
    ),
    "flapping-partition": Fault(
        meaning="a partition forms and heals many times per second",
        needs=("groups",),
        draw=_partition("flapping-partition", "", (0, 0)).draw,
        begin=_flap,
        end=lambda n, s: n.heal(),
        pause=(300, 900),
        lasting=(300, 900),
    ),
    "send-omission": _omission_fault(
        "send-omission", "a node temporarily drops 40% of its outgoing messages"
    ),
    "receive-omission": _omission_fault(
        "receive-omission", "a node temporarily drops 40% of its incoming messages"
    ),
    "pause": Fault(
        "a node pauses for 50 to 400 ms, then resumes",
        ("process", "time"),
        lambda n: [Step(n.victim(), time_ns=n.duration(50, 400))],
        _pause,
        pause=(200, 800),
        delays=True,
    ),
    "clock-step": Fault(
        "a node's clock jumps by up to 500 ms, forward or back",
        ("process", "time"),
        lambda n: [Step(n.victim(), time_ns=n.random.randint(-500, 500) * MILLISECOND)],
        _clock("clock-step"),
        pause=(200, 800),
        simulated=True,
    ),
    "disk-loss": Fault(
        meaning="nodes crash, a minority at a time, and restart without their persisted state",
        needs=("process",),
        draw=lambda n: [Step(n.victim())],
        begin=lambda n, s: _crash(n, s, keep=False),
        end=lambda n, s: n.restart(s.process),
        pause=(300, 900),
        lasting=(50, 600),
    ),
    "mid-step-crash": Fault(
        "nodes crash between two writes or sends, and restart; only on request",
        ("process",),
        lambda n: [Step(name) for name in n.world.at_risk],
        _crash_mid_step,
        _crash_mid_step_end,
        simulated=True,
        on_request=True,
        takes=("point",),
    ),
    DROP: _filter_fault(DROP, "messages from one group to another are lost", ("loss",)),
    HOLD: _filter_fault(
        HOLD, "messages from one group to another arrive late", ("reordering", "slow", "pause")
    ),
}
"""Every fault by name. Its event has the same name, except for crashes, which are events of the
process."""

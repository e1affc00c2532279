"""The faults of a run: kinds that occur at random, and single faults at a time or after a step."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from functools import partial
from random import Random

from reference_impls.runtime.faults import FAULTS, Ambush, Nemesis, Step
from reference_impls.runtime.pace import Pace
from reference_impls.runtime.steps import Anchor
from tracekit.errors import TracekitError, nearest


@dataclass(frozen=True)
class Scripted:
    """A single fault.

    Attributes
    ----------
    at_ns: when it begins. With `after`, that is known only once it has struck.
    for_ns: how long it lasts. If 0, it lasts until the clients are done.
    after: the step that triggers it.
    """

    at_ns: int
    fault: str
    step: Step
    for_ns: int = 0
    after: Anchor | None = None


@dataclass(frozen=True)
class Schedule:
    """The faults of a run.

    Attributes
    ----------
    names: kinds of fault that occur at random, or that last for the whole run.
    script: single faults.
    ambushes: crashes and partitions that events trigger.
    is_named: whether the user chose `names`, so that each must strike.
    pace: the settings of a short run, as a search makes them.
    """

    names: tuple[str, ...] = ()
    script: tuple[Scripted, ...] = ()
    ambushes: tuple[Ambush, ...] = ()
    is_named: bool = False
    pace: Pace | None = None

    @property
    def kinds(self) -> tuple[str, ...]:
        """Every kind of fault in the schedule, in order of first mention."""
        ambushes = (ambush.fault for ambush in self.ambushes)
        return tuple(
            dict.fromkeys([*self.names, *(entry.fault for entry in self.script), *ambushes])
        )

    @property
    def delays(self) -> bool:
        """Whether a message may arrive later than the network promises."""
        return any(FAULTS[kind].delays for kind in self.kinds)

    @property
    def length_ns(self) -> int:
        """When the last fault ends, as far as that is known before the run."""
        ends = (entry.at_ns + entry.for_ns for entry in self.script)
        return self.pace.faults_ns if self.pace else max(ends, default=0)

    @property
    def processes(self) -> list[str]:
        """The processes that the script names, in order of first mention."""
        names = []
        for entry in self.script:
            names += [entry.step.process, entry.after.process if entry.after else ""]
            names += [name for group in entry.step.groups for name in group]
        return list(filter(None, dict.fromkeys(names)))

    def begin(self, nemesis: Nemesis) -> None:
        """Hands the schedule to the nemesis. Faults after steps are up to the simulated cluster."""
        nemesis.owed.update(self.names if self.is_named else ())
        nemesis.owed.update(entry.step for entry in self.script)
        nemesis.begin(self.names, self.ambushes)
        for entry in self.script:
            nemesis.last_due_ns = max(nemesis.last_due_ns, entry.at_ns)
            if entry.after is None:
                nemesis.world.later(entry.at_ns, partial(_inject, nemesis, entry))

    def check(self, names: Collection[str]) -> None:
        """Checks that the script names only processes that are at risk.

        Raises
        ------
        TracekitError: TK406 if it names another.
        """
        for name in self.processes:
            if name not in names:
                raise TracekitError(
                    "TK406",
                    f"the fault schedule names {name}, which is not part of the run",
                    at="--faults",
                    want=", ".join(names),
                )


def _inject(nemesis: Nemesis, entry: Scripted) -> None:
    nemesis.inject(entry.fault, entry.step, entry.for_ns)


def draw_faults(seed: int, tolerated: Iterable[str]) -> tuple[str, ...]:
    """Draws two to four of the tolerated faults from the seed."""
    names = [name for name in tolerated if not FAULTS[name].on_request]
    random = Random(f"{seed}/fault names")
    count = min(len(names), random.randint(2, 4))
    return tuple(sorted(random.sample(names, count), key=names.index))


def unknown_fault(name: str, at: str) -> TracekitError:
    """Returns the error TK403."""
    near = nearest(name, FAULTS)
    return TracekitError("TK403", f"unknown fault {name}", at=at, want=", ".join(FAULTS), near=near)

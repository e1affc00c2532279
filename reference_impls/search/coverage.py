"""What a search has covered, so that one that finds nothing can say what that is worth."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from reference_impls.runtime.steps import StepKind
from reference_impls.runtime.story import describe_kind
from tracekit.base.words import count, listed
from tracekit.trace.run import PROGRESS, names_check

SELDOM = 0.02
"""A kind of step is seldom reached if no greater share of the runs has it."""
MAX_SELDOM = 3


@dataclass
class Coverage:
    """The sums over some runs.

    Attributes
    ----------
    work_s: how long they usually take.
    succeeded, calls: how many of the clients' calls returned a result, and how many there were.
    faults: how many of each name struck.
    kinds: in how many runs each kind of step occurred.
    held: in how many runs each check examined something and held.
    """

    runs: int = 0
    work_s: float = 0
    steps: int = 0
    succeeded: int = 0
    calls: int = 0
    faults: Counter[str] = field(default_factory=Counter)
    kinds: Counter[StepKind] = field(default_factory=Counter)
    held: Counter[str] = field(default_factory=Counter)

    def add(self, other: Coverage) -> None:
        """Adds further runs."""
        self.runs += other.runs
        self.work_s += other.work_s
        self.steps += other.steps
        self.succeeded += other.succeeded
        self.calls += other.calls
        self.faults.update(other.faults)
        self.kinds.update(other.kinds)
        self.held.update(other.held)

    def find_gap(self, claims: Sequence[str]) -> str | None:
        """Returns why these runs earn no pass, although none of them is violated."""
        if not self.faults:
            return "no fault struck in any run"
        if idle := [name for name in self._list_idle() if not self._is_spared(name, claims)]:
            return f"{listed(idle)} never had anything to examine"
        return None

    def describe(self) -> Iterator[tuple[str, str]]:
        """Yields the lines of the summary, each with its label."""
        calls = (
            f"; {self.succeeded:,} of {count(self.calls, 'call')} succeeded" if self.calls else ""
        )
        yield "TRIED", f"{count(self.runs, 'run')} with {count(self.steps, 'step')}{calls}"
        faults = ", ".join(f"{number:,} {name}" for name, number in self.faults.most_common())
        yield "FAULTS", faults or "none"
        if held := {name: runs for name, runs in sorted(self.held.items()) if runs}:
            yield "CHECKED", _describe_held(held)
        if idle := self._list_idle():
            yield "NOT CHECKED", f"{listed(idle)}, for lack of anything to examine"
        rarest = sorted((runs, kind) for kind, runs in self.kinds.items())[:MAX_SELDOM]
        for runs, kind in rarest:
            if runs <= SELDOM * self.runs:
                yield "SELDOM", f"{describe_kind(kind)} ({count(runs, 'run')})"

    def _list_idle(self) -> list[str]:
        """Returns the checks that never held. A glob stands for a run that had none of its own."""
        held = [name for name, runs in self.held.items() if runs]
        return [name for name in sorted(self.held) if not any(names_check(name, h) for h in held)]

    def _is_spared(self, check: str, claims: Sequence[str]) -> bool:
        """Whether a check may be idle: nobody claimed it, or only through a glob that was met."""
        if check == PROGRESS:
            return PROGRESS not in claims
        held = [name for name, runs in self.held.items() if runs]
        globs = [claim for claim in claims if names_check(claim, check)]
        return any(names_check(glob, name) for glob in globs for name in held)


def _describe_held(held: dict[str, int]) -> str:
    if len(held) <= 4:
        return ", ".join(f"{name} in {count(runs, 'run')}" for name, runs in held.items())
    least = min(held, key=held.__getitem__)
    return f"{count(len(held), 'check')}; least often {least}, in {count(held[least], 'run')}"

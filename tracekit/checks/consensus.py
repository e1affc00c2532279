"""Binary consensus: what processes decide, against what they proposed and what others decide; and how long it takes.

Fischer, Lynch & Paterson 1985: where delays have no bound, a deterministic protocol that bears crashes may never end.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import both, count, listed
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.rules.answers import MAYBE, NO, YES
from tracekit.rules.facts import Facts, first_difference
from tracekit.rules.fields import missing_fields
from tracekit.rules.gaps import ANY_PROCESS, DeclaredWhole
from tracekit.rules.rule import Finding, every, one, rule
from tracekit.rules.table import Table
from tracekit.rules.timeline import Timeline
from tracekit.trace.schema import Kind

PROCESSES = 100
"""Processes that a picture takes into account."""
FEW = 3
"""So many decisions are told one by one."""


@immutable
class Values(Facts):
    """Values that processes propose, hold or decide. round: the one that the process was in."""

    instance: Int64
    process: Int64
    value: Int64
    round: Int64


class Consensus(Timeline):
    """What events say of values."""

    def values_at(self, name: str) -> Values:
        """Events of a name that say which value, in file order; and in which instance, where any event says that."""
        instance, value = self.numbers("consensus.instance"), self.values("consensus.value")
        number = self.numbers("consensus.round")
        number = self.carry_forward(number, number >= 0)
        at = np.flatnonzero(self.named(name) & (value >= 0) & ((instance >= 0) | ~(instance >= 0).any()))
        return self.in_file_order(Values(at, instance[at], self.process[at], value[at], number[at]))

    @cached_property
    def inputs(self) -> Values:
        """What was proposed."""
        return self.values_at("consensus.begin")

    @cached_property
    def decided(self) -> Values:
        """What honest processes decided."""
        found = self.values_at("consensus.decide")
        return found[self.honest[found.process]]

    def instance(self, at: int) -> str:
        """`` in instance 3``; nothing where that is not said."""
        return f" in instance {self.value('consensus.instance', at)}" if self.present("consensus.instance")[at] else ""

    def picture(self, places: Sequence[int], facts: Mapping[str, Any]) -> Mapping[str, Any] | None:
        """What each process proposed and decided."""
        table, instance = Table(self, places), self.numbers("consensus.instance")[places[-1]]
        for column, values in (("proposes", self.inputs), ("decides", self.decided)):
            for at in values[values.instance == instance].at[:PROCESSES]:
                table.add(at, self.name(at), column, self.value("consensus.value", at))
        return table.picture(f"Values proposed and decided{self.instance(places[-1])}")

    def unreadable(self, *needs: str) -> tuple[str, ...]:
        """Decisions that do not say for what."""
        decided = self.named("consensus.decide")
        missing = missing_fields(self.execution, *needs) if decided.any() else ()
        return missing or self.partly_recorded(decided, "consensus.instance")

    @cached_property
    def unrecorded(self) -> str:
        """Why a value may have been proposed though that is not recorded; empty where it cannot."""
        begins = np.flatnonzero(self.named("consensus.begin"))
        if len(unique(self.process[begins])) < (self.trace.run.n or np.inf):
            return "not every process is known to record its input (`n` in tracekit.run says how many there are)"
        if len(self.inputs) < len(begins):
            return "some inputs lack their value or their instance"
        name = self.texts("name")[begins[:1]]
        return self.execution.derive(DeclaredWhole).why_missing(Kind.INTERNAL, ANY_PROCESS, int(name[0])) or ""


@rule(Consensus, "consensus.agreement", "decision", "consensus.value", method="decisions, by instance")
def agreement(c: Consensus) -> Finding:
    """No two processes decide differently."""

    def describe(alike: Values) -> Violation:
        places = first_difference(alike, "value")[1].at.tolist()
        names, values = [c.name(at) for at in places], [c.value("consensus.value", at) for at in places]
        return c.violation(
            "different-values-decided",
            f"{both(names)} decided differently{c.instance(places[0])}: {values[0]} and {values[1]}. All that decide "
            "must decide the same.",
            [(at, c.text(at)) for at in places], facts={"processes": names, "values": values},
            rivals=places,
        )  # fmt: skip

    decided = c.decided
    return one(
        "value", per=["instance"], of=decided, describe=describe, certain=np.full(len(decided), True),
        examined=len(decided),
    )  # fmt: skip


@rule(Consensus, "consensus.validity", "decision", "consensus.value", method="decisions, against inputs")
def validity(c: Consensus) -> Finding:
    """What is decided was proposed by some process."""
    decided = c.decided
    known = decided.among(c.inputs, "instance", "value")
    answers = np.where(known, YES, MAYBE if c.unrecorded else NO)

    def describe(i: int) -> Violation:
        at = int(decided.at[i])
        inputs = c.inputs[c.inputs.instance == decided.instance[i]]
        value = c.value("consensus.value", at)
        return c.violation(
            "never-proposed",
            f"{c.name(at)} decided {value}{c.instance(at)}, which nobody had proposed. Only what was proposed may be "
            "decided.",
            [(place, c.text(place)) for place in (*inputs.at[:3].tolist(), at)],
            facts={"process": c.name(at), "value": value},
        )

    return every(decided, answers, describe, f"nobody is recorded to have proposed it, but {c.unrecorded}")


def _in_rounds(execution: Execution) -> bool:
    """Whether processes went through rounds."""
    return bool(execution.trace.named("consensus.round").any())


@rule(Consensus, "theory.flp", "instance", applies=_in_rounds, measured=True, fields=("consensus.round",),
      method="rounds until the first decision")  # fmt: skip
def flp(c: Consensus) -> Finding:
    """How many rounds went by until somebody decided (measured, never a failure)."""
    rounds, first = c.values_at("consensus.round"), c.decided.first("instance")
    open_ = rounds[~rounds.among(first, "instance")]
    crashed = unique(c.process[c.kind(Kind.CRASH)])
    facts: dict[str, Any] = {
        "decided": len(first),
        "rounds": {str(n): int(k) for n, k in zip(*np.unique(first.round, return_counts=True), strict=True)},
        "undecided_rounds": int(open_.round.max(initial=0)),
        "crashed": [c.names[process] for process in crashed],
    }
    return Finding(len(rounds.per("instance")), facts=facts, remark="; ".join(_remarks(c, first, open_, len(crashed))))


def _remarks(c: Consensus, first: Values, open_: Values, crashed: int) -> list[str]:
    """``20 decisions, after 1.8 rounds on average, 5 at most``; ``undecided after 40 rounds: n1 holds 0, ...``."""
    said = []
    if 0 < len(first) <= FEW:
        values = (c.value("consensus.value", int(at)) for at in first.at)
        said.append("decided " + ", then ".join(f"{v} in round {n}" for v, n in zip(values, first.round, strict=True)))
    elif len(first):
        mean, most = first.round.mean(), first.round.max()
        after = f"after {mean:.2g} rounds on average, {most} at most" if most > 1 else "each in the first round"
        said.append(f"{count(len(first), 'decision')}, {after}")
    if len(open_) and not len(first):
        last = open_[::-1].first("process")
        holds = [f"{c.names[process]} holds {c.value('consensus.value', int(at))}"
                 for process, at in zip(last.process[:5], last.at[:5], strict=True)]  # fmt: skip
        down = f", {count(crashed, 'process')} crashed" if crashed else ""
        said.append(f"undecided after {count(int(open_.round.max()), 'round')}{down}: {listed(holds)}")
    return said

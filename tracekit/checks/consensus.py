"""Binary consensus: whether decisions agree and were proposed, and how long they take.

Fischer, Lynch & Paterson 1985 show that with unbounded delays, a deterministic protocol that
tolerates a crash may never terminate.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import both, count, listed
from tracekit.checks.rules.answers import MAYBE, NO, YES
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.gaps import ANY_PROCESS, DeclaredWhole
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.results import Violation
from tracekit.trace.schema import Kind

MAX_PICTURED = 100
"""The most processes that a picture shows."""
MAX_LISTED = 3
"""Up to this many decisions are reported individually."""


@immutable
class Values(Facts):
    """Values that processes propose, hold or decide, with the round that the process was in."""

    instance: Int64
    process: Int64
    value: Int64
    round: Int64


class Consensus(Timeline):
    """The proposals and decisions of a run."""

    def values_at(self, name: str) -> Values:
        """The events with this name that have a value, in file order.

        They must also have an instance if any event does.
        """
        instance = self.numbers("consensus.instance")
        value = self.values("consensus.value")
        number = self.numbers("consensus.round")
        number = self.carry_forward(number, number >= 0)
        at = np.flatnonzero(
            self.named(name) & (value >= 0) & ((instance >= 0) | ~(instance >= 0).any())
        )
        return self.in_file_order(Values(at, instance[at], self.process[at], value[at], number[at]))

    @cached_property
    def inputs(self) -> Values:
        """The proposed values."""
        return self.values_at("consensus.begin")

    @cached_property
    def decided(self) -> Values:
        """The decisions of honest processes."""
        decisions = self.values_at("consensus.decide")
        return decisions[self.honest[decisions.process]]

    def instance(self, at: int) -> str:
        """The phrase `` in instance 3``; empty if the event names no instance."""
        if not self.present("consensus.instance")[at]:
            return ""
        return f" in instance {self.value('consensus.instance', at)}"

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each process proposed and decided."""
        table = PictureTable(self, positions)
        instance = self.numbers("consensus.instance")[positions[-1]]
        for column, values in (("proposes", self.inputs), ("decides", self.decided)):
            for at in values[values.instance == instance].at[:MAX_PICTURED]:
                value = self.value("consensus.value", at)
                table.add(at, self.name(at), column, value, value=value)
        return table.picture(f"Values proposed and decided{self.instance(positions[-1])}")

    @cached_property
    def unrecorded(self) -> Statement | None:
        """Why a value may have been proposed without a record; None if it cannot have been."""
        begins = np.flatnonzero(self.named("consensus.begin"))
        if self.gaps.may_omit(len(unique(self.process[begins]))):
            return Statement(
                Why.EVENTS_MISSING,
                "not every process is known to record its input",
            ).with_step(
                "declare the number of processes with `n` in tracekit.run", in_brackets=True
            )
        if len(self.inputs) < len(begins):
            return Statement(Why.FIELD_MISSING, "some inputs lack their value or their instance")
        name = self.texts("name")[begins[:1]]
        return self.execution.derive(DeclaredWhole).why_missing(
            Kind.INTERNAL, ANY_PROCESS, int(name[0])
        )


@rule(
    Consensus, "consensus.agreement", "decision", "consensus.value", method="decisions, by instance"
)
def agreement(c: Consensus) -> Finding:
    """No two processes decide differently."""

    def describe(alike: Values) -> Violation:
        positions = first_difference(alike, "value")[1].at.tolist()
        names = [c.name(at) for at in positions]
        values = [c.value("consensus.value", at) for at in positions]
        return c.violation(
            "different-values-decided",
            f"{both(names)} decided differently{c.instance(positions[0])}: "
            f"{values[0]} and {values[1]}. All processes must decide the same value.",
            [(at, c.text(at)) for at in positions],
            facts={"processes": names, "values": values},
            rivals=positions,
        )

    decided = c.decided
    return one(
        "value",
        per=["instance"],
        of=decided,
        among=(c.process[decided.at], "instance"),
        describe=describe,
        certain=np.full(len(decided), True),
        examined=len(decided),
    )


@rule(
    Consensus,
    "consensus.validity",
    "decision",
    "consensus.value",
    method="decisions, against inputs",
)
def validity(c: Consensus) -> Finding:
    """Every decided value was proposed by some process."""
    decided = c.decided
    known = decided.among(c.inputs, "instance", "value")
    answers = np.where(known, YES, MAYBE if c.unrecorded else NO)

    def describe(i: int) -> Violation:
        at = int(decided.at[i])
        inputs = c.inputs[c.inputs.instance == decided.instance[i]]
        value = c.value("consensus.value", at)
        return c.violation(
            "never-proposed",
            f"{c.name(at)} decided {value}{c.instance(at)}, which nobody had proposed. "
            "Only a proposed value may be decided.",
            [(position, c.text(position)) for position in (*inputs.at[:3].tolist(), at)],
            facts={"process": c.name(at), "value": value},
        )

    why = c.unrecorded and c.unrecorded.reworded(
        f"no proposal of it is recorded, but {c.unrecorded}"
    )
    return every(decided, answers, describe, why)


def _in_rounds(execution: Execution) -> bool:
    """Whether processes went through rounds."""
    return bool(execution.trace.named("consensus.round").any())


@rule(
    Consensus,
    "theory.flp",
    "instance",
    applies=_in_rounds,
    measured=True,
    fields=("consensus.round",),
    method="rounds until the first decision",
)
def flp(c: Consensus) -> Finding:
    """How many rounds passed before the first decision (measured, never a failure)."""
    rounds = c.values_at("consensus.round")
    first = c.decided.first("instance")
    open_ = rounds[~rounds.among(first, "instance")]
    crashed = unique(c.process[c.kind(Kind.CRASH)])
    facts: dict[str, Any] = {
        "decided": len(first),
        "rounds": {
            str(n): int(k) for n, k in zip(*np.unique(first.round, return_counts=True), strict=True)
        },
        "undecided_rounds": int(open_.round.max(initial=0)),
        "crashed": [c.names[process] for process in crashed],
    }
    return Finding(
        len(rounds.per("instance")),
        facts=facts,
        remark="; ".join(_remarks(c, first, open_, len(crashed))),
    )


def _remarks(c: Consensus, first: Values, open_: Values, crashed: int) -> list[str]:
    """Phrases about the decisions and their rounds.

    Examples are ``20 instances decided, after 1.8 rounds on average, 5 at most`` and
    ``undecided after 40 rounds``.
    """
    phrases = []
    if 0 < len(first) <= MAX_LISTED:
        values = (c.value("consensus.value", int(at)) for at in first.at)
        phrases.append(
            "decided "
            + ", then ".join(f"{v} in round {n}" for v, n in zip(values, first.round, strict=True))
        )
    elif len(first):
        mean = first.round.mean()
        most = first.round.max()
        if most > 1:
            after = f"after {mean:.2g} rounds on average, {most} at most"
        else:
            after = "each in the first round"
        phrases.append(f"{count(len(first), 'instance')} decided, {after}")
    if len(open_) and not len(first):
        last = open_[::-1].first("process")
        holds = [
            f"{c.names[process]} holds {c.value('consensus.value', int(at))}"
            for process, at in zip(last.process[:5], last.at[:5], strict=True)
        ]
        down = f", {count(crashed, 'process')} crashed" if crashed else ""
        phrases.append(
            f"undecided after {count(int(open_.round.max()), 'round')}{down}: {listed(holds)}"
        )
    return phrases

"""Byzantine generals: interactive consistency, IC1 and IC2 of Lamport, Shostak & Pease 1982."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np

from tracekit.base.arrays import Int64, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.words import both, count
from tracekit.checks.rules.answers import answer
from tracekit.checks.rules.facts import Facts, first_difference
from tracekit.checks.rules.picture_table import PictureTable
from tracekit.checks.rules.rule import Finding, every, one, rule
from tracekit.checks.rules.timeline import Timeline
from tracekit.results import Violation
from tracekit.trace.schema import Kind

MAX_PICTURED = 2000
"""The most events that a picture shows."""


@immutable
class Orders(Facts):
    """Orders that loyal generals give or obey."""

    battle: Int64
    order: Int64


class Generals(Timeline):
    """The orders of a run."""

    @cached_property
    def given(self) -> Orders:
        """The orders of loyal commanders."""
        return self._orders("generals.command")

    @cached_property
    def obeyed(self) -> Orders:
        """The orders that loyal lieutenants obey."""
        return self._orders("generals.obey")

    def _orders(self, name: str) -> Orders:
        battle, order = (self.values(f"generals.{field}") for field in ("battle", "order"))
        names_some = self.shows(battle >= 0).any()
        at = np.flatnonzero(
            self.named(name)
            & (order >= 0)
            & self.honest[self.process]
            & ((battle >= 0) | ~names_some)
        )
        return self.in_file_order(Orders(at, battle[at], order[at]))

    @cached_property
    def doubt(self) -> Statement | None:
        """Why orders that name no battle may be for different ones; None if nothing suggests it."""
        again = len(self.given) > 1 or len(unique(self.process[self.obeyed.at])) < len(self.obeyed)
        unnamed = again and not self.present("generals.battle").any()
        if not unnamed:
            return None
        return Statement(
            Why.AMBIGUOUS,
            "orders are given or obeyed several times, and generals.battle is not recorded",
        )

    def battle(self, at: int) -> str:
        """The phrase `` in battle 3``; empty if there is only one."""
        if not self.present("generals.battle")[at]:
            return ""
        return f" in battle {self.value('generals.battle', at)}"

    def picture(
        self, positions: Sequence[int], facts: Mapping[str, Any]
    ) -> Mapping[str, Any] | None:
        """What each general was told, by whom, and what the general did."""
        table = PictureTable(self, positions)
        battles = self.values("generals.battle")
        here = battles == battles[positions[-1]]
        names = [f"{name}, traitor" if name in self.byzantine else name for name in self.names]
        heard = (
            self.named("generals.order")
            & self.kind(Kind.RECEIVE)
            & self.honest[self.process]
            & (self.peer >= 0)
        )
        is_pictured = here & (heard | self.named("generals.command", "generals.obey"))
        for at in np.flatnonzero(is_pictured)[:MAX_PICTURED]:
            order = self.value("generals.order", at)
            verb = "commands" if self.named("generals.command")[at] else "obeys"
            column, what = (
                (f"{names[self.peer[at]]} says", order)
                if heard[at]
                else ("does", f"{verb}: {order}")
            )
            table.add(at, names[self.process[at]], column, what, value=order)

        columns = [f"{name} says" for name in names]
        return table.picture(
            f"What each loyal general heard{self.battle(positions[-1])} and then did", columns
        )

    @cached_property
    def broken_assumptions(self) -> tuple[Statement, ...]:
        """Oral messages need more than 3m generals to tolerate m traitors (section 3)."""
        traitors = self.byzantine
        recorded_generals = unique(self.process[self.named("generals.init", "generals.obey")])
        n = self.trace.run.n or len(recorded_generals)
        if 3 * len(traitors) < n:
            return ()
        who = (
            f"{len(traitors)} of {count(n, 'general')} "
            f"{'are traitors' if traitors[1:] else 'is a traitor'}"
        )
        return (
            Statement(
                Assumed.FAULTS,
                f"{who}, but the oral-message algorithm tolerates {max(n - 1, 0) // 3 or 'none'}.",
            ),
        )


@rule(
    Generals,
    "generals.agreement",
    "obeyed order",
    method="orders obeyed, by battle",
    selects=("generals.obey",),
)
def agreement(g: Generals) -> Finding:
    """IC1: all loyal lieutenants obey the same order."""

    def describe(alike: Orders) -> Violation:
        first, second = first_difference(alike, "order")[1].at.tolist()
        names = [g.name(first), g.name(second)]
        orders = [g.value("generals.order", first), g.value("generals.order", second)]
        return g.violation(
            "different-orders-obeyed",
            f"{both(names)} obeyed different orders{g.battle(first)}: "
            f"{orders[0]} and {orders[1]}. All loyal lieutenants must obey the same order.",
            [(at, g.text(at)) for at in (first, second)],
            facts={"generals": names, "orders": orders},
            rivals=(first, second),
        )

    return one(
        "order",
        per=["battle"],
        of=g.obeyed,
        among=(g.process[g.obeyed.at], "battle"),
        describe=describe,
        certain=np.full(len(g.obeyed), not g.doubt),
        doubt=g.doubt,
        examined=len(g.obeyed),
        broken_assumptions=g.broken_assumptions,
    )


@rule(Generals, "generals.validity", "obeyed order", method="orders obeyed, against those given")
def validity(g: Generals) -> Finding:
    """IC2: if the commander is loyal, every loyal lieutenant obeys the commander's order."""
    lieutenant, commander = g.obeyed.join(g.given, "battle")
    obeyed = g.obeyed[lieutenant]
    given = g.given[commander]

    def describe(i: int) -> Violation:
        at = int(obeyed.at[i])
        source = int(given.at[i])
        order, wanted = (g.value("generals.order", position) for position in (at, source))
        return g.violation(
            "loyal-order-not-obeyed",
            f"{g.name(at)} obeyed the order {order}{g.battle(at)}, but {g.name(source)}, "
            f"a loyal commander, had ordered {wanted}. All loyal lieutenants must obey a loyal "
            "commander.",
            [(position, g.text(position)) for position in (source, at)],
            facts={"general": g.name(at), "commander": g.name(source), "orders": [wanted, order]},
        )

    return every(
        obeyed,
        answer(obeyed.order == given.order),
        describe,
        certain=np.full(len(obeyed), not g.doubt),
        doubt=g.doubt,
        broken_assumptions=g.broken_assumptions,
    )

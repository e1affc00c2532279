"""OM(m): every lie that one traitor can tell, and whole runs with as many traitors as there may be,
and more.
"""

from collections import Counter
from collections.abc import Iterator
from itertools import product
from random import Random
from typing import Any

import pytest

from reference_impls.protocols.byzantine_generals.node import (
    ATTACK,
    RETREAT,
    General,
    Order,
    majority,
)
from reference_impls.protocols.byzantine_generals.traitors import BUGS, STRATEGIES
from reference_impls.runtime.effects import Note, Send
from reference_impls.runtime.process import Stable
from tests.reference.blame import assert_blamed
from tests.reference.oracle import rows_of
from tracekit.analysis.whole import analyze
from tracekit.protocols import Simulation, protocols
from tracekit.results import Verdict

PROTOCOL = protocols()["byzantine-generals"]


class Fixed(Random):
    """A commander's mind."""

    def __init__(self, order: str) -> None:
        super().__init__(0)
        self.order = order

    def choice(self, orders: Any) -> Any:
        return self.order


def obeyed(n: int, order: str, traitor: int, lies: Iterator[str | None]) -> dict[str, str]:
    """What loyal lieutenants do in OM(1); a lie of None is a message that never comes."""
    names = [f"n{i + 1}" for i in range(n)]
    generals = {name: General(name, names, Fixed(order), 1, 1) for name in names}
    done = {}
    for general in generals.values():
        general.on_start(Stable())
    for number in (0, 1, 2):
        effects = [
            (name, effect) for name in names for effect in generals[name].on_timer(0, f"1 {number}")
        ]
        for name, effect in effects:
            if isinstance(effect, Send):
                message: Any = effect.message
                said = next(lies) if name == names[traitor] else message.order
                if said is not None:
                    generals[effect.to].on_message(0, name, Order(1, message.path, said))
            elif (
                isinstance(effect, Note)
                and effect.name == "generals.obey"
                and name != names[traitor]
            ):
                done[name] = str(effect.fields["generals.order"])
    return done


def outcomes(n: int, traitor: int) -> Iterator[tuple[str, dict[str, str]]]:
    """With every order, and everything that a traitor may say."""
    for order, *lies in product((ATTACK, RETREAT), *[(ATTACK, RETREAT, None)] * (n - 1)):
        yield str(order), obeyed(n, str(order), traitor, iter(lies))


def test_3_om_1_copes_with_every_traitor_among_four() -> None:
    for traitor in range(4):
        for order, done in outcomes(4, traitor):
            assert len(set(done.values())) == 1, "IC1"
            assert traitor == 0 or set(done.values()) == {order}, "IC2"


def test_2_one_traitor_among_three_breaks_validity() -> None:
    found = [(order, done) for order, done in outcomes(3, 2) if set(done.values()) != {order}]
    assert found and all((order, done) == (ATTACK, {"n2": RETREAT}) for order, done in found)


def test_3_without_a_majority_lieutenants_retreat() -> None:
    assert majority([ATTACK, RETREAT]) == RETREAT
    assert majority([ATTACK, RETREAT, ATTACK]) == ATTACK


def test_lieutenants_do_what_the_paper_says_of_what_they_heard() -> None:
    """OM(2), from the messages that are recorded."""
    settings = {"byzantine": "two-faced"}
    rows = rows_of(
        PROTOCOL.simulate(Simulation(7, 3, "sync", operations=2, settings=settings), None)
    )
    names = [f"n{i + 1}" for i in range(7)]

    def use(me: str, battle: int, path: tuple[str, ...]) -> str:
        mine = heard.get((me, battle, path), RETREAT)
        if len(path) == 3:
            return mine
        values = [
            mine,
            *(use(me, battle, (*path, other)) for other in names if other not in (me, *path)),
        ]
        value, count = Counter(values).most_common()[0]
        return value if 2 * count > len(values) else RETREAT

    heard = {
        (row["process"], row["generals.battle"], tuple(row["generals.path"])): row["generals.order"]
        for row in rows
        if row["kind"] == "receive"
    }
    acts = [row for row in rows if row.get("name") == "generals.obey"]
    assert len(acts) == 10
    for row in acts:
        battle = row["generals.battle"]
        assert row["generals.order"] == use(row["process"], battle, (names[battle - 1],))


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_the_maximum_number_of_traitors_is_tolerated(strategy: str) -> None:
    result = analyze(
        PROTOCOL.simulate(
            Simulation(4, 2, "sync", operations=8, settings={"byzantine": strategy}), None
        )
    )
    assert result.verdict is Verdict.HOLDS and not result.broken_assumptions


@pytest.mark.parametrize(
    ("nodes", "strategy", "rule"), [(3, "contrary", "validity"), (6, "two-faced", "agreement")]
)
def test_one_traitor_too_many_breaks_a_rule_and_an_assumption(
    nodes: int, strategy: str, rule: str
) -> None:
    settings = {"byzantine": strategy, "faulty": "f+1"}
    result = analyze(
        PROTOCOL.simulate(Simulation(nodes, 0, "sync", operations=8, settings=settings), None)
    )
    assert f"generals.{rule}" in {
        check.check for check in result.checks if check.verdict is Verdict.VIOLATED
    }
    assert len(result.broken_assumptions) == 1


@pytest.mark.parametrize("mutant", BUGS)
def test_every_mutant_is_caught_by_its_check(mutant: str) -> None:
    trace = PROTOCOL.simulate(Simulation(4, 0, "sync", mutant=mutant, operations=8), None)
    assert analyze(trace, check=[BUGS[mutant].mutant.caught_by]).verdict is Verdict.VIOLATED
    assert_blamed(trace, mutant)


@pytest.mark.slow
def test_rounds_stay_synchronized_in_a_long_run() -> None:
    assert analyze(
        protocols()["byzantine-generals"].simulate(Simulation(4, 3, "sync", operations=600), None)
    )

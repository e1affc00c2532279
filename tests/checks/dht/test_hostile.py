"""Events that make no sense: no check of hash tables fails or warns, whatever a recorder writes."""

import random
from typing import Any

import pytest

from tests.checks.contract import assert_well_formed
from tests.checks.dht.runs import trace
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.vocabulary.dht import EVENTS

KINDS = ("internal", "internal", "internal", "send", "receive", "restart", "crash", "fault")
EXTREMES = (-(2**63), -1, 0, 1, 2**31, 2**62, 2**63 - 1)


def event(draw: random.Random, wrong: bool) -> dict[str, Any]:
    """A row of drawn fields, each with a drawn value or absent."""
    row: dict[str, Any] = {
        "process": draw.choice(("a", "b", "nemesis")),
        "kind": draw.choice(KINDS),
    }
    positions = {
        f"dht.{name}": draw.choice(EXTREMES) for name in ("node", "successor", "owner", "position")
    }
    maybe: dict[str, Any] = {
        "name": draw.choice(list(EVENTS)), "message": draw.randrange(4), "peer": draw.choice("ab"),
        "time_ns": draw.choice(EXTREMES), **positions, "dht.predecessor": draw.randrange(5),
        "dht.status": draw.choice(("member", "left", "joining", "")), "dht.key": draw.choice(("k", "")),
        "dht.call": draw.randrange(3), "dht.replicas": draw.choice(EXTREMES),
    }  # fmt: skip
    if wrong:
        maybe |= {
            "dht.node": "here",
            "dht.successor": 0.5,
            "dht.status": 3,
            "dht.key": True,
            "dht.replicas": "two",
        }
        maybe |= {"dht.call": 1.5, "dht.owner": False}
    return row | {name: value for name, value in maybe.items() if draw.random() < 0.7}


@pytest.mark.sweep(quick=1)
@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("seed", range(6))
def test_arbitrary_events_do_not_crash_the_checks(seed: int) -> None:
    draw = random.Random(seed)
    for _ in range(15):
        rows = [event(draw, seed % 3 == 2) for _ in range(draw.randrange(1, 30))]
        execution = Execution(trace(rows, indexed=draw.random() < 0.5))
        for check in checks().values():
            if check.family == "dht":
                assert_well_formed(check.run(execution, Options()))

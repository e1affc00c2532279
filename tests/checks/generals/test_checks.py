"""IC1 and IC2 against their brute-force definitions, and on recordings that lack something."""

from random import Random
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.oracle import generals as oracle
from tests.support.deletions import blank, correct_run, selections, shorter, violated, without
from tests.support.strategies import examples
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run

Row = dict[str, Any]


def anything(seed: int) -> list[Row]:
    """Three generals who command and obey as they like; one may be a traitor."""
    draw = Random(seed)
    liar: Row = {
        "process": "nemesis",
        "kind": "fault",
        "name": "fault.byzantine",
        "fault.process": "a",
    }
    rows = [liar] * draw.randrange(2)
    for battle in range(draw.randrange(5)):
        for general in draw.sample("abc", 3):
            what = "command" if general == "abc"[battle % 3] else "obey"
            said = {
                "generals.battle": battle,
                "generals.order": draw.choice(("attack", "attack", "retreat")),
            }
            rows.append(
                {"process": general, "kind": "internal", "name": f"generals.{what}", **said}
            )
    return rows


@examples(80)
@given(st.integers(0, 2**32))
def test_checks_agree_with_the_oracle_on_arbitrary_generals(seed: int) -> None:
    rows = anything(seed)
    builder = TraceBuilder((), Run(n=3))
    for row in rows:
        builder.add(row)
    execution = Execution(builder.build())
    found = {
        name: checks()[f"generals.{name}"].run(execution, Options())
        for name in ("agreement", "validity")
    }
    assert found["agreement"].violations_total == len(oracle.agreement(rows))
    assert found["validity"].violations_total == len(oracle.validity(rows))
    one_of_three = any(row["kind"] == "fault" for row in rows)
    assert {bool(result.broken_assumptions) for result in found.values()} == {one_of_three}


@pytest.mark.slow
@examples(10)
@given(st.integers(0, 9), st.integers(0, 2**32), st.booleans())
@example(2, 168, True)  # several battles, and none is named
def test_omitted_events_cause_no_false_alarm(seed: int, drawn: int, indexed: bool) -> None:
    draw = Random(drawn)
    trace = correct_run("byzantine-generals", seed, 4, operations=4)
    for left_out in selections(trace, draw, 4):
        part = without(trace, left_out, indexed)
        assert not violated(part, "generals"), left_out
        fields = [name for name in part.columns if name.startswith("generals.")]
        if fields:
            assert not violated(
                blank(part, draw.choice(["n1", "n2", "n3", "n4"]), draw.choice(fields)), "generals"
            )
    assert not violated(shorter(trace, draw, indexed), "generals")

"""Consensus: its two rules against their definitions, the adversary who wants no decision, and
where two runs part.
"""

from random import Random
from typing import Any

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from tests.oracle import consensus as oracle
from tests.support.strategies import examples, executions
from tracekit.analysis.whole import analyze
from tracekit.cli.main import tracekit_command
from tracekit.execution import Execution, Options
from tracekit.order.global_states.beginning import common_beginning
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

NAMES = ("n1", "n2", "n3")
WHOLE = Run(n=3, coverage={name: {"start": True, "end": True} for name in NAMES})


def trace(rows: list[dict[str, Any]], run: Run = WHOLE) -> Trace:
    builder = TraceBuilder((), run)
    for row in rows:
        builder.add(row)
    return builder.build()


def check(rows: Trace, name: str) -> CheckResult:
    return checks()[name].run(Execution(rows), Options())


@examples(100)
@given(st.integers(0, 2**32))
def test_checks_agree_with_the_definitions(seed: int) -> None:
    draw = Random(seed)
    rows = []
    for instance in (1, 2):
        for name in ("begin", "decide"):
            for process in NAMES:
                if name == "begin" or draw.random() < 0.6:
                    said = {
                        "consensus.instance": instance,
                        "consensus.value": int(draw.random() < 0.2),
                    }
                    rows.append(
                        {
                            "process": process,
                            "kind": "internal",
                            "name": f"consensus.{name}",
                            **said,
                        }
                    )
    assert check(trace(rows), "consensus.agreement").violations_total == oracle.disagreeing(rows)
    assert check(trace(rows), "consensus.validity").violations_total == oracle.never_proposed(rows)


def test_an_input_that_is_not_recorded_may_have_been_anything() -> None:
    rows = [
        {
            "process": process,
            "kind": "internal",
            "name": f"consensus.{name}",
            "consensus.value": value,
        }
        for process, name, value in (("n1", "begin", 0), ("n2", "begin", 0), ("n1", "decide", 1))
    ]
    assert check(trace(rows), "consensus.validity").verdict == "unknown"
    assert check(trace(rows, Run()), "consensus.validity").verdict == "unknown"
    third = {**rows[0], "process": "n3"}
    assert check(trace([*rows, third]), "consensus.validity").verdict == "violated"
    del third["consensus.value"]
    assert check(trace([*rows, third]), "consensus.validity").verdict == "unknown"


def test_decisions_of_an_instance_that_is_not_recorded_may_be_of_different_ones() -> None:
    rows = [
        {
            "process": process,
            "kind": "internal",
            "name": "consensus.decide",
            "consensus.value": value,
        }
        for process, value in (("n1", 0), ("n2", 1))
    ]
    assert check(trace(rows), "consensus.agreement").verdict == "violated"
    named = {**rows[0], "process": "n3", "consensus.instance": 7}
    assert check(trace([*rows, named]), "consensus.agreement").verdict == "unknown"


def decisions(
    rounds: int, nodes: int = 3, network: str = "async", **settings: str
) -> dict[str, Any]:
    """What theory.flp measures in a run that is as safe as any."""
    simulation = Simulation(nodes, 1, network, faults=(), operations=rounds, settings=settings)
    result = analyze(
        protocols()["ben-or"].simulate(simulation, None), check=("consensus.*", "theory.flp")
    )
    facts = dict(result["theory.flp"].facts)
    assert result.exit_code == (0 if facts["decided"] else 3), (
        "without a decision, no rule of consensus was tested"
    )
    return facts


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("nodes", [3, 5, 7])
def test_the_adversary_prevents_a_decision_for_as_long_as_asked(nodes: int) -> None:
    facts = decisions(60, nodes, coin="coordinator", scheduler="undecided")
    assert facts["decided"] == 0 and facts["undecided_rounds"] >= 60


@pytest.mark.slow
def test_a_bound_on_delays_or_a_coin_brings_a_decision() -> None:
    bound = {"coin": "coordinator", "scheduler": "undecided"}
    assert decisions(60, network="partial-sync", **bound)["decided"] > 0
    assert max(map(int, decisions(60, network="partial-sync", **bound)["rounds"])) > 5, (
        "only when the network settles"
    )
    assert decisions(10, network="sync", **bound)["rounds"].keys() == {"1"}
    assert decisions(60, scheduler="undecided")["decided"] > 10


@examples(100)
@given(executions(), st.integers(0, 20), st.integers(0, 3))
def test_the_common_beginning_of_two_runs(
    rows: list[dict[str, Any]], at: int, process: int
) -> None:
    rows = [{"process": name, "kind": "internal"} for name in "abcd"] + rows
    other = [dict(row) for row in rows]
    other.insert(
        min(at, len(rows)),
        {"process": "abcd"[process], "kind": "internal", "name": "something else"},
    )
    one, two = (Execution(trace(run, Run())).happens_before for run in (rows, other))
    assert common_beginning(one, two) == oracle.same_beginning(rows, other)


def test_runs_of_different_processes_have_no_common_beginning() -> None:
    shown = CliRunner().invoke(tracekit_command, ["diff", "flp-one", "history-stale-read"])
    assert shown.exit_code == 0 and "differ from their first events" in shown.output

"""Correct reference runs are never stuck, and the mutants that hang are."""

from dataclasses import replace
from itertools import product
from random import Random

import numpy as np
import pytest

from reference_impls.catalogue import designs
from reference_impls.runtime.reference import simulate
from tracekit.analysis.progress.search import search
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.protocols import Simulation, protocols

HANGING = {
    ("raft", "never-back-up"): "catch-up",
    ("raft", "stop-applying"): "apply",
    ("multi-paxos", "promise-before-comparing"): "ballot",
    ("two-phase-commit", "wait-for-votes"): "decision",
}
"""The kind of work that each mutant leaves undone."""
RUNS = [(name, network) for name, one in protocols().items() for network in one.networks]
RAFT = protocols()["raft"]
RAFT_SETTINGS = list(product(*(setting.values for setting in RAFT.settings.values())))
FAMILIES = [
    "two-phase-commit",
    "paxos",
    "multi-paxos",
    "pbft",
    "lock",
    "lamport-mutex",
    "chandy-lamport",
]


def run(name: str, seed: int, **choices):
    protocol = protocols()[name]
    return protocol.simulate(
        Simulation(protocol.default_nodes, seed, operations=60, **choices), None
    )


@pytest.mark.sweep(quick=1, slow=17)
@pytest.mark.parametrize(("name", "network"), RUNS)
def test_a_run_whose_faults_heal_is_not_stuck(name: str, network: str) -> None:
    assert analyze(run(name, RUNS.index((name, network)), network=network)).stall is None


@pytest.mark.sweep(slow=20)
@pytest.mark.parametrize("network", RAFT.networks)
@pytest.mark.parametrize("values", RAFT_SETTINGS, ids="-".join)
def test_raft_is_not_stuck_under_any_settings(values: tuple[str, ...], network: str) -> None:
    settings = dict(zip(RAFT.settings, values, strict=True))
    trace = run("raft", RAFT_SETTINGS.index(values), network=network, settings=settings)
    assert search(Execution(trace)).stall is None


@pytest.mark.sweep(quick=1, slow=17)
@pytest.mark.parametrize(("name", "network"), RUNS)
def test_a_run_that_is_cut_anywhere_is_not_stuck(name: str, network: str) -> None:
    trace = run(name, 1, network=network, faults=())
    for end in Random(name).sample(range(1, len(trace)), 6):
        assert search(Execution(trace.select(slice(end)))).stall is None, end


@pytest.mark.slow
@pytest.mark.parametrize("name", FAMILIES)
def test_a_damaged_run_is_not_stuck(name: str) -> None:
    trace = run(name, 2)
    damaged = {event: trace.select(~trace.named(event)) for event in trace.names}
    for field in trace.columns:
        others = {key: column for key, column in trace.columns.items() if key != field}
        if "." in field or field in ("name", "peer", "message"):
            damaged[f"no {field}"] = replace(trace, columns=others)
        for wrong in ("name", "time_ns", "vclock"):
            if "." in field:
                columns = {**others, field: trace.columns[wrong]}
                damaged[f"{wrong} as {field}"] = replace(trace, columns=columns)
    damaged["every other event"] = trace.select(np.arange(0, len(trace), 2))
    assert [how for how, one in damaged.items() if search(Execution(one)).stall] == []


def test_every_mutant_that_hangs_is_listed() -> None:
    mutants = [(name, mutant) for name, one in protocols().items() for mutant in one.mutants]
    assert {(name, one.name) for name, one in mutants if one.caught_by == "progress"} == {*HANGING}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "mutant"), HANGING)
def test_a_mutant_hangs_where_correct_nodes_do_not(name: str, mutant: str) -> None:
    design = designs()[name]
    simulation = Simulation(design.default_nodes, 0, mutant=mutant, operations=100)
    result = analyze(simulate(design, simulation), check="progress")
    assert result.exit_code == 1
    assert result["progress"].violations[0].anomaly == HANGING[name, mutant]

    correct = replace(design, bugs={mutant: replace(design.bugs[mutant], node=None)})
    assert analyze(simulate(correct, simulation), check="progress").exit_code == 0

"""A process may crash within a step, and every protocol that survives restarts survives that."""

from random import Random

import pytest

from reference_impls.catalogue import designs
from reference_impls.protocols.replica import Lacking
from reference_impls.runtime.crash_points import CrashPoints, find_points
from reference_impls.runtime.effects import Done, Note, Persist, Send, SetTimer
from reference_impls.runtime.network import MILLISECOND
from reference_impls.runtime.process import Stable
from reference_impls.runtime.reference import plan_of
from reference_impls.sweep import faults_with
from tests.analysis.parts.compare import in_parts
from tests.reference.oracle import rows_of
from tracekit.analysis.whole import analyze
from tracekit.protocols import Simulation, protocols

FAULT = "mid-step-crash"
SURVIVORS = sorted(name for name, protocol in protocols().items() if "crash" in protocol.faults)
SEND = Send("b", Lacking({}))


def test_a_step_can_be_cut_anywhere_but_between_a_write_and_its_note():
    write = Persist({})
    step = [SEND, write, write, SetTimer("t", 1), Note({}), SEND, SEND, Done(), SEND]
    assert [performed for performed, _ in find_points(step)] == [1, 2, 5, 6, 7]


def test_a_frequent_step_does_not_crowd_out_a_rare_one():
    points = CrashPoints()
    random = Random(1)
    frequent = [points.choose([SEND, SEND], random) for _ in range(5000)]
    rare = [points.choose([Note({}, f"rare.{number}"), SEND], random) for number in range(100)]
    assert frequent.count(1) < 10 < rare.count(1)


def test_a_schedule_limits_the_crashes_to_a_process_and_a_period(tmp_path):
    file = tmp_path / "faults.toml"
    file.write_text(f"[[fault]]\nfault = '{FAULT}'\nprocess = 'n2'\nat = '20ms'\nfor = '100ms'")
    trace = protocols()["pbft"].simulate(Simulation(4, faults=(str(file),), operations=40), None)
    crashes = [row for row in rows_of(trace) if row["kind"] == "crash"]
    assert {row["process"] for row in crashes} == {"n2"}
    assert all(20 <= row["true_time_ns"] / MILLISECOND <= 120 for row in crashes)


def simulate(name, seed):
    protocol = protocols()[name]
    faults = faults_with(FAULT, protocol, seed)
    network = protocol.networks[0]
    simulation = Simulation(protocol.default_nodes, seed, network, faults=faults, operations=60)
    return protocol.simulate(simulation, None)


@pytest.mark.sweep(quick=2, slow=14)
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("name", SURVIVORS)
def test_a_protocol_that_tolerates_crashes_tolerates_them_within_steps(name, seed):
    trace = simulate(name, seed)
    result = analyze(trace)
    assert result.exit_code == 0, [(c.check, c.reasons, c.violations[:1]) for c in result.required]
    assert not result.broken_assumptions

    stops = [row for row in rows_of(trace) if row["kind"] in ("crash", "restart")]
    assert stops
    for process in trace.processes:
        kinds = [row["kind"] for row in stops if row["process"] == process]
        assert kinds == ["crash", "restart"] * (len(kinds) // 2), process


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("seed", [0, 2])
def test_pbft_counts_unsent_votes_in_parts_too(seed):
    result = in_parts(simulate("pbft", seed), 500)
    assert [c.verdict for c in result.required if c.check.endswith("-certificate")] == ["holds"] * 2


def test_a_founder_of_the_hash_table_that_crashes_as_it_starts_joins_anew():
    plan = plan_of(designs()["dht"], Simulation(3))
    start = plan.make_node(0, Random(0)).on_start(Stable())
    performed, _ = next(find_points(start))
    stable = Stable()
    for effect in start[:performed]:
        if isinstance(effect, Persist):
            stable.write(*effect)
    again = plan.make_node(0, Random(0))
    again.on_start(stable)
    assert not again.nodes

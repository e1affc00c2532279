"""The transactional store keeps its claims, and each mutant shows the anomaly that its page
names.
"""

import json
import re
from pathlib import Path

import pytest

from reference_impls.protocols.txn_store.disk import Disk
from reference_impls.protocols.txn_store.messages import (
    Answer,
    Certify,
    Finish,
    Prepare,
    Read,
    Refusal,
    Span,
)
from reference_impls.protocols.txn_store.node import CONTROLS
from reference_impls.protocols.txn_store.oracle import Certifier
from reference_impls.protocols.txn_store.protocol import DESIGN
from reference_impls.protocols.txn_store.shard import LockingShard
from reference_impls.runtime.cluster import Cluster
from reference_impls.runtime.process import Stable
from reference_impls.runtime.reference import declared, plan_of, simulate
from tests.reference.blame import assert_blamed
from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.protocols import Simulation
from tracekit.results import Verdict
from tracekit.trace.schema import Kind

PAGE = (Path(__file__).parents[2] / "docs/learn/simulating.md").read_text()
X = Span(0, 0)
Y = Span(1, 1)


@pytest.mark.slow
@pytest.mark.parametrize("control", CONTROLS)
@pytest.mark.parametrize(
    "faults", [("crash", "partition"), ("loss", "duplication", "reordering")], ids=",".join
)
def test_under_faults_claims_hold_commits_last_and_no_lock_is_left(
    control: str, faults: tuple[str, ...]
) -> None:
    plan = plan_of(
        DESIGN, Simulation(3, 2, faults=faults, operations=100, settings={"control": control})
    )
    cluster = Cluster(plan)
    trace = cluster.run().trace(declared(plan))
    assert (
        analyze(
            trace, expect="strong-snapshot" if control == "si" else "strict-serializable"
        ).exit_code
        == 0
    )
    assert set(faults) <= set(cluster.nemesis.happened) and trace.is_kind(Kind.OK).sum() > 30
    disks = [Disk(cluster.simulator.hosts[node].stable, []) for node in plan.nodes]
    assert not any(disk.table("locks") or disk.table("unfinished") for disk in disks)
    stored = {
        (key, value)
        for disk in disks
        for key, old in disk.table("versions").items()
        for _, value in old
    }
    commits = [one for disk in disks for one in disk.table("decisions").values() if one.commit]
    assert stored == {
        (key, value)
        for one in commits
        for f, key, value in json.loads(one.response.value)
        if f == "w"
    }


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", DESIGN.bugs)
def test_a_mutant_shows_its_anomaly_and_keeps_a_weaker_level(name: str) -> None:
    (row,) = re.findall(rf"^\| `{name}` (.*)", PAGE, re.MULTILINE)
    control, broken, anomaly, kept = re.findall("`(.*?)`", row)
    bug = DESIGN.bugs[name]
    assert (bug.settings["control"], bug.mutant.caught_by) == (control, f"isolation.{broken}")
    trace = simulate(
        DESIGN,
        Simulation(3, read_trace(f"txn-store-{name}").run.seed or 0, mutant=name, operations=16),
    )
    found = {
        c.check: c for c in analyze(trace, check=[bug.mutant.caught_by, f"isolation.{kept}"]).checks
    }
    assert anomaly in {violation.anomaly for violation in found[bug.mutant.caught_by].violations}
    assert found[f"isolation.{kept}"].verdict is Verdict.HOLDS
    assert_blamed(trace, name)


def test_the_older_waits_the_younger_dies_and_a_late_copy_takes_no_lock() -> None:
    shard = LockingShard(Disk(Stable(), []))
    scan = Read("reader", 2, Span(0, 9))
    older = Prepare("older", 1, ((5, 1),))
    younger = Prepare("younger", 3, ((5, 2),))
    assert [shard.serve(call) for call in (scan, older, younger)] == [
        Answer(scan, ()),
        None,
        Refusal(younger),
    ]
    shard.serve(Finish("reader", 4))
    assert [shard.serve(call) for call in (scan, older)] == [Refusal(scan), Answer(older)]


def test_a_reader_may_not_commit_behind_a_pivot() -> None:
    """The read-only anomaly of Fekete, O'Neil & O'Neil 2004."""
    oracle = Certifier(Disk(Stable(), []))
    deposit = Certify("deposit", 0, (Y,), ((1, 20),))
    withdrawal = Certify("withdrawal", 0, (X, Y), ((0, -11),))
    report = Certify("report", 1, (X, Y), ())
    answers = [oracle.serve(call) for call in (deposit, withdrawal, report, deposit)]
    assert answers == [
        Answer(deposit, 1),
        Answer(withdrawal, 2),
        Refusal(report),
        Answer(deposit, 1),
    ]


@pytest.mark.slow
def test_snapshot_isolation_keeps_its_promise_and_is_not_serializable() -> None:
    trace = simulate(
        DESIGN, Simulation(3, 1, faults=(), operations=100, settings={"control": "si"})
    )
    assert [analyze(trace, expect=level).exit_code for level in (None, "serializable")] == [0, 1]
    assert analyze("txn-store-phantom", expect="serializable").exit_code == 1

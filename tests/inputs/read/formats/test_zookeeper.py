"""The files of a real ensemble (ZooKeeper 3.8, two leaders killed): as they are, with bugs planted,
and damaged.
"""

import gzip
import shutil
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.inputs.read.formats.zookeeper_files import ENSEMBLE, FIRST, TXNLOG, transactions, txnlog
from tests.inputs.read.fuzz import damaged, survives
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.assemble.grouping import group_into_runs
from tracekit.inputs.read.formats.zookeeper import server_log as zookeeper_log
from tracekit.inputs.read.formats.zookeeper import txnlog as zookeeper_txnlog
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import kernels
from tracekit.trace.join import join

LOG = gzip.decompress((ENSEMBLE / "zk3.log.gz").read_bytes())
LEADS = (
    "Have quorum of supporters, sids: [ 1,2 ]; starting up and setting last processed zxid: "
    "0x1a00000000"
)


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    return shutil.copytree(ENSEMBLE, tmp_path / "ensemble")


def outcome(folder: Path) -> tuple[int, set[str]]:
    (files,) = group_into_runs([read_trace(path) for path in sorted(folder.iterdir())])
    result = analyze(join(files))
    return result.exit_code, {
        violation.anomaly for check in result.checks for violation in check.violations
    }


@pytest.mark.slow
def test_the_ensemble_holds_despite_an_abandoned_proposal() -> None:
    result = analyze(join([read_trace(path) for path in sorted(ENSEMBLE.iterdir())]))
    assert {c.check: sum(c.examined.values()) for c in result.required if c} == {
        "zab.one-leader": 3,
        "zab.same-transaction": 39,
        "zab.log-order": 110,
        "zab.same-history": 38,
    }


def test_transactions_are_what_the_client_did() -> None:
    trace = read_trace(ENSEMBLE / FIRST)
    rows = [trace.fields(row) for row in range(len(trace))]
    assert trace.processes == ("zk1-data",)
    assert [row["zab.zxid"] for row in rows] == list(range(0x100000001, 0x100000008))
    assert [(row["zab.operation"], row.get("zab.path")) for row in rows] == [
        ("createSession", None),
        ("create", "/a"),
        *[("setData", "/a")] * 3,
        ("multi", None),
        ("error", None),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "anomalies"),
    [
        (
            lambda log: [body.replace(b"/a", b"/z") for body in log],
            {"same-zxid-different-transaction"},
        ),
        (lambda log: log[:3] + log[4:], {"histories-diverge"}),
        (lambda log: log[:-1], {"histories-diverge"}),
        (lambda log: [log[1], log[0], *log[2:]], {"zxid-out-of-order", "histories-diverge"}),
        (lambda log: log + log[-2:], set()),
        (lambda log: [body[:-12] for body in log[:-1]] + log[-1:], set()),
    ],
    ids=[
        "changed",
        "skipped",
        "lost at a new epoch",
        "swapped",
        "sent again",
        "without digests of the tree",
    ],
)
def test_bugs_planted_in_a_transaction_log_are_found(
    copy: Path, change: Callable[[list[bytes]], list[bytes]], anomalies: set[str]
) -> None:
    (copy / FIRST).write_bytes(txnlog(change(transactions(TXNLOG))))
    assert outcome(copy) == (int(bool(anomalies)), anomalies)


@pytest.mark.slow
def test_a_second_leader(copy: Path) -> None:
    (copy / "zk3.log.gz").write_bytes(LOG.replace(b"zxid: 0x300000000", b"zxid: 0x200000000"))
    assert outcome(copy) == (1, {"two-leaders-in-epoch"})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("removed", "exit_code"),
    [("zk3/*/*.2*", 0), ("*/*/log.1*", 0), ("zk3/*/snapshot.*", 3), ("zk3/*/snapshot.2*", 1)],
    ids=[
        "uncommitted tail",
        "purged logs",
        "snapshots elsewhere",
        "the leader's snapshot was never stored",
    ],
)
def test_missing_files_give_the_expected_exit_code(
    copy: Path, removed: str, exit_code: int
) -> None:
    for path in list(copy.glob(removed)):
        path.unlink()
    assert outcome(copy)[0] == exit_code


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "exit_code"),
    [
        (TXNLOG + TXNLOG[16:50] + bytes(99), 0),
        (TXNLOG.replace(b"/a", b"/z", 1), 3),
        (TXNLOG[:200] + TXNLOG[203:], 3),
    ],
    ids=["torn", "wrong checksum", "bytes missing"],
)
def test_damage_is_not_a_violation(copy: Path, data: bytes, exit_code: int) -> None:
    (copy / FIRST).write_bytes(data)
    assert read_trace(copy / "zk1").set_aside.count == 1
    assert outcome(copy) == (exit_code, set())


@pytest.mark.slow
def test_logs_in_a_folder_of_their_own(copy: Path) -> None:
    shutil.rmtree(copy / "zk3")
    shutil.copytree(ENSEMBLE / "zk3", copy / "zk3/data", ignore=shutil.ignore_patterns("log.*"))
    shutil.copytree(
        ENSEMBLE / "zk3", copy / "zk3/datalog", ignore=shutil.ignore_patterns("snapshot.*", "myid")
    )
    (copy / "zk3/datalog/version-2/log.400000001").touch()
    assert read_trace(copy / "zk3").processes == ("zk3-data",)
    assert outcome(copy) == (0, set())


def test_files_of_one_server_are_put_in_order() -> None:
    assert analyze(
        join([read_trace(path) for path in sorted(ENSEMBLE.glob("zk2/*/log.*"), reverse=True)])
    )
    with pytest.raises(TracekitError, match="same period"):
        join([read_trace(ENSEMBLE / "zk1"), read_trace(ENSEMBLE / FIRST)])


@pytest.mark.parametrize(
    "layout",
    [
        (
            "2026-01-05 10:00:00,123 [myid:7] - INFO  "
            "[QuorumPeer[myid=7](plain=[0:0:0:0:0:0:0:0]:2181):Leader@9] - {}\r"
        ),
        "[2026-01-05 10:00:00,123] INFO {} (org.apache.zookeeper.server.quorum.Leader)",
        "[main] INFO org.apache.zookeeper.server.quorum.Leader - {}",
    ],
)
def test_layouts_and_a_path_that_imitates_a_message(tmp_path: Path, layout: str) -> None:
    messages = [
        "New election. My id =  7, proposed zxid=0x0",
        LEADS,
        f"Invalid path /INFO [x] - {LEADS}",
    ]
    (tmp_path / "log").write_text("\n".join(map(layout.format, messages)))
    trace = read_trace(tmp_path / "log")
    assert (len(trace), trace.event(1), trace.fields(1)["zab.epoch"]) == (2, "zk7:1", 26)


def test_the_kernel_compiled_and_interpreted() -> None:
    found = np.full((2, 2, 9), 16)
    for work, out in zip((0, 10**9), found, strict=True):
        kernel = kernels("binary.zookeeper", work)
        assert kernel.records(np.frombuffer(TXNLOG, np.uint8), *out) == len(transactions(TXNLOG))
    assert (found[0] == found[1]).all() and found.min() >= 0


@examples(100)
@given(damaged(TXNLOG) | st.lists(damaged(*transactions(TXNLOG)), max_size=3).map(txnlog))
def test_fuzzed_transactions(tmp_path_factory: pytest.TempPathFactory, data: bytes) -> None:
    for trace in survives(zookeeper_txnlog.FORMAT, tmp_path_factory.getbasetemp(), data):
        analyze(trace)


@pytest.mark.slow
@examples(60)
@given(
    damaged(
        b"\n".join(line for line in LOG.splitlines() if b"0x" in line and b"QuorumPeer[" in line)
    )
)
def test_fuzzed_server_log(tmp_path_factory: pytest.TempPathFactory, data: bytes) -> None:
    for trace in survives(zookeeper_log.FORMAT, tmp_path_factory.getbasetemp(), data):
        analyze(trace)

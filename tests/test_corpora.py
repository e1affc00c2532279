"""Recorded executions that nobody here wrote: every verdict and fact that the corpora's manifest
states.
"""

import re
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import tracekit
from tests.support.corpora import WANTED, corpus, manifest, verdict_of
from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.execution import Execution, Options
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.inputs.whole.one_file import read_traces
from tracekit.results import Verdict
from tracekit.trace.columns import ListColumn
from tracekit.trace.join import join
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[1]
MODELS = {
    "cas-register (initial value absent, read as nil)": "cas-register",
    "cas-register (a read of nil constrains nothing)": "cas-register:nil=any",
    'kv with append (initial value "")': "kv",
    "queue": "queue",
    "stack": "stack",
    "priorityqueue": "priority-queue:order=max",
}
MAPPINGS = {
    "raft/etcd-raft-": "tracekit/inputs/read/mappings/library/etcd-raft.toml",
    "pysyncobj/": "tracekit/inputs/read/mappings/library/pysyncobj.toml",
    "lock/": "tracekit/inputs/read/mappings/library/lock-server.toml",
}
ENTRIES = manifest()


def read(entry: dict[str, Any]) -> list[Trace]:
    path = corpus(entry["path"])
    mapping = next((m for prefix, m in MAPPINGS.items() if entry["path"].startswith(prefix)), None)
    return read_mapped(path, ROOT / mapping) if mapping else read_traces(path)


def judge(entry: dict[str, Any], trace: Trace, *checks: str) -> Result:
    return analyze(
        Execution(trace, Options(model=MODELS.get(entry.get("model", "")))), check=checks
    )


def test_the_recordings_are_here() -> None:
    corpus("MANIFEST.toml")
    assert len(ENTRIES) > 100


def ids(entry: dict[str, Any]) -> str:
    return str(entry["path"])


@pytest.mark.parametrize("entry", ENTRIES, ids=ids)
def test_every_file_is_read(entry: dict[str, Any]) -> None:
    traces = read(entry)
    assert traces
    assert all(len(trace) > 0 for trace in traces)


@pytest.mark.parametrize("entry", [e for e in ENTRIES if "events" in e], ids=ids)
def test_stated_facts(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    assert (len(trace), len(trace.processes)) == (entry["events"], entry["processes"])
    if "message_edges" in entry:
        assert len(Execution(trace).happens_before.edges().sources) == entry["message_edges"]


CONSISTENCY = [e for e in ENTRIES if e.get("model") in MODELS]


@pytest.mark.parametrize("entry", CONSISTENCY, ids=ids)
def test_linearizability(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    assert str(judge(entry, trace, "consistency.linearizable").verdict) == verdict_of(entry)


@pytest.mark.parametrize("entry", [e for e in ENTRIES if e.get("check") == "clock.vector"], ids=ids)
def test_clocks(entry: dict[str, Any]) -> None:
    for trace in read(entry):
        assert str(judge(entry, trace, "clock.vector").verdict) == entry["expected"]


@pytest.mark.parametrize(
    "entry", [e for e in ENTRIES if e["path"].startswith("isolation/")], ids=ids
)
def test_the_folder_is_the_strongest_weak_level_that_holds(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    levels = ["none", "read-committed", "read-atomic", "causal"]
    strongest = levels.index(entry["expected"].rpartition(" ")[2])
    found = [str(judge(entry, trace, f"isolation.{level}").verdict) for level in levels[1:]]
    assert found == ["holds"] * strongest + ["violated"] * (3 - strongest)


@pytest.mark.parametrize(
    "entry", [e for e in ENTRIES if e["path"].split("/")[1] in ("elle", "workloads")], ids=ids
)
def test_the_workloads_of_elle_and_jepsen(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    (found,) = analyze(trace, options=Options(model=entry["model"].replace("_", "-"))).required
    assert str(found.verdict) == verdict_of(entry)
    assert entry["check"] in (found.check, "the workload named by the model")


def verdicts(result: Result) -> dict[str, Verdict]:
    return {c.check: c.verdict for c in result.checks}


def violated(result: Result) -> set[str]:
    return {check for check, verdict in verdicts(result).items() if verdict is Verdict.VIOLATED}


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("ok", set()),
        ("fig8", {"raft.commit-current-term"}),
        ("losevote", {"raft.one-vote-per-term"}),
    ],
)
def test_the_etcd_raft_library(name: str, expected: set[str]) -> None:
    entry = {"path": f"raft/etcd-raft-{name}.jsonl.gz"}
    (trace,) = read(entry)
    result = judge(entry, trace, "raft.*")
    assert violated(result) == expected
    assert all(
        v in (Verdict.HOLDS, Verdict.VIOLATED)
        for c, v in verdicts(result).items()
        if c.startswith("raft.")
    )


def test_the_trace_of_the_etcd_raft_library_raises_no_false_alarm() -> None:
    entry = {"path": "raft/etcd_example.ndjson"}
    (trace,) = read(entry)
    result = judge(entry, trace, "raft.*")
    assert not violated(result)
    unknown = {c.check: c.reasons for c in result.required if c.verdict is Verdict.UNKNOWN}
    assert set(unknown) == {"raft.log-matching", "raft.state-machine-safety"}
    assert all("not recorded" in reasons[0] for reasons in unknown.values())


@pytest.mark.parametrize(
    "entry", [e for e in ENTRIES if e.get("check") == "lock.mutual-exclusion"], ids=ids
)
def test_locks(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    result = judge(entry, trace, "lock.*")
    expected = entry["expected"].partition(" ")[0]
    assert str(verdicts(result)["lock.mutual-exclusion"]) == expected
    # Of the three errors put into the log, one grants a held lock and one frees it for somebody
    # else; the third only refuses a lock that is free.
    told = {c.check: c.violations[0].events[-1].source for c in result.required if c.violations}
    name = entry["path"].rpartition("/")[2]
    wrong = {"lock.mutual-exclusion": f"{name}:1876", "lock.owner-release": f"{name}:16954"}
    assert told == (wrong if expected == "violated" else {})


@pytest.mark.parametrize(("version", "regressions"), [("0.3.10", 8), ("0.3.17", 0)])
def test_pysyncobj(version: str, regressions: int) -> None:
    entry = {"path": f"pysyncobj/pysyncobj-{version}.jsonl"}
    (trace,) = read(entry)
    result = judge(entry, trace, "raft.commit-index-monotonic")
    (found,) = result.required
    assert found.violations_total == regressions
    assert violated(result) == ({"raft.commit-index-monotonic"} if regressions else set())


@pytest.mark.parametrize(
    "entry", [e for e in ENTRIES if e["path"].startswith("etcd-run/n")], ids=ids
)
def test_each_file_of_a_real_etcd_server(entry: dict[str, Any]) -> None:
    (trace,) = read(entry)
    result = judge(entry, trace, *entry["check"].split(", "))
    assert result.verdict is (Verdict.HOLDS if entry["expected"] == "holds" else Verdict.UNKNOWN)


def test_a_real_etcd_cluster_as_one_execution() -> None:
    files = ("n1.log", "n2.log", "n3.log", "n1", "n2", "n3", "history.jsonl")
    result = analyze(
        join([trace for name in files for trace in read({"path": f"etcd-run/{name}"})])
    )
    assert result.exit_code == 0 and not violated(result) and not result.trace.set_aside
    found = {c.check: c for c in result.checks}
    for check in (
        "raft.election-safety",
        "raft.log-matching",
        "raft.state-machine-safety",
        "consistency.linearizable",
    ):
        assert found[check].required and found[check].verdict is Verdict.HOLDS
    assert "548" in found["consistency.linearizable"].remark
    assert "revision order" in found["consistency.linearizable"].method
    assert [(f["from"], f["to"]) for f in found["timing.failover"].facts["failovers"]] == [
        ("n1", "n2"),
        ("n2", "n1"),
    ]


def test_the_clients_of_a_real_etcd() -> None:
    entry = {"path": "etcd-run/history.jsonl"}
    (trace,) = read(entry)
    execution = Execution(trace)
    result = analyze(execution, check=["consistency.linearizable"])
    (found,) = result.required
    assert not found.violations_total
    told = " ".join([*found.reasons, *found.rests_on, str(dict(found.facts)), found.remark])
    assert "548" in told, "completions without an invocation are reported, not hidden"


def counts(trace: Trace) -> dict[str, int]:
    """What the second manifest counts, under its own words."""
    starts = int(trace.named("span.start").sum())
    txn = trace.columns.get("txn")
    records = sum(account.total for account in trace.accounts)
    watches = int(trace.named("watch.create").sum())
    return {
        "lines": records, "maps": records, "events": len(trace), "spans": starts, "slices": starts,
        "requests": records - watches, "watches": watches, "watch events": int(trace.named("watch.event").sum()),
        "transactions": int(trace.is_kind(Kind.OK).sum() or trace.named("zab.log").sum()),
        "steps": int(np.diff(txn.bounds).sum()) if isinstance(txn, ListColumn) else 0,
    }  # fmt: skip


@pytest.mark.parametrize("entry", manifest(WANTED), ids=ids)
def test_files_of_real_programs_need_no_options(entry: dict[str, str]) -> None:
    path = corpus(entry["path"], WANTED)
    expected = entry["expected"]
    (trace,) = read_traces(path)
    assert {account.reader for account in trace.accounts} == {entry["format"]}
    assert not any(account.shapes for account in trace.accounts)
    for what, number in counts(trace).items():
        for stated in re.findall(rf"(?:^|[;,] )([\d,]+) {what}\b", expected):
            assert number == int(stated.replace(",", "")), what
    code = 1 if expected.startswith("violated") else 0
    assert tracekit.analyze(path).exit_code == (3 if entry["format"] == "perfetto" else code)
    if "check" in entry:
        globs = entry["check"].split(", ")
        result = tracekit.analyze(path, checks=globs)
        assert bool(violated(result)) == bool(code)
        assert all(
            any(fnmatchcase(check.check, glob) for check in result.required) for glob in globs
        )

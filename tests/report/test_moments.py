"""What the checks hand over for the families' own pictures."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.builder import TraceBuilder

SAMPLES = Path(__file__).parents[2] / "sample_traces"


def moment(sample: str, check: str) -> Mapping[str, Any]:
    result = analyze(Execution(read_trace(SAMPLES / f"{sample}.parquet")), check=check)
    found = result.checks[0].violations[0].moment
    assert found is not None
    return found


TABLES = {
    ("zab-histories-diverge", "zab.same-history"): {
        "zk1": {"0x100000001": "logged", "0x100000002": "*logged", "0x200000001": "logged"},
        "zk2": {"0x100000001": "logged", "0x100000002": "*skipped", "0x200000001": "logged"},
    },
    ("zab-same-zxid-different-transaction", "zab.same-transaction"): {
        "zk1": {"0x100000001": "*digest 17"}, "zk2": {"0x100000001": "*digest 52"},
    },
    ("watch-event-missing", "watch.complete"): {
        "c1": {"4": "x", "6": "x", "7": "x"}, "c2": {"4": "x", "6": "*missed x", "7": "x"},
    },
    ("watch-event-out-of-order", "watch.ordered"): {
        "revision": {"no. 1": "4", "no. 2": "*7", "no. 3": "*6"}, "key": {"no. 1": "x", "no. 2": "x", "no. 3": "x"},
    },
    ("partition-acknowledged-record-lost", "partition.durability"): {
        "w appends": {"offset 1": "71", "offset 2": "*72", "offset 3": "73"},
        "c1 gets": {"offset 1": "*71", "offset 3": "*73"},
    },
    ("generals-one-of-three", "generals.validity"): {
        "n2": {"does": "*commands: attack"},
        "n3": {"n1, traitor says": "retreat", "n2 says": "attack", "does": "*obeys: retreat"},
    },
    ("commit-committed-despite-no", "atomic-commit.validity"): {
        "n1": {"vote": "yes", "decision": "*commit"}, "n2": {"vote": "*no"},
    },
    ("broadcast-delivered-in-another-order", "broadcast.total-order"): {
        "a": {"no. 1": "m1"}, "b": {"no. 1": "*m1", "no. 2": "*m2"}, "c": {"no. 1": "*m2", "no. 2": "*m1"},
    },
}  # fmt: skip


@pytest.mark.parametrize(("sample", "check"), TABLES)
def test_tables_say_who_did_what(sample: str, check: str) -> None:
    shown = moment(sample, check)
    assert {
        row: {column: "*" * cell["wrong"] + cell["text"] for column, cell in cells.items()}
        for row, cells in shown["rows"].items()
    } == TABLES[sample, check]


@pytest.mark.parametrize(
    ("sample", "check", "rows"),
    [
        ("vector-missing-merge", "clock.vector", [["2", "0"], ["2", "1"], ["*1", "1"]]),
        ("lamport-receive-not-after-send", "clock.lamport", [["2"], ["at least 3"], ["*2"]]),
        ("sessions-eventual-replicas-differ", "consistency.eventual", [["2", "*1", "2"]]),
    ],
)
def test_a_wrong_value_is_shown_with_the_right_one(
    sample: str, check: str, rows: list[list[str]]
) -> None:
    shown = moment(sample, check)["rows"].values()
    assert [
        ["*" * cell["wrong"] + cell["text"] for cell in cells.values()] for cells in shown
    ] == rows


def test_the_dark_parts_of_a_span_add_up_to_its_self_time() -> None:
    result = analyze(read_trace(SAMPLES / "spans-slow-checkout.parquet"))
    spans = result["request.time"].suspected[0].moment["spans"]
    assert (spans[0]["end"] - spans[0]["start"], spans[0]["own"]) == (316_000_000, 20_000_000)
    assert [sum(end - start for start, end in span["working"]) for span in spans] == [
        span["own"] for span in spans
    ]


def test_the_ring_shows_the_node_that_is_skipped() -> None:
    last = moment("dht-node-skipped", "dht.ring")["steps"][-1]
    ranks = {node["position"]: node["rank"] for node in last}
    nexts = {node["position"]: node["next"] for node in last}
    assert sorted(ranks, key=ranks.__getitem__) == ["10", "25", "40"]
    assert nexts == {"10": ranks["40"], "25": ranks["40"], "40": ranks["10"]}
    assert [node["position"] for node in last if node["wrong"]] == ["10"]


def test_the_ring_shows_who_holds_a_key_at_each_step() -> None:
    steps = moment("dht-acknowledged-key-lost", "dht.durability")["steps"]
    assert [[node["host"] for node in step if node["holds"]] for step in steps] == [
        ["n2"],
        ["n2"],
        [],
    ]


def test_the_stale_read_is_marked_and_not_a_right_one_after_it() -> None:
    builder = TraceBuilder()
    for op, (f, value) in enumerate([("write", "1"), ("write", "2"), ("read", "1"), ("read", "2")]):
        for kind in ("invoke", "ok"):
            builder.add(
                {
                    "process": f,
                    "kind": kind,
                    "op": op,
                    "f": f,
                    "value": value,
                    "index": len(builder),
                }
            )
    shown = (
        analyze(builder.build(), check="consistency.linearizable").checks[0].violations[0].moment
    )
    assert shown and [one["text"] for one in shown["operations"] if one["wrong"]] == ["read → 1"]


def test_a_lock_has_its_holders_without_a_clock() -> None:
    first, second = moment("lock-held-by-two", "lock.mutual-exclusion")["operations"]
    assert (first["client"], second["client"], second["wrong"]) == ("c1", "c2", True)
    assert first["start"] < second["start"] < first["end"]


def test_an_election_shows_who_voted_twice() -> None:
    rows = moment("raft-two-leaders", "raft.election-safety")["rows"]
    leaders = {name for name, cells in rows.items() if "becomes" in cells}
    assert len(leaders) == 2
    assert leaders in [set(cells["votes for"]["text"].split(" / ")) for cells in rows.values()]

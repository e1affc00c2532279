"""Jepsen's histories as people have them: pasted from a terminal, printed by Clojure, or in a
store.
"""

import gzip
from pathlib import Path
from typing import Any

import pytest

from tests.inputs.read.formats.jepsen.histories import (
    ASSIGNED,
    HEADER,
    SENT,
    anomalies,
    judge,
    lines,
    maps,
    numbered,
    polls,
)
from tracekit import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.parse import edn
from tracekit.inputs.read.formats.jepsen import log
from tracekit.inputs.whole.one_file import read_trace, read_traces


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("prefix", "gap"), [
    ("", "\t"), ("    ", "  "), ("> ", " "), ("", "\u00a0 "),
    ("INFO [2025-01-02 03:04:05,678] jepsen worker 0 - jepsen.util ", "\t"),
    ("INFO [2025-01-02 03:04:05,678] jepsen worker 0 - jepsen.print ", "    "),
    ("2025-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ", "\t"),
])  # fmt: skip
@pytest.mark.parametrize(("read", "code"), [(2, 0), (1, 1)])
def test_keys_are_split_in_every_layout(
    prefix: str, gap: str, read: int, code: int, tmp_path: Path
) -> None:
    calls = f"0 write [7 1]; 0 cas [7 [1 2]]; 1 write [8 3]; 1 read [7 nil] > [7 {read}]"
    assert judge(tmp_path / "out", lines(calls, prefix, gap)).exit_code == code


def test_a_log_is_recognized_by_its_start_or_by_any_operation(tmp_path: Path) -> None:
    setup = "2025-01-02 03:04:05,678{GMT}\tINFO\t[jepsen node n1] jepsen.db: Setting up n1\n" * 600
    assert log.can_read(tmp_path, (HEADER + setup).encode())
    assert log.can_read(tmp_path, (setup + lines("0 read nil")).encode())
    assert not log.can_read(tmp_path, setup.encode())
    results = (
        "INFO [2025-01-02 03:04:09,000] main - jepsen.core Analyzing...\n {:results\n  {0\n"
        "   {:valid? true}}}\n"
    )
    assert (
        judge(
            tmp_path / "out", HEADER + setup * 2 + lines("0 write 1; 0 read nil > 1") + results
        ).exit_code
        == 0
    )
    with pytest.raises(TracekitError, match="has no operations"):
        judge(tmp_path / "out", HEADER + setup)


def test_each_test_in_a_terminal_is_a_run(tmp_path: Path) -> None:
    (tmp_path / "out").write_text((HEADER + lines("0 read nil; 0 write 1; 0 read nil > 1")) * 2)
    traces = read_traces(tmp_path / "out")
    assert [(trace.fields(0)["line"], analyze(trace).exit_code) for trace in traces] == [
        (2, 0),
        (9, 0),
    ]


@pytest.mark.slow
def test_final_reads_follow_the_recovery(tmp_path: Path) -> None:
    recovery = (
        "INFO [2025-01-02 03:04:05,678] jepsen worker 0 - jepsen.generator.interpreter Waiting for "
        "recovery...\n"
    )
    stale = lines("0 add 2; 1 read nil > 0") + recovery
    assert judge(tmp_path / "out", stale + lines("1 read nil > 2")).exit_code == 0
    assert judge(tmp_path / "out", stale + lines("1 read nil > 0")).exit_code == 1


@pytest.mark.parametrize(("first", "code"), [(0, 1), (5, 3)])
def test_independent_keys_start_empty_if_the_test_is_whole(
    first: int, code: int, tmp_path: Path
) -> None:
    calls = "; ".join(
        f"0 read [{first + k} nil] > [{first + k} {k}]; 0 write [{first + k} {1 - k}]"
        for k in (0, 1)
    )
    assert judge(tmp_path / "h.edn", maps(calls)).exit_code == code


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("printed", [
    '#object[java.net.Socket 0x1f2e "Socket[unconnected]"]', '#:db{:code 7, :_/why "x"}', '#"a\\d+\\""', "#'my.ns/f",
    '#error {\n :cause "no"\n :via\n [{:type java.io.IOException\n   :at [a.B$c_fn__1 <init> "B.java" -2]}]}',
    "#<Atom@1f2e: #{}>", "##NaN", "{:a 1, ...}",
])  # fmt: skip
def test_printed_clojure_objects_are_not_skipped(printed: str, tmp_path: Path) -> None:
    text = maps("0 write 1; 0 read nil > 1").replace(":type :ok,", f":error {printed}, :type :ok,")
    result = judge(tmp_path / "h.edn", text)
    assert (result.exit_code, result.trace.set_aside) == (0, 0)


def test_a_namespaced_map_qualifies_its_keys() -> None:
    assert edn.to_json(edn.parse("#:a{:b 1, :c/d 2, :_/e #'f}")) == '{"a/b":1,"c/d":2,"e":"#\'f"}'


def test_an_excerpt_may_begin_with_other_text(tmp_path: Path) -> None:
    assert (
        judge(tmp_path / "h", "...\n" + maps("0 write 1; 0 write 2; 1 read nil > 1")).exit_code == 1
    )


@pytest.mark.slow
def test_calls_without_a_process_are_paired_if_they_alternate(tmp_path: Path) -> None:
    text = maps("0 write 1; 0 write 2; 0 read nil > 1").replace(":process 0, ", "")
    assert judge(tmp_path / "h.edn", text).exit_code == 1
    assert judge(tmp_path / "h.edn", text, expect="sequential").exit_code == 3
    assert (
        judge(
            tmp_path / "h.edn", text.replace(":ok, :f :write, :value 2", ":info, :f :write")
        ).exit_code
        == 0
    )
    with pytest.raises(TracekitError, match="overlap"):
        judge(tmp_path / "h.edn", text.replace(":ok", ":invoke", 1))


SKEW = maps("0 txn [[:r 1 nil] [:w 2 1]]; 1 txn [[:r 2 nil] [:w 1 1]]")


@pytest.mark.slow
@pytest.mark.parametrize(("recorded", "required", "code"), [
    ("{:args []\n :workload :txn-rw-register\n :consistency-models (:read-committed)}", ["read-committed"], 0),
    ("{:name \"x\",\n :consistency-models\n [:snapshot-isolation :serializable]}", ["serializable", "snapshot"], 1),
    ("lein run test -w txn-rw-register --consistency-models read-uncommitted", ["read-uncommitted"], 0),
    ("{:expected-consistency-model :monotonic-atomic-view}", ["monotonic-atomic-view", "read-committed"], 3),
    ("{:consistency-models [:read-committed]\n :linearizable-keys? true}", ["read-committed"], 1),
    ("{:name \"x\"}", ["strict-serializable"], 1),
])  # fmt: skip
def test_a_store_says_which_level_it_asked_for(
    recorded: str, required: list[str], code: int, tmp_path: Path
) -> None:
    (tmp_path / "jepsen.log").write_text(f"{HEADER}{recorded}\n")
    result = judge(tmp_path / "history.edn", SKEW)
    assert sorted(check.check.removeprefix("isolation.") for check in result.required) == required
    assert result.exit_code == code
    assert ("change it with --expect" in " ".join(str(result).split())) == (
        required == ["strict-serializable"]
    )
    assert judge(tmp_path / "history.edn", SKEW, expect="serializable").exit_code == 1


@pytest.mark.parametrize(
    ("name", "model"), [("g-set", "set-full"), ("monotonic", None), ("other", None)]
)
def test_the_folder_names_a_workload_that_fits_the_calls(
    name: str, model: str | None, tmp_path: Path
) -> None:
    path = tmp_path / "store" / name / "20250102T030405.678Z" / "history.edn"
    result = judge(path, maps("0 add 1; 1 read nil > []; 1 read nil > [1]"))
    assert (read_trace(path).run.model, result.exit_code) == (model, 0 if model else 1)


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("calls", "expected"), [
    (f"{ASSIGNED}; {polls(1, '2', '', '3')}", ""),
    (f"{ASSIGNED}; {polls(1, '1', '3')}", "record-skipped"),
    (f"{ASSIGNED}; {polls(1, '12', '23')}", "record-repeated"),
    (f"{ASSIGNED}; {polls(1, '23', '1')}", "went-back"),
    (f'{ASSIGNED}; {polls(1, "23")}; 1 assign []; 1 assign ["k"]; {polls(1, "1")}', ""),
    (f'{ASSIGNED}; 1 subscribe ["k"]; {polls(1, "1", "3", "2")}', ""),
    (f"{SENT}; {polls(1, '13')}", "acknowledged-record-lost record-skipped record-never-read"),
    (f"{SENT}; {polls(1, '23')}", "record-never-read"),
    (f'{SENT}; 1 send [[:send "k" 9]] > [[:send "k" [2 9]]]', "two-records-at-one-offset"),
    (f'{SENT}; 0 send [[:send "k" 9]] > [[:send "k" [1 9]]]', "records-reordered"),
    (f'{SENT}; 1 txn [[:send "k" 3]] > [[:send "k" [7 3]]]', "record-stored-twice"),
])  # fmt: skip
def test_the_kafka_workload(calls: str, expected: str, tmp_path: Path) -> None:
    for text in (maps(calls), lines(calls)):
        result = judge(tmp_path / "h", text)
        assert (anomalies(result), result.exit_code) == (
            set(expected.split()),
            1 if expected else 0,
        )


def test_kafka_operations_that_did_not_succeed(tmp_path: Path) -> None:
    failed = maps(f"{SENT}; {polls(1, '123')}").replace(":ok", ":fail", 1)
    assert anomalies(judge(tmp_path / "h", failed)) == {"rejected-record-delivered"}
    timed_out = "{:process 3, :type :invoke, :f :poll, :value [[:poll]]}\n"
    assert judge(tmp_path / "h", timed_out + maps(f"{SENT}; {polls(1, '23')}")).exit_code == 3
    seeks = maps(f'{SENT}; 1 assign ["k"]; {polls(1, "23")}').replace(
        ":f :assign", ":seek-to-beginning? true :f :assign"
    )
    assert "record-skipped" in anomalies(judge(tmp_path / "h", timed_out + seeks))


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("text", "code"), [
    (numbered(maps("0 read [0 nil]; 0 read [1 nil] > [1 3]; 0 write [1 3]"), 0), 1),
    (numbered(maps("0 read [0 nil]; 0 read [1 nil] > [1 3]; 0 write [0 3]"), 0), 3),
    (numbered(maps("0 read [0 nil]; 0 read [1 nil] > [1 3]; 0 write [0 3]"), 500), 3),
    (lines("0 read [20 nil]; 0 read [21 nil] > [21 3]; 0 write [20 3]"), 3),
    (numbered(maps("0 write 1; 0 write 2; 1 read nil > 1"), 500), 1),
    (numbered(maps("0 write 1; 0 write 1; 0 write 2; 11 read nil > 1"), 500), 3),
    (lines("0 txn [[:append 5 4]]; 1 txn [[:r 5 nil]] > [[:r 5 [1 2 3 4]]]"), 3),
    (lines("0 txn [[:append 5 1]]; 1 txn [[:r 5 nil]] > [[:r 5 [1 2 3 4]]]"), 1),
    (numbered(maps("0 read nil > [1]; 0 add 2; 0 read nil > [1 2]; 0 read nil"), 500).rpartition("{")[0], 3),
])  # fmt: skip
def test_an_excerpt_is_not_blamed_for_what_came_before(
    text: str, code: int, tmp_path: Path
) -> None:
    assert judge(tmp_path / "paste", text).exit_code == code


@pytest.mark.parametrize(("echoed", "code"), [("a", 0), ("b", 1)])
def test_the_echo_workload(echoed: str, code: int, tmp_path: Path) -> None:
    assert (
        judge(
            tmp_path / "h", lines(f'0 echo "a" > {{:type "echo_ok", :echo "{echoed}"}}')
        ).exit_code
        == code
    )


def test_a_store_whose_files_are_compressed_is_one_run(tmp_path: Path) -> None:
    files = {
        "history.edn": SKEW,
        "jepsen.log": f"{HEADER}{{:consistency-models [:read-committed]}}",
        "results.edn": "{}",
    }
    for name, text in files.items():
        (tmp_path / f"{name}.gz").write_bytes(gzip.compress(text.encode()))
    assert analyze(tmp_path).exit_code == 0


@pytest.mark.parametrize(
    ("workload", "first", "code"), [("lin-kv", 0, 1), ("lin-kv", 500, 3), ("register", 0, 3)]
)
def test_only_lin_kv_is_known_to_start_empty(
    workload: str, first: int, code: int, tmp_path: Path
) -> None:
    folder = tmp_path / workload / "20260105T091500.120Z"
    folder.mkdir(parents=True)
    text = numbered(maps("0 read [0 nil] > [0 2]; 1 write [0 2]"), first)
    assert judge(folder / "history.edn", text).exit_code == code


@pytest.mark.parametrize("written", [maps, lines])
def test_read_init_is_a_read(written: Any, tmp_path: Path) -> None:
    assert judge(tmp_path / "h", written("0 read-init nil > 0; 0 write 1")).exit_code == 0
    assert judge(tmp_path / "h", written("0 write 1; 0 read-init nil > 0")).exit_code == 1

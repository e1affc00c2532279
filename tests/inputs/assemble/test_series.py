"""Content decides which files are one log, whatever their names."""

import json
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.support import CALLS, ROLES, run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

Row = dict[str, Any]
SECOND = 10**9
START = 1_772_700_000
SCHEMES = {
    "logrotate": "app.log.1 app.log",
    "dateext": "app.log-20260305 app.log",
    "hourly": "app.log-2026030508 app.log",
    "olddir": "old/app.log.1 app.log",
    "archive": "archive/app.log.1 live/app.log",
    "kubelet": "pod/0.log pod/1.log",
    "kubelet-rotated": "0.log.20260305-084000 0.log",
    "log4j": "app-1.log app.log",
    "counted": "app-9.log app-10.log",
    "serilog": "app.log app_001.log",
    "epoch": "app.log.1772700000 app.log.1772700004",
    "lumberjack": "app-2026-03-05T08-40-04.000.log app.log",
    "glog": "app.INFO.20260305-084000.71 app.INFO.20260305-084004.71",
    "svlogd": "@4000000069a9416a.s current",
    "spark": "part-00001-c000.json part-00000-c000.json",
    "split": "xaa xab",
    "backup": "app.log.bak app.log",
    "folders": "08/app.log 09/app.log",
    "arbitrary": "yesterday.txt after.txt",
}
MAPPING = """[event]
process = "client"
kind = "type"
f = "op"
key = "key"
value = "value"
time_ns = { column = "time", unit = "iso" }
"""
STALE = "ann write x 1, ann write x 2, bob read x 2, bob read x 1, ann read x 1"
CORRECT = STALE.replace("read x 1", "read x 2")


def history(calls: str, start: int = START) -> list[Row]:
    """One call after another, with an event each second."""
    rows: list[Row] = []
    for client, f, key, value in map(str.split, calls.split(",")):
        for kind in ("invoke", "ok"):
            known = None if value == "nil" or (kind, f) == ("invoke", "read") else int(value)
            time = (start + len(rows)) * SECOND
            rows.append(
                {
                    "process": client,
                    "kind": kind,
                    "f": f,
                    "key": key,
                    "value": known,
                    "time_ns": time,
                }
            )
    return rows


def jsonl(rows: Sequence[Row]) -> str:
    return "".join(f"{json.dumps(row)}\n" for row in rows)


def csv(rows: Sequence[Row], columns: Sequence[str]) -> str:
    cells = [["" if row[name] is None else str(row[name]) for name in columns] for row in rows]
    return "".join(",".join(line) + "\n" for line in [columns, *cells])


def in_own_words(row: Row) -> Row:
    time = datetime.fromtimestamp(row["time_ns"] // SECOND, UTC).isoformat()
    return {
        "time": time, "client": row["process"], "type": row["kind"], "op": row["f"], "key": row["key"],
        "value": row["value"],
    }  # fmt: skip


def analyze_halves(
    names: str, reader: str, calls: str, cut: int, option: str = ""
) -> tuple[int, str]:
    rows = history(calls) if reader == "native" else list(map(in_own_words, history(calls)))
    older, newer = names.split()
    save({older: jsonl(rows[:cut]), newer: jsonl(rows[cut:]), "m.toml": MAPPING})
    return run(f"analyze {newer} {older} {option} {'--from m.toml' if reader == 'mapped' else ''}")


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("scheme", SCHEMES)
@pytest.mark.parametrize("reader", ["native", "mapped", "drafted"])
def test_a_stale_read_never_becomes_the_initial_value(scheme: str, reader: str) -> None:
    code, output = analyze_halves(SCHEMES[scheme], reader, STALE, 6)
    assert code == 1 or (code == 3 and "read 1 from x" in output and "--join" in output), output
    code, output = analyze_halves(SCHEMES[scheme], reader, CORRECT, 6)
    assert code == 0 and "5 operations" in output, output


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("scheme", ["kubelet", "olddir", "folders"])
@pytest.mark.parametrize("reader", ["native", "mapped", "drafted"])
@pytest.mark.parametrize(("cut", "option"), [(5, ""), (6, "--join")])
def test_a_split_call_or_an_option_decides_that_files_are_joined(
    scheme: str, reader: str, cut: int, option: str
) -> None:
    assert analyze_halves(SCHEMES[scheme], reader, STALE, cut, option)[0] == 1
    assert analyze_halves(SCHEMES[scheme], reader, CORRECT, cut, option)[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize("counter", ["seq", "index"])
def test_a_counter_that_goes_on_makes_one_log(counter: str) -> None:
    rows = [row | {counter: k} for k, row in enumerate(history("ann write x 1, ann read x nil"))]
    save({"b.jsonl": jsonl(rows[:2]), "a.jsonl": jsonl(rows[2:])})
    assert run("analyze .")[0] == 1


@pytest.mark.slow
def test_the_stale_value_may_come_from_any_earlier_file() -> None:
    rows = history("ann write x 1, ann write x 2, ann write y 5, ann read y 5, ann read x 1")
    save({"a.jsonl": jsonl(rows[:4]), "b.jsonl": jsonl(rows[4:8]), "c.jsonl": jsonl(rows[8:])})
    assert run("analyze .")[0] == 3
    assert run("analyze . --model kv:initial=any")[0] == 3
    assert run("analyze . --join")[0] == 1


@pytest.mark.slow
def test_a_rotated_log_goes_on_after_a_restart() -> None:
    rows = history(STALE)
    save(
        {
            "0.log.20260305-084000": jsonl(rows[:2]),
            "0.log": jsonl(rows[2:5]),
            "1.log": jsonl(rows[5:]),
        }
    )
    code, output = run("analyze .")
    assert code == 1 and "(3 files)" in output


@pytest.mark.slow
@pytest.mark.parametrize(("bobs_cut", "stale_code"), [(6, 3), (10, 1)])
def test_each_client_has_its_own_series(bobs_cut: int, stale_code: int) -> None:
    for value, expected in ((1, stale_code), (2, 0)):
        rows = history(
            f"ann write x 1, bob read x 1, ann write x 2, ann read x {value}, bob read x {value}"
        )
        for client, cut in (("ann", 6), ("bob", bobs_cut)):
            for number, half in enumerate(filter(None, (rows[:cut], rows[cut:]))):
                save(
                    {
                        f"{client}-{number}.jsonl": jsonl(
                            [row for row in half if row["process"] == client]
                        )
                    }
                )
        assert run("analyze .")[0] == expected


def back_to_back(*tests: str) -> None:
    save(
        {f"test-{k}.jsonl": jsonl(history(calls, START + 20 * k)) for k, calls in enumerate(tests)}
    )


@pytest.mark.slow
def test_independent_tests_are_never_read_joined(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tracekit.inputs.find.rotation.Rotated.joined", None)
    back_to_back(*[f"bob read x nil, {CORRECT}"] * 20)
    assert "20 runs: 20 hold" in run("analyze .")[1]
    back_to_back(*[f"bob read x 0, {CORRECT}"] * 20)
    assert "20 runs: 20 hold" in run("analyze . --model kv:initial=0")[1]
    assert "20 runs: 20 hold" in run("analyze . --separate")[1]


FROM_ZERO = f"bob read x 0, {CORRECT}"
END_MARK = {"tracekit.complete": True}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("second", "summary"),
    [
        (FROM_ZERO, "3 hold"),
        (CORRECT, "3 hold"),
        (f"bob read x 0, {STALE}", "1 violated, 2 hold"),
        ("bob read x 1, ann write x 3, bob read x 3", "1 unknown, 2 hold"),
        (f"ann write x 0, {CORRECT}", "1 unknown, 2 hold"),
    ],
)
def test_finished_tests_share_an_initial_value_that_none_writes(second: str, summary: str) -> None:
    for number, calls in enumerate([FROM_ZERO, second, FROM_ZERO]):
        save({f"{'abc'[number]}.jsonl": jsonl([*history(calls, START + 20 * number), END_MARK])})
    assert f"3 runs: {summary}" in run("analyze .")[1]


@pytest.mark.slow
@pytest.mark.parametrize("reader", ["native", "mapped"])
def test_a_return_to_the_initial_value_does_not_pass_without_an_end_mark(reader: str) -> None:
    calls = f"{FROM_ZERO}, {FROM_ZERO}"
    assert analyze_halves(SCHEMES["arbitrary"], reader, calls, 12)[0] == 3
    assert analyze_halves(SCHEMES["arbitrary"], reader, calls, 12, "--complete")[0] == 0


@pytest.mark.slow
def test_a_failing_test_and_a_split_one_leave_the_others_alone() -> None:
    back_to_back(CORRECT, f"bob read x nil, {STALE}", f"bob read x nil, {CORRECT}", "bob read x 2")
    assert "3 runs: 1 violated, 2 hold" in run("analyze .")[1]


def test_a_violation_that_an_earlier_file_explains_is_unknown() -> None:
    back_to_back(CORRECT, "bob read y nil, bob read x 2, ann write x 2")
    code, output = run("analyze . --model kv:initial=nil")
    assert code == 3 and "If they are one run, it holds" in output


@pytest.mark.slow
def test_clients_may_have_new_names_after_a_restart() -> None:
    back_to_back(CORRECT, "cy read x 1, di read x 1", "cy read x 1, di read x 1")
    assert run("analyze .")[0] == 3


@pytest.mark.slow
def test_shuffled_parts_are_tried_joined() -> None:
    rows = history("ann write x 1, ann write x 2, ann read x 1, ann write y 1, ann read y 1")
    save(
        {
            "part-00000.json": jsonl(rows[:2] + rows[4:6]),
            "part-00001.json": jsonl(rows[2:4] + rows[6:]),
        }
    )
    assert run("analyze .")[0] == 3


def test_terms_that_go_on_are_tried_joined() -> None:
    leaders = [("n1", 1), ("n2", 2), ("n1", 2), ("n2", 3)]
    rows = [
        {
            "process": node,
            "kind": "internal",
            "raft.role": "leader",
            "raft.term": term,
            "time_ns": time,
        }
        for time, (node, term) in enumerate(leaders)
    ]
    save({"a.jsonl": jsonl(rows[:2]), "b.jsonl": jsonl(rows[2:])})
    code, output = run("analyze . --check raft.election-safety")
    assert code == 3 and "it is violated" in output


def test_files_without_times_are_not_joined() -> None:
    rows = [
        {name: value for name, value in row.items() if name != "time_ns"} for row in history(STALE)
    ]
    save({"0.log": jsonl(rows[:6]), "1.log": jsonl(rows[6:])})
    assert "2 runs: 2 hold" in run("analyze .")[1]
    code, output = run("analyze . --join")
    assert code == 2 and "TK208" in output and "without a time" in output


@pytest.mark.slow
@pytest.mark.parametrize("form", ["formats", "headers", "systems", "shuffled", "arrays", "returns"])
def test_join_orders_whatever_has_times(form: str) -> None:
    for calls, expected in ((STALE, 1), (CORRECT, 0)):
        rows = history(calls)
        columns = list(rows[0])
        heads = [
            {"tracekit.version": 1, "tracekit.run": {"system": system}}
            for system in ("shop", "bank")
        ]
        older, newer = {
            "formats": (jsonl(rows[:5]), csv(rows[5:], columns)),
            "headers": (csv(rows[:5], columns), csv(rows[5:], columns[::-1])),
            "systems": (jsonl([heads[0], *rows[:6]]), jsonl([heads[1], *rows[6:]])),
            "arrays": (json.dumps(rows[:6]), json.dumps(rows[6:])),
            "returns": (jsonl(rows[:6]), jsonl(rows[6:]).replace("\n", "\r")),
            "shuffled": (jsonl(rows[::3]), jsonl([row for k, row in enumerate(rows) if k % 3])),
        }[form]
        save({"b": older, "a": newer})
        assert run("analyze a b --join")[0] == expected


def test_join_keeps_the_calls_of_interleaved_files_apart() -> None:
    lines = [
        f"2026-03-05T10:00:0{k}Z ann {call}\n"
        for k, call in enumerate(["put 1", "put 2", "get 2", "get 1"])
    ]
    save({"a": "".join(lines[::2]), "b": "".join(lines[1::2]), "m.toml": CALLS})
    assert run("analyze a b --join --from m.toml")[0] == 1


def test_join_refuses_a_copy() -> None:
    save(dict.fromkeys("ab", jsonl(history(CORRECT))))
    assert "TK208" in run("analyze a b --join")[1]


# Names that files give to processes


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("files", "processes"), [
    ("10.0.0.1.txt 10.0.0.2.txt n3.east.log", "10.0.0.1 10.0.0.2 n3"),
    ("10.0.0.1.log.1 10.0.0.1.log 10.0.0.2.log", "10.0.0.1 10.0.0.2"),
    ("1700000000.25_left.log 1700000000.25_right.log", "1700000000.25_left 1700000000.25_right"),
    ("n1/logs/raft.log n2/logs/raft.log", "n1/raft n2/raft"),
])  # fmt: skip
def test_the_files_of_one_run_get_distinct_names(files: str, processes: str) -> None:
    save({**dict.fromkeys(files.split(), "became leader in term 1\n"), "m.toml": ROLES})
    result = tracekit.analyze(".", format="m.toml")
    assert result.exit_code == 1 and sorted(result.trace.processes) == processes.split()


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "names", ["n1.log.1772700000 n1.log", "n1.1772700000.log n1.log", "old/n1.log.1 n1.log"]
)
def test_rotated_files_keep_one_name(names: str) -> None:
    save({name: f"2026-03-05T10:00:0{k}Z ann put 1\n" for k, name in enumerate(names.split())})
    save({"m.toml": CALLS.replace('process = "client"', 'process = "@file"')})
    assert tracekit.analyze(names.split(), format="m.toml").trace.processes == ("n1",)


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["{}/n{}.log", "{}/n{}/raft.log", "{}/10.0.0.{}.log"])
def test_folders_with_the_same_processes_stay_separate_runs(layout: str) -> None:
    save({layout.format(test, k): f"became leader in term {k}\n" for test in "ab" for k in (1, 2)})
    save({"m.toml": ROLES})
    assert "2 runs: 2 hold" in run("analyze . --from m.toml")[1]


@pytest.mark.slow
def test_unnamed_servers_in_folders_are_different_servers() -> None:
    line = (
        "2027-02-11T05:00:1{}.000+0000 I REPL     [exec-1] election succeeded, "
        "assuming primary role in term 1\n"
    )
    save({f"n{k}/db.log": line.format(k) for k in (1, 2)})
    code, output = run("analyze .")
    assert code == 1 and "n1/db and n2/db both led term 1" in output


@pytest.mark.slow
def test_many_failing_tests_are_not_all_checked_again(monkeypatch: pytest.MonkeyPatch) -> None:
    tried: list[Sequence[str]] = []
    monkeypatch.setattr(
        "tracekit.analysis.batch.Batch._check_joined", lambda *given: tried.append(given[-1])
    )
    back_to_back(*[STALE] * 15)
    assert "15 runs: 15 violated" in run("analyze .")[1]
    assert list(map(len, tried)) == [2]


@pytest.mark.slow
def test_a_member_that_never_led_has_the_format_of_the_others() -> None:
    prefix = "2027-02-11T05:00:01.000+0000 I REPL     [exec-0]"
    lines = [f"election succeeded, assuming primary role in term {term}" for term in (1, 2)]
    for k, line in enumerate([*lines, "transition to SECONDARY from RECOVERING"]):
        save({f"n{k}.log": f"{prefix} This node is n{k}:27017 in the config\n{prefix} {line}\n"})
    code, output = run("analyze n0.log n1.log n2.log")
    assert code == 0 and "no line of this mongodb log names a leader" in output
    save({"calls.log": jsonl(list(map(in_own_words, history(STALE))))})
    assert run("analyze n0.log n1.log n2.log calls.log")[0] == 1


# Tables in parts


def save_table(names: str, calls: str) -> None:
    save({"table/README.txt": "A history.\n", "table/notes.md": "None.\n"})
    for half, name in enumerate(names.split()):
        pq.write_table(
            pa.Table.from_pylist(history(calls)[6 * half : 6 * half + 6]), f"table/{name}"
        )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "names",
    [
        "000000_0 000000_0_copy_1",
        "7_000000_000000.parquet 7_000001_000000.parquet",
        f"2_{'a' * 32}_000000_000000-0.parquet 2_{'a' * 32}_000001_000000-0.parquet",
    ],
)
def test_the_parts_of_hive_and_ray_are_one_table(names: str) -> None:
    save_table(names, STALE)
    assert run("analyze table")[0] == 1


@pytest.mark.slow
def test_an_unfinished_spark_table_does_not_pass() -> None:
    save_table("part-00000.parquet part-00001.parquet", CORRECT)
    Path("table/_temporary/0").mkdir(parents=True)
    for argument in ("table", "table/*.parquet"):
        code, output = run(f"analyze {argument}")
        assert code == 3 and "_SUCCESS" in output
    save({"table/_SUCCESS": ""})
    assert run("analyze table")[0] == 0

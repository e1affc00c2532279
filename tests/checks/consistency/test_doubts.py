"""Missing events and wrong clocks excuse what they can explain, and nothing else."""

import json
import random
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tracekit.results import CheckResult, Verdict

Row = dict[str, Any]
CLOSED = {"tracekit.complete": True}


def rows_of(calls: list[tuple[str, str, Any]], first_seq: int | None = 0) -> list[Row]:
    """The events of calls (client, f, value) that follow each other."""
    rows: list[Row] = []
    for client, f, value in calls:
        for kind in ("invoke", "ok"):
            shown = None if (f, kind) == ("read", "invoke") else value
            row = {
                "process": client,
                "kind": kind,
                "f": f,
                "key": "x",
                "value": shown,
                "time_ns": 10 * len(rows),
            }
            earlier = sum(other["process"] == client for other in rows)
            rows.append(row if first_seq is None else row | {"seq": first_seq + earlier})
    return rows


def judged(folder: Path, *logs: list[Any], **settings: Any) -> CheckResult:
    paths = [folder / f"{number}.jsonl" for number in range(len(logs))]
    for path, rows in zip(paths, logs, strict=True):
        path.write_text(
            "".join(f"{row if isinstance(row, str) else json.dumps(row)}\n" for row in rows)
        )
    return tracekit.analyze(paths, **settings)["consistency.linearizable"]


def of(client: str, rows: list[Row]) -> list[Row]:
    return [row for row in rows if row["process"] == client]


def run_with(last_read: int, values: int = 99) -> list[tuple[str, str, Any]]:
    """Two clients write and read eight values in turn. Then a third reads."""
    calls = [("ab"[n % 2], f, 1 + n % values) for n in range(8) for f in ("write", "read")]
    return [*calls, ("c", "read", last_read)]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("first_seq", [0, None])
@pytest.mark.parametrize("garbled", [False, True])
def test_one_damaged_line_neither_hides_a_stale_read_nor_makes_one(
    tmp_path: Path, first_seq: int | None, garbled: bool
) -> None:
    for last_read, wanted in ((6, {Verdict.VIOLATED}), (8, {Verdict.HOLDS, Verdict.UNKNOWN})):
        rows = rows_of(run_with(last_read), first_seq)
        for lost in range(20):
            damaged = [
                *rows[:lost],
                *([json.dumps(rows[lost])[:30]] if garbled else []),
                *rows[lost + 1 :],
                CLOSED,
            ]
            assert judged(tmp_path, damaged).verdict in wanted, (last_read, lost)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "last_read", "verdict"),
    [(99, 6, "violated"), (99, 77, "unknown"), (3, 1, "unknown")],
)
def test_a_missing_operation_explains_only_what_it_could_have_written(
    tmp_path: Path, values: int, last_read: int, verdict: str
) -> None:
    rows = rows_of(run_with(last_read, values))
    assert judged(tmp_path, [*rows[:10], *rows[12:], CLOSED]).verdict == verdict
    assert judged(tmp_path, [*rows[:10], *rows[11:], CLOSED]).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    "calls", [[("a", "write", 1), ("b", "read", 9)], [("b", "read", 9), ("a", "write", 1)]]
)
def test_logs_that_count_from_one_do_not_pass_an_unwritten_value(
    tmp_path: Path, calls: list[Any]
) -> None:
    rows = rows_of(calls, first_seq=1)
    assert (
        judged(tmp_path, [*of("a", rows), CLOSED], [*of("b", rows), CLOSED]).verdict
        is Verdict.UNKNOWN
    )


@pytest.mark.slow
def test_an_unwritten_value_is_excused_only_by_a_log_that_ends_early(tmp_path: Path) -> None:
    rows = rows_of([("a", "write", 1), ("b", "read", 1), ("b", "read", 9)])
    [violation] = judged(tmp_path, [*of("a", rows), CLOSED], [*of("b", rows), CLOSED]).violations
    assert violation.unless.startswith("One missing line would explain this: a write of 9 to x.")
    assert "missing" not in judged(tmp_path, rows, complete=True).violations[0].unless
    assert judged(tmp_path, of("a", rows), [*of("b", rows), CLOSED]).verdict is Verdict.UNKNOWN
    later = {"process": "s", "seq": 0, "kind": "receive", "message": 1, "peer": "a", "time_ns": 35}
    found = judged(tmp_path, [*rows, later, CLOSED])
    assert (
        found.verdict is Verdict.UNKNOWN
        and "the log of a lacks the send of the message" in found.reasons[0]
    )


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("order", [None, "time_ns", "index"])
@pytest.mark.parametrize(
    "calls",
    [
        [("a", "write", 1), ("a", "write", 2), ("a", "write", 1), ("b", "read", 2)],
        [("a", "write", 1), ("b", "read", 9)],
        [("a", "enqueue", 1), ("b", "dequeue", 1), ("c", "dequeue", 1)],
    ],
)
def test_clients_that_take_turns_in_a_hand_written_file(
    tmp_path: Path, calls: list[Any], order: str | None
) -> None:
    rows = [
        {**row, "time_ns": None, order or "note": n}
        for n, row in enumerate(rows_of(calls, first_seq=None))
    ]
    assert judged(tmp_path, rows).verdict is Verdict.VIOLATED


def through_a_server(rng: random.Random, stale: bool, pause: int) -> list[Row]:
    """Clients with very different clocks use a register on a server, `pause` apart.

    The last read may be stale.
    """
    offset = {name: rng.randrange(10**6) for name in "sab"} | {"c": 2 * 10**6}
    rows: list[Row] = []
    for number, (client, f, value) in enumerate(run_with(7 if stale else 8)):
        now = number * (100 + pause)
        call = {"f": f, "value": value}
        request, reply = ({"message": 2 * number + side} for side in range(2))
        for process, kind, fields in (
            (client, "invoke", call), (client, "send", request), ("s", "receive", request),
            ("s", "send", reply), (client, "receive", reply), (client, "ok", call),
        ):  # fmt: skip
            now += rng.randint(20, 40) if kind == "receive" else 1
            rows.append(
                {"process": process, "kind": kind, "time_ns": now + offset[process], **fields}
            )
    return [*rows, CLOSED]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_messages_bound_clocks_that_differ(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)
    found = judged(tmp_path, through_a_server(rng, stale=False, pause=1000))
    assert found.verdict is Verdict.HOLDS and "corrected to within" in found.rests_on[0]
    assert (
        judged(tmp_path, through_a_server(rng, stale=True, pause=1000)).verdict is Verdict.VIOLATED
    )
    assert (
        judged(tmp_path, through_a_server(rng, stale=False, pause=-10)).verdict
        is not Verdict.VIOLATED
    )
    assert (
        judged(tmp_path, through_a_server(rng, stale=True, pause=-10)).verdict is not Verdict.HOLDS
    )


def test_a_clock_that_jumps_gives_no_bound(tmp_path: Path) -> None:
    rows = through_a_server(random.Random(1), stale=False, pause=1000)
    for row in of("a", rows[50:-1]):
        row["time_ns"] += 5000
    assert judged(tmp_path, rows).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(("unclosed", "verdict"), [("server", "violated"), ("writer", "unknown")])
def test_only_the_unclosed_log_of_a_client_excuses_a_value_that_nobody_wrote(
    unclosed, verdict, tmp_path
):
    def call(f, given, result, time):
        return [
            {"kind": "invoke", "f": f, "value": given, "time_ns": time},
            {"kind": "ok", "f": f, "value": result, "time_ns": time + 1},
        ]

    logs = {
        "server": [{"kind": "internal", "time_ns": 0}],
        "writer": call("write", 1, 1, 0),
        "reader": [*call("read", None, 1, 10), *call("read", None, 9, 20)],
    }
    for name, rows in logs.items():
        lines = [{"process": name, **row} for row in rows] + [{"tracekit.complete": True}] * (
            name != unclosed
        )
        (tmp_path / f"{name}.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert tracekit.analyze([tmp_path / f"{name}.jsonl" for name in logs]).verdict == verdict

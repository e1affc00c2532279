"""The order of the rows in a folder of parts."""

import random
from pathlib import Path

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.inputs.find.support import elections, with_times
from tests.inputs.support import events, run

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]

MESSAGES = ["* => process={node} peer={peer} message={seq}", "event=send => send", "event=recv => receive"]  # fmt: skip


def messages(*, broken: bool) -> list[dict]:
    received = [1, 3, 2, 4] if broken else [1, 2, 3, 4]
    sends = [{"node": "n1", "event": "send", "peer": "n2", "seq": n} for n in sorted(received)]
    return sends + [{"node": "n2", "event": "recv", "peer": "n1", "seq": n} for n in received]


def save_batches(table: pa.Table, size: int) -> None:
    """Gives the parts random names, of which the first batch has the last."""
    chance = random.Random(1)
    starts = range(0, len(table), size)
    names = sorted((chance.randbytes(16).hex() for _ in starts), reverse=True)
    Path("run").mkdir()
    for start, name in zip(starts, names, strict=True):
        pq.write_table(table.slice(start, size), f"run/{name}-0.parquet")


def judge_messages() -> int:
    return tracekit.analyze("run", lines=MESSAGES, checks=["channel.fifo"]).exit_code


@pytest.mark.parametrize("broken", [False, True])
def test_a_logical_clock_does_not_order_the_rows(broken: bool) -> None:
    rows = [
        {"node": "n1", "event": "send", "msg_id": "m1", "lamport": 1},
        {"node": "n2", "event": "local", "msg_id": None, "lamport": 3},
        {"node": "n2", "event": "recv", "msg_id": "m1", "lamport": 2 if broken else 4},
        {"node": "n2", "event": "send", "msg_id": "m2", "lamport": 6},
        {"node": "n1", "event": "recv", "msg_id": "m2", "lamport": 7},
    ]
    pq.write_to_dataset(with_times(rows), "run", ["event"])
    assert tracekit.analyze("run").exit_code == broken


@pytest.mark.parametrize("broken", [False, True])
def test_a_column_that_numbers_messages_does_not_order_the_rows(broken: bool) -> None:
    pq.write_to_dataset(pa.Table.from_pylist(messages(broken=broken)), "run", ["node"])
    assert judge_messages() == broken


@pytest.mark.parametrize("broken", [False, True])
def test_a_counter_without_another_role_orders_shuffled_rows(broken: bool) -> None:
    rows = [row | {"sequence": n % 4} for n, row in enumerate(messages(broken=broken))]
    random.Random(1).shuffle(rows)
    save_batches(pa.Table.from_pylist(rows), 3)
    assert judge_messages() == broken


@pytest.mark.parametrize("broken", [False, True])
def test_times_order_randomly_named_parts(broken: bool) -> None:
    save_batches(with_times(elections(broken=broken)), 3)
    assert tracekit.analyze("run").exit_code == broken


def test_randomly_named_parts_without_times_decide_nothing() -> None:
    save_batches(pa.Table.from_pylist(elections()), 3)
    code, output = run("analyze run")
    assert code == 3 and "add a `seq` column" in output


@pytest.mark.parametrize("size", [3, 1])
def test_equal_times_in_different_parts_accuse_nobody(size: int) -> None:
    save_batches(with_times(messages(broken=False), rows_per_tick=2), size)
    assert judge_messages() == 3


@pytest.mark.parametrize("broken", [False, True])
def test_times_interleave_numbered_parts(broken: bool) -> None:
    table = with_times(elections(broken=broken))
    Path("run").mkdir()
    for thread in (0, 1):
        pq.write_table(table.take(list(range(thread, 12, 2))), f"run/data_{thread}.parquet")
    assert tracekit.analyze("run").exit_code == broken


def test_nanoseconds_since_1970_are_compared_exactly() -> None:
    rows = [row | {"time_ns": 17 * 10**17 + n} for n, row in enumerate(events(stale=True))]
    pq.write_to_dataset(pa.Table.from_pylist(rows), "run", ["kind"])
    assert tracekit.analyze("run").exit_code == 1


def test_a_clock_that_is_set_back_does_not_reorder_a_part() -> None:
    table = with_times(elections())
    times = table["timestamp"].take([*range(6, 12), *range(6)])
    pq.write_to_dataset(table.set_column(3, "timestamp", times), "run", ["node"])
    assert tracekit.analyze("run").exit_code == 0


def test_a_clock_that_restarts_with_a_numbered_part_accuses_nobody() -> None:
    Path("run").mkdir()
    for number, rows in enumerate((elections()[:6], elections()[6:])):
        pq.write_table(with_times(rows), f"run/part.{number}.parquet")
    assert tracekit.analyze("run").exit_code == 3


def test_shuffled_partitions_are_sorted_on_request() -> None:
    order = random.Random(1).sample(range(12), 12)
    pq.write_to_dataset(with_times(elections()).take(order), "run", ["node"])
    assert run("analyze run")[0] == 3
    assert run("analyze run --order times")[0] == 0


@pytest.mark.parametrize(("columns", "code"), [("*", 0), ("* EXCLUDE timestamp", 3)])
def test_the_order_within_duckdbs_partitions_is_not_trusted(columns: str, code: int) -> None:
    order = random.Random(1).sample(range(12), 12)
    rows = duckdb.from_arrow(with_times(elections()).take(order))
    rows.select(columns).write_parquet("run", partition_by=["node"])
    assert tracekit.analyze("run").exit_code == code


def test_partitions_do_not_show_which_client_came_first() -> None:
    table = pa.Table.from_pylist(events(stale=True)).drop_columns("time_ns")
    pq.write_to_dataset(table, "run", ["process"])
    assert tracekit.analyze("run").exit_code == 3

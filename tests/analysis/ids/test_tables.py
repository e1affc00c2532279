"""``--per`` on tables. `tests/laws/test_cells.py` compares the containers."""

from pathlib import Path

import pandas as pd
import pytest

import tracekit
from tests.laws.containers import as_csv, as_frame, as_json_lines, as_parquet

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]
IN_TIME = "event=placed followed by event=shipped within 1s"


def orders(**columns):
    """Three orders of two steps. Each column is a function of the order and the step."""
    return [
        {"order_id": order, "event": event}
        | {name: cell(order, step) for name, cell in columns.items()}
        for order in range(1, 4)
        for step, event in enumerate(["placed", "shipped"])
    ]


def judge(table, rule):
    return tracekit.analyze(table, per="order_id", rule=rule, complete=True)


@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet, as_frame])
class TestInEachContainer:
    def test_the_time_of_the_order_meets_no_deadline(self, container):
        rows = orders(created_at=lambda order, _: f"2026-05-01 10:0{order}:00.123")
        result = judge(container(rows, "run"), IN_TIME)
        assert result.exit_code == 3 and "`created_at` is not a step's time" in result.rests_on[0]

    @pytest.mark.parametrize(("name", "start"), [("time_ms", 0), ("eventTime", 1_800_000_000_000)])
    def test_times_may_be_numbers(self, container, name, start):
        for delay, code in ((501, 0), (5001, 1)):
            rows = orders(
                **{name: lambda order, step, gap=delay: start + 10**4 * order + gap * step}
            )
            assert judge(container(rows, "run"), IN_TIME).exit_code == code

    def test_the_date_may_have_its_own_column(self, container):
        rows = orders(date=lambda _, step: f"2026-05-0{step + 1}", time=lambda *_: "10:00:00.123")
        assert judge(container(rows, "run"), IN_TIME).exit_code == 1

    @pytest.mark.parametrize("step", ["event=shiped", "evnt=shipped", "status=shipped"])
    def test_a_slip_does_not_pass(self, container, step):
        result = judge(container(orders(), "run"), f"never {step}")
        assert result.exit_code == 3 and "event=shipped" in str(result)

    def test_a_step_that_never_occurs_passes(self, container):
        assert judge(container(orders(), "run"), "never event=refunded").exit_code == 0

    def test_rows_without_times_are_in_order(self, container):
        rows = orders(service=lambda _, step: f"s{step}")
        rule = "event=shipped only after event=placed"
        assert judge(container(rows, "run"), rule).exit_code == 0
        assert judge(container(rows[::-1], "run"), rule).exit_code == 1

    @pytest.mark.parametrize("name", ["ts", "created_at"])
    def test_sorting_newest_first_may_keep_the_order_of_ties(self, container, name):
        rows = orders(**{name: lambda order, _: f"2026-05-01 10:00:0{order}"})
        rule = "event=shipped only after event=placed"
        assert judge(container(rows[::-1], "run"), rule).exit_code == 0
        rows.sort(key=lambda row: row[name], reverse=True)
        assert judge(container(rows, "run"), rule).exit_code == 3

    def test_times_without_a_unit_show_that_the_newest_is_first(self, container):
        rows = orders(t=lambda order, step: order + step / 2)[::-1]
        assert judge(container(rows, "run"), "shipped only after placed").exit_code == 0

    def test_columns_may_be_named_like_those_of_a_trace(self, container):
        for kinds in (["send", "receive"], ["in", "out"]):
            rows = orders(process=lambda *_: "a", kind=lambda _, step, own=kinds: own[step])
            assert judge(container(rows, "run"), f"never kind={kinds[1]}").exit_code == 1
        assert judge(container(rows, "run"), "kind=out at most once").exit_code == 0

    def test_a_cell_may_have_line_breaks(self, container):
        rows = orders(note=lambda *_: "first,\n then refunded")
        assert judge(container(rows, "run"), "never refunded").exit_code == 1

    def test_partners_that_all_lack_ids_do_not_pass(self, container):
        rows = orders(order_id=lambda order, step: None if step else order)
        assert judge(container(rows, "run"), "placed followed by shipped").exit_code == 3


def test_a_damaged_row_neither_passes_nor_accuses():
    Path("run.csv").write_text("order_id,event\n1,placed\n1,shipped\n2,placed\n2,shipped,3\n")
    for rule in ("event=shipped at most once", "event=placed followed by event=shipped"):
        assert judge("run.csv", rule).exit_code == 3


def test_a_partitioned_table_is_one_table():
    rows = orders(ts=lambda order, step: pd.Timestamp(2026, 5, 1, 10, order, 9 * step))
    pd.DataFrame(rows).to_parquet("run", partition_cols=["event"])
    assert judge("run", IN_TIME).exit_code == 1


def test_a_step_selects_the_columns_of_a_trace():
    history = [("a", "write", "x", 1, 0, 1), ("a", "write", "x", 2, 2, 3)]
    result = tracekit.analyze(history, per="key", rule="kind=ok f=write at most once")
    assert result.exit_code == 1


def test_a_join_may_repeat_a_column():
    Path("run.csv").write_text(
        "order_id,event,order_id\n1,charged,1\n1,charged,1\n2,placed,2\n3,placed,3\n"
    )
    assert judge("run.csv", "charged at most once").exit_code == 1


def test_a_missing_column_is_not_an_empty_one():
    result = judge(as_parquet(orders(), "run"), "never event=shipped carrier=")
    assert result.exit_code == 3 and "no column carrier" in str(result)


def test_a_small_file_with_too_many_rows_is_refused(monkeypatch):
    monkeypatch.setattr("tracekit.analysis.ids.reading.MAX_BYTES", 100_000)
    table = as_parquet(orders() * 1000, "run")
    assert Path(table).stat().st_size < 10_000
    with pytest.raises(tracekit.TracekitError, match="takes at most"):
        judge(table, IN_TIME)


@pytest.mark.parametrize("container", [as_parquet, as_frame])
def test_a_draft_counts_only_if_it_decides(container):
    def judge_calls(calls):
        rows = [{"client": "a", "op": op, "key": "x1", "value": value} for op, value in calls]
        return tracekit.analyze(container(rows, "run"), per="key", rule="never op=delete")

    assert judge_calls([("write", 1), ("write", 2), ("read", 1)]).exit_code == 1
    unclear = [(op, f"{op}{at}") for at, op in enumerate(["write", "read"] * 8)]
    assert judge_calls(unclear).exit_code == 0


@pytest.mark.parametrize(("header", "whole", "wide", "code"), [
    ("order_id,message", "7,charged", "7,charged, after a retry", 1),
    ("order_id,message", "7,charged", "8,charged, after a retry", 0),
    ("time,order_id,message", "1,7,charged", "2,7,charged, after a retry\n,,\n,,", 1),
    ("order_id;message", "7;charged", "7;charged; again; and again", 1),
    ("shop,order_id,event,note", "north,7,charged,ok", "north,7,charged,late, sorry", 1),
    (",order_id,message", "0,7,charged", "1,7,charged, after a retry", 1),
    ("item,order_id,message", "red,7,charged", "red, large,7,charged", 3),
    ("item,size,order_id,message", "red,1,2,charged", "red, large,2,3,charged", 3),
    ("price,order_id,message", "1.5,7,charged", "12,7,8,charged", 3),
    ("order_id,message", "7,charged", "7,000,charged", 3),
    ("item,order_id,message", "red,7,charged", '"a,7",charged', 3),
])  # fmt: skip
def test_a_row_with_a_stray_delimiter_keeps_its_id_if_no_other_split_fits(
    header, whole, wide, code
):
    Path("run.csv").write_text(f"{header}\n{whole}\n{wide}\n")
    assert judge("run.csv", "charged at most once").exit_code == code

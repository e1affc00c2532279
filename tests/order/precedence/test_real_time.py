"""The rules of order, each on the smallest log that shows it."""

import random
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import tracekit
from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.support import run, save
from tracekit.order.precedence import evidence
from tracekit.order.precedence.real_time import readings_in_order

LEADER = "{process} leads term {term} => leader"
LOCK = ["{process} takes => grant", "{process} frees => release"]
STORE = ["{process} put {value} => write took=0", "{process} got {value} => read took=0"]
EPOCH = 1_772_704_800
PASTED = "w-1  | ann put 1\nw-1  | ann put 2\nr-1  | bob got 1\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def judge(text, lines, **options):
    save({"a.log": text})
    return tracekit.analyze("a.log", lines=lines, **options)


def exit_codes(source, **options):
    """Without a declaration, by the lines, and by the times."""
    orders = [{}, {"order": "lines"}, {"order": "times"}]
    return [tracekit.analyze(source, **options, **order).exit_code for order in orders]


def explanation(result):
    return " ".join(text for check in result.checks for text in (*check.reasons, *check.tried))


def history(*calls):
    rows = [
        (client, kind, f, None if (f, kind) == ("read", "invoke") else value, start + end)
        for client, f, value, start in calls
        for end, kind in enumerate(("invoke", "ok"))
    ]
    return pd.DataFrame(rows, columns=["process", "kind", "f", "value", "time"]).convert_dtypes()


def pasted_stale_read():
    return history(("ann", "write", 1, 0), ("ann", "read", 1, 4), ("bob", "write", 2, 2))


def with_counted_rows():
    return pasted_stale_read().rename(columns={"time": "time_ns"}).reset_index()


def test_seams_agree_with_their_definition(monkeypatch):
    monkeypatch.setattr(evidence, "ENDS", 2)
    rng = random.Random(0)
    for _ in range(300):
        rows = [rng.randrange(5) for _ in range(rng.randint(1, 8))]
        seams = [k > 0 and set(rows[:k]).isdisjoint(rows[k:]) for k in range(len(rows))]
        assert evidence.find_seams(np.array(rows)).tolist() == seams
        assert evidence.may_have_seams(np.array(rows)) or not any(seams)


@pytest.mark.slow
def test_a_single_fall_may_be_a_clock_or_the_direction():
    result = judge("10:00:09 n1 leads term 2\n10:00:01 n1 leads term 1\n", LEADER)
    assert "goes back at a.log:2 (10:00:01 n1 leads term 1)" in explanation(result)
    assert exit_codes("a.log", lines=LEADER) == [3, 1, 0]


@pytest.mark.slow
def test_a_log_whose_times_only_fall_can_be_declared_to_be_in_order():
    save({"a.log": "".join(f"10:00:0{k} n1 leads term {k}\n" for k in (3, 2, 1))})
    assert exit_codes("a.log", lines=LEADER) == [0, 1, 0]


def test_a_reversed_log_may_pass_midnight():
    times = ["00:00:02", "00:00:01", "23:59:59", "23:59:58"]
    assert judge("".join(f"{t} n1 leads term {9 - k}\n" for k, t in enumerate(times)), LEADER)


@pytest.mark.slow
def test_a_log_that_was_sorted_newest_first_is_not_accused_for_its_ties():
    lines = [(3, 4), (2, 2), (2, 3), (1, 1)]
    result = judge("".join(f"10:00:0{t} n1 leads term {term}\n" for t, term in lines), LEADER)
    assert result.exit_code == 3 and "does not fall at a.log:3" in explanation(result)


@pytest.mark.slow
def test_a_reversed_line_without_a_time_may_belong_to_either_neighbor():
    text = "10:00:03 n1 leads term 4\nn1 leads term 3\n10:00:02 n1 leads term 2\n10:00:01 up\n"
    result = judge(text, LEADER)
    assert result.exit_code == 3 and "a.log:2 has no time" in explanation(result)


@pytest.mark.slow
def test_each_file_of_a_rotated_log_is_reversed_by_itself():
    lines = [f"2026-03-05T10:00:0{k}Z n1 leads term {k}\n" for k in range(6, 0, -1)]
    save({"a.log": "".join(lines[:3]), "a.log.1": "".join(lines[3:])})
    assert tracekit.analyze(["a.log", "a.log.1"], lines=LEADER)


def test_an_index_that_only_counts_pasted_rows_decides_nothing():
    assert exit_codes(with_counted_rows()) == [3, 0, 1]


@pytest.mark.slow
def test_an_index_that_starts_again_orders_no_two_clients():
    rows = pasted_stale_read().assign(index=[0, 1, 2, 3, 0, 1])
    assert exit_codes(rows) == [1, 0, 1]
    assert exit_codes(rows.drop(columns="time")) == [3, 0, 3]


def test_rows_that_contradict_seq_order_no_two_clients():
    rows = pasted_stale_read().drop(columns="time").assign(seq=[0, 1, 2, 3, 0, 1])
    assert tracekit.analyze(rows[::-1]).exit_code == 3


def test_lines_break_the_ties_of_a_coarse_column():
    rows = pasted_stale_read().sort_values("time").assign(time=EPOCH)
    assert tracekit.analyze(rows).exit_code == 1


def test_a_coarse_column_does_not_let_pasted_locks_pass():
    events = [(worker, name) for worker in ("w1", "w2") for name in ("lock.grant", "lock.release")]
    rows = pd.DataFrame(events, columns=["process", "name"]).assign(kind="internal", time=EPOCH)
    assert tracekit.analyze(rows.assign(**{"lock.name": "jobs"})).exit_code == 3


def test_the_finest_column_wins():
    rows = pasted_stale_read()
    assert tracekit.analyze(rows.assign(ts=EPOCH * 1000 + rows.time, time=EPOCH)).exit_code == 1


def test_a_column_of_durations_is_no_clock():
    assert tracekit.analyze(pasted_stale_read().assign(time=[0, 7, 0, 9, 0, 3]))


def test_a_column_of_times_orders_several_files():
    for client, rows in pasted_stale_read().groupby("process"):
        rows.assign(time=rows.time + EPOCH).to_csv(f"{client}.csv", index=False)
    assert tracekit.analyze(["ann.csv", "bob.csv"]).exit_code == 1


@pytest.mark.slow
def test_a_time_that_is_not_understood_matters_only_if_it_goes_back():
    lines = ["[1.5] w1 takes\n", "[5.5] w1 frees\n", "[3.5] w2 takes\n", "[7.5] w2 frees\n"]
    assert judge("".join(sorted(lines)), LOCK).exit_code == 1
    result = judge("".join(lines), LOCK)
    assert "a.log:3 ([3.5] w2 takes)" in explanation(result) and "{time_s}" in explanation(result)
    assert exit_codes("a.log", lines=LOCK) == [3, 0, 3]
    assert judge("".join(lines), [f"[{{time_s}}] {line}" for line in LOCK]).exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize("time", ["[{}.5]", "10h00m0{}", "2026-03-0{}", "0{}-Mar-2026"])
@pytest.mark.parametrize("reader", ["a", "c"])
def test_an_unread_time_matters_however_few_lines_a_process_has(time, reader):
    calls = [(1, "a put 1"), (5, f"{reader} got 1"), (3, "b put 2")]
    lines = [f"{time.format(second)} {text}\n" for second, text in calls]
    assert judge("".join(sorted(lines)), STORE).exit_code == 1
    assert judge("".join(lines), STORE).exit_code == 3


def test_one_number_for_each_client_may_be_a_time_or_a_duration():
    rows = history(("a", "write", 1, 0), ("c", "read", 1, 4), ("b", "write", 2, 2))
    assert exit_codes(rows.assign(time=[0, 0, 4, 4, 2, 2])) == [3, 0, 1]


@pytest.mark.slow
def test_a_value_or_a_deadline_is_not_the_time_of_its_line():
    text = "ann put 10:00:01\nann put 10:00:05\nbob got 10:00:01\n"
    assert judge(text, STORE).exit_code == 1
    assert judge("w1 takes until 10:00:09\nw1 frees\nw2 takes until 10:00:05\nw2 frees\n", LOCK)


@pytest.mark.slow
def test_a_date_after_the_message_never_decides_alone():
    save({"a.log": f"a put 1 v {EPOCH}\na put 2 v {EPOCH + 4}\nb got 1 v {EPOCH}\n"})
    assert exit_codes("a.log", lines=STORE) == [3, 1, 0]
    countdown = "".join(f"n1 leads term {k} after 0:00:0{k}\n" for k in (3, 2, 1))
    assert judge(countdown, LEADER).exit_code == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("noise", ["10.0.0.{}:80", "[src/main.rs:4{}:13]", "02:42:10:11:00:0{}"])
def test_addresses_are_not_times(noise):
    lines = [f"w{k} {verb} {noise.format(k)}\n" for k in (2, 1, 3) for verb in ("takes", "frees")]
    assert judge("".join(lines), LOCK)


@pytest.mark.slow
def test_each_section_is_reversed_by_itself():
    lines = ["== {process} == => header", "leads {term} => leader"]
    text = "== a ==\n10:00:03 leads 2\n== b ==\n10:00:02 leads 1\n== c ==\n10:00:01 leads 1\n"
    assert judge(text, lines).exit_code == 1
    text = (
        "== a ==\n10:00:03 leads 3\n10:00:01 leads 1\n== b ==\n10:00:04 leads 4\n10:00:02 leads 2\n"
    )
    assert judge(text, lines)


@pytest.mark.slow
def test_lines_still_break_ties_if_times_are_declared():
    save({"a.log": "10:00:01 a put 1\n10:00:02 a put 2\n10:00:02 b got 1\n"})
    assert exit_codes("a.log", lines=STORE) == [1, 1, 1]


@pytest.mark.slow
def test_times_that_are_declared_must_be_there():
    save({"a.log": "a put 1\nb got 1\n"})
    assert exit_codes("a.log", lines=STORE) == [0, 0, 3]


def test_a_wrapper_shows_that_containers_use_different_zones():
    text = compose((1.5, 1.123, "w1 takes"), (5.5, 5.123, "w1 frees"), (3.5, 3.123, "w2 takes"))
    assert judge(text.replace("12:00:03", "13:00:03"), LOCK).exit_code == 1


@pytest.mark.slow
def test_different_names_of_zones_are_not_taken_for_one():
    text = "10:00:01 UTC w1 takes\n10:00:05 UTC w1 frees\n11:00:03 CET w2 takes\n"
    assert judge(text, LOCK).exit_code == 1
    result = judge(text.replace("CET", "BST"), LOCK)
    assert result.exit_code == 3 and "BST and UTC" in explanation(result)


def test_the_pages_of_an_export_are_reversed_too():
    rows = [f"2026-03-05T10:00:0{k}Z,n1 leads term {k}\n" for k in range(6, 0, -1)]
    assert judge("".join(["time,message\n", *rows[:3], "time,message\n", *rows[3:]]), LEADER)


@pytest.mark.slow
def test_pasted_containers_stay_unordered_when_they_are_stored():
    save({"a.log": PASTED})
    assert exit_codes("a.log", lines=STORE) == [3, 1, 3]
    tracekit.write_parquet(tracekit.read_trace("a.log", lines=STORE), "a.parquet")
    assert exit_codes("a.parquet") == [3, 1, 3]


@pytest.mark.slow
def test_separate_logs_without_times_still_show_what_one_client_missed():
    save({"a.log": "ann put 1\nann put 2\nann got 1\n", "b.log": "bob got 2\n"})
    assert tracekit.analyze(["a.log", "b.log"], lines=STORE).exit_code == 1


def compose(*lines):
    return "".join(
        f"{text.split()[0]}-1  | 2026-03-05T10:00:0{collected:.9f}Z 12:00:0{own} {text}\n"
        for collected, own, text in lines
    )


@pytest.mark.slow
def test_output_that_was_collected_late_is_not_accused():
    late = [(1.1, 1, "w1 takes"), (5.1, 2, "w1 frees"), (3.1, 3, "w2 takes"), (4.1, 4, "w2 frees")]
    assert judge(compose(*late), LOCK).exit_code == 3
    assert judge(compose(*((t, own + 0.001, text) for t, own, text in late)), LOCK)


@pytest.mark.slow
def test_a_wrapper_gives_calls_with_a_duration_their_ends():
    text = compose((0.1, 0, "a put 1 5ms"), (0.5, 0, "a got 1 5ms"), (0.3, 0, "b put 2 5ms"))
    lines = ["{process} put {value} {took} => write", "{process} got {value} {took} => read"]
    assert judge(text, lines).exit_code == 1


def test_an_index_outranks_the_clocks_where_durations_are_measured_too():
    with_counted_rows().to_csv("a.csv", index=False)
    trace = tracekit.read_trace("a.csv")
    assert readings_in_order(trace, trace.get("time_ns")).tolist() == [0, 1, 2, 3, 4, 5]


@pytest.mark.slow
def test_the_order_can_be_declared_in_the_settings_and_when_converting():
    with_counted_rows().to_csv("a.csv", index=False)
    assert run("convert a.csv -o open.parquet")[0] == 0
    assert run("convert a.csv --order lines -o settled.parquet")[0] == 0
    assert [run(f"analyze {name}.parquet")[0] for name in ("open", "settled")] == [3, 0]
    Path("tracekit.toml").write_text('order = "times"\n')
    assert run("analyze a.csv")[0] == 1
    with pytest.raises(tracekit.TracekitError, match="unknown order"):
        tracekit.analyze("a.csv", order="time")


@pytest.mark.slow
def test_a_large_log_takes_only_the_order_that_it_has(monkeypatch, capsys):
    with_counted_rows().to_parquet("a.parquet")
    force_parts(monkeypatch, 2, 200)
    options = [[], ["--order=lines"], ["--order=times"]]
    assert [analyze(capsys, "a.parquet", *some)[0] for some in options] == [3, 0, 3]

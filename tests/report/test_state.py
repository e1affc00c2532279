"""The state of runs that record only part of it: what is not known is shown as unknown."""

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tests.report.panel import read_terminal
from tests.support.samples import FOLDER, NAMES, result_of
from tracekit.analysis.whole import analyze
from tracekit.cli.main import main
from tracekit.execution import Execution
from tracekit.report.html import render_report
from tracekit.trace.builder import TraceBuilder


def run(domain, *events):
    """Each event is a process, a name and fields.

    Those that the schema lacks belong to the domain.
    """
    builder = TraceBuilder()
    for time, (process, name, fields) in enumerate(events):
        own = {
            key if key in ("kind", "message", "peer") else f"{domain}.{key}": fields[key]
            for key in fields
        }
        name = name if "." in name else f"{domain}.{name}"
        builder.add({"process": process, "kind": "internal", "name": name, "time_ns": time, **own})
    return Execution(builder.build())


def row_of(execution, event, process):
    return {
        column: text
        for (_, name, column), text in read_terminal(execution, event).items()
        if name == process
    }


def stores(first, *terms, **more):
    return {"log_from": first, "entry_terms": list(terms), **more}


def test_a_new_term_and_a_crash_make_what_they_may_change_unknown():
    execution = run(
        "raft",
        ("a", "become_leader", {"term": 1, "vote": "a", "commit": 4}),
        ("a", "state", {"term": 2}),
        ("a", "crash", {"kind": "crash"}),
    )
    assert row_of(execution, "a:0", "a") == {
        "role": "leader",
        "term": "1",
        "vote": "a",
        "commit": "4",
    }
    assert row_of(execution, "a:1", "a") == {"role": "?", "term": "2", "vote": "?", "commit": "4"}
    assert row_of(execution, "a:2", "a") == {"role": "?", "term": "2", "vote": "?", "commit": "?"}


def test_without_messages_the_logs_of_followers_are_shown_or_unknown_but_never_empty():
    execution = run(
        "raft",
        ("a", "state", stores(1, 1, 1, term=1)),
        ("b", "state", stores(1, 1, 2, term=2)),
        ("b", "commit", {"commit": 2}),
        ("c", "state", {"term": 2}),
        ("d", "state", stores(2, 2, term=2)),
        ("a", "become_leader", {"term": 3}),
    )
    logs = {process: row_of(execution, "a:1", process)["log"] for process in "abcd"}
    assert logs == {"a": "1-2 t1", "b": "1 t1, 2 t2", "c": "?", "d": "1 ?, 2 t2"}
    moment = analyze(execution, check="raft.leader-completeness").checks[0].violations[0].moment
    assert [log["terms"] for log in moment["steps"][-1]] == [[1, 1], [1, 2], [-1, -1], [-1, 2]]


def test_a_log_that_changed_without_a_record_is_doubted():
    execution = run("raft", ("a", "state", stores(1, 1, term=1)), ("a", "commit", {"commit": 5}))
    assert row_of(execution, "a:1", "a")["log"] == "1 t1 (may have changed)"


def test_each_raft_group_has_its_own_state_and_a_crash_affects_all():
    execution = run(
        "raft",
        ("a", "become_leader", stores(1, 3, 3, term=3, group="x")),
        ("a", "become_follower", stores(1, 7, term=7, group="y")),
        ("b", "become_follower", stores(1, 3, term=3, group="x")),
        ("a", "crash", {"kind": "crash"}),
    )
    assert list(row_of(execution, "a:1", "a").values()) == ["follower", "7", "1 t7"]
    assert row_of(execution, "b:0", "a") == {
        "group x: role": "leader",
        "group x: term": "3",
        "group x: log": "1-2 t3",
    }
    assert row_of(execution, "a:2", "a")["group x: role"] == "?"


def test_a_message_that_is_received_or_sent_again_does_not_change_the_phase():
    slot = {"view": 0, "sequence": 1, "digest": "x"}
    execution = run(
        "pbft",
        ("a", "prepare", slot),
        ("a", "commit", slot | {"kind": "receive"}),
        ("a", "commit", slot),
        ("a", "prepare", slot),
    )
    phases = [row_of(execution, f"a:{seq}", "a")["sequence 1: phase"] for seq in range(4)]
    assert phases == ["pre-prepared", "pre-prepared", "prepared", "prepared"]


def test_a_lock_that_is_granted_twice_shows_both_holders():
    execution = run(
        "lock",
        ("s", "grant", {"holder": "a"}),
        ("s", "grant", {"holder": "b"}),
        ("s", "release", {"holder": "a"}),
    )
    assert row_of(execution, "s:1", "s") == {"granted": "the lock to a, the lock to b"}
    assert row_of(execution, "s:2", "s") == {"granted": "the lock to b"}


@pytest.mark.parametrize(("recorded", "balance"), [(13, "7"), (14, None)])
def test_balances_are_derived_only_if_the_transfers_explain_all_recorded_states(recorded, balance):
    execution = run(
        "snapshot",
        ("a", "record", {"id": 1, "value": 10, "total": 20}),
        ("a", "bank.transfer", {"kind": "send", "message": 1, "peer": "b", "value": 3}),
        ("b", "bank.transfer", {"kind": "receive", "message": 1}),
        ("b", "record", {"id": 1, "value": recorded}),
    )
    assert row_of(execution, "a:1", "a").get("balance") == balance
    assert row_of(execution, "a:1", "b")["in flight to it"] == "3 from a"


def test_any_other_field_shows_its_latest_value_as_text():
    execution = run(
        "shop", ("a", "sell", {"stock": 3, "note": "\x1b[2Jhi"}), ("a", "sell", {"stock": 2})
    )
    row = row_of(execution, "a:1", "a")
    assert row["shop.stock"] == "2"
    assert row["shop.note"].endswith("hi") and "\x1b" not in row["shop.note"]


@pytest.mark.slow
def test_every_sample_that_records_more_than_messages_has_a_state():
    for name in NAMES:
        execution = result_of(name).require_execution()
        cells = read_terminal(execution, execution.trace.event(len(execution.trace) - 1))
        assert cells or name.startswith(("channel-", "clock-skew", "timing-")), name


@pytest.mark.parametrize(
    ("options", "code", "text"),
    [
        (["--at", "n1:109"], 0, "n1 leader 3 n1 2 * 1 1-2 t1, 3 t3"),
        (["--at", "n9:1"], 2, "the trace has no event n9:1"),
        (["--at", "n1:1", "--around", "n1:1"], 2, "--at cannot be combined"),
    ],
)
def test_show_at(capsys, options, code, text):
    with pytest.raises(SystemExit) as stop:
        main(["show", str(FOLDER / "raft-lost-entry.parquet"), *options])
    assert stop.value.code == code
    assert text in " ".join("".join(capsys.readouterr()).split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sample", "field"), [("raft-figure8", "raft.entry_terms"), ("raft-stale-reads", "value")]
)
def test_a_number_in_place_of_a_list_still_gives_a_report(tmp_path, sample, field):
    table = pq.read_table(FOLDER / f"{sample}.parquet")
    numbers = pa.array([None if cell is None else 1 for cell in table[field].to_pylist()])
    pq.write_table(
        table.drop_columns(field).append_column(field, numbers), tmp_path / "run.parquet"
    )
    result = tracekit.analyze(tmp_path / "run.parquet")
    assert result.verdict.upper() in render_report(result, result.require_execution())


def test_a_recorded_balance_is_unknown_after_a_transfer_without_an_amount():
    execution = run(
        "snapshot",
        ("a", "init", {"balance": 10}),
        ("a", "marker", {"kind": "send", "message": 1, "peer": "b"}),
        ("a", "bank.transfer", {"kind": "send", "message": 2, "peer": "b"}),
        ("a", "bank.transfer", {"kind": "send", "message": 3, "peer": "b", "balance": 4}),
    )
    assert [row_of(execution, f"a:{seq}", "a")["balance"] for seq in range(4)] == [
        "10",
        "10",
        "?",
        "4",
    ]

"""A table with plain names gets its verdict without options, and keeps it when more is logged.

The runs and their judges are those of `test_proofs.py`, but nothing describes the rows.
"""

import random

import pytest

import tracekit
from tests.laws.containers import as_csv, as_csv_of_pandas, as_json_lines, as_parquet, list_columns
from tests.laws.plain_tables import (
    in_plain_words,
    respelled,
    with_clocks,
    with_messages,
    with_unrelated_columns,
)
from tests.laws.proofs.runs import (
    PASSED,
    SUBJECTS,
    UNKNOWN,
    VIEWS,
    VIOLATED,
    find_proven_run,
    record,
)
from tests.laws.proofs.views import Layout

CONTAINERS = (as_parquet, as_csv, as_json_lines, as_csv_of_pandas)
DECIDED = {
    PASSED: {
        "raft": SUBJECTS["raft"].views,
        "clocks": ["lamport-all", "lamport-messages", "lamport-stamps", "lamport-receipts"],
        "snapshots": ["cut", "all"],
        "causal": ["calls"],
        "eventual": ["calls", "states"],
    },
    VIOLATED: {
        "raft": ["elections", "proposals", "applied", "whole-logs", "all"],
        "snapshots": ["cut"],
        "eventual": ["states"],
    },
}
"""By verdict and subject, the views that leave a draft no doubt."""


def choose_run(name, view_name, number, truth):
    """Returns the rows in plain words, and the options that say what a store promises."""
    subject = SUBJECTS[name]
    view = subject.views[view_name]
    layout = Layout("csv", False, ("none", "logged")[number % 2], timed=number % 4 < 2)
    if truth == PASSED:
        rows = record(subject, view, layout, number)
    else:
        bugs = random.Random(number).sample(subject.bugs, len(subject.bugs))
        rows, _ = find_proven_run(subject, view, layout, bugs, number)
    options = {key: value for key, value in view.options.items() if key != "complete"}
    return in_plain_words(rows), options


def exit_code(rows, options, folder, number):
    blank = dict.fromkeys(list_columns(rows))
    save = CONTAINERS[number % len(CONTAINERS)]
    records = rows if save is as_json_lines else [blank | row for row in rows]
    try:
        return tracekit.analyze(save(records, folder / "run"), **options).exit_code
    except tracekit.TracekitError:
        return UNKNOWN  # The table is shown.


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize(("name", "view_name"), VIEWS)
@pytest.mark.parametrize("truth", [PASSED, VIOLATED])
@pytest.mark.parametrize("number", range(4))
def test_a_guess_gives_no_wrong_verdict(name, view_name, truth, number, tmp_path):
    rows, options = choose_run(name, view_name, number, truth)
    got = exit_code(rows, options, tmp_path, number)
    assert got in ((truth,) if view_name in DECIDED[truth].get(name, ()) else (truth, UNKNOWN))


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize(("name", "view_name"), VIEWS)
@pytest.mark.parametrize("truth", [PASSED, VIOLATED])
@pytest.mark.parametrize("number", range(2))
def test_logging_more_or_respelling_loses_no_verdict(name, view_name, truth, number, tmp_path):
    rows, options = choose_run(name, view_name, number, truth)
    before = exit_code(rows, options, tmp_path, number)
    allowed = {truth, before}

    tables = {"unrelated": with_unrelated_columns(rows), "respelled": respelled(rows)}
    if name != "clocks":
        tables["clocks"] = with_clocks(rows)
    if name not in ("clocks", "snapshots"):  # Their messages are evidence.
        tables["messages"] = with_messages(rows)
        tables["everything"] = respelled(with_unrelated_columns(with_clocks(with_messages(rows))))
    after = {how: exit_code(table, options, tmp_path, number) for how, table in tables.items()}
    assert {how: code for how, code in after.items() if code not in allowed} == {}


def list_commits(truth):
    steps = [("tm", "prepare"), ("p1", "vote_yes"), ("p2", "vote_yes"), ("tm", "commit")]
    steps += [("p1", "commit"), ("p2", "abort" if truth == VIOLATED else "commit")]
    return [{"node_id": node, "event_type": step, "txn_id": "t1"} for node, step in steps]


def list_holds(truth):
    steps = [(f"n{turn % 2}", step) for turn in range(5) for step in ("enter_cs", "exit_cs")]
    if truth == VIOLATED:
        steps[3], steps[4] = steps[4], steps[3]
    return [{"node_id": node, "event_type": step} for node, step in steps]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("list_rows", [list_commits, list_holds])
@pytest.mark.parametrize("truth", [PASSED, VIOLATED])
def test_commits_and_locks_keep_their_verdicts_too(list_rows, truth, tmp_path):
    rows = [row | {"time_ms": 100 * number} for number, row in enumerate(list_rows(truth))]
    chatty = with_messages(rows)
    tables = [rows, chatty, with_unrelated_columns(rows), respelled(with_clocks(chatty))]
    assert [exit_code(table, {}, tmp_path, 0) for table in tables] == [truth] * len(tables)

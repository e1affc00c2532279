"""A guess is shown kind by kind, and what is saved of it also judges other runs."""

import json
import pickle
import tomllib

import pandas as pd
import pytest

import tracekit
from tests.support.case_manifests import CASES
from tests.support.commands import run_here
from tracekit.analysis.converting.saved_drafts import choose_text, write_mapping
from tracekit.inputs.find.paths import find_files
from tracekit.inputs.read.tables import as_text
from tracekit.inputs.whole import runs
from tracekit.inputs.whole.row_kinds import sample
from tracekit.inputs.whole.row_kinds.proposing import propose
from tracekit.trace.provenance.proposals import Proposal, name_mapping

HEADER = "thread,method,key,value,status,start_ms,end_ms\n"
CALLS = "c1,SET,x,1,200,100,110\nc1,SET,x,2,200,200,210\nc2,GET,x,2,200,300,310\n"
PING = "c2,PING,,,200,400,410\n"
LEADERS = "10:00:01 n1 became leader for term 1\n10:00:02 n2 became leader for term 2\n"
SECRET = "10:00:03 n2 connected to the database with password swordfish\n"


@pytest.fixture
def log(tmp_path):
    path = tmp_path / "calls.csv"
    path.write_text(HEADER + CALLS + PING)
    return path


def proposal_of(*sources, **settings):
    accounts = tracekit.analyze(list(sources), **settings).trace.accounts
    [proposal] = {account.proposal for account in accounts}
    return proposal


def kinds_of(proposal):
    return [(kind.count, kind.line, kind.retold) for kind in proposal.kinds]


def save(log, *corrections):
    mapping = log.with_suffix(".toml")
    mapping.write_text(write_mapping(find_files([str(log)]), corrections)[0], encoding="utf-8")
    return mapping


def judge(log, mapping):
    return tracekit.analyze(log, format=str(mapping)).exit_code


def test_each_kind_is_split_by_its_outcome_and_retold(log):
    log.write_text(HEADER + CALLS + PING + "c3,SET,x,3,503,500,510\nc3,GET,y,,404,600,610\n")
    proposal = proposal_of(log)
    assert proposal.summary == "a store; processes from thread: c1, c2 and c3"
    assert proposal.shared.startswith("process={thread} key={key} value={value} outcome={status}")
    assert kinds_of(proposal) == [
        (2, "method=SET status=200 => write", "c1 wrote 1 to x"),
        (
            1,
            "method=SET status=503 => write outcome=info",
            "c3 called write(x, 3); the outcome is unknown",
        ),
        (1, "method=GET status=200 => read", "c2 read 2 from x"),
        (1, "method=GET status=404 => read", "c3 found nothing in y"),
        (1, "method=PING => ignore", ""),
    ]
    assert pickle.loads(pickle.dumps(proposal)) == proposal


@pytest.mark.parametrize("name", ["calls.jsonl", "calls.json", "calls.parquet"])
def test_the_container_does_not_change_the_kinds(log, name):
    frame = pd.read_csv(log).convert_dtypes()
    other = log.with_name(name)
    if other.suffix == ".parquet":
        frame.to_parquet(other)
    else:
        frame.to_json(other, orient="records", lines=other.suffix == ".jsonl")
    assert kinds_of(proposal_of(other)) == kinds_of(proposal_of(log))


def test_corrections_are_shown_and_saved_in_the_tables_own_columns(log):
    log.write_text(HEADER.replace("thread", "agent") + CALLS + "c9,GET,x,7,200,500,510\n")
    corrections = ["* => process={agent}", "agent=c9 => ignore"]
    proposal = proposal_of(log, lines=corrections)
    assert "process={agent}" in proposal.shared
    assert (1, "agent=c9 => ignore", "") in kinds_of(proposal)
    mapping = save(log, *corrections)
    assert "lines" in tomllib.loads(mapping.read_text()) and judge(log, mapping) == 0


def test_the_files_of_a_run_share_one_proposal(tmp_path):
    logs = [tmp_path / f"client-{number}.csv" for number in (1, 2)]
    logs[0].write_text(HEADER + CALLS)
    logs[1].write_text(HEADER + "c3,GET,x,2,200,500,510\nc3,SET,x,3,200,600,610\n")
    proposal = proposal_of(*logs, join=True)
    assert proposal.name == "client.toml"
    assert [kind.count for kind in proposal.kinds] == [3, 2]


def test_mappings_get_distinct_names(tmp_path):
    logs = [tmp_path / "run7" / name for name in ("n1.log", "n2.log")]
    assert name_mapping(*logs) == "run7.toml"
    assert name_mapping(*logs, taken=["run7.toml"]) == "run7-2.toml"
    assert name_mapping(tmp_path / "tracekit.csv") == "log.toml"


def test_a_large_log_is_counted_at_its_start(log, monkeypatch):
    log.write_text(HEADER + CALLS + "c1,DEL,x,,200,400,410\n")
    bare = Proposal(name="calls.toml", text=proposal_of(log).text)
    monkeypatch.setattr(sample, "MAX_BYTES", len(HEADER + CALLS) - 2)
    proposal = propose(bare, [log])
    assert proposal.remarks == (
        "The counts cover only the first 3 rows.",
        "Also guessed, from later rows: DEL => write.",
    )
    assert not proposal.as_lines and proposal.text == bare.text


def test_missing_roles_and_unused_columns_are_named(log):
    log.write_text("zone,method,value,time_ms\nup,SET,1,100\ndown,GET,1,200\n")
    remarks = " ".join(proposal_of(log).remarks)
    assert all(words in remarks for words in ("the process", "call began", "a key", "vary: zone"))


@pytest.mark.parametrize(
    "unread", [SECRET, "10:00:03 n3 won the vote and is leader now in term 3 with swordfish\n"]
)
def test_an_unread_line_is_shown_and_saved_by_its_first_words(tmp_path, unread):
    log = tmp_path / "run.log"
    log.write_text(LEADERS + unread)
    proposal = proposal_of(log)
    assert " ".join(unread.split()[2:5]) + " ..." in str(proposal)
    assert "swordfish" not in f"{proposal}{proposal.text}{proposal.as_lines}{save(log).read_text()}"


def test_a_table_is_saved_as_one_entry_for_each_label(log):
    saved = tomllib.loads(save(log).read_text())
    assert saved["lines"] == {
        "*": "process={thread} key={key} value={value} outcome={status} "
        "start_ms={start_ms} time_ms={end_ms}",
        "method=SET": "write?",
        "method=GET": "read?",
        "method=PING": "ignore",
    }
    log.write_text(HEADER + PING + CALLS + "c2,GET,x,2,200,500,510\n")
    assert tomllib.loads(save(log).read_text()) == saved


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("rows", "code"),
    [
        ("", 0),
        ("c2,GET,x,1,200,500,510\n", 1),
        ("c2,GET,x,,404,500,510\n", 1),
        ("c1,SET,x,3,503,500,510\nc2,GET,x,2,200,600,610\n", 0),
        ("c1,SET,x,3,timeout,500,510\nc2,GET,x,3,200,600,610\n", 0),
        ("c2,GET,x,,503,500,510\n", 0),
        ("c1,SET,x,3,weird,500,510\nc2,GET,x,2,200,600,610\n", 3),
        ("c1,SET,x,3,,500,510\nc2,GET,x,2,200,600,610\n", 3),
        ("c1,SET,x,3,weird,500,510\n", 3),
        ("c1,ZAP,x,,200,500,510\n", 3),
        ("c1,ZAP,x,,200,500,510\nc2,GET,x,,404,600,610\n", 3),
        ("c1,SWAP,x,1,200,500,510\nc2,GET,x,1,200,600,610\n", 3),
    ],
)
def test_a_saved_table_judges_rows_that_it_has_not_seen(log, rows, code):
    mapping = save(log)
    log.write_text(HEADER + CALLS + rows)
    assert judge(log, mapping) == code


def test_a_column_that_did_not_vary_is_still_read_in_other_runs(log):
    rows = "node,event,role,term\nn1,become_leader,leader,1\nn2,tick,follower,1\n"
    log.write_text(rows)
    mapping = save(log)
    log.write_text(rows + "n2,tick,leader,1\n")
    assert judge(log, mapping) == 1


def test_one_edit_corrects_a_label(log):
    mapping = save(log)
    mapping.write_text(mapping.read_text().replace('"ignore"', '"read?"'))
    log.write_text(HEADER + CALLS + "c2,PING,x,1,200,400,410\n")
    assert judge(log, mapping) == 1


def test_an_open_question_blocks_the_verdict_until_its_line_is_deleted(log):
    log.write_text("node,op,key,value,timestamp\nr1,write,x,1,1\nr1,write,x,2,2\nr1,read,x,1,3\n")
    mapping = save(log)
    lines = mapping.read_text().splitlines()
    asked = next(number for number, line in enumerate(lines) if line.startswith("unsure.process"))
    assert "delete" in lines[asked - 1] and "process={node}" in lines[asked + 1]
    assert judge(log, mapping) == 3
    del lines[asked]
    mapping.write_text("\n".join(lines))
    assert judge(log, mapping) == 1


HARD_TO_SAVE = (
    "commit-after-a-failed-prepare",
    "control-no-header",
    "draft-takes-all-forks-for-one",
    "journal-newest-first",
    "one-step-in-two-lines",
    "recorded-message-is-no-state",
    "second-start-is-a-restart",
    "server-logs-hide-stale-read",
    "servers-log-the-same-requests",
    "textbook-pkv-ok",
    "textbook-prepl-ok",
    "two-tests-in-one-output",
)
"""Cases with doubts, wrappers or several kinds of logs. The law on proposals tries every case."""


@pytest.mark.sweep(quick=2)
@pytest.mark.timeout(60)
@pytest.mark.parametrize("name", HARD_TO_SAVE)
def test_a_saved_proposal_gives_the_verdicts_of_the_guess(name, tmp_path, monkeypatch):
    [case] = (case for case in CASES if case["name"] == name)
    readings = {}
    read_logs = runs._read_logs

    def spy(paths, files, config, *others):
        logs, errors = read_logs(paths, files, config, *others)
        for account in (account for log in logs for account in log.accounts):
            if account.proposal:
                readings.setdefault(account.proposal, (files, config))
        return logs, errors

    def list_verdicts(*options):
        done = run_here(["analyze", *options, "--format", "json"], case["folder"])
        result = json.loads(done.stdout or "{}")
        checks = [one for run in result.get("runs") or [result] for one in run.get("checks", ())]
        return [
            (check["check"], check["verdict"])
            for check in checks
            if check["required"] and check["verdict"] != "not_applicable"
        ]

    with monkeypatch.context() as patch:
        patch.setattr(runs, "_read_logs", spy)
        guessed = list_verdicts(*case["run"])
    assert readings
    monkeypatch.chdir(case["folder"])
    options = [word for word in case["run"] if word not in ("--from", "infer", "--accept")]
    for proposal, (files, config) in readings.items():
        assert proposal.kinds
        (tmp_path / proposal.name).write_text(choose_text(proposal, files, config), "utf-8")
        options += ["--from", str(tmp_path / proposal.name)]
    assert list_verdicts(*options) == guessed


def test_a_table_with_long_lists_is_counted_at_its_start(log, monkeypatch):
    frame = pd.read_csv(log).convert_dtypes()
    frame["padding"] = [[0] * 100] * len(frame)
    table = log.with_suffix(".parquet")
    frame.to_parquet(table)
    assert proposal_of(table).as_lines

    monkeypatch.setattr(as_text, "first_rows", lambda rows: rows.slice(0, 3))
    proposal = proposal_of(table, format="infer")
    assert "The counts cover only the first 3 rows." in proposal.remarks
    assert not proposal.as_lines

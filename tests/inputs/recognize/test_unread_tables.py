"""An unknown table gets a proposal with every kind of row, which is ready to be filled in."""

import tomllib
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command
from tests.laws.containers import FILES, as_csv, as_frame, as_json_lines, as_parquet
from tracekit.inputs.whole.unread import propose_unread

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]
KINDS = [{"what": "shelved", "era": 2, "bay": 7, "cargo": "x=1"}] * 12
KINDS += [{"what": "was crowned", "era": 2}] * 2
ROWS = [
    {"who": f"n{at % 5}", "at": f"2026-05-01T10:00:{at:02}Z", **row} for at, row in enumerate(KINDS)
]


def propose(rows, container=as_csv):
    return propose_unread([Path(container(rows, "run"))])


@pytest.mark.parametrize("container", FILES)
def test_the_proposal_leads_to_a_verdict_once_it_has_a_verb(container):
    file = container(ROWS, "run")
    code, output = command("analyze", file)
    assert code == 2 and ("TK103" if file.endswith("parquet") else "TK201") in output
    assert '* => process={who} 2 × what="was crowned" => VERB era=2' in output
    assert '12 × what=shelved => VERB bay=7 cargo="x=1" era=2' in output.replace("7.0", "7")
    assert "No check reads bay, cargo or era" in output

    with pytest.raises(tracekit.TracekitError) as error:
        tracekit.analyze(file)
    proposal = error.value.proposal
    Path(proposal.name).write_text(proposal.text, "utf-8")
    code, output = command("analyze", file, "--from", "run.toml")
    assert code == 2 and "replace VERB" in output
    filled = proposal.text.replace('"VERB"', '"leader term={era}"', 1)
    Path("run.toml").write_text(filled.replace('"VERB"', '"ignore"'), "utf-8")
    assert command("analyze", file, "--from", "run.toml")[0] == 1


def test_a_frame_gets_a_proposal_in_the_words_of_python():
    with pytest.raises(tracekit.TracekitError, match='2 × what="was crowned" => VERB') as error:
        tracekit.analyze(as_frame(ROWS, ""))
    assert error.value.code == "TK320" and len(error.value.proposal.kinds) == 2
    assert "lines=" in error.value.help and "--accept" not in error.value.help


@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
def test_rare_kinds_come_first_and_the_mapping_has_all(container):
    common = [{"what": letter * 3, "who": "n1"} for letter in "abcdefghijklmnopqrstuvwxyz"] * 500
    proposal = propose([*common, {"what": "zenith", "who": "n2", "era": 9}, *common], container)
    first = proposal.kinds[0]
    assert (first.line, first.count, first.retold) == ("what=zenith => VERB", 1, "era=9 who=n2")
    assert len(tomllib.loads(proposal.text)["lines"]) == 1 + 27
    assert "15 more kinds" in str(proposal) and "era=9" not in proposal.text


@pytest.mark.parametrize(
    ("cells", "shared"),
    [
        ({"client": "c1", "key": "x", "value": 1}, "process={client} key={key} value={value}"),
        ({"client": "c1", "node": "n1", "item": "x", "data": 1}, ""),
        ({"start_us": 1, "latency_ms": 2}, "start_us={start_us} took_ms={latency_ms}"),
        ({"start": 1, "end": 2}, ""),
        ({"timestamp": 1_800_000_000_000, "took_ms": 2}, ""),
        ({"status": "timeout"}, "outcome={status}"),
        ({"status": "asleep"}, ""),
    ],
)
def test_only_plainly_named_columns_get_a_role(cells, shared):
    proposal = propose([{"what": what, **cells} for what in ("flung", "caught")] * 3)
    assert proposal.shared == shared
    assert ("No column is plainly the process" in str(proposal)) == ("process=" not in shared)


@pytest.mark.parametrize(
    ("column", "cells"),
    [("payload", ("coins", "marker")), ("code", (200, 404)), ("phase", ("call", "return"))],
)
def test_a_kind_is_split_by_a_column_that_says_more(column, cells):
    rows = [{"what": "flung", column: cell} for cell in cells] + [{"what": "idle"}]
    kinds = {kind.rows for kind in propose(rows * 3).kinds}
    assert kinds == {"what=idle", *(f"what=flung {column}={cell}" for cell in cells)}


def test_a_kind_of_write_that_is_left_open_is_an_error_and_no_false_alarm():
    calls = [("put", 1), ("get", 1), ("bump", 2), ("get", 2)]
    rows = [
        {"client": "c1", "op": op, "key": "x", "value": value, "start_ms": 9 * at, "took_ms": 1}
        for at, (op, value) in enumerate(calls)
    ]
    text = propose(rows).text.replace('put" = "VERB', 'put" = "write')
    Path("run.toml").write_text(text.replace('get" = "VERB', 'get" = "read'), "utf-8")
    assert command("analyze", "run.csv", "--from", "run.toml")[0] == 2


def test_a_json_log_keeps_its_errors_and_last_lines():
    failure = {**ROWS[-1], "what": "gave up", "level": "error", "msg": "the disk is full"}
    _, output = command("analyze", as_json_lines([*ROWS, failure], "run"))
    assert "LAST LINES" in output and "the disk is full" in output and "kinds of row" in output


def test_sentences_in_json_still_get_templates():
    rows = [{"name": "shop", "msg": f"n{at % 3} shelved crate {at}"} for at in range(20)]
    _, output = command("analyze", as_json_lines(rows, "run"))
    assert "shelved crate {}" in output and "kinds of row" not in output


def test_cells_stay_text():
    rows = [{"what": "it's $(x)", "note": "\x1b[2J\n::error::"}, {"what": "idle"}] * 3
    proposal = propose(rows, as_parquet)
    assert "\x1b" not in str(proposal) and "\n::" not in str(proposal)
    assert 'what="it\'s $(x)"' in tomllib.loads(proposal.text)["lines"]


def test_per_is_suggested_once_for_a_log_of_json_lines():
    rows = [
        {"at": f"2026-05-01T10:00:{at:02}Z", "what": what, "order_id": f"ord-{at}"}
        for at in range(20)
        for what in ("weighed", "shelved")
    ]
    output = command("analyze", as_json_lines(rows, "run"))[1]
    assert output.count("--per order_id") == 1

"""A table that gets no verdict is shown as a table."""

import shlex
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command
from tests.laws.containers import FILES, as_csv, as_frame, as_json_lines, as_parquet
from tracekit.inputs.recognize.tables.advice import advise
from tracekit.inputs.recognize.tables.overview import survey_tables

pytestmark = [pytest.mark.usefixtures("in_own_folder"), pytest.mark.slow]
KINDS = [{"what": "shelved", "era": 2, "bay": 7, "cargo": "x=1"}] * 12
KINDS += [{"what": "was crowned", "era": 2}] * 2
ROWS = [
    {"who": f"n{at % 5}", "at": f"2026-05-01T10:00:{at:02}Z", **row} for at, row in enumerate(KINDS)
]


def options_in(text):
    return [
        word for line in text.splitlines() if line.startswith("  --") for word in shlex.split(line)
    ]


@pytest.mark.parametrize("container", FILES)
def test_the_options_that_it_shows_lead_to_a_verdict(container):
    file = container(ROWS, "run")
    code, output = command("analyze", file)
    assert code == 2 and ("TK103" if file.endswith("parquet") else "TK201") in output
    assert 'was crowned 2 shelved 12 bay=7 cargo="x=1"' in output.replace("7.0", "7")
    assert "every row who (5 values), at (a time), era=2" in output

    options = options_in(advise(survey_tables([Path(file)])).replace("VERB", "leader term={era}"))[
        :4
    ]
    assert command("analyze", file, *options)[0] == 1


def test_a_frame_is_shown_too():
    with pytest.raises(tracekit.TracekitError, match=r"was crowned +2") as error:
        tracekit.analyze(as_frame(ROWS, ""))
    assert error.value.code == "TK320"


@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
def test_rare_kinds_are_not_the_ones_left_out(container):
    common = [{"what": letter * 3, "who": "n1"} for letter in "abcdefghijklmnopqrstuvwxyz"] * 500
    rows = [*common, {"what": "zenith", "who": "n2", "era": 9}, *common]
    table = str(survey_tables([Path(container(rows, "run"))])).partition("\n\n")[0].splitlines()
    assert len(table) == 20 and table[1].split() == ["zenith", "1", "era=9"]
    assert table[-2].split()[:3] == ["10", "more", "10,000"]


def test_a_json_log_keeps_its_errors_and_last_lines():
    failure = {**ROWS[-1], "what": "gave up", "level": "error", "msg": "the disk is full"}
    _, output = command("analyze", as_json_lines([*ROWS, failure], "run"))
    assert "LAST LINES" in output and "the disk is full" in output and "every row" in output


def test_sentences_in_json_still_get_templates():
    rows = [{"name": "shop", "msg": f"n{at % 3} shelved crate {at}"} for at in range(20)]
    _, output = command("analyze", as_json_lines(rows, "run"))
    assert "shelved crate {}" in output and "every row" not in output


def test_a_draft_with_an_open_question_shows_the_table():
    rows = [
        {"client": "a", "op": op, "key": "x", "value": f"{op}{at}"}
        for at, op in enumerate(["write", "read"] * 8)
    ]
    code, output = command("analyze", as_csv(rows, "run"))
    assert code == 3 and "--line 'op=read => VERB'" in output
    assert "answer the question" not in output


def test_cells_stay_text():
    rows = [{"what": "it's $(x)", "note": "\x1b[2J\n::error::"}, {"what": "idle"}] * 3
    text = advise(survey_tables([Path(as_parquet(rows, "run"))]))
    assert "\x1b" not in text and "\n::" not in text
    assert options_in(text)[-1] == 'what="it\'s $(x)" => VERB'


def test_per_is_suggested_once_for_a_log_of_json_lines():
    rows = [
        {"at": f"2026-05-01T10:00:{at:02}Z", "what": what, "order_id": f"ord-{at}"}
        for at in range(20)
        for what in ("weighed", "shelved")
    ]
    output = command("analyze", as_json_lines(rows, "run"))[1]
    assert output.count("--per order_id") == 1

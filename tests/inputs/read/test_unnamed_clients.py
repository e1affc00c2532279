"""The clients of a table are not accused as one, only because nothing says which column names them."""

import pytest

import tracekit
from tests.support.commands import run_here

HOLDS, VIOLATED, UNKNOWN = 0, 1, 3
VERBS = [
    *("--line", "op=write => write key={key} value={value}"),
    *("--line", "op=read => read key={key} value={value}"),
    *("--line", "* => start_ms={start_ms} time_ms={end_ms}"),
]
READINGS = pytest.mark.parametrize("reading", [[], VERBS], ids=["guessed", "verbs"])
BOB_LAGS = "ann,write,1 ann,write,2 bob,read,1 bob,read,2"
ANN_LAGS = "ann,write,1 ann,write,2 ann,read,1 bob,read,2"


def write_table(folder, calls):
    rows = [f"{call},x,{100 * k + 100},{100 * k + 110}" for k, call in enumerate(calls.split())]
    (folder / "run.csv").write_text("\n".join(["tag,op,value,key,start_ms,end_ms", *rows, ""]))


def analyze(folder, *arguments):
    return run_here(["analyze", *arguments], folder)


@pytest.mark.slow
@READINGS
@pytest.mark.parametrize(
    ("calls", "model", "code"),
    [
        (BOB_LAGS, "causal", UNKNOWN),
        (ANN_LAGS, "causal", VIOLATED),
        (BOB_LAGS, "linearizable", VIOLATED),
        (BOB_LAGS.replace("bob", "ann"), "causal", VIOLATED),
        (BOB_LAGS.replace("ann", "3").replace("bob", "4"), "causal", VIOLATED),
        (BOB_LAGS.replace("read,1", "read,2"), "causal", HOLDS),
    ],
    ids=["other-client", "same-client", "real-time", "one-name", "numbers", "correct"],
)
def test_a_violation_stands_if_it_holds_for_each_name(reading, calls, model, code, tmp_path):
    write_table(tmp_path, calls)
    assert analyze(tmp_path, "run.csv", *reading, "--expect", model).returncode == code


@pytest.mark.slow
@READINGS
def test_the_step_that_names_the_column_decides(reading, tmp_path):
    write_table(tmp_path, BOB_LAGS)
    command = ["run.csv", *reading, "--expect", "causal"]
    assert "process={tag}" in analyze(tmp_path, *command).stdout
    assert analyze(tmp_path, *command, "--line", "* => process={tag}").returncode == HOLDS


@pytest.mark.slow
@READINGS
@pytest.mark.parametrize("by_python", [False, True])
@pytest.mark.parametrize(("model", "code"), [("causal", UNKNOWN), ("linearizable", VIOLATED)])
def test_converting_keeps_the_verdict(reading, by_python, model, code, tmp_path):
    write_table(tmp_path, BOB_LAGS)
    if by_python:
        trace = tracekit.read_trace(tmp_path / "run.csv", lines=reading[1::2])
        tracekit.write_parquet(trace, tmp_path / "run.parquet")
    else:
        run_here(["convert", "run.csv", *reading, "-o", "run.parquet"], tmp_path)
    assert analyze(tmp_path, "run.parquet", "--expect", model).returncode == code


@pytest.mark.slow
def test_a_client_may_have_a_full_name(tmp_path):
    write_table(tmp_path, BOB_LAGS)
    table = tmp_path / "run.csv"
    table.write_text(table.read_text().replace("bob", "Bob Lee"))
    assert analyze(tmp_path, "run.csv", "--expect", "causal").returncode == UNKNOWN

"""A table that says only when calls began does not show when a write was over."""

import pytest

from tests.support.commands import run_here

pytestmark = pytest.mark.slow

HOLDS, VIOLATED, UNKNOWN = 0, 1, 3
SLOW_WRITE = "ann,write,1 ann,write,2 bob,read,1 bob,read,1 bob,read,2"
MISSED_OWN_WRITE = "ann,write,1 ann,write,2 bob,read,2 ann,read,1"
FRESH_READS = "ann,write,1 bob,read,1 ann,write,2 bob,read,2"


def write_table(folder, time_column, calls):
    rows = [f"{100 * k + 100},{call}" for k, call in enumerate(calls.split())]
    (folder / "run.csv").write_text("\n".join([f"{time_column},client,op,value", *rows, ""]))


@pytest.mark.parametrize(
    ("time_column", "calls", "code"),
    [
        ("start_ms", SLOW_WRITE, UNKNOWN),
        ("invoked_at", SLOW_WRITE, UNKNOWN),
        ("end_ms", SLOW_WRITE, VIOLATED),
        ("start_ms", MISSED_OWN_WRITE, VIOLATED),
        ("start_ms", FRESH_READS, HOLDS),
    ],
)
def test_a_violation_stands_only_if_it_needs_no_end(time_column, calls, code, tmp_path):
    write_table(tmp_path, time_column, calls)
    assert run_here(["analyze", "run.csv"], tmp_path).returncode == code

    assert run_here(["convert", "run.csv", "-o", "run.parquet"], tmp_path).returncode == 0
    assert run_here(["analyze", "run.parquet"], tmp_path).returncode == code


def test_the_step_asks_for_the_ends(tmp_path):
    write_table(tmp_path, "start_ms", SLOW_WRITE)
    output = run_here(["analyze", "run.csv"], tmp_path).stdout
    assert "log when each call ends too" in " ".join(output.split())


def test_the_doubt_outlives_a_conversion(tmp_path):
    write_table(tmp_path, "start_ms", SLOW_WRITE)
    assert run_here(["convert", "run.csv", "-o", "run.parquet"], tmp_path).returncode == 0
    converted = run_here(["analyze", "run.parquet"], tmp_path)
    assert converted.returncode == UNKNOWN
    assert "=> VERB" not in converted.stderr
    assert " ".join(converted.stdout.split()).count("no column says when it ended") == 1

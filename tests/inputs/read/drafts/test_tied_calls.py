"""A table without a process column keeps its verdict when it is converted, even if calls tie."""

import pytest

from tests.support.commands import run_here


@pytest.mark.slow
@pytest.mark.parametrize(
    ("calls", "code"),
    [
        ("put,b,37,2,2 get,b,37,2,2 get,b,37,3,4", 0),
        ("get,b,37,2,2 put,b,37,2,2 get,b,37,3,4", 3),
        ("get,b,37,2,2 put,b,37,2,2 get,b,5,3,4", 1),
    ],
)
def test_converting_keeps_the_verdict(calls, code, tmp_path):
    rows = ["op,key,value,start_s,end_s", "put,b,5,0,0", *calls.split()]
    (tmp_path / "run.csv").write_text("\n".join([*rows, ""]))
    assert run_here(["analyze", "run.csv"], tmp_path).returncode == code
    assert run_here(["convert", "run.csv", "-o", "run.parquet"], tmp_path).returncode == 0
    assert run_here(["analyze", "run.parquet"], tmp_path).returncode == code

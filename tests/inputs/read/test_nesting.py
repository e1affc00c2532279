"""Deeply nested input is refused or skipped with a message. It never exhausts the stack."""

from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import tracekit
from tracekit.errors import TracekitError

DEPTHS = [400, 900, 1000, 20_000]
"""Parsers and writers give up at different depths around 1,000."""
EVENT = '{"process":"a","kind":"internal"}\n'
pytestmark = pytest.mark.parametrize("depth", DEPTHS)


def nested(depth: int) -> str:
    return "[" * depth + "1.0" + "]" * depth


def read_and_analyze(path: Path, mapping: Path | None = None) -> None:
    """The outcome must be a result or a TracekitError, and about this file."""
    try:
        message = str(tracekit.analyze(tracekit.read_trace(path, mapping and str(mapping))))
    except TracekitError as error:
        message = str(error)
    assert path.name in message


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    "entry", ["version", "run", "processes", "columns", "set_aside", "complete"]
)
def test_deep_nesting_in_the_header_of_json_lines(tmp_path: Path, entry: str, depth: int) -> None:
    (tmp_path / "run.jsonl").write_text(
        f'{{"tracekit.{entry}":{{"notes":{nested(depth)}}}}}\n{EVENT}'
    )
    with pytest.raises(TracekitError, match="nested too deeply") as caught:
        tracekit.read_trace(tmp_path / "run.jsonl")
    assert caught.value.code == "TK107"


@pytest.mark.parametrize(
    ("entry", "form"),
    [
        ("run", '{"notes":%s}'),
        ("processes", "%s"),
        ("set_aside", '{"counts":{"x":1},"first":[{"place":"","reason":%s}]}'),
    ],
)
def test_deep_nesting_in_the_metadata_of_parquet(
    tmp_path: Path, entry: str, form: str, depth: int
) -> None:
    table = pa.table({"process": ["a"], "kind": ["internal"]})
    pq.write_table(
        table.replace_schema_metadata({f"tracekit.{entry}": form % nested(depth)}),
        tmp_path / "t.parquet",
    )
    read_and_analyze(tmp_path / "t.parquet")


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("field", ["value", "vclock", "txn", "lamport", "other"])
def test_deep_nesting_in_a_field(tmp_path: Path, field: str, depth: int) -> None:
    (tmp_path / "run.jsonl").write_text(
        f'{EVENT}{{"process":"a","kind":"internal","{field}":{nested(depth)}}}\n'
    )
    (tmp_path / "run.csv").write_text(f"process,kind,{field}\na,internal,{nested(depth)}\n")
    read_and_analyze(tmp_path / "run.jsonl")
    read_and_analyze(tmp_path / "run.csv")


def test_deep_nesting_in_the_header_of_csv(tmp_path: Path, depth: int) -> None:
    (tmp_path / "run.csv").write_text(f"process,kind,{nested(depth)}\na,internal,1\n")
    read_and_analyze(tmp_path / "run.csv")


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("table", ["run", "event"])
def test_deep_nesting_in_a_mapping(tmp_path: Path, table: str, depth: int) -> None:
    (tmp_path / "run.log").write_text(EVENT)
    for line in (f"notes = {nested(depth)}", "notes" + ".a" * min(depth, 2000) + " = 1"):
        (tmp_path / "m.toml").write_text(f"[{table}]\n{line}\n")
        with pytest.raises(TracekitError, match="nested too deeply") as caught:
            tracekit.read_trace(tmp_path / "run.log", str(tmp_path / "m.toml"))
        assert caught.value.code == "TK204"

"""Text from a log stays text when a CSV file is opened in a spreadsheet, and comes back
unchanged.
"""

import csv
import io
import re
from dataclasses import replace
from pathlib import Path

import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.strategies import examples, trace_of
from tracekit.base.spreadsheet import escape, has_formulas, unescape
from tracekit.cli.main import main
from tracekit.inputs.whole.one_file import read_trace
from tracekit.registry import exports

FORMULAS = [
    '=HYPERLINK("http://localhost/?"&A1,"click")', "+SUM(1,2)", "-2+3+cmd|' /C calc'!A0", "@SUM(1)", " =1+1", "\t=1+1",
    "x;=1+1;", 'x;"=1+1;', "x\n=1+1;", "x;-2+SUM(1);",
]  # fmt: skip
HARMLESS = ["-5", "+5", "-1.5e-3", "-inf", "-", "a=b", "it's", "1;-2", "a\n- b", '"=x"', ""]


def formulas_in(text: str) -> list[str]:
    """The cells that a spreadsheet would evaluate, whichever separator its locale has."""
    tables = (
        csv.reader(io.StringIO(text, newline=""), delimiter=delimiter) for delimiter in ",;\t"
    )
    cells = (cell for table in tables for row in table for cell in row)
    return [cell for cell in cells if re.match(r' *"*(=|[-+@].*[(|])', cell)]


@examples(500)
@given(st.text("'=+-@;\t\n\r\" (1e.x", max_size=7))
def test_escaping_is_reversible(text: str) -> None:
    cells = pa.array([text, None])
    assert unescape(escape(cells)) == cells
    assert has_formulas(cells) == (escape(cells) != cells)


def test_numbers_and_ordinary_text_are_left_alone() -> None:
    assert escape(pa.array(HARMLESS)).to_pylist() == HARMLESS


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("formula", FORMULAS)
@pytest.mark.parametrize("field", ["process", "name", "x.texts"])
def test_a_trace_has_no_formula_and_comes_back_unchanged(
    tmp_path: Path, formula: str, field: str
) -> None:
    rows = [
        {"process": "a", "kind": "internal", "x.n": -1, "x.text": text}
        for text in ("-5", "it's", "x")
    ]
    rows[0][field] = [formula] if field == "x.texts" else formula
    trace = trace_of(rows)
    exports()["tracekit-csv"].write(trace, tmp_path / "run.csv")
    text = (tmp_path / "run.csv").read_bytes().decode()
    assert not formulas_in(text) and text.count('"-1"') == 3 and '"-5"' in text
    again = read_trace(tmp_path / "run.csv")
    assert again.event(0) == trace.event(0) and set(again.columns) - {"source", "line"} == set(
        trace.columns
    )
    assert all(trace.fields(row).items() <= again.fields(row).items() for row in range(3))


def test_the_name_of_a_field_is_escaped_too(tmp_path: Path) -> None:
    exports()["tracekit-csv"].write(
        trace_of([{"process": "a", "kind": "internal", "=A1": "'=x"}]), tmp_path / "r.csv"
    )
    assert not formulas_in((tmp_path / "r.csv").read_text())
    assert read_trace(tmp_path / "r.csv").fields(0)["=A1"] == "'=x"


def test_a_file_without_the_mark_is_read_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "old.csv").write_text("process,kind,name\na,internal,'=1\na,internal,=1\n")
    trace = read_trace(tmp_path / "old.csv")
    assert [trace.fields(row)["name"] for row in range(2)] == ["'=1", "=1"]


def test_a_trace_without_formulas_has_no_mark(tmp_path: Path) -> None:
    trace = trace_of([{"process": "a", "kind": "internal", "name": text} for text in HARMLESS])
    exports()["tracekit-csv"].write(trace, tmp_path / "run.csv")
    assert (tmp_path / "run.csv").read_text().startswith('"process","seq","kind","name"\n')


def test_the_result_of_a_query_has_no_formula(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    trace = trace_of([{"process": "a", "kind": "internal", "name": text} for text in FORMULAS])
    exports()["parquet"].write(trace, tmp_path / "run.parquet")
    with pytest.raises(SystemExit, match="0"):
        main(
            [
                "sql",
                str(tmp_path / "run.parquet"),
                'select name, -1.5 as "=n" from events',
                "--format",
                "csv",
            ]
        )
    text = capsys.readouterr().out
    heading, *rows = csv.reader(io.StringIO(text))
    assert (
        not formulas_in(text)
        and heading == ["name", "'=n"]
        and {row[1] for row in rows} == {"-1.5"}
    )
    assert unescape(pa.array([row[0] for row in rows])).to_pylist() == FORMULAS


@pytest.mark.slow
def test_long_metadata_fits_the_csv_module_and_comes_back(tmp_path: Path) -> None:
    plain = read_trace("history-stale-read")
    # The second piece begins like a formula, and has quotes at its end.
    notes = "=" * 200_000 + '"' * 100_000
    trace = replace(plain, run=replace(plain.run, other={"notes": notes}))
    path = tmp_path / "run.csv"
    exports()["tracekit-csv"].write(trace, path)
    with path.open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    assert len(rows) == len(trace)

    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, sorted(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    again = read_trace(path)
    assert again.run.other["notes"] == notes
    assert not any("metadata" in name for name in again.columns)

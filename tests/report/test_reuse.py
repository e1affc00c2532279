"""The shortcuts of a report: the cache, charts without Plotly, and lists by column."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jinja2
import numpy as np
import pyarrow as pa
import pytest

from tests.report.runs import figure8, hostile, stale_read
from tracekit.report.html import cached, charts, page, render_report
from tracekit.report.html.lists import lists_as_json
from tracekit.report.html.packing import plain
from tracekit.trace.columns import ListColumn, from_arrow


def forget() -> None:
    """Leaves only what a new process would find."""
    page.load_template.cache_clear()
    cached.compress_script.cache_clear()


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.setenv("TRACEKIT_CACHE", str(tmp_path))
    forget()
    yield tmp_path
    forget()


@pytest.mark.slow
def test_a_second_report_compiles_and_compresses_nothing(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = hostile()
    first = render_report(*run)
    forget()
    monkeypatch.delattr(jinja2.Environment, "compile")
    monkeypatch.delattr(cached, "compress")
    assert render_report(*run) == first


@pytest.mark.slow
def test_damaged_files_in_the_cache_are_made_again(folder: Path) -> None:
    run = stale_read()
    first = render_report(*run)
    files = [*folder.rglob("*.template"), *folder.rglob("*.script")]
    assert len(files) > 1
    for file in files:
        file.write_bytes(file.read_bytes()[:-9])
    forget()
    assert render_report(*run) == first


def test_a_changed_template_is_compiled_again(folder: Path) -> None:
    for text in ("old", "new"):
        loader = jinja2.DictLoader({"page": text})
        environment = jinja2.Environment(loader=loader, bytecode_cache=cached.CompiledTemplates())
        assert environment.get_template("page").render() == text


@pytest.mark.parametrize("run", [stale_read, figure8, hostile])
def test_the_page_has_the_charts_that_notebooks_get(run: Any) -> None:
    from plotly.graph_objects import Figure

    def listed(figure: Figure) -> str:
        parts = [trace.to_plotly_json() for trace in figure.data]
        parts.append(figure.update_layout(template="none").layout.to_plotly_json())
        return json.dumps(parts, default=np.ndarray.tolist, sort_keys=True)

    _, execution = run()
    on_page = [Figure(chart) for chart in json.loads(charts.charts_as_json(execution))]
    assert list(map(listed, on_page)) == list(map(listed, charts.charts(execution)))


@pytest.mark.parametrize(
    "members",
    [
        ["a", 'é",', None, "x" * 3000],
        [0.0, -0.0, float("nan"), float("inf"), None],
        [True, False, None],
        [{"f": "read", "key": 2**60}, {"f": None, "key": -1}],
    ],
)
def test_lists_are_written_as_the_json_encoder_writes_them(members: list[Any]) -> None:
    column = from_arrow(pa.array([members, [], members[::-1] * 150, members[:1]]))
    assert isinstance(column, ListColumn)
    for rows in ([2, 1, 3, 0], [1], []):
        expected = [
            json.dumps(plain(column.at(row)), ensure_ascii=False, separators=(",", ":"))
            for row in rows
        ]
        assert lists_as_json(column, np.array(rows, np.int64)) == expected

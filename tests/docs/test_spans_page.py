"""The example on the page of spans: what is read, and the events that it makes."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tracekit.inputs.reading import read_trace
from tracekit.trace.schema import Kind
from tracekit.vocabulary import describe

PAGES = Path(__file__).parents[2] / "docs"


@pytest.mark.parametrize(
    "page", ["guides/spans.md", "reference/formats/perfetto.md", "reference/formats/traceparent.md"]
)
def test_the_example_makes_its_events(tmp_path: Path, page: str) -> None:
    text = (PAGES / page).read_text("utf-8")
    ((spans, events),) = re.findall(r"```(?:json|text)\n(.*?)```\n```events\n(.*?)```", text, re.DOTALL)
    (tmp_path / "run.json").write_text(spans)
    trace = read_trace(tmp_path / "run.json")
    found = [f"{trace.event(r)} {describe(trace.fields(r), Kind(trace.kind[r]).label)}" for r in range(len(trace))]
    assert found == events.splitlines()

"""The mapping reference has every option, and its examples and the worked examples make the events
that they show.
"""

import re
from pathlib import Path

import pytest

from tests.docs.mapping_examples import EXAMPLES, PAGE, TEXT
from tracekit.inputs.parse.times.dates import UNITS
from tracekit.inputs.read.language.mapping_parser import OPERATION, TOP, parse_mapping
from tracekit.inputs.read.language.source_parser import OPTIONS
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.schema import Kind
from tracekit.vocabulary import describe


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(("log", "mapping", "events"), EXAMPLES, ids=range(len(EXAMPLES)))
def test_an_example_makes_its_events(tmp_path: Path, log: str, mapping: str, events: str) -> None:
    (tmp_path / "some.log").write_text(log)
    (tmp_path / "some.toml").write_text(mapping)
    trace = read_trace(tmp_path / "some.log", str(tmp_path / "some.toml") if mapping else None)
    found = [
        f"{trace.event(r)} {describe(trace.fields(r), Kind(trace.kind[r]).label)}"
        for r in range(len(trace))
    ]
    assert found == events.splitlines()


def test_every_option_is_on_the_page() -> None:
    assert len(EXAMPLES) == TEXT.count("```events") == 13
    for name in {*TOP, *OPTIONS, *OPERATION, *UNITS} - {"run", "text", "event"}:
        assert f"`{name}`" in PAGE or re.search(rf"\[{name}[].]", PAGE), name


def test_ways_to_leave_lines_out() -> None:
    (ways,) = re.findall(r"```toml\n(ignore = '\^.*?)```", PAGE, re.DOTALL)
    for way in ways.splitlines():
        mapping = parse_mapping(f'{way}\n[event]\nprocess = "a"\nkind = "b"', Path("x.toml"))
        assert len(mapping.layout.filters) == 1

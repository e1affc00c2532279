"""Every violated sample shrinks to an excerpt that shows the same violation, with and without its
names.
"""

import json
import tomllib
from pathlib import Path

import pytest

import tracekit
from tests.support.samples import result_of
from tracekit.analysis.blame.ranking import causes_first

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parents[3] / "sample_traces"
SAMPLES = tomllib.loads((FOLDER / "MANIFEST.toml").read_text())["sample"]
VIOLATED = [sample["path"] for sample in SAMPLES if sample["verdict"] == "violated"]


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize("name", VIOLATED)
def test_a_violated_sample(name: str, tmp_path: Path) -> None:
    original = tracekit.read_trace(FOLDER / name)
    first = causes_first(result_of(Path(name).stem).required)[0].violations[0]
    excerpt = tracekit.shrink(original)
    assert excerpt.minimal and len(excerpt.trace) <= 16
    for row in range(len(excerpt.trace)):
        event = excerpt.trace.event(row)
        rows = [at for at in range(len(original)) if original.seq[at] == excerpt.trace.seq[row]]
        fields = excerpt.trace.fields(row).items()
        assert any(
            original.event(at) == event and fields <= original.fields(at).items() for at in rows
        )

    path = tmp_path / f"small.{('jsonl', 'parquet', 'csv')[VIOLATED.index(name) % 3]}"
    excerpt.write(path)
    result = tracekit.analyze(path)
    (shown,) = result.violations
    assert (shown.anomaly, shown.culprit) == (first.anomaly, first.culprit)
    assert {step.event for step in shown.events} <= {step.event for step in first.events}
    assert (
        shown.summary == first.summary
        or shown.check.startswith("isolation.")
        or "row " in first.summary
    )
    assert result.rests_on[0].startswith(f"this is an excerpt of {name}")
    assert shown.cause == first.cause and shown.broken_assumption == first.broken_assumption

    anonymous = tracekit.shrink(path, anonymize=True)
    anonymous.write(tmp_path / "anonymous.jsonl")
    (renamed,) = tracekit.analyze(tmp_path / "anonymous.jsonl").violations
    assert (renamed.check, renamed.anomaly, len(renamed.events)) == (
        shown.check,
        shown.anomaly,
        len(shown.events),
    )
    text = (tmp_path / "anonymous.jsonl").read_text()
    names = [
        process
        for process in original.processes
        if process != "nemesis" and not process.startswith("p")
    ]
    assert not any(json.dumps(process) in text for process in names if len(process) > 1)
    assert "simulate" not in text and "small." not in text and name not in text

"""An undecidable check is excused only if every reason is a lack of evidence."""

from dataclasses import replace

import pytest

from tests.support import samples
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.request import Request, require_examined
from tracekit.base.statements import Statement, Why
from tracekit.execution import Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import CheckResult

CHECK = "raft.log-matching"
MISSING = Statement(Why.EVENTS_MISSING, "some events are missing")
EXCUSED = {
    "field-missing", "events-missing", "order-unknown", "clocks-differ", "undeclared", "not-settled", "nothing-examined"
}  # fmt: skip


def label(sample, *reasons):
    trace = read_trace(samples.FOLDER / f"{sample}.parquet")
    execution = Execution(replace(trace, run=replace(trace.run, undecidable=("*",), claims=None)))
    request = Request.of((), None, False, execution)
    return (
        request.label({CHECK: CheckResult(reasons=reasons)}, {CHECK}, execution)[0],
        request,
        execution,
    )


@pytest.mark.slow
@pytest.mark.parametrize("sample", [name for name in samples.NAMES if name.startswith("raft")][:6])
def test_only_a_lack_of_evidence_is_excused(sample):
    for code in Why:
        assert label(sample, MISSING, Statement(code, "why"))[0].required == (code not in EXCUSED)
    assert label(sample, "a plugin's reason")[0].required


def test_a_doubt_that_comes_from_splitting_is_not_excused():
    merged = Merged(CheckResult(reasons=(MISSING,)))
    assert not label("raft-healthy", *merged.result().reasons)[0].required
    assert label("raft-healthy", *replace(merged, held=True).result().reasons)[0].required
    merged.doubt(MISSING)
    assert label("raft-healthy", *merged.result().reasons)[0].required


def test_a_reason_that_weighing_adds_ends_the_excuse():
    excused, request, execution = label("raft-healthy", MISSING)
    weighed = replace(
        excused, reasons=(MISSING, Statement(Why.INPUT_SKIPPED, "a line was skipped"))
    )
    assert require_examined(request, [weighed], execution)[0].required

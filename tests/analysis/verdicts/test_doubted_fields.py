"""A doubt that cannot be tried affects only the rules that read its field, also once stored."""

from dataclasses import replace

import pytest

import tracekit
from tests.inputs.read.descriptions.support import write
from tracekit.analysis.whole import analyze
from tracekit.base.statements import Assumed
from tracekit.exports import jsonl
from tracekit.trace.provenance.guesses import Alternative, Guess

LOG = "n1 leads 1 / n2 leads 2 / n1 runs 1 a / n2 runs 1 a / n1 runs 2 b"
LINES = ["{process} leads {term} => leader", "{process} runs {index} {command} => apply"]
CHECKS = ["smr.slot-agreement", "smr.prefix", "raft.election-safety"]


@pytest.mark.sweep(quick=1)
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize(
    ("field", "undecided"),
    [("smr.command", CHECKS[:1]), ("smr.index", CHECKS[:2]), ("lamport", CHECKS)],
)
def test_a_doubt_spares_other_rules_unless_its_field_is_missing(field, undecided, tmp_path):
    trace = tracekit.read_trace(*write(LOG), lines=LINES)
    other = Alternative("it is longer", "text follows", "mark it", fields=(field,))
    guess = Guess(Assumed.READER, "it is one word", "assumed", "say so", [other])
    trace = replace(trace, inferred=(*trace.inferred, guess))
    jsonl.write(trace, tmp_path / "run.jsonl")
    for result in (analyze(trace), analyze(tmp_path / "run.jsonl")):
        assert [name for name in CHECKS if result[name].verdict == "unknown"] == undecided

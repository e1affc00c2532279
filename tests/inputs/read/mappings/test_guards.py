"""`when` and `unless` guard the conversions of their source."""

import pytest

import tracekit
from tests.inputs.read.mappings.support import fields, read

LOG = '{"p": "a", "type": "tick", "n": "ff"}\n{"p": "a", "type": "note", "n": "oops"}\n'
EVENT = '[event]\nprocess = "p"\nkind = { constant = "internal" }\n'


@pytest.mark.parametrize("guard", ['when = { type = ["tick"] }', 'unless = { type = ["note"] }'])
@pytest.mark.parametrize(
    "option", ["values = { ff = 255 }", "base = 16", "base = 16, bits = [0, 7]"]
)
def test_an_excluded_value_is_not_skipped(option, guard, tmp_path):
    trace = read(tmp_path, LOG, EVENT + f'lamport = {{ column = "n", {option}, {guard} }}')
    assert [event.get("lamport") for event in fields(trace)] == [255, None]
    assert not trace.set_aside.count


def test_an_unlisted_value_is_named(tmp_path):
    trace = read(tmp_path, LOG, EVENT + 'lamport = { column = "n", values = { ff = 255 } }')
    assert 'node.jsonl:2 with "oops"' in trace.set_aside.describe_relevant(lambda field: True)
    assert 'first at node.jsonl:2 with "oops"' in " ".join(str(tracekit.analyze(trace)).split())

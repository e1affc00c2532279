"""The verb `request` adds events to a lock's log, and never a violation."""

import random
from itertools import combinations

import pytest

import tracekit
from tests.inputs.read.descriptions.support import write

MEANINGS = (
    "wants {lock} => request",
    "gets {lock} with {token} => grant",
    "frees {lock} => release",
)


def correct_log(seed):
    draw = random.Random(seed)
    wanted = {}
    holders = {}
    for step in range(80):
        client = draw.choice("abc")
        lock = wanted.get(client)
        if lock is None:
            wanted[client] = draw.choice("xy")
            yield f"{client} wants {wanted[client]}"
        elif lock not in holders:
            holders[lock] = client
            yield f"{client} gets {lock} with {step}"
        elif holders[lock] == client:
            del holders[lock], wanted[client]
            yield f"{client} frees {lock}"


@pytest.mark.slow
@pytest.mark.parametrize("client", ["{process}", "{holder}"])
@pytest.mark.parametrize("size", [1, 2, 3])
def test_no_subset_of_the_templates_accuses_a_correct_lock(client, size):
    for seed, meanings in enumerate(combinations(MEANINGS, size)):
        files = write(" / ".join(correct_log(seed)))
        result = tracekit.analyze(*files, lines=[f"{client} {meaning}" for meaning in meanings])
        assert not [check.check for check in result.checks if check.violations], meanings
        assert result or size < len(MEANINGS)


def test_request_is_still_a_field_and_the_name_of_a_call():
    lines = [
        "{process} wants {request} => request",
        "{process} {request} calls {f} => call",
        "{process} {request} done => ok",
    ]
    trace = tracekit.read_trace(*write("a wants 7 / a 1 calls request / a 1 done"), lines=lines)
    assert "lock.request" in trace.names
    assert [trace.columns["f"].at(row) for row in range(2)] == [None, "request"]
    assert trace.columns["op"].at(0) is None

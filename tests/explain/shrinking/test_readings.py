"""An anonymous excerpt has no number that tells the date, and still has its violation."""

import json
import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.support import events, run

NOW = 1_772_700_000_000


def grants():
    steps = [("a", "grant", 900), ("a", "release", 900), ("b", "grant", 400), ("b", "release", 400)]
    return [
        {
            "process": who,
            "kind": "internal",
            "name": f"lock.{what}",
            "lock.name": "l",
            "lock.token": NOW + token,
            "time_ns": NOW * 10**6 + k,
        }
        for k, (who, what, token) in enumerate(steps)
    ]


def message(sent, received):
    return [
        {"process": "a", "kind": "send", "peer": "b", "message": 1, **sent},
        {"process": "b", "kind": "receive", "peer": "a", "message": 1, **received},
    ]


RUNS = {
    "lock.token": grants(),
    "lamport": message(
        {"lamport": NOW + 900}, {"lamport": NOW + 400, "carried.lamport": NOW + 900}
    ),
    "vclock": message({"vclock": {"a": NOW + 900}}, {"vclock": {"a": NOW, "b": NOW + 5}}),
    "hlc.physical_ns": message(
        {"hlc.physical_ns": NOW * 10**6, "hlc.logical": 0}, {"hlc.physical_ns": 0, "hlc.logical": 0}
    ),
    "index": [
        row | {"index": NOW + k, "op": NOW + k // 2} for k, row in enumerate(events(stale=True))
    ],
}


def ranks(file, field):
    trace = tracekit.read_trace(file)
    numbers = [trace.fields(row)[field] for row in range(len(trace))]
    if field == "vclock":
        numbers = [max(one.values() if isinstance(one, dict) else one) for one in numbers]

    return [sorted(numbers).index(number) for number in numbers]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("field", RUNS)
def test_readings_are_replaced_in_order(field, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("run.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in RUNS[field]))
    for options in ("-o plain.jsonl", "--anonymize -o public.jsonl"):
        code, output = run(f"shrink run.jsonl {options}")
        assert code == 0, output
    assert not re.search("1772[67]", Path("public.jsonl").read_text())
    assert ranks("public.jsonl", field) == ranks("plain.jsonl", field)
    assert run("analyze public.jsonl")[0] == 1

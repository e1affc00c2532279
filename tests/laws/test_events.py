"""An event that a rule selects is examined or prevents a pass, and an empty column counts as a
missing one.
"""

import json
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

import numpy as np
import pyarrow as pa
import pytest

import tracekit
from tests.analysis.parts.compare import in_parts
from tests.support import samples
from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import Verdict
from tracekit.trace.columns import from_arrow
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

OPTIONAL = {
    "a read without a value returned nil": ["* None ok value"],
    "only stated ends and contents are compared": [
        "channel.delivery * peer",
        "channel.delivery * *.message_*",
    ],
    "only messages need timestamps": ["clock.* None internal *", "clock.* None restart *"],
    "a repeated request needs no vote": [
        "atomic-commit.one-vote commit.vote_request receive commit.vote"
    ],
    "a node may be joining": ["dht.* dht.state * dht.successor"],
    "a store need not be a move": ["dht.movement dht.store * dht.call"],
    "state is unchanged where it is absent": [
        "raft.* raft.state * *",
        "raft.* raft.become_follower * raft.log_from",
    ],
    "other messages may name a snapshot": ["snapshot.* snapshot.marker send name"],
}
"""By reason, what an event may lack: globs of the check, the event's name and kind, and the
field."""
SMALL = [name for name in samples.NAMES if samples.MANIFEST[name]["events"] <= 50]
VIOLATING = [name for name in SMALL if samples.MANIFEST[name]["verdict"] == "violated"]
ONLY_OPTIONAL_FIELDS = {
    "lamport-missing-increment", "lamport-restart-reset", "raft-commit-index-decreased",
    "raft-term-decreased", "vector-duplicate-event", "vector-restart-reset",
}  # fmt: skip
"""The witnesses of these samples have no field that an event must have."""


def sample(name: str) -> Trace:
    return replace(read_trace(samples.FOLDER / f"{name}.parquet"), path=None)


def blank(trace: Trace, field: str, rows: list[int] | slice) -> Trace:
    is_blank = np.zeros(len(trace), np.bool_)
    is_blank[rows] = True
    column = trace.columns[field].to_arrow().take(pa.array(np.arange(len(trace)), mask=is_blank))
    return replace(trace, columns={**trace.columns, field: from_arrow(column)})


def verdicts(trace: Trace) -> dict[str, Verdict]:
    return {check.check: check.verdict for check in analyze(trace).checks}


def is_optional(check: str, trace: Trace, row: int, field: str) -> bool:
    # Without it, the run does not record the field at all.
    if trace.columns[field].filled.sum() == 1:
        return True
    kind = Kind(trace.kind[row]).label
    case = f"{check} {trace.fields(row).get('name')} {kind} {field}"
    return any(fnmatchcase(case, glob) for globs in OPTIONAL.values() for glob in globs)


@pytest.mark.sweep(quick=1, slow=16)
@pytest.mark.parametrize("name", sorted(set(VIOLATING) - ONLY_OPTIONAL_FIELDS))
def test_a_violation_does_not_become_a_pass_when_its_witness_loses_a_field(name: str) -> None:
    trace = sample(name)
    violated = [check for check in analyze(trace).checks if check.violations]
    for check in violated:
        for event in check.violations[0].events:
            row = trace.find(event.event)
            for field in trace.fields(row):
                if not is_optional(check.check, trace, row, field):
                    after = analyze(blank(trace, field, [row]), check=check.check).checks
                    passed = [one.check for one in after if one.verdict is Verdict.HOLDS]
                    assert check.check not in passed, f"without {field} at {event.event}"


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("name", SMALL)
def test_an_empty_column_gives_the_verdicts_of_a_missing_one(name: str) -> None:
    trace = sample(name)
    for field in trace.columns:
        others = {other: column for other, column in trace.columns.items() if other != field}
        expected = verdicts(replace(trace, columns=others))
        assert verdicts(blank(trace, field, slice(None))) == expected, field
        if field not in ("raft.vote", "raft.leader"):
            strings = from_arrow(pa.array([""] * len(trace)))
            assert verdicts(replace(trace, columns={**others, field: strings})) == expected, field


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "field", ["partition.name", "partition.offset", "partition.record", "name"]
)
def test_the_reason_names_the_event_and_the_field_also_in_parts(field: str, tmp_path: Path) -> None:
    rows = [
        {
            "process": process,
            "kind": "internal",
            "name": f"partition.{name}",
            "partition.name": f"p{number % 5}",
        }
        | {"partition.offset": number, "partition.record": f"r{number}"}
        for number in range(100)
        for process, name in (("maker", "append"), ("taker", "deliver"))
    ]
    del rows[101][field]
    (tmp_path / "run.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows), "utf-8")
    trace = read_trace(tmp_path / "run.jsonl")
    for result in (analyze(trace), in_parts(trace, 50)):
        check = next(check for check in result.checks if check.check == "partition.one-record")
        assert f"{field} is missing at taker:50 (run.jsonl:102)" in check.reasons


@pytest.mark.parametrize(
    ("file", "header", "line", "expected"),
    [
        ("run.csv", "process,kind,f,value\n", "a,KIND,F,\n", Verdict.UNKNOWN),
        ("run.csv", "process,kind,f,value\n", "a,KIND,F,null\n", Verdict.HOLDS),
        ("run.jsonl", "", '{"process":"a","kind":"KIND","f":"F","value":""}\n', Verdict.UNKNOWN),
        ("run.edn", "", "{:type :KIND, :process 0, :f :F, :value nil}\n", Verdict.HOLDS),
    ],
)
def test_only_a_stated_nil_is_a_value(
    file: str, header: str, line: str, expected: Verdict, tmp_path: Path
) -> None:
    lines = [
        line.replace("KIND", kind).replace("F", f)
        for f in ("write", "read")
        for kind in ("invoke", "ok")
    ]
    (tmp_path / file).write_text(header + "".join(lines), "utf-8")
    assert tracekit.analyze(tmp_path / file).verdict is expected

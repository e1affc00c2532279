"""Receives that record the timestamp of their message instead of its id."""

import json
from dataclasses import replace

import numpy as np
import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

import tracekit
from tests.analysis.follow import compare as following
from tests.analysis.parts.compare import compare, outcomes
from tests.support.strategies import examples, executions
from tracekit.cli.main import tracekit_command
from tracekit.execution import Execution, Options
from tracekit.inputs.whole.one_file import read_trace
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder

CLOCKS = {"lamport": "clock.lamport", "vclock": "clock.vector"}


def carrying(rows):
    """Adds right timestamps to an execution. Receives get those of their messages."""
    names = sorted({row["process"] for row in rows})
    lamport = dict.fromkeys(names, 0)
    vector = {name: dict.fromkeys(names, 0) for name in names}
    sent = {}
    out = []
    for row in rows:
        name = row["process"]
        event = dict(row)
        if row["kind"] == "receive":
            send = sent[row["message"]]
            event |= {
                "carried.lamport": send["lamport"],
                "carried.vclock": send["vclock"],
                "peer": send["process"],
            }
            lamport[name] = max(lamport[name], send["lamport"])
            vector[name] = {
                other: max(vector[name][other], send["vclock"][other]) for other in names
            }
        lamport[name] += 1
        vector[name] = vector[name] | {name: vector[name][name] + 1}
        out.append(event | {"lamport": lamport[name], "vclock": vector[name]})
        if row["kind"] == "send":
            sent[row["message"]] = out[-1]
    return out


def keeping(rows, clock):
    """The rows without message ids, and with one kind of clock."""
    return [
        {
            k: v
            for k, v in row.items()
            if k in ("process", "kind", "peer", clock, f"carried.{clock}")
        }
        for row in rows
    ]


def build(rows):
    names = sorted({row["process"] for row in rows})
    builder = TraceBuilder(tuple(names))
    for row in rows:
        builder.add(
            {
                k: [v.get(name, 0) for name in names] if isinstance(v, dict) else v
                for k, v in row.items()
            }
        )
    return builder.build()


def write(path, rows):
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return path


def exchange(rounds=4):
    """b works a lot and tells a, which answers. So a's clock must jump at every receive."""
    rows = []
    for number in range(0, 2 * rounds, 2):
        rows += [{"process": "b", "kind": "internal"}] * 3
        for message, (sender, receiver) in enumerate(("ba", "ab"), number):
            rows.append({"process": sender, "kind": "send", "message": message})
            rows.append({"process": receiver, "kind": "receive", "message": message})
    return carrying(rows)


def without_merge(rows):
    """Ends the run with a receive at which a only ticks."""
    last = max(i for i, row in enumerate(rows) if (row["process"], row["kind"]) == ("a", "receive"))
    earlier = next(row for row in reversed(rows[:last]) if row["process"] == "a")
    vector = earlier["vclock"] | {"a": earlier["vclock"]["a"] + 1}
    return [*rows[:last], rows[last] | {"lamport": earlier["lamport"] + 1, "vclock": vector}]


@examples(100)
@given(executions(), st.sampled_from(list(CLOCKS)))
def test_carried_timestamps_find_the_sends_that_ids_find(rows, clock):
    rows = carrying(rows)
    by_id = Execution(build(rows))
    by_stamp = Execution(build(keeping(rows, clock)))
    assert np.array_equal(by_stamp.messages.send_of, by_id.messages.send_of)
    assert not rows or not checks()[CLOCKS[clock]].run(by_stamp, Options()).violations


def test_a_timestamp_that_two_sends_have_identifies_neither():
    sends = [{"process": name, "kind": "send", "lamport": 1} for name in "ab"]
    receive = {"process": "c", "kind": "receive", "lamport": 2, "carried.lamport": 1}
    assert Execution(build([*sends, receive])).messages.send_of[2] == -1
    assert Execution(build([*sends, receive | {"peer": "b"}])).messages.send_of[2] == 1


@pytest.mark.parametrize("clock", CLOCKS)
def test_a_log_without_ids_holds(clock, tmp_path):
    result = tracekit.analyze(write(tmp_path / "run.jsonl", keeping(exchange(), clock)))
    assert result.exit_code == 0
    assert result[CLOCKS[clock]].verdict is Verdict.HOLDS


@pytest.mark.parametrize("processes", ["ab", "a"])
@pytest.mark.parametrize("clock", CLOCKS)
def test_a_missing_merge_is_found_even_without_the_senders_log(clock, processes, tmp_path):
    def verdict(rows):
        rows = [row for row in keeping(rows, clock) if row["process"] in processes]
        return tracekit.analyze(write(tmp_path / "run.jsonl", rows))[CLOCKS[clock]].verdict

    assert verdict(exchange()) is Verdict.HOLDS
    assert verdict(without_merge(exchange())) is Verdict.VIOLATED


def test_delivery_needs_ids_only_if_it_is_named_or_claimed():
    trace = build(
        [
            {k: v for k, v in row.items() if "carried" not in k}
            for row in keeping(exchange(), "vclock")
        ]
    )
    claiming = replace(trace, run=replace(trace.run, claims=("clock.vector", "channel.delivery")))
    assert tracekit.analyze(trace).verdict is Verdict.HOLDS
    assert tracekit.analyze(trace, check="channel.delivery").verdict is Verdict.UNKNOWN
    assert tracekit.analyze(claiming).verdict is Verdict.UNKNOWN


def test_carried_vectors_follow_the_processes_when_files_are_joined(tmp_path):
    def own_component_first(row):
        vectors = {k: v for k, v in row.items() if isinstance(v, dict)}
        return row | {
            k: dict(sorted(v.items(), reverse=row["process"] == "b")) for k, v in vectors.items()
        }

    for rows, expected in (
        (exchange(), Verdict.HOLDS),
        (without_merge(exchange()), Verdict.VIOLATED),
    ):
        rows = list(map(own_component_first, keeping(rows, "vclock")))
        paths = [
            write(tmp_path / f"{name}.jsonl", [row for row in rows if row["process"] == name])
            for name in "ba"
        ]
        assert tracekit.analyze(paths)["clock.vector"].verdict is expected


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("suffix", ["parquet", "csv", "jsonl"])
@pytest.mark.parametrize("clock", CLOCKS)
def test_carried_timestamps_are_stored(clock, suffix, tmp_path):
    source = write(tmp_path / "log.jsonl", keeping(exchange(), clock))
    target = tmp_path / f"run.{suffix}"
    assert (
        CliRunner().invoke(tracekit_command, ["convert", str(source), "-o", str(target)]).exit_code
        == 0
    )
    send_of = Execution(read_trace(target)).messages.send_of
    assert np.array_equal(send_of, Execution(build(exchange())).messages.send_of)


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("rows", [exchange(), without_merge(exchange())], ids=["right", "wrong"])
@pytest.mark.parametrize("clock", CLOCKS)
def test_split_and_followed_runs_agree(clock, rows, tmp_path):
    pairs = compare(build(keeping(rows, clock)), 5, 0)
    outcomes(pairs)
    assert CLOCKS[clock] in {pair.check for pair in pairs if pair.outcome == "equal"}
    for split in (False, True):
        assert not following.compare(
            write(tmp_path / "run.jsonl", keeping(rows, clock)), 1, 3, split
        )[1]

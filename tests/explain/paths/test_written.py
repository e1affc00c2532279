"""Paths in logs that another program could have written."""

import json
import random
from itertools import pairwise

import pytest
from click.testing import CliRunner

import tracekit
from tests.inputs.read.formats.tracing.spans import span, trace_of
from tracekit import TracekitError
from tracekit.cli.main import tracekit_command
from tracekit.explain.paths.timing import Timing

MS = 1_000_000

# A process, a kind, the time in ms, a message and the seq of a cause.
TWO_WRITES = [
    ("c1", "invoke", 0, None, None),
    ("c1", "send", 1, "a", 0),
    ("c2", "invoke", 1, None, None),
    ("c2", "send", 2, "b", 0),
    ("n1", "receive", 3, "a", None),
    ("n1", "receive", 4, "b", None),
    ("n1", "send", 5, "a2", 0),
    ("n1", "send", 6, "b2", 1),
    ("n2", "receive", 95, "a2", None),
    ("n2", "send", 96, "a3", 0),
    ("n2", "receive", 97, "b2", None),
    ("n2", "send", 98, "b3", 2),
    ("n1", "receive", 99, "a3", None),
    ("n1", "receive", 100, "b3", None),
    ("n1", "send", 101, "a4", 4),
    ("n1", "send", 102, "b4", 5),
    ("c1", "receive", 103, "a4", None),
    ("c1", "ok", 104, None, 2),
    ("c2", "receive", 105, "b4", None),
    ("c2", "ok", 110, None, 2),
]


def write_logs(folder, events=TWO_WRITES, *, causes=True, offsets=None, timed=True, split=False):
    for process, kind, ms, message, cause in events:
        row = {"process": process, "kind": kind, "message": message}
        if timed:
            row["time_ns"] = (1_800_000_000_000 + ms + (offsets or {}).get(process, 0)) * MS
        if causes:
            row["recorder.cause"] = cause
        if kind in ("invoke", "ok", "info"):
            row |= {"f": "write", "key": "x", "value": 1}
        with (folder / f"{process if split else 'run'}.jsonl").open("a") as log:
            print(json.dumps(row), file=log)
    return sorted(folder.iterdir())


def show(logs, *options):
    return CliRunner().invoke(tracekit_command, ["show", *map(str, logs), *options]).output


def test_one_column_keeps_interleaved_requests_apart(tmp_path):
    path = tracekit.analyze(write_logs(tmp_path)).critical_path("c1:3")
    assert path.index.tolist() == [
        "c1:1",
        "n1:0",
        "n1:2",
        "n2:0",
        "n2:1",
        "n1:4",
        "n1:6",
        "c1:2",
        "c1:3",
    ]
    assert (path["took_ns"] // MS).tolist() == [1, 2, 2, 90, 1, 3, 2, 2, 1]
    assert not path[["estimated", "inferred"]].any(axis=None)


def test_without_causes_the_path_stops_where_it_is_ambiguous(tmp_path):
    logs = write_logs(tmp_path, causes=False)
    path = tracekit.analyze(logs).critical_path("c1:0")
    assert path.index.tolist() == ["c1:1", "n1:0", "n1:6", "c1:2", "c1:3"]
    assert path.loc["n1:6", "kind"] == "unknown"
    output = show(logs, "--path", "c1:0")
    assert "The path is inferred" in output
    assert "It stops in n1" in output


@pytest.mark.parametrize("offset_ms", [0, 40, -40, 3_600_000])
def test_another_machines_clock_gives_only_round_trips(tmp_path, offset_ms):
    logs = write_logs(tmp_path, offsets={"n2": offset_ms}, split=True)
    path = tracekit.analyze(logs).critical_path("c1:0")
    assert (path["took_ns"] / MS).tolist() == [1, 2, 2, 46.5, 1, 46.5, 2, 2, 1]
    assert path["estimated"].tolist() == (path["kind"] == "message").tolist()
    assert '93 ms, went to "n1 → n2" and "n2 → n1"' in show(logs, "--path", "c1:0")


def test_a_small_skew_lets_one_direction_be_timed(tmp_path):
    logs = write_logs(tmp_path, split=True)
    output = show(logs, "--path", "c1:0", "--skew", "1ms")
    assert '90 ms, went to "n1 → n2".' in output
    assert "may be off by the clocks' skew, 1 ms" in output
    assert "estimated" in show(logs, "--path", "c1:0", "--skew", "200ms")


def test_a_skew_that_a_message_refutes_is_not_used(tmp_path):
    logs = write_logs(tmp_path, offsets={"n2": 3_000}, split=True)
    output = show(logs, "--path", "c1:0", "--skew", "1ms")
    assert '93 ms, went to "n1 → n2" and "n2 → n1"' in output
    assert "its messages refute it" in output


def test_a_timeout_names_the_message_without_a_reply(tmp_path):
    events = [*TWO_WRITES[:2], ("c1", "info", 50, None, 0), *TWO_WRITES[2:16], *TWO_WRITES[18:]]
    assert "c1 got no reply to c1:1" in show(write_logs(tmp_path, events), "--path", "c1:0")


def test_work_that_lost_its_cause_is_pointed_out(tmp_path):
    causes = {"a2": None, "a4": 0}
    events = [
        (*one[:4], causes.get(one[3], one[4])) if one[1] == "send" else one for one in TWO_WRITES
    ]
    output = show(write_logs(tmp_path, events), "--path", "c1:0")
    assert "n1 sent 1 message for no known call, starting with n1:2" in output


@pytest.mark.parametrize("call", [None, 3.5, -1, 10**9, "", "fastest"])
def test_a_wrong_call_is_refused_with_an_example(tmp_path, call):
    with pytest.raises(TracekitError, match="slowest, or a call's invoke"):
        tracekit.analyze(write_logs(tmp_path)).critical_path(call)


def test_times_never_decrease_and_add_up_whatever_the_clocks_read():
    generator = random.Random(1)
    for _ in range(500):
        inner = generator.randrange(12)
        clocks = [0, *(generator.randrange(4) for _ in range(inner)), 0]
        readings = [0, *(generator.randrange(-50, 200) for _ in range(inner)), 100]
        times = Timing(readings, clocks).times
        assert (times[0], times[-1]) == (0, 100)
        assert all(earlier <= later for earlier, later in pairwise(times))


def test_a_run_without_times_has_the_steps_alone(tmp_path):
    result = tracekit.analyze(write_logs(tmp_path, timed=False))
    assert len(result.critical_path("c1:0")) == 9
    assert result.critical_path("c1:0")["took_ns"].isna().all()
    with pytest.raises(TracekitError, match="none is the slowest"):
        result.critical_path()


@pytest.mark.parametrize("wrong", [6, 7, 99, -1, 2**62])
def test_a_cause_that_is_not_an_earlier_event_is_ignored(tmp_path, wrong):
    events = [(*one[:4], wrong) if one[3] == "a4" and one[4] else one for one in TWO_WRITES]
    path = tracekit.analyze(write_logs(tmp_path, events)).critical_path("c1:0")
    assert path.loc["n1:6", ["since", "kind"]].tolist() == ["n1:4", "wait"]
    assert path["took_ns"].sum() == 104 * MS


def test_steps_that_another_call_set_off_say_so(tmp_path):
    batched = [(*one[:4], 5) if one[3] == "a4" and one[4] else one for one in TWO_WRITES]
    logs = write_logs(tmp_path, batched)
    path = tracekit.analyze(logs).critical_path("c1:0")
    assert path.loc["n1:1", "kind"] == "wait"
    assert path.loc[["n2:2", "n1:5"], "call"].tolist() == ["c2:0", "c2:0"]
    assert "set off by c2:0" in show(logs, "--path", "c1:0")


def test_a_call_is_found_by_any_of_its_events(tmp_path):
    logs = write_logs(tmp_path)
    outputs = {show(logs, "--path", name) for name in ("slowest", "c2:3", "n2:2")}
    assert len(outputs) == 1
    assert outputs.pop().startswith("c2:0  ok write x 1: 109 ms")


def test_a_call_without_a_response_has_no_path(tmp_path):
    result = tracekit.analyze(write_logs(tmp_path, TWO_WRITES[:-1]))
    with pytest.raises(TracekitError, match="the call of c2:0 has no recorded response"):
        result.critical_path("c2:0")


def test_spans_get_their_own_waterfall(tmp_path):
    slow = [span(2, "client", 10, 90, trace=2), span(3, "server", 20, 80, 2, "bank", trace=2)]
    trace = trace_of(tmp_path, [span(1, "server", 1, 5), *slow])
    output = show([trace.path], "--path", "slowest")
    assert "self time" in output
    assert "60 ms" in output
    assert show([trace.path], "--path", "bank:0") == output

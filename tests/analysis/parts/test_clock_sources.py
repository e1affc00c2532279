"""Runs of several files whose clocks may differ: as a whole, in parts, and followed."""

import json
import random

import pytest

import tracekit
from tests.analysis.follow.compare import Script, at_random_paces, follow
from tests.analysis.follow.logs import END, header, line
from tests.analysis.parts import forcing
from tests.analysis.parts.hosts import HOUR, MS, START, lock_events, store_events, write_hosts
from tracekit.inputs.chunked import mapped, read_in_chunks
from tracekit.inputs.recognize.choice import ByMapping
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import Verdict

HOLDS, UNKNOWN, VIOLATED = Verdict.HOLDS, Verdict.UNKNOWN, Verdict.VIOLATED
LINEARIZABLE = "consistency.linearizable"
WORKLOADS = [(store_events, 1), (store_events, 8), (lock_events, 1), (lock_events, 3)]
BUGS = [
    (store_events, 1, "lag"),
    (store_events, 2, "lag"),
    (store_events, 1, "own"),
    (store_events, 8, "own"),
    (lock_events, 1, "overlap"),
]


@pytest.fixture
def each_way(monkeypatch, capsys):
    """Returns the verdicts as a whole, in parts and when followed."""

    def verdicts(paths):
        whole = tracekit.analyze(paths)
        followed, screen = follow(at_random_paces(paths, random.Random(0), 3), horizon=10)
        assert followed.cuts or "lock" in whole.required[0].check  # Locks have no windows.
        assert bool(screen.violations) == (followed.verdict is VIOLATED)
        forcing.force_parts(monkeypatch, 100)
        _, (split,), _ = forcing.analyze(capsys, *paths, "--join", "--horizon", 20)
        assert split["cuts"]
        return whole.verdict, Verdict(split["verdict"]), followed.verdict

    return verdicts


@pytest.mark.slow
@pytest.mark.parametrize(("events", "keys"), WORKLOADS)
def test_a_correct_run_whose_clocks_agree_holds(tmp_path, each_way, events, keys):
    assert each_way(write_hosts(tmp_path, events(0, keys=keys), 0)) == (HOLDS, HOLDS, HOLDS)


@pytest.mark.sweep(quick=0, slow=4)
@pytest.mark.parametrize("offset_ns", [5 * MS, -400 * MS, 400 * MS, -3 * HOUR, 3 * HOUR])
@pytest.mark.parametrize(("events", "keys"), WORKLOADS)
def test_a_correct_run_with_a_shifted_clock_is_not_accused(
    tmp_path, each_way, events, keys, offset_ns
):
    whole, *split = each_way(write_hosts(tmp_path, events(0, keys=keys), offset_ns))
    assert whole is not VIOLATED
    assert set(split) <= {whole, UNKNOWN}


@pytest.mark.sweep(quick=0, slow=3)
@pytest.mark.parametrize("offset_ns", [0, 5 * MS, -400 * MS, 3 * HOUR])
@pytest.mark.parametrize(("events", "keys", "bug"), BUGS)
def test_a_bug_that_no_offsets_explain_is_convicted(
    tmp_path, each_way, events, keys, bug, offset_ns
):
    paths = write_hosts(tmp_path, events(0, keys=keys, bug=bug), offset_ns)
    assert each_way(paths) == (VIOLATED, VIOLATED, VIOLATED)


@pytest.mark.slow
@pytest.mark.parametrize("offset_ns", [-3 * HOUR, 3 * HOUR])
def test_a_value_that_another_clock_wrote_too_is_not_called_stale(tmp_path, each_way, offset_ns):
    events = store_events(0, hosts="ab", counts_alone=True)
    assert VIOLATED not in each_way(write_hosts(tmp_path, events, offset_ns))[1:]


def calls(*operations):
    """Yields the events of operations (process, f, key, value), 10 ms apart."""
    for number, (process, f, key, value) in enumerate(operations):
        call = {"process": process, "f": f, "key": key}
        given = None if f in ("read", "dequeue") else value
        yield call | {"kind": "invoke", "time_ns": 10 * MS * number, "value": given}
        yield call | {"kind": "ok", "time_ns": 10 * MS * number + MS, "value": value}


@pytest.mark.slow
def test_a_part_allows_for_an_offset_that_only_another_key_proves(tmp_path, each_way):
    early = [("b", "write", "proof", 1), ("a", "read", "proof", 1)]
    stale = [
        (process, f, f"k{number % 20}", number)
        for number in range(60)
        for process, f in (("a", "write"), ("b", "read"))
    ]
    paths = write_hosts(tmp_path, calls(*early, *stale), 3 * HOUR)
    assert each_way(paths) == (UNKNOWN, UNKNOWN, UNKNOWN)


@pytest.mark.slow
def test_windows_do_not_pass_uptimes(tmp_path, each_way):
    turns = [("a", "write", "x", number) for number in range(100)]
    turns += [("b", f, "x", number) for number in range(100, 150) for f in ("write", "read")]
    whole, *split = each_way(write_hosts(tmp_path, calls(*turns), 0, start=0))
    assert set(split) <= {whole, UNKNOWN}


def test_a_window_that_lacks_a_write_says_what_to_do(tmp_path):
    writes = [(host, "write", "x", 2 * n + (host == "b")) for n in range(20) for host in "ab"]
    paths = write_hosts(tmp_path, calls(*writes, ("a", "read", "x", 99)), 0)

    def check(**settings):
        scripts = {str(path): Script([path.read_bytes().removesuffix(END), END]) for path in paths}
        return follow(scripts, horizon=5, **settings)[0][LINEARIZABLE]

    result = check()
    assert result.verdict is UNKNOWN and result.suspected
    assert "a write in another part of the run may explain it" in result.reasons[0]
    assert result.tried[-2].endswith("--skew 0") and "as a whole" in result.tried[-1]
    assert check(skew=0).verdict is VIOLATED


def test_a_dequeue_is_not_printed_before_a_clock_that_is_ahead_logs_its_enqueue():
    def call(process, f, value, ms):
        given = value if f == "enqueue" else None
        invoke = line(process, "invoke", START + ms * MS, f=f, value=given)
        return invoke + line(process, "ok", START + (ms + 1) * MS, f=f, value=value)

    queue = header(model="queue")
    first = queue + call("a", "dequeue", 1, 0) + call("a", "dequeue", 2, 10)
    second = [queue + call("b", "enqueue", 1, 390), b"", call("b", "enqueue", 2, 400) + END]
    late = call("a", "dequeue", None, 20)
    scripts = {"a.jsonl": Script([first + late, b"", END]), "b.jsonl": Script(second)}
    result, screen = follow(scripts)
    assert result.verdict is UNKNOWN and not screen.violations


def test_chunks_remember_the_sources_of_processes_that_have_ended(tmp_path, monkeypatch):
    monkeypatch.setattr(mapped.Mapped, "processes", 1)
    log = tmp_path / "all.jsonl"
    rows = (
        {"who": f"c{n}", "is": "internal", "host": f"h{n % 2}", "t": START + n} for n in range(12)
    )
    log.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    mapping = tmp_path / "all.toml"
    mapping.write_text(
        '[event]\nprocess = "who"\nkind = "is"\ntime_source = "host"\n'
        'time_ns = { column = "t", unit = "ns" }\n'
    )
    choices = [ByMapping(str(mapping))]
    *_, last = read_in_chunks(log, choices, 200, None)
    assert len(last.run.sources) == 12
    assert last.run.sources == read_trace(log, str(mapping)).run.sources

"""Following logs that cannot be read in chunks: those of well-known servers, wrapped ones, and
grouped statements.
"""

import random
import re
import signal
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.command import following
from tests.analysis.follow.compare import Script, at_random_paces, follow
from tests.analysis.follow.logs import append, rounds
from tests.inputs.consul import consul
from tests.inputs.read.mappings.library.system_logs import REAL, real
from tracekit.analysis.follow import rereading
from tracekit.errors import TracekitError
from tracekit.results import Verdict

BROKEN = {
    "consul": (r"term=[3-9]", "term=2"),
    "etcd": ("term 4", "term 2"),
    "sentinel": (r"(leader \w+) 2", r"\1 1"),
    "zookeeper": ("zxid: 0x200000000", "zxid: 0x100000000"),
    "kubernetes-paused": ("", ""),
    "patroni-paused": ("", ""),
}


@pytest.fixture(autouse=True)
def _apart(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(rereading, "REST", 0)


def saved(texts):
    paths = [Path(f"n{number}.log") for number in range(1, len(texts) + 1)]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text)
    return paths


def verdicts(result):
    return {check.check: (check.verdict, check.violations_total) for check in result.required}


def going_on(scripts):
    for script in scripts.values():
        script.chunks = [*script.chunks, b"", b""]
        script.closes = False
    return scripts


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "name", sorted(folder.name for folder in REAL.iterdir() if "paused" not in folder.name)
)
def test_a_healthy_failover_prints_nothing(name):
    paths = saved(real(name))
    result, screen = follow(at_random_paces(paths, random.Random(name), 8))
    assert verdicts(result) == verdicts(tracekit.analyze(paths)) and result.exit_code == 0
    assert not screen.violations


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", BROKEN)
def test_a_violation_is_printed_before_the_logs_end(name):
    paths = saved([re.sub(*BROKEN[name], text) for text in real(name)])
    whole = tracekit.analyze(paths)
    result, screen = follow(going_on(at_random_paces(paths, random.Random(name), 5)))
    assert screen.early and result.exit_code == 1
    assert {violation.anomaly for violation in screen.violations} <= {
        one.anomaly for one in whole.violations
    }


@pytest.mark.slow
def test_a_quiet_server_does_not_delay_a_violation_in_a_wrapped_history():
    wrapped = b"".join(
        b"app-1  | " + line for line in rounds(1, 60, stale=[5]).splitlines(keepends=True)
    )
    scripts = {
        "app.log": Script([wrapped[:-500], wrapped[-500:]]),
        "n1.log": Script([real("consul")[0].encode()]),
    }
    result, screen = follow(
        going_on(scripts), check=("consistency.linearizable", "raft.election-safety")
    )
    assert screen.early == 1 and screen.violations[0].events[-1].event == "c2:9"
    assert result["consistency.linearizable"].verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("space", "end"), [("\xa0 ", "\n"), (" ", "\r")], ids=["no-break spaces", "carriage returns"]
)
def test_a_violation_in_a_pasted_history_is_found(space, end):
    calls = ["0 :invoke :write 3", "0 :ok :write 3", "1 :invoke :read nil", "1 :ok :read 4"]
    text = "".join(f"INFO jepsen.util - {call}".replace(" ", space) + end for call in calls)
    result, _ = follow({"pasted.log": Script([text.encode()])}, model="register:initial=nil")
    assert result["consistency.linearizable"].verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("term", "verdict"), [(2, Verdict.VIOLATED), (3, Verdict.UNKNOWN)])
def test_a_run_that_outgrows_its_memory_cannot_pass(term, verdict):
    draw = random.Random(1)
    servers = [consul(1, {1: 2}, draw, 3).encode(), consul(2, {2: term}, draw, 3).encode()]
    scripts = {f"n{number}.log": Script([text]) for number, text in enumerate(servers)}
    scripts["c.jsonl"] = Script(rounds(start, start + 500) for start in range(1, 3000, 500))
    result, screen = follow(scripts, horizon=50, room=1 << 22)
    assert result["raft.election-safety"].verdict is verdict
    assert any(
        "n0.log can only be read as a whole, which no longer fits" in note for note in screen.notes
    )


@pytest.mark.slow
def test_a_server_log_is_recognized_by_a_late_election_or_else_refused_with_advice():
    Path("n1.log").write_text(consul(1, {}, random.Random(1), 4))
    with following("n1.log") as run:
        assert run.end() == 2 and "has not logged an election yet" in " ".join(run.text.split())
    Path("n1.log").write_text(consul(1, {890: 2}, random.Random(1), 900))
    with following("n1.log", "--max-memory", "360MB") as run:
        run.until("following: 2 events")


def test_spans_are_refused():
    span = '[{"traceId":"a1","id":"b1","name":"get","timestamp":1,"duration":2,"localEndpoint":{"serviceName":"s"}}]\n'
    with pytest.raises(TracekitError, match="cannot be read in pieces"):
        follow({"spans.json": Script([span.encode()])})


@pytest.mark.slow
def test_it_resumes_after_a_kill_and_a_rotation():
    draw = random.Random(2)
    first = consul(1, {3: 2, 250: 3}, draw, 300).encode()
    half = first.index(b"\n", len(first) * 2 // 3) + 1
    append(Path("n1.log"), first[:half])
    append(Path("n2.log"), consul(2, {4: 2, 20: 3}, draw).encode())
    with following("n1.log", "n2.log", "--format", "jsonl") as before:
        before.until("tracekit.finding/1")
        before.until("following:")
        before.end(signal.SIGKILL)
    Path("n1.log").rename("n1.log.1")
    append(Path("n1.log"), first[half:])
    with following("n1.log", "n2.log", "--format", "jsonl") as after:
        after.until("tracekit.finding/1")
        after.process.send_signal(signal.SIGTERM)  # twice, as `timeout` does
        assert after.end(signal.SIGTERM) == 1
    assert len(before.culprits) == len(after.culprits) == 1 and before.culprits != after.culprits
    line = first[half:].count(b"\n", 0, first[half:].index(b"election won")) + 1
    assert any(one["source"] == f"n1.log:{line}" for one in after.objects[0]["violation"]["events"])

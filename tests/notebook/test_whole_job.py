"""From a simulation, a frame or a file to the verdict, the witness and a figure."""

import asyncio
import io
import random
import sys
from pathlib import Path

import pandas as pd
import pytest

import tracekit
from tracekit import TracekitError
from tracekit.cli.main import main
from tracekit.protocols import protocols
from tracekit.trace.parquet import to_table

pytestmark = [pytest.mark.slow, pytest.mark.accepting]
ROOT = Path(__file__).parents[2]
ORDERS = ROOT / "tests/cases/control-convert-rule-on-a-dropped-line/run.log"
TABLES = ROOT / "tests/cases/textbook-tables"


def tells_one_story(result, witness, figure, check):
    violation = result.violations[0]
    (marks,) = figure.select_traces({"name": "witness"})
    assert result.verdict == "violated" and violation.check.startswith(check)
    assert list(witness.index) == list(marks.customdata) == [one.event for one in violation.story]
    assert list(witness.index[witness.culprit]) == [violation.culprit]
    return witness.process.notna().all()


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    ("protocol", "mutant", "check"),
    [
        ("causal-broadcast", "stale-stamp", "broadcast."),
        ("causal-kv", "dependencies-unchecked", "consistency."),
        ("chandy-lamport", "marker-after-message", "snapshot."),
        ("raft", "commit-without-quorum", "raft."),
    ],
)
def test_a_simulation_leads_to_a_figure(protocol, mutant, check):
    run = tracekit.simulate(protocol, mutant=mutant, operations=100, runs=50)
    result = tracekit.analyze(run)
    assert tells_one_story(result, result.witness(), result.plot(), check)


def test_a_simulated_clock_that_is_set_back_leads_to_a_figure():
    events = tracekit.simulate("lamport-mutex", operations=10).to_pandas(named=True)
    events.loc["n2:9", "lamport"] = 1
    result = tracekit.analyze(events, checks="clock.*")
    assert tells_one_story(result, result.witness(), result.plot(), "clock.lamport")


@pytest.mark.parametrize(
    ("table", "expect", "check"),
    [
        ("lam2", None, "clock.lamport"),
        ("vc3", None, "clock.vector"),
        ("causal1", "causal", "consistency.causal"),
        ("snap3", None, "snapshot."),
        ("raft1", None, "raft.election-safety"),
    ],
)
def test_a_users_frame_leads_to_a_figure(table, expect, check):
    frame = pd.read_csv(TABLES / f"{table}_bad.csv")
    result = tracekit.analyze(frame, expect=expect)
    assert tells_one_story(result, result.witness(), result.plot(), check)


def test_the_witness_of_a_rule_has_lines_that_are_not_events():
    lines = [f"{word} order_id={{order_id}} => event name={word}" for word in ("queued", "charged")]
    result = tracekit.analyze(ORDERS, lines=lines, per="order_id", rules="never refunded")
    assert "refunded" in result.witness().query("culprit").text.item()
    with pytest.raises(TracekitError, match=r"tracekit\.show"):
        result.plot()


def test_a_rule_on_a_plain_log_leads_to_a_figure():
    result = tracekit.analyze(ORDERS, per="order_id", rules="never refunded")
    assert tells_one_story(result, result.witness(), result.plot(), "rule.never-refunded")


def test_the_witness_has_the_servers_lines():
    result = tracekit.analyze(sorted(ROOT.glob("docs/examples/cart/*.log")))
    assert tells_one_story(result, result.witness(), result.plot(), "consistency.linearizable")
    assert "replica-2" in set(result.witness().process)


def test_a_part_of_a_large_run_never_stands_for_the_whole(monkeypatch):
    monkeypatch.setattr("tracekit.analysis.analyst.BASE", 395_000_000)
    monkeypatch.setattr("tracekit.analysis.parts.large_input.BASE", 395_000_000)
    calls = [("ann", "put", f"k{i % 100}", i, 2 * i, 2 * i + 1) for i in range(40_000)]
    calls.append(("bob", "get", "k7", 7, 90_000, 90_001))
    result = tracekit.analyze(calls, max_memory="400MB")
    assert tells_one_story(result, result.witness(), result.plot(), "consistency.linearizable")
    for call in (
        result.events,
        result.charts,
        result.to_networkx,
        lambda: result.plot(around="bob:0"),
    ):
        with pytest.raises(TracekitError, match="checked in parts"):
            call()


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize(
    ("protocol", "options"),
    [
        *((name, {}) for name in protocols()),
        ("raft", {"nodes": 3, "seed": 7, "faults": "loss,crash", "compaction": 10, "clients": 2}),
        ("raft", {"faults": "none", "network": "sync", "reads": "lease"}),
        ("raft", {"mutant": "commit-without-quorum", "runs": 5}),
    ],
)
def test_simulate_gives_the_commands_run(protocol, options, tmp_path):
    flags = [f"--{name}={value}" for name, value in options.items()]
    with pytest.raises(SystemExit):
        main(["simulate", protocol, *flags, "--operations=10", "-o", str(tmp_path / "a.parquet")])
    tracekit.simulate(protocol, **options, operations=10, output=tmp_path / "b.parquet")
    assert (tmp_path / "a.parquet").read_bytes() == (tmp_path / "b.parquet").read_bytes()


def test_real_processes_run_inside_a_notebooks_event_loop():
    async def cell():
        return tracekit.simulate("abd", transport="tcp", faults=[], operations=10)

    assert tracekit.analyze(asyncio.run(cell()))["consistency.linearizable"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"node": 3}, "did you mean: nodes"),
        ({"nodes": "3"}, "an integer from 1"),
        ({"runs": 0}, "1 or more"),
        ({"mutant": "vote_twice"}, "mutant=\n.*vote-twice"),
        ({"output": "run.csv"}, "only write Parquet"),
    ],
)
def test_simulate_explains_a_wrong_keyword(options, message):
    with pytest.raises(TracekitError, match=message):
        tracekit.simulate("raft", **options)


def verdicts(source):
    checks = tracekit.analyze(source).checks
    return [(check.check, check.verdict, check.violations_total) for check in checks]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "source",
    [
        TABLES / "raft1_bad.csv",
        TABLES / "vc1_bad.parquet",
        str(TABLES / "lam2_b*.csv"),
        ROOT / "docs/examples/outage/recovered",
        sorted(ROOT.glob("docs/examples/cart/*.log")),
        [("ann", "put", "x", 1, 0, 10), ("bob", "get", "x", 2, 20, 30)],
    ],
    ids=["table", "parquet", "glob", "folder", "logs", "operations"],
)
def test_read_trace_reads_what_analyze_reads(source):
    assert verdicts(tracekit.read_trace(source)) == verdicts(source)


def test_standard_input_is_read_once(monkeypatch):
    table = TABLES / "raft1_bad.csv"
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(table.read_bytes())))
    assert verdicts(tracekit.read_trace("-")) == verdicts(table)


def test_a_folder_may_hold_several_runs():
    folder = ROOT / "docs/examples/ci/runs/primary"
    assert len(tracekit.read_traces(folder)) == len(list(folder.iterdir()))
    with pytest.raises(TracekitError, match="read_traces returns all"):
        tracekit.read_trace(folder)


def test_a_valid_trace_keeps_its_columns_but_no_table_loses_rows(tmp_path, caplog):
    path = tmp_path / "run.parquet"
    frame = pd.DataFrame({"process": ["a", "b"], "seq": 1, "msg_id": 1, "lamport_ts": [3, 1]})
    frame.assign(kind=["send", "receive"]).to_parquet(path)
    assert tracekit.read_trace(path).fields("a:1")["lamport_ts"] == 3
    assert tracekit.analyze(tracekit.read_trace(path)).verdict == "violated"
    assert not caplog.text

    frame.assign(kind="internal", event=["send", "receive"]).to_parquet(path)
    assert set(tracekit.read_trace(path).to_pandas().kind) == {"internal"}
    assert "pass the path in a list" in caplog.text

    frame.assign(kind=["send", "recv"]).to_parquet(path)
    assert tracekit.analyze(tracekit.read_trace(path)).verdict == "violated"


@pytest.mark.parametrize(("last", "verdict"), [([2, 1], "holds"), ([0, 1], "violated")])
def test_a_frames_unnamed_vectors_are_read_like_a_files(last, verdict, tmp_path):
    rows = [
        ("a", "internal", None, [1, 0]),
        ("a", "send", "m", [2, 0]),
        ("b", "receive", "m", last),
    ]
    frame = pd.DataFrame(rows, columns=["process", "kind", "message", "vclock"])
    frame.to_parquet(tmp_path / "run.parquet")
    assert tracekit.analyze(frame).verdict == verdict
    assert verdicts(frame) == verdicts(tmp_path / "run.parquet")


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("merges", [True, False])
@pytest.mark.parametrize("seed", range(5))
def test_numbered_peers_survive_pandas_csv(seed, merges, tmp_path):
    chance = random.Random(seed)
    clock = dict.fromkeys(range(3), 0)
    rows = []
    for _ in range(20):
        sender, receiver = chance.sample(range(3), 2)
        clock[sender] += 2
        clock[receiver] = max(clock[receiver], clock[sender] if merges else 0) + 1
        rows.append((sender, "internal", clock[sender] - 1, None, None))
        rows.append((sender, "send", clock[sender], sender, receiver))
        rows.append((receiver, "receive", clock[receiver], sender, receiver))
    frame = pd.DataFrame(rows, columns=["pid", "event", "clock", "src", "dst"])
    frame.to_csv(tmp_path / "run.csv", index=False)
    assert tracekit.analyze(frame).verdict == ("holds" if merges else "violated")
    assert verdicts(tmp_path / "run.csv") == verdicts(frame)


def test_a_frame_is_taken_or_the_error_says_what_to_do(tmp_path):
    frame = pd.read_csv(TABLES / "vc3_bad.csv")
    path = tmp_path / "run.parquet"
    tracekit.write_parquet(frame, path)
    assert to_table(tracekit.read_trace(path)).equals(to_table(tracekit.read_trace(frame)))
    assert verdicts(path) == verdicts(frame)
    with pytest.raises(TracekitError, match=r"tracekit\.read_trace"):
        tracekit.Execution(frame)
    with pytest.raises(TracekitError, match="not a recorded run"):
        tracekit.read_trace(frame.iloc[0])
    with pytest.raises(TracekitError, match="first argument of write_parquet"):
        tracekit.write_parquet(path, frame)


def test_a_result_gives_its_graph():
    result = tracekit.analyze(TABLES / "lam2_ok.csv")
    order = result.execution.happens_before
    assert set(result.to_networkx()) == set(result.events().index)
    assert result.to_networkx().edges == order.to_networkx().edges
    assert result.to_networkx(guesses=True).edges > result.to_networkx().edges


def test_a_printed_violation_reads_as_in_the_terminal():
    result = tracekit.analyze("raft-figure8")
    violation = result[result.violations[0].check].violations[0]
    assert "<- rule broken here" in str(violation)
    assert " ".join(str(violation).split()) in " ".join(str(result).split())
    assert repr(violation) == f"<Violation {violation.anomaly}: {violation.summary}>"
    assert violation._repr_mimebundle_() == {"text/plain": str(violation)}


@pytest.mark.parametrize(
    "case",
    ["three-members-taken-for-one", "draft-takes-all-forks-for-one", "one-step-in-two-lines"],
)
def test_a_copy_of_a_misread_log_is_not_accused(case, tmp_path):
    logs = sorted((ROOT / "tests/cases" / case).iterdir())
    result = tracekit.analyze(logs)
    tracekit.write_parquet(result.execution.trace, tmp_path / "run.parquet")
    result.execution.trace.to_parquet(tmp_path / "same.parquet")
    assert (tmp_path / "same.parquet").read_bytes() == (tmp_path / "run.parquet").read_bytes()
    copies = (result.events(), tracekit.read_trace(logs).to_pandas(), tmp_path / "run.parquet")
    assert [tracekit.analyze(copy).verdict for copy in copies] == ["unknown"] * 3


def test_a_frame_keeps_the_doubt_about_an_unused_template():
    verbs = {"votes yes": "prepared", "votes no": "refused", "commits": "committed"}
    verbs["rolls back"] = "aborted"
    lines = [f"{{process}} {words} #{{txn}} => {verb}" for words, verb in verbs.items()]
    result = tracekit.analyze(ROOT / "tests/cases/bug-removes-a-wording/run.log", lines=lines)
    assert result.verdict == tracekit.analyze(result.events()).verdict == "unknown"


def test_a_trace_still_has_its_logs_other_lines():
    server = tracekit.read_trace(ROOT / "tests/cases/control-errors-of-a-shutdown/s1.log")
    assert tracekit.analyze(server, checks="progress").verdict == "holds"

    lines = "queued order_id={order_id} => event name=queued"
    trace = tracekit.read_trace(ORDERS, lines=lines)
    assert tracekit.analyze(trace, per="order_id", rules="never refunded").verdict == "violated"

"""Exports for other tools keep order and verdicts, whatever text a trace contains."""

import json
import re
import shlex
from pathlib import Path
from typing import Any

import networkx as nx
import pydot
import pytest
from hypothesis import HealthCheck, given
from hypothesis import strategies as st

from tests.exports.traces import traces
from tests.support.strategies import examples, executions, trace_of
from tracekit.analysis.whole import analyze
from tracekit.cli.main import main
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.otlp import JSON, parse_request
from tracekit.registry import exports
from tracekit.trace.trace import Trace

SOME = examples(
    25, suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)


def written(trace: Trace, name: str, folder: Path) -> str:
    assert exports()[name].write(trace, folder / name), "each leaves something out"
    return (folder / name).read_text("utf-8")


@pytest.mark.slow
@SOME
@given(executions(), st.sampled_from([{}, {"time_ns": 0}]))
def test_every_message_is_kept(
    tmp_path: Path, rows: list[dict[str, Any]], clock: dict[str, int]
) -> None:
    trace = trace_of([row | clock for row in [{"process": "a", "kind": "internal"}, *rows]])
    order = Execution(trace).happens_before
    edges = order.edges()
    messages = sorted(
        zip(map(trace.event, edges.sources), map(trace.event, edges.targets), strict=True)
    )

    graph = nx.parse_graphml(written(trace, "graphml", tmp_path))
    assert set(nx.relabel_nodes(graph, dict(graph.nodes(data="event"))).edges) == set(
        order.to_networkx().edges
    )

    events = json.loads(written(trace, "perfetto", tmp_path))["traceEvents"]
    slices = {(e["tid"], e["ts"]): e["args"]["tracekit.event"] for e in events if e["ph"] == "X"}
    starts, ends = (
        {e["id"]: slices[e["tid"], e["ts"]] for e in events if e["ph"] == phase} for phase in "sf"
    )
    assert sorted((starts[flow], ends[flow]) for flow in starts) == messages
    assert len(Execution(read_trace(tmp_path / "perfetto")).happens_before.edges()) == len(messages)

    written(trace, "otlp-json", tmp_path)
    again = read_trace(tmp_path / "otlp-json")
    links = Execution(again).happens_before.edges()
    pairs = zip(links.sources, links.targets, strict=True)
    assert (
        sorted(
            tuple(trace.event(int(again.fields(r)["span.id"]) - 1) for r in pair) for pair in pairs
        )
        == messages
    )
    assert set(again.processes) <= set(trace.processes)

    arrows = re.findall(r"->>p\d+: (\S+) .*\(sent at (\S+)\)", written(trace, "mermaid", tmp_path))
    assert sorted(arrow[::-1] for arrow in arrows) == messages


@pytest.mark.slow
@SOME
@given(traces())
def test_any_trace_gives_valid_files(tmp_path: Path, trace: Trace) -> None:
    json.loads(written(trace, "perfetto", tmp_path))
    for line in written(trace, "otlp-json", tmp_path).encode().splitlines():
        parse_request(line, JSON)
    assert len(nx.parse_graphml(written(trace, "graphml", tmp_path))) == len(trace)
    try:
        assert written(trace, "jepsen-edn", tmp_path).count("\n") == 2 * len(
            Execution(trace).operations
        )
    except TracekitError as error:
        assert error.code == "TK242"


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:::pydot.dot_parser")
def test_text_never_becomes_syntax(tmp_path: Path) -> None:
    trace = trace_of([{"process": "a", "kind": "internal", "name": '"];x->y\n<b>%%\\'}])
    (graph,) = pydot.graph_from_dot_data(written(trace, "dot", tmp_path))
    assert [node.get_name() for node in graph.get_nodes()] == [
        "node",
        "0",
    ] and not graph.get_edges()
    assert written(trace, "mermaid", tmp_path).endswith(
        ": a:0 #34;]#59;x-#62;y#92;n#60;b#62;#37;#37;#92;\n"
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "sample", ["history-two-cas", "history-lost-element", "raft-lost-entry", "abd-split"]
)
def test_a_jepsen_history_has_the_same_verdict(tmp_path: Path, sample: str) -> None:
    trace = read_trace(sample)
    lines = re.findall(r":process (\d+), :type :(\w+)", written(trace, "jepsen-edn", tmp_path))
    for process in dict(lines):
        assert re.fullmatch(
            "(invoke(ok|fail))*(invokeinfo)?", "".join(kind for p, kind in lines if p == process)
        )
    before, after = (
        analyze(t, check="consistency.linearizable")
        for t in (trace, read_trace(tmp_path / "jepsen-edn"))
    )
    assert before.verdict is after.verdict


def test_transactions_are_written_as_elle_reads_them(tmp_path: Path) -> None:
    values = {"invoke": "[[:append 1 2] [:r 1 nil]]", "ok": "[[:append 1 2] [:r 1 [1 2]]]"}
    (tmp_path / "h").write_text(
        "".join(f"{{:process 0 :type :{t} :f :txn :value {v}}}\n" for t, v in values.items())
    )
    assert re.findall(
        ":value (.*?),", written(read_trace(tmp_path / "h"), "jepsen-edn", tmp_path)
    ) == [*values.values()]


def transaction(kind: str, *steps: list[Any], field: str = "txn") -> str:
    return json.dumps({"process": "a", "kind": kind, "f": "txn", field: steps}) + "\n"


@pytest.mark.parametrize("field", ["txn", "value"])
def test_steps_have_the_names_that_elle_knows(tmp_path: Path, field: str) -> None:
    steps = [["read", "x", None], ["PUT", "x", 1], ["get", "y", None], ["write", "y", 2]]
    (tmp_path / "h").write_text(
        transaction("invoke", *steps, field=field) + transaction("info", steps[0], field=field)
    )
    values = re.findall(
        ":value (.*?),", written(read_trace(tmp_path / "h"), "jepsen-edn", tmp_path)
    )
    assert values == ['[[:r "x" nil] [:w "x" 1] [:r "y" nil] [:w "y" 2]]'] * 2, (
        "an unknown outcome keeps its writes"
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "sample", ["txn-store-healthy", "txn-store-lost-update", "txn-store-phantom"]
)
def test_transactions_keep_their_verdict(tmp_path: Path, sample: str) -> None:
    trace = read_trace(sample)
    left_out = exports()["jepsen-edn"].write(trace, tmp_path / "h.edn")
    assert set(re.findall(r"\[(:\w+) ", (tmp_path / "h.edn").read_text())) == {":r", ":w", ":scan"}
    assert any("scan (Elle knows only" in phrase for phrase in left_out)
    before, after = (
        analyze(t, expect="serializable") for t in (trace, read_trace(tmp_path / "h.edn"))
    )
    assert before.verdict is after.verdict


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("text", "width"), [("x", 90), ("<>", 36), ("𝒙;", 60)])
def test_a_diagram_is_shortened_until_mermaid_accepts_it(
    tmp_path: Path, text: str, width: int
) -> None:
    trace = trace_of([{"process": "a", "kind": "internal", "name": text * 99}] * 220)
    left_out = exports()["mermaid"].write(trace, tmp_path / "d.mmd")
    diagram = (tmp_path / "d.mmd").read_text("utf-8")
    assert len(diagram.encode("utf-16-le")) <= 2 * 50_000 and diagram.count("Note over") == 220
    assert any(f"longer than {width} characters" in phrase for phrase in left_out) == (width < 90)


@pytest.mark.slow
def test_a_diagram_that_cannot_fit_is_refused(tmp_path: Path) -> None:
    trace = trace_of([{"process": "<" * 80 + str(k), "kind": "internal"} for k in range(200)])
    with pytest.raises(TracekitError, match=r"too long for Mermaid(.|\n)*--around '<+\d+:0'"):
        exports()["mermaid"].write(trace, tmp_path / "d.mmd")
    assert not list(tmp_path.iterdir())


PAGE = (Path(__file__).parents[2] / "docs/guides/inspecting.md").read_text("utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(("arguments", "said"), [
    *((command, "left out: ") for command in re.findall("^tracekit convert (.*)", PAGE, re.MULTILINE)),
    ("raft-lost-entry -o all.mmd", "TK241"),
    ("raft-lost-entry --where 'time > 99' -o none.mmd", "TK242"),
    ("channel-overtaken -o none.edn", "TK242"),
    ("raft-lost-entry --around n1:40 -o part.edn", "TK304"),
])  # fmt: skip
def test_convert_writes_each_format_or_explains_why_not(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    arguments: str,
    said: str,
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit):
        main(["convert", *shlex.split(arguments)])
    assert said in "".join(capsys.readouterr())
    assert Path(arguments.split()[-1]).exists() != said.startswith("TK")

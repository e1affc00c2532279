"""An event's name works wherever its row does."""

import io
import pickle

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import tracekit
from tracekit.order.cuts import Cut, rollback_line


@pytest.fixture(scope="module")
def execution():
    return tracekit.Execution(tracekit.read_trace("chandy-lamport"))


def ask_everything(execution, first, second):
    trace = execution.trace
    order = execution.happens_before
    of_one = (
        order.past, order.future, order.senders, order.lamport, order.frontiers, execution.text,
        trace.event, trace.source, trace.place, trace.fields,
    )  # fmt: skip
    of_two = (
        order.precedes, order.concurrent, order.path, order.reason, execution.edge, execution.carrier,
    )  # fmt: skip
    both = [second, first]
    return [
        *(ask(second) for ask in of_one),
        *(ask(first, second) for ask in of_two),
        order.linearized(both),
        execution.witness(both),
        trace.select(both).seq,
        second in Cut.past(order, first),
        rollback_line(order, both)[1],
    ]


def test_names_and_rows_give_the_same_results(execution):
    names = ("n1:3", "n2:30")
    by_row = ask_everything(execution, *map(execution.trace.find, names))
    assert repr(ask_everything(execution, *names)) == repr(by_row)


@pytest.mark.parametrize("collect", [list, set, iter, np.array, pd.Index, pd.Series])
def test_any_collection_of_names_is_taken(execution, collect):
    trace = execution.trace
    rows = list(range(len(trace)))
    assert sorted(trace.rows(collect([trace.event(row) for row in rows]))) == rows
    assert len(execution.happens_before.precedes(collect([]), "n1:3")) == 0


def test_names_places_and_rows_may_be_mixed():
    frame = pd.DataFrame({"process": "10.0.0.1:80", "kind": "internal", "line": [5, 6, 7]})
    trace = tracekit.read_trace(frame.assign(source="a.log"))
    assert trace.rows(["a.log:7", 0, "10.0.0.1:80:1"]).tolist() == [2, 0, 1]


@pytest.mark.parametrize("wrong", ["n1:999", "N1:3", "n1", ["n1:3", "n1:-1"], "zzz:1", None])
def test_a_wrong_name_gets_an_example_of_a_right_one(execution, wrong):
    with pytest.raises(tracekit.TracekitError, match=r"has no event .*\n.*n1:0"):
        execution.happens_before.concurrent(wrong, "n2:1")


@pytest.mark.slow
def test_the_graph_has_the_events_fields_and_survives_graphml():
    trace = tracekit.read_trace("raft-healthy")
    graph = tracekit.Execution(trace).happens_before.to_networkx()
    node = graph.nodes["n1:20"]
    fields = trace.fields("n1:20")
    assert (node["row"], node["process"], node["seq"]) == (trace.find("n1:20"), "n1", 20)
    assert (node["time_ns"], node["lamport"]) == (fields["time_ns"], fields["lamport"])
    assert node["vclock"] == str(fields["vclock"])
    assert graph.nodes["nemesis:0"]["kind"] == "fault" and "vclock" not in graph.nodes["nemesis:0"]
    assert len(nx.multipartite_layout(graph, subset_key="process")) == len(trace)

    file = io.BytesIO()
    nx.write_graphml(graph, file)
    assert dict(nx.parse_graphml(file.getvalue().decode()).nodes) == dict(graph.nodes)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:::pydot")
def test_the_graph_can_be_drawn_and_its_nodes_have_the_events_names():
    trace = tracekit.read_trace("raft-two-leaders-in-term")
    graph = tracekit.Execution(trace).happens_before.to_networkx()
    names = {trace.event(row): trace.fields(row).get("name") for row in range(len(trace))}
    assert dict(graph.nodes(data="event_name")) == names
    for copy in (graph.copy(), graph.reverse(), pickle.loads(pickle.dumps(graph))):
        assert {event: node.get("event_name") for event, node in copy.nodes.items()} == names

    numbered = nx.convert_node_labels_to_integers(graph)
    assert list(nx.get_node_attributes(numbered, "event_name").values()) == list(
        filter(None, names.values())
    )
    file = io.StringIO()
    nx.nx_pydot.write_dot(numbered, file)
    assert len(nx.nx_pydot.read_dot(io.StringIO(file.getvalue()))) == len(trace)

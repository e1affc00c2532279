"""SQL: the functions against reachability over the views, the views against runs made by hand, and
the command.
"""

import csv
import io
import json
import re
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest

import tracekit
from tests.explain.queries.support import printed
from tracekit.api.sql import query_source
from tracekit.execution import Options

PAGE = (Path(__file__).parents[3] / "docs/reference/sql.md").read_text()


def rows(source: Any, query: str) -> list[tuple[Any, ...]]:
    with query_source(source, query, {}) as answer:
        return answer.fetchall()


def run(text: str) -> pa.Table:
    columns = ("process", "kind", "message", "peer")
    events = [dict(zip(columns, event.split(), strict=False)) for event in text.split(",")]
    return pa.Table.from_pylist([event | {"Event": "of its own"} for event in events])


RUN = run("h:1 send 1 b, b receive 1, c receive 1, b send 2 c, c receive 3 d, nemesis fault")


@pytest.mark.slow
def test_the_page_lists_the_columns_of_each_view() -> None:
    for view, columns in re.findall(r"^\| `(\w+)` \|.*\| (.*`) \|$", PAGE, re.MULTILINE):
        assert (
            ", ".join(f"`{name}`" for name in tracekit.sql([], f"from {view}").columns) == columns
        )


def test_the_functions_are_reachability() -> None:
    trace = tracekit.read_trace("lamport-mutex")
    found = rows(
        trace.select(np.arange(len(trace)) < 70),
        """with recursive
        e as (select event, process, seq from events where kind != 'fault'),
        edge(x, y) as (select send, receive from messages
                       union select a.event, b.event from e a join e b on a.process = b.process and a.seq + 1 = b.seq),
        path(x, y) as (from edge union select path.x, edge.y from path join edge on path.y = edge.x)
        select distinct precedes(a, b), there.x is not null,
                        concurrent(a.event, b.event), there.x is null and back.x is null and a.event != b.event
        from e a cross join e b left join path there on there.x = a.event and there.y = b.event
                                left join path back on back.y = a.event and back.x = b.event""",
    )
    assert set(found) == {(True, True, False, False), (False, False, True, True), (False,) * 4}


@pytest.mark.slow
def test_unknown_values_are_null() -> None:
    query = "select precedes('h:1:0', 'b:1'), precedes('b:0', null), concurrent('b:0', 'nemesis:0')"
    assert rows(RUN, query) == [(True, None, None)]
    cycle = run("a receive 1, a send 2, b receive 2, b send 1")
    assert rows(cycle, "select precedes('a:0', 'b:1'), concurrent('a:0', 'b:1')") == [(None, None)]


@pytest.mark.slow
def test_events_that_a_message_without_an_id_may_link_are_not_called_concurrent() -> None:
    without_ids = run("a internal, a send, b internal, b receive, b internal")
    query = "select concurrent('a:0', 'b:2'), precedes('a:0', 'b:2'), concurrent('a:0', 'b:0')"
    assert rows(without_ids, query) == [(None, None, True)]


@pytest.mark.slow
def test_the_views_can_be_queried() -> None:
    assert rows(RUN, "select sender, receiver, send, receive from messages") == [
        ("h:1", "b", "h:1:0", "b:0"),
        ("h:1", "c", "h:1:0", "c:0"),
        ("b", "c", "b:1", None),
        ("d", "c", None, "c:1"),
    ]
    assert rows(RUN, "select event, event_ from EVENTS limit 1") == [("h:1:0", "of its own")]
    assert len(rows(RUN, "show tables")) == 6
    assert rows([("a", "put", "x", 1, 0, None), ("b", "get", "x", 1, 2, 5)], "from operations") == [
        ("a", "put", "x", "1", None, "info", "a:0", None, 0, None),
        ("b", "get", "x", None, "1", "ok", "b:0", "b:1", 2, 5),
    ]


@pytest.mark.slow
def test_results_are_written_as_a_table_csv_or_json() -> None:
    query = (
        "select i, 'a,\"\x1b\n' as t, [i] as l, 'nan'::double as n from range(10001) _(i) order by "
        "i desc"
    )
    table, text, objects = (
        printed("sql", "lock", query, "--format", name) for name in ("table", "csv", "json")
    )
    assert "\\x1b\\n" in table and table.count("\n") == 103 and "the first 100 rows" in table
    assert list(csv.reader(io.StringIO(text)))[10001:] == [["0", 'a,"\x1b\n', "[0]", "nan"]]
    assert json.loads(objects)[10000:] == [{"i": 0, "t": 'a,"\x1b\n', "l": [0], "n": None}]
    assert json.loads(printed("sql", "lock", "from transactions", "--format", "json")) == []
    assert "1,2" in printed("sql", "lock", "select 1 as a, 2 as a", "--format", "csv")


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("selec 1", "syntax error"),
        ("from execution", "the views are events"),
        ("select raft.term from events", 'needs quotes: "raft.term"'),
        ("select precedes(seq, seq) from events", "must be events"),
        *(
            (f"select precedes('n1:0', '{name}')", "no such event")
            for name in ("n1:99", "n9:0", "n1")
        ),
    ],
)
def test_a_bad_query_is_explained(query: str, message: str) -> None:
    with pytest.raises(tracekit.TracekitError, match=message):
        rows("raft-two-leaders-in-term", query)


def test_violations_are_found_with_the_options_of_an_execution() -> None:
    trace = tracekit.read_trace("history-stale-read")
    assert len(tracekit.sql(tracekit.Execution(trace), "from violations")) == 1
    assert (
        len(tracekit.sql(tracekit.Execution(trace, Options(skew_ns=10**12)), "from violations"))
        == 0
    )

"""Lists and maps as other tools print them, and the components that a list of counts stands for."""

import datetime
import json
import random

import duckdb
import numpy as np
import pyarrow as pa
import pytest

from tracekit.errors import TracekitError
from tracekit.trace.building.assemble import assemble
from tracekit.trace.building.printed import parse_clock, parse_plain_clocks, parse_printed
from tracekit.trace.columns import from_arrow
from tracekit.trace.parquet import from_rows, from_table
from tracekit.vocabulary import find_field

STRINGS = ["n1", "a b", "it's", 'q"', "x,y", "", "null", "[1]", "1", "1e+50", "a\\b", "k=v", "é\n"]


def printed_by_duckdb(value):
    with duckdb.connect() as database:
        return database.execute("SELECT CAST(? AS VARCHAR)", [value]).fetchone()[0]


@pytest.mark.parametrize(
    "show", [json.dumps, repr, lambda items: str(np.array(items, object)), printed_by_duckdb]
)
def test_strings_survive_every_printer(show):
    if show is printed_by_duckdb and show(["x,y"]) == "[x,y]":
        pytest.skip("this version of DuckDB quotes nothing")
    assert parse_printed(show(STRINGS), str) == STRINGS


@pytest.mark.parametrize(
    "lists",
    [
        [[1, 2], [3], []],
        [[0.5], [1.5, 2.5]],
        [STRINGS, ["array([1], dtype=object)", "np.int64(3)"]],
        [[["a"], ["b", "c"]], [[]]],
        [{"term": 1, "command": ["set", "x"]}, {"term": 2, "command": None}],
    ],
)
def test_lists_within_lists_survive_pandas(lists):
    cell = pa.table({"log": [lists]}).to_pandas()["log"][0]
    assert parse_printed(str(cell)) == lists


@pytest.mark.parametrize("member", [np.arange(2000), datetime.date(2026, 3, 5)])
def test_a_shortened_list_or_an_unknown_object_is_not_misread(member):
    with pytest.raises(ValueError):
        parse_printed(repr([member]), str)


@pytest.mark.parametrize(
    ("text", "clock"),
    [
        ("[ 1 20\n  3]", [1, 20, 3]),
        ("[1. 0.]", [1, 0]),
        ("[1.5e+03 1.0e+00]", [1500, 1]),
        ("[np.int64(1), np.int64(2)]", [1, 2]),
        ("{n1=3, n2=0}", {"n1": 3, "n2": 0}),
        ('{"n1": 3, "n-2":10}', {"n1": 3, "n-2": 10}),
        ("{'n1': 1.0, 'n2': None}", {"n1": 1, "n2": 0}),
        ("{'n1': 1, 'n2': NULL}", {"n1": 1, "n2": 0}),
        ("[('n1', 1), ('a b', 2)]", {"n1": 1, "a b": 2}),
        ('[{"key": "n1", "value": 1}]', {"n1": 1}),
    ],
)
def test_a_clock_is_the_same_alone_and_in_bulk(text, clock):
    assert parse_clock(text) == clock
    in_bulk = parse_plain_clocks(pa.array(["x", text, text])[1:])
    expected = list(clock.items()) if isinstance(clock, dict) else clock
    assert in_bulk is None or in_bulk.to_pylist() == [expected, expected]


@pytest.mark.parametrize(
    "text", [str(np.arange(2000)), "[1, 2", "[1] [2]", "[1}", "{'a'}", "{'a': }", "['a]", "[main]"]
)
def test_a_list_that_is_cut_or_is_none_is_refused(text):
    with pytest.raises(ValueError):
        parse_printed(text)


def gossip(chance, names):
    """Returns the rows of a correct run, with the components in the order of the names."""
    clocks = {name: [0] * len(names) for name in names}
    rows = []
    for _ in range(40):
        name = chance.choice(names)
        sends = [row for row in rows if row["kind"] == "send" and row["process"] != name]
        kind = chance.choice(["send", "internal", *["receive"] * bool(sends)])
        heard = chance.choice(sends)["vclock"] if kind == "receive" else clocks[name]
        clocks[name] = list(map(max, clocks[name], heard, strict=True))
        clocks[name][names.index(name)] += 1
        rows.append({"process": name, "seq": len(rows), "kind": kind, "vclock": clocks[name]})
    return rows


def test_the_components_of_an_excerpt_are_named_rightly_or_not_at_all():
    chance = random.Random(0)
    named = 0
    for _ in range(60):
        names = chance.sample("abcde", chance.randint(2, 5))
        start = chance.randrange(35)
        rows = gossip(chance, names)[start : start + chance.randint(3, 40)]
        chance.shuffle(rows)
        try:
            trace = from_table(pa.Table.from_pylist(rows))
        except TracekitError as error:
            assert error.code == "TK106"
            continue
        named += 1
        for row in rows:
            assert trace.processes.index(row["process"]) == names.index(row["process"])
    assert named > 40


def test_a_part_of_a_run_must_declare_its_components():
    table = pa.Table.from_pylist(gossip(random.Random(0), ["a", "b"]))
    with pytest.raises(TracekitError, match="not named"):
        from_rows(table, "run.parquet", find_field, total_rows=100)


def test_a_part_keeps_a_guess_only_if_its_clocks_agree():
    table = pa.Table.from_pylist(gossip(random.Random(0), ["b", "a"]))
    columns = {name: from_arrow(table[name]) for name in table.column_names}
    assert assemble(columns, at="run", guessed=["a", "b"]).processes == ("b", "a")
    assert assemble(columns, at="run", guessed=["b", "a"], is_part=True).processes == ("b", "a")
    with pytest.raises(TracekitError, match="not named"):
        assemble(columns, at="run", guessed=["a", "b"], is_part=True)


def test_a_clock_may_be_a_list_of_keys_and_values():
    clocks = [[{"key": "a", "value": 1}], None, [{"key": "b", "value": 2}]]
    trace = from_table(pa.table({"process": [*"aab"], "kind": ["internal"] * 3, "vclock": clocks}))
    assert [trace.lists("vclock").at(row) for row in range(3)] == [[1], None, [0, 2]]


def test_floats_that_may_have_merged_two_ids_stay_floats():
    ids = {"snapshot.id": [1.0, None], "raft.group": [2.0**60, None]}
    trace = from_table(
        pa.table({"process": ["a"] * 2, "kind": ["internal"] * 2, **ids}), find_field
    )
    assert trace.get("snapshot.id").dtype == np.int64
    assert trace.get("raft.group").dtype == np.float64

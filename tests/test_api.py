"""tracekit.analyze: the same history gets the same verdict in every form, and mistakes are
named.
"""

import doctest
import pickle
import random
import re
from datetime import UTC, datetime, timedelta
from itertools import combinations, permutations
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pandas as pd
import pyarrow as pa
import pytest

import tracekit
from tests.support.histories import STALE
from tracekit import Operation
from tracekit.api import Settings
from tracekit.trace.parquet import to_table


def verdict(source: Any, **settings: Any) -> str:
    return tracekit.analyze(source, checks="consistency.linearizable", **settings).verdict


@pytest.mark.slow
def test_the_example_session_passes_as_a_doctest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    flags = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE
    failed, tried = doctest.testfile("api_session.txt", optionflags=flags, verbose=False)
    assert tried and not failed


def test_every_keyword_is_described() -> None:
    for name in Settings.__annotations__:
        assert re.search(rf"(?m)^ *(\w+, )*{name}(, \w+)*: ", tracekit.analyze.__doc__), name


def linearizable(history: list[Operation]) -> bool:
    """By the definition. An unanswered write that never took effect is one that comes last."""
    for order in permutations(op for op in history if op.f == "put" or op.end is not None):
        state = None
        legal = True
        for op in order:
            state = op.value if op.f == "put" else state
            legal &= op.value == state
        if legal and not any(
            b.end is not None and b.end < a.start for a, b in combinations(order, 2)
        ):
            return True
    return False


CLOCKS = [
    int,
    lambda t: t // 2 if t % 2 == 0 else t / 2,
    lambda t: 1.7e9 + t / 1000,
    lambda t: 1.7e12 + t / 10,
    lambda t: 1_700_000_000_000_000_001 + t * 1000,
    lambda t: datetime(2025, 1, 1, tzinfo=UTC) + timedelta(microseconds=t),
]


@pytest.mark.slow
def test_histories_in_every_form_against_the_definition() -> None:
    draw = random.Random(1)
    seen = set()
    for clock in CLOCKS * 5:
        values = draw.choice([(1, 2), ("1", "null"), (b"\xff", b"a"), ([1], [1, 2]), (0.5, 1.0)])
        history = []
        for client, f in enumerate(["get", "put", "put", "get"]):
            start = draw.randrange(6)
            end = None if client and draw.random() < 0.2 else clock(start + draw.randrange(3))
            value = draw.choice(values if f == "put" else [*values, None])
            history.append(Operation(client, f, 7, value, clock(start), end))
        expected = "holds" if linearizable(history) else "violated"
        seen.add(expected)
        dicts = [op._asdict() for op in history]
        for form in (iter(history), dicts, pd.DataFrame(history), pa.Table.from_pylist(dicts)):
            assert verdict(form, model="kv:initial=nil") == expected, (history, type(form))
    assert len(seen) == 2


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ([("put", 1, 1), ("put", "1", 2), ("get", 1, 1)], "holds"),
        ([("put", "x", 1), ("get", "x", "1")], "violated"),
        ([("put", "x", 1), ("put", "x", 2, "fail"), ("get", "x", 2)], "violated"),
        ([("put", "x", 1), ("put", "x", 2, "info"), ("get", "x", 1), ("get", "x", 2)], "holds"),
        (
            [
                ("put", "x", 1),
                ("cas", "x", (1, 2)),
                ("cas", "x", (1, 3), "ok", False),
                ("get", "x", 2),
            ],
            "holds",
        ),
        (
            [("add", None, False), ("contains", None, False, "ok", True), ("read", None, {False})],
            "holds",
        ),
        ([("add", None, 3), ("contains", None, 3, "ok", False)], "violated"),
        ([("add", None, 3), ("contains", None, 3)], "unknown"),
        ([("push", None, 1), ("push", None, 2), ("pop", None, 1)], "violated"),
        ([], "unknown"),
    ],
)
def test_values_and_outcomes_get_the_same_verdict_from_lists_and_data_frames(
    calls: list[tuple[Any, ...]], expected: str
) -> None:
    history = [Operation(k, *call[:3], 2 * k, 2 * k + 1, *call[3:]) for k, call in enumerate(calls)]
    assert verdict(history) == verdict(pd.DataFrame(history, columns=Operation._fields)) == expected


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "sample", ["vector-missing-merge", "history-two-cas", "raft-configurations-apart"]
)
def test_a_trace_as_a_table_has_the_same_findings(sample: str) -> None:
    trace = tracekit.read_trace(sample)
    found = [
        tracekit.analyze(form).violations for form in (trace, trace.to_pandas(), to_table(trace))
    ]
    assert found[0] and found[0] == found[1] == found[2]


@pytest.mark.parametrize("values", [(1, 2), ([1], "b")])
def test_a_table_of_events_made_by_hand(values: tuple[Any, Any]) -> None:
    for read, expected in zip(values, ("holds", "violated"), strict=True):
        rows = [(0, "invoke", "put", values[0]), (0, "ok", "put", None)]
        rows += [(1, "invoke", "get", None), (1, "ok", "get", read)]
        assert verdict(pd.DataFrame(rows, columns=["process", "kind", "f", "value"])) == expected


@pytest.mark.parametrize("skew", ["1us", 1e-6, timedelta(microseconds=1)])
def test_a_skew_may_be_given_in_several_forms(skew: Any) -> None:
    assert verdict(STALE, skew=skew) != verdict(STALE) == "violated"


@pytest.mark.parametrize(
    ("source", "settings", "message"),
    [
        (STALE, {"modle": "kv"}, "no keyword modle\n  did you mean: model"),
        (STALE, {"checks": "rafd"}, "at:       checks="),
        (STALE, {"skew": "5"}, "has no unit"),
        (STALE, {"causality": "x"}, "sessions, messages"),
        (STALE, {"model": dict}, "dict has no init"),
        (7, {}, "not a recorded run"),
        (pa.table({"who": [1]}), {}, "neither events nor operations"),
        ([*STALE, ("a", "get")], {}, "operation 3"),
        ([("a", "get", "x", 1, 5, 4)], {}, "ends before it starts"),
        ([("a", "get", "x", 1, None, 4)], {}, "has no start"),
        ([("a", "get", "x", 1, "9", "10")], {}, "not times"),
        ([("a", "get", "x", object(), 1, 2)], {}, "type object cannot be recorded"),
        ([("a", "get", "x", 1, 1, 2, "timeout")], {}, "not ok, fail or info"),
    ],
)
def test_bad_arguments_are_explained(source: Any, settings: Any, message: str) -> None:
    with pytest.raises(tracekit.TracekitError, match=message):
        tracekit.analyze(source, **settings)


def test_a_result_by_name_and_in_another_process() -> None:
    result = pickle.loads(pickle.dumps(tracekit.analyze(STALE, expect="causal", everything=True)))
    assert "consistency.causal" in result and not result["consistency.linearizable"]
    assert result.violations == ()  # what is only measured is no violation of the run
    result.raise_for_violation()
    with pytest.raises(KeyError, match=r"consistency\.linearizable"):
        result["linearizable"]
    with pytest.raises(tracekit.CheckFailed, match="no required check found anything"):
        tracekit.analyze([]).raise_for_violation()


def test_the_picture_has_a_bar_for_each_operation_and_no_foreign_markup() -> None:
    hostile = [(f'<b>"{client}', f, "<b>", *rest) for client, f, _, *rest in STALE]
    cell = ElementTree.fromstring(f"<div>{tracekit.analyze(hostile)._repr_html_()}</div>")
    lefts = [int(bar.attrib["x"]) for bar in cell.iter("rect")]
    assert len(set(lefts)) == 3 and lefts == sorted(lefts) and not list(cell.iter("b"))


def test_check_is_spelled_as_on_the_command_line_too() -> None:
    result = tracekit.analyze("raft-healthy", check="raft.log-matching")
    assert [found.check for found in result.checks] == ["raft.log-matching"]

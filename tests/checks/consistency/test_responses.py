"""Every recorded response is checked, or the result says that it is not."""

import random
from typing import Any

import pytest

import tracekit
from tests.checks.consistency.histories import text, vacuous
from tracekit.base.statements import Why, has_code
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder

Call = tuple[str, Any, Any]


def judged(calls: list[Call], model: str | None = None, racing: bool = False) -> CheckResult:
    """Each call (f, argument, response) has a client of its own.

    They take turns, or all overlap.
    """
    rows = [
        {"process": f"c{number}", "kind": kind, "f": f, "key": "k", "value": text(value)}
        for number, (f, *values) in enumerate(calls)
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    ]
    builder = TraceBuilder()
    for row in rows[::2] + rows[1::2] if racing else rows:
        builder.add(row)
    return tracekit.analyze(builder.build(), model=model)["consistency.linearizable"]


def counts(*responses: Any, f: str = "incr", by: Any = None) -> list[Call]:
    return [(f, by, response) for response in responses]


@pytest.mark.sweep(quick=6)
@pytest.mark.parametrize(
    ("calls", "model", "verdict"),
    [
        (counts(1, 2, 3), None, "holds"),
        (counts(0, 1, 2), None, "holds"),
        (counts(1, 1, 1, 1, 1), None, "violated"),
        (counts(1, 2, 2), None, "violated"),
        (counts(0, 2), None, "violated"),
        (counts(0, 1), "counter:returns=new", "unknown"),
        (counts(5, 10, 10, f="add", by=5), "counter", "violated"),
        (counts(-1, -1, f="decr"), None, "violated"),
        (counts(1, 1, by=1), None, "unknown"),
        (counts(1, 1, by=1), "counter:returns=count", "violated"),
        ([*counts(1, 1, by=1), ("read", None, 2)], None, "holds"),
        ([*counts(1, 1), ("read", None, 2)], None, "unknown"),
        ([*counts(1, 1), ("read", None, 2)], "counter:returns=nothing", "holds"),
        ([*counts(1, 1), ("read", None, 1)], None, "violated"),
        ([*counts("1", "1"), ("read", None, 2)], None, "unknown"),
        ([("write", 1, 1), ("cas", [1, 2], False)], None, "violated"),
        ([("write", 1, 1), ("cas", [3, 2], False), ("read", None, 1)], None, "holds"),
        ([("setnx", "a", 1), ("setnx", "b", 0), ("get", None, "a")], None, "holds"),
        ([("setnx", "a", "OK"), ("setnx", "b", None), ("get", None, "b")], None, "violated"),
        (
            [("put", 1, 1), ("delete", None, 1), ("delete", None, 0), ("get", None, None)],
            None,
            "holds",
        ),
        ([("put", 1, 1), ("delete", None, 1), ("delete", None, 1)], None, "violated"),
        (
            [("put", 1, 1), ("delete", None, True), ("delete", None, True), ("get", None, None)],
            None,
            "holds",
        ),
        ([("add", "a", 1), ("add", "a", 1)], "set", "violated"),
        ([("add", 7, 1), ("add", 7, 0), ("contains", 7, 1), ("contains", 8, 0)], "set", "holds"),
        ([("add", 0, 0), ("add", 1, 1), ("add", 1, 1), ("read", None, [0, 1])], "set", "holds"),
        (
            [("acquire", None, True), ("release", None, False), ("acquire", None, True)],
            None,
            "violated",
        ),
        (
            [("set", 5, "OK"), ("incr", None, 6), ("get", None, "6"), ("append", "x", 2)],
            None,
            "holds",
        ),
        ([("set", 5, "OK"), ("incr", None, 6), ("getset", 1, "5")], None, "violated"),
        ([("incr", 1, None), ("add", "1", True), ("decr", 5, 0)], "memcached", "holds"),
        (
            [("set", 10, True), ("decr", 1, 9), ("get", None, "9 "), ("incr", 1, 10)],
            "memcached",
            "holds",
        ),
        ([("set", 1, None), ("decr", None, 0), ("decr", None, 0)], "redis", "violated"),
    ],
)
def test_responses_of_updates(calls: list[Call], model: str | None, verdict: str) -> None:
    assert judged(calls, model).verdict == verdict


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", [None, "redis"])
@pytest.mark.parametrize(("yes", "no"), [(True, False), (1, 0)])
def test_exactly_one_racing_setnx_wins(model: str | None, yes: Any, no: Any) -> None:
    for winners in range(5):
        calls = [("setnx", f"v{number}", yes if number < winners else no) for number in range(4)]
        found = judged(calls, model, racing=True)
        assert found.verdict == {0: "unknown", 1: "holds"}.get(winners, "violated")


@pytest.mark.parametrize(("f", "read"), [("write", "read"), ("enqueue", "peek"), ("push", "peek")])
@pytest.mark.parametrize("response", [7, False])
def test_a_response_with_another_value_is_reported(f: str, read: str, response: Any) -> None:
    found = judged([(f, 1, response), (read, None, 1)])
    assert found.verdict is Verdict.UNKNOWN and has_code(found.reasons, Why.CONTRADICTORY)


def test_responses_that_the_model_does_not_define_are_named() -> None:
    found = judged([("write", "a", 101), ("write", "b", 102), ("read", None, "b")])
    assert found.verdict is Verdict.HOLDS and any(
        "write are not checked" in one for one in found.rests_on
    )


@pytest.mark.parametrize("change", [{"f": "read"}, {"key": "y"}])
@pytest.mark.parametrize("op", [None, 1])
def test_a_response_to_another_call_is_reported(change: dict[str, str], op: int | None) -> None:
    builder = TraceBuilder()
    write = {"process": "a", "f": "write", "key": "x", "value": 1, "op": op}
    builder.add(write | {"kind": "invoke"})
    builder.add(write | {"kind": "ok"} | change)
    for kind in ("invoke", "ok"):
        builder.add({"process": "b", "kind": kind, "f": "read", "key": "z"})
    found = tracekit.analyze(builder.build())["consistency.linearizable"]
    assert found.verdict is Verdict.UNKNOWN and "a different function or key" in found.reasons[0]


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("reported", "fits"),
    [
        ('[["r","x",null],["w","y",1]]', True),
        ('[["read","x",null],["write","y",1.0]]', True),
        ('[["r","x",null],["w","y",1],["r","y",1]]', True),
        ('[["r","z",null],["w","y",1]]', False),
        ('[["r","x",null],["w","y",2]]', False),
        ('[["w","y",1],["r","x",null]]', False),
        ('[["r","x",null]]', False),
    ],
)
def test_the_response_of_a_transaction_lists_its_steps(reported: str, fits: bool) -> None:
    builder = TraceBuilder()
    builder.add(
        {"process": "a", "kind": "invoke", "f": "txn", "value": '[["r","x",null],["w","y",1]]'}
    )
    builder.add({"process": "a", "kind": "ok", "f": "txn", "value": reported})
    (found,) = tracekit.analyze(builder.build()).required
    assert found.verdict is Verdict.HOLDS if fits else has_code(found.reasons, Why.CONTRADICTORY)


@pytest.mark.parametrize(
    "calls",
    [
        [("write", 1, 1), ("write", 2, True)],
        [("enqueue", 1, 1)],
        [("add", "a", "a"), ("remove", "a", None)],
        counts(None, True, "OK"),
    ],
)
def test_updates_alone_examine_nothing(calls: list[Call]) -> None:
    assert vacuous(judged(calls))


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("seed", range(30))
def test_the_old_value_that_a_write_returns_is_checked_like_a_getset(seed: int) -> None:
    chance = random.Random(seed)
    values = chance.sample(range(-20, 20), 5)
    results = [None, *values[:-1]]
    if seed % 2:
        results[chance.randrange(2, 5)] = chance.choice([None, values[0]])

    def swaps(f: str) -> list[Call]:
        return [(f, value, old) for value, old in zip(values, results, strict=True)]

    for racing in (False, True):
        expected = judged(swaps("getset"), "redis", racing).verdict
        assert judged(swaps("put"), "kv:result=old", racing).verdict is expected
        undeclared = Verdict.HOLDS if expected is Verdict.HOLDS else Verdict.UNKNOWN
        assert judged(swaps("put"), None, racing).verdict is undeclared


@pytest.mark.parametrize(
    ("results", "model"),
    [((2, 3, 4), None), ((1, 1, 1), None), ((None, 1, 1), "kv:result=ignored")],
)
def test_versions_and_statuses_are_not_old_values(results: tuple[Any], model: str | None) -> None:
    writes = [("put", value, result) for value, result in enumerate(results, 1)]
    assert judged([*writes, ("get", None, 3)], model).verdict is Verdict.HOLDS
    assert judged([*writes, ("get", None, 2)], model).verdict is Verdict.VIOLATED

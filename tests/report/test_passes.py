"""What a pass shows is true: its orders are replayed against the oracle, and its arrows are reads."""

import random
from dataclasses import replace
from itertools import pairwise

import pandas as pd
import pytest

import tracekit
from tests.checks.consistency import histories, many
from tests.oracle.linearizability import explains, explains_object
from tests.oracle.objects import OBJECTS
from tracekit import TracekitError
from tracekit.report.headline import caveats
from tracekit.report.html import linearizations
from tracekit.report.html.data import Report

MODELS = sorted({*OBJECTS, *(family.model for family in many.FAMILIES)})
COLUMNS = ["client", "op", "key", "value", "start", "end"]


def picture_of(result, article="run"):
    return Report(result, result.execution).data()["findings"][article]["moment"]


def analyze_rows(rows, columns=COLUMNS, **options):
    return tracekit.analyze(pd.DataFrame(rows, columns=columns), accept=True, **options)


def analyze_random_history(model, rng):
    ops, family = many.drawn(model, rng)
    trace = histories.trace_of(ops, clock="true_time_ns")
    checks = ["consistency.linearizable"]
    return ops, family, tracekit.analyze(trace, model=histories.empty(model), checks=checks)


def is_explained(order, model, family):
    if family:
        return explains(order, kv=family.oracle.get("kv", False))
    return explains_object(order, *OBJECTS[model])


def assert_oracle_accepts(numbers, ops, model, family):
    assert is_explained([ops[number] for number in numbers], model, family)
    is_free = family is not None and family.oracle.get("nil_any")
    needed = {
        number
        for number, op in enumerate(ops)
        if op.outcome == "ok" and not (is_free and op.f == "read" and op.answer is None)
    }
    assert needed <= set(numbers) and len(set(numbers)) == len(numbers)


def assert_points_lie_within_calls(key):
    calls = list(zip(key["start"], key["point"], key["end"], strict=True))
    assert all(start < point and (point < end or end < 0) for start, point, end in calls)
    assert all(one[1] < other[1] for one, other in pairwise(calls))


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("model", MODELS)
def test_the_oracle_accepts_every_linearization(model):
    rng = random.Random(model)
    passes = 0
    while passes < 8:
        ops, family, result = analyze_random_history(model, rng)
        if result.verdict == "violated":
            with pytest.raises(TracekitError, match=r"not linearizable|no linearization"):
                result.linearization()
        if not result:
            continue
        passes += 1

        frame = result.linearization()
        numbers = [int(client[1:]) for client in frame.client]
        assert_oracle_accepts(numbers, ops, model, family)
        assert frame.point.is_monotonic_increasing
        for number, point in zip(numbers, frame.point, strict=True):
            op = ops[number]
            assert op.start is None or op.start <= point
            assert op.outcome == "info" or point <= op.end

        picture = linearizations.draw_linearizations(result.execution)
        for key in picture["keys"] if picture else ():
            assert key["client"] == list(frame.client)
            assert_points_lie_within_calls(key)


@pytest.mark.slow
def test_a_frame_has_the_calls_in_order_with_the_state_after_each():
    result = analyze_rows(
        [
            ("ann", "put", 7, 1, 0, 10),
            ("bob", "put", 7, 2, 1, 9),
            ("cyd", "get", 7, 1, 11, 12),
            ("ann", "put", 8, 5, 11, 12),
            ("bob", "get", 8, 6, 13, 14),
        ]
    )
    frame = result.linearization(7)
    assert list(frame.index) == ["bob:0", "ann:0", "cyd:0"]
    assert frame[["f", "argument", "result", "state"]].iloc[[0, 2]].to_numpy().tolist() == [
        ["write", 2, 2, "2"],
        ["read", None, 1, "1"],
    ]
    assert frame.equals(result.linearization("7"))
    for key, problem in [(None, "say which key"), (9, "no key 9"), (8, "key 8 is not linear")]:
        with pytest.raises(TracekitError, match=problem):
            result.linearization(key)
    with pytest.raises(TracekitError, match="no calls"):
        tracekit.analyze("chandy-lamport").linearization()


@pytest.mark.slow
def test_an_analysis_computes_no_order(monkeypatch):
    monkeypatch.setattr("tracekit.explain.why.orders._replay", None)
    assert tracekit.analyze(tracekit.simulate("abd", operations=30))


@pytest.mark.slow
def test_an_order_that_fails_its_replay_is_never_shown(monkeypatch):
    result = analyze_rows([("ann", "put", "x", 1, 0, 5), ("bob", "get", "x", 1, 1, 6)])
    monkeypatch.setattr("tracekit.explain.why.orders._entries", lambda part, order: order[::-1])
    assert picture_of(result)["keys"] == [{"object": "key x", "total": 2}]
    with pytest.raises(TracekitError, match="no linearization of key x was found"):
        result.linearization()


@pytest.mark.slow
def test_a_long_history_is_shown_where_its_calls_overlap(monkeypatch):
    monkeypatch.setattr(linearizations, "MAX_SHOWN", 40)
    rows = [("ann", "put", "x", k, 10 * k, 10 * k + 5) for k in range(300)]
    rows += [("bob", "get", "x", k, 10 * k + 1, 10 * k + 6) for k in (200, 201)]
    (key,) = picture_of(analyze_rows(rows))["keys"]
    assert key["text"][key["focus"]] in ("read → 200", "read → 201", "write 200", "write 201")
    assert (len(key["text"]), key["total"]) == (40, 302)
    assert key["states"][key["state"][0]] == str(key["first"] - 1) and not key["is_cut"]
    assert_points_lie_within_calls(key)

    repeated = [(client, f, "x", value % 3, *times) for client, f, _, value, *times in rows]
    (key,) = picture_of(analyze_rows(repeated))["keys"]
    assert key["is_cut"] and key["text"][:3] == ["write 0", "write 1", "write 2"]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("model", MODELS)
def test_a_history_that_is_cut_off_anywhere_still_has_its_order(model, monkeypatch):
    rng = random.Random(model)
    passes = 0
    while passes < 10:
        ops, family, result = analyze_random_history(model, rng)
        if not result:
            continue
        passes += 1
        monkeypatch.setattr(linearizations, "MAX_UNIQUE", 0)
        monkeypatch.setattr(linearizations, "MAX_STEPPED", rng.randrange(1, 5))
        monkeypatch.setattr(linearizations, "MAX_SHOWN", rng.randrange(2, 6))
        picture = linearizations.draw_linearizations(result.execution)
        for key in picture["keys"] if picture else ():
            assert_points_lie_within_calls(key)
            if key["first"] == 0:
                order = [ops[int(client[1:])] for client in key["client"]]
                assert is_explained(order, model, family)


@pytest.mark.slow
def test_a_replay_of_large_states_ends_with_its_budget():
    rows = [("ann", "add", "s", k, 10 * k, 10 * k + 5) for k in range(3000)]
    result = tracekit.analyze(
        [*rows, ("bob", "read", "s", [*range(3000)], 30_000, 30_001)], budget="1s"
    )
    assert result
    with pytest.raises(TracekitError, match="no linearization"):
        result.linearization()
    assert len(picture_of(result)["keys"][0]["text"]) >= 1000


@pytest.mark.slow
def test_long_values_are_told_apart():
    pages = [f"{'Dear reader, ' * 9}this is draft {k}{', and more' * 9}" for k in range(3)]
    rows = [("ann", "put", "x", page, 10 * k, 10 * k + 5) for k, page in enumerate(pages)]
    (key,) = picture_of(analyze_rows([*rows, ("bob", "get", "x", pages[2], 21, 26)]))["keys"]
    states = [key["states"][code] for code in key["state"]]
    assert len(set(states)) == 4 and max(map(len, states)) <= 24
    assert key["text"] == [*(f"write {state}" for state in states[1:4]), f"read → {states[3]}"]


@pytest.mark.slow
def test_reads_of_repeated_values_have_arrows_too():
    rows = [("ann", "put", "x", k % 2, 10 * k, 10 * k + 1) for k in range(20)]
    rows += [("bob", "get", "x", k % 2, 10 * k + 2, 10 * k + 3) for k in range(18, 20)]
    picture = picture_of(analyze_rows(rows, expect="causal"))
    assert len(picture["ties"]) == 2 and not picture["has_unmatched"]


@pytest.mark.slow
def test_a_cluster_shows_the_order_with_its_check():
    result = tracekit.analyze("raft-healthy")
    assert picture_of(result)["picture"] == "leaders"
    assert picture_of(result, "consistency.linearizable")["picture"] == "linearizations"


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(10))
def test_each_read_of_a_session_has_an_arrow_from_its_write(seed):
    result = tracekit.analyze(tracekit.simulate("causal-kv", seed=seed, operations=60))
    picture = picture_of(result)
    texts = {one["event"]: one["text"].split() for one in picture["operations"]}
    arrows = {tie["to"]: tie["from"] for tie in picture["ties"] if tie["code"] == "reads-from"}
    for event, (verb, value, _, key) in texts.items():
        if verb == "reads" and value != "nil":
            assert texts[arrows.pop(event)] == ["writes", value, "to", key]
    assert not arrows
    assert (picture["marked"] in texts) == (
        result["consistency.linearizable"].verdict == "violated"
    )


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(12))
def test_replicas_end_where_they_agree_for_good(seed):
    result = tracekit.analyze(tracekit.simulate("eventual-kv", seed=seed, operations=60))
    picture = picture_of(result)
    assert picture["agreement"][-1]["text"] == "agree"
    events = result.events()
    changes = events[events["replica.key"] == picture["key"]].dropna(subset="replica.value")
    final = changes.groupby("process", observed=True)["replica.value"].last()
    assert {one["name"]: one["bars"][-1]["text"] for one in picture["replicas"]} == dict(final)


@pytest.mark.slow
def test_replicas_are_the_servers_that_stay(tmp_path):
    rows = """1,ann,db1,add,a 2,ann,db1,add,b 3,ann,db3,read,"[""a""]" 4,db3,,crash,
        9000,audit,db1,read,"[""a"",""b""]" 9001,audit,db2,read,"[""b"",""a""]" """
    (tmp_path / "run.csv").write_text("\n".join(["ms,who,host,what,value", *rows.split(), ""]))
    lines = ["* => process={who} time={ms}ms", "what=crash => crash"]
    lines += [f"what={f} => {f} server={{host}} value={{value}} took=0" for f in ("add", "read")]
    result = tracekit.analyze(tmp_path / "run.csv", lines=lines, expect="eventual", settle="5s")
    picture = picture_of(result)
    assert [one["name"] for one in picture["replicas"]] == ["db1", "db2"]
    assert (picture["gone"], picture["agreement"][-1]["text"]) == (["db3"], "agree")


@pytest.mark.slow
def test_a_point_follows_its_response_only_within_the_skew():
    rows = [("ann", "put", "x", 1, 10_000, 11_000), ("bob", "get", "x", 1, 9_000, 9_500)]
    frame = tracekit.analyze(rows, skew="1us").linearization()
    assert list(frame.client) == ["ann", "bob"]
    assert frame.end.iloc[1] < frame.point.iloc[1] <= frame.end.iloc[1] + 1_000


@pytest.mark.parametrize("needed_ns", [None, 25_000_000])
def test_a_pass_that_needs_the_skew_says_so_on_its_first_line(needed_ns):
    result = tracekit.analyze([("a", "write", "x", 1, 0, 1), ("b", "read", "x", 1, 2, 3)])
    facts = {"needs_skew_ns": needed_ns} if needed_ns else {}
    checks = tuple(
        replace(one, facts={**one.facts, **facts}) if one.required else one for one in result.checks
    )
    result = replace(result, checks=checks)
    first = next(line for line in str(result).splitlines() if line.startswith("HOLDS"))
    for text in (first, Report(result, result.execution).headline, caveats(result)):
        assert ("only with a skew of 25 ms" in text) == bool(needed_ns)

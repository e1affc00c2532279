"""What consistency.linearizable says: witnesses, reasons for unknown, clocks, partial traces,
corpora.
"""

import itertools
import random
import time
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.checks.consistency.histories import histories, trace_of
from tests.checks.consistency.linearizability.judging import judge, relevant
from tests.oracle.linearizability import Op
from tests.support.corpora import corpus, manifest, verdict_of
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.base.pages import HEADINGS
from tracekit.checks.consistency.linearizability.search import sweep
from tracekit.inputs.recognize.catalog import formats
from tracekit.registry import checks
from tracekit.results import Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import SetAside, SetAsides, Trace


def write(value: Any, start: int | None, end: int | None, outcome: str = "ok") -> Op:
    return Op("write", value, None, outcome, start, end)


def read(value: Any, start: int | None, end: int) -> Op:
    return Op("read", None, value, "ok", start, end)


STALE = [write(1, 0, 10), write(2, 20, 30), read(1, 40, 50)]


def test_a_stale_read_is_reported_with_only_the_relevant_operations() -> None:
    found = judge(trace_of(STALE, run=Run(clocks={"c0": "x", "c1": "x", "c2": "x"})), "register")
    [violation] = found.violations
    assert found.violations_total == 1 and violation.anomaly == "stale-read"
    assert (
        violation.summary == "c2 read 1 from the register, but c1 had already replaced it with 2."
    )
    assert [(e.event, e.text) for e in violation.events] == [
        ("c0:1", "writes 1 to the register"),
        ("c1:1", "writes 2 to the register"),
        ("c2:1", "reads 1 from the register"),
    ]
    assert {(e.start, e.end, e.reason) for e in violation.edges} == {
        ("c1:1", "c2:1", "started after the other finished"),
        ("c0:1", "c1:1", "started after the other finished"),
        ("c0:1", "c2:1", "read-from"),
    }
    assert found.method == "zones (unique values): 1 key"
    assert found.examined == {"operations": 3, "keys": 1}


def test_assumed_clocks_say_what_skew_would_excuse() -> None:
    [violation] = judge(trace_of(STALE), "register").violations
    assert violation.unless.endswith(
        "If the clients' clocks differ by 10 ns or more, this may not be a violation."
    )
    assert judge(trace_of(STALE), "register", skew_ns=9).verdict is Verdict.VIOLATED
    excused = judge(trace_of(STALE), "register", skew_ns=10)
    assert excused.verdict is Verdict.HOLDS and excused.facts["linearizable_by_skew"] == [None]
    assert (
        "checked with a skew of 10 ns" in excused.rests_on[0]
        and violation.facts["linearizable_from_skew_ns"] == 10
    )
    assert (
        judge(trace_of(STALE, clock="index"), "register", skew_ns=10**6).verdict is Verdict.VIOLATED
    )


@pytest.mark.parametrize("ops", [STALE, STALE[:2]], ids=["stale", "fine"])
def test_clocks_without_a_bound_decide_nothing(ops: list[Op]) -> None:
    found = judge(trace_of(ops, run=Run(clocks={"c0": "x", "c1": "y", "c2": "x"})), "register")
    assert found.verdict is Verdict.UNKNOWN and "clock skew has no bound" in found.reasons[0]


@pytest.mark.parametrize(
    ("ops", "anomaly", "says"),
    [
        (
            [write(1, 0, 1), read(7, 2, 3)],
            "unwritten-value",
            "c1 read 7 from the register, but no recorded operation wrote",
        ),
        (
            [read(1, 0, 1), write(1, 2, 3)],
            "read-before-write",
            "c0 read 1 from the register, but c1 did not write it until later",
        ),
        (
            [write(1, 0, 1), read(None, 2, 3)],
            "stale-read",
            "c1 read nil from the register, but c0 had already written",
        ),
        (
            [write(1, 0, 9), write(2, 0, 9), read(1, 10, 11), read(2, 12, 13), read(1, 14, 15)],
            "stale-read",
            "c3 read 2 from the register, but c0 had already replaced it with 1",
        ),
        (
            [write(1, 0, 1), write(1, 2, 3), read(2, 4, 5)],
            "unwritten-value",
            "no recorded operation wrote it",
        ),
        (
            [write(1, 0, 1), Op("cas", [1, 2], None, "ok", 2, 3), read(1, 4, 5)],
            "no-linearization",
            "c2 read 1 from the register, but the register was 2 by then",
        ),
        (
            [write(1, 0, 1), Op("cas", [3, 2], None, "ok", 2, 3)],
            "no-linearization",
            "c1 replaced 3 with 2 in the register, but",
        ),
    ],
)
def test_each_mistake_has_its_name(ops: list[Op], anomaly: str, says: str) -> None:
    found = judge(trace_of(ops, clock="index"), "cas-register:initial=nil")
    assert found.verdict is Verdict.VIOLATED
    [violation] = found.violations
    assert violation.anomaly == anomaly and says in violation.summary
    names = [e.event for e in violation.events]
    assert len(names) == len(set(names)) <= 6
    assert all(names.index(e.start) < names.index(e.end) for e in violation.edges)


@examples(120)
@given(histories(unique=True, most=8, outcomes=("ok", "ok", "info")))
@example(
    [
        Op("write", 100, None, "ok", 4, 8),
        Op("read", None, 100, "ok", 3, 5),
        Op("read", None, None, "ok", 8, 8),
    ]
)
def test_edges_of_witnesses_go_forward(ops: list[Op]) -> None:
    if relevant(ops):
        for violation in judge(trace_of(ops, clock="index"), "register:initial=nil").violations:
            names = [e.event for e in violation.events]
            assert all(names.index(e.start) < names.index(e.end) for e in violation.edges)


@pytest.mark.slow
def test_all_are_counted_and_twenty_listed() -> None:
    ops = [op for _ in range(30) for op in STALE]
    keys = [key for key in range(30) for _ in STALE]
    found = judge(trace_of(ops, keys), "kv")
    assert (found.violations_total, len(found.violations)) == (30, 20)
    assert found.facts["violated_keys"] == list(range(30))


@pytest.mark.slow
@examples(120)
@given(
    st.lists(histories(("read", "write", "cas"), values=(1, 2), most=4), min_size=1, max_size=3),
    st.randoms(),
)
def test_keys_are_judged_one_by_one(subhistories: list[list[Op]], random: Any) -> None:
    alone = [
        judge(trace_of(ops), "cas-register:initial=nil").verdict
        for ops in subhistories
        if relevant(ops)
    ]
    tagged = [(op, key) for key, ops in enumerate(subhistories) if relevant(ops) for op in ops]
    random.shuffle(tagged)  # other processes, other rows: the same history
    if not alone:
        return
    together = judge(
        trace_of([op for op, _ in tagged], [key for _, key in tagged]), "cas-register:initial=nil"
    )
    assert (together.verdict is Verdict.VIOLATED) == (Verdict.VIOLATED in alone)
    assert together.examined == {"operations": len(tagged), "keys": len(alone)}


def test_a_write_of_unknown_value_excuses_its_key_only() -> None:
    ops = [*STALE, Op("write", None, None, "ok", None, 60), *STALE]
    both = judge(trace_of(ops, ["x"] * 4 + ["y"] * 3), "kv")
    assert both.verdict is Verdict.VIOLATED and both.facts["violated_keys"] == ["y"]
    assert (
        "key x: not linearizable as recorded, but 1 operation whose invocation and value are not "
        "recorded" in both.reasons[0]
    )
    one = judge(trace_of(ops[:4], ["x"] * 4), "kv")
    assert one.verdict is Verdict.UNKNOWN
    fine = judge(trace_of([*STALE[:2], ops[3], read(2, 90, 91)], ["x"] * 4), "kv")
    assert fine.verdict is Verdict.HOLDS


def test_an_operation_of_no_model_leaves_its_key_undecided() -> None:
    found = judge(trace_of([*STALE[:2], Op("scan", None, None, "ok", 0, 1)], ["x", "y", "z"]), "kv")
    assert found.verdict is Verdict.UNKNOWN and "1 of 3 keys undecided" in found.reasons[0]
    assert found.facts["undecided_keys"] == ["z"]


@pytest.mark.parametrize("coverage", [{"start": False, "end": True}, {"start": True, "end": False}])
def test_unrecorded_operations_may_explain_a_violation(coverage: dict[str, bool]) -> None:
    found = judge(trace_of(STALE, run=Run(coverage={"c1": coverage})), "register")
    assert (
        found.verdict is Verdict.UNKNOWN
        and "are not recorded, which may explain it" in found.reasons[0]
    )
    holds = judge(
        trace_of([*STALE[:2], read(2, 90, 91)], run=Run(coverage={"c1": coverage})), "register"
    )
    assert holds.verdict is Verdict.HOLDS
    elsewhere = judge(trace_of(STALE, run=Run(coverage={"server": coverage})), "register")
    assert elsewhere.verdict is Verdict.VIOLATED


def test_a_late_start_leaves_the_initial_value_open() -> None:
    run = Run(coverage={"c0": {"start": False, "end": True}})
    assert (
        judge(trace_of([read(9, 0, 1), write(1, 2, 3), read(1, 4, 5)], run=run), "register").verdict
        is Verdict.HOLDS
    )


@pytest.mark.parametrize(
    ("entry", "verdict"),
    [
        (SetAside("x:3", "the row has no process"), Verdict.UNKNOWN),
        (SetAside("x:3", "a value is no integer", field="value"), Verdict.UNKNOWN),
        (SetAside("x:3", "a Lamport timestamp is negative", field="lamport"), Verdict.HOLDS),
        (SetAside("x:3", "not an integer", field="raft.term"), Verdict.HOLDS),
        (SetAside("x:3", "not a history line"), Verdict.HOLDS),
    ],
)
def test_skipped_rows_block_only_the_verdicts_that_they_could_change(
    entry: SetAside, verdict: Verdict
) -> None:
    trace = replace(trace_of([*STALE[:2], read(2, 90, 91)]), set_aside=SetAsides.of([entry]))
    assert judge(trace, "register").verdict is verdict


def test_an_exhausted_budget_is_unknown_and_says_where() -> None:
    found = judge(
        trace_of([write(1, 0, 9), write(1, 0, 9), read(1, 5, 6)]), "register", budget_s=-1.0
    )
    assert found.verdict is Verdict.UNKNOWN or found.examined
    hard = (
        [write(n % 3, 0, 100 + n) for n in range(40)]
        + [Op("cas", [n % 3, (n + 1) % 3], None, "ok", 0, 200 + n) for n in range(40)]
        + [read(7, 300, 301)]
    )
    stopped = judge(trace_of(hard), "cas-register", budget_s=0.2)
    assert stopped.verdict in (Verdict.UNKNOWN, Verdict.VIOLATED)
    if stopped.verdict is Verdict.UNKNOWN:
        assert "pending at once" in stopped.reasons[0] and stopped.tried


def test_the_check_is_required_for_unmodeled_calls_only_if_there_are_no_other_events() -> None:
    check = checks()["consistency.linearizable"]
    builder = TraceBuilder()
    builder.add({"process": "a", "kind": "internal"})
    assert not check.applies(_execution(builder.build()))
    builder.add({"process": "a", "kind": "invoke", "f": "scan", "value": 1})
    assert check.applies(_execution(builder.build())) and not check.declared(
        _execution(builder.build())
    )
    for f in ("scan", "read"):
        builder = TraceBuilder()
        builder.add({"process": "a", "kind": "invoke", "f": f})
        assert check.declared(_execution(builder.build()))


def _execution(trace: Trace) -> Any:
    from tracekit.execution import Execution

    return Execution(trace)


def test_a_declared_model_that_does_not_exist_is_unknown() -> None:
    found = judge(trace_of(STALE, run=Run(model="regster")))
    assert found.verdict is Verdict.UNKNOWN and "regster" in found.reasons[0]


def test_the_page_is_complete() -> None:
    page = checks()["consistency.linearizable"].page
    assert tuple(page) == HEADINGS and all(page.values())


@pytest.mark.slow
@pytest.mark.parametrize(
    "entry", [e for e in manifest() if e["format"] == "jepsen-log"], ids=lambda e: e["path"]
)
def test_recorded_runs_of_etcd_get_the_expected_verdict(entry: dict[str, str]) -> None:
    [trace] = formats()["jepsen-log"].read(corpus(entry["path"]))
    assert judge(trace).verdict == entry["expected"]


EDN = [
    e
    for e in manifest()
    if e["format"] == "jepsen-edn" and e.get("check") == "consistency.linearizable"
]


@pytest.mark.slow
@pytest.mark.parametrize("entry", EDN, ids=lambda e: e["path"])
def test_histories_of_knossos_and_porcupine_get_the_expected_verdict(entry: dict[str, str]) -> None:
    [trace] = formats()["jepsen-edn"].read(corpus(entry["path"]))
    model = "cas-register:nil=any" if "nil constrains nothing" in entry["model"] else None
    assert judge(trace, model).verdict == verdict_of(entry)


def test_an_interrupted_search_shows_what_it_found(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = [("write", 1, 0, 1), ("write", 2, 2, 3), ("write", 1, 4, 5), ("read", 2, 6, 7)]
    ops = [
        Op(f, v if f == "write" else None, v if f == "read" else None, "ok", s, e)
        for f, v, s, e in calls
    ]
    advance = sweep.Sweep._advance
    keys = iter(range(2))

    def interrupted(sweep: sweep.Sweep, *arguments: Any) -> int:
        if next(keys):
            raise KeyboardInterrupt
        return advance(sweep, *arguments)

    monkeypatch.setattr(sweep.Sweep, "_advance", interrupted)
    monkeypatch.setattr(
        "tracekit.checks.consistency.linearizability.search.exhaustive.core_of", lambda *_: None
    )
    monkeypatch.setattr(
        "tracekit.checks.consistency.linearizability.check.operations_around",
        lambda *arguments: None,
    )
    result = analyze(
        trace_of([*ops, *ops, ops[0]], ["a"] * 4 + ["b"] * 5, clock="true_time_ns"),
        check=["consistency.linearizable"],
    )
    [found] = [c for c in result.checks if c.check == "consistency.linearizable"]
    assert found.verdict is Verdict.VIOLATED and found.facts["violated_keys"] == ["a"]
    [reason] = found.reasons
    assert reason.startswith("key b is undecided (interrupted)")


def test_the_result_does_not_depend_on_the_speed_of_the_machine(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Work is counted, not timed: hours may pass between two steps."""
    rng = random.Random(4)
    pairs = [[rng.randrange(4), rng.randrange(4)] for _ in range(12)]
    ops = [
        write(0, 0, 1),
        *(Op("cas", pair, None, "ok", 2 + n // 3, 9 + n // 3) for n, pair in enumerate(pairs)),
    ]
    quick = judge(trace_of(ops, clock="index"), "cas-register", budget_s=1.0)
    hours = itertools.count(step=3600.0)
    monkeypatch.setattr(time, "monotonic", lambda: next(hours))
    slow = judge(trace_of(ops, clock="index"), "cas-register", budget_s=1.0)
    assert quick.violations and replace(slow, seconds=0) == replace(quick, seconds=0)

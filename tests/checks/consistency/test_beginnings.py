"""What a store held before the recording: declared, read first, or open; against every beginning
that there can be.
"""

import random
from dataclasses import replace
from typing import Any

import pytest

import tracekit
from tests.checks.consistency.histories import by_definition, object_history, trace_of
from tests.checks.consistency.linearizability.judging import judge, relevant
from tests.checks.consistency.programs import program
from tests.checks.consistency.programs import trace_of as trace_of_program
from tests.oracle.causal import Op as Step
from tests.oracle.causal import is_cc
from tests.oracle.linearizability import Op, linearizable, linearizable_object
from tests.oracle.objects import OBJECTS
from tests.support.selection import Search
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.execution import Options
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run


def registers(rng: random.Random) -> list[Op]:
    """A few calls on a register; values may be read that nobody wrote, or only later."""
    ops = []
    for number in range(rng.randint(2, 5)):
        f = rng.choice(("read", "read", "write", "cas"))
        start = rng.randint(0, 9)
        value = rng.choice((None, 1, 2, 3))
        if f == "read":
            argument = None
        elif f == "cas":
            argument = [rng.choice((1, 2, 3)), value]
        else:
            argument = rng.choice((value, number + 5))
        ops.append(
            Op(f, argument, value if f == "read" else None, "ok", start, start + rng.randint(0, 4))
        )
    return ops


@pytest.mark.slow
def test_a_register_begins_as_declared_or_with_whatever_fits(search: Search) -> None:
    rng = random.Random(12)
    seen = {True: 0, False: 0}
    for _ in search.trials(120):
        ops = registers(rng)
        if not relevant(ops):
            continue
        for initial in (None, 2):
            found = judge(
                trace_of(ops, clock="index"),
                f"cas-register:initial={'nil' if initial is None else initial}",
            )
            assert (by_definition(found) is Verdict.HOLDS) == linearizable(ops, initial=initial), (
                ops,
                initial,
                found,
            )
        fits = any(
            linearizable(ops, initial=initial)
            for initial in (None, 1, 2, 3, *range(5, 10), "another")
        )
        anyhow = judge(trace_of(ops, clock="index"), "cas-register:initial=any")
        assert (by_definition(anyhow) is Verdict.HOLDS) == fits, (ops, anyhow)
        silent = judge(trace_of(ops, clock="index"), "cas-register")
        assert fits or silent.verdict is Verdict.VIOLATED, (ops, silent)
        assert silent.verdict is not Verdict.HOLDS or fits, (ops, silent)
        if fits and any(op.f != "read" for op in ops):
            alarms = [
                name
                for name, found in every(trace_of(ops, clock="index")).items()
                if found.violations
            ]
            assert not alarms, (ops, alarms)
        seen[fits] += 1
    if search.is_full:
        assert min(seen.values()) > 20


BEGINNINGS: dict[str, tuple[str, Any, list[Any]]] = {
    "counter": ("2", 2, [None, *range(-60, 60)]),
    "set": (
        "[1,10]",
        (1, 10),
        [
            tuple(m for n, m in enumerate((1, 2, 3, 10, 20, 30, 40, 50)) if bits >> n & 1)
            for bits in range(256)
        ],
    ),
    "queue": ("[1,10]", (1, 10), [()]),
}


@pytest.mark.parametrize("model", BEGINNINGS)
def test_an_object_begins_as_declared_or_with_whatever_fits(model: str, search: Search) -> None:
    rng = random.Random(13)
    text, state, every = BEGINNINGS[model]
    _, after = OBJECTS[model]
    seen = {True: 0, False: 0}
    for _ in search.trials(60):
        ops = object_history(model, rng, most=5)
        if not relevant(ops):
            continue
        found = judge(trace_of(ops, clock="index"), f"{model}:initial={text}")
        holds = linearizable_object(ops, state, after)
        assert (by_definition(found) is Verdict.HOLDS) == holds, (ops, found)
        seen[holds] += 1
        anyhow = (
            by_definition(judge(trace_of(ops, clock="index"), f"{model}:initial=any"))
            is Verdict.HOLDS
        )
        fits = any(linearizable_object(ops, state, after) for state in every)
        assert anyhow == fits if model != "queue" else anyhow or not fits, (ops, anyhow)
    if search.is_full:
        assert min(seen.values()) > 3


def every(trace: Any, model: str | None = None) -> dict[str, CheckResult]:
    return {found.check: found for found in analyze(trace, options=Options(model=model)).checks}


ZERO = [
    Op("read", None, 0, "ok", 0, 1),
    Op("write", 1, None, "ok", 2, 3),
    Op("read", None, 1, "ok", 4, 5),
]


def test_the_first_value_read_is_assumed_initial_and_the_result_says_so() -> None:
    found = judge(trace_of(ZERO, clock="index"))
    assert found.verdict is Verdict.HOLDS and found.rests_on[-1].startswith(
        "initial value: 0 (as first read"
    )
    assert (
        judge(trace_of(ZERO, run=Run(model="register:initial=0"), clock="index"))
        .rests_on[-1]
        .endswith("(declared)")
    )
    stale = judge(trace_of([*ZERO[:2], Op("read", None, 0, "ok", 4, 5)], clock="index"))
    assert (
        stale.violations[0].summary == "c2 read 0 from the register, but c1 had already written 1."
    )


def test_differing_first_reads_give_unknown_and_suggest_options() -> None:
    ops = [ZERO[0], Op("read", None, 3, "ok", 0, 1), *ZERO[1:]]
    found = judge(trace_of(ops, ["x", "y", "x", "x"], clock="index"))
    assert found.verdict is Verdict.UNKNOWN
    assert [step.rpartition(" ")[2] for step in found.tried] == ["kv:initial=any", "kv:initial=nil"]
    assert (
        judge(trace_of(ops, ["x", "y", "x", "x"], clock="index"), "kv:initial=any").verdict
        is Verdict.HOLDS
    )
    counter = [
        Op("read", None, 7, "ok", 0, 1),
        Op("inc", None, None, "ok", 2, 3),
        Op("read", None, 8, "ok", 4, 5),
    ]
    assert judge(trace_of(counter, clock="index"), "counter").verdict is Verdict.UNKNOWN
    assert judge(trace_of(counter, clock="index"), "counter:initial=7").verdict is Verdict.HOLDS


def verdict_without_declared_start(ops: list[Op], keys: str, name: str) -> Verdict:
    results = analyze(trace_of(ops, list(keys), clock="index"), check=name).checks
    return next(one.verdict for one in results if one.check == name)


MODELS = ["consistency.linearizable", "consistency.sequential", "consistency.causal"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", MODELS)
def test_a_timed_out_cas_that_must_have_happened_shows_the_initial_value(name: str) -> None:
    swaps = [Op("cas", [0, 1], None, "info", 0, 1), Op("cas", [1, 2], None, "info", 2, 3)]
    read = Op("read", None, 2, "ok", 4, 5)
    assert verdict_without_declared_start([*swaps, read], "xxx", name) is Verdict.HOLDS

    # If the run writes 0 later, the store may also have applied a cas that it should have refused.
    later = [Op("cas", [2, 0], None, "ok", 6, 7)]
    assert verdict_without_declared_start([*swaps, read, *later], "xxxx", name) is Verdict.UNKNOWN

    # Nothing shows that the first cas happened, so the register may have been empty.
    others = [Op("read", None, None, "ok", 2, 3), Op("write", 1, None, "ok", 4, 5)]
    others.append(Op("read", None, 1, "ok", 6, 7))
    assert verdict_without_declared_start([swaps[0], *others], "xxxx", name) is Verdict.HOLDS


@pytest.mark.slow
def test_a_key_may_begin_like_the_others_though_a_write_overlaps_its_first_read() -> None:
    overlapped = [
        Op("cas", [0, 2], None, "ok", 0, 3),
        Op("write", 0, None, "ok", 1, 4),
        Op("read", None, 0, "ok", 5, 6),
    ]
    for first, verdict in ((0, Verdict.UNKNOWN), (None, Verdict.VIOLATED)):
        ops = [*overlapped, Op("read", None, first, "ok", 0, 1)]
        assert verdict_without_declared_start(ops, "xxxy", MODELS[0]) is verdict


def test_the_value_of_a_failed_write_is_not_an_initial_value() -> None:
    found = judge(
        trace_of(
            [Op("write", 2, None, "fail", 0, 1), Op("read", None, 2, "ok", 2, 3)], clock="index"
        )
    )
    assert (
        found.verdict is Verdict.VIOLATED and "write of 2 had failed" in found.violations[0].summary
    )


@pytest.mark.slow
def test_session_checks_use_the_initial_value_too() -> None:
    names = ("consistency.causal", "session.monotonic-reads")
    lagging = trace_of_program(program("w(x1) w(x2) | r(x1) r(x7)"), Run())
    silent, declared, empty = (
        every(lagging, model) for model in (None, "kv:initial=7", "kv:initial=nil")
    )
    for name in names:
        # 7 was replaced, whenever it was there
        assert silent[name].verdict is Verdict.VIOLATED, name
        assert (
            declared[name].verdict is Verdict.VIOLATED and empty[name].verdict is Verdict.VIOLATED
        )
    apart = trace_of_program(program("w(x1) | r(x7)"), Run())
    assert every(apart)["consistency.causal"].verdict is Verdict.UNKNOWN
    assert every(apart, "kv:initial=7")["consistency.causal"].verdict is Verdict.HOLDS
    assert every(apart, "kv:initial=nil")["consistency.causal"].verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    "model",
    ["counter:initial=much", "multi-register:initial=3", "stack:initial=[1]", "set:initial=5"],
)
def test_an_impossible_initial_value_is_refused(model: str) -> None:
    with pytest.raises(TracekitError, match="TK302"):
        judge(trace_of(ZERO), model)


@pytest.mark.slow
def test_inferred_initial_values_agree_with_the_causal_axioms(search: Search) -> None:
    """Against causal consistency by its axioms, for each value that each key may have begun
    with.
    """
    rng = random.Random(5)
    seen = {Verdict.VIOLATED: 0, Verdict.HOLDS: 0, Verdict.UNKNOWN: 0}
    for _ in search.trials(100):
        sessions: list[list[Step]] = [[], [], []]
        for number in range(rng.randint(2, 6)):
            f, value = rng.choice(
                (("w", number), ("r", rng.choice((None, 50, 51, *range(number)))))
            )
            rng.choice(sessions).append(Step(f, rng.choice("xy"), value, False))
        steps = [step for session in sessions for step in session]
        if {"r", "w"} - {step.f for step in steps}:
            continue
        found = every(trace_of_program(sessions, Run()))["consistency.causal"]
        written = {(step.key, step.value) for step in steps if step.f == "w"}
        reads = {(step.key, step.value) for step in steps if step.f == "r"} - written
        begins = [
            [None, *(value for k, value in reads if k == key and value is not None)] for key in "xy"
        ]
        fits = any(
            is_cc([[begun(step, x, y) for step in session] for session in sessions])
            for x in begins[0]
            for y in begins[1]
        )
        assert found.verdict is Verdict.UNKNOWN or (found.verdict is Verdict.HOLDS) == fits, (
            sessions,
            found,
        )
        seen[found.verdict] += 1
    if search.is_full:
        assert min(seen.values()) > 5


def begun(step: Step, x: int | None, y: int | None) -> Step:
    """The step as it would be if its key, that began with a value, had begun empty."""
    initial = x if step.key == "x" else y
    if step.f == "w" or initial is None:
        return step
    return replace(
        step, value=None if step.value == initial else 98 if step.value is None else step.value
    )


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("expect", ["linearizable", "causal", "strict-serializable"])
@pytest.mark.parametrize(
    ("calls", "verdict"),
    [
        ("get x 0, put x 1, get x 1", "holds"),
        ("get x 0, put x 1, put x 0 fail, get x 1", "holds"),
        ("put x 0 fail, get x 0", "violated"),
        ("get x 0, put x 1, put x 0", "unknown"),
        ("get x 0, put x 1, put x 0 info", "unknown"),
        ("get x 0, put y 0", "unknown"),
        ("get y nil, get x 3, put x 3", "unknown"),
    ],
)
def test_only_a_value_that_the_run_never_writes_is_inferred(
    expect: str, calls: str, verdict: str
) -> None:
    history = [
        ("a", f, key, None if value == "nil" else int(value), 2 * n, 2 * n + 1, *outcome)
        for n, (f, key, value, *outcome) in enumerate(map(str.split, calls.split(", ")))
    ]
    result = tracekit.analyze(history, expect=expect)
    assert result.verdict == verdict
    for step in {step for found in result.required for step in found.tried if "--model" in step}:
        assert (
            tracekit.analyze(history, expect=expect, model=step.rpartition(" ")[2]).verdict
            != "unknown"
        ), step


def test_the_defaults_are_guesses_with_their_options() -> None:
    registers = tracekit.analyze([("a", "put", "x", 1, 0, 1), ("b", "get", "x", 1, 2, 3)])
    transactions = tracekit.analyze([("a", "txn", None, [("r", "x", None)], 0, 1)])
    options = {
        guess["declare"]
        for result in (registers, transactions)
        for guess in result.to_json()["guesses"]
    }
    assert options >= {
        "--model kv",
        "--model kv:initial=nil",
        "--skew DURATION",
        "--expect strict-serializable",
    }


def test_staleness_and_durability_follow_the_same_rules() -> None:
    early = trace_of(
        [*ZERO, Op("write", 0, None, "ok", 6, 7)], run=Run(bounds={"staleness_versions": 0})
    )
    assert every(early)["consistency.bounded-staleness"].verdict is Verdict.UNKNOWN
    assert (
        every(early, "register:initial=nil")["consistency.bounded-staleness"].verdict
        is Verdict.VIOLATED
    )
    builder = TraceBuilder()
    for f, value, marks in (("add", 1, {}), ("read", 6, {"final?": True})):
        for kind in ("invoke", "ok"):
            builder.add({"process": "a", "kind": kind, "f": f, "value": value, **marks})
    assert (
        every(builder.build(), "counter:initial=5")["consistency.durability"].verdict
        is Verdict.HOLDS
    )


def test_a_transaction_that_read_the_value_of_a_later_aborted_one_does_not_pass(tmp_path) -> None:
    lines = ["1 :type :invoke :value [[:r :x nil]]", "1 :type :ok :value [[:r :x 1]]"]
    lines += ["0 :type :invoke :value [[:w :x 1]]", "0 :type :fail :value [[:w :x 1]]"]
    (tmp_path / "history.edn").write_text(
        "".join(f"{{:f :txn :process {line}}}\n" for line in lines)
    )
    assert tracekit.analyze(tmp_path / "history.edn").verdict is Verdict.UNKNOWN


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("expect", ["linearizable", "causal", "strict-serializable"])
def test_an_empty_key_does_not_show_that_the_others_were_empty(expect: str) -> None:
    steps = [("read", "x", 2), ("read", "y", None), ("write", "x", 1), ("write", "x", 2)]
    rerun = [("a", *step, 2 * turn, 2 * turn + 1) for turn, step in enumerate(steps)]
    assert tracekit.analyze(rerun, expect=expect).verdict is Verdict.UNKNOWN
    declared = tracekit.analyze(rerun, expect=expect, model="kv:initial=nil")
    assert declared.verdict is Verdict.VIOLATED

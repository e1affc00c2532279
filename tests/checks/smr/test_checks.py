"""Checks of replicated machines on runs written by hand: smallest violations, gaps in recordings,
nonsense.
"""

import random
from dataclasses import replace
from typing import Any

import pytest

from tests.checks.contract import assert_well_formed
from tests.checks.paxos.machine import trace_of
from tests.checks.smr.runs import SMR, copies, results
from tests.support.selection import Search
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import SetAside, SetAsides, Trace

Row = dict[str, Any]


def row(process: str, name: str, kind: str = "internal", **fields: Any) -> Row:
    return {"process": process, "kind": kind, "name": name} | {
        f"smr.{k}": v for k, v in fields.items()
    }


def apply(process: str, index: int, command: str = "", **fields: Any) -> Row:
    """As any replicated log may note it beside its own events."""
    return row(process, "raft.apply", index=index, command=command or f"c{index}", **fields)


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"smr.{name}"].run(Execution(trace), Options())


def test_two_commands_at_one_index_are_a_violation() -> None:
    (found,) = check(
        trace_of([apply("a", 1, "x"), apply("b", 1, "y")]), "slot-agreement"
    ).violations
    assert found.summary == (
        "a and b applied different commands at index 1: x and y. "
        "All replicas must apply the same command there."
    )
    (again,) = check(
        trace_of([apply("a", 1, "x"), row("a", "smr.restart", "restart"), apply("a", 1, "y")]),
        "slot-agreement",
    ).violations
    assert "at two different times" in again.summary
    liar = trace_of([apply("a", 1, "x"), apply("b", 1, "y"), apply("c", 1, "x")], byzantine=("b",))
    assert check(liar, "slot-agreement").verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("indices", "anomaly", "words"),
    [
        ((1, 3), "applied-too-early", "without command 2"),
        ((1, 4), "applied-too-early", "without commands 2 to 3"),
        ((1, 1), "applied-again", "included commands up to 1"),
        ((1, 2, 1), "applied-again", "up to 2"),
    ],
)
def test_a_command_out_of_order_is_a_violation(
    indices: tuple[int, ...], anomaly: str, words: str
) -> None:
    (found,) = check(trace_of([apply("a", i) for i in indices]), "prefix").violations
    assert found.anomaly == anomaly
    assert words in found.summary


def test_a_restarted_replica_resumes_from_its_recovered_state() -> None:
    rows = [row("a", "smr.init", index=0), apply("a", 1), apply("a", 2), row("a", "smr.crash", "crash"),
            row("a", "smr.restart", "restart", index=1), apply("a", 2)]  # fmt: skip
    assert check(trace_of(rows), "prefix").verdict is Verdict.HOLDS
    assert check(trace_of([*rows[:-1], apply("a", 3)]), "prefix").violations_total == 1
    unsaid = [*rows[:4], row("a", "raft.restart", "restart"), apply("a", 1), apply("a", 2)]
    found = check(trace_of(unsaid), "prefix")
    assert found.verdict is Verdict.HOLDS
    assert found.rests_on == (
        (
            "a restarted replica resumes from the state just before the next command that it "
            "applies (assumed)"
        ),
    )
    assert check(trace_of([*rows[:4], apply("a", 1)]), "prefix").verdict is Verdict.HOLDS, (
        "the restart is not recorded"
    )


def test_a_replica_resumes_from_an_installed_state() -> None:
    rows = [row("a", "smr.init", index=0), row("a", "smr.install", index=7), apply("a", 8)]
    assert check(trace_of(rows), "prefix").verdict is Verdict.HOLDS


def test_different_states_at_one_index_are_a_violation() -> None:
    rows = [
        apply(p, i, state=f"{i}" if p == "a" or i < 2 else "other") for p in "ab" for i in (1, 2, 3)
    ]
    found = check(trace_of(rows), "state")
    assert found.violations_total == 2
    assert found.violations[0].summary == (
        "a and b have different states after index 2: 2 and other, although both applied c2."
    )
    assert check(trace_of([apply("a", 1)]), "state").reasons == ("smr.state is not recorded",)


def test_executing_a_request_twice_is_a_violation() -> None:
    rows = [apply("a", 1, request="r"), apply("a", 2, request="r")]
    (found,) = check(trace_of(rows), "exactly-once").violations
    assert found.summary == (
        "a executed request r again, as command 2, although its state already included it "
        "(command 1)."
    )
    known = [rows[0], apply("a", 2, request="r", executed=False)]
    assert check(trace_of(known), "exactly-once").verdict is Verdict.HOLDS


def test_replaying_a_request_onto_a_state_that_contains_it_is_a_violation() -> None:
    rows = [apply("a", i, request=f"r{i}") for i in (1, 2, 3)]
    rows += [row("a", "smr.restart", "restart", index=2), apply("a", 3, request="r3")]
    assert check(trace_of(rows), "exactly-once").verdict is Verdict.HOLDS
    rows.append(apply("a", 2, request="r2"))
    (found,) = check(trace_of(rows), "exactly-once").violations
    assert "It had restarted (a:3) from the state after command 2." in found.summary


def test_a_check_without_its_field_gives_a_reason() -> None:
    found = results(trace_of([apply("a", 1), apply("a", 2), apply("b", 1)]))
    assert found["smr.exactly-once"].reasons == ("smr.request is not recorded",)
    assert found["smr.slot-agreement"].verdict is Verdict.HOLDS
    lost = results(
        trace_of([row("a", "raft.apply", command="x"), apply("a", 2, request="r", state="s")])
    )
    for name in ("smr.slot-agreement", "smr.prefix", "smr.exactly-once"):
        assert "the index of 1 command applied is not recorded" in lost[name].reasons[0]
    for name, result in results(trace_of([row("a", "smr.client_request", "send")])).items():
        assert result.verdict is Verdict.NOT_APPLICABLE, name


def test_skipped_rows_may_explain_a_violation_of_order() -> None:
    rows = [apply("a", 1, "x", request="r", state="1"), apply("a", 1, "y", request="r", state="2")]
    trace = replace(trace_of(rows), set_aside=SetAsides.of([SetAside("x:3", "no kind")]))
    verdicts = {name: result.verdict for name, result in results(trace).items()}
    assert verdicts == {
        "smr.slot-agreement": Verdict.VIOLATED,
        "smr.state": Verdict.VIOLATED,
        "smr.prefix": Verdict.UNKNOWN,
        "smr.exactly-once": Verdict.UNKNOWN,
    }


EXTREMES = (-(2**63), -1, 0, 2**62, 2**63 - 1)


@pytest.mark.sweep(slow=2)
@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("seed", range(6))
def test_arbitrary_events_do_not_crash_the_checks(seed: int) -> None:
    draw = random.Random(seed)
    for _ in range(30):
        builder = TraceBuilder()
        for _ in range(draw.randrange(1, 40)):
            maybe = {
                "smr.index": draw.choice(EXTREMES) if draw.random() < 0.3 else draw.randrange(4),
                "smr.command": draw.choice("xy"),
                "smr.request": draw.choice("rs"),
                "smr.state": draw.choice("pq"),
                "smr.executed": draw.random() < 0.5,
            }
            kind = draw.choice(("internal", "restart", "crash", "fault", "send"))
            fields = {name: value for name, value in maybe.items() if draw.random() < 0.6}
            builder.add(
                {
                    "process": draw.choice(("a", "b", "nemesis")),
                    "kind": kind,
                    "name": "smr.apply",
                    **fields,
                }
            )
        for result in results(builder.build()).values():
            assert_well_formed(result)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    "name", ["smr.index", "smr.command", "smr.request", "smr.state", "smr.executed"]
)
@pytest.mark.parametrize("value", [1.5, True, "text", 7, ["x"]])
def test_columns_of_the_wrong_type_do_not_crash_the_checks(name: str, value: Any) -> None:
    rows = [
        {**apply("a", i, request="r", state=f"{i}", executed=True), name: value} for i in (1, 2)
    ]
    found = results(trace_of(rows))
    assert set(found) == set(SMR)
    for result in found.values():
        assert_well_formed(result)


def test_a_state_without_an_index_gives_unknown() -> None:
    rows = [apply("a", 1, state="s1"), row("b", "smr.checkpoint", state="other")]
    found = check(trace_of(rows), "state")
    assert found.verdict is Verdict.UNKNOWN
    assert found.reasons == ("the index of 1 state is not recorded (smr.index)",)
    assert (
        check(trace_of([row("a", "smr.checkpoint", state="s", index=-1)]), "state").verdict
        is Verdict.UNKNOWN
    )


def test_first_commands_alone_leave_the_prefix_check_unknown() -> None:
    found = check(trace_of([apply("a", 5), apply("b", 5)]), "prefix")
    assert found.verdict is Verdict.UNKNOWN
    assert found.reasons == ("the state before a command is not recorded anywhere (smr.index)",)


def test_machines_are_checked_separately() -> None:
    """Two shards, with copies at two processes; a crash is one of both."""
    rows = [
        apply(p, i, f"{m}{i}", machine=m, state=f"{m}{i}", request=f"{m}{i}")
        for p in "ab"
        for i in (1, 2)
        for m in "xy"
    ]
    rows += [row("a", "raft.crash", "crash"), row("a", "raft.restart", "restart")]
    rows += [
        apply("a", i, f"{m}{i}", machine=m, state=f"{m}{i}", request=f"{m}{i}")
        for m in "yx"
        for i in (1, 2)
    ]
    for name in ("slot-agreement", "prefix", "state", "exactly-once"):
        assert check(trace_of(rows), name).verdict is Verdict.HOLDS, name
    (found,) = check(
        trace_of([*rows, apply("b", 3, "k", machine="x"), apply("a", 3, "l", machine="x")]),
        "slot-agreement",
    ).violations
    assert "applied different commands at index 3 of machine x: k and l" in found.summary
    assert check(trace_of([*rows, apply("b", 4, machine="x")]), "prefix").violations_total == 1
    assert (
        check(
            trace_of([*rows, apply("b", 3, machine="x", request="x1")]), "exactly-once"
        ).violations_total
        == 1
    )
    assert (
        check(trace_of([*rows, apply("b", 2, machine="y", state="z")]), "state").violations_total
        == 1
    )


def test_a_mix_of_named_and_unnamed_machines_gives_unknown() -> None:
    found = check(trace_of([apply("a", 1, machine="x"), apply("b", 1, "other")]), "slot-agreement")
    assert found.verdict is Verdict.UNKNOWN
    assert "and others, such as b:0, do not" in found.reasons[0]


@pytest.mark.slow
def test_two_machines_in_one_trace_have_the_violations_of_both(search: Search) -> None:
    """Two histories in one trace, as two machines of the same processes, have the violations of
    both.
    """
    for seed in search.trials(60):
        one, other = (copies(s, mistakes=True) for s in (seed, seed + 1000))
        # What a restart begins with is said by the machine's own event; the process's is one for
        # both.
        merged = [r | {"smr.machine": m} for rows, m in ((one, "x"), (other, "y")) for r in rows]
        for name, found in results(trace_of(merged)).items():
            alone = [results(trace_of(rows))[name].violations_total for rows in (one, other)]
            assert found.violations_total == sum(alone), (seed, name)

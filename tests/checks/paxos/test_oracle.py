"""Every Paxos check against its brute-force definition, on runs with and without mistakes and on
nonsense.
"""

import random
from collections import Counter
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.checks.paxos.judging import PAXOS, results
from tests.checks.paxos.machine import PROCESSES, STEPS, Step, as_messages, play, trace_of
from tests.oracle import paxos as oracle
from tests.oracle import paxos_evident as evident
from tests.support.strategies import examples
from tracekit.execution import Execution
from tracekit.kernels import engine
from tracekit.results import CheckResult, Verdict

Row = dict[str, Any]


def broken_in(result: CheckResult) -> set[tuple[Any, ...]]:
    """What the violations are about."""
    found = set()
    for violation in result.violations:
        facts = violation.facts
        who = violation.events[-1].event.partition(":")[0]
        about = {
            "two-values-chosen": (),
            "value-never-put-forward": (facts.get("value"),),
            "promise-broken": (facts.get("acceptor"),),
            "promise-lowered": (facts.get("acceptor"),),
            "proposed-without-quorum": ("request", who, facts.get("ballot")),
            "learned-without-quorum": ("learned", who, facts.get("value")),
            "value-not-left-by-a-quorum": (facts.get("ballot"), facts.get("value")),
        }.get(violation.anomaly, (facts.get("ballot"),))
        found.add((*about, facts.get("instance")))
    return found


def keys(breaches: set[Any]) -> set[tuple[str, ...]]:
    """Breaches as the definitions or `broken_in` have them, in one form."""
    parts = (breach if isinstance(breach, tuple) else (breach,) for breach in breaches)
    return {tuple(sorted("" if part is None else str(part) for part in breach)) for breach in parts}


def compare(rows: list[Row], acceptors: list[str]) -> dict[str, CheckResult]:
    """Every check finds only what breaks its definition, and all that nothing missing could
    explain.
    """
    found_in = results(trace_of(rows))
    run = oracle.Run(rows, acceptors)
    for name, definition in oracle.RULES.items():
        result = found_in[name]
        broken = keys(definition(run))
        found = keys(broken_in(result))
        assert found <= broken, (name, found - broken, result)
        assert not broken or result.verdict is not Verdict.HOLDS, (name, broken, result)
        if result.violations_total > len(result.violations):
            continue
        assert len(broken_in(result)) == result.violations_total
        if name == "paxos.value-choice":
            instances = {instance for instance, *_ in run.proposals}
            assert bool(found) != all(
                evident.explainable(run, instance) for instance in instances
            ), (name, result)
        else:
            assert keys(evident.LEAST.get(name, definition)(run)) <= found, (name, broken, result)
    return found_in


def acceptors_of(processes: int) -> list[str]:
    return [f"n{i}" for i in range(processes)]


@pytest.mark.slow
@examples(80)
@given(STEPS, PROCESSES, st.booleans())
# two proposers of one ballot
@example([(0, 3, 0, 0), (0, 0, 7, 0), (2, 0, 1, 0), (2, 0, 4, 0)], 4, True)
def test_checks_agree_with_the_oracle_where_rules_are_broken(
    steps: list[Step], processes: int, together: bool
) -> None:
    compare(play(steps, processes, together, mistakes=True), acceptors_of(processes))


@pytest.mark.slow
@examples(60)
@given(STEPS, PROCESSES, st.booleans())
def test_checks_agree_with_the_oracle_where_only_messages_are_recorded(
    steps: list[Step], processes: int, together: bool
) -> None:
    compare(as_messages(play(steps, processes, together, mistakes=True)), acceptors_of(processes))


@pytest.mark.slow
@examples(60)
@given(STEPS, PROCESSES, st.booleans())
def test_no_alarm_where_no_rule_is_broken(
    steps: list[Step], processes: int, together: bool
) -> None:
    rows = play(steps, processes, together, mistakes=False)
    for told in (rows, as_messages(rows)):
        for name, result in compare(told, acceptors_of(processes)).items():
            if name == "paxos.promise-monotonic" and "no promise of" in "".join(result.reasons):
                continue  # it was never asked for one, or it did not record that
            if (
                name == "paxos.value-choice"
                and result.reasons
                and not oracle.Run(told, []).any_acceptances
            ):
                # the run ended before anybody accepted
                assert "no acceptance is recorded" in result.reasons[0]
                continue
            assert result.verdict in (Verdict.HOLDS, Verdict.NOT_APPLICABLE), (name, result.reasons)


NAMES = ("submit", "start_ballot", "prepare", "promise", "accept", "accepted", "learn", "chosen")


@st.composite
def nonsense(draw: st.DrawFn) -> list[Row]:
    """Complete rows that tell no story: any process does anything in any order."""
    rows: list[Row] = []
    single = draw(st.booleans())
    sent = []
    init = {"kind": "internal", "name": "paxos.init", "paxos.acceptors": ["a", "b", "c"]}
    rows += [{"process": name, **init} for name in "abc"]
    if not single:  # everybody shows that it names instances
        rows += [
            {"process": name, "kind": "internal", "name": "paxos.answer", "paxos.instance": 1}
            for name in "abcd"
        ]
    for _ in range(draw(st.integers(0, 25))):
        name = draw(st.sampled_from(NAMES))
        kind = draw(st.sampled_from(["internal", "send", "receive"]))
        row: Row = {"name": f"paxos.{name}", "paxos.ballot": draw(st.integers(0, 4))}
        row["paxos.value"] = draw(st.sampled_from("xyz"))
        # of one ballot it is about one instance, or about all
        phase_1 = name in ("start_ballot", "prepare", "promise")
        one = bool(row["paxos.ballot"] % 2) if phase_1 else name != "submit" or draw(st.booleans())
        if not single and one:
            row["paxos.instance"] = draw(st.integers(1, 2))
        if kind == "receive" and sent:
            row = dict(draw(st.sampled_from(sent)))
            name = row["name"].removeprefix("paxos.")
        if (kind == "receive" and not sent) or name in ("start_ballot", "submit", "learn"):
            kind = "internal"
        row |= {"process": draw(st.sampled_from("abcd")), "kind": kind}
        if kind == "send":
            row |= {"message": len(sent) + 1}
            sent.append(
                {k: v for k, v in row.items() if k not in ("process", "kind")}
                | {"peer": row["process"]}
            )
        # what an acceptor tells of itself does not contradict its state there
        own = kind != "receive"
        if draw(st.integers(0, 3)) == 0 and not (own and name == "promise"):
            row["paxos.promised"] = draw(st.integers(0, 4))
        if (
            draw(st.integers(0, 3)) == 0
            and not (own and name == "accepted")
            and (single or "paxos.instance" in row)
        ):
            row["paxos.accepted_ballot"] = draw(st.integers(0, 4))
            row["paxos.accepted_value"] = draw(st.sampled_from("xyz"))
        rows.append(row)
    return rows


@pytest.mark.slow
@examples(80)
@given(nonsense())
def test_checks_agree_with_the_oracle_on_arbitrary_events(rows: list[Row]) -> None:
    if any("paxos.instance" in row for row in rows):
        compare(rows, ["a", "b", "c"])
        return
    named = compare([{**row, "paxos.instance": 1} for row in rows], ["a", "b", "c"])
    for name, result in results(trace_of(rows)).items():  # the only instance may go without a name
        assert (result.violations_total, result.verdict) == (
            named[name].violations_total,
            named[name].verdict,
        )


@pytest.mark.parametrize("earlier_use", ["paxos.accept", "paxos.accepted"])
def test_a_log_that_continues_past_a_later_use_shows_that_a_value_was_never_submitted(
    earlier_use: str,
) -> None:
    init = {"kind": "internal", "name": "paxos.init", "paxos.acceptors": ["a", "c"]}
    accept = {"name": "paxos.accept", "paxos.ballot": 0, "paxos.value": "z", "paxos.instance": 1}
    starts = [{"process": "a", **init}, {"process": "c", **init}]
    concurrent = {"process": "a", "kind": "internal", **accept, "name": earlier_use}
    proposer = [
        {
            "process": "c",
            "kind": "internal",
            "name": "paxos.submit",
            "paxos.value": "x",
            "paxos.instance": 1,
        },
        {"process": "c", "kind": "send", "message": 1, **accept, "paxos.ballot": 1},
    ]
    assert (
        compare([*starts, concurrent, *proposer], ["a", "c"])["paxos.validity"].verdict
        is Verdict.VIOLATED
    )


@pytest.mark.parametrize("values", ["xy", "yx"])
def test_two_values_accepted_under_one_ballot_allow_neither_in_the_next(values: str) -> None:
    step = {"process": "a", "kind": "internal", "paxos.instance": 1}
    rows = [{**step, "name": "paxos.init", "paxos.acceptors": ["a"]}]
    for ballot, value in ((0, values[0]), (0, values[1]), (1, "x")):
        rows.append(
            {**step, "name": "paxos.accepted", "paxos.ballot": ballot, "paxos.value": value}
        )
    (found,) = compare(rows, ["a"])["paxos.value-choice"].violations
    assert "a had accepted y (ballot 0)" in found.summary


@pytest.mark.slow
@examples(40)
@given(STEPS, PROCESSES, st.booleans())
@example(
    [(0, 0, 0, 0), (2, 0, 0, 0), (2, 0, 0, 0), (0, 1, 2, 0), (2, 0, 0, 0)], 2, False
)  # accepted after the proposal
# learned after chosen
@example([(0, 0, 0, 0), (2, 0, 0, 0), (2, 0, 0, 1), (2, 0, 0, 0), (0, 1, 2, 0)], 2, False)
def test_a_witness_is_in_causal_order(steps: list[Step], processes: int, together: bool) -> None:
    trace = trace_of(play(steps, processes, together, mistakes=True))
    execution = Execution(trace)
    for result in results(trace).values():
        for violation in result.violations:
            rows = [trace.find(event.event) for event in violation.events]
            assert rows
            assert all(row is not None for row in rows)
            for i, later in enumerate(rows):
                assert not any(
                    execution.happens_before.surely_precedes(later, earlier) for earlier in rows[:i]
                )


@pytest.mark.slow
@examples(30)
@given(STEPS, PROCESSES, st.booleans(), st.randoms(use_true_random=False))
def test_names_and_the_order_of_rows_do_not_matter(
    steps: list[Step], processes: int, together: bool, draw: random.Random
) -> None:
    rows = play(steps, processes, together, mistakes=True)
    counts: Counter[str] = Counter()
    numbered = []
    for row in rows:
        numbered.append({**row, "seq": counts[row["process"]]})
        counts[row["process"]] += 1
    new = {f"n{i}": f"p{9 - i}" for i in range(processes)}
    changed = [
        {k: new.get(v, v) if k in ("process", "peer") else v for k, v in row.items()}
        | (
            {"paxos.acceptors": [new[a] for a in row["paxos.acceptors"]]}
            if "paxos.acceptors" in row
            else {}
        )
        for row in draw.sample(numbered, len(numbered))
    ]
    first = results(trace_of(rows))
    second = results(trace_of(changed))
    for name in PAXOS:
        assert first[name].violations_total == second[name].violations_total, name
        assert first[name].verdict is second[name].verdict
        assert first[name].examined == second[name].examined


@pytest.mark.slow
@examples(30)
@given(STEPS, PROCESSES, st.booleans())
def test_numbers_mean_the_same_as_strings(
    steps: list[Step], processes: int, together: bool
) -> None:
    rows = play(steps, processes, together, mistakes=True)
    values = {row["paxos.value"]: i for i, row in enumerate(rows) if "paxos.value" in row}
    told = [
        {k: values[v] if k in ("paxos.value", "paxos.accepted_value") else v for k, v in r.items()}
        for r in rows
    ]
    first = results(trace_of(rows))
    second = results(trace_of(told))
    assert {n: r.violations_total for n, r in first.items()} == {
        n: r.violations_total for n, r in second.items()
    }


@pytest.mark.slow
def test_compiled_kernels_agree_with_python() -> None:
    draw = random.Random(1)
    steps = [tuple(draw.randrange(n) for n in (12, 5, 8, 6)) for _ in range(200)]
    trace = trace_of(play(steps, 3, False, mistakes=True))  # type: ignore[arg-type]
    interpreted = results(trace)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine, "COMPILE_FROM", 0)
        assert results(replace(trace)) == interpreted


@pytest.mark.slow
def test_the_generated_runs_break_every_rule() -> None:
    """The comparison means nothing for a property that the drawn runs never break."""
    broken: Counter[str] = Counter()
    for seed in range(60):
        draw = random.Random(seed)
        steps = [tuple(draw.randrange(n) for n in (12, 5, 8, 6)) for _ in range(100)]
        found = results(trace_of(play(steps, 3 + seed % 3, bool(seed % 2), mistakes=True)))  # type: ignore[arg-type]
        broken.update(name for name, result in found.items() if result.verdict is Verdict.VIOLATED)
    assert set(broken) == set(PAXOS), set(PAXOS) - set(broken)

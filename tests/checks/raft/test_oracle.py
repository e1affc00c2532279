"""Every Raft check against its brute-force definition, on runs with and without mistakes."""

from collections import Counter, defaultdict
from dataclasses import replace
from random import Random

import pytest
from hypothesis import assume, given

from tests.checks.raft.judging import RAFT, results
from tests.checks.raft.machine import PROCESSES, STEPS, Step, play
from tests.oracle import raft as oracle
from tests.support.selection import Search
from tests.support.strategies import examples
from tracekit.execution import Execution
from tracekit.kernels import engine
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace

LOGS = frozenset(
    f"raft.{name}" for name in
    ("commit-quorum", "commit-stability", "leader-append-only", "leader-completeness", "truncate-on-conflict",
     "vote-up-to-date")
)  # fmt: skip
"""Checks of what logs lack."""
SHOWN_BY_LATER_EVENTS = ("snapshots-differ", "snapshot-contradicts-log", "committed-entry-missing")
"""A witness ends with the event that breaks the rule, even if its evidence comes later."""


def open_questions(run: oracle.Run) -> frozenset[str]:
    """Checks that may be unknown: what looks lost, or not done, may as well not be recorded."""
    lost = run.unanswered("raft.append_entries") or run.unanswered("raft.install_snapshot")
    questions = LOGS if lost or run.exceeds_logs() else frozenset()
    if oracle.leader_append_only(run):  # followers acknowledged what the leader had then
        questions |= {"raft.commit-quorum"}
    return questions | (
        {"raft.configuration-change", "raft.snapshot-safety"} if run.commits_silently() else set()
    )


def applies_misplaced_command(trace: Trace) -> bool:
    """Whether a server applies a command that the logs have, but only at other indexes."""
    events = [trace.fields(row) for row in range(len(trace))]
    indexes = defaultdict(set)
    for event in events:
        for offset, command in enumerate(event.get("raft.entry_digests", ())):
            indexes[command].add(event["raft.log_from"] + offset)
    return any(
        event["raft.apply_index"] not in indexes[event["raft.apply_digest"]]
        for event in events
        if event.get("raft.apply_digest") in indexes
    )


def compare(trace: Trace) -> dict[str, CheckResult]:
    assume(not oracle.Run(trace).unclear)
    return assert_agreement(trace)


def assert_agreement(trace: Trace, *may_be_unknown: str) -> dict[str, CheckResult]:
    found = results(trace)
    run = oracle.Run(trace)
    definitions = dict(oracle.COUNTED)
    has_too_few_applied = "committed entries" in found["raft.state-machine-safety"].examined
    if "raft.apply_index" not in trace or has_too_few_applied:
        definitions["raft.state-machine-safety"] = oracle.committed_differ
    elif run.commits_without_applying():
        definitions["raft.state-machine-safety"] = lambda run: [
            *oracle.committed_differ(run),
            *oracle.state_machine_safety(run),
        ]
    undecided = open_questions(run).union(may_be_unknown)
    for name, definition in definitions.items():
        broken = definition(run)
        if name in undecided and found[name].reasons:
            assert found[name].violations_total <= len(broken), (name, broken)
            continue
        assert found[name].violations_total == len(broken), (name, broken)
        is_in_doubt = name == "raft.state-machine-safety" and applies_misplaced_command(trace)
        assert broken or bool(found[name].reasons) == is_in_doubt, (name, found[name].reasons)
        told = found[name].violations
        assert len(told) == min(len(broken), 20)
    assert (found["raft.log-matching"].verdict is Verdict.VIOLATED) == oracle.log_matching(run)
    return found


@pytest.mark.slow
@examples(150)
@given(STEPS, PROCESSES)
def test_checks_agree_with_the_oracle_where_rules_are_broken(
    steps: list[Step], processes: int
) -> None:
    compare(play(steps, processes, mistakes=True, sparse=False))


@pytest.mark.slow
@examples(100)
@given(STEPS, PROCESSES)
def test_checks_agree_with_the_oracle_where_rows_record_only_what_changed(
    steps: list[Step], processes: int
) -> None:
    compare(play(steps, processes, mistakes=True, sparse=True))


@examples(100)
@given(STEPS, PROCESSES)
def test_committed_entries_substitute_for_unrecorded_applications(
    steps: list[Step], processes: int
) -> None:
    trace = play(steps, processes, mistakes=True, sparse=False)
    rest = {
        name: column for name, column in trace.columns.items() if not name.startswith("raft.apply")
    }
    compare(replace(trace, columns=rest))


@pytest.mark.slow
@examples(100)
@given(STEPS, PROCESSES)
def test_no_alarm_where_no_rule_is_broken(steps: list[Step], processes: int) -> None:
    for name, result in compare(play(steps, processes, mistakes=False, sparse=False)).items():
        assert result.verdict in (Verdict.HOLDS, Verdict.NOT_APPLICABLE), (name, result.reasons)


def long_run(seed: int) -> Trace:
    """Hypothesis prefers a few steps, which seldom break a rule."""
    draw = Random(seed)
    steps = [tuple(draw.randrange(n) for n in (20, 4, 12, 8)) for _ in range(150)]
    return play(steps, 3 + seed % 2, mistakes=True, sparse=False)


@pytest.mark.slow
def test_checks_agree_with_the_oracle_on_long_runs(search: Search) -> None:
    for trace in map(long_run, search.trials(150)):
        if not oracle.Run(trace).unclear:
            assert_agreement(trace, "raft.configuration-in-use")


@pytest.mark.slow
def test_a_witness_is_in_causal_order(search: Search) -> None:
    for seed in search.trials(80):
        check_order_of_witnesses(long_run(seed))


def check_order_of_witnesses(trace: Trace) -> None:
    execution = Execution(trace)
    for result in results(trace).values():
        for violation in result.violations:
            rows = [trace.find(event.event) for event in violation.events]
            assert all(row is not None for row in rows)
            if violation.anomaly in SHOWN_BY_LATER_EVENTS:
                rows.pop()
            for i, later in enumerate(rows):
                assert not any(
                    execution.happens_before.surely_precedes(later, earlier) for earlier in rows[:i]
                )
            for edge in violation.edges:
                assert execution.happens_before.surely_precedes(
                    trace.find(edge.start), trace.find(edge.end)
                )


@pytest.mark.slow
@examples(40)
@given(STEPS, PROCESSES)
def test_compiled_kernels_agree_with_python(steps: list[Step], processes: int) -> None:
    trace = play(steps, processes, mistakes=True, sparse=False)
    interpreted = results(trace)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine, "COMPILE_FROM", 0)
        assert results(trace) == interpreted


@pytest.mark.slow
def test_the_generated_runs_break_every_rule() -> None:
    """The comparison means nothing for a property that the drawn runs never break."""
    broken: Counter[str] = Counter()
    for seed in range(200):
        found = results(long_run(seed))
        broken.update(name for name, result in found.items() if result.verdict is Verdict.VIOLATED)
    assert set(broken) == set(RAFT), set(RAFT) - set(broken)

"""Groups that are judged together get the same results as if each were judged alone."""

from pathlib import Path
from random import Random

import pytest

from tests.checks.raft.events import Events, three_groups
from tests.checks.raft.judging import RAFT
from tests.checks.raft.many_groups import Row, interleave, many_groups, on_other_servers, rows_of
from tracekit import read_trace
from tracekit.checks.leaders.check import leaderships
from tracekit.checks.raft import batches
from tracekit.checks.raft.view import Raft
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.trace import Trace

SAMPLES = Path(__file__).parents[3] / "sample_traces"


def results(trace: Trace) -> dict[str, CheckResult]:
    execution = Execution(trace)
    chosen = {name: checks()[name] for name in (*RAFT, "timing.failover", "timing.leaders")}
    return {
        name: check.run(execution, Options())
        for name, check in chosen.items()
        if check.applies(execution)
    }


def assert_same_as_alone(trace: Trace, monkeypatch: pytest.MonkeyPatch) -> dict[str, CheckResult]:
    monkeypatch.setattr(batches, "MAX_CELLS", 10**9)
    together = results(trace)
    monkeypatch.setattr(batches, "MAX_CELLS", 0)
    for name, alone in results(trace).items():
        assert repr(together[name]) == repr(alone), name
    return together


def healthy_group() -> list[Row]:
    events = Events("n1", "n2", "n3")
    for term, leader, voter in ((1, "n1", "n2"), (2, "n2", "n1")):
        events.elect(leader, term, voter)
        entry = {"start": term, "log": [(term, f"c{term}")]}
        events(leader, "propose", **entry)
        events.message(leader, voter, "append_entries", {"message_term": term}, **entry)
        events.message(voter, leader, "append_entries_response", {"message_term": term})
        events(leader, "commit", commit=term)
    return [row | {"time_ns": number} for number, row in enumerate(rows_of(events.trace()))]


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(20))
def test_damaged_groups_get_the_results_that_they_get_alone(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert_same_as_alone(many_groups(seed), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(
    "mutant", ["figure8", "forget-vote", "joint-one-majority", "old-snapshot", "vote-twice"]
)
def test_a_mutant_is_caught_in_each_of_its_groups(
    mutant: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    trace = read_trace(SAMPLES / f"raft-{mutant}.parquet")
    rows = [
        {key: value for key, value in row.items() if key not in ("vclock", "value")}
        for row in rows_of(trace)
    ]
    groups = [rows[: len(rows) // 8], rows, on_other_servers(rows, 2)]
    together = assert_same_as_alone(interleave(Random(1), groups), monkeypatch)
    accused = {
        violation.facts["group"] for result in together.values() for violation in result.violations
    }
    assert {"1", "2"} <= accused


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("flaw", "most_views"), [("", 2), ("violation", 4), ("gap", 16)])
def test_the_views_do_not_grow_with_the_groups(
    flaw: str, most_views: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    rows = healthy_group()
    flawed = {
        "": rows,
        "violation": [
            *rows,
            {"process": "n3", "kind": "internal", "name": "raft.become_leader", "raft.term": 2},
        ],
        "gap": [*rows[:-8], *rows[-7:]],
    }
    trace = interleave(Random(1), [*[rows] * 25, flawed[flaw], *[rows] * 25])
    views = []
    build = Raft.__init__
    monkeypatch.setattr(
        Raft, "__init__", lambda view, execution: views.append(build(view, execution))
    )
    safety = results(trace)["raft.election-safety"]
    assert len(views) <= most_views + bool(flaw)
    assert safety.examined == {"elections": 102 + (flaw == "violation")}


def test_a_vote_in_one_group_elects_nobody_in_another() -> None:
    rows = healthy_group()
    without_votes = [
        row for row in rows if "request_vote" not in row["name"] or row["raft.message_term"] == 1
    ]
    (violation,) = results(interleave(Random(1), [rows, without_votes, rows]))[
        "raft.leader-quorum"
    ].violations
    assert violation.summary.startswith(
        "In group 1: n2 became leader of term 2 with votes only from n2"
    )


def test_joint_consensus_in_one_group_leaves_the_voters_of_another_known() -> None:
    def configured(configuration: str, **more: list[str]) -> list[Row]:
        stated = {"raft.voters": ["n1", "n2", "n3"], **more}
        listed = {"raft.entry_configurations": [configuration]}
        return [
            row | stated | (listed if row.get("raft.entry_terms") else {})
            for row in healthy_group()
        ]

    joint = configured("n1 n2 n3 / n1 n2 n3", **{"raft.voters_outgoing": ["n1", "n2", "n3"]})
    assert (
        results(interleave(Random(1), [joint, configured("")]))["raft.leader-quorum"].verdict
        is Verdict.HOLDS
    )


def test_a_reign_names_rows_of_the_whole_run() -> None:
    execution = Execution(three_groups().trace())
    began = [reign.first_row for group in leaderships(execution) for reign in group.first_reigns()]
    assert began == execution.trace.named("raft.become_leader").nonzero()[0].tolist()

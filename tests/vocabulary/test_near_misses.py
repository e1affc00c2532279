"""A misspelled field or event never hides a violation, and an innocent name never blocks a pass."""

import pandas as pd
import pytest

import tracekit
from tracekit.base.spelling import near_miss
from tracekit.vocabulary import domain_fields, vocabularies


def run(*rows):
    ticks = [{"process": "n1", "kind": "internal", "lamport": k} for k in (1, 2)]
    return tracekit.analyze(pd.DataFrame([*ticks, *({"kind": "internal", **row} for row in rows)]))


@pytest.mark.parametrize(
    "written", ["raft_term", "raft.trem", "Raft.Term", "raftTerm", "raft.terms", "rast.term"]
)
def test_near_misses(written):
    assert near_miss(written, domain_fields()) == "raft.term"


@pytest.mark.parametrize("written", ["raft.term", "term", "raft.timeout", "latency", "bank.total"])
def test_unrelated_names_are_not_near_misses(written):
    assert near_miss(written, domain_fields()) is None


def test_no_known_name_is_mistaken_for_another():
    events = {event for vocabulary in vocabularies().values() for event in vocabulary.events}
    assert not [
        name for known in (events, domain_fields()) for name in known if near_miss(name, known)
    ]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "second",
    [
        {"raft_role": "leader", "raft.term": 1},
        {"name": "raft.become_leadr", "raft.term": 1},
        {"name": "raft_become_leader", "raft.term": 1},
    ],
)
def test_one_misspelled_line_does_not_hide_the_second_leader(second):
    first = {"process": "n1", "raft.role": "leader", "raft.term": 1}
    result = run(first, {"process": "n2", **second})
    assert result["raft.election-safety"].verdict == "unknown"
    assert "both led term 1" in result["raft.election-safety"].reasons[0]


@pytest.mark.slow
def test_clocks_do_not_pass_for_a_protocol_whose_fields_are_all_misspelled():
    assert (
        run(
            *({"process": name, "raft_role": "leader", "raft_term": 1} for name in ("n1", "n2"))
        ).exit_code
        == 3
    )


def test_a_similar_column_next_to_the_known_one_is_another_field():
    result = run({"process": "n1", "lamport": 3, "lamports": 0})
    assert result.exit_code == 0
    assert not any("lamports" in assumption for assumption in result.rests_on)


def test_a_run_with_nothing_else_to_examine_asks_about_the_near_miss():
    result = tracekit.analyze(
        pd.DataFrame([{"process": "n1", "kind": "internal", "lamprot": k} for k in (1, 2)])
    )
    assert result.exit_code == 3
    assert (
        result["clock.lamport"].tried[-1] == "if not: write lamport, in the log or in its mapping"
    )

"""A header about one process sets no field for another."""

import pytest

from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    verdict,
)

LINES = ("{process} enters {term} => header", "{process} wins => leader")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("log", "expected", "words"),
    [
        ("a enters 1 / b enters 2 / a wins / b wins", HOLDS, "keeps the `term` of its last header"),
        ("a enters 1 / b enters 1 / a wins / b wins", VIOLATED, "both led term 1"),
        ("a enters 1 / b enters 1 / a wins / a enters 2 / b wins", UNKNOWN, "above run.log:5"),
        ("a enters 1 / a wins / b wins", ERROR, "only to the lines of that process"),
    ],
    ids=["own terms", "same term", "may be stale", "no header"],
)
def test_a_line_takes_the_term_of_its_own_process(log, expected, words):
    code, output = analyze(log, *LINES)
    assert code == expected
    assert words in output


def test_a_header_without_a_process_applies_to_all():
    log = "a enters 1 / round 2 / b enters 3 / a wins / b wins / c wins"
    assert column(log, "raft.term", "round {term} => header", *LINES) == [2, 3, 2]


@pytest.mark.parametrize("meaning", ["leader", "vote process=c candidate={process}"])
def test_a_line_without_a_process_belongs_to_that_of_its_header(meaning):
    log = "a enters 1 / b enters 2 / won / == a / won"
    lines = (LINES[0], "== {process} => header", f"won => {meaning}")
    assert column(log, "raft.term", *lines) == [2, 1]


def test_the_transaction_that_a_coordinator_begins_is_everyones():
    log = "c begins / a commits / b commits / c begins / a commits"
    lines = ("{process} begins => header txn=t{#}", "{process} commits => committed")
    assert column(log, "commit.txn", *lines) == ["t1", "t1", "t2"]


def test_a_column_may_name_the_process_of_a_header():
    log = "at=a enters 1 / at=b enters 2 / at=a wins / at=b wins"
    lines = ("* => process={at}", "enters {term} => header", "wins => leader")
    assert column(log, "raft.term", *lines) == [1, 2]


def test_an_optional_field_that_only_others_have_blocks_a_pass():
    lines = (
        "{process} draws {token} => header",
        "{process} in => grant",
        "{process} out => release",
    )
    assert (
        verdict(
            "a draws 1 / a in / a out / b in / b out",
            *lines,
            options="--check lock.mutual-exclusion",
        )
        == UNKNOWN
    )

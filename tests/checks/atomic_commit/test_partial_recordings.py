"""Correct runs of which whole sorts of events are not recorded at some process break no rule of
atomic commitment.
"""

from dataclasses import replace
from random import Random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.deletions import Part, blank, correct_run, only, selections, violated, without
from tests.support.strategies import examples
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import Verdict

PROTOCOLS = st.sampled_from(["two-phase-commit", "three-phase-commit"])
SINGLE_ROWS = {f"atomic-commit.{name}" for name in ("validity", "pre-commit", "termination")}
"""Checks whose pages say that a single event left out looks as if it had not happened."""
NOWHERE = {"atomic-commit.termination"}
"""Checks whose pages say that a sort of event that nobody records is taken for one that the
protocol has not."""


@pytest.mark.slow
@examples(50)
@given(PROTOCOLS, st.integers(0, 30), st.sampled_from([3, 4]), st.integers(0, 2**32), st.booleans())
def test_omitted_kinds_of_events_cause_no_false_alarm(
    protocol: str, seed: int, nodes: int, drawn: int, indexed: bool
) -> None:
    trace = correct_run(protocol, seed, nodes)
    for left_out in selections(trace, Random(drawn), 4):
        part = without(trace, left_out, indexed)
        excepted = NOWHERE if part.names != trace.names else set()
        assert not violated(part, "atomic-commit").keys() - excepted, left_out


@pytest.mark.slow
@examples(20)
@given(PROTOCOLS, st.integers(0, 30), st.integers(0, 2**32), st.booleans())
def test_an_omitted_field_and_omitted_kinds_of_events_cause_no_false_alarm(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    fields = sorted(name for name in trace.columns if name.startswith("commit."))
    for left_out in selections(trace, draw, 3):
        field = draw.choice(fields)
        process = draw.choice(["n1", "n2", "n3"])
        part = blank(without(trace, left_out, indexed), process, field)
        excepted = NOWHERE if part.names != trace.names else set()
        assert not violated(part, "atomic-commit").keys() - excepted, (field, process, left_out)


@pytest.mark.slow
@examples(30)
@given(PROTOCOLS, st.integers(0, 30), st.integers(0, 2**32), st.booleans())
def test_single_omitted_events_violate_only_the_documented_rules(
    protocol: str, seed: int, drawn: int, indexed: bool
) -> None:
    draw = Random(drawn)
    trace = correct_run(protocol, seed, 3)
    mine = np.flatnonzero(trace.process == trace.process_code(draw.choice(["n1", "n2", "n3"])))
    for count in (1, 2, len(mine) // 10 + 1):
        rows = np.setdiff1d(np.arange(len(trace)), draw.sample(mine.tolist(), count))
        assert violated(only(trace, rows, indexed), "atomic-commit").keys() <= SINGLE_ROWS


def test_the_logs_of_coordinator_and_participant_may_both_end_before_a_vote() -> None:
    whole = correct_run("two-phase-commit", 9, 5)
    lost = (whole.process == whole.process_code("n1")) & (whole.seq >= 13)
    lost |= (whole.process == whole.process_code("n3")) & (whole.seq >= 27)
    part = only(whole, np.flatnonzero(~lost), indexed=True)
    assert "atomic-commit.validity" in violated(part, "atomic-commit"), "n1's log is declared whole"
    assert not violated(
        replace(part, run=replace(part.run, coverage={}, quiescent=None)), "atomic-commit"
    )


@pytest.mark.parametrize(
    ("protocol", "left_out", "check", "words"),
    [
        (
            "two-phase-commit",
            [("n3", "commit.vote", "receive")],
            "validity",
            "whether n3 knew the vote of",
        ),
        (
            "three-phase-commit",
            [
                ("n2", "commit.pre_commit", "receive"),
                ("n1", "commit.pre_commit_ack", "receive"),
                ("n3", "commit.pre_commit_ack", "receive"),
            ],
            "pre-commit",
            "the pre-commit of n2 may be missing",
        ),
        (
            "three-phase-commit",
            [("n1", "commit.pre_commit_ack", "receive")],
            "pre-commit",
            "whether n1 knew the pre-",
        ),
        ("two-phase-commit", [("n1", "commit.decide", "internal")], "termination", "(first: n1:"),
    ],
)
def test_the_reason_names_the_process_that_leaves_something_out(
    protocol: str, left_out: list[Part], check: str, words: str
) -> None:
    execution = Execution(without(correct_run(protocol, 0, 3), left_out, False))
    found = checks()[f"atomic-commit.{check}"].run(execution, Options())
    assert found.verdict is Verdict.UNKNOWN
    assert words in " ".join(found.reasons)


@pytest.mark.parametrize(
    ("protocol", "left_out", "check"),
    [
        ("two-phase-commit", ("n3", "commit.vote_request", "receive"), "validity"),
        ("three-phase-commit", ("n2", "commit.pre_commit", "receive"), "pre-commit"),
    ],
)
def test_a_sent_message_substitutes_for_an_unrecorded_local_event(
    protocol: str, left_out: Part, check: str
) -> None:
    execution = Execution(without(correct_run(protocol, 0, 3), [left_out], False))
    assert checks()[f"atomic-commit.{check}"].run(execution, Options()).verdict is Verdict.HOLDS

"""The worked example at the top of ``tracekit/checks/rules/past.py``."""

import re

import numpy as np
import pytest

from tests.support.examples import recording
from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable
from tracekit.checks.rules.answers import MAYBE, NO, YES
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution

ELECTION = """
    c send ask      index=0 message=1
    a receive ask   index=1 message=1
    a send vote     index=2 message=2 peer=c
    b receive ask   index=3 message=1
    b send vote     index=4 message=3 peer=c
    c receive vote  index=5 message=2
    c lead          index=6
"""
WITHOUT_RECEIPT = re.sub(r".*receive vote.*", "", ELECTION)
WITHOUT_INDEX = re.sub(r"index=\d", "", WITHOUT_RECEIPT)


@immutable
class Acts(Facts):
    process: Int64
    term: Int64


def acts(timeline: Timeline, name: str) -> Acts:
    at = np.flatnonzero(
        timeline.named(name) & (timeline.process != timeline.codes["c"] if name == "vote" else True)
    )
    return Acts(at, timeline.process[at], np.ones_like(at))


def test_the_past_includes_exactly_the_events_that_precede_the_leader() -> None:
    timeline = Timeline(Execution(recording(ELECTION)))
    past = Past(timeline, timeline.process, {"ask": "vote"})
    included = past.includes(np.arange(7), int(acts(timeline, "lead").at[0]))
    assert sorted(timeline.numbers("index")[included].tolist()) == [0, 1, 2, 5, 6]


@pytest.mark.parametrize(
    ("events", "recorded", "allowing_for_gaps"),
    [
        (ELECTION, [YES, NO], [YES, NO]),
        (WITHOUT_RECEIPT, [YES, YES], [YES, YES]),
        (WITHOUT_INDEX, [NO, NO], [MAYBE, MAYBE]),
    ],
)
def test_voters_are_found_in_the_past_of_the_leader(
    events: str, recorded: list[int], allowing_for_gaps: list[int]
) -> None:
    timeline = Timeline(Execution(recording(events)))
    past = Past(timeline, timeline.process, {"ask": "vote"})
    lead = acts(timeline, "lead")
    voted = past.who_did(lead, acts(timeline, "vote"), "process", "term")[
        0, [timeline.codes[name] for name in "ab"]
    ]
    assert voted.tolist() == recorded
    assert past.assuming_whole(voted, lead.at).tolist() == allowing_for_gaps

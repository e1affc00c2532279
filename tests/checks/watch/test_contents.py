"""What events say about their changes, against a store that is replayed."""

import re
from dataclasses import replace
from random import Random

import pytest

from tests.support.examples import recording
from tracekit.analysis.whole import analyze

Event = dict[str, object]


def anomalies(text: str, whole: bool = True) -> set[str]:
    trace = recording(text)
    if whole:
        coverage = {name: {"start": True, "end": True} for name in trace.processes}
        trace = replace(trace, run=replace(trace.run, coverage=coverage))
    return {v.anomaly for check in analyze(trace, check="watch.*").checks for v in check.violations}


def replay(random: Random, lost: float) -> tuple[str, list[Event]]:
    """Returns the writes, of which some have no response, and the correct events."""
    store: dict[str, tuple[int, int]] = {}
    writes = ""
    events: list[Event] = []
    for revision in range(2, 10):
        key = random.choice("ab")
        value = None if key in store and random.random() < 0.3 else 10 * revision
        call = f"f=write key={key}" + (f" value={value}" if value else "")
        writes += f"w{revision} invoke {call}\n"
        writes += (
            f"w{revision} ok {call} history.revision={revision}\n"
            if random.random() >= lost
            else ""
        )
        before = dict(
            zip(("previous_value", "previous_revision"), store.pop(key, ()), strict=False)
        )
        change = {"type": "put", "value": value} if value else {"type": "delete"}
        events.append(
            {
                "key": key,
                "revision": revision,
                "created": "false" if before else "true",
                **change,
                **before,
            }
        )
        store |= {key: (value, revision)} if value else {}
    return writes, events


def watch(events: list[Event]) -> str:
    return "\n".join(
        "c watch.event " + " ".join(f"watch.{k}={v}" for k, v in event.items()) for event in events
    )


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("seed", range(12))
def test_a_correct_watch_may_start_late_and_responses_may_be_lost(seed: int) -> None:
    writes, events = replay(Random(seed), lost=0.4)
    assert not anomalies(writes + watch(events[seed % 5 :]))


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("left_out", [
    r"w\d ok.*", r"w[35] .*", r"w\d invoke.*", r" history.revision=\d", r" watch.previous_\S+", r" watch.value=\S+",
    r" watch.type=\S+", r" watch.revision=4", r" watch.key=a",
])  # fmt: skip
def test_a_correct_watch_with_parts_left_out(seed: int, left_out: str) -> None:
    writes, events = replay(Random(seed), lost=0.2)
    assert not anomalies(re.sub(left_out, "", writes + watch(events)), whole=False)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(("field", "wrong", "anomaly"), [
    ("value", 7, "watch-event-wrong"), ("type", "delete", "watch-event-wrong"), ("key", "z", "watch-event-invented"),
    ("created", "true", "watch-wrong-creation"), ("previous_value", 7, "watch-wrong-previous"),
    ("previous_revision", 1, "watch-wrong-previous"),
])  # fmt: skip
def test_one_wrong_field_of_a_watch_event_is_found(
    seed: int, field: str, wrong: object, anomaly: str
) -> None:
    writes, events = replay(Random(seed), lost=0)
    event = next(
        event for event in reversed(events) if "value" in event and "previous_value" in event
    )
    assert anomaly in anomalies(writes + watch([event | {field: wrong}]))


@pytest.mark.parametrize(("value", "expected"), [(2, set()), (1, {"watch-event-invented"})])
def test_only_a_write_without_a_response_explains_an_unknown_revision(
    value: int, expected: set[str]
) -> None:
    writes = "w invoke f=write key=x value=1\nw ok f=write key=x value=1 history.revision=2\n"
    event: Event = {"key": "x", "revision": 3, "type": "put", "value": value}
    assert anomalies(f"{writes}w invoke f=write key=x value=2\n{watch([event])}") == expected


@pytest.mark.parametrize(("response", "expected"), [(1, set()), (2, {"watch-revision-split"})])
def test_a_revision_comes_in_one_response(response: int, expected: set[str]) -> None:
    events: list[Event] = [
        {"key": "y", "revision": 2, "response": 1},
        {"key": "x", "revision": 2, "response": response},
    ]
    assert anomalies(watch(events)) == expected

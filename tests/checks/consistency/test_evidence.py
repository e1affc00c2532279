"""A witness shows the update that proves it: the one that a response lacks, or the failed one whose
value it has.
"""

import json

import pytest

from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.whole import analyze
from tracekit.execution import Options
from tracekit.results import Violation
from tracekit.trace.trace import Trace

LINEARIZABLE = "consistency.linearizable"


def history(calls: list[str], key: str = "k") -> Trace:
    """Calls as ``client f value [outcome]``, one after another.

    The value of a read or a removal is its result.
    """
    lines = []
    for number, call in enumerate(calls):
        client, f, value, outcome = [*call.split(), "ok"][:4]
        given = "null" if f in ("read", "dequeue") else json.dumps(value)
        lines.append(
            f"{client} invoke f={f} key={key} op={number} value={given} index={2 * number}"
        )
        lines.append(
            f"{client} {outcome} f={f} key={key} op={number} value={json.dumps(value)} "
            f"index={2 * number + 1}"
        )
    return recording("\n".join(lines))


def witness(model: str, calls: list[str], check: str = LINEARIZABLE) -> Violation:
    return analyze(history(calls), check=check, options=Options(model=model))[check].violations[0]


def clients(violation: Violation) -> set[str]:
    return {event.event.partition(":")[0] for event in violation.events}


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize(
    ("model", "calls", "words"),
    [
        ("log", ["lost append 11", "b read [11]", "r read []"], "lacks 1 acknowledged append: 11."),
        (
            "log",
            ["a append 1", "lost append 2", "a append 3", "r read [1,3]"],
            "lacks 1 acknowledged append: 2.",
        ),
        (
            "log",
            [*(f"lost append {n}" for n in range(39)), "r read []"],
            "39 acknowledged appends: 0, 1, 2 and 36 more",
        ),
        (
            "log",
            ["a append 1 info", "a append 2 fail", "lost append 3", "r read []"],
            "1 acknowledged append: 3.",
        ),
        (
            "kv",
            ['a append "x"', 'lost append "y"', 'b read "xy"', 'r read "x"'],
            'lacks 1 acknowledged append: "y".',
        ),
        (
            "kv",
            ['a append "w"', 'a write "x"', 'lost append "y"', 'r read "x"'],
            'lacks 1 acknowledged append: "y".',
        ),
        (
            "counter",
            ["a add 2", "lost add 3", "b read 5", "r read 2"],
            "2 updates with a sum of 5 had finished",
        ),
        (
            "set",
            [
                "lost add 1",
                "lost add 1",
                "a add 2",
                "a remove 2",
                *["b read [1]"] * 12,
                "r read []",
            ],
            "r read []",
        ),
    ],
)
def test_a_witness_shows_the_lost_update(model: str, calls: list[str], words: str) -> None:
    violation = witness(model, calls)
    assert words in violation.summary
    assert "lost" in clients(violation)
    assert str(violation.culprit).startswith("r:")


@pytest.mark.parametrize(
    ("model", "calls"),
    [
        ("cas-register", ["a write 10", "failed cas [10,11] fail", "r cas [11,12]"]),
        ("cas-register", ["a write 10", "failed write 11 fail", "r cas [11,12]"]),
        ("cas-register", ["a write 10", "failed cas [10,11] fail", "r read 11"]),
        ("cas-register", ["a write 11", "a write 10", "failed cas [10,11] fail", "r read 11"]),
        ("log", ["a append 1", "failed append 2 fail", "r read [1,2]"]),
        ("set", ["a add 1", "failed add 2 fail", "r read [1,2]"]),
        ("queue", ["a enqueue 1", "failed enqueue 2 fail", "b dequeue 1", "r dequeue 2"]),
        ("counter", ["a add 2", "failed add 3 fail", "r read 5"]),
    ],
)
def test_a_witness_shows_the_failed_update_that_a_response_builds_on(
    model: str, calls: list[str]
) -> None:
    violation = witness(model, calls)
    assert "which failed" in violation.summary
    assert "failed" in clients(violation)
    assert str(violation.culprit).startswith("r:")


@pytest.mark.parametrize(
    ("model", "calls", "is_only_candidate"),
    [
        ("cas-register", ["a write 1", "b cas [1,2] fail", "r read 2"], True),
        ("cas-register", ["a write 1", "a write 2", "b cas [7,1] fail", "r read 1"], False),
        ("cas-register", ["a cas [7,2] fail", "b cas [7,2] fail", "r read 2"], False),
        ("cas-register:initial=1", ["a write 2", "b cas [7,1] fail", "r read 1"], False),
        ("register", ["a write 1", "b write 2 fail", "r read 2"], True),
        ("register", ["a write 1", "a write 2 fail", "b write 2 fail", "r read 2"], False),
        ("set", ["a add 1", "b add 2 fail", "r read [1,2]"], True),
        ("set", ["a add 1", "a add 2 fail", "b add 2 fail", "r read [1,2]"], False),
        ("kv", ['a append "x" fail', 'b append "x" fail', 'r read "x"'], False),
        (
            "multi-register",
            ['a write {"x":1}', 'a write {"x":2}', 'b write {"x":1} fail', 'r read {"x":1}'],
            False,
        ),
    ],
)
def test_a_failed_update_is_named_as_the_source_only_if_it_is_the_only_candidate(
    model: str, calls: list[str], is_only_candidate: bool
) -> None:
    violation = witness(model, calls)
    assert "failed" in violation.summary
    assert violation.steps[-1].tie.startswith("written at step") == is_only_candidate


def test_a_failed_cas_is_shown_with_the_value_that_it_tried_to_store() -> None:
    violation = witness("cas-register", ["a write 10", "b cas [10,11] fail", "r cas [11,12]"])
    assert violation.events[-2].text == "tries to set k to 11 with cas (failed)"
    assert violation.moment is not None
    assert [bar["text"] for bar in violation.moment["operations"]] == [
        "write 10",
        "cas [10,11] failed",
        "cas [11,12]",
    ]


@pytest.mark.parametrize(
    ("calls", "check"),
    [
        (["a write 10", "failed write 13 fail", "r cas [11,12]"], LINEARIZABLE),
        (["a write 10", "r cas [11,12]", "failed write 11 fail"], LINEARIZABLE),
        (["r write 1", "r write 2", "failed write 1 fail", "r read 1"], "consistency.sequential"),
    ],
)
def test_a_failed_update_that_explains_nothing_is_not_shown(calls: list[str], check: str) -> None:
    assert "failed" not in clients(witness("cas-register", calls, check))


@pytest.mark.slow
def test_a_run_in_parts_shows_the_failed_update() -> None:
    calls = [*(f"a write {n}" for n in range(100)), "failed cas [99,-1] fail", "r cas [-1,-2]"]
    assert "failed" in clients(in_parts(history(calls), 60, horizon=20)[LINEARIZABLE].violations[0])

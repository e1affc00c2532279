"""The rules of watches against their definitions, and on correct watches of which parts are
missing.
"""

import re
from itertools import zip_longest

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.oracle import watch as oracle
from tests.oracle.watch import Step, Watch
from tests.support.examples import recording
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze

KEYS = st.sampled_from(["a", "ab", "b"])
REVISIONS = st.integers(1, 6)
WRITES = st.lists(st.tuples(REVISIONS, KEYS), max_size=8, unique=True)
STEPS = st.lists(st.tuples(REVISIONS, KEYS | st.none()), max_size=5)
WATCHES = st.lists(
    st.builds(Watch, KEYS, st.booleans(), st.integers(0, 3), STEPS), min_size=1, max_size=3
)


def text(watches: list[Watch], writes: list[Step]) -> str:
    """All watches at one client, taking turns."""
    streams = [
        [
            (
                f"c watch.create watch.id={k} watch.key={w.key} watch.prefix={str(w.prefix).lower()} "
                f"watch.revision={w.start}"
            )
        ]
        + [
            f"c watch.{f'event watch.key={key}' if key else 'progress'} watch.id={k} "
            f"watch.revision={revision}"
            for revision, key in w.steps
        ]
        for k, w in enumerate(watches)
    ]
    streams.append(
        [f"w ok f=write key={key} history.revision={revision}" for revision, key in writes]
    )
    return "\n".join(line for turn in zip_longest(*streams, fillvalue="") for line in turn)


def violations(events: str) -> dict[str, int]:
    return {c.check: c.violations_total for c in analyze(recording(events), check="watch.*").checks}


@examples(120)
@given(WATCHES, WRITES)
def test_checks_agree_with_the_oracle(watches: list[Watch], writes: list[Step]) -> None:
    changes = writes + [step for watch in watches for step in watch.steps]
    assert {"watch.filter": 0} | violations(text(watches, writes)) == {
        "watch.filter": sum(len(oracle.foreign(watch)) for watch in watches),
        "watch.unique": sum(len(oracle.repeated(watch)) for watch in watches),
        "watch.ordered": sum(map(oracle.goes_back, watches)),
        "watch.complete": sum(oracle.misses(watch, changes) for watch in watches),
    }


LEFT_OUT = [
    "^$",
    ".*create.*",
    ".*progress.*",
    "w ok.*",
    r"watch.key=\w+",
    "watch.revision=3",
    "watch.key=ab",
]


@examples(80)
@given(WATCHES, WRITES, st.sampled_from(LEFT_OUT), st.integers(1, 9))
def test_correct_watches_with_parts_left_out(
    watches: list[Watch], writes: list[Step], left_out: str, end: int
) -> None:
    for w in watches:
        w.steps[:] = [
            *((r, key) for r, key in sorted(writes) if w.covers(key) and r >= (w.start or 3)),
            (6, None),
        ][:end]
    assert not any(violations(re.sub(left_out, "", text(watches, writes))).values())


@pytest.mark.parametrize(
    ("between", "repeated"), [("", 1), ("c restart", 0), ("c watch.create watch.key=x", 0)]
)
def test_a_new_watch_may_repeat(between: str, repeated: int) -> None:
    event = "c watch.event watch.key=x watch.revision=5"
    assert violations(f"{event}\n{between}\n{event}")["watch.unique"] == repeated


def test_without_its_creation_a_watch_is_not_known_to_be_complete() -> None:
    (result,) = analyze(
        recording("c watch.event watch.key=x watch.revision=5"), check="watch.complete"
    ).checks
    assert "the watched keys are not recorded" in result.reasons[0]

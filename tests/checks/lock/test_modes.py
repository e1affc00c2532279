"""Read-write locks."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.checks.lock.events import Row, check, event, in_order
from tests.inputs.read.drafts.logs import drafted, iso, run
from tests.oracle.lock import writer_not_alone
from tests.support.strategies import examples

pytestmark = pytest.mark.usefixtures("in_own_folder")


MODES = {"s": {"mode": "shared"}, "x": {"mode": "exclusive"}, "i": {"mode": "IX"}, "": {}}


def served(steps: str) -> list[Row]:
    """``a+s a-``: a is granted the lock as a reader, and releases it without naming the mode."""
    return [
        event("n", "grant" if s[1] == "+" else "release", holder=s[0], **MODES[s[2:]])
        for s in steps.split()
    ]


@pytest.mark.slow
@given(st.lists(st.tuples(st.sampled_from("abc"), st.sampled_from("ssx")), min_size=1, max_size=9))
@examples(25)
def test_the_check_agrees_with_the_definition(turns: list[tuple[str, str]]) -> None:
    turns = turns + [turn for turn in sorted(set(turns)) if turns.count(turn) % 2]
    rows = served(
        " ".join("+-"[turns[:k].count(turn) % 2].join(turn) for k, turn in enumerate(turns))
    )
    assert str(check(rows, "mutual-exclusion").verdict) == (
        "violated" if writer_not_alone(rows) else "holds"
    )
    assert str(check(rows, "owner-release").verdict) == "holds"


@pytest.mark.parametrize(
    ("steps", "expected"),
    [("a+s b+s a- b- c+ c-", "holds"), ("a+s b+s b- c+ c- a-", "violated"), ("a+x b+s a+s b- a- a-", "violated"),
     ("a+x a+s b+s b- a-", "unknown"), ("a+x a+s b+s c+x b- a-", "violated"), ("a+i b+i a- b-", "unknown"),
     ("a+ b+ a-s b-s", "holds"), ("a+s a+x a-s b+s b- a-", "unknown"), ("a+s a+x a-x b+x b-x", "unknown")],
)  # fmt: skip
def test_missing_or_changing_modes_get_the_expected_verdict(steps: str, expected: str) -> None:
    assert str(check(served(steps), "mutual-exclusion").verdict) == expected


@pytest.mark.parametrize("name", ["fencing", "timestamp-order", "lease"])
@pytest.mark.parametrize(("mode", "expected"), [("shared", "holds"), ("exclusive", "violated")])
def test_readers_alarm_no_other_check(name: str, mode: str, expected: str) -> None:
    rows = [
        event("w", what, holder="w", token=1, timestamp=1)
        for what in ("grant", "acquire", "leave", "release")
    ]
    for what in ("grant", "acquire", "leave", "release"):
        rows += [
            event(who, what, mode=mode, token=2, timestamp=time)
            for who, time in (("a", 3), ("b", 2))
        ]
    assert str(check(in_order(rows), name).verdict) == expected


def test_holders_that_do_not_record_the_mode_of_their_grants() -> None:
    rows = served("a+s b+s") + [event(who, what) for what in ("acquire", "leave") for who in "ab"]
    assert str(check(in_order(rows), "lease").verdict) == "unknown"


@pytest.mark.parametrize(("mode", "expected"), [("shared", "holds"), ("exclusive", "violated")])
def test_an_operation_has_the_mode_of_its_request(mode: str, expected: str) -> None:
    halves = ({"kind": "invoke", "lock.mode": mode}, {"kind": "ok"})
    rows = [
        {"process": who, "f": f, **half}
        for f in ("acquire", "release")
        for who in "ab"
        for half in halves
    ]
    assert str(check(in_order(rows), "mutual-exclusion").verdict) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "ts={} worker=w{} event=lock_{} lock=index mode={}",
        "{} INFO [worker-{}] {} {} lock on index",
        "ts={0} worker=w{1} msg={3}_lock_{2} lock=index",
        "{} INFO [worker-{}] {} lock index for {}",
    ],
)
@pytest.mark.parametrize(("mode", "expected"), [("read", "exit 0"), ("write", "exit 1")])
def test_drafts_recognize_lock_modes(line: str, mode: str, expected: str) -> None:
    steps = [
        (who, verb, how)
        for verb in ("acquired", "released")
        for who, how in ((1, "read"), (2, mode))
    ]
    steps += [(1, "acquired", "write"), (1, "released", "write")]
    assert expected in run(
        f"analyze {drafted('log', [line.format(iso(100 * k), *step) for k, step in enumerate(steps)])}"
    )

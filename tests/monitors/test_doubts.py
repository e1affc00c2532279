"""A verdict rests neither on processes that nothing links, nor on a misspelled name."""

from itertools import combinations, islice

import pytest

from tests.monitors.runs import judge
from tracekit.monitors import Broken, Specification, action, require, rule

LINK = "a send m message=1; b receive m message=1"


@rule("grant")
def tokens_rise(grants):
    for old, new in combinations(grants, 2):
        if old.precedes(new) and new.token <= old.token:
            yield Broken("it fell", old, new)


@rule("grant")
def first_fall(grants):
    yield from islice(tokens_rise.function(grants), 1)


@rule("paid", "sent")
def paid_first(events):
    for sent in (event for event in events if event.name == "sent"):
        if not any(event.name == "paid" and event.precedes(sent) for event in events):
            yield Broken("unpaid", sent, certain=True)


@rule("start", "finsh", "refund", per="job")
def finishes(events):
    if len(events) == 1:
        yield Broken("unfinished", *events)


@rule("paid", "shipped")
def never_ships(events):
    yield from (Broken("shipped", event) for event in events if event.name == "shiped")


class Once(Specification):
    is_open: bool = False

    @action("open")
    def opens(self, event):
        require(not self.is_open)
        return self.but(is_open=True)

    @action("close")
    def closes(self, event):
        return self.but(is_open=False)


@pytest.mark.sweep(quick=11)
@pytest.mark.parametrize(
    ("monitor", "run", "verdict"),
    [
        (tokens_rise, "a grant token=2; b grant token=1", "unknown"),
        (tokens_rise, f"a grant token=2; {LINK}; b grant token=1", "violated"),
        (tokens_rise, f"{LINK}; a grant token=2; b grant token=1", "holds"),
        (tokens_rise, f"{LINK}; a grant token=2; c grant token=1", "unknown"),
        (tokens_rise, "a grant token=2 vclock=[1,0]; b grant token=1 vclock=[0,1]", "holds"),
        (tokens_rise, "a grant token=5; b grant token=4; b grant token=3", "violated"),
        (first_fall, "a grant token=5; b grant token=4; b grant token=3", "violated"),
        (paid_first, "a paid; b sent", "unknown"),
        (paid_first, "a sent; a paid", "violated"),
        (paid_first, "a sent; a paid; b paid", "unknown"),
        (paid_first, f"{LINK}; a paid; b sent", "violated"),
        (paid_first, f"{LINK}; c receive m message=1; b paid; c sent", "unknown"),
        (paid_first, f"a paid; {LINK}; b send m message=2; c receive m message=2; c sent", "holds"),
        (finishes, "a start job=1; a finish job=1", "unknown"),
        (finishes, "a start job=1; a finish job=1; a start job=2", "violated"),
        (finishes, "a start job=1; a finsh job=1; a finish job=1", "holds"),
        (never_ships, "a paid; a shipped", "unknown"),
        (never_ships, "a paid", "holds"),
        (Once, "a open; a closed; a open", "unknown"),
        (Once, "a open; a door.close", "unknown"),
        (Once, "a open; b close", "holds"),
    ],
)
def test_only_a_verdict_that_rests_on_a_doubt_is_unknown(monitor, run: str, verdict: str) -> None:
    assert judge(monitor, run).verdict == verdict


def test_a_receive_without_a_known_send_leaves_linked_processes_unordered() -> None:
    assert judge(paid_first, f"{LINK}; a paid; a send m; b receive m; b sent").verdict == "unknown"
    assert judge(
        tokens_rise, f"{LINK}; a grant token=2; a send m; b receive m; b grant token=1"
    ).reasons
    assert judge(paid_first, f"{LINK}; a paid; b sent").verdict == "violated"


def test_the_reason_is_given_once() -> None:
    (unlinked,) = judge(paid_first, "a paid; b sent").reasons
    assert "no recorded messages link a and b" in unlinked
    (misspelled,) = judge(finishes, "a start job=1; a finish job=1").reasons
    assert "`finsh` (did you mean `finish`?)" in misspelled

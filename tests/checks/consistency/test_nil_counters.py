"""A counter may read as nil until its first update, and never afterward."""

import pytest

from tests.checks.consistency.linearizability.workloads import Call, judged
from tracekit.results import Verdict

HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
NIL = ("a", "read", None, None)
ADD = ("b", "add", 2, None)
TWO = ("a", "read", None, 2)


@pytest.mark.sweep(quick=7)
@pytest.mark.parametrize(
    ("calls", "model", "verdict"),
    [
        ([NIL, ADD, TWO], None, HOLDS),
        ([NIL, ("a", "read", None, 0), NIL, ADD, TWO], None, HOLDS),
        ([NIL, ADD, TWO], "counter:initial=0", HOLDS),
        ([NIL, ADD, TWO], "counter:initial=any", HOLDS),
        ([(*ADD, "fail"), NIL, ADD, TWO], None, HOLDS),
        ([(*ADD, "info"), NIL, TWO], None, HOLDS),
        ([ADD, TWO, NIL], None, VIOLATED),
        ([ADD, NIL], "counter", VIOLATED),
        ([ADD, NIL], "counter:initial=any", VIOLATED),
        ([(*ADD, "info"), TWO, NIL], None, VIOLATED),
        ([ADD, ("b", "add", -2, None), NIL], "counter", VIOLATED),
        ([("b", "inc", None, 1), NIL], None, VIOLATED),
        ([NIL, ADD], "counter:initial=5", VIOLATED),
    ],
)
def test_nil_is_right_only_before_the_first_update(
    calls: list[Call], model: str | None, verdict: Verdict
) -> None:
    assert judged(calls, model).verdict is verdict


def test_nil_and_numbers_mean_a_counter_but_nil_alone_means_a_set() -> None:
    assert "model: counter (inferred)" in judged([NIL, ADD, TWO]).rests_on
    assert "model: set (inferred)" in judged([NIL, ADD]).rests_on


@pytest.mark.parametrize(
    ("outcome", "verdict"), [("ok", VIOLATED), ("info", HOLDS), ("fail", Verdict.UNKNOWN)]
)
def test_a_final_read_of_nil_loses_an_acknowledged_update(outcome: str, verdict: Verdict) -> None:
    calls = [NIL, (*ADD, outcome), (*NIL, "ok", True)]
    assert judged(calls, "counter", "consistency.durability").verdict is verdict

"""Smallest violations of the rules of broadcasts, and what is said where the recording does not
decide.
"""

from tests.checks.broadcast.runs import PROCESSES, WHOLE, check, row, trace
from tracekit.results import Verdict
from tracekit.trace.run import Run

SENT = [row(process, "broadcast", f"m{process}") for process in PROCESSES]


def test_delivering_a_message_that_nobody_broadcast_is_a_violation() -> None:
    rows = [*SENT, row("a", "deliver", "x")]
    (found,) = check(trace(rows), "integrity").violations
    assert found.summary == (
        "a delivered x, which nobody had broadcast. Only messages that were broadcast may be "
        "delivered."
    )
    for run, why in (
        (Run(coverage=WHOLE.coverage), "`n` in tracekit.run"),
        (Run(n=3), "`coverage` in tracekit.run"),
    ):
        unknown = check(trace(rows, run), "integrity")
        assert unknown.verdict is Verdict.UNKNOWN and why in unknown.reasons[0]


def test_delivery_before_the_broadcast_is_a_violation() -> None:
    (found,) = check(
        trace([row("a", "deliver", "x"), row("a", "broadcast", "x")], Run()), "integrity"
    ).violations
    assert "a delivered x, before a broadcast it." in found.summary
    assert [event.event for event in found.events] == ["a:0", "a:1"]


def test_a_delivery_precedes_its_broadcast_only_if_messages_show_it() -> None:
    """The delivery is before the broadcast only where a message says so."""
    sent, got = (
        {"process": p, "kind": kind, "message": 1} for p, kind in (("b", "send"), ("a", "receive"))
    )
    delivered = row("b", "deliver", "x")
    broadcast = row("a", "broadcast", "x")
    assert check(trace([delivered, sent, got, broadcast]), "integrity").violations_total == 1
    assert check(trace([sent, delivered, got, broadcast]), "integrity").verdict is Verdict.HOLDS


def test_only_a_restart_excuses_a_second_delivery() -> None:
    once = [*SENT, row("b", "deliver", "ma")]
    assert check(trace([*once, once[-1]]), "integrity").violations_total == 1
    assert (
        check(trace([*once, row("b", "restart", kind="restart"), once[-1]]), "integrity").verdict
        is Verdict.HOLDS
    )
    gap = [
        {**fields, "seq": seq}
        for fields, seq in zip([*once, once[-1]], (0, 0, 0, 1, 3), strict=True)
    ]
    assert check(trace(gap), "integrity").verdict is Verdict.UNKNOWN, (
        "the restart may be among what is missing"
    )


def test_an_order_that_changes_with_a_restart() -> None:
    rows = [
        row("a", "deliver", 1),
        row("a", "deliver", 2),
        row("a", "restart", kind="restart"),
        row("a", "deliver", 2),
        row("a", "deliver", 1),
    ]
    (found,) = check(trace(rows), "total-order").violations
    assert found.summary.startswith(
        "a delivered 1 before 2, but after a restart it delivered 2 before 1."
    )


def test_a_delivery_without_a_message_id_is_named_as_the_reason() -> None:
    found = check(trace([*SENT, row("a", "deliver", "ma"), row("b", "deliver")]), "integrity")
    assert found.reasons == ("broadcast.message is missing at b:1",)

"""Paxos checks on runs written by hand: the smallest violations, gaps in recordings, and events
that make no sense.
"""

import random
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from tests.checks.contract import assert_well_formed
from tests.checks.paxos.judging import results
from tests.checks.paxos.machine import trace_of
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import SetAside, SetAsides, Trace

Row = dict[str, Any]


def row(process: str, name: str, kind: str = "internal", **fields: Any) -> Row:
    """An event; fields go without their prefix, but for message, peer and index."""
    named = {k if k in ("message", "peer", "index") else f"paxos.{k}": v for k, v in fields.items()}
    return {"process": process, "kind": kind, "name": f"paxos.{name}", **named}


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"paxos.{name}"].run(Execution(trace), Options())


def indexed(rows: Sequence[Row]) -> list[Row]:
    """As one recorder writes them."""
    return [{**r, "index": i} for i, r in enumerate(rows)]


ACCEPTORS = [row(name, "init", acceptors=["a", "b", "c"]) for name in "abc"]
SUBMIT = row("a", "submit", value="x")
TWO_LEARNED = [row("a", "learn", value="x"), row("b", "learn", value="y")]


def accepts(process: str, ballot: int, value: str) -> Row:
    return row(
        process,
        "accepted",
        "send",
        ballot=ballot,
        value=value,
        accepted_ballot=ballot,
        accepted_value=value,
    )


def proposes(process: str, ballot: int, value: str) -> list[Row]:
    """It sends a request, having accepted the proposal itself."""
    own = row(
        process,
        "accepted",
        ballot=ballot,
        value=value,
        accepted_ballot=ballot,
        accepted_value=value,
    )
    return [own, row(process, "accept", "send", ballot=ballot, value=value, message=ballot)]


def promises(process: str, ballot: int, **fields: Any) -> Row:
    return row(process, "promise", "send", ballot=ballot, promised=ballot, **fields)


@pytest.mark.parametrize("answer", ["promise", "accepted"])
@pytest.mark.parametrize(
    "state", [{}, {"promised": 2}, {"accepted_ballot": 1, "accepted_value": "x"}]
)
def test_a_response_to_oneself_may_arrive_after_a_higher_promise(answer: str, state: Row) -> None:
    sent, late = (
        row("a", answer, kind, ballot=1, value="x", message=1, peer="a")
        for kind in ("send", "receive")
    )
    rows = [sent, promises("a", 2), late | row("a", answer, "receive", **state)]
    for recorded in (rows, rows[1:]):
        assert not check(trace_of(recorded), "promise-monotonic").violations


def test_two_learned_values_violate_agreement() -> None:
    (found,) = check(trace_of(TWO_LEARNED), "agreement").violations
    assert found.anomaly == "two-values-chosen"
    assert (
        found.summary
        == "Two values were chosen: a learned x, and b learned y. Only one may ever be chosen."
    )
    assert [event.event for event in found.events] == ["a:0", "b:0"]


def test_two_values_accepted_by_majorities_are_chosen_though_nobody_learned_them() -> None:
    rows = [*ACCEPTORS, *(accepts(p, 1, "x") for p in "ab"), *(accepts(p, 2, "y") for p in "bc")]
    (found,) = check(trace_of(rows), "agreement").violations
    assert "x was accepted by a and b, a majority" in found.summary
    assert check(trace_of(rows[3:]), "agreement").verdict is Verdict.NOT_APPLICABLE, (
        "how many acceptors are there?"
    )
    assert check(trace_of(rows[3:], n=3), "agreement").verdict is Verdict.VIOLATED


def test_acceptances_under_different_ballots_choose_nothing() -> None:
    rows = [
        *ACCEPTORS,
        accepts("a", 1, "x"),
        accepts("b", 2, "x"),
        accepts("c", 3, "y"),
        accepts("a", 3, "y"),
    ]
    assert check(trace_of(rows), "agreement").verdict is Verdict.HOLDS


def test_the_same_value_twice_is_not_a_conflict_and_instances_are_independent() -> None:
    assert check(
        trace_of([row("a", "learn", value="x"), row("b", "learn", value="x")]), "agreement"
    ).examined == {"instances": 1}
    rows = [{**r, "paxos.instance": i} for i, r in enumerate(TWO_LEARNED)]
    assert check(trace_of(rows), "agreement").verdict is Verdict.HOLDS


def test_an_unsubmitted_value_violates_validity() -> None:
    rows = [*ACCEPTORS, SUBMIT, row("a", "accept", "send", ballot=1, value="z", message=1)]
    (found,) = check(trace_of(rows), "validity").violations
    assert found.summary == "a used the value z, which nobody had submitted."
    assert check(trace_of(rows[3:]), "validity").verdict is Verdict.UNKNOWN, (
        "its beginning may be missing"
    )
    assert check(trace_of(rows[4:]), "validity").reasons == (
        "no submitted value is recorded (paxos.submit)",
    )


def test_a_value_submitted_for_another_instance_is_not_enough() -> None:
    proposed = row("a", "accept", "send", ballot=1, value="x", instance=2)
    elsewhere = trace_of([*ACCEPTORS, row("a", "submit", value="x", instance=1), proposed])
    assert check(elsewhere, "validity").violations_total == 1
    assert check(trace_of([*ACCEPTORS, SUBMIT, proposed]), "validity").verdict is Verdict.HOLDS


def test_broken_and_lowered_promises_are_violations() -> None:
    (broken,) = check(
        trace_of([promises("a", 7), row("a", "restart", "restart"), accepts("a", 5, "x")]),
        "promise-monotonic",
    ).violations
    assert broken.anomaly == "promise-broken"
    assert broken.summary == (
        "a had promised ballot 7, and then accepted the proposal of ballot 5. "
        "A promise rules out all lower ballots. It restarted in between (a:1)."
    )
    (lowered,) = check(
        trace_of([promises("a", 7), promises("a", 5)]), "promise-monotonic"
    ).violations
    assert lowered.anomaly == "promise-lowered"


def test_a_promise_for_all_instances_binds_each() -> None:
    rows = [promises("a", 7), {**accepts("a", 5, "x"), "paxos.instance": 3}]
    assert check(trace_of(rows), "promise-monotonic").violations_total == 1
    rows = [promises("a", 7, instance=1), {**accepts("a", 5, "x"), "paxos.instance": 3}]
    assert check(trace_of(rows), "promise-monotonic").verdict is Verdict.HOLDS
    rows = [
        promises("a", 7, instance=1),
        promises("a", 5),
        {**accepts("a", 6, "x"), "paxos.instance": 3},
    ]
    assert check(trace_of(rows), "promise-monotonic").violations_total == 1


def test_state_that_is_only_repeated_is_not_a_new_acceptance() -> None:
    rows = [
        accepts("a", 5, "x"),
        promises("a", 7, accepted_ballot=5, accepted_value="x"),
        row("a", "prepare", "receive", promised=7, accepted_ballot=5, accepted_value="x"),
    ]
    assert check(trace_of(rows), "promise-monotonic").verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("rows", "anomaly"),
    [
        (
            [row("a", "accept", "send", ballot=4, value=v, message=i) for i, v in enumerate("xy")],
            "ballot-with-two-values",
        ),
        (
            [row(p, "prepare", "send", ballot=4, message=i) for i, p in enumerate("ab")],
            "ballot-of-two-proposers",
        ),
        (
            [
                row("a", "start_ballot", ballot=4),
                row("a", "restart", "restart"),
                row("a", "start_ballot", ballot=4),
            ],
            "ballot-begun-twice",
        ),
        (
            [
                row("a", "submit", instance=1, value="x"),
                row("a", "start_ballot", ballot=4),
                row("b", "accept", "send", instance=1, ballot=4, value="x", message=1),
            ],
            "ballot-of-two-proposers",
        ),
    ],
)
def test_a_reused_ballot_number_is_a_violation(rows: list[Row], anomaly: str) -> None:
    (found,) = check(trace_of(rows), "unique-ballot").violations
    assert found.anomaly == anomaly


def test_requests_sent_again_use_no_number_twice() -> None:
    rows = [row("a", "start_ballot", ballot=4)]
    rows += [row("a", "prepare", "send", ballot=4, message=i) for i in range(4)]
    rows += [row("a", "accept", "send", ballot=4, value="x", message=i) for i in range(4, 8)]
    assert check(trace_of(rows), "unique-ballot").verdict is Verdict.HOLDS


def test_a_proposal_must_use_a_value_that_some_majority_allows() -> None:
    rows = [
        *ACCEPTORS,
        accepts("a", 1, "x"),
        accepts("b", 1, "x"),
        accepts("c", 0, "w"),
        *proposes("c", 3, "y"),
    ]
    (found,) = check(trace_of(rows), "value-choice").violations
    assert found.anomaly == "value-not-left-by-a-quorum"
    assert found.summary == (
        "c used y for ballot 3, though a and b had accepted x (ballot 1). Every majority "
        "of the 3 acceptors includes one of these."
    )
    assert found.events[-1].event == "c:3"
    rows[4:6] = [accepts("b", 4, "x"), accepts("c", 0, "y")]  # not below 3: b and c leave the value
    assert check(trace_of(rows), "value-choice").violations_total == 0


def test_an_acceptance_without_its_value_has_that_of_its_ballot() -> None:
    request = row("d", "accept", "send", ballot=1, value="x", message=9)
    told = [row(p, "accepted", "send", ballot=1, message=i) for i, p in enumerate("ab")]
    rows = [*ACCEPTORS, request, *told, accepts("c", 0, "w"), *proposes("c", 3, "y")]
    assert check(trace_of(rows), "value-choice").verdict is Verdict.VIOLATED
    del rows[3]
    found = check(trace_of(rows), "value-choice")
    assert found.verdict is Verdict.HOLDS or found.reasons
    assert found.violations_total == 0
    assert check(trace_of(rows), "agreement").verdict is not Verdict.HOLDS


CHOSEN = [*ACCEPTORS, SUBMIT, promises("a", 1), promises("b", 1), accepts("a", 1, "x"), accepts("b", 1, "x"),
          row("a", "learn", value="x")]  # fmt: skip


def test_the_recorders_order_decides_whether_a_quorum_came_first() -> None:
    assert check(trace_of(indexed(CHOSEN)), "quorum").verdict is Verdict.HOLDS
    request = row("a", "accept", "send", ballot=1, value="x")
    early = [*CHOSEN[:6], request, CHOSEN[6], CHOSEN[8], CHOSEN[7], accepts("c", 2, "x")]
    (found,) = check(trace_of(indexed(early)), "quorum").violations
    assert found.anomaly == "learned-without-quorum"
    assert found.facts["accepted"] == ["a"]
    assert found.facts["needed"] == 2
    assert check(trace_of(early), "quorum").verdict is Verdict.UNKNOWN, "there is no order"
    early.remove(request)
    assert check(trace_of(indexed(early)), "quorum").verdict is Verdict.UNKNOWN, (
        "c may have proposed and accepted it"
    )


def test_proposing_before_a_majority_has_promised_is_a_violation() -> None:
    rows = [
        *ACCEPTORS,
        *(promises(name, 0) for name in "abc"),
        row("a", "promise", ballot=1, promised=1),
        row("a", "accept", "send", ballot=1, value="x", message=1),
        promises("b", 1),
    ]
    assert check(trace_of(indexed(rows)), "quorum").verdict is Verdict.UNKNOWN, (
        "the end of c may be missing"
    )
    (found,) = check(trace_of(indexed([*rows, promises("c", 2)])), "quorum").violations
    assert found.anomaly == "proposed-without-quorum"
    assert found.facts["promised"] == ["a"]


def test_an_unrecorded_acceptor_may_have_promised_and_accepted() -> None:
    starts = [row(name, "init") for name in "abc"]
    request = row("a", "accept", "send", ballot=1, value="x")
    early = [*starts, promises("a", 1), promises("b", 1), request, accepts("a", 1, "x"), row("a", "learn", value="x"),
             accepts("b", 1, "x"), accepts("b", 2, "y"), accepts("c", 2, "y")]  # fmt: skip
    assert check(trace_of(indexed(early), n=3), "quorum").verdict is Verdict.VIOLATED
    assert check(trace_of(indexed(early), n=3), "value-choice").verdict is Verdict.VIOLATED
    for run in ({"n": 5}, {}):
        for name in ("quorum", "value-choice"):
            assert check(trace_of(indexed(early), **run), name).verdict is Verdict.UNKNOWN, (
                run,
                name,
            )


def test_an_acceptor_without_any_record_may_have_accepted() -> None:
    rows = [
        row("a", "init", acceptors=["a", "b", "c"]),
        accepts("a", 1, "x"),
        row("a", "learn", value="x"),
    ]
    assert check(trace_of(indexed(rows)), "quorum").verdict is Verdict.UNKNOWN


def test_a_changing_set_of_acceptors_gives_unknown() -> None:
    rows = [*CHOSEN, row("d", "init", acceptors=["a", "b", "d"])]
    for name in ("quorum", "value-choice"):
        assert "not the same everywhere" in check(trace_of(indexed(rows)), name).reasons[0]


@pytest.mark.parametrize("missing", ["paxos.value", "paxos.instance", "paxos.ballot"])
def test_an_event_without_a_required_field_gives_unknown(missing: str) -> None:
    rows = [{**r, "paxos.instance": 1} for r in indexed(CHOSEN)]
    rows[-1] = {k: v for k, v in rows[-1].items() if k != missing}
    rows.insert(
        4, {**row("a", "accept", "send", ballot=1, value="x", instance=1, message=1), "index": 3}
    )
    rows[4] = {k: v for k, v in rows[4].items() if k != missing}
    verdicts = {name: result.verdict for name, result in results(trace_of(rows)).items()}
    assert Verdict.UNKNOWN in verdicts.values()
    assert Verdict.VIOLATED not in {v for n, v in verdicts.items() if n != "paxos.quorum"}


def test_skipped_rows_may_explain_or_hide_a_violation() -> None:
    for rows in (CHOSEN, TWO_LEARNED):
        trace = replace(
            trace_of(indexed(rows)),
            set_aside=SetAsides.of([SetAside("x:3", "no integer", "", "paxos.instance")]),
        )
        assert check(trace, "agreement").verdict is Verdict.UNKNOWN


NAMES = (
    "init",
    "submit",
    "start_ballot",
    "prepare",
    "promise",
    "accept",
    "accepted",
    "learn",
    "restart",
    "odd",
)
KINDS = ("internal", "send", "receive", "restart", "crash", "fault", "invoke", "ok")
EXTREMES = (-(2**63), -1, 0, 2**31, 2**62, 2**63 - 1)


def event(draw: random.Random) -> Row:
    """A row of drawn fields, each with a drawn value or absent."""
    fields = {
        "process": draw.choice(("a", "b", "c", "nemesis")),
        "kind": draw.choice(KINDS),
        "name": f"paxos.{draw.choice(NAMES)}",
    }
    maybe = {
        f"paxos.{name}": draw.choice(EXTREMES) if draw.random() < 0.2 else draw.randrange(4)
        for name in ("ballot", "promised", "accepted_ballot", "last_ballot")
    }
    maybe |= {"paxos.value": draw.choice("xyz"), "paxos.accepted_value": draw.choice("xyz")}
    maybe |= {
        "paxos.instance": draw.randrange(3),
        "message": draw.randrange(8),
        "peer": draw.choice("abq"),
    }
    maybe["paxos.acceptors"] = [draw.choice(("a", "b", "", None)) for _ in range(draw.randrange(3))]
    return fields | {name: value for name, value in maybe.items() if draw.random() < 0.5}


@pytest.mark.sweep(slow=2)
@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("seed", range(6))
def test_arbitrary_events_do_not_crash_the_checks(seed: int) -> None:
    draw = random.Random(seed)
    for _ in range(30):
        builder = TraceBuilder()
        for _ in range(draw.randrange(1, 40)):
            builder.add(event(draw))
        for result in results(builder.build()).values():
            assert_well_formed(result)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(
    "name", ["paxos.value", "paxos.ballot", "paxos.promised", "paxos.instance", "paxos.acceptors"]
)
@pytest.mark.parametrize("value", [1.5, True, "text", 7, ["x"], [1, 2]])
def test_columns_of_the_wrong_type_do_not_crash_the_checks(name: str, value: Any) -> None:
    rows = [{**r, name: value} for r in indexed(CHOSEN)]
    for result in results(trace_of(rows)).values():
        assert_well_formed(result)


def test_instances_that_cannot_be_read_leave_everything_open() -> None:
    rows = [{**r, "paxos.instance": [i]} for i, r in enumerate(indexed(TWO_LEARNED))]
    for result in results(trace_of(rows)).values():
        assert (
            "paxos.instance is recorded as list<int64>, not as string or int64" in result.reasons[0]
        )


def test_a_proposer_need_not_record_its_own_steps() -> None:
    others = [step for name in "abc" for step in (promises(name, 9), accepts(name, 9, "w"))]
    rows = [*ACCEPTORS, SUBMIT, row("a", "prepare", "send", ballot=3, message=1), promises("b", 3),
            row("a", "accept", "send", ballot=3, value="x", message=2), row("b", "accepted", ballot=3, value="x"),
            row("a", "learn", value="x"), *others]  # fmt: skip
    assert check(trace_of(indexed(rows)), "quorum").verdict is Verdict.UNKNOWN
    told = [*rows[:5], promises("a", 3), *rows[5:8], accepts("a", 3, "x"), *rows[8:]]
    assert check(trace_of(indexed(told)), "quorum").verdict is Verdict.HOLDS
    without_b = [step for step in rows if step not in (rows[5], rows[7])]
    assert check(trace_of(indexed(without_b)), "quorum").violations_total == 2, (
        "its own are not enough"
    )


IN_INSTANCE = [
    {**row, "paxos.instance": 1}
    for row in (
        accepts("a", 5, "x"),
        accepts("b", 6, "y"),
        accepts("c", 7, "x"),
        row("d", "accept", "send", ballot=8, value="y", message=1, peer="b"),
        accepts("b", 0, "y"),
    )
]
"""A run of Paxos: of b and c, and of a and c, x is left to ballot 8; of a and b it is y."""


def test_an_unreadable_acceptance_may_justify_the_proposed_value() -> None:
    assert check(trace_of([*ACCEPTORS, *IN_INSTANCE]), "value-choice").verdict is Verdict.HOLDS
    nameless = {k: v for k, v in IN_INSTANCE[1].items() if k != "paxos.instance"}
    rows = [*ACCEPTORS, IN_INSTANCE[0], nameless, *IN_INSTANCE[2:]]
    assert check(trace_of(rows), "value-choice").verdict is Verdict.UNKNOWN
    assert (
        check(trace_of([*ACCEPTORS, IN_INSTANCE[0], *IN_INSTANCE[2:4]]), "value-choice").verdict
        is Verdict.UNKNOWN
    )
    without = [*ACCEPTORS, IN_INSTANCE[0], *IN_INSTANCE[2:]]
    assert check(trace_of(without), "value-choice").verdict is Verdict.UNKNOWN


def round_of(process: str, number: int) -> list[Row]:
    """What passes between the proposer d and an acceptor in ballot 1, without what d receives."""
    return [
        row("d", "prepare", "send", ballot=1, message=number, peer=process),
        row(process, "prepare", "receive", ballot=1, promised=1, message=number, peer="d"),
        row(process, "promise", "send", ballot=1, promised=1, message=number + 1, peer="d"),
    ]


def test_a_proposers_quorum_is_the_promises_that_it_records_receiving() -> None:
    request = row("d", "accept", "send", ballot=1, value="x", message=9, peer="b")
    heard = row("d", "promise", "receive", ballot=1, message=2, peer="b")
    rows = [*ACCEPTORS, *round_of("b", 1), *round_of("c", 3)]
    assert check(trace_of([*rows, request]), "quorum").verdict is Verdict.UNKNOWN
    (found,) = check(trace_of([*rows, heard, request]), "quorum").violations
    assert found.facts["promised"] == ["b"]
    # Its own log is enough, without the acceptors' and without ids of messages
    alone = [
        {k: v for k, v in r.items() if k != "message"}
        for r in (*rows, heard, request)
        if r["process"] == "d"
    ]
    assert check(trace_of(alone, n=5), "quorum").verdict is Verdict.VIOLATED
    since = [r for r in alone if r["name"] != "paxos.prepare"]
    assert check(trace_of(since, n=5), "quorum").verdict is Verdict.UNKNOWN, (
        "it may have heard more before"
    )


def test_duplicate_indexes_are_not_a_total_order() -> None:
    rows = [
        *ACCEPTORS,
        promises("a", 1),
        promises("b", 1),
        row("a", "accept", "send", ballot=1, value="x"),
    ]
    assert check(trace_of(indexed(rows)), "quorum").verdict is Verdict.HOLDS
    shared = indexed(rows)
    shared[-2]["index"] = shared[-1]["index"]
    assert check(trace_of(shared), "quorum").verdict is Verdict.UNKNOWN


def test_a_majority_is_unknown_without_a_declared_number_of_acceptors() -> None:
    rows = [
        accepts("a", 1, "x"),
        accepts("b", 1, "x"),
        accepts("c", 0, "w"),
        *proposes("c", 2, "y"),
    ]
    assert check(trace_of(rows, n=3), "value-choice").verdict is Verdict.VIOLATED
    found = check(trace_of(rows), "value-choice")
    assert found.verdict is Verdict.UNKNOWN
    assert "the number of acceptors is not recorded (paxos.acceptors, or n)" in found.reasons[0]


@pytest.mark.parametrize(
    "rows",
    [
        [
            row("a", "submit", value=17),
            row("b", "accepted", ballot=1, accepted_ballot=1, accepted_value=17.0),
        ],
        [row("a", "submit", value=True), row("b", "learn", value=False)],
        [row("a", "init", acceptors=[1, 2, 3]), row("a", "learn", value="x")],
        [row("a", "init", acceptors="a b c"), row("a", "learn", value="x")],
    ],
)
def test_fields_of_other_types_leave_everything_open(rows: list[Row]) -> None:
    for name, found in results(trace_of(rows)).items():
        assert found.verdict is Verdict.UNKNOWN, name
        assert ", not as " in found.reasons[0]


def test_the_method_mentions_majorities_only_if_they_were_counted() -> None:
    changing = [
        row("a", "init", acceptors=["a", "b"]),
        row("b", "init", acceptors=["a"]),
        accepts("a", 1, "x"),
    ]
    assert (
        check(trace_of([*changing, row("a", "learn", value="x")]), "agreement").method
        == "values learned"
    )


def test_a_learned_value_that_cannot_have_been_submitted_violates_validity() -> None:
    learned = row("b", "learn", value="y")
    assert check(trace_of([SUBMIT, learned]), "validity").verdict is Verdict.UNKNOWN
    rows = [*ACCEPTORS, SUBMIT, learned, *(accepts(name, 1, "x") for name in "abc")]
    (found,) = check(trace_of(indexed(rows)), "validity").violations
    assert found.summary == "b learned that y is chosen, a value that nobody had submitted."

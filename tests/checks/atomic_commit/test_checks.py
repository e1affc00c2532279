"""Commitment written by hand: what the checks say of single events, and when they say that they
cannot know.
"""

import random
from typing import Any

import pytest

from tests.checks.atomic_commit.judging import results
from tests.checks.atomic_commit.runs import Row, demonstration
from tests.checks.contract import assert_well_formed
from tracekit.base.pages import HEADINGS
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import SetAside, SetAsides

NAMES = ("a", "b")
PLAIN = ("message", "peer", "true_time_ns", "time_ns", "index")


def at(process: str, name: str, kind: str = "internal", txn: Any = "t", **fields: Any) -> Row:
    named = {k if k in PLAIN else f"commit.{k}": v for k, v in {"txn": txn, **fields}.items()}
    return {"process": process, "kind": kind, "name": f"commit.{name}", **named}


def message(p: str, q: str, number: int, name: str, **fields: Any) -> list[Row]:
    """Sent and received; `fields` are what the receiver does then."""
    return [
        at(p, name, "send", message=number, peer=q),
        at(q, name, "receive", message=number, peer=p, **fields),
    ]


BEGIN = at("a", "begin", participants=["a", "b"], vote="yes", held=["k1"])
ASKED = [BEGIN, *message("a", "b", 1, "vote_request", vote="yes", held=["k2"])]
VOTED = [*ASKED, *message("b", "a", 2, "vote")]
COMMIT = at("a", "decide", decision="commit")
ABORT = at("a", "decide", decision="abort")
TOLD = message("a", "b", 3, "decision", decision="commit")
RIGHT = [*VOTED, COMMIT, *TOLD]
CRASH, RESTART = (
    {"process": "b", "kind": kind, "name": f"commit.{kind}"} for kind in ("crash", "restart")
)
READY = [*VOTED, at("a", "pre_commit", committable=True)]
PRE = message("a", "b", 5, "pre_commit", committable=True)
ACK = message("b", "a", 6, "pre_commit_ack")


def judge(
    name: str,
    rows: list[Row],
    set_aside: SetAsides | None = None,
    *,
    shown: bool = False,
    **run: Any,
) -> CheckResult:
    """shown: what follows shows that every process records everything."""
    builder = TraceBuilder(NAMES, Run(**{"quiescent": True, **run}))
    indexed = rows and "index" in rows[0]
    after = demonstration(NAMES) if shown else []
    for row in [*rows, *({**r, "index": 1000 + i} if indexed else r for i, r in enumerate(after))]:
        builder.add(row)
    trace = builder.build(set_aside=set_aside)
    return checks()[f"atomic-commit.{name}"].run(Execution(trace), Options())


def codes(result: CheckResult) -> list[str]:
    return [violation.anomaly for violation in result.violations]


def test_a_correct_transaction_keeps_every_rule() -> None:
    builder = TraceBuilder(NAMES, Run(quiescent=True))
    for row in [*READY, *PRE, *ACK, COMMIT, *TOLD]:
        builder.add(row)
    found = results(builder.build())
    assert {name: result.verdict for name, result in found.items()} == dict.fromkeys(
        found, Verdict.HOLDS
    )
    assert len(found) == 8


@pytest.mark.parametrize(
    ("name", "rows", "anomaly", "events"),
    [
        ("agreement", [*VOTED, COMMIT, at("b", "decide", decision="abort")], "different-decisions",
         ["a:0", "b:2", "a:3"]),
        ("irrevocable", [*VOTED, ABORT, COMMIT], "decision-reversed", ["a:3", "a:4"]),
        ("one-vote", [*ASKED, at("b", "vote", vote="no")], "vote-changed", ["b:0", "b:1"]),
        ("validity", [BEGIN, *message("a", "b", 1, "vote_request", vote="no"), COMMIT], "committed-despite-no",
         ["a:0", "b:0", "a:2"]),
        ("validity", [BEGIN, *message("a", "b", 1, "vote_request"), COMMIT], "committed-without-vote",
         ["a:0", "a:2"]),
        ("validity", [BEGIN, COMMIT, *ASKED[1:], *message("b", "a", 2, "vote")], "committed-before-vote",
         ["a:0", "b:0", "a:1"]),
        ("commit-when-possible", [*VOTED, ABORT], "aborted-without-reason", ["a:0", "b:0", "a:3"]),
        ("termination", [*VOTED, COMMIT, TOLD[0]], "never-decided", ["b:0", "a:3", "b:1"]),
        ("pre-commit", [*READY, COMMIT, *PRE], "committed-before-pre-commit", ["b:0", "b:2", "a:4"]),
        ("pre-commit", [*READY, PRE[0], COMMIT], "committed-before-pre-commit", ["b:0", "a:5"]),
    ],
)  # fmt: skip
def test_each_violation_is_reported_with_its_witness(
    name: str, rows: list[Row], anomaly: str, events: list[str]
) -> None:
    result = judge(name, rows, shown=True)
    assert (codes(result), result.violations_total) == ([anomaly], 1)
    assert [e.event for e in result.violations[0].events] == events


def test_a_coordinator_that_forgets_its_decision_in_a_crash_violates_irrevocability() -> None:
    lost = [{**row, "process": "a"} for row in (CRASH, RESTART)]
    (violation,) = judge("irrevocable", [*VOTED, COMMIT, *lost, ABORT]).violations
    assert [e.event for e in violation.events] == ["a:3", "a:4", "a:6"]
    assert "It failed in between (a:4) and may have lost its state." in violation.summary


def test_a_process_that_decides_both_ways_does_not_violate_agreement() -> None:
    assert judge("agreement", [*VOTED, COMMIT, ABORT]).verdict is Verdict.HOLDS


class TestCommitWhenPossible:
    """AC4 binds where nothing fails."""

    def test_a_crash_after_the_vote_justifies_an_abort(self) -> None:
        result = judge("commit-when-possible", [*VOTED, CRASH, RESTART, ABORT])
        assert (result.verdict, result.facts["aborted after a failure"]) == (Verdict.HOLDS, 1)

    def test_a_crash_after_the_abort_does_not_justify_it(self) -> None:
        rows = [*VOTED, ABORT, *message("a", "b", 3, "decision", decision="abort"), CRASH]
        assert codes(judge("commit-when-possible", rows)) == ["aborted-without-reason"]

    def test_a_global_clock_orders_a_crash_and_an_abort_that_messages_do_not(self) -> None:
        rows = [{**row, "true_time_ns": i} for i, row in enumerate([*VOTED, ABORT, CRASH])]
        assert codes(judge("commit-when-possible", rows)) == ["aborted-without-reason"]
        rows = [{**row, "true_time_ns": i} for i, row in enumerate([*VOTED, CRASH, ABORT])]
        assert judge("commit-when-possible", rows).verdict is Verdict.HOLDS

    def test_a_lost_message_of_the_transaction_justifies_an_abort(self) -> None:
        assert judge("commit-when-possible", [*VOTED, TOLD[0], ABORT]).verdict is Verdict.HOLDS
        other = at("a", "decision", "send", txn="u", message=9, peer="b")
        assert codes(judge("commit-when-possible", [*VOTED, other, ABORT])) == [
            "aborted-without-reason"
        ]
        nameless = {k: v for k, v in other.items() if k != "commit.txn"}
        assert judge("commit-when-possible", [*VOTED, nameless, ABORT]).verdict is Verdict.HOLDS

    def test_outstanding_votes_justify_an_abort(self) -> None:
        result = judge("commit-when-possible", [*ASKED, ABORT, *message("b", "a", 2, "vote")])
        assert result.facts["aborted before all votes had come"] == 1
        assert result.verdict is Verdict.HOLDS

    @pytest.mark.sweep(quick=2)
    @pytest.mark.parametrize("clock", ["", "index", "true_time_ns"])
    @pytest.mark.parametrize(
        "left_out", [(), ("message",), ("peer",), ("message", "peer"), ("commit.message_vote",)]
    )
    @pytest.mark.parametrize("shown", [False, True])
    def test_a_coordinator_that_lacks_a_vote_may_abort(
        self, clock: str, left_out: tuple[str, ...], shown: bool
    ) -> None:
        """Whatever else is recorded: that the vote was cast before, that it was sent, another
        message of its voter.
        """
        sent, received = message("b", "a", 2, "vote")
        sent["commit.message_vote"] = received["commit.message_vote"] = "yes"
        other = message("b", "a", 9, "vote_request", txn="u", vote="yes")
        for rows in (
            [*ASKED, sent, ABORT, received], [*ASKED, sent, ABORT], [*ASKED, ABORT, received], [*ASKED, ABORT],
            [*ASKED, sent, *other, ABORT, received], [BEGIN, at("b", "vote", vote="yes"), ABORT],
        ):  # fmt: skip
            timed = [
                {**row, clock: i} if clock else row
                for i, row in enumerate(without(rows, *left_out))
            ]
            assert not codes(
                judge("commit-when-possible", timed, shown=shown and clock != "true_time_ns")
            ), rows

    def test_a_vote_received_needs_no_message_id(self) -> None:
        result = judge("commit-when-possible", without([*VOTED, ABORT], "message"))
        assert codes(result) == ["aborted-without-reason"]
        assert result.rests_on == ("failures: only those that are recorded",)

    def test_a_process_may_abort_because_another_one_did(self) -> None:
        """c gives up on the vote of b, and tells a, which has all votes."""
        names = ["a", "b", "c"]
        begin = at("a", "begin", participants=names, vote="yes")
        votes = [
            row
            for n, p in enumerate("bc")
            for row in (at(p, "vote", vote="yes"), *message(p, "a", n, "vote"))
        ]
        early = at("c", "decide", decision="abort", reason="waited too long")
        assert not codes(judge("commit-when-possible", [begin, *votes, early, ABORT])), (
            "word of it is not recorded"
        )
        told = message("c", "a", 7, "decision", message_decision="abort")
        assert not codes(judge("commit-when-possible", [begin, *votes, early, *told, ABORT]))
        assert codes(judge("commit-when-possible", [begin, *votes, ABORT])) == [
            "aborted-without-reason"
        ]


class TestTermination:
    """AC5 needs rest, and everything repaired."""

    waiting = (*VOTED, COMMIT, TOLD[0])

    def test_unknown_unless_the_run_came_to_rest(self) -> None:
        result = judge("termination", list(self.waiting), quiescent=None)
        assert result.verdict is Verdict.UNKNOWN
        assert "quiescent" in result.reasons[0]

    def test_unknown_while_a_process_is_down(self) -> None:
        result = judge("termination", [*self.waiting, CRASH])
        assert "b was down at the end" in result.reasons[0]
        assert codes(judge("termination", [*self.waiting, CRASH, RESTART], shown=True)) == [
            "never-decided"
        ]

    def test_unknown_while_a_fault_lasts(self) -> None:
        cut = {"process": "nemesis", "kind": "fault", "name": "fault.partition"}
        assert judge("termination", [*self.waiting, cut]).verdict is Verdict.UNKNOWN
        healed = {**cut, "name": "fault.heal"}
        assert codes(judge("termination", [*self.waiting, cut, healed], shown=True)) == [
            "never-decided"
        ]

    def test_termination_holds_without_quiescence_if_all_have_decided(self) -> None:
        assert judge("termination", RIGHT, quiescent=None).verdict is Verdict.HOLDS


class TestPreCommit:
    """Operational participants count; those that have failed do not."""

    def test_a_crash_justifies_an_abort_unless_it_is_known_to_come_later(self) -> None:
        result = judge("pre-commit", [*READY, PRE[0], CRASH, COMMIT])
        assert (result.verdict, result.facts["failed participants excused"]) == (Verdict.HOLDS, 1)
        assert judge("pre-commit", [*READY, PRE[0], COMMIT, CRASH]).verdict is Verdict.HOLDS, (
            "concurrent"
        )
        rows = [*READY, PRE[0], COMMIT, *TOLD, CRASH]
        assert codes(judge("pre-commit", rows, shown=True)) == ["committed-before-pre-commit"]
        timed = [
            {**row, "true_time_ns": i} for i, row in enumerate([*READY, PRE[0], COMMIT, CRASH])
        ]
        assert judge("pre-commit", timed).verdict is Verdict.UNKNOWN, (
            "b shows no commit.committable as participant"
        )
        assert codes(judge("pre-commit", timed, shown=True)) == ["committed-before-pre-commit"]

    def test_a_crash_before_the_vote_does_not_excuse_a_skipped_pre_commit(self) -> None:
        rows = [CRASH, RESTART, *READY, PRE[0], COMMIT]
        assert codes(judge("pre-commit", rows, shown=True)) == ["committed-before-pre-commit"]

    def test_the_pre_commit_check_does_not_apply_to_two_phase_commit(self) -> None:
        builder = TraceBuilder(NAMES)
        for row in RIGHT:
            builder.add(row)
        assert not checks()["atomic-commit.pre-commit"].applies(Execution(builder.build()))

    def test_the_summary_says_that_the_coordinator_itself_was_uncertain(self) -> None:
        rows = [
            *VOTED,
            at("b", "pre_commit", committable=True),
            *message("b", "a", 8, "state_response"),
            COMMIT,
        ]
        (violation,) = judge("pre-commit", rows, shown=True).violations
        assert violation.summary.startswith("a committed t while it was still uncertain.")


class TestBlocking:
    """Measured, and no verdict."""

    rows = (
        *ASKED, *message("b", "a", 2, "vote"), COMMIT, TOLD[0],
        at("b", "terminate"), *message("b", "a", 7, "decision_request"),
        *message("a", "b", 8, "decision_response", decision="commit"),
    )  # fmt: skip

    def test_uncertainty_windows_are_measured_with_what_they_held(self) -> None:
        timed = [{**row, "true_time_ns": 1000 * i} for i, row in enumerate(self.rows)]
        facts = judge("blocking", timed).facts
        assert (facts["uncertain"], facts["blocked"], facts["never ended"]) == (2, 1, 0)
        assert facts["longest"][0] == {
            "process": "b", "transaction": "t", "from": "b:0", "to": "b:4",
            "uncertain_ns": 9000, "blocked_ns": 4000, "held": ["k2"],
        }  # fmt: skip

    def test_uncertainty_windows_are_only_counted_without_clocks(self) -> None:
        result = judge("blocking", list(self.rows))
        assert result.verdict is Verdict.HOLDS
        assert "blocked_ns" not in result.facts

    def test_a_clock_that_was_set_back_measures_nothing(self) -> None:
        timed = [{**row, "time_ns": -1000 * i} for i, row in enumerate(self.rows)]
        assert judge("blocking", timed).facts["uncertain_ns"] == {"longest": 0, "all": 0}


def without(rows: list[Row], *fields: str) -> list[Row]:
    return [{k: v for k, v in row.items() if k not in fields} for row in rows]


@pytest.mark.sweep(quick=9)
@pytest.mark.parametrize(
    ("name", "rows", "words"),
    [
        ("agreement", without(RIGHT, "commit.decision"), "commit.decision is not recorded"),
        ("irrevocable", without(RIGHT, "commit.txn"), "has no commit.txn"),
        ("one-vote", without(RIGHT, "commit.vote"), "commit.vote is not recorded"),
        ("validity", without(RIGHT, "commit.vote"), "commit.vote is not recorded"),
        ("validity", [BEGIN, *message("a", "b", 1, "vote_request"), COMMIT], "the vote of b may be missing"),
        ("validity", without(RIGHT, "commit.participants"), "its participants are not recorded"),
        ("validity", [at("b", "vote", vote="perhaps", txn="u"), *RIGHT], "neither no nor yes"),
        ("agreement", [at("b", "decide", decision=True), *without(RIGHT, "commit.decision")],
         "is recorded as bool, not as string"),
        ("pre-commit", [*without(READY, "commit.committable"), *without(PRE, "commit.committable"), COMMIT],
         "commit.committable is not recorded"),
        ("pre-commit", [*READY, COMMIT, *without(PRE, "message")], "cannot be checked"),
        ("commit-when-possible", without([*VOTED, ABORT], "message", "peer"), "whether a knew the vote of b"),
        ("commit-when-possible", without([*VOTED, ABORT], "commit.participants"), "its participants are not recorded"),
        ("commit-when-possible", [*VOTED, at("b", "decision", "receive", message=3, peer="a", decision="abort")],
         "the process that made this decision is not recorded"),
        ("termination", without(RIGHT, "commit.decision"), "commit.decision is not recorded"),
        ("validity", [{**BEGIN, "commit.participants": ["a", "b", "zoe"]}, *RIGHT[1:]], "zoe is not recorded"),
    ],
)  # fmt: skip
def test_missing_information_leaves_the_verdict_unknown_with_a_reason(
    name: str, rows: list[Row], words: str
) -> None:
    result = judge(name, rows)
    assert result.verdict is Verdict.UNKNOWN, result
    assert any(words in reason for reason in result.reasons), result.reasons


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("name", "rows"),
    [
        ("validity", [BEGIN, *message("a", "b", 1, "vote_request"), COMMIT]),
        ("pre-commit", [*READY, PRE[0], COMMIT]),
        ("termination", [*VOTED, COMMIT, TOLD[0]]),
        ("validity", [BEGIN, COMMIT, *ASKED[1:], *message("b", "a", 2, "vote")]),
        ("commit-when-possible", [*VOTED, ABORT]),
    ],
)
def test_a_violation_that_missing_events_could_explain_is_unknown(
    name: str, rows: list[Row]
) -> None:
    assert judge(name, rows, shown=True).verdict is Verdict.VIOLATED
    partial = judge(name, rows, shown=True, coverage={"b": {"start": False, "end": True}})
    assert partial.verdict is Verdict.UNKNOWN
    aside = SetAsides({"bad row": 1}, (SetAside("row 3", "bad row"),))
    assert judge(name, rows, set_aside=aside, shown=True).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(
    ("name", "rows"),
    [
        ("agreement", [*VOTED, COMMIT, at("b", "decide", decision="abort")]),
        ("irrevocable", [*VOTED, COMMIT, ABORT]),
        ("one-vote", [*ASKED, at("b", "vote", vote="no")]),
        ("validity", [BEGIN, *message("a", "b", 1, "vote_request", vote="no"), COMMIT]),
        (
            "validity",
            [BEGIN, at("a", "vote", "receive", message=2, peer="b", message_vote="no"), COMMIT],
        ),
    ],
)
def test_a_violation_in_the_recorded_events_remains_despite_gaps(
    name: str, rows: list[Row]
) -> None:
    aside = SetAsides({"bad row": 1}, (SetAside("row 3", "bad row"),))
    assert judge(name, rows, set_aside=aside).verdict is Verdict.VIOLATED
    gaps = [{**row, "seq": 2 * i} for i, row in enumerate(rows)]
    assert judge(name, gaps).verdict is Verdict.VIOLATED
    assert judge(name, RIGHT, set_aside=aside).verdict is Verdict.UNKNOWN


def test_the_log_of_a_coordinator_alone_shows_the_votes_that_it_received() -> None:
    """What it was told counts as if those who told it had recorded it."""
    vote = at("a", "vote", "receive", message=2, peer="b", message_vote="yes")
    assert judge("validity", [BEGIN, vote, COMMIT]).verdict is Verdict.HOLDS
    assert judge("validity", [BEGIN, COMMIT, vote]).verdict is Verdict.UNKNOWN
    assert judge("commit-when-possible", [BEGIN, vote, ABORT]).verdict is Verdict.UNKNOWN, (
        "b may have failed"
    )


def test_without_messages_the_recorders_index_orders_events() -> None:
    rows = [
        {**row, "index": i} for i, row in enumerate(without([BEGIN, COMMIT, *VOTED[1:]], "message"))
    ]
    result = judge("validity", rows)
    assert codes(result) == ["committed-before-vote"]
    assert "index" in result.rests_on[0]


@pytest.mark.parametrize("name", [n for n in checks() if n.startswith("atomic-commit.")])
def test_every_page_is_complete(name: str) -> None:
    assert tuple(checks()[name].page) == HEADINGS


EXTREMES = (-(2**63), -1, 0, 2**62, 2**63 - 1)
KINDS = ("internal", "send", "receive", "restart", "crash", "fault", "invoke", "ok")
EVENTS = (
    "begin",
    "vote",
    "decide",
    "decision",
    "terminate",
    "crash",
    "restart",
    "pre_commit",
    "unheard_of",
)


def nonsense(draw: random.Random, numbers: bool) -> Row:
    """A row of drawn fields, each with a drawn value or absent."""
    maybe = {
        "commit.txn": draw.choice((*EXTREMES, 1, 2))
        if numbers
        else draw.choice(("t", "u", "", "t\x1b[2J")),
        "commit.participants": [
            draw.choice(("a", "b", "zoe", "", None)) for _ in range(draw.randrange(4))
        ],
        "commit.vote": draw.choice(("yes", "no", "maybe", "")),
        "commit.decision": draw.choice(("commit", "abort", "rollback")),
        "commit.committable": draw.random() < 0.6,
        "commit.held": [draw.choice(("k1", None)) for _ in range(draw.randrange(3))],
        "message": draw.randrange(6),
        "peer": draw.choice(("a", "b", "q")),
        "time_ns": draw.choice(EXTREMES),
        "index": draw.randrange(9),
    }
    row: Row = {"process": draw.choice(("a", "b", "c", "nemesis")), "kind": draw.choice(KINDS)}
    if draw.random() < 0.9:
        row["name"] = f"commit.{draw.choice(EVENTS)}"
    return row | {name: value for name, value in maybe.items() if draw.random() < 0.6}


@pytest.mark.sweep(slow=2)
@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize("seed", range(6))
def test_arbitrary_events_do_not_crash_the_checks(seed: int) -> None:
    draw = random.Random(seed)
    for _ in range(30):
        builder = TraceBuilder()
        numbers = draw.random() < 0.5
        left_out = draw.choice(("", "message", "index", "commit.vote", "commit.participants"))
        for _ in range(draw.randrange(1, 40)):
            builder.add({k: v for k, v in nonsense(draw, numbers).items() if k != left_out})
        for result in results(builder.build()).values():
            assert_well_formed(result)


def unheard(rows: list[Row]) -> list[Row]:
    """The rows without the receipts of what tells the coordinator anything."""
    telling = ("commit.vote", "commit.pre_commit_ack")
    return [row for row in rows if row["kind"] != "receive" or row["name"] not in telling]


def test_unrecorded_receipts_leave_validity_and_pre_commit_unknown() -> None:
    found = judge("validity", unheard(RIGHT))
    assert found.verdict is Verdict.UNKNOWN
    assert (
        "whether a knew the vote of b is not recorded (receipts of commit.vote)" in found.reasons[0]
    )
    found = judge("pre-commit", unheard([*READY, *PRE, *ACK, COMMIT]))
    assert found.verdict is Verdict.UNKNOWN
    assert judge("pre-commit", [*READY, *PRE, *ACK, COMMIT]).verdict is Verdict.HOLDS
    indexed = [{**row, "index": i} for i, row in enumerate(unheard(RIGHT))]
    assert judge("validity", indexed).verdict is Verdict.HOLDS


def test_duplicate_indexes_are_not_a_total_order() -> None:
    rows = [
        at("b", "vote", vote="yes", participants=["a", "b"]),
        at("a", "begin", vote="yes"),
        COMMIT,
    ]
    assert judge("validity", [{**row, "index": 3} for row in rows]).verdict is not Verdict.VIOLATED
    assert (
        judge("validity", [{**row, "index": -i} for i, row in enumerate(rows)]).verdict
        is not Verdict.VIOLATED
    )
    late = [{**row, "index": i} for i, row in enumerate(rows[1:] + rows[:1])]
    assert judge("validity", late).verdict is Verdict.VIOLATED


def test_the_pre_commit_check_does_not_apply_if_no_process_is_ever_committable() -> None:
    builder = TraceBuilder(NAMES, Run())
    for row in (*VOTED, {**COMMIT, "commit.committable": False}):
        builder.add(row)
    assert not checks()["atomic-commit.pre-commit"].applies(Execution(builder.build()))


@pytest.mark.parametrize(
    "name", ["agreement", "irrevocable", "one-vote", "validity", "termination"]
)
def test_transactions_of_another_type_are_not_told_apart(name: str) -> None:
    rows = [
        at("a", "decide", txn=1.5, decision="commit", vote="yes"),
        at("b", "decide", txn=1.5, decision="abort"),
    ]
    found = judge(name, rows)
    assert found.verdict is Verdict.UNKNOWN
    assert any("commit.txn is recorded as " in reason for reason in found.reasons)

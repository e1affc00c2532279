"""snapshot.consistent on written logs: when it is required, and what incomplete or unusual logs
decide.
"""

import json
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.checks.snapshot.events import (
    Row,
    codes,
    event,
    marker,
    record,
    right,
    send,
    take,
    without,
)
from tests.report.ci.conftest import analyze
from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.parquet import write_parquet
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

NAME = "snapshot.consistent"
MARKERS = "snapshot.chandy-lamport"
HOLDS = Verdict.HOLDS
VIOLATED = Verdict.VIOLATED
UNKNOWN = Verdict.UNKNOWN


def built(rows: list[Row], **run: Any) -> Trace:
    builder = TraceBuilder(tuple(sorted({row["process"] for row in rows})), Run(**run))
    for row in rows:
        builder.add(row)
    return builder.build()


def judge(rows: list[Row], name: str = NAME, **run: Any) -> CheckResult:
    return checks()[name].run(Execution(built(rows, **run)), Options())


def results(id: int | str, total: int | None = None, **amounts: int) -> list[Row]:
    """A snapshot.

    `a` names the state of a, `ab` the channel from a to b, and `_b` all channels to b.
    """
    rows = []
    for name, value in amounts.items():
        fields: Row = {"id": id, "value": value} | ({} if total is None else {"total": total})
        fields |= {"channel_from": name[0]} if len(name) == 2 and name[0] != "_" else {}
        rows.append(
            event(name[-1], "internal", "record" if len(name) == 1 else "channel_state", **fields)
        )
    return rows


def vectors(id: int, **clocks: list[int]) -> list[Row]:
    return [
        {**event(name, "internal", "record", id=id), "vclock": clock}
        for name, clock in clocks.items()
    ]


def required(rows: list[Row], *asked: str, **run: Any) -> set[str]:
    result = tracekit.analyze(built(rows, **run), checks=asked)
    return {check.check for check in result.required if check.check.startswith("snapshot.")}


@pytest.mark.slow
def test_it_is_required_only_where_no_other_check_applies_or_by_its_full_name() -> None:
    plain = results(1, 9, a=4, b=5, ab=0, ba=0)
    assert (
        required(plain) == required(plain, NAME) == required(plain, claims=("defaults",)) == {NAME}
    )
    for glob in ("snapshot.*", "snapshot", "*"):
        assert NAME not in required(right(), glob) | required(right(), claims=(glob,))
    assert required(right()) == {MARKERS}
    assert required(right(), NAME) == required(right(), claims=(NAME,)) == {NAME}
    assert required(right(), NAME, "snapshot.*") == {NAME, MARKERS}


@pytest.mark.parametrize("wish", ["snapshot.*", "snapshot", MARKERS])
@pytest.mark.parametrize("total", [9, 8], ids=["adds up", "does not add up"])
def test_it_does_not_meet_a_glob_or_claim_that_asks_for_markers(wish: str, total: int) -> None:
    rows = [send("a", "b", 9), take("b", "a", 9), *results(1, total, a=4, b=5, ab=0, ba=0)]
    asked = tracekit.analyze(built(rows), checks=[wish, "channel.delivery"])
    claimed = tracekit.analyze(built(rows, claims=(wish, "channel.delivery")))
    for result in (asked, claimed):
        assert {check.check: check.verdict for check in result.required} == {
            wish: UNKNOWN,
            "channel.delivery": HOLDS,
        }
        assert f"use --check {NAME}" in result[wish].tried


@pytest.mark.slow
def test_a_baseline_of_a_run_with_markers_needs_no_new_entry(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rows = [event("a", "internal", "init", total=11), *right()]
    write_parquet(built(rows), tmp_path / "run.parquet")
    assert codes(judge(rows)) == ["total-not-conserved"]
    monkeypatch.chdir(tmp_path)
    assert analyze("run.parquet --baseline known.json --update-baseline").code == 0
    baseline = (tmp_path / "known.json").read_text()
    assert MARKERS in baseline and NAME not in baseline
    assert analyze("run.parquet --baseline known.json").code == 0


@pytest.mark.parametrize(
    "rows",
    [
        [record("a"), record("b")],
        [send("a", "b", 1), record("a"), record("b")],
        results(1, a=4, b=5, ab=0, ba=1),
        results(1, a=4, b=5) + results(2, a=4, b=1),
    ],
    ids=[
        "bare states",
        "no receipts",
        "one snapshot without a total",
        "neither channels nor a total",
    ],
)
def test_a_log_with_neither_a_cut_nor_a_total_is_not_applicable(rows: list[Row]) -> None:
    assert judge(rows).verdict is Verdict.NOT_APPLICABLE
    delivered = [send("x", "y", 9), take("y", "x", 9)]
    result = tracekit.analyze(built(rows + delivered), checks=[NAME, "channel.delivery"])
    assert "neither a cut nor a total" in result[NAME].reasons[0]


FULL = results(1, 9, a=4, b=3, ab=2, ba=0)
RING = {"a": 3, "b": 3, "c": 2, "ab": 0, "bc": 0, "ca": 0}
DECLARED = [event(p, "internal", "init", outgoing=[q]) for p, q in ("ab", "bc", "ca")]


@pytest.mark.sweep(quick=9)
@pytest.mark.parametrize(
    ("rows", "verdict", "words"),
    [
        (
            FULL + results(2, a=4, b=3, ab=1, ba=0),
            VIOLATED,
            "Snapshot 2 adds up to 8, but the system always holds 9",
        ),
        (FULL + results(2, a=4, b=3, ba=0), UNKNOWN, "no state for the channel from a to b"),
        (FULL + results(2, a=4, b=5, ba=0), UNKNOWN, "no state for the channel from a to b"),
        (FULL + results(2, a=4, b=6), VIOLATED, "adds up to 10"),
        (FULL + results(2, a=4, ab=0, ba=0), UNKNOWN, "the state of b in snapshot 2 is not logged"),
        (
            FULL + results(2, a=4) + results(3, a=4, b=5, ab=0, ba=0),
            UNKNOWN,
            "the state of b in snapshot 2",
        ),
        (FULL + results(2, a=4), HOLDS, ""),
        (results(1, 9, a=4, ba=0), UNKNOWN, "the state of b in snapshot 1"),
        (results(1, 9, a=4, b=3), UNKNOWN, "the states of the channels are not logged"),
        (results(1, 9, a=4, b=5), HOLDS, ""),
        (
            results(1, 9, a=4, b=3, ab=2) + results(2, a=4, b=4, ba=1) + results(3, a=4, b=5),
            HOLDS,
            "",
        ),
        (
            results(1, 9, a=4, b=3, ab=2) + results(2, a=4, b=4),
            UNKNOWN,
            "adds up to 8 instead of 9",
        ),
        (results(1, 9, **RING), UNKNOWN, "declare snapshot.outgoing"),
        (DECLARED + results(1, 9, **RING), VIOLATED, "adds up to 8"),
        (results(1, 9, a=-2, b=11, ab=0, ba=0), HOLDS, ""),
        (results(1, 9, a=4, b=7, ab=-2, ba=0) + results(2, a=4, b=7), UNKNOWN, "adds up to 11"),
        (results("x", a=4, b=3, _a=0, _b=2) + results("y", a=4, b=5, _a=0, _b=0), HOLDS, ""),
        (
            results("x", a=4, b=3, _a=0, _b=2) + results("y", a=4, b=3, _a=0, _b=0),
            VIOLATED,
            "but snapshot x adds",
        ),
        (
            results("x", a=4, b=3, _a=0, _b=2) + results("y", a=4, b=3, _a=0),
            UNKNOWN,
            "for the channels to b",
        ),
        (
            [send("a", "c", 1, value=1), *results(1, 9, a=4, b=4, ab=0, ba=0)],
            UNKNOWN,
            "c exchanges messages",
        ),
        (FULL + results(2, 8, a=4, b=4, ab=0, ba=0), UNKNOWN, "snapshot.total differs"),
        (FULL + results(1, a=5, b=4, ab=0, ba=0), HOLDS, ""),
        (FULL + results(1, a=5, b=3, ab=0, ba=0), VIOLATED, "adds up to 8"),
        (FULL + results(1, a=4), UNKNOWN, "logged more often than others"),
        (FULL + results(1, a=5), VIOLATED, "a recorded its state 2 times"),
        (
            FULL + results(2, a=4, b=5, ab=0, ba=0) + results(1, a=5),
            UNKNOWN,
            "logged more often than others",
        ),
    ],
)
def test_sums_decide_only_what_no_missing_line_could_change(
    rows: list[Row], verdict: Verdict, words: str
) -> None:
    result = judge(rows)
    assert result.verdict is verdict, result.reasons
    assert words in " ".join(
        [*result.reasons, *(violation.summary for violation in result.violations)]
    )


def test_without_a_total_the_odd_snapshot_is_blamed() -> None:
    rows = [row for id, b in ((1, 4), (2, 5), (3, 5)) for row in results(id, a=4, b=b, ab=0, ba=0)]
    (violation,) = judge(rows).violations
    assert violation.summary.startswith("Snapshot 1 adds up to 8, but snapshot 2 adds up to 9.")


def test_the_vectors_of_states_show_an_inconsistent_cut() -> None:
    assert judge(vectors(1, a=[3, 0], b=[3, 2])).verdict is HOLDS
    (violation,) = judge(vectors(1, a=[2, 0], b=[3, 2])).violations
    assert "The vector clock of b has 3 for a, but that of a has only 2." in violation.summary
    assert "vclock is missing" in judge([*vectors(1, a=[3, 0], b=[3, 2]), record("c")]).reasons[0]


@pytest.mark.parametrize("complete", [False, True])
@pytest.mark.parametrize(("seen_of_a", "exit_code"), [(9, 0), (10, 1)])
def test_vectors_that_only_states_have_are_judged_as_cuts(
    seen_of_a: int, exit_code: int, complete: bool
) -> None:
    trace = built(vectors(1, a=[3, 0], b=[3, 2]) + vectors(2, a=[9, 4], b=[seen_of_a, 7]))
    result = tracekit.analyze(trace, complete=complete)
    assert [check.check for check in result.required] == [NAME]
    assert result.exit_code == exit_code


def test_vector_clocks_stay_required_if_they_are_asked_for_or_stamp_events() -> None:
    states = vectors(1, a=[3, 0], b=[3, 2])
    assert tracekit.analyze(built(states), checks=["clock.*"])["clock.vector"].required
    assert tracekit.analyze(built(states, claims=("clock.*",)))["clock.vector"].required
    assert (
        tracekit.analyze(built([*states, {**send("a", "b", 1), "vclock": [1, 0]}])).exit_code == 1
    )


def test_clocks_that_seem_to_count_markers_raise_no_alarm() -> None:
    rows = [
        row
        for id in (1, 2, 3)
        for row in vectors(id, a=[3 * id, 3 * id - 3], b=[3 * id + 1, 3 * id - 1])
    ]
    result = judge(rows)
    assert result.verdict is UNKNOWN and "may count markers" in result.reasons[0]
    assert judge(rows + vectors(4, a=[20, 9], b=[10, 20])).verdict is VIOLATED


def test_vectors_outrank_ids_if_states_are_printed_at_the_end() -> None:
    traffic = [send("a", "b", 1), take("b", "a", 1)]
    assert codes(judge(traffic + vectors(1, a=[0, 0], b=[1, 1]))) == ["inconsistent-cut"]


def test_a_message_that_may_be_a_marker_proves_nothing() -> None:
    def crossing(name: str) -> list[Row]:
        return [record("a"), send("a", "b", 1, name), take("b", "a", 1, name), record("b")]

    assert codes(judge(crossing("app.data"))) == ["inconsistent-cut"]
    assert "name markers snapshot.marker" in judge(crossing("app.Marker")).reasons[0]
    assert judge([*crossing("app.data")[:-1], record("b", before_receive=True)]).verdict is HOLDS


def test_a_process_that_logs_no_receipts_prevents_a_pass() -> None:
    rows = [send("b", "a", 1), take("a", "b", 1), record("a"), send("a", "b", 2), record("b")]
    assert judge(rows).reasons == ("b logs none of the messages sent to it",)


def collected(in_flight: int, of_b: int = 4) -> list[Row]:
    """The snapshot of `right`, in which 1 is in flight. Only c logs what was recorded."""
    own = without(right(), name="snapshot.channel_state")
    own = [{k: v for k, v in row.items() if k != "snapshot.value"} for row in own]
    own = [{**row, "snapshot.value": 1} if row["name"] == "app.data" else row for row in own]
    reports = results(1, 10, a=5, b=of_b, ab=0, ba=in_flight)
    return own + [{**row, "process": "c", "snapshot.process": row["process"]} for row in reports]


@pytest.mark.parametrize("name", [NAME, MARKERS])
def test_a_collector_may_log_what_others_recorded(name: str) -> None:
    assert judge(collected(1), name).verdict is HOLDS
    assert "total-not-conserved" in codes(judge(collected(0), name))
    assert codes(judge(collected(1, of_b=5), name)) == ["total-not-conserved"]
    assert "message-missing-in-channel" in codes(judge(collected(0), MARKERS))


def test_the_position_of_a_report_is_not_a_cut() -> None:
    rows = [
        record("a"),
        send("a", "b", 1),
        take("b", "a", 1),
        {**record("b"), "snapshot.process": "b"},
    ]
    assert "b does not log when it recorded its state" in judge(rows).reasons[0]


@pytest.mark.parametrize("quiescent", [False, True])
def test_markers_without_channel_states_are_still_judged(quiescent: bool) -> None:
    def verdict(rows: list[Row]) -> Verdict | list[str]:
        result = judge(rows, MARKERS, quiescent=quiescent)
        return codes(result) or result.verdict

    rows = without(right(), name="snapshot.channel_state")
    assert verdict(rows) is UNKNOWN
    assert "was in flight in snapshot 1, but no channel is" in judge(rows, MARKERS).reasons[0]

    rows = without(rows, name="app.data")
    assert verdict(rows) is HOLDS
    assert (
        "channel states are not logged, so they were not checked" in judge(rows, MARKERS).rests_on
    )
    assert verdict([event("a", "internal", "init", total=10), *rows]) is UNKNOWN
    assert verdict([event("a", "internal", "init", total=9), *rows]) is HOLDS
    assert verdict([event("a", "internal", "init", total=8), *rows]) == ["total-not-conserved"]
    assert verdict(rows[:-1]) is UNKNOWN
    go = marker("a", "b", 1)
    back = marker("b", "a", 2)
    late = [record("a"), send("a", "b", 9), go[0], take("b", "a", 9), go[1], record("b"), *back]
    assert verdict(late) == ["message-before-marker", "inconsistent-cut"]


@pytest.mark.slow
def test_a_followed_run_drops_the_check_when_markers_appear() -> None:
    lines = (json.dumps(row).replace("[7]", '["7"]') for row in right())
    result, screen = follow({"run": Script(f"{line}\n".encode() for line in lines)})
    assert {check.check: check.verdict for check in result.checks if "snapshot" in check.check} == {
        MARKERS: HOLDS
    }
    assert not screen.violations


REPORTS = """
[csv]

[[event]]
process = { constant = "collector" }
kind = { constant = "internal" }
name = { constant = "snapshot.record" }
"snapshot.id" = { constant = 1, per = "channel" }
"snapshot.process" = "bank"
"snapshot.value" = "balance"

[[event]]
process = { constant = "collector" }
kind = { constant = "internal" }
name = { constant = "snapshot.channel_state" }
"snapshot.id" = { constant = 1, per = "channel" }
"snapshot.process" = "bank"
"snapshot.value" = "arriving"
"""


@pytest.mark.parametrize(("arriving", "verdict"), [(2, HOLDS), (1, VIOLATED)])
def test_a_mapping_numbers_the_reports_about_each_process(
    arriving: int, verdict: Verdict, tmp_path: Path
) -> None:
    (tmp_path / "map.toml").write_text(REPORTS)
    (tmp_path / "run.csv").write_text(
        f"bank,balance,arriving\na,4,0\nb,5,0\nb,3,{arriving}\na,4,0\n"
    )
    trace = tracekit.read_trace(tmp_path / "run.csv", str(tmp_path / "map.toml"))
    result = checks()[NAME].run(Execution(trace), Options())
    assert result.verdict is verdict
    assert result.examined["totals"] == 2


def test_different_sums_are_only_suspected_unless_the_total_is_declared() -> None:
    later = results(2, a=4, b=7, ab=0, ba=0)
    undeclared = built(results(1, a=4, b=5, ab=0, ba=0) + later)
    result = tracekit.analyze(undeclared)[NAME]
    assert result.verdict is UNKNOWN and result.suspected
    assert tracekit.analyze(undeclared, checks=NAME).exit_code == 1
    assert tracekit.analyze(built(results(1, 9, a=4, b=5, ab=0, ba=0) + later)).exit_code == 1


@pytest.mark.parametrize("named", [(), NAME])
@pytest.mark.parametrize(("of_b", "exit_code"), [(100, 3), (105, 0)])
def test_states_without_channels_pass_only_if_they_reach_the_total(
    of_b: int, exit_code: int, named: str, tmp_path: Path
) -> None:
    steps = [f"B saves {of_b}", "B gets 5 from A"][:: 1 if of_b == 100 else -1]
    (tmp_path / "bank.log").write_text("\n".join(["A pays B 5", "A saves 95", *steps, ""]))
    lines = [
        "{process} saves {value} => record total=200",
        "{process} pays {peer} {value} => send",
        "{process} gets {value} from {peer} => receive",
    ]
    assert tracekit.analyze(tmp_path / "bank.log", lines=lines, checks=named).exit_code == exit_code

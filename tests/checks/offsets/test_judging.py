"""What offsets between sources can and cannot explain, and how the verdict says so."""

from random import Random

import pytest

import tracekit
from tests.checks.offsets.runs import (
    DAY,
    MS,
    Call,
    as_holding,
    as_operation,
    as_transaction,
    on_clocks,
    read,
    run_store,
    trace_of,
    write,
)
from tracekit import Verdict

LINEARIZABLE = "consistency.linearizable"
HOUR = 3_600_000
WRITES = [write("a", 1, 0, 1), write("a", 2, 100, 101)]


def judge(calls, check=LINEARIZABLE, skew=None, **more):
    return tracekit.analyze(trace_of(calls, **more), check=check, skew=skew, complete=True)[check]


def stale_by(late, client="b"):
    return [*WRITES, read(client, 1, 101 + late, 102 + late)]


def stale_both_ways(late, apart):
    """Each host misses a write of the other, the second time some milliseconds later."""
    then = 200 + apart
    catches_up = [read("b", 2, 150, 151), write("b", 3, then, then + 1)]
    return [*stale_by(late), *catches_up, read("a", 2, then + 1 + late, then + 9)]


def test_a_violation_that_an_offset_explains_names_the_clock_and_the_amount():
    result = judge(stale_by(18))
    assert result.verdict is Verdict.UNKNOWN
    assert "the clock of b.log was at least 18 ms ahead of that of a.log" in result.reasons[0]
    assert result.suspected[0].culprit == "b:1"
    assert "orderings" not in result.suspected[0].facts


@pytest.mark.parametrize(("late", "verdict"), [(499, "unknown"), (501, "violated")])
def test_clocks_differ_by_half_a_second_at_most(late, verdict):
    assert judge(stale_by(late)).verdict == verdict


def test_a_violation_beyond_the_limit_says_what_would_explain_it():
    assert (
        "only if the clock of b.log was at least 2 s" in judge(stale_by(2000)).violations[0].unless
    )


def test_clients_of_one_source_share_its_clock():
    assert judge([*stale_by(1, "a2"), read("b", 2, 900, 901)]).verdict is Verdict.VIOLATED


def test_a_violation_within_a_source_is_reported_instead_of_one_that_offsets_explain():
    within = [write("a", 3, 200, 201), read("a2", 2, 202, 203)]
    [violation] = judge([*stale_by(5), *within]).violations
    assert violation.culprit == "a2:1"


def test_a_conviction_across_clocks_shows_both_demands():
    first, second = judge(stale_both_ways(3, 0)).violations
    assert {first.culprit, second.culprit} == {"a:5", "b:1"}
    assert "the clock of b.log was at least 3 ms ahead of that of a.log" in first.argument[0]
    assert "the clock of a.log was at least 3 ms ahead of that of b.log" in first.argument[0]


@pytest.mark.slow
def test_the_report_shows_why_no_offsets_explain_the_run(tmp_path):
    tracekit.analyze(trace_of(stale_both_ways(3, 0))).write_html(tmp_path / "run.html")
    assert "Clock skew cannot explain the run." in (tmp_path / "run.html").read_text("utf-8")


@pytest.mark.parametrize(("apart", "verdict"), [(11_000, "violated"), (13_000, "unknown")])
def test_drift_loosens_a_cycle_by_500_ppm_of_its_span(apart, verdict):
    assert judge(stale_both_ways(3, apart)).verdict == verdict


@pytest.mark.parametrize(("late", "verdict"), [(1, "unknown"), (2, "violated")])
def test_times_in_whole_milliseconds_may_each_be_rounded(late, verdict):
    assert judge(stale_both_ways(late, 0), origin=1_800_000_000 * 10**9).verdict == verdict


def test_a_value_that_is_read_before_its_write_lifts_the_limit():
    early = [write("b", 3, HOUR + 300, HOUR + 301), read("a", 3, 400, 401)]
    assert judge(stale_by(HOUR)).verdict is Verdict.VIOLATED
    assert judge([*stale_by(HOUR), *early]).verdict is Verdict.UNKNOWN


def test_a_count_that_includes_later_increments_lifts_the_limit():
    def judge_count(increment_at, read_at, count):
        increment = Call("a", increment_at, increment_at + 1, (("inc", "x", 5),))
        calls = [increment, read("b", count, read_at, read_at + 1)]
        return judge(calls, model="counter:initial=0").verdict

    assert judge_count(HOUR, 0, count=5) is Verdict.UNKNOWN
    assert judge_count(0, HOUR, count=0) is Verdict.VIOLATED


def test_uptimes_neither_pass_nor_limit_offsets_but_a_cycle_convicts():
    correct = [*WRITES, read("b", 2, 200, 201)]
    assert judge(correct).verdict is Verdict.HOLDS
    assert judge(correct, origin=1).verdict is Verdict.UNKNOWN
    assert judge(correct, origin=1, skew=0).verdict is Verdict.HOLDS
    assert judge(stale_by(HOUR), origin=1).verdict is Verdict.UNKNOWN
    assert judge(stale_both_ways(3, 0), origin=1).verdict is Verdict.VIOLATED


def test_a_message_rules_out_the_offset_that_would_explain_a_violation():
    def with_message(delay):
        def events(call):
            if call.steps:
                return as_operation(call)
            kind = "send" if call.client == "a" else "receive"
            return {"kind": kind, "message": 1}, {"kind": "internal"}

        message = [Call("a", 50, 51), Call("b", 50 + delay, 90)]
        return judge([*stale_by(18), *message], events=events)

    assert with_message(17).verdict is Verdict.VIOLATED
    assert with_message(19).verdict is Verdict.UNKNOWN


def test_a_bound_on_staleness_counts_from_the_offset():
    check = "consistency.bounded-staleness"
    bounds = {"staleness_ns": 100 * MS}
    assert judge(stale_by(599), check, bounds=bounds).verdict is Verdict.UNKNOWN
    assert judge(stale_by(601), check, bounds=bounds).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("field", ["lock.lease_ns", "lock.expires_ns"])
@pytest.mark.parametrize(("turns", "verdict"), [(2, "unknown"), (3, "violated")])
def test_leases_that_overlap_in_both_directions_are_convicted(turns, verdict, field):
    def as_lease(call):
        about = {"kind": "internal", "lock.name": "jobs", "lock.token": call.start}
        since = DAY + call.start * MS if field == "lock.expires_ns" else 0
        granted = {**about, "name": "lock.acquire", field: since + 1000 * MS}
        return granted, {"kind": "internal", "name": "tick"}

    leases = [Call("ab"[turn % 2], 990 * turn, 990 * turn + 1500) for turn in range(turns)]
    assert judge(leases, "lock.lease", events=as_lease, skew=0).verdict is Verdict.VIOLATED
    assert judge(leases, "lock.lease", events=as_lease).verdict == verdict


def test_workers_without_a_lock_are_convicted_however_short_their_turns():
    turns = [Call(host, 3 * k + (host == "b"), 3 * k + 2.9) for host in "ab" for k in range(400)]
    result = judge(turns, "lock.mutual-exclusion", events=as_holding)
    assert result.verdict is Verdict.VIOLATED


def test_locks_never_pass_on_uptimes():
    turns = [Call("a", 0, 10), Call("b", 20, 30)]
    check = "lock.mutual-exclusion"
    assert judge(turns, check, events=as_holding).verdict is Verdict.HOLDS
    assert judge(turns, check, events=as_holding, origin=1).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(
    "more", [{}, {"check": "isolation.strict-serializable", "events": as_transaction}]
)
def test_a_pass_says_if_it_needs_the_skew(more):
    assert judge(stale_by(18), skew="25ms", **more).facts["needs_skew_ns"] == 25 * MS
    correct = judge([*WRITES, read("b", 2, 200, 201)], skew="25ms", **more)
    assert correct.verdict is Verdict.HOLDS
    assert "needs_skew_ns" not in correct.facts


STORES = {
    "three hosts": {},
    "eight hosts": {"hosts": "abcdefgh", "calls": 50},
    "threads and keys": {"hosts": "ab", "threads": 4, "keys": "wxyz", "calls": 50},
}


@pytest.mark.sweep(quick=1, slow=4)
@pytest.mark.parametrize("shift", [0, 5, -40, 400, HOUR])
@pytest.mark.parametrize("store", STORES)
def test_a_lagging_store_is_convicted_and_a_correct_one_is_not(store, shift):
    def verdict(lag):
        calls = run_store(Random(store), lag=lag, **STORES[store])
        return judge(on_clocks(calls, {"a": shift}, drift_ppm={"b": 450})).verdict

    assert verdict(lag=5) is Verdict.VIOLATED
    assert verdict(lag=0) is not Verdict.VIOLATED

"""The facts about what a recording lacks, and the two policies that draw conclusions from them."""

from collections.abc import Mapping
from dataclasses import replace

import pytest

from tests.support.examples import recording
from tracekit.base.statements import Why
from tracekit.checks.rules.gaps import (
    ANY_PROCESS,
    DeclaredWhole,
    Gaps,
    earlier_receipts,
    gap_or_open_end,
    visible_gap,
    without_gaps,
)
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution
from tracekit.trace.schema import Kind
from tracekit.trace.trace import IGNORED, SetAside, SetAsides

WHOLE = {"start": True, "end": True}
BOTH_WHOLE = {"a": WHOLE, "b": WHOLE}
INTERLEAVED = "a tick\n b tick\n a tick\n b tick"
CONCATENATED = "a tick\n a tick\n b tick\n b tick"
JUMP_AT_B = "a tick seq=0\n b tick seq=0\n a tick seq=1\n b tick seq=3"
Coverage = Mapping[str, Mapping[str, bool]]


def run(
    events: str = INTERLEAVED,
    coverage: Coverage | None = None,
    complete: bool = True,
    skipped: SetAside | None = None,
    n: int | None = None,
) -> Execution:
    trace = recording(events)
    declared = replace(trace.run, coverage=coverage or {}, n=n)
    return Execution(
        replace(
            trace, run=declared, complete=complete, set_aside=SetAsides.of(filter(None, [skipped]))
        )
    )


def test_coverage_is_declared_present_declared_missing_or_undeclared() -> None:
    gaps = Gaps(
        run(
            coverage={
                "a": WHOLE,
                "b": {"start": False},
                "c": {"start": True, "end": False},
                "d": {},
            }
        )
    )
    assert (gaps.late_starts, gaps.early_ends, gaps.partial) == (("b",), ("c",), {"b", "c"})
    assert (gaps.declared_starts, gaps.declared_ends, gaps.declared_whole) == (
        {"a", "c"},
        {"a"},
        {"a"},
    )


def test_a_process_without_events_is_absent_unless_it_is_declared_idle() -> None:
    assert Gaps(run(coverage={"idle": WHOLE, "lost": {"end": False}})).absent_processes == {"lost"}


@pytest.mark.parametrize(
    ("events", "complete", "cut"),
    [
        (INTERLEAVED, False, False),
        (CONCATENATED, False, True),
        (CONCATENATED, True, False),
        ("a tick\n a tick", False, False),
        ("a tick\n b receive m message=1\n a send m message=1", False, True),
    ],
)
def test_only_an_unmarked_file_of_concatenated_logs_counts_as_cut(
    events: str, complete: bool, cut: bool
) -> None:
    execution = run(events, complete=complete)
    assert (Gaps(execution).cut_file is not None) == cut
    assert (visible_gap(execution, None) is not None) == cut
    assert (gap_or_open_end(execution) is None) == complete


def test_gaps_in_seq_are_found_by_process_and_counted() -> None:
    execution = run(JUMP_AT_B)
    gaps = Gaps(execution)
    a = execution.trace.process[:1]
    assert gaps.rows_after_gap.tolist() == [3]
    assert gaps.missing_row_count == 2
    assert gaps.in_seq(a) is None
    assert (reason := gaps.in_seq()) is not None
    assert reason.code is Why.EVENTS_MISSING


@pytest.mark.parametrize(
    ("entry", "matters", "rows"),
    [
        (SetAside("f:1", "broken"), True, 1),
        (SetAside("f:1", "broken", field="term"), True, None),
        (SetAside("f:1", "broken", field="color"), False, None),
        (SetAside("f:1", IGNORED), False, 0),
    ],
)
def test_skipped_input_matters_if_it_may_be_an_event_or_is_read(
    entry: SetAside, matters: bool, rows: int | None
) -> None:
    gaps = Gaps(run(skipped=entry))
    reason = gaps.skipped(lambda field: field == "term")
    assert (reason and reason.code) == (Why.INPUT_SKIPPED if matters else None)
    assert gaps.missing_row_count == rows


@pytest.mark.parametrize(
    ("execution", "declared", "assumed"),
    [
        (run(coverage=BOTH_WHOLE), [True, True], [True, True]),
        (run(), [False, False], [True, True]),
        (run(coverage={"a": WHOLE, "b": {"start": True}}), [True, False], [True, True]),
        (run(coverage={"a": WHOLE, "b": {"start": False}}), [True, False], [True, False]),
        (run(coverage={"a": WHOLE, "b": {"end": False}}), [True, False], [True, False]),
        (run(coverage=BOTH_WHOLE, complete=False), [False, False], [True, True]),
        (run(CONCATENATED, BOTH_WHOLE, complete=False), [False, False], [False, False]),
        (run(JUMP_AT_B, BOTH_WHOLE), [True, False], [True, True]),
        (run(coverage=BOTH_WHOLE, skipped=SetAside("f:1", "broken")), [False, False], [True, True]),
    ],
)
def test_the_two_policies(execution: Execution, declared: list[bool], assumed: list[bool]) -> None:
    timeline = Timeline(execution)
    ticks = timeline.named("tick")
    assert timeline.records(ticks).tolist() == declared
    policy = timeline.assumed_whole
    assert policy.processes.tolist() == assumed
    assert (policy.records(ticks) & ~policy.may_end_early).tolist() == assumed


def test_a_complete_log_proves_nothing_about_a_kind_of_event_that_it_never_records() -> None:
    execution = run("a tick\n b tock", BOTH_WHOLE)
    timeline = Timeline(execution)
    policy = DeclaredWhole(execution)
    tick = int(timeline.texts("name")[0])
    assert timeline.records(timeline.named("tick")).tolist() == [True, False]
    assert policy.why_missing(Kind.INTERNAL, 0, tick) is None
    assert policy.why_missing(Kind.INTERNAL, 1, tick) is not None
    assert policy.why_missing(Kind.INTERNAL, ANY_PROCESS, tick) is not None


@pytest.mark.parametrize(
    "execution",
    [
        run(coverage={"a": {"end": False}}),
        run(n=3),
        run(JUMP_AT_B),
        run("a send m message=1\n b receive m message=1\n b receive m message=2"),
    ],
)
def test_signs_of_missing_events(execution: Execution) -> None:
    reason = visible_gap(execution, None)
    assert reason is not None
    assert reason.code is Why.EVENTS_MISSING


def test_requests_from_unrecorded_clients_are_not_a_gap() -> None:
    assert (
        visible_gap(run("a receive request message=1\n a send reply message=2", n=1), None) is None
    )


def test_a_receipt_can_precede_a_late_start_but_not_an_early_end() -> None:
    assert earlier_receipts(run(coverage={"a": {"start": False}})) is not None
    assert earlier_receipts(run(coverage={"a": {"end": False}})) is None


def test_a_part_can_be_marked_as_lacking_nothing() -> None:
    cut = run(CONCATENATED, {"a": {"end": False}}, complete=False)
    assert gap_or_open_end(Execution(without_gaps(cut.trace))) is None

"""Sums and messages in flight, crashes, windows and clocks: against all cuts and all
observations.
"""

from collections.abc import Callable
from operator import eq, ge, gt, le, lt, ne
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from tests.oracle import cuts as all_cuts
from tests.oracle import order
from tests.oracle import predicates as oracle
from tests.support.strategies import PROCESSES, examples, executions, recordings, trace_of, with_seq
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.kernels import engine
from tracekit.order.cuts import Cut
from tracekit.order.predicates import Detection, definitely, extremes, possibly
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run

Row = dict[str, Any]
Counts = tuple[int, ...]
OPERATORS = {"==": eq, "!=": ne, "<": lt, "<=": le, ">": gt, ">=": ge}


@pytest.fixture(params=["interpreted", "compiled"])
def mode(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "COMPILE_FROM", 1 << 60 if request.param == "interpreted" else 0)
    if request.param == "interpreted":
        # the flow in as many pieces as there can be
        monkeypatch.setattr("tracekit.order.global_states.totals.STEPS_PER_TURN", 1)


class Small:
    """A small execution with everything that the definitions need."""

    def __init__(self, rows: list[Row], more: list[tuple[int, int]] | None = None) -> None:
        self.rows = rows
        self.edges = order.message_edges(rows)
        self.before = order.happens_before(rows, [*self.edges, *(more or [])])
        self.cuts = all_cuts.all_consistent(rows, PROCESSES, self.before)

    def latest(self, cut: Counts, process: str, field: str) -> int:
        return int(oracle.state(self.rows, PROCESSES, cut)[process].get(field) or 0)

    def flying(self, cut: Counts) -> list[tuple[int, str | None]]:
        return oracle.in_flight(self.rows, self.edges, all_cuts.members(self.rows, PROCESSES, cut))


Meaning = Callable[[Small, Counts], int]


@st.composite
def terms(draw: st.DrawFn) -> tuple[str, Meaning]:
    """One term: its text and, made independently, what it means."""
    kind = draw(st.sampled_from(["sum", "field", "all", "channel", "amount"]))
    a = draw(st.sampled_from(PROCESSES))
    b = draw(st.sampled_from(PROCESSES))
    if kind == "sum":
        return "sum(x.n)", lambda s, cut: sum(s.latest(cut, p, "x.n") for p in PROCESSES)
    if kind == "field":
        return f'1 * x.n["{a}"]', lambda s, cut: s.latest(cut, a, "x.n")
    if kind == "all":
        return "in_flight()", lambda s, cut: len(s.flying(cut))
    if kind == "amount":
        return "in_flight(x.m)", lambda s, cut: sum(
            s.rows[i].get("x.m") or 0 for i, _ in s.flying(cut)
        )
    return (
        f'in_flight("{a}", "{b}")',
        lambda s, cut: sum(s.rows[i]["process"] == a and to == b for i, to in s.flying(cut)),
    )


@st.composite
def totals(draw: st.DrawFn) -> tuple[str, Meaning]:
    """A sum of terms with factors."""
    text, means = draw(terms())
    for _ in range(draw(st.integers(0, 2))):
        more, also = draw(terms())
        sign, factor = draw(st.sampled_from([("+", 1), ("-", -1), ("+ 2 *", 2), ("- 3 *", -3)]))
        text = f"{text} {sign} {more}"
        means = _added(means, also, factor)
    return text, means


def _added(first: Meaning, second: Meaning, factor: int) -> Meaning:
    return lambda s, cut: first(s, cut) + factor * second(s, cut)


def drawn_rows(rows: list[Row], data: st.DataObject) -> list[Row]:
    """Values, addresses, and messages that are sent again."""
    value = st.none() | st.integers(-2, 3)
    out: list[Row] = [{"process": PROCESSES[0], "kind": "internal", "x.n": 0, "x.m": 0}]
    for row in rows:
        row = {**row, "x.n": data.draw(value), "x.m": data.draw(value)}
        if row["kind"] == "send":
            # Without an address a lost message is on no channel that is known: such totals are
            # undecided, tested below.
            row["peer"] = data.draw(st.sampled_from(PROCESSES))
        out.append(row)
        if row["kind"] == "send" and data.draw(st.integers(0, 4)) == 0:
            out.append({**row, "peer": data.draw(st.sampled_from(PROCESSES))})
    return with_seq([{k: v for k, v in row.items() if v is not None} for row in out])


def agree(found: Detection, true: set[Counts], text: str) -> None:
    assert found.answer == bool(true), f"{text}: {found}"
    if true:
        assert found.cut is not None and tuple(found.cut.counts.tolist()) in true, text


@pytest.mark.usefixtures("mode")
class TestAgainstAllCuts:
    @pytest.mark.sweep(quick=1)
    @examples(150)
    @given(executions(max_events=8), totals(), st.data())
    def test_extremes_and_comparisons_agree_with_the_oracle(
        self, rows: list[Row], total: tuple[str, Meaning], data: st.DataObject
    ) -> None:
        small = Small(drawn_rows(rows, data))
        execution = Execution(trace_of(small.rows))
        text, means = total
        values = {cut: means(small, cut) for cut in small.cuts}
        low, high = extremes(execution, f"{text} + 1")
        assert (low.value, high.value) == (min(values.values()) + 1, max(values.values()) + 1), text
        for end in (low, high):
            assert end.cut is not None and values[tuple(end.cut.counts.tolist())] + 1 == end.value
        operator = data.draw(st.sampled_from(sorted(OPERATORS)))
        number = data.draw(st.integers(min(values.values()) - 1, max(values.values()) + 1))
        holds = {cut: bool(OPERATORS[operator](v, number)) for cut, v in values.items()}
        text = f"{text} {operator} {number}"
        agree(possibly(execution, text), {cut for cut in small.cuts if holds[cut]}, text)
        assert definitely(execution, text).answer == oracle.definitely(
            small.cuts, holds.__getitem__
        ), text
        negated = f"not ({text})"
        agree(possibly(execution, negated), {cut for cut in small.cuts if not holds[cut]}, negated)

    @examples(120)
    @given(executions(max_events=7), totals(), st.integers(-2, 3), st.data())
    def test_totals_with_other_conditions_agree_with_the_oracle(
        self, rows: list[Row], total: tuple[str, Meaning], number: int, data: st.DataObject
    ) -> None:
        small = Small(drawn_rows(rows, data))
        execution = Execution(trace_of(small.rows))
        text, means = total
        word = data.draw(st.sampled_from(["and", "or"]))
        text = f'{text} >= {number} {word} x.n["a"] == 1'
        holds = {
            cut: (all if word == "and" else any)(
                [means(small, cut) >= number, small.latest(cut, "a", "x.n") == 1]
            )
            for cut in small.cuts
        }
        agree(possibly(execution, text), {cut for cut in small.cuts if holds[cut]}, text)
        assert definitely(execution, text).answer == oracle.definitely(
            small.cuts, holds.__getitem__
        ), text

    @pytest.mark.sweep(quick=1)
    @examples(120)
    @given(executions(max_events=9), st.data())
    def test_up_follows_crashes_and_restarts(self, rows: list[Row], data: st.DataObject) -> None:
        kinds = st.sampled_from(["internal", "crash", "restart"])
        rows = [
            {**row, "kind": data.draw(kinds)} if row["kind"] == "internal" else row for row in rows
        ]
        small = Small(drawn_rows(rows, data))
        execution = Execution(trace_of(small.rows))
        number = data.draw(st.integers(0, 4))
        up = {
            cut: [oracle.is_up(small.rows, p, n) for p, n in zip(PROCESSES, cut, strict=True)]
            for cut in small.cuts
        }
        recording = {
            p: any(r["process"] == p and r.get("x.n") is not None for r in small.rows)
            for p in PROCESSES
        }
        ones = {
            cut: [small.latest(cut, p, "x.n") == 1 and recording[p] for p in PROCESSES]
            for cut in small.cuts
        }
        both = {
            cut: sum(a and b for a, b in zip(up[cut], ones[cut], strict=True)) for cut in small.cuts
        }
        for text, true in (
            (f"count(up) <= {number}", {cut for cut in small.cuts if sum(up[cut]) <= number}),
            (
                'not up["b"] and up["a"]',
                {cut for cut in small.cuts if up[cut][0] and not up[cut][1]},
            ),
            (
                f"count(x.n == 1 and up) >= {number}",
                {cut for cut in small.cuts if both[cut] >= number},
            ),
        ):
            found = possibly(execution, text)
            agree(found, true, text)
            if found.cut is not None:
                assert [found.states()[p]["up"] for p in PROCESSES] == up[
                    tuple(found.cut.counts.tolist())
                ]

    @pytest.mark.sweep(quick=1)
    @examples(150)
    @given(executions(max_events=9), totals(), st.data())
    def test_windows_agree_with_the_oracle(
        self, rows: list[Row], total: tuple[str, Meaning], data: st.DataObject
    ) -> None:
        small = Small(drawn_rows(rows, data))
        execution = Execution(trace_of(small.rows))
        sizes = all_cuts.sizes(small.rows, PROCESSES)
        low = tuple(data.draw(st.integers(0, size)) for size in sizes)
        high = tuple(
            data.draw(st.integers(least, size)) for least, size in zip(low, sizes, strict=True)
        )
        within = (Cut.of(execution.happens_before, low), Cut.of(execution.happens_before, high))
        cuts = {cut for cut in small.cuts if all_cuts.below(low, cut) and all_cuts.below(cut, high)}
        number = data.draw(st.integers(-1, 3))
        means = total[1]
        for text, true in (
            (f"{total[0]} == {number}", {cut for cut in cuts if means(small, cut) == number}),
            ('x.n["a"] <= 0 and x.n["b"] > 0', {cut for cut in cuts if _ordered(small, cut)}),
            ('x.n["a"] < x.n["b"]', {cut for cut in cuts if _less(small, cut)}),
        ):
            agree(possibly(execution, text, within=within), true, text)
            found = definitely(execution, text, within=within)
            wanted = oracle.definitely(cuts, true.__contains__) if cuts else None
            assert found.answer == wanted, f"{text}: {found}"

    @pytest.mark.slow
    @examples(100)
    @given(executions(max_events=8), totals(), st.integers(0, 6), st.data())
    def test_clock_bounds_agree_with_the_oracle(
        self, rows: list[Row], total: tuple[str, Meaning], skew: int, data: st.DataObject
    ) -> None:
        rows = drawn_rows(rows, data)
        now = {p: data.draw(st.integers(0, 4)) for p in PROCESSES}
        read = (
            data.draw(st.sampled_from(["time_ns", "time_ns", "true_time_ns"]))
            if skew == 0
            else "time_ns"
        )
        largest = 0
        for row in rows:
            # Whoever receives has mostly seen the clock that the message was sent at.
            largest = max(largest, now[row["process"]]) if data.draw(st.booleans()) else largest
            now[row["process"]] = max(
                now[row["process"]] + data.draw(st.integers(0, 3)), largest - skew
            )
            row.update({read: now[row["process"]]} if data.draw(st.integers(0, 5)) else {})
        timed = [(i, row) for i, row in enumerate(rows) if read in row]
        assume(timed)
        clocks = [
            (i, j)
            for i, e in timed
            for j, f in timed
            if e["process"] != f["process"] and e[read] + skew < f[read]
        ]
        plain = Small(rows)
        small = Small(rows, clocks)
        execution = Execution(trace_of(rows))
        contradictory = any((j, i) in plain.before for i, j in clocks)
        number = data.draw(st.integers(-1, 3))
        means = total[1]
        for text, holds in (
            (f"{total[0]} == {number}", lambda cut: means(plain, cut) == number),
            (f"{total[0]} > {number}", lambda cut: means(plain, cut) > number),
            ('x.n["a"] <= 0 and x.n["b"] > 0', lambda cut: _ordered(plain, cut)),
            ('x.n["a"] < x.n["b"]', lambda cut: _less(plain, cut)),
        ):
            found = possibly(execution, text, skew_ns=skew)
            free = {cut for cut in plain.cuts if holds(cut)}
            if contradictory:
                assert found.answer is (None if free else False)
                assert not free or "contradicts the messages" in found.reason
                continue
            agree(found, {cut for cut in small.cuts if holds(cut)}, text)
            if found.answer is False and free:
                assert (
                    "only if the clocks are wrong" in found.reason
                    and found.asynchronous is not None
                )
                assert tuple(found.asynchronous.counts.tolist()) in free
            wanted = oracle.definitely(small.cuts, holds)
            assert definitely(execution, text, skew_ns=skew).answer == wanted, text
        if not contradictory:
            low, high = extremes(execution, total[0], skew_ns=skew)
            values = [means(plain, cut) for cut in small.cuts]
            assert (low.value, high.value) == (min(values), max(values))


def _ordered(small: Small, cut: Counts) -> bool:
    state = oracle.state(small.rows, PROCESSES, cut)
    a = state["a"].get("x.n")
    b = state["b"].get("x.n")
    return a is not None and b is not None and a <= 0 < b


def _less(small: Small, cut: Counts) -> bool:
    state = oracle.state(small.rows, PROCESSES, cut)
    a = state["a"].get("x.n")
    b = state["b"].get("x.n")
    return a is not None and b is not None and bool(a < b)


@pytest.mark.usefixtures("mode")
class TestArbitraryRecordings:
    @pytest.mark.sweep(quick=1)
    @examples(150)
    @given(recordings(max_events=9), totals(), st.integers(-2, 3), st.data())
    def test_a_result_is_correct_or_absent_on_damaged_runs(
        self, rows: list[Row], total: tuple[str, Meaning], number: int, data: st.DataObject
    ) -> None:
        """Cycles, orphans, ids sent twice, messages without ids: the totals of these may have no
        answer.
        """
        first: Row = {"process": PROCESSES[0], "kind": "internal", "x.n": 0, "x.m": 0}
        rows = [row for row in rows if row["kind"] != "fault"]
        small = Small(
            with_seq(
                [first, *({**row, "x.n": data.draw(st.integers(0, 2)), "x.m": 1} for row in rows)]
            )
        )
        trace = trace_of([{k: v for k, v in row.items() if v is not None} for row in small.rows])
        execution = Execution(trace)
        operator = data.draw(st.sampled_from(sorted(OPERATORS)))
        true = {cut for cut in small.cuts if OPERATORS[operator](total[1](small, cut), number)}
        text = f"{total[0]} {operator} {number}"
        found = possibly(execution, text)
        if found.answer:
            assert found.cut is not None
            assert tuple(found.cut.counts.tolist()) in true, text
        elif found.answer is False:
            assert not true, text
        always = definitely(execution, text)
        if always.answer is False:
            assert not oracle.definitely(small.cuts, true.__contains__)
        low, high = extremes(execution, total[0])
        values = [total[1](small, cut) for cut in small.cuts]
        assert low.value in (None, min(values)) and high.value in (None, max(values))
        assert all(end.value is not None or end.reason for end in (low, high))


def messages(*rows: tuple[str, str, int | str | None], **more: Any) -> Execution:
    """Rows of (process, kind, message)."""
    built = [{"process": p, "kind": k, **({} if m is None else {"message": m})} for p, k, m in rows]
    return Execution(trace_of(built, **more))


def test_a_message_sent_or_received_again_counts_once() -> None:
    twice = messages(
        ("a", "send", 1), ("b", "receive", 1), ("b", "receive", 1), ("c", "receive", 1)
    )
    low, high = extremes(twice, "in_flight()")
    assert (low.value, high.value) == (0, 2), "one for each receiver, until it arrives first"
    assert high.cut is not None and len(high.cut.in_flight) == 2
    assert not len(Cut.of(twice.happens_before, [1, 1, 1, 0]).in_flight)
    lost = messages(("a", "send", 1), ("a", "send", 1), ("a", "internal", None))
    assert [end.value for end in extremes(lost, "in_flight()")] == [0, 1]
    assert definitely(lost, "in_flight() == 1").answer, "it stays in flight from its send on"


def test_indistinguishable_messages_give_no_result() -> None:
    both = messages(("a", "send", 1), ("b", "send", 1), ("c", "receive", 1))
    assert "several processes sent" in possibly(both, "in_flight() > 1").reason
    unnamed = messages(("a", "send", 1), ("a", "send", None), ("b", "receive", 1))
    found = possibly(unnamed, "in_flight() > 1")
    assert found.answer is None and "a:1" in found.reason
    assert [end.value for end in extremes(unnamed, "in_flight()")] == [None, None]
    nowhere = messages(("a", "send", 1), ("b", "internal", None))
    assert "do not name their receiver" in possibly(nowhere, 'in_flight("a", "b") > 0').reason
    assert (
        possibly(nowhere, "in_flight() > 0").answer
        and definitely(nowhere, "in_flight() < 0").answer is False
    )
    clocks = [
        {"process": "a", "kind": "send", "vclock": [1]},
        {"process": "b", "kind": "receive", "vclock": [1, 1]},
    ]
    assert "message ids" in possibly(Execution(trace_of(clocks)), "in_flight() > 0").reason


def test_messages_matched_by_position() -> None:
    rows = [
        {"process": "a", "kind": "send", "peer": "b"},
        {"process": "a", "kind": "send", "peer": "b"},
        {"process": "b", "kind": "receive", "peer": "a"},
    ]
    execution = Execution(trace_of(rows, run=Run(channels={"fifo": True, "reliable": True})))
    assert [end.value for end in extremes(execution, 'in_flight("a", "b")')] == [0, 2]


def test_large_totals_are_exact_and_non_numeric_ones_are_refused() -> None:
    rows: list[Row] = [
        {"process": "a", "kind": "send", "message": 1, "x.n": 3 * 10**9 + 1, "x.f": 0.5},
        {"process": "b", "kind": "receive", "message": 1, "x.n": 4 * 10**9 + 2},
    ]
    execution = Execution(trace_of(rows))
    assert possibly(execution, 'x.n["b"] - x.n["a"] > 1000000000').answer
    assert not possibly(execution, 'x.n["b"] - x.n["a"] > 1000000001').answer
    rows = [{"process": p, "kind": "internal", "x.n": 3 * 10**12, "x.g": 2.0} for p in "ab"]
    even = Execution(trace_of(rows))
    assert possibly(even, "sum(x.n) == 6000000000000").answer
    assert possibly(even, "sum(x.g) == 4").answer
    with pytest.raises(TracekitError) as caught:
        possibly(execution, "sum(x.f) > 1")
    assert caught.value.at == "the expression, column 1" and "integer" in caught.value.summary
    with pytest.raises(TracekitError) as caught:
        possibly(even, "4503599627370496 * sum(x.n) > 1")
    assert "too large" in caught.value.summary


def test_a_sum_that_skips_a_value_never_equals_it() -> None:
    rows = [{"process": p, "kind": "internal", "x.n": n} for n in (3, 0, 5) for p in "abc"]
    execution = Execution(trace_of(rows))
    assert possibly(execution, "sum(x.n) == 7").answer is False
    assert possibly(execution, "sum(x.n) == 8").answer is True


def test_events_that_change_nothing_cost_nothing() -> None:
    builder = TraceBuilder(PROCESSES)
    for i in range(8_000):
        builder.add(
            {
                "process": PROCESSES[i % 4],
                "kind": "internal",
                "x.n": 1 if i > 4_000 else 0,
                "x.m": 2,
            }
        )
    execution = Execution(builder.build())
    found = possibly(execution, 'x.n["a"] > x.n["b"] and x.m["c"] > x.n["d"]', limit=500)
    assert found.answer and 0 < found.examined < 500
    assert definitely(execution, 'x.n["a"] == x.n["b"] and x.m["c"] > x.n["d"]', limit=500).answer


def test_a_budget_says_how_far_it_got() -> None:
    rows = [{"process": p, "kind": "internal", "x.n": k} for k in range(20) for p in PROCESSES]
    execution = Execution(trace_of(rows))
    never = 'x.n["a"] > x.n["b"] and x.n["c"] > x.n["d"] and x.n["b"] > 18'
    found = possibly(execution, never, limit=1_000)
    assert (
        found.answer is None and "of the 80 events" in found.reason and "a window" in found.reason
    )
    found = possibly(execution, never, budget_s=0)
    assert found.answer is None and "time ran out" in found.reason
    low = Cut.of(execution.happens_before, [18] * 4)
    assert (
        possibly(
            execution, never, within=(low, Cut.whole(execution.happens_before)), limit=1_000
        ).answer
        is False
    )


BUSY = (
    ("a", "send", 1),
    ("b", "receive", 1),
    ("b", "send", 2),
    ("a", "receive", 2),
    ("a", "send", 3),
)


def test_the_budget_is_checked_before_each_piece_of_a_minimum_cut(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    total = 'in_flight() - 2 * in_flight("b", "a")'
    asked: list[int] = []

    def clock() -> float:
        asked.append(1)
        return 0.0

    monkeypatch.setattr("tracekit.order.global_states.totals.time.monotonic", clock)
    assert None not in [end.value for end in extremes(messages(*BUSY), total, budget_s=1)]
    assert asked.count(1) > 2
    monkeypatch.undo()
    for found in extremes(messages(*BUSY), total, budget_s=-1):
        assert found.value is not None or "time ran out" in found.reason
    assert "time ran out" in possibly(messages(*BUSY), f"{total} > 5", budget_s=-1).reason


def test_the_budget_is_checked_between_conjunctions() -> None:
    rows: list[Row] = [
        {"process": "a", "kind": "internal", "x.n": 1},
        {"process": "a", "kind": "send", "message": 1, "x.n": 2},
        {"process": "b", "kind": "receive", "message": 1, "x.n": 1},
        {"process": "b", "kind": "send", "message": 2, "x.n": 2},
        {"process": "a", "kind": "receive", "message": 2, "x.n": 3},
    ]
    execution = Execution(trace_of(rows))
    neither = 'x.n["a"] == 1 and x.n["b"] == 1 or x.n["a"] == 3 and x.n["b"] == 1'
    for ask in (possibly, definitely):
        found = ask(execution, neither, budget_s=-1)
        assert found.answer is None and "1 of 2 conjunctions" in found.reason
        assert ask(execution, neither).answer is False


def test_an_invalid_or_empty_window_is_reported() -> None:
    execution = messages(("a", "send", 1), ("b", "receive", 1))
    hb = execution.happens_before
    with pytest.raises(ValueError, match="first contained in the second"):
        possibly(execution, "in_flight() > 0", within=(Cut.whole(hb), Cut.of(hb, {})))
    torn = (Cut.of(hb, {"b": 1}), Cut.of(hb, {"b": 1}))
    assert (
        possibly(execution, "in_flight() > 0", within=torn).reason
        == "no consistent cut lies in the window"
    )
    assert definitely(execution, "in_flight() > 0", within=torn).answer is None
    assert (
        extremes(execution, "in_flight()", within=torn)[0].reason
        == "no consistent cut lies in the window"
    )


def at_times(*rows: tuple[str, int, int]) -> Execution:
    """Rows of (process, x.n, time in ms)."""
    return Execution(
        trace_of(
            [
                {"process": p, "kind": "internal", "x.n": n, "time_ns": t * 1_000_000}
                for p, n, t in rows
            ]
        )
    )


ONE_EACH = 'x.n["a"] == 1 and x.n["b"] == 1'


def test_clocks_exclude_what_messages_allow() -> None:
    execution = at_times(("a", 1, 0), ("a", 0, 10), ("b", 1, 16), ("b", 0, 30))
    found = possibly(execution, ONE_EACH, skew_ns=5_000_000)
    assert found.answer is False and found.cut is None and found.asynchronous is not None
    assert (
        found.reason
        == "possible only if the clocks are wrong, since clocks within 5 ms (time_ns) rule it out"
    )
    assert possibly(execution, ONE_EACH, skew_ns=6_000_000).answer, (
        "up to the skew the order is open"
    )
    assert possibly(execution, ONE_EACH).answer
    assert definitely(execution, 'x.n["a"] == 0 and x.n["b"] == 1', skew_ns=5_000_000).answer
    assert not definitely(execution, 'x.n["a"] == 0 and x.n["b"] == 1').answer


def test_unusable_clocks_give_a_reason() -> None:
    back = at_times(("a", 1, 5), ("a", 0, 4), ("b", 1, 16))
    found = possibly(back, ONE_EACH, skew_ns=10**9)
    assert found.answer is None and found.reason == "time_ns goes backward at a:1 (once at a)"
    untimed = Execution(trace_of([{"process": p, "kind": "internal", "x.n": 1} for p in "ab"]))
    assert "no clock readings" in possibly(untimed, ONE_EACH, skew_ns=0).reason
    assert (
        extremes(untimed, "sum(x.n)", skew_ns=0)[0].reason
        == "the trace has no clock readings (time_ns)"
    )
    rows: list[Row] = [
        {"process": "a", "kind": "send", "message": 1, "x.n": 1, "time_ns": 20_000_000},
        {"process": "b", "kind": "receive", "message": 1, "x.n": 1, "time_ns": 10_000_000},
    ]
    found = possibly(Execution(trace_of(rows)), ONE_EACH, skew_ns=5_000_000)
    assert found.answer is None
    assert found.reason == (
        "time_ns contradicts the messages by more than 5 ms: a:0 happened before b:0, "
        "but is stamped 10 ms later"
    )
    assert possibly(Execution(trace_of(rows)), ONE_EACH, skew_ns=10_000_000).answer


def test_exceeding_the_size_limit_gives_a_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tracekit.order.global_states.scope.MAX_COMPONENTS", 8)
    execution = at_times(("a", 1, 0), ("a", 0, 10), ("b", 1, 16), ("b", 0, 30))
    found = possibly(execution, 'x.n["a"] > x.n["b"]')
    assert found.answer is None and "a window" in found.reason
    monkeypatch.setattr("tracekit.order.global_states.totals.MAX_NODES", 0)
    found = possibly(messages(*BUSY), 'in_flight() - 2 * in_flight("b", "a") > 5')
    assert found.answer is None and "groups of events" in found.reason

"""The splitters of clients' histories: by key, and registers in windows."""

import random
from collections import Counter
from dataclasses import replace

import pytest

from tests.analysis.parts.compare import compare, in_parts, outcomes, random_rows, whole
from tests.analysis.parts.histories import calls, history, trace_of
from tracekit.analysis.parts import schedule
from tracekit.analysis.parts.splitter import Partitioner, Splitter, Windower
from tracekit.analysis.parts.splitters import splitters_of
from tracekit.analysis.parts.windows import Windows
from tracekit.base.statements import Why, has_code
from tracekit.results import Verdict
from tracekit.trace.trace import SetAside, SetAsides

LINEARIZABLE = "consistency.linearizable"


def use_only(monkeypatch, kind):
    monkeypatch.setattr(
        schedule,
        "splitters_of",
        lambda name: [one for one in splitters_of(name) if type(one) in (kind, Splitter)],
    )


def operations(*texts):
    """One call after another, such as ``c1 write x 7`` or ``c2 read x 7``."""
    lines = []
    for client, f, *rest in map(str.split, texts):
        lines += [
            " ".join([client, "invoke", f, *(rest[:1] if f == "read" else rest)]),
            " ".join([client, "ok", f, *rest]),
        ]
    return ";".join(lines) + ";"


def busy(key, first, count):
    return operations(
        *(
            f"c9 {f} {key} {value}"
            for value in range(first, first + count)
            for f in ("write", "read")
        )
    )


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Partitioner, Windower])
def test_random_histories_get_the_whole_verdict(kind, monkeypatch, search):
    use_only(monkeypatch, kind)
    total = Counter()
    verdicts = Counter()
    for seed in search.trials(60):
        trace = history(seed, 70, initial=None, **({"keys": 6} if kind is Partitioner else {}))
        horizon = random.Random(seed).choice([0, 10, 40])
        pairs = compare(
            trace, random_rows(trace, seed, (2, 8)), horizon, check=(LINEARIZABLE,), budget=1
        )
        assert pairs[0].cuts == ["by key" if kind is Partitioner else "by time"]
        total += outcomes(pairs)
        verdicts[pairs[0].merged.verdict] += 1
    if search.is_full:
        assert total["equal"] >= 0.97 * total.total()
        assert verdicts[Verdict.VIOLATED] >= 5 and verdicts[Verdict.HOLDS] >= 30


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_by_key_the_violations_and_counts_are_the_same(seed):
    trace = history(
        seed,
        600,
        keys=20,
        wrong=20,
        stale=True,
        terse=False,
        initial=None,
        unknown=0,
        silent=0,
        values=None,
    )
    one, other = (
        result[LINEARIZABLE]
        for result in (
            whole(trace, check=(LINEARIZABLE,)),
            in_parts(trace, 500, check=(LINEARIZABLE,)),
        )
    )
    assert other.violations and (other.examined, other.violations_total) == (
        one.examined,
        one.violations_total,
    )
    assert {(v.summary, v.events) for v in other.violations} == {
        (v.summary, v.events) for v in one.violations
    }


@pytest.mark.slow
def test_keys_that_begin_with_different_values_do_not_hold():
    """Each key alone would be taken to begin with what was first read."""
    texts = [
        operations(f"c1 read {key} {value}", f"c1 write {key} 1")
        for key, value in zip("xyz", "789", strict=True)
    ]
    trace = calls("".join(texts))
    merged = in_parts(trace, 4)
    assert whole(trace).verdict is merged.verdict is Verdict.UNKNOWN and merged.cuts[0].parts == 3
    assert in_parts(trace, 4, model="kv:initial=any").verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_first_value_that_another_part_writes_does_not_hold():
    trace = calls(operations("c1 write x 7", "c1 write x 8", "c2 read y 7", "c2 write y 1"))
    assert whole(trace).verdict is in_parts(trace, 4).verdict is Verdict.UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("rows", [3, 4, 5, 8])
def test_a_response_that_names_another_key_does_not_hold(rows):
    trace = calls(busy("x", 1, 2) + "c1 invoke write x 5; c1 ok write y 5;" + busy("y", 10, 2))
    assert whole(trace).verdict is in_parts(trace, rows).verdict is Verdict.UNKNOWN


@pytest.mark.slow
def test_a_skipped_row_is_not_taken_for_the_half_of_a_call_in_each_part():
    """One skipped row cannot account for two calls that lack their responses, although each part
    has only one.
    """
    halves = "".join(f"c1 invoke read {key};" + operations(f"c1 write {key} 1") for key in "xy")
    trace = calls(
        operations("c1 write x 1")
        + halves
        + operations("c2 write x 2", "c2 read x 1", "c2 write y 1")
    )
    trace = replace(
        trace, set_aside=SetAsides.of([SetAside("log:3", "the pattern does not match")])
    )
    assert whole(trace).verdict is in_parts(trace, 8).verdict is Verdict.UNKNOWN


def test_the_model_is_inferred_once():
    """Alone, the part with the appends to y would be a list, or have no model."""
    trace = calls(
        operations('c1 append y "a"', 'c1 append y "b"', 'c2 write x "a"', 'c2 read x "b"')
    )
    merged = in_parts(trace, 4)
    assert (
        merged.verdict is whole(trace).verdict is Verdict.VIOLATED
        and "model: kv (inferred)" in merged.rests_on
    )


def test_a_model_with_one_object_is_not_partitioned_by_key():
    trace = calls(operations("c1 generate x 1", "c1 generate y 1"))
    assert in_parts(trace, 2, model="unique-ids").verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_weaker_models_follow_only_if_the_clients_take_turns():
    trace = history(3, keys=8, wrong=0, initial=None, skew=0, silent=0, cas=0, values=None)
    assert in_parts(trace, 50)["consistency.causal"].implied_by == LINEARIZABLE
    rows = [{"process": "c1", "kind": kind, "f": f, "key": key, "value": 1, "time_ns": time} for kind, f, key, time in [
        ("invoke", "write", "x", 1), ("ok", "write", "x", 2), ("invoke", "write", "y", 2), ("ok", "write", "y", 3),
        ("invoke", "read", "y", 4), ("ok", "read", "y", 5),
    ]]  # fmt: skip
    assert in_parts(trace_of(rows), 2)["consistency.causal"].implied_by != LINEARIZABLE


def test_messages_that_refute_one_clock_count_in_every_part():
    """By the clocks the read is stale, but c2's clock is ahead, as its message to c1 shows."""
    fields = ("process", "kind", "f", "key", "value", "time_ns", "message")
    rows = [dict(zip(fields, row, strict=True)) for row in [
        ("c2", "invoke", "read", "x", None, 100, None), ("c2", "ok", "read", "x", None, 110, None),
        ("c2", "send", None, None, None, 120, 1), ("c1", "receive", None, None, None, 5, 1),
        ("c1", "invoke", "write", "x", 1, 10, None), ("c1", "ok", "write", "x", 1, 20, None),
    ]]  # fmt: skip
    trace = trace_of(rows)
    assert whole(trace, check=(LINEARIZABLE,)).verdict is not Verdict.VIOLATED
    assert outcomes(compare(trace, 2, check=(LINEARIZABLE,))).total() == 1


class TestWindows:
    @pytest.fixture(autouse=True)
    def in_time(self, monkeypatch):
        use_only(monkeypatch, Windower)

    def verdicts(self, trace, horizon=2):
        return {
            in_parts(trace, rows, horizon, check=(LINEARIZABLE,)).verdict for rows in (5, 8, 13)
        }

    @pytest.mark.slow
    def test_a_read_of_a_forgotten_value_is_violated(self):
        assert self.verdicts(calls(busy("x", 1, 20) + operations("c1 read x 3"))) == {
            Verdict.VIOLATED
        }

    @pytest.mark.slow
    def test_an_unanswered_write_may_take_effect_much_later(self):
        start = "c1 invoke write x 99; c1 info write x 99;"
        assert self.verdicts(calls(start + busy("x", 1, 20) + operations("c2 read x 99"))) == {
            Verdict.HOLDS
        }

    @pytest.mark.slow
    @pytest.mark.parametrize("earlier", ["", operations("c3 write x 99", "c3 write x 98")])
    def test_but_only_once(self, earlier):
        start = earlier + "c1 invoke write x 99; c1 info write x 99;"
        read = operations("c2 read x 99")
        trace = calls(start + read + busy("x", 1, 20) + read)
        assert whole(trace).verdict is Verdict.VIOLATED and Verdict.HOLDS not in self.verdicts(
            trace
        )

    @pytest.mark.slow
    def test_a_write_that_fails_long_after_it_was_read_does_not_hold(self):
        trace = calls(
            "c1 invoke write x 99;"
            + operations("c2 read x 99")
            + busy("x", 1, 20)
            + "c1 fail write x 99"
        )
        assert whole(trace).verdict is Verdict.VIOLATED and Verdict.HOLDS not in self.verdicts(
            trace
        )

    @pytest.mark.slow
    def test_a_slow_read_of_an_old_value_is_no_violation(self):
        trace = calls(busy("x", 1, 2) + "c1 invoke read x;" + busy("x", 3, 20) + "c1 ok read x 2")
        assert whole(trace).verdict is Verdict.HOLDS and Verdict.VIOLATED not in self.verdicts(
            trace
        )

    def test_with_skew_a_read_may_be_listed_before_its_write(self):
        text = busy("x", 1, 5) + operations("c1 read x 77", "c2 write x 77") + busy("x", 10, 5)
        trace = calls(text, {"bounds": {"skew_ns": 3}})
        assert {in_parts(trace, rows, 0, check=(LINEARIZABLE,)).verdict for rows in (11, 22)} == {
            Verdict.HOLDS
        }

    @pytest.mark.slow
    @pytest.mark.parametrize("how", [{"values": None, "cas": 0}, {"values": 4, "cas": 0.3}])
    def test_little_is_kept_of_a_long_history(self, how, monkeypatch):
        trace = history(
            1, 3000, keys=2, clients=3, wrong=0, initial=None, unknown=0, silent=0, skew=0, **how
        )
        kept = []
        feed = Windows.feed
        monkeypatch.setattr(
            Windows, "feed", lambda self, *more: (feed(self, *more), kept.append(len(self.kept)))[0]
        )
        result = in_parts(trace, 500, 20, check=(LINEARIZABLE,))[LINEARIZABLE]
        assert (
            result and result.examined["operations"] == 3000 and len(kept) > 10 and max(kept) < 150
        )

    def test_past_the_cap_the_check_is_unknown(self):
        """No write ever replaces the value, so nothing can be forgotten."""
        trace = calls(operations(*(f"c1 cas x [{k or 'null'},{k + 1}]" for k in range(100))))
        result = in_parts(trace, 20, 0, memory=1000, check=(LINEARIZABLE,))[LINEARIZABLE]
        assert result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.MEMORY)

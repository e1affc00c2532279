"""snapshot.consistent on generated runs: against the definition, on mutants without markers, and on
damaged logs.
"""

from dataclasses import replace
from itertools import permutations
from pathlib import Path
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.analysis.follow import compare as following
from tests.analysis.parts.compare import compare, outcomes, random_rows
from tests.checks.snapshot.executions import Bank, Row, trace
from tests.oracle import global_states as oracle
from tests.support.deletions import correct_run, parts, selections, without
from tests.support.strategies import examples
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution, Options
from tracekit.protocols import Simulation, protocols
from tracekit.registry import checks
from tracekit.results import CheckResult, Verdict
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace

NAME = "snapshot.consistent"
IDS = (1, 2, 3)
PARTS = ("snapshot.record", "snapshot.channel_state")
SEEDS = st.integers(0, 2**32)


class AnyAlgorithm(Bank):
    """Processes record at random moments, but before a message from beyond the cut.

    Messages overtake each other.
    """

    def __init__(self, seed: int, rate: float) -> None:
        super().__init__(Random(seed), rate, True)
        self.recorded = dict.fromkeys(self.names, 0)
        self.sent_after: dict[int, int] = {}
        self.in_flight = {(id, *ends): 0 for id in IDS for ends in permutations(self.names, 2)}
        for _ in range(self.random.randint(4, 25)):
            self.random.choice((self.pay, self.pay, self.arrive, self.arrive, self.advance))()
        for p, q in permutations(self.names, 2):
            self.pay((p, q))
        while any(self.ways.values()):
            self.arrive()
        for p in self.names:
            self.record_up_to(p, max(IDS))
        for (id, p, q), amount in self.in_flight.items():
            fields = {
                "snapshot.id": id,
                "snapshot.channel_from": p,
                "snapshot.value": 0 if self.wrong() else amount,
            }
            self.row(q, "internal", "snapshot.channel_state", **fields)

    def pay(self, ends: tuple[str, str] | None = None) -> None:
        p, q = ends or self.random.sample(self.names, 2)
        self.balance[p] -= 1
        self.send(p, q, "bank.transfer", **{"snapshot.value": 1})
        self.sent_after[self.messages] = self.recorded[p]

    def advance(self) -> None:
        p = self.random.choice(self.names)
        self.record_up_to(p, min(self.recorded[p] + 1, max(IDS)))

    def record_up_to(self, p: str, last: int) -> None:
        while self.recorded[p] < last:
            self.recorded[p] += 1
            self.record(p, self.recorded[p])

    def arrive(self) -> None:
        ways = [ends for ends, way in self.ways.items() if way]
        if not ways:
            return
        p, q = self.random.choice(ways)
        message = self.ways[p, q].pop(self.random.randrange(len(self.ways[p, q])))["message"]
        if not self.wrong():
            self.record_up_to(q, self.sent_after[message])
        self.row(q, "receive", "bank.transfer", peer=p, message=message, **{"snapshot.value": 1})
        self.balance[q] += 1
        for id in range(self.sent_after[message] + 1, self.recorded[q] + 1):
            self.in_flight[id, p, q] += 1


def stamped(bank: Bank) -> list[Row]:
    """The rows with vector clocks in which only sends and receives tick."""
    now = {name: [0] * len(bank.names) for name in bank.names}
    carried = {}
    rows = []
    for row in bank.rows:
        process = row["process"]
        clock = now[row["process"]]
        if row["kind"] != "internal":
            clock = list(map(max, clock, carried.get(row["message"], clock), strict=True))
            clock[bank.names.index(process)] += 1
            carried[row["message"]] = now[process] = clock
        rows.append({**row, "vclock": clock})
    return rows


def log(rows: list[Row], names: tuple[str, ...], *left_out: str) -> Trace:
    """A recording of some rows without some fields. Nothing shows that other rows are missing."""
    return trace(
        [{k: v for k, v in row.items() if k not in ("seq", *left_out)} for row in rows],
        names,
        False,
    )


def judge(recording: Trace) -> CheckResult:
    return checks()[NAME].run(Execution(recording), Options())


def blamed(result: CheckResult) -> set[int]:
    return {violation.facts["snapshot"] for violation in result.violations}


def results_of(rows: list[Row]) -> list[Row]:
    return [row for row in rows if row["kind"] == "internal"]


@pytest.mark.slow
@examples(100)
@given(SEEDS, st.sampled_from([0.0, 0.1, 0.5]))
def test_every_kind_of_evidence_shows_the_cuts_of_the_definition(seed: int, rate: float) -> None:
    bank = AnyAlgorithm(seed, rate)
    inconsistent = oracle.inconsistent(bank.rows)
    rows = stamped(bank)
    states = [row for row in rows if row["name"] == "snapshot.record"]
    for recording in (
        log(bank.rows, bank.names, "snapshot.value"),
        log(rows, bank.names, "snapshot.value", "message"),
    ):
        result = judge(recording)
        assert blamed(result) == inconsistent
        assert result.verdict is (Verdict.VIOLATED if inconsistent else Verdict.HOLDS), (
            result.reasons
        )
    of_states = judge(log(states, bank.names, "snapshot.value"))
    assert bool(of_states) == (not inconsistent)
    assert blamed(of_states) == inconsistent or "may count markers" in of_states.reasons[0]


@pytest.mark.slow
@examples(100)
@given(SEEDS, st.sampled_from([0.0, 0.1, 0.5]))
def test_results_alone_show_the_sums_of_the_definition(seed: int, rate: float) -> None:
    bank = AnyAlgorithm(seed, rate)
    sums = oracle.sums(bank.rows)
    rows = results_of(bank.rows)
    wrong = {id for id, held in sums.items() if held != 10 * len(bank.names)}
    result = judge(log(rows, bank.names))
    assert blamed(result) == wrong
    assert result.verdict is (Verdict.VIOLATED if wrong else Verdict.HOLDS)
    undeclared = judge(log(rows, bank.names, "snapshot.total", "snapshot.outgoing"))
    assert undeclared.verdict is (
        Verdict.VIOLATED if len(set(sums.values())) > 1 else Verdict.HOLDS
    )


@examples(100)
@given(SEEDS, st.booleans(), st.booleans(), st.sampled_from([0.05, 0.2, 0.5]))
def test_lost_lines_raise_no_alarm(
    seed: int, has_total: bool, has_messages: bool, loss: float
) -> None:
    bank = AnyAlgorithm(seed, 0)
    draw = Random(seed)
    rows = bank.rows if has_messages else results_of(bank.rows)
    kept = [row for row in rows if row["name"] == "snapshot.init" or draw.random() > loss]
    left_out = () if has_total else ("snapshot.total", "snapshot.outgoing")
    assert not judge(log(kept, bank.names, *left_out)).violations


@pytest.mark.slow
@examples(20)
@given(SEEDS, st.sampled_from([-1, 1]), st.booleans())
def test_a_wrong_amount_does_not_pass_because_a_line_is_lost(
    seed: int, error: int, has_total: bool
) -> None:
    bank = AnyAlgorithm(seed, 0)
    rows = results_of(bank.rows)
    wrong = Random(seed).choice([row for row in rows if row["name"] in PARTS])
    wrong["snapshot.value"] += error
    left_out = () if has_total else ("snapshot.total",)
    assert judge(log(rows, bank.names, *left_out)).verdict is Verdict.VIOLATED
    for lost in (row for row in rows if row.get("snapshot.id") == wrong["snapshot.id"]):
        assert not judge(log([row for row in rows if row is not lost], bank.names, *left_out)), lost


def without_algorithm(run: Trace, *columns: str) -> Trace:
    """A reference run without its markers, counts, colors and claims."""
    control = [
        part for part in parts(run, False) if part[1] in ("snapshot.marker", "snapshot.count")
    ]
    run = without(run, control, False)
    kept = {
        name: column
        for name, column in run.columns.items()
        if name not in ("snapshot.color", *columns)
    }
    return replace(run, columns=kept, run=replace(run.run, claims=None))


def simulated(protocol: str, mutant: str | None, seed: int) -> Trace:
    known = protocols()[protocol]
    return known.simulate(
        Simulation(3, seed, known.networks[0], mutant=mutant, operations=60), None
    )


MUTANTS = [
    (name, mutant.name)
    for name in ("chandy-lamport", "lai-yang")
    for mutant in protocols()[name].mutants
]


@pytest.mark.slow
@pytest.mark.parametrize(("protocol", "mutant"), MUTANTS)
def test_mutants_are_caught_without_their_markers_and_colors(protocol: str, mutant: str) -> None:
    verdicts = {
        judge(without_algorithm(simulated(protocol, mutant, seed))).verdict for seed in range(4)
    }
    # Its snapshots never finish, and what they did record is right.
    if mutant == "marker-not-forwarded":
        assert verdicts - {Verdict.HOLDS} == {Verdict.UNKNOWN}
    else:
        assert Verdict.VIOLATED in verdicts


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("protocol", ["chandy-lamport", "lai-yang"])
@pytest.mark.parametrize("seed", range(3))
def test_correct_runs_hold_with_and_without_their_markers_and_colors(
    protocol: str, seed: int
) -> None:
    run = simulated(protocol, None, seed)
    assert judge(run).verdict is Verdict.HOLDS
    results = {
        check.check: check
        for check in analyze(without_algorithm(run, "vclock", "lamport")).required
    }
    assert results[NAME].verdict is Verdict.HOLDS
    assert results[NAME].examined["cuts"] == results[NAME].examined["totals"] > 0


@pytest.mark.slow
@examples(25)
@given(st.sampled_from(["chandy-lamport", "lai-yang"]), st.integers(0, 15), SEEDS, st.booleans())
def test_kinds_of_events_left_out_raise_no_alarm(
    protocol: str, seed: int, drawn: int, has_ids: bool
) -> None:
    run = without_algorithm(correct_run(protocol, seed, 3), *(() if has_ids else ("message",)))
    for left_out in selections(run, Random(drawn), 4):
        rest = without(run, left_out, False)
        # Bare states need not show that their clocks count markers.
        if rest.names > {"snapshot.record"}:
            assert not judge(rest).violations, left_out


@pytest.mark.slow
def test_a_split_run_gets_the_same_verdict() -> None:
    pairs = []
    for seed in range(8):
        bank = AnyAlgorithm(seed, seed % 2 * 0.3)
        states = [row for row in stamped(bank) if row["name"] == "snapshot.record"]
        for rows in (bank.rows, results_of(bank.rows), states):
            recording = log(rows, bank.names)
            pairs += compare(recording, random_rows(recording, seed), 0, check=(NAME,))
    assert outcomes(pairs) == {"equal": 24}
    assert {pair.whole.verdict for pair in pairs} >= {Verdict.HOLDS, Verdict.VIOLATED}


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("is_split", [False, True])
def test_a_followed_run_gets_the_same_verdict_and_no_early_alarm(
    is_split: bool, tmp_path: Path
) -> None:
    for seed in range(6):
        bank = AnyAlgorithm(seed, 0.3 if seed > 3 else 0)
        results = sorted(
            (row for row in bank.rows if row["name"] in PARTS), key=lambda row: row["snapshot.id"]
        )
        with_total = [{**row, "snapshot.total": 10 * len(bank.names)} for row in results]
        for rows in (bank.rows, results, with_total):
            write_parquet(log(rows, bank.names), tmp_path / f"{seed}.parquet")
            counts, wrong = following.compare(
                tmp_path / f"{seed}.parquet", seed, 10, is_split, rounds=8
            )
            assert not wrong
            assert not counts["unknown"], counts


def without_channel_states(mutant: str | None, seed: int) -> Trace:
    run = simulated("chandy-lamport", mutant, seed)
    return without(
        run, [part for part in parts(run, False) if part[1] == "snapshot.channel_state"], False
    )


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    "mutant", [None, *(mutant for protocol, mutant in MUTANTS if protocol == "chandy-lamport")]
)
def test_markers_without_channel_states_get_one_verdict_whole_split_or_followed(
    mutant: str | None, tmp_path: Path
) -> None:
    verdicts = set()
    for seed in range(3):
        run = without_channel_states(mutant, seed)
        pairs = compare(run, random_rows(run, seed), 0, check=("snapshot.chandy-lamport",))
        assert set(outcomes(pairs)) <= {"equal", "unknown"}
        verdicts |= {pair.whole.verdict for pair in pairs}
    write_parquet(run, tmp_path / "run.parquet")
    assert not following.compare(tmp_path / "run.parquet", 0, 100, True, rounds=8)[1]
    # That mutant errs only in the states of channels, so nothing tells it from a correct run.
    is_visible = mutant not in (None, "lost-channel-state")
    assert verdicts == {Verdict.VIOLATED if is_visible else Verdict.UNKNOWN}

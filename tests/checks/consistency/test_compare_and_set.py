"""The session models on histories with compare-and-sets that succeed, fail or time out."""

import random
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, product
from typing import NamedTuple

import pytest

from tests.checks.consistency.causal.judging import CC, CCV, CM
from tests.checks.consistency.histories import by_definition
from tests.checks.consistency.programs import EMPTY
from tests.oracle import causal, sessions
from tests.oracle.causal import Op, Program
from tracekit.analysis.whole import analyze
from tracekit.results import CheckResult, Verdict
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

SEQUENTIAL = "consistency.sequential"
DEFINITIONS: dict[str, Callable[[Program], bool]] = {
    CC: causal.is_cc,
    CCV: causal.is_ccv,
    CM: causal.is_cm,
    "consistency.pram": causal.is_pram,
    "session.monotonic-reads": lambda one: sessions.satisfiable(one, frozenset({sessions.MR})),
}


class Call(NamedTuple):
    f: str
    value: int | None
    expected: int | None = None
    outcome: str = "ok"
    key: str = "x"


Calls = Sequence[Sequence[Call]]


def record(calls: Calls, run: Run = EMPTY) -> Trace:
    """Lists the clients one after another, so that few histories are linearizable."""
    builder = TraceBuilder(run=run)
    for client, own in enumerate(calls):
        for call in own:
            value = f"[{call.expected or 'null'},{call.value}]" if call.f == "cas" else call.value
            common = {"process": f"c{client}", "f": call.f, "key": call.key}
            text = None if value is None else str(value)
            builder.add(common | {"kind": "invoke", "value": None if call.f == "read" else text})
            builder.add(common | {"kind": call.outcome, "value": text})
    return builder.build()


def judge(calls: Calls, name: str, run: Run = EMPTY) -> CheckResult:
    return next(one for one in analyze(record(calls, run), check=name).checks if one.check == name)


def draw(rng: random.Random, most: int) -> Calls:
    calls: list[list[Call]] = [[] for _ in range(3)]
    is_unique = rng.random() < 0.5
    shapes = [
        (
            rng.choice(("read", "write", "cas", "cas")),
            rng.choice("xxxy"),
            number if is_unique else rng.randint(1, 3),
        )
        for number in range(1, most)
    ]
    shapes[0] = (rng.choice(("write", "cas")), "x", 1)
    for f, key, value in [*shapes, ("read", "x", 0)]:
        written = [new for other, where, new in shapes if other != "read" and where == key]
        seen = rng.choice([None, *written, *written])
        if f == "read":
            call = Call(f, seen, key=key)
        else:
            outcome = rng.choice(("ok", "ok", "ok", "info", "info", "info", "fail"))
            call = Call(f, value, None if seen == value else seen, outcome, key)
        rng.choice(calls).append(call)
    return calls


def is_sequential(calls: Calls, memory: dict[str, int | None], late: tuple[Call, ...] = ()) -> bool:
    """Tries every order. A call that timed out may take effect at any later time, or never."""

    def take(call: Call, rest: Calls, still_late: tuple[Call, ...]) -> bool:
        if call.f == "read":
            return memory.get(call.key) == call.value and is_sequential(rest, memory, still_late)
        if call.f == "cas" and memory.get(call.key) != call.expected:
            return False
        return is_sequential(rest, memory | {call.key: call.value}, still_late)

    for client, own in enumerate(calls):
        rest = [*calls[:client], own[1:], *calls[client + 1 :]]
        if own and own[0].outcome != "ok":
            return is_sequential(
                rest, memory, (*late, own[0]) if own[0].outcome == "info" else late
            )
        if own and take(own[0], rest, late):
            return True
    if any(take(call, calls, late[:at] + late[at + 1 :]) for at, call in enumerate(late)):
        return True
    return not any(calls)


def programs_of(calls: Calls) -> Iterator[Program]:
    """Yields each choice of the timed-out compare-and-sets that happened, as reads and writes."""

    def choices(call: Call) -> list[list[Op]]:
        op = Op(call.f[0], call.key, call.value, call.outcome == "info")
        if call.outcome == "fail":
            return [[]]
        if call.f != "cas":
            return [[op]]
        halves = [Op("r", call.key, call.expected), Op("w", call.key, call.value, op.open)]
        return [[], halves] if op.open else [halves]

    by_client = [[list(chain(*one)) for one in product(*map(choices, own))] for own in calls]
    yield from product(*by_client)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(40))
def test_sequential_consistency_agrees_with_trying_every_order(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(30):
        calls = draw(rng, rng.randint(3, 9))
        wanted = Verdict.HOLDS if is_sequential(calls, {}) else Verdict.VIOLATED
        assert by_definition(judge(calls, SEQUENTIAL)) is wanted, calls


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", DEFINITIONS)
@pytest.mark.parametrize("seed", range(20))
def test_weaker_models_never_contradict_their_definitions(name: str, seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(20):
        calls = draw(rng, 4)
        verdict = judge(calls, name).verdict
        if any(map(DEFINITIONS[name], programs_of(calls))):
            assert verdict is not Verdict.VIOLATED, calls
        elif not is_sequential(calls, {}):  # A cas may also read after its client has moved on.
            assert verdict is not Verdict.HOLDS, calls


@pytest.mark.slow
def test_a_timed_out_cas_does_not_hide_other_reads() -> None:
    calls = [
        [Call("write", 1), Call("cas", 2, 1, "info")],
        [Call("read", 2), Call("write", 3), Call("read", None)],
    ]
    assert judge(calls, CC).violations[0].anomaly == "WriteCOInitRead"


@pytest.mark.slow
def test_a_timed_out_cas_that_was_read_needs_its_expected_value() -> None:
    def calls(expected: int) -> Calls:
        cas = Call("cas", 3, expected, "info")
        return [[Call("write", 1), Call("write", 2), cas], [Call("read", 1), Call("read", 3)]]

    for name in (CC, SEQUENTIAL):
        result = judge(calls(2), name)
        assert result.verdict is Verdict.HOLDS and result.implied_by is None
    assert judge(calls(1), SEQUENTIAL).verdict is Verdict.VIOLATED
    assert "a cas that got no response" in judge(calls(1), CC).reasons[0]


@pytest.mark.slow
@pytest.mark.parametrize("name", [CC, SEQUENTIAL])
def test_a_wrongly_refused_cas_does_not_pass(name: str) -> None:
    def calls(expected: int) -> Calls:
        refused = Call("cas", 3, expected, "fail")
        return [[Call("write", 1), Call("write", 2), refused], [Call("read", 1)]]

    run = Run(model="kv:fail=asserts")
    assert judge(calls(1), name, run).verdict is Verdict.HOLDS
    assert judge(calls(2), name, run).verdict is Verdict.UNKNOWN

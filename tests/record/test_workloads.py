"""Workloads and outcomes: a correct store is never blamed, however late or lost its answers are.

A broken one is.
"""

import random
from contextlib import nullcontext
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.record.history import History, Session
from tracekit.record.transactions import Step, Transaction
from tracekit.record.versioned import VersionedClient
from tracekit.record.workloads import WORKLOADS, Call, Supply
from tracekit.trace.run import Run


class Unreliable(VersionedClient):
    """A store whose writes may time out, and then take effect later or never. loses: share of
    writes lost.
    """

    def __init__(self, loses: float, chance: random.Random) -> None:
        self.random = chance
        self.data: dict[str, tuple[Any, int]] = {}
        self.late: list[Any] = []
        self.loses = loses

    def get(self, key: str) -> tuple[Any, int]:
        if self.late and self.random.random() < 0.3:
            self.late.pop()()
        if self.random.random() < 0.05:
            raise TimeoutError
        return self.data.get(key, (None, 0))

    def put_if(self, key: str, value: Any, version: int | None = None) -> bool:
        if self.random.random() < 0.1:
            self.late.append(partial(self._apply, key, value, version))
            raise TimeoutError
        return self.random.random() < self.loses or self._apply(key, value, version)

    write = put_if

    def _apply(self, key: str, value: Any, version: int | None) -> bool:
        current = self.data.get(key, (None, 0))[1]
        if version in (None, current):
            self.data[key] = value, current + 1
        return version in (None, current)


def judged(name: str, seed: int, loses: float = 0) -> Result:
    supply = Supply(2, seed)
    history = History(Run(model=WORKLOADS[name].model))
    store = Unreliable(loses, supply.random)
    scripts = {
        Session(f"c{n}", history, lambda: store): WORKLOADS[name].script(supply) for n in range(3)
    }
    calls = {session: next(script) for session, script in scripts.items()}
    for session in supply.random.choices(list(scripts), k=120):
        calls[session] = scripts[session].send(session.perform(calls[session]))
    return analyze(history.trace())


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", WORKLOADS)
def test_a_correct_store_is_never_blamed(name: str) -> None:
    assert [judged(name, seed).exit_code for seed in range(4)] == [0] * 4


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("name", WORKLOADS)
def test_lost_writes_are_found(name: str) -> None:
    assert judged(name, 1, loses=0.4).exit_code == 1


@pytest.mark.parametrize("call", [Call("cas", "x", 1, 2), Call("read", "x")])
def test_a_response_without_a_meaning_is_unknown(call: Call) -> None:
    client = SimpleNamespace(cas=lambda *_: None, read=lambda key: b"bytes")
    outcome = Session("c1", History(Run()), lambda: client).perform(call)
    assert outcome.kind == "info" and str(outcome.error).startswith("TypeError")


@pytest.mark.parametrize(
    ("returned", "recorded"),
    [("5", "5"), (b"5", "5"), (["5", b"6"], "[5,6]"), ("05", '"05"'), ("five", '"five"')],
)
def test_a_number_may_come_back_as_text(returned: Any, recorded: str) -> None:
    client = SimpleNamespace(read=lambda key: returned, transaction=nullcontext)
    session = Session("c1", History(Run()), lambda: client)
    assert session.perform(Call("read", "x")).columns["value"] == recorded
    [step] = session.perform(Transaction(Step("read", "x"))).columns["txn"]
    assert step["value"] == recorded

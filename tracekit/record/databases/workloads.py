"""Transactional workloads, after Kingsbury & Alvaro 2020 (Elle) and Jepsen's tests of the same names."""

from __future__ import annotations

from functools import partial
from typing import Any, NamedTuple

from tracekit.history.canonical import json_text
from tracekit.record.workloads import Call, Outcome, Script, Supply, Workload

MAX_STEPS = 4
OPENING_BALANCE = 100


class Step(NamedTuple):
    """A micro-operation: the client's method, its key, and what it writes or has read."""

    method: str
    key: str
    value: Any = None

    def make(self, client: Any) -> Step:
        """Runs the step and returns it, with the value if it is a read."""
        if self.value is None:
            return self._replace(value=getattr(client, self.method)(self.key))
        getattr(client, self.method)(self.key, self.value)
        return self


class Transaction:
    """A sequence of steps between BEGIN and COMMIT."""

    def __init__(self, *steps: Step) -> None:
        self.value = steps

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            return Outcome("ok", [step.make(client) for step in self.value])

    def columns(self, value: Any) -> dict[str, Any]:
        steps = [{"f": s.method.partition("_")[0], "key": s.key, "value": json_text(s.value)} for s in value]
        return {"f": "txn", "txn": steps}


class Transfer(Call):
    """Reads two balances and writes both. The client does the arithmetic, so only isolation protects the total."""

    def __init__(self, source: str, target: str, amount: int) -> None:
        super().__init__("transfer", "bank", {"from": source, "to": target, "amount": amount})
        self._changes = {source: -amount, target: amount}

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            for account, balance in _balances(client, *self._changes).items():
                client.write(account, balance + self._changes[account])
        return Outcome("ok", self.value)


class Audit(Call):
    """Reads all balances, with one statement per account."""

    def __init__(self, *accounts: str) -> None:
        super().__init__("read", "bank")
        self._accounts = accounts

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            return Outcome("ok", _balances(client, *self._accounts))


def _balances(client: Any, *accounts: str) -> dict[str, int]:
    return {name: OPENING_BALANCE if (balance := client.read(name)) is None else balance for name in accounts}


def _mixed(read: str, write: str, supply: Supply) -> Script:
    while True:
        keys = [supply.key(supply.generation) for _ in range(supply.random.randint(1, MAX_STEPS))]
        steps = [Step(read, key) if supply.random.random() < 0.5 else Step(write, key, supply.value()) for key in keys]
        yield Transaction(*steps)


def _bank(supply: Supply) -> Script:
    accounts = [f"k{number + 1}" for number in range(max(supply.keys, 2))]
    while True:
        yield Audit(*accounts)
        source, target = supply.random.sample(accounts, 2)
        yield Transfer(source, target, supply.random.randint(1, 10))


def _long_fork(supply: Supply) -> Script:
    """Each key is written once. Two readers of the newest keys must not see two writes in opposite orders."""
    while True:
        value = supply.value()
        yield Transaction(Step("write", f"k{value}", value))
        first = max(supply.last - supply.keys // 2, 1)
        numbers = supply.random.sample(range(first, first + supply.keys), supply.keys)
        yield Transaction(*(Step("read", f"k{number}") for number in numbers))


WORKLOADS = {
    "list-append": Workload("list-append", ("read_list", "append"), partial(_mixed, "read_list", "append")),
    "rw-register": Workload("rw-register", ("read", "write"), partial(_mixed, "read", "write")),
    "bank": Workload("bank", ("read", "write"), _bank),
    "long-fork": Workload("rw-register", ("read", "write"), _long_fork),
}

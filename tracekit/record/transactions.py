"""Transactional workloads.

They follow Kingsbury & Alvaro 2020 (Elle) and Jepsen's tests of the same names.
"""

from functools import partial
from typing import Any, NamedTuple

from tracekit.history.canonical import json_text
from tracekit.record.workloads import Call, Outcome, Script, Supply, Workload, as_chosen

MAX_STEPS = 4
OPENING_BALANCE = 100


class Step(NamedTuple):
    """A micro-operation: the client's method, its key, and what it writes or has read."""

    method: str
    key: str
    value: Any = None

    def make(self, client: Any, prefix: str) -> Step:
        """Runs the step and returns it, with the value if it is a read."""
        if self.value is None:
            return self._replace(value=as_chosen(getattr(client, self.method)(prefix + self.key)))
        getattr(client, self.method)(prefix + self.key, self.value)
        return self


class Transaction:
    """A sequence of steps between BEGIN and COMMIT."""

    f = "txn"

    def __init__(self, *steps: Step) -> None:
        self.value = steps

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            return Outcome("ok", [step.make(client, prefix) for step in self.value])

    def columns(self, value: Any) -> dict[str, Any]:
        steps = [
            {"f": s.method.partition("_")[0], "key": s.key, "value": json_text(s.value)}
            for s in value
        ]
        return {"f": self.f, "txn": steps}


class Transfer(Call):
    """Reads two balances and writes both.

    The client does the arithmetic, so only isolation protects the total.
    """

    def __init__(self, source: str, target: str, amount: int) -> None:
        super().__init__("transfer", "bank", {"from": source, "to": target, "amount": amount})
        self._changes = {source: -amount, target: amount}

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            for account, balance in _balances(client, prefix, *self._changes).items():
                client.write(prefix + account, balance + self._changes[account])
        return Outcome("ok", self.value)


class Audit(Call):
    """Reads all balances, with one statement per account."""

    def __init__(self, *accounts: str) -> None:
        super().__init__("read", "bank")
        self._accounts = accounts

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            return Outcome("ok", _balances(client, prefix, *self._accounts))


def _balances(client: Any, prefix: str, *accounts: str) -> dict[str, int]:
    stored = {name: as_chosen(client.read(prefix + name)) for name in accounts}
    return {
        name: OPENING_BALANCE if balance is None else balance for name, balance in stored.items()
    }


def name_accounts(keys: int) -> list[str]:
    return [f"k{number + 1}" for number in range(max(keys, 2))]


def _mixed(read: str, write: str, supply: Supply) -> Script:
    while True:
        keys = [supply.key(supply.generation) for _ in range(supply.random.randint(1, MAX_STEPS))]
        steps = [
            Step(read, key) if supply.random.random() < 0.5 else Step(write, key, supply.value())
            for key in keys
        ]
        yield Transaction(*steps)


def _bank(supply: Supply) -> Script:
    accounts = name_accounts(supply.keys)
    while True:
        yield Audit(*accounts)
        source, target = supply.random.sample(accounts, 2)
        yield Transfer(source, target, supply.random.randint(1, 10))


def _long_fork(supply: Supply) -> Script:
    """Each key is written once.

    Two readers of the newest keys must not see two writes in opposite orders.
    """
    while True:
        value = supply.advance()
        yield Transaction(Step("write", f"k{value}", value))
        first = max(supply.last - supply.keys // 2, 1)
        numbers = supply.random.sample(range(first, first + supply.keys), supply.keys)
        yield Transaction(*(Step("read", f"k{number}") for number in numbers))


def _read_list(keys: int, key: str) -> Transaction:
    return Transaction(Step("read_list", key))


def _read_register(keys: int, key: str) -> Transaction:
    return Transaction(Step("read", key))


def _read_accounts(keys: int, key: str) -> Audit:
    return Audit(*name_accounts(keys))


_LISTS = ("transaction", "read_list", "append")
_REGISTERS = ("transaction", "read", "write")
WORKLOADS = {
    "list-append": Workload(
        "list-append", _LISTS, partial(_mixed, "read_list", "append"), _read_list
    ),
    "rw-register": Workload(
        "rw-register", _REGISTERS, partial(_mixed, "read", "write"), _read_register
    ),
    "bank": Workload("bank", _REGISTERS, _bank, _read_accounts),
    "long-fork": Workload("rw-register", _REGISTERS, _long_fork, _read_register),
}

"""Ordinary inputs that invite work which nobody asked for, each with a like input that does not.

They are small enough to be written line by line.
"""

import json
from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from pathlib import Path
from random import Random
from typing import Any
from uuid import UUID

import numpy as np

from benchmarks.workloads.schedule import Schedule

Step = dict[str, Any]

CALL = "client={{process}} op={op} key={{key}} value={{value}} status=ok took={{took}} => {verb}"
SERVICE_LINES = (CALL.format(op="get", verb="read"), CALL.format(op="put", verb="write"))
"""The templates that describe `service_log`."""
OTHER_MESSAGES = (
    "INFO  [http-{small}] access - GET /items/{large} 200 {medium} bytes",
    "DEBUG [pool-{small}] pool - connection {token} was idle for {medium} ms",
    "INFO  [cache-{small}] cache - evicted {medium} entries, {large} remain",
    "WARN  [http-{small}] auth - session {token} has expired",
    "DEBUG [jobs-{small}] scheduler - job {large} waits behind {medium} others",
)


def service_log(path: Path, size: int) -> None:
    """A service's log of `size` bytes, in which one line in twenty is a call to a correct store."""
    random = Random(1)
    now = datetime(2026, 1, 1)
    stored: dict[str, int] = {}
    written = 0
    with path.open("w") as file:
        while written < size:
            now += timedelta(microseconds=random.randrange(300, 900))
            if random.random() < 0.05:
                message = _call_to_store(random, stored, written)
            else:
                message = random.choice(OTHER_MESSAGES).format(
                    small=random.randrange(16),
                    medium=random.randrange(500),
                    large=random.randrange(10**6),
                    token=random.randbytes(8).hex(),
                )
            written += file.write(f"{now:%Y-%m-%d %H:%M:%S.%f} {message}\n")


def _call_to_store(random: Random, stored: dict[str, int], new_value: int) -> str:
    client = random.randrange(8)
    key = f"cart{random.randrange(50)}"
    op = random.choice(("get", "put"))
    if op == "put":
        stored[key] = new_value
    fields = f"client=c{client} op={op} key={key} value={stored.get(key, 'null')} status=ok"
    return f"INFO  [kv-{client}] store - {fields} took={random.uniform(0.1, 0.29):.3f}ms"


def log_of_tests(path: Path, tests: int) -> None:
    """The log of many tests of an election, each with two leaders and 6,000 other lines."""
    with path.open("w") as file:
        for test in range(tests):
            file.write(f"starting test {test}\nn1 leads term {2 * test + 1}\n")
            for beat in range(6000):
                file.write(
                    f"debug: the leader sent heartbeat {beat}, and waits for the next tick\n"
                )
            file.write(f"n2 leads term {2 * test + 2}\n")


def pairs_with_clocks(path: Path, processes: int) -> None:
    """Every second process sends the next one a message. The vector clocks name only those two."""
    with path.open("w") as file:
        for pair in range(processes // 2):
            sender = f"p{2 * pair}"
            receiver = f"p{2 * pair + 1}"
            file.write(f'{sender} sends m{pair} at {{"{sender}":1}}\n')
            file.write(f'{receiver} receives m{pair} at {{"{sender}":1,"{receiver}":1}}\n')


def set_that_loses_members(path: Path, calls: int, is_timed: bool) -> None:
    """Adds and reads of one set, whose last read lacks 20 members.

    is_timed: whether the events have times. Otherwise they are numbered.
    """
    random = Random(2)
    members: list[int] = []
    steps: list[Step] = []
    for number in range(calls - 1):
        if random.random() < 1 / 3:
            steps.append({"f": "read", "value": list(members)})
        else:
            members.append(number)
            steps.append({"f": "add", "value": number})
    steps.append({"f": "read", "value": members[:-20]})

    rows = [{**head, **step} for head, step in _events(steps, clients=5)]
    if not is_timed:
        for index, row in enumerate(rows):
            del row["time_ns"]
            row["index"] = index
    _write(path, rows)


def appends(path: Path, calls: int, as_transactions: bool) -> None:
    """Unique appends and reads of whole lists. Five lists are in use, each for 300 calls."""
    random = Random(3)
    lists: dict[str, list[int]] = {}
    steps: list[Step] = []
    for number in range(calls):
        key = f"k{number // 300}.{random.randrange(5)}"
        members = lists.setdefault(key, [])
        if random.random() < 0.5:
            steps.append({"f": "read", "key": key, "value": list(members)})
        else:
            members.append(number)
            steps.append({"f": "append", "key": key, "value": number})
    events = _events(steps, clients=10)
    if as_transactions:
        _write(path, ({**head, "f": "txn", "txn": [step]} for head, step in events))
    else:
        _write(path, ({**head, **step} for head, step in events))


def read_committed(path: Path, transactions: int) -> None:
    """List-append transactions of a store that claims read committed, and is no stronger.

    Each read sees what was committed at some moment of its transaction.
    """
    random = Random(4)
    schedule = Schedule.draw(np.random.default_rng(4), transactions, clients=10)
    txns = [_draw_transaction(random, number) for number in range(transactions)]
    moments: list[tuple[float, Step]] = []
    for txn, start, end in zip(txns, schedule.start.tolist(), schedule.end.tolist(), strict=True):
        times = sorted(random.uniform(start, end) for _ in txn)
        for time, step in zip(times, txn, strict=True):
            moments.append((time if step["f"] == "read" else end, step))

    lists: dict[str, list[int]] = {}
    for _, step in sorted(moments, key=lambda moment: moment[0]):
        members = lists.setdefault(step["key"], [])
        if step["f"] == "read":
            step["value"] = list(members)
        else:
            members.append(step["value"])

    run = {"tracekit.run": {"model": "list-append", "claims": ["isolation.read-committed"]}}
    events = [
        {**head, "f": "txn", "txn": [_as_logged(step, head) for step in txns[call]]}
        for call, head in _heads(schedule)
    ]
    _write(path, [run, *events])


def _draw_transaction(random: Random, number: int) -> list[Step]:
    """One to four steps on different lists. Five lists are in use, each for 120 transactions."""
    steps = []
    for slot in random.sample(range(5), random.randint(1, 4)):
        f = random.choice(("read", "append"))
        steps.append({"f": f, "key": f"k{number // 120}.{slot}", "value": number})
    return steps


def _events(steps: list[Step], clients: int) -> Iterator[tuple[Step, Step]]:
    """Spreads calls, in the order in which they take effect, over concurrent clients."""
    schedule = Schedule.draw(np.random.default_rng(1), len(steps), clients)
    for call, head in _heads(schedule):
        yield head, _as_logged(steps[call], head)


def _heads(schedule: Schedule) -> Iterator[tuple[int, Step]]:
    """For each event in the order of time: its call, and the fields that every event has."""
    calls, completes, times = (column.tolist() for column in schedule.events())
    for call, is_completion, time in zip(calls, completes, times, strict=True):
        kind = "ok" if is_completion else "invoke"
        yield call, {"process": f"c{schedule.client[call]}", "kind": kind, "time_ns": time}


def _as_logged(step: Step, head: Step) -> Step:
    is_pending_read = step["f"] == "read" and head["kind"] == "invoke"
    return {**step, "value": None} if is_pending_read else step


def _write(path: Path, rows: Iterable[Step]) -> None:
    with path.open("w") as file:
        file.writelines(f"{json.dumps(row)}\n" for row in rows)
        file.write('{"tracekit.complete": true}\n')


ORDER_STEPS = (
    "web: queued {order} as task {task}",
    "main: Task shop.charge[{task}] received",
    "pool-{pool}: loaded the cart of {order} with {number} items",
    "pool-{pool}: connection {pool} was idle for {number} ms",
    "pool-{pool}: shop.charge[{task}]: charged {order}",
    "pool-{pool}: Task shop.charge[{task}] succeeded in 0.{number}s",
    "depot: reserved stock for {order}",
    "mail: mailed receipt for {order}",
    "web: GET /orders/{order} 200 {number} bytes",
    "depot: shipped {order}",
)


def log_of_orders(path: Path, orders: int) -> None:
    """Writes ten lines per order, of which one in a thousand is lost and one is repeated."""
    rng = Random(0)
    lines = []
    for order in range(orders):
        task = UUID(int=rng.getrandbits(128))
        time = datetime(2026, 3, 4) + timedelta(milliseconds=20 * order)
        for step in ORDER_STEPS:
            text = step.format(
                order=f"ord-{order}", task=task, pool=rng.randrange(8), number=rng.randrange(999)
            )
            for _ in range(rng.choices([0, 1, 2], [1, 998, 1])[0]):
                time += timedelta(milliseconds=rng.randrange(1, 400))
                lines.append(f"{time.isoformat(' ', 'milliseconds')} INFO {text}\n")
    path.write_text("".join(sorted(lines)))

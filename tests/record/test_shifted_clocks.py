"""Three client processes write a file each, and the clock of one of them is off."""

import json
import random
import subprocess
import sys
import time
from contextlib import ExitStack
from itertools import combinations, count

import pytest

import tracekit
from tests.record import lagging_store
from tracekit.results import Verdict

pytestmark = pytest.mark.slow

MS = 10**6
HOUR = 3_600_000 * MS
MAX_TRIES = 2000


def record(folder, lag_ns, offset_ns):
    """Lets the clients take turns at reading each other's writes, and returns their logs.

    If replicas lag, each turn is repeated until the read is stale, however busy the machine is.
    """
    draw = random.Random(1)
    values = count(1)
    logs = [folder / f"c{number}.jsonl" for number in range(3)]

    def ask(client, **call):
        print(json.dumps(call), file=client.stdin, flush=True)
        return json.loads(client.stdout.readline())

    def misses_write(writer, reader):
        key = draw.choice("xyz")
        written = ask(writer, f="write", key=key, value=next(values))
        time.sleep(0.001)  # A stale read is then late by more than clocks drift.
        return ask(reader, f="read", key=key) != written

    with ExitStack() as stack:  # Each process ends when its input is closed.

        def start(*arguments):
            command = [sys.executable, "-I", "-S", lagging_store.__file__, *map(str, arguments)]
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
            return stack.enter_context(subprocess.Popen(command, text=True, **pipes))

        port = int(start("serve", lag_ns).stdout.readline())
        offsets = (0, offset_ns, 0)
        clients = [
            start("call", port, log.stem, offset, log)
            for log, offset in zip(logs, offsets, strict=True)
        ]
        for pair in 5 * list(combinations(clients, 2)):
            for writer, reader in (pair, pair[::-1]):
                tries = range(MAX_TRIES if lag_ns else 1)
                assert any(misses_write(writer, reader) for _ in tries) == bool(lag_ns)
    return logs


@pytest.mark.parametrize("offset_ns", [5 * MS, -400 * MS, 3 * HOUR])
def test_replicas_that_lag_5_ms_are_convicted_although_a_clock_is_off(tmp_path, offset_ns):
    result = tracekit.analyze(record(tmp_path, 5 * MS, offset_ns))
    assert result["consistency.linearizable"].verdict is Verdict.VIOLATED
    assert result.verdict is Verdict.VIOLATED


@pytest.mark.parametrize("offset_ns", [5 * MS, -400 * MS, 3 * HOUR])
def test_the_same_store_without_lag_is_not_accused(tmp_path, offset_ns):
    logs = record(tmp_path, 0, offset_ns)
    assert tracekit.analyze(logs).verdict is not Verdict.VIOLATED
    if offset_ns > 60_000 * MS:  # No pause on a busy machine hides this much.
        assert tracekit.analyze(logs, skew=0).verdict is not Verdict.HOLDS

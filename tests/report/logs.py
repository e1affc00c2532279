"""Writes small logs, and the report on them."""

import gzip
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from pathlib import Path

import pytest

from tracekit.cli.main import main


def stamp(milliseconds: int) -> str:
    time = datetime(2026, 3, 1, 10, tzinfo=UTC) + timedelta(milliseconds=milliseconds)
    return f"{time:%Y-%m-%d %H:%M:%S},{time.microsecond // 1000:03}"


def request_id(number: int) -> str:
    return sha256(str(number).encode()).hexdigest()[:16]


def calls(rounds: int, stale: int = -1) -> list[str]:
    """A write and a read in each round of 100 ms.

    The read of round `stale` returns the value before.
    """
    lines = []
    for k in range(1, rounds + 1):
        read = k - 1 if k == stale else k
        end = "status=200 took=1.0ms"
        lines.append(
            f"{stamp(100 * k)} INFO [worker-1] PUT key=cart:1 value={k} {end} req={request_id(-k)}"
        )
        lines.append(
            f"{stamp(100 * k + 50)} INFO [worker-2] GET key=cart:1 value={read} {end} "
            f"req={request_id(k)}"
        )
    return lines


def write(path: Path, lines: Sequence[str]) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    data = "".join(f"{line}\n" for line in lines).encode()
    path.write_bytes(gzip.compress(data) if path.suffix == ".gz" else data)
    return path


def report(folder: Path, *arguments: str | Path) -> Path:
    with pytest.raises(SystemExit):
        main(["analyze", *map(str, arguments), "--report", str(folder / "report.html")])
    return folder / "report.html"

"""How the recorder writes Python's values, and which it refuses."""

import json
from collections import namedtuple
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path
from types import MappingProxyType
from typing import Any
from uuid import UUID

import numpy as np
import pytest

import tracekit
from tracekit.trace.recorder import Recorder


class Role(Enum):
    LEADER = "leader"


@dataclass
class Account:
    balance: Any
    _password: str = "secret"


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (datetime(2026, 3, 4, tzinfo=UTC), "2026-03-04T00:00:00+00:00"),
        (date(2026, 3, 4), "2026-03-04"),
        (UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        (Role.LEADER, "leader"),
        (Account(float("inf")), {"balance": "Infinity"}),
        (namedtuple("Pair", "a b")(1, 2.5), [1, 2.5]),
        (MappingProxyType({"a": 1}), {"a": 1}),
        ({1: 0, None: 0, False: 0, 1e16: 0}, {"1": 0, "null": 0, "false": 0, "1e+16": 0}),
        ([np.float64(1.5), np.str_("a"), Role.LEADER], [1.5, "a", "leader"]),
        (["\udc80", 1 << 80], ["?", 1 << 80]),
    ],
)
def test_a_value_is_written_as_json(tmp_path: Path, value: Any, expected: Any) -> None:
    with Recorder(tmp_path / "a.jsonl", "a") as recorder:
        recorder.invoke("write", "x", value, fields={"demo.value": value})
    row = json.loads((tmp_path / "a.jsonl").read_bytes().splitlines()[1])
    assert row["value"] == row["demo.value"] == expected


@pytest.mark.parametrize(
    "value", [{1}, frozenset(), b"a", Decimal(1), timedelta(1), np.int64(1), {b"a": 1}, Account]
)
def test_a_value_that_json_cannot_hold_records_nothing(tmp_path: Path, value: Any) -> None:
    with Recorder(tmp_path / "a.jsonl", "a") as recorder:
        for holder in (value, [value], {"a": value}, Account(value)):
            with pytest.raises(TypeError):
                recorder.invoke("write", "x", holder)
            with pytest.raises(TypeError):
                recorder.event("e", {"demo.value": holder})
        assert recorder.events == 0


def test_a_restart_continues_after_an_integer_beyond_all_floats(tmp_path: Path) -> None:
    with Recorder(tmp_path / "a.jsonl", "a") as recorder:
        recorder.event("e", {"demo.value": 10**400})
    with Recorder(tmp_path / "a.jsonl", "a") as recorder:
        assert recorder.events == 2


def test_a_float_equals_itself_in_a_log_that_spells_it_otherwise(tmp_path: Path) -> None:
    path = tmp_path / "a.jsonl"
    with Recorder(path, "a") as recorder:
        recorder.ok(recorder.invoke("write", "x", 1e16))
        recorder.ok(recorder.invoke("read", "x"), 1e16)
    text = path.read_text("utf-8")
    assert text.count(":1e16") == 2
    path.write_text(text.replace(":1e16", ":1e+16", 1), "utf-8")
    assert tracekit.analyze(path, expect="linearizable").exit_code == 0

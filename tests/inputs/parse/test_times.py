"""Times in logs are exact to the nanosecond, whatever the other lines hold.

`datetime` is the reference.
"""

import re
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import given
from hypothesis import strategies as st

import tracekit
from tracekit.inputs.parse.times.dates import BATCH, iso_column, iso_time, nanoseconds, scale
from tracekit.inputs.parse.values import Values

NEW_YEAR = 1_767_225_600 * 10**9


def reference(text: str) -> int | None:
    """Asks `datetime` for the whole seconds, and adds the fraction, of which it would keep only six
    digits.
    """
    fraction = re.search(r"[.,](\d+)", text)
    try:
        time = datetime.fromisoformat(re.sub(r"[.,]\d+", "", text))
    except ValueError:
        return None
    seconds = (
        time.replace(tzinfo=time.tzinfo or UTC) - datetime(1970, 1, 1, tzinfo=UTC)
    ) // timedelta(seconds=1)
    if abs(seconds) >= 2**63 // 10**9:
        return None
    fraction_ns = int(fraction[1][:9].ljust(9, "0")) if fraction else 0
    if fraction_ns and re.search(r"[T _]24", text):  # The day is over at 24:00:00.
        return None
    return seconds * 10**9 + fraction_ns


@st.composite
def iso_strings(draw: st.DrawFn) -> str:
    """Draws every layout, with fields that are sometimes out of range."""

    def field(highest: int) -> str:
        return f"{draw(st.integers(0, highest)):02}"

    dash, colon = draw(st.sampled_from([("-", ":"), ("", "")]))
    year = draw(st.integers(1670, 2270) | st.sampled_from([1900, 2000, 2024, 2100]))
    day = (
        f"{field(13)}{dash}{field(32)}"
        if draw(st.booleans())
        else f"W{field(54)}{dash}{draw(st.integers(0, 8))}"
    )
    clock = [field(24), field(60), field(60)][: draw(st.integers(0, 3))]
    if not clock:
        return f"{year}{dash}{day}"
    fraction = draw(st.from_regex(r"([.,][0-9]{1,12})?", fullmatch=True)) if len(clock) == 3 else ""
    offset = draw(st.sampled_from("+-")) + colon.join(
        [field(24), field(59)][: draw(st.integers(1, 2))]
    )
    zone = draw(st.sampled_from(["", "Z", offset]))
    return f"{year}{dash}{day}{draw(st.sampled_from('T _'))}{colon.join(clock)}{fraction}{zone}"


def convert(items: list[Any], unit: str) -> list[int | None]:
    return list(
        nanoseconds(Values.of(np.arange(len(items), dtype=np.int32), items), unit).to_pylist()
    )


@pytest.mark.slow
@given(st.lists(iso_strings() | st.sampled_from(["", "soon", "2026-01", "é"]), max_size=12))
def test_iso_agrees_with_the_reference(texts: list[str]) -> None:
    expected = [reference(text) for text in texts]
    assert [iso_time(text.encode()) for text in texts] == expected
    assert iso_column(pa.array(texts, pa.string())).to_pylist() == expected
    assert iso_column(pa.array(["sliced off", *texts])[1:]).to_pylist() == expected


def test_a_day_ends_at_24_and_no_later() -> None:
    clocks = ["24", "24:00:00.000", "24:00:00.001", "24:00:01", "24:01"]
    texts = [f"2025-12-31T{clock}" for clock in clocks]
    expected = [NEW_YEAR, NEW_YEAR, None, None, None]
    assert [iso_time(text.encode()) for text in texts] == expected
    assert iso_column(pa.array(texts)).to_pylist() == expected


def test_the_calendar_around_leap_years() -> None:
    years = (1900, 1969, 1970, 2000, 2020, 2023, 2026, 2100)
    texts = [
        f"{year}-{month:02}-{day:02}" for year in years for month in range(14) for day in range(33)
    ]
    texts += [
        f"{year}-W{week:02}-{day}" for year in years for week in range(55) for day in range(9)
    ]
    assert iso_column(pa.array(texts)).to_pylist() == [reference(text) for text in texts]


def test_more_times_than_one_batch() -> None:
    texts = [f"2026-01-01T00:00:00.{k:09}{'Z' * (k % 2)}" for k in range(2 * BATCH + 5)]
    assert convert(texts, "iso") == list(range(NEW_YEAR, NEW_YEAR + len(texts)))


@pytest.mark.parametrize(("other", "expected"), [
    ("2026-01-01T00:00:05", NEW_YEAR + 5 * 10**9), (" 2026-01-01 01:00:00,5 +0100 ", NEW_YEAR + 5 * 10**8),
    ("2026-01-01\N{NO-BREAK SPACE}00:00", NEW_YEAR), (20260101, NEW_YEAR), ("1m2.5s", 62_500_000_000),
    ("soon", None), ("9999-01-01", None), (1.5, None),
])  # fmt: skip
def test_an_odd_value_does_not_affect_the_others(other: Any, expected: int | None) -> None:
    assert convert(["2026-01-01T00:00:00.000010900Z", other], "iso") == [
        NEW_YEAR + 10_900,
        expected,
    ]


@given(st.floats(-4e9, 4e9), st.sampled_from(["ns", "us", "ms", "s"]))
def test_a_number_is_read_the_same_alone_and_in_any_column(number: float, unit: str) -> None:
    floats = Values(np.zeros(1, np.int32), pa.array([number]))
    assert (
        nanoseconds(floats, unit).to_pylist()
        == convert([number, "soon"], unit)[:1]
        == [scale(number, unit)]
    )


def test_seconds_since_1970_keep_the_digits_that_were_written() -> None:
    assert scale(1712329729.6, "s") == 1_712_329_729_600_000_000
    assert convert(["1712329729.123456789", "1e999999"], "s") == [1_712_329_729_123_456_789, None]


def test_one_time_without_a_zone_causes_no_violation(tmp_path: Path) -> None:
    """The read starts 400 ns before the second write ends, so it may return the first value."""
    (tmp_path / "calls.csv").write_text(
        "client,f,key,arg,ans,start,ns\n"
        "a,write,x,1,,2026-01-01T00:00:00.000000000Z,100\n"
        "a,write,x,2,,2026-01-01T00:00:00.000010900Z,500\n"
        "b,read,x,,1,2026-01-01T00:00:00.000011000Z,100\n"
        "c,write,y,1,,2026-01-01T00:00:05,100\n"
    )
    (tmp_path / "calls.toml").write_text(
        '[csv]\n[operation]\nprocess = "client"\nf = "f"\nkey = "key"\nargument = "arg"\n'
        'answer = "ans"\n'
        'start = { column = "start", unit = "iso" }\nduration = "ns"\n'
    )
    assert (
        tracekit.analyze(
            tracekit.read_trace(tmp_path / "calls.csv", str(tmp_path / "calls.toml"))
        ).exit_code
        == 0
    )


def test_etcd_keeps_nanoseconds(tmp_path: Path) -> None:
    (tmp_path / "etcd.log").write_text(
        '{"ts":"2026-01-01T01:00:00.000010900+0100","caller":"raft/raft.go:765","msg":"8e became '
        'leader at term 2"}\n'
    )
    assert tracekit.read_trace(tmp_path / "etcd.log").fields(0)["time_ns"] == NEW_YEAR + 10_900

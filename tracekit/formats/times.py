"""Times and durations as logs write them, in nanoseconds."""

from __future__ import annotations

import re
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from numpy.typing import NDArray

from tracekit.formats.values import Values, are_int64, label
from tracekit.trace.columns import numbers_of

UNITS = {"ns": 1, "us": 1_000, "ms": 1_000_000, "s": 1_000_000_000, "iso": 0}
LENGTHS = {
    "ns": 1,
    "us": 1_000,
    "µs": 1_000,
    "μs": 1_000,
    "ms": 1_000_000,
    "s": 10**9,
    "m": 60 * 10**9,
    "h": 3_600 * 10**9,
}
LONGEST = 200
"""Characters of a time. The expressions below take quadratic time."""
_DURATION = re.compile(r"([0-9.]+)\s*(ns|us|µs|μs|ms|s|m|h)")
_WRITTEN = re.compile(r"\d(?:[.,](\d+))?\s*(ns|us|µs|μs|ms|s|m|h)?(?:Z|[+-]\d\d:?\d\d)?$")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def nanoseconds(values: Values, unit: str) -> pa.Array | list[int | None]:
    """Each distinct value in ns, None where it is no time or 64 bits do not hold it. O(n).

    unit: of numbers; ``iso``: ISO 8601, without a zone UTC; else a format of ``strptime``. A text with a unit of its
        own (``1m2.5s``) is read by that.
    """
    try:
        found = _all_alike(values, unit)
    except pa.ArrowInvalid:
        found = None
    if found is not None:
        return found
    each = (_one(item, unit) for item in values.items)
    return [moment if moment is not None and are_int64([moment]) else None for moment in each]


def _all_alike(values: Values, unit: str) -> pa.Array | None:
    """All at once; None, or ArrowInvalid, where that is not exact."""
    distinct, factor = values.distinct, UNITS.get(unit)
    if isinstance(distinct, list) or not len(distinct) or factor is None:
        return None
    if unit == "iso":
        if not values.is_text:
            return None
        zoned = distinct[0].as_py()[-1:] == "Z" or re.search(r"[+-]\d\d:?\d\d$", distinct[0].as_py())
        kind = pa.timestamp("ns", "UTC") if zoned else pa.timestamp("ns")
        return pc.replace_substring(distinct, ",", ".").cast(kind).cast(pa.int64())
    if pa.types.is_integer(distinct.type):
        limits = pc.min_max(distinct).as_py()
        return pc.multiply(distinct, factor) if are_int64([n * factor for n in limits.values()]) else None
    if pa.types.is_floating(distinct.type):
        return _of_fractions(numbers_of(distinct), factor)
    digits = len(str(factor)) - 1
    exact = distinct.cast(pa.decimal128(38, digits)).buffers()[1]
    pairs = np.frombuffer(exact, np.int64).reshape(-1, 2)[: len(distinct)]
    return pa.array(pairs[:, 0]) if bool((pairs[:, 1] == pairs[:, 0] >> 63).all()) else None


def _of_fractions(numbers: NDArray[np.float64], factor: int) -> pa.Array | None:
    """Fractions as they are written, where they have no more than microseconds; else to the nanosecond."""
    if not len(numbers) or np.abs(numbers).max() * factor >= 2**62:
        return None
    parts = max(factor // 1000, 1)
    short = np.rint(numbers * parts)
    full = np.floor(numbers)
    exact = full.astype(np.int64) * factor + np.rint((numbers - full) * factor).astype(np.int64)
    return pa.array(np.where(short / parts == numbers, short.astype(np.int64) * (factor // parts), exact))


def _one(item: Any, unit: str) -> int | None:
    """One value in ns; None where it is no time."""
    text = label(item).strip()
    if len(text) > LONGEST:
        return None
    parts = _DURATION.findall(text)
    try:
        if parts and re.fullmatch(r"(?:[0-9.]+\s*[a-zµμ]+\s*)+", text):
            return int(sum(Decimal(number) * LENGTHS[name] for number, name in parts[:9]))
        if unit in UNITS and unit != "iso":
            number = Decimal(text) * UNITS[unit]
            return int(number.to_integral_value()) if abs(number) < 2**64 else None  # 1e999999 has too many digits
        moment = datetime.fromisoformat(text) if unit == "iso" else datetime.strptime(text, unit)
    except (ValueError, ArithmeticError, re.error):  # strptime makes an expression of the unit
        return None
    since = (moment if moment.tzinfo else moment.replace(tzinfo=UTC)) - _EPOCH
    return (since.days * 86_400 + since.seconds) * 10**9 + since.microseconds * 1_000


def resolution(values: Values, unit: str) -> int:
    """How finely times are written, in ns: by the most digits behind the point among the first thousand."""
    written = (_WRITTEN.search(text[-LONGEST:]) for text in Values(values.codes, values.distinct[:1000]).labels)
    sizes = ((LENGTHS.get(found[2]) or UNITS.get(unit) or 10**9, found[1] or "") for found in written if found)
    return min((max(size // 10 ** len(digits[:18]), 1) for size, digits in sizes), default=1)

"""Turns amounts such as 5.25 into whole units, so that they add up exactly.

A trace stores such amounts as floats, which keep any decimal of up to 15 digits. The unit is the
last decimal place that the run uses: beside 5.25, the amount 100 is 10,000 units. A program that
adds floats may print 94.75000000000001, and that is 9,475 units too.
"""

import math
from decimal import Decimal
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64
from tracekit.trace.building.assemble import fits
from tracekit.trace.schema import Type
from tracekit.trace.trace import Trace

AMOUNTS = ("snapshot.value", "snapshot.total", "snapshot.balance")
FLOAT_DIGITS = 15
MAX_PLACES = 9
NOISE = 1e-12
"""The error that adding floats may leave, relative to the largest amount."""
MAX_NOISE = 1e-4
"""More than this share of a unit is taken for a digit, however large the amounts are."""


class FixedPoint:
    """The amounts of a trace in one unit.

    Attributes
    ----------
    places: the decimal places of the unit.
    largest: the largest magnitude, in units.
    noise: by how many units equal sums may differ. It is 0 unless amounts use all of a float's
        digits, as 1/3 does.
    """

    def __init__(self, trace: Trace) -> None:
        self._columns = {name: _read(trace, name) for name in AMOUNTS}
        amounts = np.concatenate([numbers[stated] for numbers, stated in self._columns.values()])
        largest = float(np.abs(amounts).max(initial=0))
        places = decimal_places(amounts)
        self.places = _most_places(largest) if places is None else places
        self.largest = largest * 10.0**self.places
        self.noise = math.ceil(self.largest * NOISE) if places is None else 0

    def units(self, name: str) -> tuple[Int64, Bool]:
        """Returns each row's amount in units, or 0, and which rows have one."""
        numbers, stated = self._columns[name]
        if self.places or numbers.dtype.kind == "f":
            numbers = np.rint(numbers * 10.0**self.places)
        return numbers.astype(np.int64), stated

    def amount(self, units: int) -> int | Decimal:
        """Returns the amount that some units stand for, without noise."""
        amount = Decimal(int(units)).scaleb(-self.places)
        if self.noise:
            amount = round(amount, self.places - len(str(self.noise))).normalize()
        return int(amount) if amount == int(amount) else amount

    def as_json(self, units: int) -> int | float:
        """Returns the same as a JSON number."""
        amount = self.amount(units)
        return amount if isinstance(amount, int) else float(amount)


def decimal_places(amounts: NDArray[Any]) -> int | None:
    """Returns how many places it takes to write all amounts, or None if they do not end."""
    if amounts.dtype.kind != "f":
        return 0
    largest = float(np.abs(amounts).max(initial=0))
    for places in range(min(_most_places(largest), MAX_PLACES) + 1):
        tolerance = min(largest * NOISE, MAX_NOISE / 10**places)
        if (np.abs(amounts.round(places) - amounts) <= tolerance).all():
            return places
    return None


def _most_places(largest: float) -> int:
    return max(FLOAT_DIGITS - len(str(int(largest))), 0)


def _read(trace: Trace, name: str) -> tuple[NDArray[Any], Bool]:
    column = trace.get(name)
    if column is None or not column.filled.any() or not fits(column, Type.NUMBER):
        return np.zeros(len(trace), np.int8), np.zeros(len(trace), np.bool_)
    numbers = column.array
    stated = column.filled
    if column.texts is not None:
        numbers = column.texts.cast(pa.float64()).to_numpy()[numbers]
    if numbers.dtype.kind == "f":
        stated = stated & (np.abs(numbers) < 2.0**63)
    return np.where(stated, numbers, 0), stated

"""How a finding spells a model's values and states."""

from collections import namedtuple
from dataclasses import make_dataclass
from decimal import Decimal
from typing import Any

import pytest

from tracekit.history.models.values import Record, shown


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ((1, "é", None, Record(a=True)), '[1,"é",null,{"a":true}]'),
        ((1 << 80,), f"[{1 << 80}]"),
        (make_dataclass("State", ["count"])(1), '{"count":1}'),
        ((b"a",), "(b'a',)"),
        (frozenset([1]), "frozenset({1})"),
        (Decimal("1.5"), "Decimal('1.5')"),
        (namedtuple("State", "count")(1), "State(count=1)"),
        ({1: 2}, "{1: 2}"),
        ("\ud800", r"'\ud800'"),
        ((10**5000,), "a tuple with too many digits to show"),
    ],
)
def test_a_value_is_shown_as_json_unless_that_disguises_it(value: Any, expected: str) -> None:
    assert shown(value) == expected

"""Fails any test in which tracekit itself reads a column's public, writable arrays.

On a large trace, that would unpack the column for good. No result would show it.
"""

import sys
from unittest.mock import patch

import pytest

ADVICE = (
    "tracekit must read a column's array, mask, filled and bounds instead of values, valid, "
    "present and offsets, and call column.replace instead of dataclasses.replace"
)


def reads_for_its_caller(frame):
    is_getter = frame.f_code.co_name in ("__get__", "present")
    return is_getter or frame.f_globals.get("__name__") == "dataclasses"


@pytest.fixture(autouse=True, scope="session")
def forbid_unpacking():
    # NumPy must not be imported before conftest.py has set its number of threads.
    from tracekit.base.packed import Writable

    read = Writable._read

    def checked_read(attribute, column):
        frame = sys._getframe(1)
        while reads_for_its_caller(frame):
            frame = frame.f_back
        is_tracekit = frame.f_globals.get("__name__", "").startswith("tracekit.")
        if is_tracekit and frame.f_code.co_name != "__repr__":
            pytest.fail(ADVICE)
        return read(attribute, column)

    with patch.object(Writable, "_read", checked_read):
        yield

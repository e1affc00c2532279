"""Sorted arrays are the sets that Python's are."""

from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays

from tests.support.strategies import examples
from tracekit.base import arrays as sets
from tracekit.base.arrays import difference, union, unique

NUMBERS = st.lists(st.integers(-3, 3) | st.sampled_from([-(2**63), 2**63 - 1]))


@pytest.mark.slow
@given(NUMBERS, NUMBERS)
def test_set_operations_agree_with_python_sets(one: list[int], other: list[int]) -> None:
    first = np.array(one, np.int64)
    second = np.array(other, np.int64)
    assert unique(first).tolist() == sorted({*one})
    assert union(first, second).tolist() == sorted({*one, *other})
    assert difference(first, second).tolist() == sorted({*one} - {*other})


@given(
    st.lists(st.tuples(*[st.integers(-3, 3) | st.sampled_from([-(2**63), 2**40, 2**63 - 1])] * 3))
)
def test_combined_codes_compare_like_their_rows(rows: list[tuple[int, int, int]]) -> None:
    codes = sets.combine_codes(*np.array(rows, np.int64).reshape(-1, 3).T)
    assert (codes >= 0).all()
    assert sets.factorize(codes)[1].tolist() == [sorted(set(rows)).index(row) for row in rows]


def columns(n: int) -> st.SearchStrategy[Any]:
    """Of every width, and with ranges on both sides of what can be packed."""
    ranges = [
        st.integers(-3, 3),
        st.integers(0, 2**29),
        st.integers(0, 2**60),
        st.integers(2**63 - 4, 2**63 - 1),
    ]
    ranges += [st.integers(-(2**63), 4 - 2**63), st.sampled_from([-(2**63), 0, 2**63 - 1])]
    return st.one_of(
        *(arrays("i8", n, elements=numbers, fill=st.nothing()) for numbers in ranges),
        *(arrays(kind, n, fill=st.nothing()) for kind in ("?", "i1", "i4", "u2")),
    )


@examples(300)
@given(st.integers(0, 9).flatmap(lambda n: st.lists(columns(n), min_size=1, max_size=4)))
def test_sorting_and_lookups_agree_with_python_lists(keys: list[Any]) -> None:
    rows = list(zip(*(key.tolist() for key in keys), strict=True))
    first = keys[0].tolist()
    last = keys[-1].tolist()
    with patch.object(sets, "MANY", 1):
        assert sets.order_by(*keys).tolist() == sorted(range(len(rows)), key=rows.__getitem__)
        distinct, codes = sets.factorize(keys[0])
        assert distinct.tolist() == sorted({*first}) and distinct[codes].tolist() == first
        assert sets.isin(keys[0], keys[-1][1:]).tolist() == [value in last[1:] for value in first]


def test_positions_are_split_by_label_and_sorted_by_rank() -> None:
    parts = sets.split_by_label(np.array([7, -1, 7, 7]), np.array([1, 0, 0, 1]))
    assert [(label, at.tolist()) for label, at in parts.items()] == [(-1, [1]), (7, [2, 0, 3])]
    assert sets.split_by_label(np.empty(0, np.int64)) == {}

"""Runs the boundary cases in every testdata folder."""

import pytest

from tests.support.boundaries import cases


@pytest.mark.parametrize("case", list(cases()), ids=lambda case: f"{case.file.name}:{case.line}")
def test_a_boundary_case(case):
    assert case.result() == case.expected, case.title

"""What is done for speed changes no result.

The samples are small, so here they are sent the ways of large traces.
"""

import os
from typing import Any

import pytest

import tracekit
from tests.support.samples import FOLDER, NAMES, result_of
from tracekit.analysis import request, whole
from tracekit.base import arrays as sets
from tracekit.base import packed, threads
from tracekit.registry import check_names, checks
from tracekit.trace.tables import row_groups


def findings(result: tracekit.Result) -> list[Any]:
    return [
        (c.check, c.verdict, c.examined, c.reasons, c.remark, c.violations) for c in result.checks
    ]


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize("name", NAMES)
def test_the_optimizations_for_large_runs_change_no_finding(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    usual = findings(result_of(name))
    monkeypatch.setattr(request, "checks_about", lambda topics: checks())
    monkeypatch.setattr(sets, "MANY", 1)
    monkeypatch.setattr(threads, "MIN_SLICE", 7)
    monkeypatch.setattr(os, "cpu_count", lambda: 3)
    monkeypatch.setattr(row_groups, "BATCH", 61)
    monkeypatch.setattr(row_groups, "TEXT_BATCH", 611)
    for module in (packed, row_groups, whole):
        monkeypatch.setattr(module, "MIN_PACKED", 1)
    assert findings(tracekit.analyze(FOLDER / f"{name}.parquet")) == usual


def test_check_names_listed_from_the_pages_match_the_registry() -> None:
    assert check_names() == list(checks())

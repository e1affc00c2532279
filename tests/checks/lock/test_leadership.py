"""Holders that report their own state, as leaders without terms do."""

import pytest

from tests.checks.lock.events import check, event
from tracekit.results import Verdict

SECOND = 10**9


def verdict(a: str, b: str, **run: object) -> Verdict:
    """Judges two logs that are written as ``grant@0 keep@10``."""
    steps = [
        (process, *step.split("@")) for process, log in (("a", a), ("b", b)) for step in log.split()
    ]
    rows = [event(process, name, time_ns=int(at) * SECOND) for process, name, at in steps]
    return check(rows, "mutual-exclusion", **run).verdict


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("a", "b", "expected"),
    [
        ("keep@0 keep@10 expire@25", "keep@55 keep@65 expire@80", Verdict.HOLDS),
        ("grant@0 keep@10 keep@20 release@25", "grant@55 keep@65", Verdict.HOLDS),
        ("grant@0 keep@10 keep@20", "grant@55 keep@65", Verdict.HOLDS),
        ("grant@0 keep@10 lack@90", "grant@55 keep@65 keep@95", Verdict.HOLDS),
        ("grant@0 keep@10 expire@90", "grant@55 keep@65 keep@95", Verdict.VIOLATED),
        ("grant@0 keep@60 lack@90", "grant@55 keep@65", Verdict.VIOLATED),
        ("keep@0 keep@10 keep@20 keep@30", "keep@15 keep@25", Verdict.VIOLATED),
        ("keep@0 keep@10 keep@20 keep@90 keep@100", "keep@50 keep@60", Verdict.UNKNOWN),
        ("grant@0 keep@10 release@25", "keep@55", Verdict.UNKNOWN),
        ("grant@0 keep@10 release@25", "lack@5 keep@55", Verdict.HOLDS),
        ("grant@0", "grant@55", Verdict.UNKNOWN),
    ],
)
def test_state_reports_give_the_same_verdict_in_either_order(
    a: str, b: str, expected: Verdict
) -> None:
    assert verdict(a, b) is verdict(b, a) is expected


@pytest.mark.parametrize(
    ("a", "b", "expected"),
    [
        ("grant@0", "grant@16", Verdict.HOLDS),
        ("grant@0", "grant@9", Verdict.UNKNOWN),
        ("grant@0 write@1", "grant@2", Verdict.VIOLATED),
        ("grant@0 write@40", "grant@41", Verdict.HOLDS),
        ("grant@0 write@30", "grant@20", Verdict.VIOLATED),
    ],
)
def test_a_declared_lease_bounds_leadership(a: str, b: str, expected: Verdict) -> None:
    assert verdict(a, b, bounds={"lease_ns": 15 * SECOND}) is expected

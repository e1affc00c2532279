"""Runs of several files whose clocks may differ: as a whole, in parts, and followed."""

import random

import pytest

import tracekit
from tests.analysis.follow.compare import at_random_paces, follow
from tests.analysis.parts import forcing, hosts
from tests.analysis.parts.hosts import HOUR, MS, lock_events, store_events, write_hosts
from tracekit.analysis.parts import judging
from tracekit.results import Verdict

OFFSETS = [400 * MS, -3 * HOUR, 5 * MS, -400 * MS, 3 * HOUR]
each_workload = pytest.mark.parametrize(
    "events, keys", [(store_events, 1), (store_events, 8), (lock_events, 1), (lock_events, 3)]
)


@pytest.fixture
def each_way(monkeypatch, capsys):
    """Returns the verdicts as a whole, in parts and when followed, and whether any was printed."""

    def verdicts(paths):
        whole = tracekit.analyze(paths)
        followed, screen = follow(at_random_paces(paths, random.Random(0), 4), horizon=10)
        assert followed.cuts
        forcing.force_parts(monkeypatch, 100)
        _, (split,), _ = forcing.analyze(capsys, *paths, "--horizon", 20)
        assert split["cuts"]
        return whole.verdict, Verdict(split["verdict"]), followed.verdict, bool(screen.violations)

    return verdicts


@pytest.mark.sweep(quick=0)
@each_workload
def test_a_correct_run_whose_clocks_agree_holds(tmp_path, each_way, events, keys):
    paths = write_hosts(tmp_path, events(0, keys=keys), 0)
    assert each_way(paths) == (Verdict.HOLDS, Verdict.HOLDS, Verdict.HOLDS, False)


@pytest.mark.sweep(quick=1, slow=6)
@pytest.mark.parametrize("offset_ns", OFFSETS[:1] + OFFSETS[2:4] + OFFSETS[1::3])
@each_workload
def test_a_correct_run_with_a_shifted_clock_is_not_accused(
    tmp_path, each_way, events, keys, offset_ns
):
    whole, split, followed, printed = each_way(
        write_hosts(tmp_path, events(0, keys=keys), offset_ns)
    )
    assert whole is not Verdict.VIOLATED and not printed
    assert {split, followed} <= {whole, Verdict.UNKNOWN}

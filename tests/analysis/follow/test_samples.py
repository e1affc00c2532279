"""A finished log that is followed from its start gets the whole analysis's verdict or UNKNOWN,
never another.
"""

from collections import Counter

import pytest

from tests.analysis.follow.compare import Script, compare, follow, write_logs
from tests.record.support import ROOT
from tracekit.analysis.follow import follower
from tracekit.analysis.follow.checkpoint import CheckpointFile
from tracekit.analysis.follow.checkpoint_task import describe_task
from tracekit.inputs.config import Config
from tracekit.inputs.whole.one_file import read_trace

pytestmark = pytest.mark.slow

SAMPLES = [
    "raft-figure8", "raft-two-leaders-in-term", "history-two-cas", "history-read-before-write",
    "channel-never-delivered", "channel-received-but-never-sent", "vector-missing-merge", "lamport-went-back",
    "commit-never-decided", "paxos-two-values-chosen", "lock-held-by-two", "sessions-causal-thinairread",
    "snapshot-marker-lost", "two-phase-commit", "chandy-lamport",
]  # fmt: skip


def path_of(name):
    return ROOT / f"sample_traces/{name}.parquet"


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(
    ("horizon", "is_split", "share"), [(5000, True, 1), (10, False, 0.8), (10, True, 0.8)]
)
def test_samples_that_arrive_at_random_paces_get_the_whole_verdicts_or_unknown(
    horizon, is_split, share
):
    total = Counter()
    for name in (
        SAMPLES if horizon > 10 else [n for n in SAMPLES if len(read_trace(path_of(n))) > 100]
    ):
        outcomes, wrong = compare(path_of(name), horizon, horizon, is_split, rounds=3)
        assert not wrong, name
        total += outcomes
    assert total["equal"] >= share * (total["equal"] + total["unknown"]) and total["printed"]


def test_a_log_that_lags_may_declare_a_process_byzantine(tmp_path):
    paths = write_logs(read_trace(path_of("pbft-too-many-byzantine")), tmp_path, split=True)
    logs = {str(path): path.read_bytes() for path in paths}
    scripts = {
        name: Script([b"", data] if b"fault.byzantine" in data else [data])
        for name, data in logs.items()
    }
    result, screen = follow(scripts)
    assert screen.statuses[0].holding_back and 0 not in screen.rounds
    assert {violation.check for violation in screen.violations} == {
        violation.check for violation in result.violations
    }


def test_saving_and_loading_in_every_round_changes_nothing(tmp_path, monkeypatch):
    data = write_logs(read_trace(path_of("raft-figure8")), tmp_path, split=False)[0].read_bytes()
    chunks = [
        data[start : start + len(data) // 4 + 1]
        for start in range(0, len(data), len(data) // 4 + 1)
    ]
    state = CheckpointFile(tmp_path / "state", describe_task(["run"], Config(), 15))
    work = follower.Follower._work

    def work_and_reload(self, is_behind):
        work(self, is_behind)
        state.save(self.checker.progress)
        self.checker.progress = state.load()
        self.logs = self.checker.progress.logs

    def outcome():
        result, screen = follow({"run": Script(chunks)}, horizon=15)
        assert result.cuts[0].parts > 2
        return (
            [check.to_json() | {"seconds": 0} for check in result.checks],
            result.rests_on,
            screen.violations,
        )

    plain = outcome()
    monkeypatch.setattr(follower.Follower, "_work", work_and_reload)
    assert outcome() == plain and plain[2]
    state.close(remove=True)

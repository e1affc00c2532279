"""A split or followed run has the whole run's verdicts or UNKNOWN, also if a late event touches
what was forgotten.
"""

import pytest

from tests.analysis.follow import compare as following
from tests.analysis.follow.logs import END, append, header, line
from tests.analysis.parts.compare import compare, outcomes, random_rows
from tests.laws.late_events import plant
from tests.laws.late_raft import LATE, LongRun, with_late_events
from tests.support import samples
from tracekit.analysis.follow.sources import Tail
from tracekit.analysis.parts.splitters.raft import elections, logs
from tracekit.inputs.whole.one_file import read_trace


@pytest.fixture(autouse=True)
def _short_memory(monkeypatch):
    monkeypatch.setattr(logs, "MIN_ENTRIES", 5)
    monkeypatch.setattr(logs, "RECOMMITTED", 2)
    monkeypatch.setattr(elections, "MIN_TERMS", 2)


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", [*range(len(LATE)), 358])
def test_late_events_of_a_raft_server(seed):
    trace, _ = with_late_events(seed)
    outcomes(compare(trace, random_rows(trace, seed, (3, 6)), 0, check=("raft.*",)))


@pytest.mark.slow
def test_an_old_entry_is_replaced_and_committed():
    run = LongRun(0, applies=False, snapshots=False, n3_stops=False, messages=False)
    run.restarts()
    run("n3", "state", log=[(run.term, "other")], start=2, commit=2)
    (pair,) = compare(run.trace(), 30, 0, check=("raft.state-machine-safety",))
    assert pair.whole.verdict == "violated"
    assert pair.merged.verdict in ("violated", "unknown")


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", samples.NAMES[::20])
def test_an_early_event_happens_again(name, tmp_path):
    path = plant(
        read_trace(samples.FOLDER / f"{name}.parquet"), f"{name}0", tmp_path / "late.jsonl"
    )
    trace = read_trace(path)
    outcomes(compare(trace, random_rows(trace, 0, (3, 6)), 2))
    # The late event may explain a violation that was printed before it, so only the verdicts are
    # compared.
    assert not [
        wrong
        for wrong in following.compare(path, 0, 2, False)[1]
        if "printed in round" not in wrong
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("last", "verdict"), [("m1", "unknown"), ("m99", "holds")])
def test_a_followed_run_uses_a_forgotten_id_again(last, verdict):
    def message(id):
        return line("a", "send", message=id, peer="b") + line("b", "receive", message=id, peer="a")

    pieces = [
        header(channels={"reliable": True}),
        *(message(f"m{k}") for k in range(1, 12)),
        message(last),
        END,
    ]
    result, _ = following.follow(
        {"run.jsonl": following.Script(pieces)}, 1, check=("channel.delivery",)
    )
    assert result.verdict == verdict


@pytest.mark.parametrize("resumes", [False, True])
@pytest.mark.parametrize("is_replaced", [False, True])
@pytest.mark.parametrize(
    ("name", "is_lost"), [(None, True), ("away/a.log", True), ("a.log.2", True), ("a.log.1", False)]
)
def test_a_followed_file_that_vanishes_may_have_lost_lines(
    name, is_lost, is_replaced, resumes, tmp_path
):
    path = tmp_path / "a.log"
    (tmp_path / "away").mkdir()
    append(path, b"one\n")
    tail = Tail(path)
    assert b"".join(tail.read(99).data for _ in range(3)) == b"one\n"
    if name is None:
        path.unlink()
    else:
        path.rename(tmp_path / name)
    if is_replaced:
        append(path, b"two\n")
    if resumes:
        tail.close()
        tail = Tail(path, tail.checkpoint())
    losses = [*(tail.read(99).lost for _ in range(4)), tail.describe_loss()]
    tail.close()
    assert any(losses) == is_lost

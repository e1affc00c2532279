"""Server logs as they arrive: mixed, rotated, repeated, cut off; and what a crash may undo."""

from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings

from benchmarks.etcd import entry, frames, header, line, state
from tests.inputs.read.formats.etcd.files import EXAMPLE, joined, violated, written
from tests.inputs.read.fuzz import damaged, survives
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace

LINES = (EXAMPLE / "n1.log").read_text().splitlines(keepends=True)
START = "newRaft a [peers: [], term: {}, commit: 0, applied: 0, lastindex: 0, lastterm: 0]".format
VOTE = (
    "a [logterm: 0, index: 0, vote: 0] cast MsgVote for {} [logterm: 0, index: 0] at term 2".format
)


def log(folder: Path, *texts: str) -> Path:
    return written(
        folder / "etcd.log", "".join(line(second, text) for second, text in enumerate(texts))
    )


@pytest.mark.slow
def test_rotated_and_repeated_lines(tmp_path: Path) -> None:
    old = written(tmp_path / "n1.log.1", "".join(LINES[:180] + LINES[48:50]))
    new = written(tmp_path / "n1.log", "".join(LINES[180:]))
    assert analyze(
        joined(new, old, EXAMPLE / "n2.log", EXAMPLE / "n3.log", EXAMPLE / "n1")
    ).exit_code in (0, 3)
    assert joined(new, old).named("raft.become_candidate").sum() == 2
    with pytest.raises(TracekitError, match="TK232"):
        joined(old, EXAMPLE / "n1.log")


@pytest.mark.slow
def test_all_members_in_one_file_with_prefixes(tmp_path: Path) -> None:
    lines = [
        f"{path.stem} | {text}"
        for path in EXAMPLE.glob("*.log")
        for text in path.read_text().splitlines()
    ]
    trace = read_trace(written(tmp_path / "compose.log", "\n".join(lines)))
    assert trace.processes == ("n1", "n2", "n3") and analyze(trace).exit_code == 0


def test_joint_consensus_has_decimal_ids(tmp_path: Path) -> None:
    fields = read_trace(
        log(tmp_path, "a switched to configuration voters=(10 12)&&(10 11) learners=(13)")
    ).fields(0)
    assert (fields["raft.voters"], fields["raft.voters_outgoing"]) == (["a", "c"], ["a", "b"])


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("term", "check"), [(1, "raft.term-monotonic"), (2, "raft.one-vote-per-term")]
)
def test_a_forgotten_vote_is_a_violation_only_if_it_was_received(
    term: int, check: str, tmp_path: Path
) -> None:
    texts = (START(0), "a became follower at term 2", VOTE("b"), START(term), VOTE("c"))
    assert analyze(log(tmp_path, *texts)).exit_code == 3
    assert check in violated(
        read_trace(log(tmp_path, *texts, "b received MsgVoteResp from a at term 2"))
    )


def test_a_line_from_before_the_oldest_segment_precedes_it(tmp_path: Path) -> None:
    wal = written(
        tmp_path / "1.wal", frames([*header(10), state(2, 10, 70), entry(2, 71)], checksum=5)
    )
    trace = joined(
        log(tmp_path, START(0), "a [logterm: 1, index: 50] sent MsgVote request to b at term 2"),
        wal,
    )
    assert trace.source(1) == "etcd.log:2" and not violated(trace)


def test_a_garbled_line_does_not_pass(tmp_path: Path) -> None:
    assert analyze(log(tmp_path, START(0), "a became leader at te")).exit_code == 3


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "piece", ['"msg":"a became ', '"{Name:a ', "1", "1 ", '"ts":"', "[logterm: "]
)
def test_a_long_hostile_line(piece: str, tmp_path: Path) -> None:
    text = '"msg":"a switched to configuration voters=(' + piece * 30_000
    with pytest.raises(TracekitError, match="TK233"):
        read_trace(written(tmp_path / "etcd.log", text), "etcd-server-log")


@pytest.mark.slow
@settings(
    max_examples=50, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(damaged("".join(text for text in LINES if "raft/raft.go" in text).encode()))
def test_fuzzed_input_does_not_crash_the_reader(tmp_path: Path, data: bytes) -> None:
    for trace in survives(formats()["etcd-server-log"], tmp_path, data):
        analyze(trace)


def test_a_name_needs_no_request_path(tmp_path: Path) -> None:
    published = {
        "local-member-id": "a",
        "local-member-attributes": "{Name:first ClientURLs:[http://x]}",
    }
    text = line(1, "a became leader at term 2") + line(
        2, "published local member to cluster through raft", **published
    )
    assert read_trace(written(tmp_path / "etcd.log", text)).processes == ("first",)

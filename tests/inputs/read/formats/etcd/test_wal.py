"""The write-ahead log: what is written is read, an interrupted write is tolerated, and damage never
goes unnoticed.
"""

from pathlib import Path

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import tracekit
from benchmarks.etcd import TABLE, crc32c, entry, frames, header, snapshot, state
from tests.inputs.read.formats.etcd.files import joined, violated, written
from tests.inputs.read.fuzz import damaged, survives
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import kernels
from tracekit.trace.trace import TORN

RECORDS = [
    *header(10),
    entry(1, 1),
    state(1, 0, 1),
    entry(2, 2),
    state(2, 11, 1),
    snapshot(1, 1),
    state(2, 11, 2),
]
SEGMENT = frames(RECORDS)
COUNT = st.integers(0, 2) | st.integers(0, 2**63 - 1)


@pytest.mark.parametrize("work", [0, 10**9])
@settings(max_examples=40, deadline=None)
@given(
    st.lists(
        st.tuples(
            COUNT, COUNT, st.integers(0, 2**64 - 1) | st.just(2**64 - 1) | st.binary(max_size=200)
        )
    )
)
def test_what_is_written_is_decoded(work: int, rows: list[tuple[int, int, int | bytes]]) -> None:
    data = frames(
        [
            *header(1),
            *(entry(t, i, v) if isinstance(v, bytes) else state(t, v, i) for t, i, v in rows),
        ]
    )
    out = np.empty((len(data), 4), np.int64)
    count, end, _ = kernels("binary.etcd_wal", work).decode(data, np.array(TABLE).data, out)
    expected = [[2, t, i, crc32c(v)] if isinstance(v, bytes) else [3, t, i, v] for t, i, v in rows]
    assert end == len(data) and out[2:count].view(np.uint64).tolist() == expected


def test_a_flipped_bit_in_a_command_is_an_error_with_its_location(tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match=r"(?s)TK230.*record 3 at byte 40"):
        read_trace(written(tmp_path / "0.wal", SEGMENT.replace(b"put", b"pwt", 1)))


@pytest.mark.slow
def test_no_damaged_byte_is_mistaken_for_a_torn_tail(tmp_path: Path) -> None:
    intact = read_trace(written(tmp_path / "0.wal", SEGMENT))
    for at in range(len(frames(RECORDS[:-1]))):
        data = SEGMENT[:at] + bytes([SEGMENT[at] ^ 16]) + SEGMENT[at + 1 :] + bytes(2048)
        try:
            trace = read_trace(written(tmp_path / "0.wal", data), "etcd-wal")
        except TracekitError as error:
            assert error.code in ("TK230", "TK201")
        else:  # padding
            assert list(map(trace.fields, range(len(trace)))) == list(
                map(intact.fields, range(len(intact)))
            )


@pytest.mark.parametrize(("cut", "zeros"), [(len(SEGMENT) + 3, 0), (700, 0), (512, 200_000)])
def test_a_torn_tail_is_reported_and_costs_no_verdict(cut: int, zeros: int, tmp_path: Path) -> None:
    data = frames([*RECORDS, entry(2, 3, b"x" * 2000)])[:cut] + bytes(zeros)
    trace = read_trace(written(tmp_path / "0.wal", data))
    assert (len(trace), trace.set_aside.counts, analyze(trace).exit_code) == (6, {TORN: 1}, 0)


def test_records_after_an_unwritten_sector_make_the_verdict_unknown(tmp_path: Path) -> None:
    data = frames([*RECORDS, entry(2, 3, b"x" * 2000), entry(2, 4)])
    assert (
        analyze(written(tmp_path / "0.wal", data[:512] + bytes(512) + data[1024:])).exit_code == 3
    )


@pytest.mark.slow
def test_segments_in_any_order_and_with_one_missing(tmp_path: Path) -> None:
    checksum = 0
    paths = []
    for i in range(12):
        records = [*header(10), state(1, 0, i), entry(1, i + 1)]
        paths.append(written(tmp_path / f"{i:016x}-{i:016x}.wal", frames(records, checksum)))
        checksum = crc32c(b"".join(payload for _, payload in records), checksum)
    for trace in (read_trace(tmp_path), joined(*reversed(paths))):
        assert len(trace) == 24 and not trace.run.partial and analyze(trace).exit_code == 0
    paths[4].unlink()
    assert read_trace(tmp_path).run.partial == {"a"} and not violated(read_trace(tmp_path))


@pytest.mark.parametrize(
    "records",
    [
        [entry(2, 3), entry(2, 4), entry(2, 3), entry(3, 4), state(3, 0, 4)],
        [snapshot(3, 90), state(3, 0, 90), entry(3, 91), state(3, 0, 91)],
        [snapshot(3, 90), entry(2, 3), state(2, 11, 3)],
    ],
    ids=["an entry written again", "a snapshot installed", "a crash while installing a snapshot"],
)
def test_rare_but_valid_records_hold(records: list[tuple[int, bytes]], tmp_path: Path) -> None:
    assert analyze(written(tmp_path / "0.wal", frames(RECORDS + records))).exit_code == 0


@pytest.mark.parametrize(
    ("other", "code"), [(frames(header(11, cluster=8)), "TK231"), (SEGMENT, "TK232")], ids=[1, 2]
)
def test_files_that_are_not_one_run(other: bytes, code: str, tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match=code):
        joined(written(tmp_path / "a.wal", SEGMENT), written(tmp_path / "b.wal", other))


ANY_RECORD = (
    st.builds(entry, COUNT, COUNT)
    | st.builds(state, COUNT, COUNT, COUNT)
    | st.builds(snapshot, COUNT, COUNT)
)


@settings(
    max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(damaged(SEGMENT) | st.lists(ANY_RECORD).map(lambda records: frames(header(1) + records)))
def test_fuzzed_input_does_not_crash_the_reader(tmp_path: Path, data: bytes) -> None:
    for trace in survives(formats()["etcd-wal"], tmp_path, data):
        analyze(trace)


def announcement(member: int, name: str) -> bytes:
    """A ``ClusterMemberAttrSetRequest`` after a header, for a member whose id takes one byte."""
    attributes = b"\n%c%b\x12\x08http://x" % (len(name), name.encode())
    request = b"\x08%c\x12%c%b" % (member, len(attributes), attributes)
    return b"\xa2\x06\x02\x08\x01\xaa\x51%c%b" % (len(request), request)


@pytest.mark.parametrize("announced", [True, False])
def test_folders_of_one_cluster_are_one_run(announced: bool, tmp_path: Path) -> None:
    names = [announcement(10, "ten"), announcement(11, "eleven")] if announced else [b"a", b"b"]
    for member in (10, 11):
        folder = tmp_path / str(member) / "member" / "wal"
        folder.mkdir(parents=True)
        entries = [
            entry(1, index, command)
            for index, command in enumerate([*names, b"put %d" % member], 1)
        ]
        written(folder / "0.wal", frames([*header(member), *entries, state(1, 0, 3)]))
    result = tracekit.analyze([tmp_path / "10", tmp_path / "11"])
    assert result.exit_code == 1
    assert set(read_trace(tmp_path / "10").processes) == {"ten" if announced else "a"}

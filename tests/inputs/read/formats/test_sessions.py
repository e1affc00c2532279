"""The formats of AWDIT, Plume, PolySI, Cobra and dbcop."""

import gzip
import json
import struct
from pathlib import Path
from random import Random
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.inputs.read.formats.sessions import (
    FILES,
    Session,
    cobra_log,
    dbcop_bincode,
    dbcop_json,
    write,
)
from tests.inputs.read.fuzz import damaged, survives
from tracekit.analysis.whole import analyze
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NAMES = [*FILES, "cobra"]
SKEW: list[Session] = [
    [(True, [("w", 1, 1), ("w", 2, 2)]), (True, [("r", 2, 2), ("w", 1, 3)])],
    [(True, [("r", 1, 1), ("w", 2, 4)])],
]
SKEW_AS_TEXT = {
    "plume": b"r(1,0,0,0)\nw(2,1,0,0)\nr(2,0,1,1)\nw(1,1,1,1)\n",
    "awdit": b"w 1 0\nw 2 0\n-----\nr 1 0\nw 2 1\n=====\nr 2 0\nw 1 1\n",
    "dbcop-text": b"// dashes end a session\n[x==? y:=1] [y:=2]!\n---\n[y==? x:=1]\n",
    "dbcop-json": b"""[
[{"events": [{"Read": {"variable": 1, "version": null}}, {"Write": {"variable": 2, "version": 1}}], "committed": true}],
[{"events": [{"Read": {"variable": 2, "version": null}}, {"Write": {"variable": 1, "version": 2}}], "committed": true}]]
""",
}


def sessions_of(trace: Trace) -> list[Session]:
    found: dict[int, Session] = {}
    for row in range(len(trace)):
        recorded: Any = trace.fields(row)["txn"]
        steps = [
            (s["f"], int(str(s["key"]).lstrip("k")), int(s["value"] or 0) or None) for s in recorded
        ]
        found.setdefault(int(trace.process[row]), []).append(
            (bool(trace.kind[row] == Kind.OK), steps)
        )
    return list(found.values())


def read(folder: Path, data: bytes) -> Trace:
    (folder / "history").write_bytes(data)
    return read_trace(folder / "history")


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_written_sessions_are_recognized_and_read_back(name: str, tmp_path: Path) -> None:
    random = Random(name)

    def txn(largest: int) -> Any:
        ok = name in ("awdit", "cobra") or random.random() < 0.8
        fs = random.choices("rw", k=random.randint(1, 4) if ok or name != "plume" else 1)
        initial = name != "awdit" and random.random() < 0.3
        return ok, [
            (f, random.randint(0, largest), None if initial and f == "r" else largest) for f in fs
        ]

    for number, largest in enumerate([9, 2**63 - 1, 2**40 if name == "cobra" else 2**64 - 1] * 3):
        sessions = [
            [txn(largest) for _ in range(random.randint(1, 3))]
            for _ in range(random.randint(1, 12))
        ]
        trace = read_trace(write(name, sessions, tmp_path / str(number)))
        assert sessions_of(trace) == sessions and not trace.set_aside.count
        assert trace.processes == tuple(f"s{n + 1}" for n in range(len(sessions)))
        assert (
            trace.run.model
            == f"rw-register:initial={0 if name in ('plume', 'dbcop-bincode') else 'nil'}"
        )


@pytest.mark.parametrize(
    "data",
    [
        b"\xef\xbb\xbf\r\n=\r\n w 1 1\r\nw\t2  02 \r\n-\r\n--\r\nr 2 2\r\nw 1 3\r\n-\r\n==\r\n\r\nr 1 1\r\nw 2 4",
        b"w(1,1,7,5)\nr(1, 1, 3, 5)\nw(2,2,7,5)\n\nr(2,2,7,0)\nw(2,4,3,5)\r\nw(1,3,7,0)",
        b"// [k9:=9] - first\n[k1:=1 k2:=2][ k2==2  k1:=3 ] // x\n-\n\n[k1==1 k2:=4]",
        json.dumps(
            {"params": {"id": 0}, "info": "", "data": [[], *json.loads(dbcop_json(SKEW))]}, indent=2
        ).encode(),
        gzip.compress(dbcop_bincode(SKEW), mtime=0),
        dbcop_json(SKEW).replace(b'"variable": 1, "version": 3', b'"version": 3, "variable": 1'),
    ],
    ids=[*FILES, "members in a different order"],
)
def test_alternative_spellings_give_the_same_sessions(data: bytes, tmp_path: Path) -> None:
    assert sessions_of(read(tmp_path, data)) == SKEW


@pytest.mark.parametrize(
    ("name", "lines"), [("awdit", [1, 4, 7]), ("plume", [1, 3, 5]), ("dbcop-text", [1, 2, 4])]
)
def test_a_transaction_knows_its_first_line(name: str, lines: list[int], tmp_path: Path) -> None:
    trace = read(tmp_path, FILES[name](SKEW))
    assert [trace.source(row) for row in range(3)] == [f"history:{line}" for line in lines]


def test_json_may_be_one_line_of_megabytes(tmp_path: Path) -> None:
    assert len(read(tmp_path, dbcop_json([SKEW[0] * 5_000]))) == 10_000


def test_a_failed_step_is_not_part_of_a_commit(tmp_path: Path) -> None:
    (tmp_path / "history.bincode").write_bytes(dbcop_bincode(SKEW)[:-2] + b"\0\1")
    assert sessions_of(read_trace(tmp_path)) == [SKEW[0], [(True, [("r", 1, 1)])]]


def test_cobras_times_signals_and_idle_sessions(tmp_path: Path) -> None:
    signal = struct.pack(">cqcqqqqcq", b"S", 9, b"R", 0xBEBEEBEE, 0x23332333, 5, 0, b"C", 9)
    for name, log in enumerate(
        [cobra_log(SKEW[0], time=(10**12).to_bytes(8)), b"", cobra_log(SKEW[1]) + signal]
    ):
        (tmp_path / f"T{name}.log").write_bytes(log)
    assert sessions_of(read_trace(tmp_path)) == SKEW
    with pytest.raises(TracekitError, match="name the folder") as caught:
        read_trace(tmp_path / "T0.log")
    assert caught.value.code == "TK247"


MALFORMED = [
    (b"w 1 1\n\n--=--\nr 1 1\n", "TK245", "line 3"),
    (b"w 1 1\nr 1 -1\n", "TK245", "line 2"),
    (b"w(1,1,0,0)\nr(1,1,0", "TK245", "line 2"),
    (b"[x:=1]\n[x:=?]", "TK245", "line 2"),
    (dbcop_json(SKEW).replace(b'"version": 3', b'"value": 3'), "TK246", "session 1, transaction 2"),
    (dbcop_json(SKEW).replace(b"committed", b"success"), "TK246", "session 1, transaction 1"),
    (dbcop_json(SKEW)[:-9], "TK246", "line 1 column"),
    (dbcop_json(SKEW).replace(b": 3", b': "three"'), "TK246", "transaction 2"),
    (dbcop_json([[(True, [])]]), "TK201", "no transaction"),
    (dbcop_bincode(SKEW)[:-1], "TK246", "the end of the file"),
    (dbcop_bincode(SKEW) + b"\0", "TK246", "more data"),
    (dbcop_bincode(SKEW)[:-1] + b"\7", "TK246", "0 or 1"),
    (cobra_log(SKEW[0])[:-1], "TK246", "byte 68"),
    (cobra_log(SKEW[0])[:-1] + b"\7", "TK246", "byte 68"),
]


@pytest.mark.parametrize(
    ("data", "code", "says"), MALFORMED, ids=[says for _, _, says in MALFORMED]
)
def test_malformed_input_is_located(data: bytes, code: str, says: str, tmp_path: Path) -> None:
    with pytest.raises(TracekitError, match=says) as caught:
        read(tmp_path, data)
    assert caught.value.code == code


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", NAMES)
@settings(
    max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(data=st.data())
def test_damaged_files_are_survived(name: str, tmp_path: Path, data: st.DataObject) -> None:
    sample = FILES[name](SKEW) if name in FILES else cobra_log(SKEW[0])
    survives(formats()[name], tmp_path, data.draw(damaged(sample)))


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("name", NAMES)
def test_a_write_skew_in_each_format(name: str, tmp_path: Path) -> None:
    if name in ("cobra", "dbcop-bincode"):
        trace = read_trace(write(name, SKEW, tmp_path / "history"))
    else:
        trace = read(tmp_path, SKEW_AS_TEXT[name])
    (required,) = analyze(trace).required
    assert (required.check, required.violations[0].anomaly) == ("isolation.serializable", "G2-item")
    assert analyze(trace, expect="strong-session-snapshot").exit_code == 0


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("data", "verdict"), [
    (b"w(5,0,0,0)\nw(6,0,0,0)\nr(5,0,1,1)\nw(6,1,1,1)\nr(6,0,2,2)\nw(5,1,2,2)\n", "violated"),
    (b"w(5,0,0,0)\nr(5,0,1,1)\nr(6,0,1,1)\nw(6,1,1,1)\n", "holds"),
    (b"w(5,0,0,-1)\nr(5,0,1,1)\nw(6,1,1,1)\n", "holds"),
    (b"[p==0 q==? p:=1]\n---\n[p==1 q==0]\n", "holds"),
    (b"[p==0 q:=1]\n---\n[q==? p:=1]\n", "violated"),
    (b"[p:=0 q:=0]\n---\n[p==0 q:=1]\n---\n[q==0 p:=1]\n", "violated"),
    (b'[[{"events": [{"Read": {"variable": 1, "version": 0}}], "committed": true}]]', "holds"),
])  # fmt: skip
def test_zero_is_the_initial_value_unless_somebody_writes_it(
    data: bytes, verdict: str, tmp_path: Path
) -> None:
    assert str(analyze(read(tmp_path, data)).verdict) == verdict

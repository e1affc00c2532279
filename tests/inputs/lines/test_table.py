"""The columns of the table of lines."""

import json
import random
import uuid

import numpy as np
import pyarrow as pa
import pytest

from tracekit.inputs.lines import shapes
from tracekit.inputs.lines.levels import Level
from tracekit.inputs.lines.stacks import find_causes
from tracekit.inputs.lines.table import LineTable
from tracekit.inputs.parse.times.rollovers import DAY


def table_of(*lines):
    return LineTable("run.log", np.arange(1, len(lines) + 1), pa.array(lines, pa.large_string()))


@pytest.mark.sweep(quick=7)
@pytest.mark.parametrize(
    "stamp",
    [
        "2031-05-06T21:07:09.123Z",
        "2031-05-06T21:07:09+02:00",
        "2031/05/06 21:07:09",
        "[2031-05-06 21:07:09,123]",
        "06.05.2031 21:07:09",
        "5/6/2031 9:07:09 PM",
        "31/05/06 21:07:09",
        "06 May 2031 21:07:09.123",
        "May  6 21:07:09",
        "21:07:09.123456",
        'time="2031-05-06T21:07:09Z"',
        "1935868029.123",
    ],
)
def test_the_time_is_read_as_written_and_left_out_of_the_quote(stamp):
    table = table_of(f"{stamp} lease ends at 23:00:00")
    assert table.times.local[0] % DAY // 10**9 == 21 * 3600 + 7 * 60 + 9
    assert table.message(0) == "lease ends at 23:00:00"


def test_lines_that_leave_out_the_zone_can_be_compared_with_those_that_name_it():
    lines = ["2031-05-06T09:00:01-0700 a", "2031/05/06 09:00:02 b", "2031-05-06T09:00:03-0700 c"]
    assert np.diff(table_of(*lines).times.comparable).tolist() == [10**9] * 2
    lines = ["2031-05-06T09:00:01-0700 a", "2031-05-06T16:00:02Z b"]
    assert np.diff(table_of(*lines).times.comparable).tolist() == [10**9]


@pytest.mark.parametrize(
    "line", ["lease ends at 2031-05-07 23:00:00", "/store/20310506T090000/n0.log"]
)
def test_a_time_within_a_message_stays_there(line):
    table = table_of("2031-05-06 09:00:00 a", "2031-05-06 09:00:01 b", line)
    assert (table.message(2), table.times.utc[2]) == (line, 0)


LEVELS = {
    "09:00:00 [ERR] no route": Level.ERROR,
    "09:00:00 INFO the peer said ERROR": Level.INFO,
    "09:00:00 0 [Warning] slow": Level.WARN,
    "E0506 09:00:00.000000 7 a.go:3] no route": Level.ERROR,
    "W310506 09:00:00.000000 7 a.go:3 slow": Level.WARN,
    "2031-05-06 09:00:00.1 C | main: no port": Level.FATAL,
    "7:M 06 May 2031 09:00:00.000 * ready": Level.INFO,
    "09:00:00\terror\ta.go:3\tno route": Level.ERROR,
    'msg="no ERROR here" level=debug': Level.DEBUG,
    '{"msg":"an ERROR is quoted","level":"info"}': Level.INFO,
    '{"level":50,"msg":"no route"}': Level.ERROR,
    "[2031-05-06 09:00:00,123: WARNING/Worker-1] slow": Level.WARN,
    "Error: no port": Level.ERROR,
    "n1 sends its info to n2 without an error": Level.NONE,
    "09:00:00 E sends to F": Level.NONE,
}


def test_the_level_is_read_from_the_header():
    assert dict(zip(LEVELS, table_of(*LEVELS).levels, strict=True)) == LEVELS


@pytest.mark.parametrize(
    ("stack", "cause"),
    [
        (["a.BadException: x", "\tat a.B.c(B.java:3)", "Caused by: a.Worse: y", "\t... 3 more"], 3),
        (
            [
                "Traceback (most recent call last):",
                '  File "a.py", line 3',
                "    f()",
                "db.Gone: x",
            ],
            4,
        ),
        (["goroutine 7 [running]:", "kv.(*S).put(0x1)", "\t/src/kv.go:3 +0x1"], -1),
        (["Caused by:", "    the port is taken"], 2),
        (["\tretries = 3", "\tport = 7"], -1),
    ],
)
def test_a_stack_trace_belongs_to_its_line(stack, cause):
    table = table_of("09:00:00 ERROR no luck", *stack, "09:00:01 INFO next")
    assert table.heads.tolist() == [0] * (len(stack) + 1) + [len(stack) + 1]
    assert find_causes(table.texts, table.heads)[0] == cause


@pytest.mark.parametrize(
    "lines",
    [
        ["start", "  n1 sends", "  n2 receives"],
        ["09:00:00 start", "   9:00:01 n1 sends"],
        ["start", "rf.commit(3)"],
        ["IOError: a", "IOError: b"],
        ["09:00:00 INFO fine", "Traceback (most recent call last):"],
        ["09:00:00 n1 sends", "    kv_test.go:9: wrong value"],
    ],
)
def test_other_lines_stand_alone(lines):
    assert table_of(*lines).is_head.all()


def test_the_keys_of_json_and_of_logfmt_are_one_object():
    lines = [
        '{"a":"1","b":"x y"}',
        'a=1 b="x y"',
        'INFO sent a=1, b="x y" twice',
        'INFO\tsent\t{"a": "1", "b": "x y"}',
    ]
    *records, plain = table_of(*lines, "no keys").records.to_pylist()
    assert list(map(json.loads, records)) == [{"a": "1", "b": "x y"}] * len(lines)
    assert plain is None


def test_the_message_and_the_error_come_first():
    table = table_of(
        '{"level":"warn","ts":1.5,"caller":"a.go:4","peer":2,"msg":"lost peer","error":"EOF"}',
        '{"message":"no\\nroute","to":["né"],"ts":1.5}',
        '{"s":"E","id":3,"msg":"lost peer","attr":{"id":2,"error":"EOF"}}',
    )
    assert table.message(0) == '[warn] lost peer error="EOF" peer=2'
    assert table.message(1) == 'no route to=["né"]'
    assert table.message(2) == '[E] lost peer error="EOF" attr.id=2 id=3'


@pytest.mark.parametrize("line", ['{"term":3}', '{"msg":{"term":3}}', '{"msg":"cut', "{n1} fails"])
def test_a_line_without_a_message_is_quoted_as_it_is(line):
    assert table_of(line).message(0) == line


def test_lines_that_differ_in_dates_and_ids_have_one_shape():
    draw = random.Random(1)
    ids = [uuid.UUID(int=draw.getrandbits(128)) for _ in range(500)]
    lines = [f"{draw.choice(['May 31', 'Jun  1'])} 09:00:00 n1 takes job {id}" for id in ids]
    assert table_of(*lines).shapes.labels == ["takes job"]


def test_the_kernel_gives_the_same_shapes(monkeypatch):
    draw = random.Random(1)
    parts = ["put", "get", "added", "face", "n1", "7", "é", "节", " ", " ", "-", "_", "=", "."]
    lines = pa.array("".join(draw.choices(parts, k=4)) for _ in range(5000))
    expected = shapes.find_shapes(lines).texts().to_pylist()
    monkeypatch.setattr(shapes, "KERNEL_FROM", 0)
    assert shapes.find_shapes(lines).texts().to_pylist() == expected

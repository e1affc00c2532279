"""Which spellings of a number are one value, in every format that spells them."""

from decimal import Decimal
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.files import follow_files
from tests.analysis.follow.logs import END, append
from tests.analysis.parts.forcing import force_parts
from tests.formats.tables.spellings import HEADER, MAPPINGS
from tests.inputs.support import run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

DIFFERENT = [
    ("1.1", "1.10"),
    ("1.10", "1.1"),
    ("1", "1.0"),
    ("1.0", "1.00"),
    ("1.5e3", "1500"),
    ("250.000000000000000001", "250.000000000000000002"),
    ("-9223372036854775809", "-9223372036854775810"),
    ("[1.1]", "[1.10]"),
]
RESPELLED = [
    ("1", "1.0"),
    ("1.0", "1"),
    ("2.50", "2.5"),
    ("8.1e-05", "0.000081"),
    ("0.1", "0.10000000000000001"),
]
LINES = {
    "csv": "{0},{1},{2},{3},{4}",
    "jsonl": '{{"process":"{0}","kind":"{1}","f":"{2}","key":"{3}","value":{4},"time_ns":{5}}}',
    "edn": "{{:process {0}, :type :{1}, :f :{2}, :key :{3}, :value {4}}}",
    "json": '{{"process":{0},"type":"{1}","f":"{2}","key":"{3}","value":{4}}}',
}
READERS = [*((format, ()) for format in LINES), ("csv", "m.toml"), ("jsonl", "m.toml")]


def lines_of(calls, format="jsonl"):
    """calls: such as ``write x 1``. They follow each other."""
    nil = {"csv": "", "edn": "nil"}.get(format, "null")
    lines = [f"{HEADER}\n"] if format == "csv" else []
    for number, call in enumerate(calls):
        f, key, value = call.split()
        for kind, shown in (("invoke", nil if f == "read" else value), ("ok", value)):
            lines.append(LINES[format].format(number % 3, kind, f, key, shown, len(lines)) + "\n")
    return lines


def exit_code(calls, format="jsonl", mapping=(), **options):
    save({"run": "".join(lines_of(calls, format)), "m.toml": MAPPINGS.get(format, "")})
    return tracekit.analyze("run", format=mapping, **options).exit_code


@pytest.mark.parametrize(("format", "mapping"), READERS)
def test_two_written_spellings_are_two_values(format, mapping):
    for old, new in DIFFERENT:
        writes = [f"write x {old}", f"write x {new}"]
        assert exit_code([*writes, f"read x {old}"], format, mapping) == 1, old
        assert exit_code([*writes, f"read x {new}"], format, mapping) == 0, old


@pytest.mark.parametrize(("format", "mapping"), READERS)
def test_a_read_may_respell_the_only_matching_write(format, mapping):
    for written, read in RESPELLED:
        assert (
            exit_code(["write x 7", f"write x {written}", f"read x {read}"], format, mapping) == 0
        ), written


@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ('write x "1.0.3"; write x 1.10; read x 1.1', 1),
        ('write y "bob"; write x 1; read x 1.0', 0),
        ("write x 1.000000000000000001; read x 1.000000000000000002", 1),
        ("write x 1.000000000000000001; read x 1.0000000000000000010", 0),
        ("write y 1; write x 1.0; read x 1", 0),
        ("write x 1; cas x [1.0,2]; read x 2.0", 0),
        ("write x 1.1; cas x [1.1,1.10]; read x 1.1", 1),
        ('write x {"id":1,"price":1.0}; read x {"id":1,"price":1}', 0),
        ('write x {"v":1.1}; write x {"v":1.10}; read x {"v":1.1}', 1),
        ("add x 1; add x 1.0; read x 2", 0),
        ("add x 1.1; add x 1.10; read x [1.1]", 1),
    ],
)
def test_only_rival_spellings_stay_apart(calls, expected):
    assert exit_code(calls.split("; ")) == expected


@pytest.mark.parametrize("field", ["txn", "value"])
@pytest.mark.parametrize(("read", "expected"), [("1.1", 1), ("1.10", 0)])
def test_transactions_keep_spellings_apart(field, read, expected):
    lines = lines_of(
        ['txn x [["w","x",1.1]]', 'txn x [["w","x",1.10]]', f'txn x [["r","x",{read}]]']
    )
    save({"run": "".join(lines).replace('"key":"x","value"', f'"{field}"')})
    assert tracekit.analyze("run", check="isolation.strict-serializable").exit_code == expected


@pytest.mark.parametrize(("old", "new"), [("1.1", "1.10"), ("1", "1.0"), DIFFERENT[5]])
def test_spellings_survive_separate_logs_conversion_and_shrinking(old, new):
    lines = lines_of([f"write x {old}", f"write x {new}", f"read x {old}"])
    save(
        {f"logs/{client}.jsonl": "".join(lines[2 * client : 2 * client + 2]) for client in range(3)}
    )
    assert run("analyze logs")[0] == 1
    for command in (
        "convert logs -o a.parquet",
        "convert logs -o a.jsonl",
        "convert logs -o a.csv",
    ):
        assert run(command)[0] == 0
        assert run(f"analyze {command.split()[-1]}")[0] == 1, command
    for command in (
        "convert logs -o a.edn",
        "shrink logs -o b.jsonl",
        "shrink logs --anonymize -o c.jsonl",
    ):
        assert run(command)[0] == 0
        assert run(f"analyze {command.split()[-1]}")[0] == 1, command


def test_the_output_says_why_spellings_differ():
    save({"run": "".join(lines_of(["write x 1.1", "write x 1.10", "read x 1.1"]))})
    assert (
        "1.10 and 1.1 are different values, since the run writes several" in run("analyze run")[1]
    )


def test_a_column_of_whole_floats_is_still_read_as_integers():
    assert exit_code(["write x 1.0", "read x 1.0"], "csv", "m.toml") == 0
    assert tracekit.read_trace("run", "m.toml").fields(0)["value"] == 1


def test_python_decimals_are_not_rounded_together():
    old, new = map(Decimal, DIFFERENT[5])
    calls = [("a", "write", "x", old, 1, 2), ("a", "write", "x", new, 3, 4)]
    assert tracekit.analyze([*calls, ("b", "read", "x", old, 5, 6)]).exit_code == 1
    assert tracekit.analyze([*calls, ("b", "read", "x", new, 5, 6)]).exit_code == 0


@pytest.mark.parametrize(("old", "new"), [("1.1", "1.10"), ("1", "1.0")])
def test_spellings_stay_apart_in_parts_and_while_following(old, new, monkeypatch):
    force_parts(monkeypatch, 20)
    others = [f"write y {number}" for number in range(30)]
    for read, expected in ((old, 1), (new, 0)):
        save(
            {
                "run": "".join(
                    lines_of([*others, f"write x {old}", f"write x {new}", f"read x {read}"])
                )
                + END.decode()
            }
        )
        assert run("analyze run")[0] == expected
        assert follow_files(["run"])[0].exit_code == expected


def test_a_forgotten_write_of_the_other_spelling_blocks_a_pass():
    others = [f"write x {number}" for number in range(2, 60)]
    lines = lines_of(["write x 1.1", *others, "write x 1.10", "read x 1.1"])
    save({"run": "".join(lines[:-4])})
    result, _ = follow_files(
        ["run"], lambda: append(Path("run"), "".join(lines[-4:]).encode() + END), horizon=5
    )
    assert result.exit_code == 3


@pytest.mark.parametrize(
    "line", ['client=a op={} key=x value="{}" start_ms={} end_ms={}', 'a,{},x,"{}",{},{}']
)
def test_quoted_spaces_belong_to_the_value(line):
    header = "client,op,key,value,start_ms,end_ms\n" if "," in line else ""
    for read, expected in (("red green ", 0), ("redgreen", 1)):
        calls = [("append", "red ", 10, 20), ("append", "green ", 30, 40), ("get", read, 50, 60)]
        save({"run": header + "".join(line.format(*call) + "\n" for call in calls)})
        assert run("analyze run")[0] == expected

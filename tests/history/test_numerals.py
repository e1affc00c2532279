"""Which spellings of a number are one value, in every format that spells them."""

import re
from decimal import Decimal
from pathlib import Path
from random import Random

import pytest

import tracekit
from tests.analysis.follow.files import follow_files
from tests.analysis.follow.logs import END, append
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.tables.spellings import HEADER, MAPPINGS
from tests.inputs.support import run, save

pytestmark = pytest.mark.usefixtures("in_own_folder")

DOUBTFUL = [
    ("1.1", "1.10"),
    ("1.10", "1.1"),
    ("1", "1.0"),
    ("1.0", "1.00"),
    ("1.5e3", "1500"),
    ("[1.1]", "[1.10]"),
]
DIFFERENT = [
    ("250.000000000000000001", "250.000000000000000002"),
    ("-9223372036854775809", "-9223372036854775810"),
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
    """calls: such as ``write x 1``. They follow each other. ``write x 1 fail`` fails."""
    nil = {"csv": "", "edn": "nil"}.get(format, "null")
    lines = [f"{HEADER}\n"] if format == "csv" else []
    for number, call in enumerate(calls):
        f, key, value, outcome, *_ = [*call.split(), "ok"]
        for kind, shown in (("invoke", nil if f == "read" else value), (outcome, value)):
            lines.append(LINES[format].format(number % 3, kind, f, key, shown, len(lines)) + "\n")
    return lines


def exit_code(calls, format="jsonl", mapping=(), **options):
    save({"run": "".join(lines_of(calls, format)), "m.toml": MAPPINGS.get(format, "")})
    return tracekit.analyze("run", format=mapping, **options).exit_code


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(("format", "mapping"), READERS)
def test_a_stale_read_of_another_written_spelling_never_passes(format, mapping):
    for old, new in DOUBTFUL + DIFFERENT:
        expected = 3 if (old, new) in DOUBTFUL else 1
        writes = [f"write x {old}", f"write x {new}"]
        assert exit_code([*writes, f"read x {old}"], format, mapping) == expected, old
        assert exit_code([*writes, f"read x {new}"], format, mapping) == 0, old


@pytest.mark.slow
@pytest.mark.parametrize(("format", "mapping"), READERS)
def test_a_read_may_respell_the_only_matching_write(format, mapping):
    for written, read in RESPELLED:
        assert (
            exit_code(["write x 7", f"write x {written}", f"read x {read}"], format, mapping) == 0
        ), written


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        ('write x "1.0.3"; write x 1.10; read x 1.1', 3),
        ('write y "bob"; write x 1; read x 1.0', 0),
        ("write x 1.000000000000000001; read x 1.000000000000000002", 1),
        ("write x 1.000000000000000001; read x 1.0000000000000000010", 0),
        ("write y 1; write x 1.0; read x 1", 0),
        ("write x 1; cas x [1.0,2]; read x 2.0", 0),
        ("write x 1.1; cas x [1.1,1.10]; read x 1.1", 3),
        ('write x {"id":1,"price":1.0}; read x {"id":1,"price":1}', 0),
        ('write x {"v":1.1}; write x {"v":1.10}; read x {"v":1.1}', 3),
        ("add x 1; add x 1.0; read x 2", 0),
        ("add x 1.1; add x 1.10; read x [1.1]", 3),
        ("add x 1.1; add x 1.10; read x [1.1,1.10]", 0),
        ('write x {"a":1,"b":1.0}; write x {"a":1.0,"b":1.0}; read x {"a":1,"b":1.0}', 3),
        ('write x 2; read x 2.0; write x "3-beta"; write x 3; write x 3.0; read x 3', 3),
        ('add x "a"; add x 1.10; read x ["a",1.1]', 3),
        ('write y "lamp"; write x 2.5; read x 2.50', 0),
        ("write y 2.5; write y 2.50; write x 2.5; read x 2.50", 0),
        ('write x "lamp" fail; write x 2.5; read x 2.50', 0),
        ("write x 1; write x 1.0 fail; read x 1.0", 0),
        ("write x 1.1; write x 1.10 info; read x 1.10; read x 1.1", 3),
        ('write x "none"; write x 1; read x 1.0', 0),
        ("write x 1; read x 1.0; write x 2; read x 2.0; write x 1.0", 0),
        ("write x 2; read x 2.0; write x 1.1; write x 1.10; read x 1.1", 3),
        ("write x 1.1; write x 1.10; write x 2; read x 1.1", 1),
        ('write x "a,1.1,b"; write x "a,1.10,b"; read x "a,1.10,b"', 0),
        ("write x 1.00000000000000000001; read x 1", 1),
    ],
)
def test_only_a_keys_own_values_put_its_spellings_in_doubt(calls, expected):
    assert exit_code(calls.split("; ")) == expected


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("field", ["txn", "value"])
@pytest.mark.parametrize(("read", "expected"), [("1.1", 3), ("1.10", 0)])
def test_transactions_keep_spellings_apart(field, read, expected):
    lines = lines_of(
        ['txn x [["w","x",1.1]]', 'txn x [["w","x",1.10]]', f'txn x [["r","x",{read}]]']
    )
    save({"run": "".join(lines).replace('"key":"x","value"', f'"{field}"')})
    assert tracekit.analyze("run", check="isolation.strict-serializable").exit_code == expected


@pytest.mark.parametrize(("read", "expected"), [("[1.1,1.10]", 0), ("[1.1,1.1]", 3)])
def test_a_list_may_hold_both_spellings(read, expected):
    steps = ['["append","x",1.1]', '["append","x",1.10]', f'["r","x",{read}]']
    assert exit_code([f"txn x [{step}]" for step in steps], expect="serializable") == expected


def save_stale_read(old, new):
    """Each client has a log of its own."""
    lines = lines_of([f"write x {old}", f"write x {new}", f"read x {old}"])
    # Each line's number becomes a second of some day.
    lines = [re.sub(r'("time_ns": ?)(\d)', r"\g<1>180000000\g<2>000000000", line) for line in lines]
    for client in range(3):
        save({f"logs/{client}.jsonl": "".join(lines[2 * client : 2 * client + 2])})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "expected"), [("1.1", "1.10", 3), ("1", "1.0", 3), (*DIFFERENT[0], 1)]
)
def test_spellings_survive_separate_logs_and_conversion(old, new, expected):
    save_stale_read(old, new)
    assert run("analyze logs")[0] == expected
    for name in ("a.parquet", "a.jsonl", "a.csv", "a.edn"):
        assert run(f"convert logs -o {name}")[0] == 0
        assert run(f"analyze {name}")[0] == expected, name


@pytest.mark.slow
@pytest.mark.parametrize(("old", "new"), [("1.1", "1.10"), ("1", "1.0"), DIFFERENT[0]])
def test_spellings_that_matter_survive_shrinking(old, new):
    save_stale_read(old, new)
    save({"tracekit.toml": "assume.spelling_matters = true"})
    for option in ("", "--anonymize"):
        assert run(f"shrink logs {option} -o small{option}.jsonl")[0] == 0
        assert run(f"analyze small{option}.jsonl --no-config")[0] == 1, option


@pytest.mark.slow
@pytest.mark.parametrize(("answer", "expected"), [("true", 1), ("false", 0)])
def test_the_output_names_the_spellings_and_the_setting_that_decides(answer, expected):
    save_stale_read("1.1", "1.10")
    setting = f"assume.spelling_matters = {answer}"
    _, output = run("analyze logs")
    assert "both 1.1 and 1.10 were written to one key" in output
    assert setting in output
    save({"tracekit.toml": setting})
    assert run("analyze logs")[0] == expected


def draw_calls(random, respell):
    """The calls of a correct store. respell: how it returns what was written."""
    values = ["1", "1.0", "1.1", "1.10", "2.5", "2.50", '"lamp"']
    stored = {}
    calls = []
    for key in random.choices("xy", k=6):
        value = random.choice(values)
        outcome = random.choice(["ok", "ok", "fail"])
        if outcome == "ok":
            stored[key] = value
        calls.append(f"write {key} {value} {outcome}")
        calls.append(f"read {key} {respell(stored.get(key, 'null'))}")
    return [*calls, "write z 7", "read z 7"]


@pytest.mark.slow
def test_a_correct_store_is_never_accused_however_it_prints_numbers(search):
    def with_two_decimals(value):
        return f"{float(value):.2f}" if value[0].isdigit() else value

    for seed in search.trials(100):
        assert exit_code(draw_calls(Random(seed), str)) == 0, seed
        assert exit_code(draw_calls(Random(seed), with_two_decimals)) in (0, 3), seed


@pytest.mark.parametrize("format", ["edn", "json"])
def test_repeated_long_documents_keep_their_identity(format):
    colon = "," if format == "edn" else ":"
    old, new = (f'{{"note"{colon}"{"x" * 100}","price"{colon}{price}}}' for price in ("2.5", "3.5"))
    writes = [f"write x {old}", f"read x {old}", f"write x {new}"]
    assert exit_code([*writes, f"read x {new}"], format) == 0
    assert exit_code([*writes, f"read x {old}"], format) == 1


def test_documents_are_not_parsed_for_their_spellings(monkeypatch):
    monkeypatch.setattr("tracekit.history.numerals._rewrite", None)
    order = '{"price":2.0,"quantity":2}'
    assert exit_code([f"write x {order}", f"read x {order}"]) == 0


def test_a_column_of_whole_floats_is_still_read_as_integers():
    assert exit_code(["write x 1.0", "read x 1.0"], "csv", "m.toml") == 0
    assert tracekit.read_trace("run", "m.toml").fields(0)["value"] == 1


def test_python_decimals_are_not_rounded_together():
    old, new = map(Decimal, DIFFERENT[0])
    calls = [("a", "write", "x", old, 1, 2), ("a", "write", "x", new, 3, 4)]
    assert tracekit.analyze([*calls, ("b", "read", "x", old, 5, 6)]).exit_code == 1
    assert tracekit.analyze([*calls, ("b", "read", "x", new, 5, 6)]).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize(("old", "new"), [("1.1", "1.10"), ("1", "1.0")])
def test_spellings_stay_apart_in_parts_and_while_following(old, new, monkeypatch):
    force_parts(monkeypatch, 20)
    others = [f"write y {number}" for number in range(30)]
    for read, expected in ((old, 3), (new, 0)):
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


@pytest.mark.slow
def test_a_forgotten_write_of_the_other_spelling_blocks_a_pass():
    others = [f"write x {number}" for number in range(2, 60)]
    lines = lines_of(["write x 1.1", *others, "write x 1.10", "read x 1.1"])
    save({"run": "".join(lines[:-4])})
    result, _ = follow_files(
        ["run"], lambda: append(Path("run"), "".join(lines[-4:]).encode() + END), horizon=5
    )
    assert result.exit_code == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", ['client=a op={} key=x value="{}" start_ms={} end_ms={}', 'a,{},x,"{}",{},{}']
)
def test_quoted_spaces_belong_to_the_value(line):
    header = "client,op,key,value,start_ms,end_ms\n" if "," in line else ""
    for read, expected in (("red green ", 0), ("redgreen", 1)):
        calls = [("append", "red ", 10, 20), ("append", "green ", 30, 40), ("get", read, 50, 60)]
        save({"run": header + "".join(line.format(*call) + "\n" for call in calls)})
        assert run("analyze run")[0] == expected

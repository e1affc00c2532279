"""A value that a mapping or a line lacks does not mean nil, and an unknown outcome does not mean
success.
"""

import json

import pytest

from tests.inputs.read.mappings.tables import CALLS, HEADER, check, mapping
from tracekit.errors import TracekitError

pytestmark = pytest.mark.usefixtures("in_own_folder")

CORRECT = ["a,put,x,1,0,1", "b,get,x,1,3,4", "a,put,x,2,6,7", "b,get,x,2,9,10"]
STALE = [*CORRECT[:3], "b,get,x,1,9,10"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("right", "wrong"),
    [('argument = "value"\n', ""), ('answer = "value"\n', ""), ("argument", "arguments"), ("argument", "value"),
     ("answer", "anwser"), ("answer", "result"), ("key =", "keys ="), ("process", "proces")],
)  # fmt: skip
def test_a_missing_or_misspelled_part_of_a_call_is_named(right: str, wrong: str) -> None:
    for lines in (CORRECT, STALE):
        result = check(mapping("ms", calls=CALLS.replace(right, wrong)), lines)
        assert result.exit_code == 3 and f"`{right.split()[0]}`" in str(result)


def test_a_users_own_columns_raise_no_question() -> None:
    assert (
        check(
            mapping("ms", calls=CALLS + 'keys = "key"\nanswers = "op"\nhost = "client"\n'), STALE
        ).exit_code
        == 1
    )


@pytest.mark.parametrize(
    ("right", "wrong"),
    [("[csv]", '[csv]\ndelimeter = ";"'), ("[csv]", '[run]\nclaim = ["raft"]\n[csv]')],
)
def test_a_misspelled_setting_is_an_error(right: str, wrong: str) -> None:
    with pytest.raises(TracekitError, match="has no key"):
        check(mapping("ms").replace(right, wrong), CORRECT)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("row", "line"), [(2, "a,put,x,,6,7"), (2, "a,put,,2,6,7"), (3, "b,get,,1,9,10")]
)
def test_an_empty_cell_prevents_a_pass_and_is_located(row: int, line: str) -> None:
    lines = [*CORRECT[:row], line, *CORRECT[row + 1 :]]
    result = check(mapping("ms"), lines)
    assert result.exit_code == 3 and f"0.csv:{row + 2}" in str(result)
    elsewhere = [*(f"c,put,y,{k},{3 * k},{3 * k + 1}" for k in range(10, 22)), "c,get,y,10,90,91"]
    assert check(mapping("ms"), lines + elsewhere).exit_code == 1


def test_nil_that_is_spelled_out_or_declared() -> None:
    lines = ["a,put,x,1,0,1", "a,put,x,,3,4", "b,get,x,,6,7"]
    declared = CALLS.replace('argument = "value"', 'argument = { column = "value", nil = true }')
    assert check(mapping("ms", calls=declared), lines).exit_code == 0
    assert (
        check(
            mapping("ms", 'absent = ["NULL"]'), [line.replace(",,", ",NULL,") for line in lines]
        ).exit_code
        == 0
    )
    deleting = CALLS.replace(
        'f = "op"', 'f = { column = "op", values = { del = "put" }, keep = true }'
    )
    assert (
        check(
            mapping("ms", calls=deleting), [line.replace("put,x,,", "del,x,,") for line in lines]
        ).exit_code
        == 0
    )


@pytest.mark.slow
def test_an_empty_result_is_nil_unless_the_log_spells_nil_otherwise() -> None:
    lines = ["a,put,x,1,3,4", "b,get,x,,6,7"]
    assert check(mapping("ms"), lines).exit_code == 1
    text = mapping("ms", 'absent = ["nil"]')
    lines = ["b,get,x,nil,0,1", *lines]
    assert check(text, lines).exit_code == 3
    assert (
        check(
            text.replace('answer = "value"', 'answer = { column = "value", nil = true }'), lines
        ).exit_code
        == 1
    )


@pytest.mark.parametrize(("cell", "expected"), [("2", 0), ("nil", 1), ("two", 3)])
def test_a_result_that_a_pattern_does_not_capture(cell: str, expected: int) -> None:
    calls = CALLS.replace('answer = "value"', "answer = { column = 'value', pattern = '\\d+' }")
    assert (
        check(mapping("ms", calls=calls), [*CORRECT[:3], f"b,get,x,{cell},9,10"]).exit_code
        == expected
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("result", "expected"), [("-> 2", 0), ("-> (nil)", 1), ("-> 'two'", 3), ("", 3)]
)
def test_a_result_that_a_line_of_text_does_not_capture(result: str, expected: int) -> None:
    pattern = r"pattern = '^(?<start>\d+) (?<end>\d+) (?<client>\w) (?<op>\w+) (?<key>\w)(?: (?:-> )?(?<value>\d+))?'"
    text = mapping("ms").replace("[csv]", f"[text]\n{pattern}")
    assert check(text, ["0 1 a put x 2", f"3 4 b get x {result}"], header="").exit_code == expected


@pytest.mark.parametrize(("last", "expected"), [({"value": None}, 0), ({}, 3)])
def test_a_json_write_of_null_or_of_nothing(last: dict[str, None], expected: int) -> None:
    calls = [{"op": "put", "value": 1}, {"op": "put", **last}, {"op": "get", "value": None}]
    lines = [
        json.dumps({"client": "a", "key": "x", "start": 3 * k, "end": 3 * k + 1, **c})
        for k, c in enumerate(calls)
    ]
    assert check(mapping("ms").replace("[csv]", ""), lines, header="").exit_code == expected


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("outcome", "word", "expected"), [
    ('outcome = "how"', "ok", 1), ('outcome = "how"', "timeout", 0), ('outcome = "how"', "noted", 3),
    ('outcome = "how"', "stored", 1),
    ('outcome = "how"', "", 3), ('outcome = { column = "how", values = { ok = "ok" } }', "gone", 3),
    ('outcome = { column = "how", values = { ok = "ok", done = "okk" } }', "done", 3),
    ('status = "how"', "failed", 3), ('outcom = "how"', "fail", 3),
])  # fmt: skip
def test_the_outcome_of_an_unread_write_affects_the_verdict(
    outcome: str, word: str, expected: int
) -> None:
    lines = [f"{line},{word if k == 2 else 'ok'}" for k, line in enumerate(STALE)]
    assert (
        check(mapping("ms", calls=f"{CALLS}{outcome}\n"), lines, header=f"{HEADER},how").exit_code
        == expected
    )


@pytest.mark.parametrize(
    ("value", "expected"), [('value = "value"', 0), ("", 3), ('values = "value"', 3)]
)
def test_calls_and_responses_without_their_values(value: str, expected: int) -> None:
    lines = ["a,invoke,write,1", "a,ok,write,1", "b,invoke,read,", "b,ok,read,1"]
    text = f'[csv]\n[event]\nprocess = "who"\nkind = "type"\nf = "f"\n{value}'
    assert check(text, lines, header="who,type,f,value").exit_code == expected


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("right", "wrong"), [
    ('answer = "value"', 'answer = { column = "result", optional = true }'),
    ('answer = "value"', 'answer = { column = "value", when = { op = "read" } }'),
    ('argument = "value"', 'argument = { column = "value", when = { op = "write" } }'),
    ("key =", "object ="),
])  # fmt: skip
def test_a_source_that_misses_the_values(right: str, wrong: str) -> None:
    lines = [*CORRECT[:3], "c,put,y,5,8,9", "b,get,x,2,10,11"]
    assert check(mapping("ms", calls=CALLS.replace(right, wrong)), lines).exit_code == 3


def test_a_cas_without_its_new_value() -> None:
    calls = CALLS.replace(
        'argument = "value"',
        'argument = [{ list = ["old", "value"], when = { op = "cas" } }, "value"]',
    )
    lines = ["a,put,x,1,0,1,", "a,cas,x,,3,4,1", "a,get,x,2,6,7,"]
    assert check(mapping("ms", calls=calls), lines, header=f"{HEADER},old").exit_code == 3

"""Where a value ends, which unmatched lines are shown, and when the template is suspected."""

import json
import random

import pytest

from tests.inputs.read.descriptions.support import (
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    command,
    verdict,
)

STORE = ("{process} put {value} => write took=0", "{process} got {value} => read took=0")
LOCKS = ("{process} takes {lock} => grant", "{process} frees {lock} => release")
HINT = "the template may be wrong"


@pytest.mark.slow
@pytest.mark.parametrize(("written", "read"), [
    ("milk,{}", "milk,{}"),
    ("milk and {}, saved on n1", "milk and {}, served by n2"),
    ("milk,{} in 3 ms", "milk,{} from the cache"),
    ("milk {} ok", "milk {}"),
    ("milk;{}.", "milk;{}"),
])  # fmt: skip
def test_a_tail_that_a_read_in_another_file_repeats_is_part_of_the_value(written, read):
    values = ["tea", written.format("eggs"), written.format("rice")]
    writes = " / ".join(f"10:00:0{k} a put {value}" for k, value in enumerate(values))
    for seen, right in (("rice", HOLDS), ("eggs", UNKNOWN)):
        logs = {"a.log": writes, "b.log": f"10:00:05 b got {read.format(seen)}"}
        assert verdict(logs, *STORE) == right


@pytest.mark.slow
@pytest.mark.parametrize("remark", [" took {} ms", ", node=n{}", " ({}ms)", " OK"])
def test_remarks_that_repeat_by_chance_cost_no_verdict(remark):
    choose = random.Random(1).randrange
    calls = [f"{call} {k % 3}" for k in range(200) for call in ("a put", "b got")]
    assert verdict(" / ".join(call + remark.format(choose(3)) for call in calls), *STORE) == HOLDS
    command("convert", "run.log", "--line", STORE[0], "--line", STORE[1], "-o", "run.parquet")
    assert command("analyze", "run.parquet")[0] == HOLDS


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("values", "word"), [(3, "via"), (300, "via"), (300, "")])
def test_the_name_of_a_server_after_a_number_costs_no_verdict(values, word):
    choose = random.Random(1).choice
    calls = [f"{call} {k % values}" for k in range(300) for call in ("a put", "b got")]
    log = " / ".join(f"{call} {word} {choose(['north', 'south'])}" for call in calls)
    assert verdict(log, *STORE) == HOLDS


@pytest.mark.slow
def test_each_way_to_state_where_a_value_ends_decides():
    log = "a put tea / b got tea / a put milk,eggs / a put milk,rice / b got milk,eggs"
    assert "{value}{...}" in analyze(log, *STORE)[1]
    for stated, right in (("{value}{...}", HOLDS), ("{value...}", VIOLATED)):
        assert verdict(log, *(line.replace("{value}", stated) for line in STORE)) == right


def test_a_remark_after_some_numbers_costs_no_verdict():
    assert verdict("a put 5 / a put 6 / a put 5 (retry) / b got 5", *STORE) == HOLDS


@pytest.mark.slow
def test_a_few_longer_values_are_noticed_at_the_end_of_a_long_log():
    start = "".join(f"a put {k} / b got {k} / " for k in range(1500))
    assert verdict(f"{start}a put 7,8 / a put 7,9 / b got 7,8", *STORE) == UNKNOWN


def test_a_value_that_only_one_template_cuts_is_not_accused():
    whole = STORE[0].replace("{value}", "{value...}")
    assert verdict("a put 80 / a put 80 81 / b got 80 81 OK", whole, STORE[1]) == UNKNOWN


@pytest.mark.slow
def test_a_doubt_follows_a_placeholder_into_a_setting():
    line = "{process} did {index} {op} => apply command={op}"
    assert verdict("a did 1 set x / b did 1 set y", line) == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second", "right"), [
    ("printer 4", "printer 9", UNKNOWN),
    ("db on host1", "db on host2", VIOLATED),
    ("printer 4", "printer 4", VIOLATED),
    ("db (pid 4)", "db (pid 9)", VIOLATED),
    ("db owner=ann", "db owner=bob", VIOLATED),
])  # fmt: skip
def test_the_name_of_a_lock_may_have_several_words(first, second, right):
    log = f"a takes {first} / b takes {second} / a frees {first} / b frees {second}"
    assert verdict(log, *LOCKS) == right


def test_empty_quotes_are_a_value_unless_they_have_a_template_of_their_own():
    line = "has '{value...}' => state"
    assert column("has 'a b' / has ''", "replica.value", line) == ["a b", ""]
    assert column("has 'a b' / has ''", "replica.value", line, "has '' => ignore") == ["a b"]


def test_escaped_colors_are_removed_only_from_the_message():
    red = "\x1b[31m"
    record = json.dumps({"msg": f"{red}did go{red}", "args": red})
    line = "did {op} => apply index=1 command={op}{args}"
    assert column(record, "smr.command", line) == [f"go{red}"]


def test_a_rare_line_that_begins_like_a_template_is_shown_first():
    steps = ("queued", "routed", "cached", "checked")
    chatter = " / ".join(f"a got {step} value" for step in steps * 2)
    log = f"a put 1 / {chatter} / a got FAILED / a got the value 1"
    _, output = analyze(log, STORE[0], "{process} got the value {value} => read took=0")
    assert "FAILED" in output.split("not matched:")[1]


@pytest.mark.slow
@pytest.mark.parametrize(("step", "lines", "as_read"), [
    ("a put {k} / b got #9{k} {k}", (STORE[0], "{process} got #{value} => read took=0"), "value=91"),
    ("a leads term {k} / b follows in {k}", (LEADER, "{process} follows in {term} => leader"), "term=1"),
    ("a takes db / b wants db / a frees db", (*LOCKS, "{process} wants {lock} => grant"), "lock=db"),
    ("a sent {k} / b got {k}", ("{process} sent {lamport} => send",
     "{process} got {stamp} => receive lamport={stamp}"), "stamp=1"),
])  # fmt: skip
def test_a_rule_that_fails_everywhere_points_to_the_template(step, lines, as_read):
    code, output = analyze(" / ".join(step.format(k=k) for k in range(1, 21)), *lines)
    assert code == VIOLATED
    assert as_read in output.partition(HINT)[2].partition("READ")[0]


@pytest.mark.slow
def test_a_rare_violation_or_a_short_log_does_not_point_to_the_template():
    for terms in (1, 20):
        log = "".join(f"a leads term {k} / " for k in range(1, terms + 1)) + "b leads term 1"
        code, output = analyze(log, LEADER)
        assert code == VIOLATED
        assert HINT not in output

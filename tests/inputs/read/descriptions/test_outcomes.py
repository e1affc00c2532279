"""What the word with which a call ended is taken to mean, and how a description states it."""

import re
import shlex
from pathlib import Path

import pytest

from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
)

PUT = "{process} put {value}: {outcome...} => write took=0"
GET = "{process} got {value} => read took=0"
GET_OR_NOT = "{process} got {value}: {outcome...} => read took=0"
IN_TWO_LINES = ("{process} puts {value} => call f=write", "{process} hears {outcome} => ok", GET)


def overwrite(first, second, seen):
    return f"a put red: {first} / a put blue: {second} / b got {seen}"


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second", "if_unseen", "if_seen"), [
    ("OK", "NotLeader", UNKNOWN, HOLDS),
    ("true", "false", HOLDS, UNKNOWN),
    ("memorized", "memorized", VIOLATED, HOLDS),
    ("OK", "memorized", UNKNOWN, HOLDS),
    ("accepted", "declined", UNKNOWN, HOLDS),
    ("PUT_SUCCESS", "PUT_UPDATE", VIOLATED, HOLDS),
    ("STORED", "NOT_STORED", UNKNOWN, HOLDS),
    ("v7", "v8", VIOLATED, HOLDS),
    ("0", "1", UNKNOWN, HOLDS),
    ("<nil>", "<nil>", VIOLATED, HOLDS),
    ("<nil>", "moved to n2", UNKNOWN, HOLDS),
    ("201", "204", VIOLATED, HOLDS),
    ("200", "503", HOLDS, HOLDS),
    ("OK", "ErrWrongLeader", HOLDS, UNKNOWN),
    ("OK", "fail", HOLDS, VIOLATED),
])  # fmt: skip
def test_the_outcome_of_a_write(first, second, if_unseen, if_seen):
    assert verdict(overwrite(first, second, "red"), PUT, GET) == if_unseen
    assert verdict(overwrite(first, second, "blue"), PUT, GET) == if_seen


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("name", "first", "second", "right"), [
    ("result", "OK", "timeout", HOLDS),
    ("result", "no error", "no error", VIOLATED),
    ("result", "499", "500", VIOLATED),
    ("result", "200", "500", HOLDS),
    ("result", "nil", "cherry", VIOLATED),
    ("http_status", "200", "504", HOLDS),
    ("status", "INFO", "INFO", VIOLATED),
    ("err", "false", "true", HOLDS),
    ("err", "false", "false", VIOLATED),
    ("area_code", "212", "503", VIOLATED),
])  # fmt: skip
def test_a_like_name_is_the_outcome_unless_it_holds_data(name, first, second, right):
    log = f"a puts cherry / a hears {first} / a puts plum / a hears {second} / b got cherry"
    assert verdict(log, *(line.replace("outcome", name) for line in IN_TWO_LINES)) == right


@pytest.mark.slow
def test_the_result_of_a_swap_is_checked_unless_it_is_an_error():
    lines = (PUT, GET, "{process} swap {old} {value} {result} => cas took=0")
    assert verdict("a put 1: OK / a swap 1 2 false / b got 1", *lines) == VIOLATED
    assert verdict("a put 1: OK / a swap 1 2 timeout / b got 1", *lines) == HOLDS


@pytest.mark.slow
def test_a_read_in_any_file_confirms_a_word_unless_the_write_was_retried():
    logs = {
        "a.log": "10:00:01 a put 1: noted / 10:00:05 a put 3: noted",
        "b.log": "10:00:04 b put 2: OK",
        "c.log": "10:00:03 c got 1 / 10:00:06 c got 2",
    }
    assert verdict(logs, PUT, GET) == VIOLATED
    logs["b.log"] = f"10:00:02 b put 1: OK / {logs['b.log']}"
    assert verdict(logs, PUT, GET) == UNKNOWN


@pytest.mark.slow
def test_only_the_certain_violation_is_shown_even_after_converting():
    log = overwrite("OK", "NotLeader", "red") + " / a put 1: OK / a put 2: OK / b got 1"
    direct = analyze(log, PUT, GET)
    command("convert", "run.log", "--line", PUT, "--line", GET, "-o", "run.parquet")
    for code, output in (direct, command("analyze", "run.parquet")):
        assert code == VIOLATED
        assert "b read 1" in output
        assert 'b read "red"' not in output
        assert '"NotLeader" and "OK" mean success' in output


@pytest.mark.slow
@pytest.mark.parametrize("word", ["NotLeader", "moved to [n2], sorry", "it's $gone; => x", "-1"])
def test_the_advice_states_each_reading(word):
    log = overwrite("OK", word, "red")
    step = (
        r"try: --line (.*) if the outcome of such calls is unknown \(HOLDS\); "
        r"--line (.*) if not \(VIOLATED\)"
    )
    offers = re.search(step, analyze(log, PUT, GET)[1]).groups()
    (unknown,), (confirmed,) = map(shlex.split, offers)
    assert verdict(log, PUT, GET, unknown) == HOLDS
    assert verdict(log, PUT, GET, confirmed) == VIOLATED


@pytest.mark.slow
def test_a_verb_can_overrule_the_meaning_of_any_word():
    log = overwrite("OK", "ErrWrongLeader", "blue")
    assert verdict(log, f"{PUT} fail_if=busy,errwrong*", GET) == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("response", "right"), [
    ('"": ErrNoKey', VIOLATED),
    ('"": false', UNKNOWN),
    ("0: NotFound", VIOLATED),
    ("0: 404 Not Found", VIOLATED),
    ("nil: key does not exist", VIOLATED),
    ('"": LeaderNotFound', UNKNOWN),
    ('"": ErrShardNotFound', HOLDS),
    ('"": timeout', HOLDS),
])  # fmt: skip
def test_a_missing_key_is_a_lost_write(response, right):
    written = "a put 0: OK / b got 0: OK"
    assert verdict(f"{written} / b got {response}", PUT, GET_OR_NOT) == right
    assert verdict(f"b got {response} / {written}", PUT, GET_OR_NOT) != VIOLATED


def test_a_filler_may_be_the_declared_initial_value():
    log = "b got 0: ErrNoKey / a put 1: OK / b got 1: OK"
    assert verdict(log, PUT, GET_OR_NOT, options="--model register:initial=0") != VIOLATED


@pytest.mark.slow
def test_an_error_beside_a_stated_nil_may_be_the_missing_key():
    lines = (PUT, "{process} got nothing: {outcome} => read took=0 value=nil", GET)
    assert verdict("a put 1: OK / b got 1 / b got nothing: GET_ERROR", *lines) == UNKNOWN
    assert verdict("a put 1: OK / b got 1 / b got nothing: timeout", *lines) == HOLDS


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("word", "right"), [("false", HOLDS), ("timeout", HOLDS), ("taken", UNKNOWN), ("OK", VIOLATED)]
)
def test_only_a_successful_attempt_takes_a_lock(word, right):
    log = f"a locks: OK / b locks: {word} / a unlocks / b locks: OK / b unlocks"
    lines = ("{process} locks: {result} => grant", "{process} unlocks => release")
    assert verdict(log, *lines) == right


@pytest.mark.slow
@pytest.mark.parametrize(("word", "right"), [("false", UNKNOWN), ("fail", VIOLATED), ("OK", HOLDS)])
def test_the_outcome_of_a_transaction(word, right):
    log = f"a begin / a put 1: OK / a commit {word} / b begin / b got 1 / b commit OK"
    bounds = ("{process} begin => txn-begin", "{process} commit {outcome} => txn-commit")
    assert verdict(log, PUT, GET, *bounds) == right


@pytest.mark.slow
def test_a_jepsen_history_does_not_turn_a_doubt_into_a_failure():
    assert verdict(overwrite("true", "false", "blue"), PUT, GET) == UNKNOWN
    command("convert", "run.log", "--line", PUT, "--line", GET, "-o", "run.edn")
    assert ":type :info" in Path("run.edn").read_text()


@pytest.mark.slow
def test_a_key_may_be_missing_before_its_first_append():
    lines = ("{process} adds {value} => append took=0", GET_OR_NOT)
    assert verdict('a got "": ErrNoKey / a adds p / a got p: OK', *lines) == HOLDS
    assert verdict('a adds p / a got p: OK / a got "": ErrNoKey', *lines) == VIOLATED


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("name", "text", "right"), [
    ("err", "disk full", HOLDS), ("err", "", VIOLATED), ("why", "disk full", UNKNOWN)
])  # fmt: skip
def test_an_outcome_that_only_some_lines_have(name, text, right):
    log = f'op=put v=1 / op=put v=2 {name}="{text}" / op=get v=1'
    lines = ("put => write", "get => read", f"* => process=a value={{v}} outcome={{{name}}}")
    assert verdict(log, *lines) == right


@pytest.mark.parametrize(("read", "right"), [
    ("blue: MISS", HOLDS),
    ("red: MISS", VIOLATED),
    ("nil: MISS", VIOLATED),
])  # fmt: skip
def test_a_value_beside_a_cache_miss_is_not_read_as_nil(read, right):
    log = f"a put red: OK / a put blue: OK / b got blue: HIT / b got {read}"
    assert verdict(log, PUT, GET_OR_NOT) == right


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(("log", "expected"), [
    ("a put -3 null / a put 4 -3 / a put 5 4 / b got 5", HOLDS),
    ("a put -3 null / a put 4 -3 / a put 5 -3 / b got 5", UNKNOWN),
    ("a put 0 null / a put 4 0 / a put 5 4 / b got 4", VIOLATED),
    ("a put red null / a put blue red / a put pink red / b got pink", UNKNOWN),
    ("a put 0 0 / a put -1 0 / a put 5 -1 / b got -1", UNKNOWN),
])  # fmt: skip
def test_a_result_that_was_written_is_the_old_value_unless_it_is_a_code(log, expected):
    assert verdict(log, "{process} put {value} {result} => write took=0", GET) == expected

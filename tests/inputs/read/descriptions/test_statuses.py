"""A field called `status` or `code` may be a call's outcome, or the program's own data."""

import pytest

from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
)

PUT = "{process} put {value} is={status} => write"
GET = "{process} got {value} => read"
CACHED = ("{process} got {value} is={status} => read", "{process} put {value} => write")


def timed(log):
    return " / ".join(f"10:00:{at:02}.500 {line}" for at, line in enumerate(log.split(" / ")))


def overwrite(first, second, seen="red"):
    return timed(f"a put red is={first} / a put blue is={second} / a got {seen}")


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second", "if_stale"), [
    ("queued", "pending", UNKNOWN),
    ("done", "pending", UNKNOWN),
    ("617", "415", UNKNOWN),
    ("212", "503", UNKNOWN),
    ("OK", "pending", HOLDS),
    ("200", "503", HOLDS),
    ("0", "503", HOLDS),
    ("done", "timeout", HOLDS),
    ("NotLeader", "timeout", HOLDS),
])  # fmt: skip
def test_a_status_without_a_success_is_read_both_ways(first, second, if_stale):
    assert verdict(overwrite(first, second), PUT, GET) == if_stale
    assert verdict(overwrite(first, second, "blue"), PUT, GET) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("name", "setting", "right"), [
    ("code", "", UNKNOWN),
    ("job_status", "", UNKNOWN),
    ("status", "took=0", UNKNOWN),
    ("status", "took=1ms", UNKNOWN),
    ("word", "status={word}", UNKNOWN),
    ("detail", "", VIOLATED),
    ("outcome", "", HOLDS),
    ("err", "", HOLDS),
    ("error_code", "", HOLDS),
    ("status", "outcome={status}", HOLDS),
    ("status", "ok_if=queued", HOLDS),
])  # fmt: skip
def test_the_description_can_settle_it(name, setting, right):
    put = f"{PUT.replace('status', name)} {setting}"
    assert verdict(overwrite("queued", "failed"), put, GET) == right


@pytest.mark.slow
@pytest.mark.parametrize(("word", "right"), [("done", UNKNOWN), ("OK", HOLDS)])
def test_the_words_of_all_logs_count_together(word, right):
    logs = {
        "a.log": f"10:00:01 a put 1 is={word}",
        "b.log": "10:00:03 b put 2 is=running",
        "c.log": "10:00:05 c put 3 is=failed / 10:00:07 c got 2",
    }
    assert verdict(logs, f"{PUT} took=0", f"{GET} took=0") == right


@pytest.mark.slow
@pytest.mark.parametrize(("word", "right"), [("queued", UNKNOWN), ("OK", HOLDS)])
def test_converting_and_splitting_keep_the_doubt(word, right, monkeypatch):
    log = timed(" / ".join(f"a put {k} is={word} / a got {k}" for k in range(20)))
    log += " / 10:01:00.500 a put 20 is=failed / 10:01:01.500 a got 19"
    lines = (f"{PUT} took=0", f"{GET} took=0")
    assert verdict(log, *lines) == right
    command("convert", "run.log", "--line", lines[0], "--line", lines[1], "-o", "run.csv")
    assert command("analyze", "run.csv")[0] == right
    force_parts(monkeypatch, 20)
    assert verdict(log, *lines) == right


@pytest.mark.slow
def test_the_statements_of_transactions_are_read_both_ways():
    steps = ("put red is=queued", "put blue is=failed", "got red")
    log = " / ".join(f"a begin / a {step} / a commit" for step in steps)
    bounds = ("{process} begin => txn-begin", "{process} commit => txn-commit")
    code, output = analyze(log, PUT, GET, *bounds)
    assert code == UNKNOWN
    assert "replace {status} with {detail}" in output


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("log", "right"), [
    ("a put 1 / a got 1 is=MISS / a got 1 is=HIT", HOLDS),
    ("a put 1 / a put 2 / a got 1 is=MISS", VIOLATED),
    ("a put 1 / a got 0 is=MISS", VIOLATED),
    ('a got "" is=MISS / a got 0 is=404 / a got -1 is=404 / a put 1 / a got 1 is=200', HOLDS),
    ("a put 0 / a got 0 is=404", VIOLATED),
    ("a put 0 / a got 0 is=MISS / a got 0 is=HIT", UNKNOWN),
    ("a put 1 / a got 1 is=200 / a put nil / a got nothing is=404", HOLDS),
    ("a put 1 / a got 1 is=200 / a got nothing is=404", VIOLATED),
    ("a put 1 / a got 1 is=200 / a got 1 is=MISS", HOLDS),
    ("a put 1 / a got 1 is=missing", HOLDS),
])  # fmt: skip
def test_a_miss_keeps_a_value_only_in_a_cache_or_as_data(log, right):
    assert verdict(log, *CACHED) == right


@pytest.mark.slow
def test_a_write_that_misses_a_cache_hides_no_stale_read():
    assert verdict(overwrite("HIT", "MISS"), PUT, GET) == UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("body", ["Not Found", '{"detail":"no such key"}'])
@pytest.mark.parametrize(("time", "right"), [("10:00:01", HOLDS), ("10:00:09", VIOLATED)])
def test_a_client_that_gets_only_misses_reads_nil(body, time, right):
    logs = {"a.log": "10:00:05.000 a PUT red -> 200", "b.log": f"{time}.000 b GET -> 404 {body}"}
    put = "{process} PUT {value} -> {status} => write took=0"
    get = "{process} GET -> {status} {value...} => read took=0"
    assert verdict(logs, put, get) == right

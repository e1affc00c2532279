"""A line may be written before its step, after it, or only when a buffer is flushed."""

import random

import pytest

from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)

GRANT = "{process} acquired {lock} => grant"
RELEASE = "{process} released {lock} => release"
CALLS = ("{process} put {key} {value} => write", "{process} get {key} {value} => read")
TIMED = tuple(line.replace(" =>", " took {took_ms}ms =>") for line in CALLS)


def stamp(*lines):
    """Turns each line's leading milliseconds into a timestamp."""
    parts = (line.split(" ", 1) for line in lines)
    return " / ".join(f"2027-01-08 10:00:{int(ms) / 1000:06.3f} {text}" for ms, text in parts)


def overlap(ms, start=0):
    return (
        f"{start + 101} w1 acquired jobs",
        f"{start + 3000} w2 acquired jobs",
        f"{start + 3000 + ms} w1 released jobs",
        f"{start + 6000} w2 released jobs",
    )


def converted(log, *lines):
    options = (word for line in lines for word in ("--line", line))
    assert command("convert", *write(log), *options, "-o", "run.parquet")[0] == 0
    return command("analyze", "run.parquet")[0]


@pytest.mark.parametrize("judge", [verdict, converted])
@pytest.mark.parametrize("verbs", [("grant", "release"), ("lock.acquire", "lock.leave")])
@pytest.mark.parametrize(
    ("log", "expected"),
    [
        (overlap(1), UNKNOWN),
        (overlap(24), UNKNOWN),
        (overlap(25), VIOLATED),
        ((*overlap(1), *overlap(2000, start=7000)), VIOLATED),
    ],
)
def test_only_a_long_overlap_convicts_a_holder(judge, verbs, log, expected):
    lines = (f"{{process}} acquired => {verbs[0]}", f"{{process}} released => {verbs[1]}")
    assert judge(stamp(*log), *lines) == expected


def test_a_short_overlap_shows_its_witness_and_the_next_step():
    _, output = analyze(stamp(*overlap(1)), GRANT, RELEASE)
    assert "jobs was granted to w2 while w1 still held it" in output
    assert "by up to 25 ms" in output
    assert "logged=first" in output


@pytest.mark.parametrize(
    "lines",
    [
        (GRANT, f"{RELEASE} logged=first"),
        (f"{{time...}} {GRANT}", f"{{time...}} {RELEASE}"),
        (GRANT.replace("process", "holder"), RELEASE.replace("process", "holder")),
    ],
)
def test_a_short_overlap_convicts_if_the_release_cannot_be_late(lines):
    assert verdict(stamp(*overlap(1)), *lines) == VIOLATED


def test_an_accepted_guess_allows_for_a_late_release():
    assert verdict(stamp(*overlap(1)), options="--accept") == UNKNOWN


def turns(*blocks):
    return " / ".join(
        f"{who} acquired jobs / {who} released jobs" for who, size in blocks for _ in range(size)
    )


@pytest.mark.parametrize(
    ("blocks", "expected"),
    [
        ([("w1", 2), ("w2", 2)], UNKNOWN),
        ([("w1", 1), ("w2", 1)], HOLDS),
        ([("w1", 2), ("w2", 2), ("w1", 2)], HOLDS),
        ([("w1", 200), ("w2", 200), ("w1", 200), ("w2", 30), ("w1", 1)], UNKNOWN),
        ([("w1", 200), ("w1w2", 1), ("w2", 200), ("w2w1", 1), ("w1", 9)], UNKNOWN),
    ],
)
def test_no_pass_rests_on_the_order_of_buffers(blocks, expected):
    assert verdict(turns(*blocks), GRANT, RELEASE) == expected
    assert converted(turns(*blocks), GRANT, RELEASE) == expected
    assert verdict(turns(*blocks), GRANT, RELEASE, options="--order lines") == HOLDS


@pytest.mark.parametrize(("own_read", "expected"), [(2, UNKNOWN), (1, VIOLATED)])
def test_only_what_one_block_proves_convicts(own_read, expected):
    log = f"ann put x 0 / ann put x 1 / ann put x 2 / ann get x {own_read}" + " / bob get x 1" * 4
    lines = [f"{line} took=0" for line in CALLS]
    assert verdict(log, *lines) == expected
    assert verdict(log, *lines, options="--order lines") == VIOLATED


def test_a_table_in_blocks_is_not_in_real_time_order():
    rows = [f"{who},{did}" for who in ("w1", "w2") for did in ("locked", "unlocked") * 2]
    lines = ("* => process={who}", "did=locked => grant", "did=unlocked => release")
    assert verdict({"jobs.csv": " / ".join(["who,did", *rows])}, *lines) == UNKNOWN


LOGGED_FIRST = ("101 ann put x 1", "200 ann put x 2", "203 bob get x 1", "206 bob get x 1")


@pytest.mark.parametrize("judge", [verdict, converted])
def test_a_write_may_last_until_its_clients_next_call(judge):
    assert judge(stamp(*LOGGED_FIRST, "300 ann put y 1"), *CALLS) == UNKNOWN
    log = stamp(*LOGGED_FIRST, "300 ann put y 1", "310 bob get x 1", "320 bob get x 1")
    assert judge(log, *CALLS) == VIOLATED


def test_an_accepted_guess_allows_for_a_write_that_is_logged_first():
    log = (
        stamp(*LOGGED_FIRST, "233 bob get x 2").replace("ann", "client1").replace("bob", "client2")
    )
    code, output = analyze(log, options="--accept -v")
    assert code == UNKNOWN
    assert "a line's time is the end of its call" in output


def test_an_accepted_guess_doubts_blocks():
    code, output = analyze(turns(("worker1", 4), ("worker2", 4)), options="--accept -v")
    assert code == UNKNOWN
    assert "the output looks buffered" in output


@pytest.mark.parametrize(("mark", "expected"), [("time", VIOLATED), ("start", UNKNOWN)])
def test_a_marked_time_needs_no_guess(mark, expected):
    lines = (f"{{{mark}...}} {CALLS[0]}", f"{{time...}} {CALLS[1]}")
    code, output = analyze(stamp(*LOGGED_FIRST), *lines)
    assert code == expected
    assert "depends on a guess" not in output


def test_a_write_with_an_outcome_was_logged_after_it_ran():
    log = stamp(*(f"{line} OK" for line in LOGGED_FIRST))
    assert verdict(log, *(line.replace(" =>", " {outcome} =>") for line in CALLS)) == VIOLATED


SLOW_WRITE = ("101 ann put x 1 took 2ms", "213 ann put x 2 took 60ms", "223 bob get x 1 took 2ms")


@pytest.mark.parametrize("judge", [verdict, converted])
@pytest.mark.parametrize(
    ("log", "expected"),
    [
        (SLOW_WRITE, UNKNOWN),
        ((SLOW_WRITE[0], SLOW_WRITE[2], SLOW_WRITE[1]), HOLDS),
        ((*SLOW_WRITE, "230 ann get x 2 took 2ms"), VIOLATED),
        ((*SLOW_WRITE, "500 bob get x 1 took 2ms"), VIOLATED),
    ],
    ids=["open", "times fall", "own calls would overlap", "stale either way"],
)
def test_a_time_with_a_duration_is_the_start_if_the_log_allows(judge, log, expected):
    assert judge(stamp(*log), *TIMED) == expected


@pytest.mark.parametrize("seed", range(10))
def test_a_correct_store_whose_writes_are_logged_first_is_not_accused(seed):
    chance = random.Random(seed)
    calls = []
    for client in ("ann", "bob", "carl"):
        now = 0
        for _ in range(25):
            start = now + chance.randint(1, 5)
            effect = start + chance.uniform(0.1, 20)
            now = int(effect) + chance.randint(1, 20)
            calls.append((effect, start, now, client, chance.choice("xy")))
    store = {}
    lines = []
    for number, (_, start, end, client, key) in enumerate(sorted(calls)):
        if chance.random() < 0.5:
            store[key] = number
            lines.append((start, f"{start} {client} put {key} {number}"))
        else:
            lines.append((end, f"{end} {client} get {key} {store.get(key, 'nil')}"))
    assert verdict(stamp(*(line for _, line in sorted(lines))), *CALLS) in (HOLDS, UNKNOWN)

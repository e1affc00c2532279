"""Text that only looks like an error, a time or an event costs no verdict."""

import pytest

from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, analyze, verdict, write
from tracekit.english.outcomes import read_outcome

NEGATED_ERRORS = [
    "NO_ERROR", "NoError", "NOERROR", "noErr", "kNoError", "no-errors", "without error", "not failed",
    "ErrNone", "Errors.NONE", "ERR_OK", "ERROR_SUCCESS", "ErrorCode::OK", "RD_KAFKA_RESP_ERR_NO_ERROR",
    "err=<nil>", "error: null", "errno=0",
]  # fmt: skip
ERRORS = [
    "ERROR", "ErrNoLeader", "ERR_NO_QUORUM", "ERR_NOT_OK", "ErrNil", "NODE_ERROR", "CASINO_ERROR", "errno=110",
    "NO_LEADER_ERROR", "NO_FAILOVER", "timeout, no error", "failed without error", "503 NO_ERROR", "error: none left",
]  # fmt: skip


def test_only_a_negated_error_is_a_success():
    assert [word for word in NEGATED_ERRORS if read_outcome(word) != "ok"] == []
    assert [word for word in ERRORS if read_outcome(word) != "info"] == []


def judge_described(outcome, seen):
    log = f"a put 1: {outcome} / a put 2: {outcome} / b got {seen}"
    put = "{process} put {value}: {outcome} => write took=0"
    return verdict(log, put, "{process} got {value} => read took=0")


def judge_table(outcome, seen, options=""):
    rows = f"a,write,1,1,2,{outcome} / a,write,2,3,4,{outcome} / b,read,{seen},5,6,ok"
    return verdict({"run.csv": f"client,op,value,start_ms,end_ms,status / {rows}"}, options=options)


def judge_mapped(outcome, seen):
    mapping = """
        [csv]
        [operation]
        process = "client"
        f = "op"
        argument = { column = "value", when = { op = "write" } }
        answer = { column = "value", when = { op = "read" } }
        start = { column = "start_ms", unit = "ms" }
        end = { column = "end_ms", unit = "ms" }
        outcome = "status"
    """
    write({"run.toml": mapping})
    return judge_table(outcome, seen, "--from run.toml")


def judge_prose(outcome, seen):
    calls = [("c1", "write x 1", "write x 1"), ("c1", "write x 2", "write x 2")]
    calls.append(("c2", "read x", f"read x {seen}"))
    lines = []
    for minute, (client, call, response) in enumerate(calls):
        lines.append(f"10:0{minute}:00 {client} invoke {call}")
        lines.append(f"10:0{minute}:30 {client} {response} {outcome if client == 'c1' else 'ok'}")
    return verdict(" / ".join(lines))


@pytest.mark.slow
@pytest.mark.parametrize("judge", [judge_described, judge_table, judge_mapped, judge_prose])
def test_every_reader_takes_a_negated_error_for_a_success(judge):
    assert judge("ok", seen=1) == judge("NO_ERROR", seen=1) == VIOLATED
    assert judge("NO_ERROR", seen=2) == HOLDS
    assert judge("IO_ERROR", seen=1) != VIOLATED


def test_a_mapping_reads_false_both_ways():
    assert judge_mapped("false", seen=2) == UNKNOWN


LIKE_TIMES = [
    "[{}]", "[{}00ms]", "@{}", "v+{}", "0.{}25", "2026-03-0{}", "0{}/03/2026", "10:0{}", "10:00:0{}",
    "2026-03-05T10:00:0{}.000Z", '"2026-03-05 10:00:0{}"', "177270480{}", "backup-2026-03-0{}.tar",
]  # fmt: skip


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize("layout", ["{process} VERB {value}", "{value} VERB by {process}"])
@pytest.mark.parametrize("numbers", [(2, 5), (5, 2)])
@pytest.mark.parametrize("spelling", LIKE_TIMES)
def test_a_marked_value_is_not_the_time(spelling, numbers, layout):
    stored, fetched = (layout.replace("VERB", verb) for verb in ("stored", "fetched"))
    old, new = map(spelling.format, numbers)
    for seen, expected in ((old, VIOLATED), (new, HOLDS)):
        steps = [(stored, "a", old), (fetched, "b", old), (stored, "a", new), (fetched, "b", seen)]
        log = " / ".join(line.format(process=name, value=value) for line, name, value in steps)
        assert verdict(log, f"{stored} => write took=0", f"{fetched} => read took=0") == expected


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("layout", ["{time} {message}", "{message} at {time}"])
@pytest.mark.parametrize("spelling", ["[{}000]", "2026-03-05T10:00:0{}Z"])
def test_a_time_beside_a_value_of_its_spelling_still_counts(spelling, layout):
    """The read is stale by the times, but not by the order of the lines."""
    steps = [(1, "a stored", 1), (3, "b fetched", 1), (2, "a stored", 2), (4, "b fetched", 2)]
    log = " / ".join(
        layout.format(time=spelling.format(time), message=f"{words} {spelling.format(value)}")
        for time, words, value in steps
    )
    stored = "{process} stored {value} => write took=0"
    assert verdict(log, stored, "{process} fetched {value} => read took=0") in (VIOLATED, UNKNOWN)


LOCK = ("{process} Acquired {lock} => grant", "{process} Released {lock} => release")
TURNS = "a Acquire L / a Acquired L / b Acquire L / a Released L / b Acquired L"
ENDINGS = {
    "they take turns": ("b Released L", HOLDS),
    "one still waits": ("a Acquire L", HOLDS),
    "one tries again": ("a Acquire L / a Acquire L / b Released L / a Acquired L", HOLDS),
    "releases are announced too": (
        "b Release L / b Released L / a Acquired L / a Release L / a Released L",
        HOLDS,
    ),
    "two hold it": ("a Acquire L / a Acquired L / b Released L / a Released L", VIOLATED),
    "another wording": ("a Acquires L / b Released L", UNKNOWN),
    "another lock follows": ("a Acquire L / a Acquired M / b Released L", UNKNOWN),
}


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(("ending", "expected"), ENDINGS.values(), ids=ENDINGS)
def test_an_announcement_is_not_a_grant(ending, expected):
    assert verdict(f"{TURNS} / {ending}", *LOCK) == expected


@pytest.mark.slow
def test_announcements_are_found_in_the_file_of_each_process():
    logs = {
        "a.log": "10:00:01 Acquire L / 10:00:02 Acquired L / 10:00:04 Released L",
        "b.log": "10:00:03 Acquire L / 10:00:05 Acquired L / 10:00:06 Released L",
    }
    logs = {name: f"{text} / {text.replace('10:00', '10:01')}" for name, text in logs.items()}
    code, output = analyze(logs, "Acquired {lock} => grant", "Released {lock} => release")
    assert code == HOLDS and "may matter" not in output


@pytest.mark.slow
def test_a_near_miss_that_precedes_few_matches_may_be_a_grant():
    log = "a Acquired L / b Acquire L / a Released L / b Acquired L / b Released L"
    assert verdict(log, *LOCK) == UNKNOWN


@pytest.mark.slow
def test_an_announced_release_may_explain_an_early_grant():
    log = "a Acquired L / a Release L / b Acquired L / a Released L / b Release L / b Released L"
    assert verdict(log, *LOCK, options="--check lock.mutual-exclusion") == UNKNOWN

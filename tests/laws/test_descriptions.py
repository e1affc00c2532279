"""A description is a contract: what it marks is checked, and being slightly off buys no pass."""

import re
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import analyze as analyze_as_json
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.planted import CASES, COMMIT, LOCK, MARKERS, as_files
from tests.inputs.read.descriptions.support import (
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)
from tracekit.inputs.read.descriptions.matching.templates import fixed_words
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.recognize.choice import ByLines, as_options
from tracekit.registry import find_check

APPLY = "{process} applies {index} {command} => apply"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def broken(name):
    logs, _, bug = CASES[name]
    return {file: text.replace(*bug) for file, text in as_files(logs).items()}


def with_each_line(logs, change):
    """Yields the logs with one line replaced by those that `change` returns."""
    for file, text in logs.items():
        lines = text.split(" / ")
        for row, line in enumerate(lines):
            yield logs | {file: " / ".join([*lines[:row], *change(line), *lines[row + 1 :]])}


# The verbs choose the checks


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", CASES)
def test_no_run_passes_while_a_default_check_is_violated(name, capsys):
    logs, lines, _ = CASES[name]
    options = [word for line in lines for word in ("--line", line)]
    for change in (lambda line: [], lambda line: [line, line]):
        for changed in with_each_line(as_files(logs), change):
            code, runs, _ = analyze_as_json(capsys, *write(changed), *options)
            for run in runs:
                violated = [find_check(one["check"]) for one in run["checks"] if one["violations"]]
                defaults = [check.name for check in violated if not check.measured]
                assert code != HOLDS or not defaults, changed


@pytest.mark.slow
@pytest.mark.parametrize(("first", "second", "plain", "complete"), [
    ("123", "13", UNKNOWN, VIOLATED),
    ("123", "1223", UNKNOWN, VIOLATED),
    ("123", "132", UNKNOWN, VIOLATED),
    ("123", "1123", UNKNOWN, VIOLATED),
    ("123", "12123", UNKNOWN, VIOLATED),
    ("134", "1", UNKNOWN, HOLDS),
    ("134", "13", HOLDS, HOLDS),
    ("123", "3", HOLDS, VIOLATED),
])  # fmt: skip
def test_commands_are_applied_in_order_apart_from_restarts_and_no_ops(
    first, second, plain, complete
):
    replicas = {"a": first, "b": second}
    log = " / ".join(f"{name} applies {k} c{k}" for name in replicas for k in replicas[name])
    assert verdict(log, APPLY) == plain
    assert verdict(log, APPLY, options="--complete") == complete


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["install", "smr.install"])
def test_a_described_snapshot_explains_a_jump(verb):
    log = "a applies 1 x / a applies 2 y / b applies 1 x / b loads 2 / b applies 3 z"
    assert "`install`" in analyze(log, APPLY)[1]
    lines = (APPLY, "{process} loads {index} => " + verb)
    assert verdict(log, *lines) == HOLDS
    assert verdict(log.replace("loads 2", "loads 1"), *lines) == VIOLATED


def test_starts_before_the_first_test_are_not_a_run():
    lines = ("test => new-run", "{process} boots => restart", LEADER)
    assert verdict("a boots / test / a leads term 1", *lines) == HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(("logs", "right"), [
    ({"a": "1 yes / 1 commit / 2 yes / 2 commit", "b": "1 yes / 1 commit / 2 commit"}, UNKNOWN),
    ({"boss": "1 commit", "p1": "1 yes / 1 commit", "p2": "1 commit"}, UNKNOWN),
    ({"a": "1 commit / 2 yes / 2 commit", "b": "1 yes / 1 commit / 2 commit"}, HOLDS),
    ({"boss": "1 commit", "client": "1 commit", "p1": "1 yes / 1 commit"}, HOLDS),
])  # fmt: skip
def test_only_a_coordinator_commits_without_a_vote(logs, right):
    assert verdict(logs, *COMMIT) == right


@pytest.mark.slow
def test_a_state_that_only_a_collector_logs_is_not_missing_from_a_complete_log():
    logs = {"a": "marks / marked by b", "b": "marked by a / marks", "boss": "a has 1 / b has 1"}
    lines = ("{owner} has {value} => record total=2", *MARKERS[1:])
    assert verdict(logs, *lines, options="--complete") != VIOLATED


def test_only_the_holder_may_release_a_lock():
    assert verdict("a enters / b leaves / a leaves / b enters / b leaves", *LOCK) == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(("log", "plain", "complete"), [
    ("a stands 1 / b backs c 1 / c backs c 1 / a leads term 1", UNKNOWN, VIOLATED),
    ("a stands 1 / b backs a 1 / c backs c 1 / a leads term 1", HOLDS, HOLDS),
    ("b stands 1 / a stands 2 / b backs a 2 / a leads term 2", HOLDS, HOLDS),
    ("a stands 1 / c backs c 1 / a leads term 1 / b backs a 1", HOLDS, HOLDS),
])  # fmt: skip
def test_a_leader_needs_votes_although_they_may_be_printed_late(log, plain, complete):
    lines = (
        LEADER,
        "{process} stands {term} => candidate",
        "{process} backs {candidate} {term} => vote",
    )
    assert verdict(log, *lines) == plain
    assert verdict(log, *lines, options="--complete") == complete


@pytest.mark.slow
def test_a_complete_log_without_any_vote_neither_passes_nor_accuses():
    log = "a stands 1 / a leads term 1 / b stands 2 / b leads term 2"
    lines = (
        LEADER,
        "{process} stands {term} => candidate",
        "{process} backs {candidate} {term} => vote?",
    )
    assert verdict(log, *lines, options="--complete") == UNKNOWN


# No marked value is silently unused


@pytest.mark.slow
@pytest.mark.parametrize(("name", "field", "longer"), [
    ("stamp", "lamport", "logicalTime"),
    ("stamp", "stamp", "msg_stamp"),
    ("numeric order", "vclock", "vector_clock"),
    ("token", "token", "fencing_token"),
    ("groups", "group", "group_id"),
    ("outcomes", "outcome", "call_outcome"),
])  # fmt: skip
def test_a_longer_name_for_a_field_reverses_no_verdict(name, field, longer):
    logs, lines, _ = CASES[name]
    lines = [line.replace(f"{{{field}}}", f"{{{longer}}}") for line in lines]
    assert verdict(logs, *lines) != VIOLATED
    assert verdict(broken(name), *lines) != HOLDS


def test_a_name_that_only_mentions_a_field_is_believed():
    lines = ("{process} enters after {lock_wait} => grant", LOCK[1])
    assert verdict("a enters after 1 / b enters after 2 / a leaves / b leaves", *lines) == VIOLATED


@pytest.mark.slow
def test_the_output_names_the_values_that_no_check_reads():
    line = "{host} {port} won {term} on {logical} => leader process={host} zone=lab"
    code, output = analyze("a 80 won 1 on time / b 80 won 2 on time", line)
    assert code == HOLDS
    assert "no check reads `port`, `logical` or `zone`" in output


@pytest.mark.slow
@pytest.mark.parametrize("rest", ["", " ...", " ... in {}"])
def test_a_value_that_is_always_the_same_first_word_is_doubted(rest):
    line = f"applies {{index}} {{command}}{rest} => apply"
    logs = dict.fromkeys("ab", "applies 1 set x in 1s / applies 2 set y in 1s")
    assert verdict(logs, line) == HOLDS
    logs["b"] = logs["b"].replace("y", "z")
    assert verdict(logs, line) == UNKNOWN
    assert verdict(logs, "applies {index} {command} {...} => apply") == HOLDS


def test_a_word_is_believed_if_another_log_has_other_words():
    logs = {"a": "did 1 open as leader / did 2 close as leader", "b": "did 1 open as follower"}
    assert verdict(logs, "did {index} {command} ... => apply") == HOLDS


# A near miss is a second reading

RESPELLINGS = {
    "case": str.upper,
    "punctuation": lambda word: f"{word}:",
    "a longer word": lambda word: f"{word}ed",
    "another ending": lambda word: f"{word[: max(len(word) - 1, 3)]}z",
}


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("respelling", RESPELLINGS)
@pytest.mark.parametrize("name", CASES)
def test_respelling_a_line_reverses_no_verdict(name, respelling):
    logs, lines, _ = CASES[name]
    words = [word for line in lines for word in fixed_words(parse_line(line)) if len(word) > 2]
    fixed = re.compile(rf"\b(?:{'|'.join(words) or '$^'})\b")

    def respell(line):
        return [fixed.sub(lambda word: RESPELLINGS[respelling](word[0]), line, count=1)]

    for original, wrong in ((as_files(logs), VIOLATED), (broken(name), HOLDS)):
        for changed in with_each_line(original, respell):
            assert verdict(changed, *lines) != wrong, changed


@pytest.mark.slow
def test_a_near_miss_counts_in_its_own_run():
    lines = ("start => new-run", "won {term} => leader")
    logs = {"a.log": "start / won 1 / start / won 2"}
    assert verdict(logs | {"b.log": "start / WON 1 / start / won 3"}, *lines) == UNKNOWN
    assert verdict(logs | {"b.log": "start / WON 2 / start / won 3"}, *lines) == HOLDS


@pytest.mark.slow
def test_a_near_miss_is_not_lost_behind_another_or_among_starts():
    assert verdict("a leads term 1 / c lead term 2, b lead term 1", LEADER) == UNKNOWN
    log = "a boots / a LEADS term 1 / b LEADS term 1 / test / a leads term 1"
    assert verdict(log, "test => new-run", "{process} boots => restart", LEADER) == UNKNOWN


@pytest.mark.slow
def test_a_near_miss_that_cannot_be_read_is_not_an_error():
    lines = ("{process} voted for {candidate} in {term} => vote",)
    assert verdict("n1 voted for n1 in 1 / n2 votes for someone in 1", *lines) == UNKNOWN


# Chatter does not block a pass

HEALTHY = "w1 acquired lock db / w1 released lock db / w2 acquired lock db"
LOCKS = ("{process} acquired lock {lock} => grant", "{process} released lock {lock} => release")


@pytest.mark.slow
@pytest.mark.parametrize("chatter", [
    "w3 acquiring lock db",
    "w3 failed to acquire lock db",
    "w3 acquire lock db timed out",
    "w3 ACQUIRED LOCK other",
    "event=acquire lock=db",
    '{"event": "acquire", "lock": "db"}',
    "connection acquired",
    "w3 acquired / w4 acquired",
    "w3 acquired a connection",
    "waiting for lock db",
])  # fmt: skip
def test_chatter_does_not_block_a_pass_unless_it_names_a_lock_of_the_run(chatter):
    assert verdict(f"{HEALTHY} / {chatter.replace('db', 'cache')}", *LOCKS) == HOLDS
    assert verdict(f"{HEALTHY} / {chatter}", *LOCKS) == (UNKNOWN if "db" in chatter else HOLDS)


def test_sharing_punctuation_with_a_template_means_nothing():
    log = "a 1: x / b 1: x / note: all is well / up since: noon"
    assert verdict(log, "{process} {index}: {command} => apply") == HOLDS


@pytest.mark.slow
def test_a_torn_line_shows_without_another_of_its_template_or_any_fixed_word():
    assert verdict(f"{HEALTHY} / w3 ste", *LOCKS, "{process} steals {lock} => grant?") == UNKNOWN
    line = "{process} {index}: {command}; => apply"
    assert verdict("a 1: x; / b 1: x; / a 2: x; / b 2:", line) == UNKNOWN


@pytest.mark.slow
def test_a_fragment_may_have_a_value_with_blanks():
    log = 'a {"a": 1, "b": 0} ticks / b {"a": 0, "b": 1} ticks / a {"a": 0, "b": 0} ti'
    assert verdict(log, "{process} {vclock} ticks => event") == UNKNOWN


@pytest.mark.slow
def test_a_damaged_line_can_be_ignored():
    log = f"{HEALTHY} / w3 acquired lo"
    assert verdict(log, *LOCKS) == UNKNOWN
    assert verdict(log, "w3 acquired lo => ignore", *LOCKS) == HOLDS


# The same holds however the log is read


@pytest.mark.sweep(slow=13)
@pytest.mark.parametrize("name", CASES)
def test_neither_more_input_nor_a_trip_through_pandas_changes_a_verdict(name):
    logs, lines, _ = CASES[name]
    for files, right in ((as_files(logs), HOLDS), (broken(name), VIOLATED)):
        noisy = {
            file: text.replace(" / ", " / flushing buffers / ") for file, text in files.items()
        }
        result = tracekit.analyze(write(noisy), lines=list(lines))
        assert result.exit_code == right
        assert tracekit.analyze(result.execution.trace.to_pandas()).exit_code == right


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", CASES)
def test_a_violation_does_not_become_a_pass_when_a_line_loses_its_last_number(name):
    _, lines, _ = CASES[name]
    for changed in with_each_line(broken(name), lambda line: [re.sub(r" \d+$", "", line)]):
        assert verdict(changed, *lines) != HOLDS, changed


DOUBTED = {
    "a near miss": ("a leads term 1 / b lead term 1 / a leads term 2 / b leads term 3", [LEADER]),
    "a longer name": (
        "a enters 5 / a leaves / b enters 4 / b leaves",
        ["{process} enters {fencing_token} => grant", LOCK[1]],
    ),
    "a first word": (
        "a did 1 set x / b did 1 set y / a did 2 set z / b did 2 set z",
        ["{process} did {index} {command} ... => apply"],
    ),
    "a shared txn": (
        "a t1 put 1 / b t2 get 1 / a t1 put 2 / b t2 get 2",
        [
            "{process} {txn} put {value} => write took=0",
            "{process} {txn} get {value} => read took=0",
        ],
    ),
    "a skipped command": ("a applies 1 x / a applies 2 y / b applies 1 x / b applies 3 z", [APPLY]),
}


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", DOUBTED)
def test_a_doubt_survives_converting_following_and_splitting(name, monkeypatch, capsys):
    log, lines = DOUBTED[name]
    choices = (ByLines(tuple(lines)),)
    assert verdict(log, *lines) == UNKNOWN
    command("convert", "run.log", *as_options(choices), "-o", "run.parquet")
    assert command("analyze", "run.parquet")[0] == UNKNOWN
    script = Script(Path("run.log").read_bytes().splitlines(keepends=True))
    assert follow({"run.log": script}, from_=choices)[0].exit_code == UNKNOWN
    force_parts(monkeypatch, 2, 20)
    assert analyze_as_json(capsys, "run.log", *as_options(choices))[0] == UNKNOWN


# The size of a log does not matter


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", CASES)
def test_the_shortcuts_for_long_logs_overlook_no_torn_line(name, monkeypatch):
    _, lines, _ = CASES[name]

    def tear(line):
        return [line[: 2 * len(line) // 3], *["idle for 12 ms"] * 30]

    def judge_all():
        return [verdict(logs, *lines) for logs in with_each_line(broken(name), tear)]

    expected = judge_all()
    for threshold in (
        "parse.regex.prefilter.PREFILTER_FROM",
        "parse.regex.runs.KERNEL_FROM",
        "read.descriptions.matching.lines.SLICE",
        "read.descriptions.account.MANY_ROWS",
    ):
        monkeypatch.setattr(f"tracekit.inputs.{threshold}", 0)
    assert judge_all() == expected

"""Offsets, ranges, lines that apply batches, and where a replica begins to apply."""

import random
from itertools import pairwise

import pytest

from tests.analysis.follow.compare import Script, follow_lines
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    verdict,
)

APPLY = "{process} applies {command} at {index} => apply"
RESTART = "{process} restarts => restart?"
INSTALL = "{process} installs {index} => install?"
RANGE = "{process} ran {a} to {b} => apply index={a}..{b}"
LISTS = (
    "{process} ran {a} to {b}: {command} => apply index={a}..{b}",
    "{process} ran {} to {index}: {command} => apply",
    "{process} ran {index} to {}: {command} => apply",
)


def applies(process, indexes):
    return " / ".join(f"{process} applies c{index} at {index}" for index in indexes)


def batches(process, bounds, separator=", "):
    return " / ".join(
        f"{process} ran {low} to {end - 1}: [{separator.join(f'{{put k{i}}}' for i in range(low, end))}]"
        for low, end in pairwise(bounds)
    )


@pytest.mark.parametrize(
    ("setting", "index"), [("{a}+1", 8), ("{a}-1", 6), ("{a}+{b}-1", 9), ('"{#} + 4"', 5)]
)
def test_a_numeric_field_takes_offsets(setting, index):
    line = "{process} commits {a}-{b} => commit index=" + setting
    assert column("n1 commits 07-3", "raft.commit", line) == [index]


def test_headers_and_defaults_take_offsets():
    log = "n1 leaves 3 / n1 wins t=6"
    wins = "{process} wins => leader"
    assert column(log, "raft.term", "leaves {old} => header term={old}+1", wins) == [4]
    assert column(log, "raft.term", "* => term={t}+1", wins) == [7]


@pytest.mark.parametrize("text", ["{a}-1", "{a}+{b}", "{a}..{b}"])
def test_other_fields_keep_such_text(text):
    line = "{process} ran {a} {b} => apply index={a} command=" + text
    assert column("n1 ran 1 2", "smr.command", line) == [text.format(a=1, b=2)]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("ranges", "expected"),
    [
        (["1 to 3", "4 to 6"], HOLDS),
        (["1 to 3", "4 to 3", "4 to 6"], HOLDS),
        (["1 to 3", "4 to 99999999999999"], HOLDS),
        (["1 to 3", "5 to 6"], VIOLATED),
        (["1 to 3", "3 to 6"], VIOLATED),
        (["2 to 6"], VIOLATED),
        (["1 to 3", "6 to 4"], UNKNOWN),
        (["1 to 3", "6 to 4", "7 to 8"], UNKNOWN),
    ],
)
def test_ranges_must_follow_each_other(ranges, expected):
    log = " / ".join(["a ran 1 to 2 / a ran 3 to 6", *(f"b ran {one}" for one in ranges)])
    assert verdict(log, RANGE, options="--complete") == expected


@pytest.mark.slow
def test_ranges_without_commands_prove_no_agreement():
    log = "a ran 1 to 2 / b ran 1 to 2"
    assert verdict(log, RANGE, options="--check smr.slot-agreement") == UNKNOWN
    assert verdict("a ran 1 to 0 / b ran 1 to 0", RANGE) in (ERROR, UNKNOWN)


def test_a_range_of_entries_is_one_entry_for_each_index():
    line = "{process} stores {n} after {prev} => entry index={prev}+1..{prev}+{n} term=1"
    log = "a stores 2 after 0 / a stores 0 after 2 / b stores 3 after 4"
    assert column(log, "raft.log_from", line) == [1, 2, 5, 6, 7]


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("ends", "meaning", "message"),
    [
        ("5 2", "entry index={a}..{b}", "not an ascending range"),
        ("1 99999999999", "entry index={a}..{b}", "limit of"),
        ("1 2", "entry index={a}..{b} command=x", "cannot share"),
        ("1 2", "commit index={a}..{b}", "not a range"),
        ("x 2", "apply index={a}+1..{b}", "not a range of whole numbers"),
        (f"1 {10**19}", "apply index={a}..{b}", "not a range of whole numbers"),
        ("x 2", "commit index={a}+{b}", "not a whole number"),
    ],
)
def test_a_senseless_calculation_is_explained(ends, meaning, message):
    code, text = analyze(f"n1 stores {ends}", "{process} stores {a} {b} => " + meaning)
    assert code == ERROR and message in text


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("line", LISTS)
@pytest.mark.parametrize("separator", [", ", " "])
def test_batching_neither_accuses_nor_hides_a_wrong_command(line, separator):
    chance = random.Random(0)
    for start in (0, 1, 1, 1):
        own, other = ([start, *sorted(chance.sample(range(2, 12), 4)), 12] for _ in "ab")
        for bounds in (own, other):
            log = f"{batches('a', own, separator)} / {batches('b', bounds, separator)}"
            assert verdict(log, line, options="--complete") == (HOLDS if bounds == own else UNKNOWN)
            faulty = verdict(log.replace("k7", "x", 1), line)
            assert faulty == VIOLATED or (faulty == UNKNOWN and bounds != own)


@pytest.mark.slow
def test_a_line_that_tells_only_progress_is_asked_for_its_range():
    log = "a applied 1 / a applied 2 / a applied 3 / b applied 1 / b applied 3"
    line = "{process} applied {index} => apply command=unknown"
    code, text = analyze(log, line, options="--complete")
    assert code == UNKNOWN and "index={first}..{last}" in text
    assert verdict(log, line + " index={index}..{index}", options="--complete") == VIOLATED


@pytest.mark.slow
def test_digests_of_batches_are_compared_only_from_the_same_start():
    line = "{process} ran through {index}: {command} => apply"
    log = "a ran through 2: p / b ran through {}: {} / {} a ran through 5: r / b ran through 5: s"
    assert verdict(log.format(2, "p", ""), line) == VIOLATED
    assert verdict(log.format(3, "q", ""), line) == UNKNOWN
    assert verdict(log.format(3, "q", "a restarts / b restarts /"), line, RESTART) == UNKNOWN


def test_a_command_that_looks_like_a_list_can_be_skipped():
    steps = [("a", 1), ("a", 2), ("a", 3), ("b", 1), ("b", 3)]
    log = " / ".join(f"{name} applies [put, k{index}] at {index}" for name, index in steps)
    assert verdict(log, APPLY, options="--complete") == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("shift", [0, -1])
@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([2, 3], VIOLATED),
        (["restarts", 3], VIOLATED),
        ([1, "restarts", 4], VIOLATED),
        ([1, "restarts", 3], UNKNOWN),
        ([1, 2, "restarts", 3], HOLDS),
        ([1, 2, 3, "restarts", 1, "restarts", 4], HOLDS),
        (["installs 4", "restarts", 5], HOLDS),
    ],
)
def test_a_replica_cannot_begin_beyond_what_it_has_reached(steps, expected, shift):
    own = [f"b {step}" if isinstance(step, str) else applies("b", [step + shift]) for step in steps]
    log = " / ".join([applies("a", range(1 + shift, 6)), *own])
    assert verdict(log, APPLY, RESTART, INSTALL, options="--complete") == expected
    assert verdict(log, APPLY, RESTART, INSTALL) == HOLDS


@pytest.mark.parametrize(("first", "expected"), [(50, HOLDS), (52, UNKNOWN)])
def test_a_cluster_may_start_from_saved_states(first, expected):
    log = f"{applies('a', range(50, 55))} / {applies('b', range(first, 55))}"
    assert verdict(log, APPLY, options="--complete") == expected


LONG_RUNS = {
    "late start": (applies("a", range(1, 90)), applies("b", range(2, 90)), APPLY),
    "no-ops": (applies("a", range(2, 180, 2)), applies("b", range(2, 180, 2)), APPLY),
    **{
        line: (batches("a", range(1, 200, 2)), batches("b", range(1, 200, 3)), line)
        for line in (RANGE, *LISTS, "{process} ran {} to {index} => apply command=unknown")
    },
}


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("name", LONG_RUNS)
def test_parts_and_following_do_not_contradict_the_whole(name, monkeypatch):
    *logs, line = LONG_RUNS[name]
    log = " / ".join(logs)
    whole = verdict(log, line, options="--complete")
    script = Script([f"{text}\n".replace(" / ", "\n").encode() for text in logs])
    followed, _ = follow_lines({"live.log": script}, [line])
    assert followed.exit_code in (verdict(log, line), UNKNOWN)
    force_parts(monkeypatch, 100, 1500)
    assert verdict(log, line, options="--complete") in (whole, UNKNOWN)


@pytest.mark.slow
@pytest.mark.parametrize(("command", "expected"), [("x", HOLDS), ("y", VIOLATED)])
def test_the_term_of_a_header_has_no_bearing_on_commands(command, expected):
    log = f"a enters 1 / a wins / a applies x at 1 / b applies {command} at 1"
    lines = ["{process} enters {term} => header", "{process} wins => leader", APPLY]
    assert verdict(log, *lines) == expected
    lines.append("{process} commits {index} => commit")
    options = "--check smr.slot-agreement"
    assert verdict(log + " / b commits 1", *lines, options=options) == expected


def moves(word, **indexes):
    """Returns lines without commands. A term lasts for ten indexes."""
    return " / ".join(
        f"{process} {word} {index} of term {index // 10 + 1}"
        for process, own in indexes.items()
        for index in own
    )


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["apply", "apply command={term}"])
@pytest.mark.parametrize(
    ("word", "indexes", "expected"),
    [
        ("reached", {"a": [2, 3, 6], "b": [1, 4, 6]}, UNKNOWN),
        ("reached", {"a": [2, 4, 6], "b": [2, 6]}, UNKNOWN),
        ("reached", {"a": [1, 2, 3, 4], "b": [1, 4], "c": [3, 4]}, UNKNOWN),
        ("reached", {"a": [2], "b": [1, 4]}, UNKNOWN),
        ("lastApplied", {"a": [1, 2, 3, 4], "b": [1, 4]}, UNKNOWN),
        ("lastApplied", {"a": [1, 2, 3], "b": [1, 2, 3]}, HOLDS),
        ("reached", {"a": [1, 2, 3, 4], "b": [1, 2, 4]}, VIOLATED),
        ("reached", {"a": [*range(2, 10), 11, 12, 13], "b": [*range(2, 10), 11, 13]}, VIOLATED),
    ],
)
def test_steps_without_commands_may_be_batches(word, indexes, expected, verb):
    line = f"{{process}} {word} {{index}} of term {{term}} => {verb}"
    assert verdict(moves(word, **indexes), line, options="--complete") == expected


@pytest.mark.slow
def test_steps_hide_neither_another_term_nor_a_skipped_command():
    log = moves("lastApplied", a=[2, 3, 6], b=[1, 4, 6])
    line = "{process} lastApplied {index} of term {term} => apply"
    assert verdict(log + "0", line) == VIOLATED
    assert verdict(log, line + " index={index}..{index}", options="--complete") == VIOLATED
    named = f"{applies('a', [1, 2, 4])} / {applies('b', [1, 3, 4])}"
    assert verdict(named, APPLY, options="--complete") == VIOLATED


@pytest.mark.slow
def test_a_part_in_which_only_one_replica_jumps_does_not_accuse_it(monkeypatch):
    log = moves("reached", a=[1, *range(5, 200)], b=[*range(1, 192), 195])
    line = "{process} reached {index} of term {term} => apply"
    force_parts(monkeypatch, 100, 1500)
    assert verdict(log, line, options="--complete") == UNKNOWN

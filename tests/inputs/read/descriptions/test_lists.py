"""A line may hold a list of events, and a process may write several files."""

import random

import pytest

from tests.inputs.read.descriptions.support import (
    ERROR,
    HOLDS,
    LEADER,
    UNKNOWN,
    VIOLATED,
    analyze,
    column,
    verdict,
)

VAULT = "vault {owner} kept {value} => record total=100"
WIRE = "{peer}>{owner}={value} => in-flight"
VAULTS = "vault a kept 30 / vault b kept 30 / vault c kept 30 / wires: "


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("separator", [" ", ",", "; ", " | ", "\t", "), (", " -> ", "，"])
@pytest.mark.parametrize(
    "item", ["{process}:{term}", "{process} leads {term}", "S{process}={term};"]
)
def test_a_list_gives_the_events_of_a_line_for_each_item(item, separator):
    draw = random.Random(item + separator)
    lists = [
        [item.format(process=draw.choice("abc"), term=draw.randrange(200)) for _ in range(size)]
        for size in (3, 1, 40, 2)
    ]
    together = " / ".join(f"now {separator.join(items)} done" for items in lists)
    apart = " / ".join(f"now {one} done" for items in lists for one in items)
    line = f"{item} => candidate; leader"
    for name in ("process", "name", "raft.term"):
        assert column(together, name, line) == column(apart, name, line)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("wires", "expected"),
    [
        ("a>b=2 b>c=3 c>a=5", HOLDS),
        ("[a>b=2, b>c=3, c>a=5] (took 3 ms)", HOLDS),
        ("a>b=2 b>c=3 c>a=4", VIOLATED),
        ("a>b=2 b>c=3 but not c>a=5", UNKNOWN),
        ("a>b=2 b>c=3 c>", UNKNOWN),
        ("a>b=2 b>c c>a=5", UNKNOWN),
    ],
)
def test_a_list_is_read_completely_or_not_at_all(wires, expected):
    assert verdict(f"{VAULTS}b>a=0 / wires: {wires}", VAULT, WIRE) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "n1 leads term 4n2 leads term 5",
        "n1 leads term 4[n2] leads term 5",
        "n1 leads term 4 10:00:01 n2 leads term 5",
        "n1 leads term 4, n2 leads term 5, n3 stands in 6",
    ],
)
def test_glued_lines_are_not_a_list(line):
    log = f"n1 leads term 1 / n2 leads term 2 / {line}"
    assert verdict(log, LEADER, "{process} stands in {term} => candidate?") == UNKNOWN


def test_a_later_item_can_break_a_rule():
    assert verdict("n1 leads term 1 / n3 leads term 2 n2 leads term 1", LEADER) == VIOLATED


def test_each_item_gets_the_header_of_its_own_process():
    lines = ("{process} is in {term} => header", "{process} won => leader")
    assert column("a is in 1 / b is in 2 / a won, b won", "raft.term", *lines) == [1, 2]


def test_each_item_gets_the_columns_of_its_own_line():
    log = "t=1 a won, b won / t=2 nothing / t=3 c won"
    assert column(log, "raft.term", "{process} won => leader term={t}") == [1, 1, 3]


@pytest.mark.slow
def test_a_list_can_be_the_header_of_the_next_line():
    log = "b>a=2 c>a=3 / kept 30 / a>b=5 c>b=0 / kept 30 / a>c=0 b>c=0 / kept "
    lines = (f"{WIRE}; header", "kept {value} => record total=100")
    assert verdict(f"{log}30", *lines) == HOLDS
    assert verdict(f"{log}31", *lines) == VIOLATED


def test_the_items_of_a_list_are_counted():
    line = "<{command}> => apply index={#}"
    assert column("log <x><y> / log <z>", "smr.index", line) == [1, 2, 3]


TICKS = "{process} ticks {lamport} => event"
MERGED = "--join --order times"


def two_logs(seconds, clocks):
    lines = [f"10:00:0{at}.000 a ticks {clock}" for at, clock in zip(seconds, clocks, strict=True)]
    return {"in.log": " / ".join(lines[::2]), "out.log": " / ".join(lines[1::2])}


@pytest.mark.slow
def test_the_files_of_a_process_are_merged_by_time_on_request():
    assert verdict(two_logs("1234", "1234"), TICKS, options=MERGED) == HOLDS
    assert verdict(two_logs("1234", "1324"), TICKS, options=MERGED) == VIOLATED
    code, output = analyze(two_logs("1234", "1234"), TICKS, options="--join")
    assert code == ERROR
    assert "add --order times" in output


def test_equal_times_in_two_files_accuse_nobody():
    code, output = analyze(two_logs("123345", "124356"), TICKS, options=MERGED)
    assert code == UNKNOWN
    assert "another log of a has an event at the same time" in output


BANK = ("A saves 90 / B saves 100", "{process} saves {value} => record total=200")
RING = ("A at 30 / B at 110", "{process} at {node} => join")
VOTES = (
    " / ".join(f"r{k} has [A, r2, r3] / r{k} runs" for k in (1, 2, 3)),
    "{process} runs => execute sequence=1 digest=x",
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "field", "verb", "right", "wrong"),
    [
        (BANK, "value", "in-flight", "5, 5", "10, 5"),
        (RING, "position", "store", "3, 9", "3, 99"),
        (VOTES, "peer", "receive-commit sequence=1", "r2, r3", "r2, r2"),
    ],
)
def test_a_list_behind_fixed_text_is_read_whole_or_doubted(setting, field, verb, right, wrong):
    start, other = setting

    def judge(items, dots=""):
        line = f"{{process}} has {{{field}{dots}}} => {verb}"
        log = f"{start} / A has {items} / A runs"
        return verdict(log, other, line, options="--complete --settle 0s")

    assert (judge(right), judge(wrong)) == (UNKNOWN, UNKNOWN)
    assert (judge(right, "..."), judge(f"[{wrong}]")) == (HOLDS, VIOLATED)


def test_the_keys_of_a_map_are_positions():
    log = "A has {3: 'x', 9: None} / A has {} / A has map[4:7 5:8]"
    positions = column(log, "dht.position", "{process} has {position...} => store node=1")
    assert positions == [3, 9, 4, 5]


def test_a_host_and_a_port_are_one_peer():
    line = "{process} hears {peer} => receive-commit"
    assert len(column("A hears ('localhost', 5001)", "peer", line)) == 1

"""A block that was flushed twice proves no violation, but what a program repeats does."""

from pathlib import Path

import pytest

from tests.analysis.follow.compare import Script, follow
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, command, verdict, write
from tracekit.inputs.recognize.choice import ByLines

pytestmark = pytest.mark.usefixtures("in_own_folder")

LOCK = ("{process} takes => grant", "{process} frees => release")
TOKENS = ("{process} takes {token} => grant", "{process} frees {token} => release")
STORE = ("{process} puts {value} => write took=0", "{process} gets {value} => read took=0")
APPLY = ("{process} runs {index} {command} => apply", "{process} boots => restart?")
CLOCK = ("{process} is at {lamport} => event",)
VECTOR = ("{process} is at {vclock} => event",)

TURNS = [f"w{k % 3} {did} {k}" for k in range(1, 7) for did in ("takes", "frees")]
CALLS = [f"{who} {k}" for k in range(1, 7) for who in ("ann puts", "bob gets")]
APPLIES = [f"n{n} runs {k} c{k}" for k in range(1, 7) for n in (1, 2)]
TICKS = [f"n1 is at {k}" for k in range(1, 13)]


def timed(lines):
    return [f"2026-03-01 08:00:{k:02} {line}" for k, line in enumerate(lines)]


def flushed(lines, copies=1):
    return " / ".join([*lines[:9], *lines[2:8] * copies, *lines[9:]])


FLUSHED = {
    "store": (flushed(CALLS), STORE),
    "timed store": (flushed(timed(CALLS)), STORE),
    "tokens": (flushed(TURNS), TOKENS),
    "timed lock": (flushed(timed(TURNS)), LOCK),
    "three times": (flushed(timed(APPLIES), copies=2), APPLY),
    "replicas": (flushed(APPLIES), APPLY),
    "clock": (flushed(TICKS), CLOCK),
    "two blocks": (" / ".join(TICKS[:4] * 2 + TICKS[4:8] * 2), CLOCK),
    "one tick": (flushed([f"08:00:00 {line}" for line in TICKS]), CLOCK),
    "two files": (
        {
            "a.log": flushed([f"a is at [{k},0]" for k in range(1, 13)]),
            "b.log": flushed([f"b is at [0,{k}]" for k in range(1, 13)]),
        },
        VECTOR,
    ),
}
LOOP = [line[:-2] for line in TURNS[:6]]
PRINTED = {
    "a loop": (LOOP * 2, LOCK, 0),
    "a loop beside a holder": ([*LOOP, "w7 takes", *LOOP, "w7 frees"], LOCK, 1),
    "stale reads": ([*CALLS[:2], "cy gets 1", "ann puts 2", "bob gets 1", "cy gets 1"], STORE, 1),
    "applied again": (APPLIES[::2] + APPLIES[4::2], APPLY, 1),
    "applied again later": (timed(APPLIES + APPLIES[4:]), APPLY, 1),
    "replayed": ([*APPLIES, "n1 boots", "n2 boots", *APPLIES], APPLY, 0),
    "a clock that wraps": (TICKS[:4] * 3, CLOCK, 1),
    "other words": (TICKS + [f"{line} again" for line in TICKS], CLOCK, 1),
    "a fault beside a block": ([flushed(TICKS), "n1 is at 1"], CLOCK, 1),
}


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("name", FLUSHED)
def test_a_flushed_block_is_doubted_and_can_be_dropped(name):
    logs, lines = FLUSHED[name]
    assert verdict(logs, *lines, options="--complete") in (0, 3)
    assert verdict(logs, *lines, options="--complete --repeats drop") == 0


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", PRINTED)
def test_what_a_program_repeats_keeps_its_verdict(name):
    log, lines, expected = PRINTED[name]
    for options in ("--complete", "--complete --repeats drop"):
        assert verdict(" / ".join(log), *lines, options=options) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("repeats", "expected"), [(None, 3), ("keep", 1), ("drop", 0)])
def test_the_doubt_survives_converting_and_following(repeats, expected):
    (name,) = write(flushed(TICKS))
    options = ["--repeats", repeats] if repeats else []
    command("convert", name, "--line", *CLOCK, *options, "-o", "run.parquet")
    assert command("analyze", "run.parquet")[0] == expected

    scripts = {name: Script([Path(name).read_bytes()])}
    result, _ = follow(scripts, from_=(ByLines(CLOCK),), repeats=repeats)
    assert result.exit_code == (1 if repeats == "keep" else 3)


@pytest.mark.slow
def test_a_drafted_log_of_vectors_is_not_accused_of_a_repeated_block():
    lines = []
    for k in range(1, 13):
        lines.append(f"process1 sends message m{k} to process2 at 15 : 45 : 58 , vc: [{k} 0 ]")
        lines.append(
            f"process2 receives message m{k} from process1 at 15 : 45 : 58 , vc: [{k} {k} ]"
        )
    log = " / ".join(lines[:16] + lines[6:])
    assert verdict(log) == UNKNOWN
    assert verdict(log, options="--repeats drop") == HOLDS

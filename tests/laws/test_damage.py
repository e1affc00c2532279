"""Tearing, gluing or interleaving the line that breaks a rule never gives a pass."""

import random
import re
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.support import save
from tests.laws.ordered_logs import (
    CHECKS,
    FILES,
    ISO,
    LINES,
    READERS,
    Reader,
    calls,
    locks,
    message,
    terms,
    text,
)
from tracekit.inputs.recognize.choice import ByLines, as_options

TEXTS = {
    name: READERS[name]
    for name in (
        "lines",
        "lines, time in the middle",
        "lines, time at the end",
        "lines in JSON",
        "draft of prose",
        "draft of a table",
        "mapping",
        "CSV",
        "JSON Lines",
        "Jepsen history",
        "Jepsen log",
    )
} | {
    "lines without times": Reader(text("{message}"), "lines"),
    "lines that ignore chatter": READERS["lines"],
    "draft of pairs": Reader(
        text("{time} client={e.process} type={e.kind} op={e.f} key=x value={value}"),
        stories=(calls,),
    ),
}
CHATTER = "net heartbeat sent"

# Each takes the halves of the line, the line above it, and a line of another writer.
DAMAGES = {
    "torn": lambda head, tail, above, other: f"{above}\n{head}\n",
    "split": lambda head, tail, above, other: f"{above}\n{head}\n{tail}\n",
    "torn and glued": lambda head, tail, above, other: f"{above}\n{head}{other}\n",
    "interleaved": lambda head, tail, above, other: f"{above}\n{head}{other}\n{tail}\n",
    "torn by an event": lambda head, tail, above, other: f"{head}{above}\n",
    "glued to an event": lambda head, tail, above, other: f"{above}{head}{tail}\n",
    "joined with a blank": lambda head, tail, above, other: f"{above} {head}{tail}\n",
    "after chatter": lambda head, tail, above, other: f"{above}\n{other}{head}{tail}\n",
    "before chatter": lambda head, tail, above, other: f"{above}\n{head}{tail}{other}\n",
}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    save(FILES)


def damaged_logs(name, story, damage):
    """Writes a broken log for some of the cuts that leave a word and a value of the line."""
    reader = TEXTS[name]
    events = story(random.Random(1), is_broken=True)
    path = Path(reader.write(events, ISO))
    lines = path.read_text().splitlines()
    row = len(lines) - (3 if story is locks else 1)
    event = events[row - len(lines)]
    line = lines[row]

    other = lines[row - 1]
    if message(event) in line:
        other = line.replace(message(event), CHATTER)
        lines.insert(
            row - 1, lines[row - 1].replace(message(events[row - len(lines) - 1]), CHATTER)
        )
        row += 1
    first = re.search("read|acquired|grant|leader", line).end()
    texts = {
        DAMAGES[damage](line[:cut], line[cut:], lines[row - 1], other)
        for cut in [first, first + 1, *random.Random(damage).choices(range(first, len(line)), k=3)]
    }
    for damaged in sorted(texts):
        above, below = (
            "".join(f"{one}\n" for one in some) for some in (lines[: row - 1], lines[row + 1 :])
        )
        path.write_text(above + damaged + below)
        yield path, damaged


def passes(name, story, path):
    how = {"format": TEXTS[name].format}
    if TEXTS[name].format == "lines":
        how = {"lines": ["heartbeat => ignore"] * ("ignore" in name) + LINES[story]}
    try:
        return tracekit.analyze(path, check=CHECKS[story], **how).exit_code == 0
    except tracekit.TracekitError:
        return False


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize(
    ("name", "story", "damage"),
    [(name, story, one) for name in TEXTS for story in TEXTS[name].stories for one in DAMAGES],
)
def test_damage_to_the_violating_line_never_gives_a_pass(name, story, damage):
    logs = damaged_logs(name, story, damage)
    assert [damaged for path, damaged in logs if passes(name, story, path)] == []


def test_a_time_that_runs_into_a_name_is_not_another_process():
    name = "lines, time at the end"
    logs = damaged_logs(name, terms, "after chatter")
    assert [passes(name, terms, path) for path, _ in logs] == [False]


def test_an_operation_that_is_not_edn_is_not_harmless():
    path = Path(READERS["Jepsen history"].write(calls(random.Random(1), is_broken=True), ISO))
    path.write_text(path.read_text().removesuffix("00}\n") + "{:gc true}\n00}\n")
    assert tracekit.analyze(path).exit_code == 3


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("damage", DAMAGES)
def test_nor_does_it_in_parts_or_when_followed(damage, monkeypatch, capsys):
    path, _ = next(damaged_logs("lines", locks, damage))
    choices = (ByLines(tuple(LINES[locks])),)
    script = Script(path.read_bytes().splitlines(keepends=True))
    assert follow({"run.log": script}, from_=choices)[0].exit_code != 0
    force_parts(monkeypatch, 4, 120)
    assert analyze(capsys, str(path), *as_options(choices))[0] != 0

"""Respelling a described run never swaps a pass and a violation, however the run is read."""

import random
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import analyze as analyze_as_json
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, command, verdict
from tracekit.inputs.recognize.choice import ByLines, as_options

pytestmark = pytest.mark.slow

CLIENTS = ("c1", "c2", "c3")
OUTCOMES = [
    {"ok": "OK", "fail": "NotLeader", "info": "ErrTimeout", "nil": "ErrNoKey"},
    {"ok": "true", "fail": "false", "info": "false", "nil": "false"},
    {"ok": "200", "fail": "409", "info": "504", "nil": "404"},
    {"ok": "accepted", "fail": "declined", "info": "maybe", "nil": "NotFound"},
    {"ok": "<nil>", "fail": "refused", "info": "DEADLINE_EXCEEDED", "nil": "no_such_key"},
]
VALUES = ["{}", "milk,{}", "order {}", '"order {}"', "你好，{}", "v{}, via n1"]
HOURS_BY_ZONE = {"UTC": 9, "CET": 10, "JST": 18, "CST": 3}


class Call(NamedTuple):
    client: str
    f: str
    value: int | None
    outcome: str


class Spelling(NamedTuple):
    outcomes: dict
    name: str = "outcome"
    value: str = "{}"
    zones: tuple = ()
    in_one_line: tuple = ()
    took: str = ""


PLAIN = Spelling({"ok": "ok", "fail": "fail", "info": "info", "nil": "ErrNoKey"})


def simulate(rng, has_bug):
    """Returns calls to one register that do not overlap. A bug is a stale read or a lost write."""
    calls = []
    state = None
    outcomes = ["ok", *rng.choices(["ok", "fail", "info"], k=6), "ok"]
    for value, outcome in enumerate(outcomes, 1):
        calls.append(Call(rng.choice(CLIENTS), "get", state, "ok" if state else "nil"))
        calls.append(Call(rng.choice(CLIENTS), "put", value, outcome))
        if outcome == "ok" or (outcome == "info" and rng.random() < 0.5):
            state = value
    last = rng.choice([1, None]) if has_bug else state
    return [*calls, Call(rng.choice(CLIENTS), "get", last, "ok" if last else "nil")]


def choose_spelling(rng):
    return Spelling(
        outcomes=rng.choice(OUTCOMES),
        name=rng.choice(["outcome", "status", "reply"]),
        value=rng.choice(VALUES),
        zones=rng.choice([(), tuple(rng.choices(list(HOURS_BY_ZONE), k=len(CLIENTS)))]),
        in_one_line=tuple(f for f in ("put", "get") if rng.random() < 0.5),
        took=rng.choice(["", "took=0"]),
    )


def spell_logs(calls, spelling):
    """Returns one log, or one for each client if they have zones."""
    zones = dict(zip(CLIENTS, spelling.zones, strict=False))
    logs = {}
    for second, call in enumerate(calls):
        value = spelling.value.format(call.value) if call.value else '""'
        word = spelling.outcomes[call.outcome]
        if call.f in spelling.in_one_line:
            messages = [f"{call.f} {word} {value}"]
        elif call.f == "put":
            messages = [f"offers {value}", f"hears {word}"]
        else:
            messages = ["asks", f"sees {word} {value}"]
        zone = zones.get(call.client, "UTC")
        lines = logs.setdefault(f"{call.client}.log" if zones else "run.log", [])
        for step, message in enumerate(messages):
            time = f"2026-01-12 {HOURS_BY_ZONE[zone]:02}:00:{second:02}.{step}05 {zone}"
            lines.append(f"{time} {call.client} {message}")
    return {name: " / ".join(lines) for name, lines in logs.items()}


def describe(spelling):
    lines = []
    if "put" in spelling.in_one_line:
        lines += [f"put {{outcome}} {{value}} => write {spelling.took}"]
    else:
        lines += ["offers {value} => call f=write", "hears {outcome} => ok"]
    if "get" in spelling.in_one_line:
        lines += [f"get {{outcome}} {{value}} => read {spelling.took}"]
    else:
        lines += ["asks => call f=read", "sees {outcome} {value} => ok"]
    return ["{process} " + line.replace("outcome", spelling.name) for line in lines]


def in_halves(text):
    middle = text.index(b"\n", len(text) // 2) + 1
    return text[:middle], text[middle:]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", range(100))
def test_respelling_swaps_no_verdict(seed, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    rng = random.Random(seed)
    right = VIOLATED if seed % 2 else HOLDS
    calls = simulate(rng, has_bug=right == VIOLATED)
    assert verdict(spell_logs(calls, PLAIN), *describe(PLAIN)) == right

    spelling = choose_spelling(rng)
    logs = spell_logs(calls, spelling)
    lines = describe(spelling)
    choices = (ByLines(tuple(lines)),)
    arguments = [*logs, *as_options(choices)]
    codes = {"whole": verdict(logs, *lines)}
    command("convert", *arguments, "-o", "run.parquet")
    codes["converted"] = command("analyze", "run.parquet")[0]
    scripts = {name: Script(in_halves(Path(name).read_bytes())) for name in logs}
    codes["followed"] = follow(scripts, from_=choices)[0].exit_code
    force_parts(monkeypatch, 10, 500)
    codes["in parts"] = analyze_as_json(capsys, *arguments)[0]
    assert set(codes.values()) <= {right, UNKNOWN}, (codes, spelling)

"""What `Recorder.raft_state` writes."""

import json
import os
import random
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from enum import Enum, IntEnum
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from tracekit import Recorder
from tracekit.trace.recording.command_digests import digest_command

START: dict[str, Any] = {"term": 0, "vote": None, "role": "follower", "commit": 0, "log": []}
Numbered = IntEnum("Numbered", ["PRE_CANDIDATE"])
Abbreviated = Enum("Abbreviated", {"P": "pre-candidate"})


@pytest.fixture
def recorder(tmp_path: Path) -> Iterator[Recorder]:
    with Recorder(tmp_path / "n1.jsonl", "n1") as opened:
        yield opened


def record(recorder: Recorder, **changes: Any) -> None:
    recorder.raft_state(**START | changes)


def read_events(recorder: Recorder) -> list[dict[str, Any]]:
    rows = map(json.loads, recorder.path.read_text().splitlines())
    return [row for row in rows if "kind" in row]


def replay(events: list[dict[str, Any]]) -> dict[int, list[int]]:
    """Rebuilds a log of integer commands as the vocabulary defines the fields."""
    log: dict[int, list[int]] = {}
    for event in events:
        if start := event.get("raft.log_from"):
            log = {
                index: log[index]
                for index in log
                if event.get("raft.log_known_from", 1) <= index < start
            }
            for offset, term in enumerate(event["raft.entry_terms"]):
                log[start + offset] = [term, int(event["raft.entry_digests"][offset])]
    return log


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(5))
def test_replay_rebuilds_a_log_that_changes_in_place(recorder: Recorder, seed: int) -> None:
    draw = random.Random(seed)
    log: list[list[int]] = []
    first_index = 1
    for command in range(120):
        action = draw.randrange(10)
        position = draw.randrange(len(log) + 2)
        if action == 0:
            del log[position:]
        elif action == 1:
            del log[:position]
            first_index += position
        elif action == 2 and log:
            draw.choice(log)[draw.randrange(2)] = command
        elif action == 3:
            first_index = draw.randint(1, first_index)
        else:
            log.append([draw.randrange(3), command])
        record(recorder, log=log, first_index=first_index)
        rebuilt = replay(read_events(recorder))
        assert {index: rebuilt[index] for index in rebuilt if index >= first_index} == dict(
            enumerate(log, first_index)
        )


def test_each_change_is_one_event_with_only_the_new_entries(recorder: Recorder) -> None:
    state: dict[str, Any] = {}
    changes: list[dict[str, Any]] = [
        {},
        {},
        {"term": 1, "role": "candidate", "vote": "n1"},
        {"role": "leader", "log": [(1, 7)]},
        {"log": [(1, 7), (1, 8)]},
        {"commit": 2},
        {"log": [], "first_index": 3},
        {"term": 2, "role": "follower", "vote": None},
    ]
    for change in changes:
        state |= change
        record(recorder, **state)
    assert [
        (event["name"], event.get("raft.entry_digests")) for event in read_events(recorder)
    ] == [
        ("raft.init", []),
        ("raft.become_candidate", None),
        ("raft.become_leader", ["7"]),
        ("raft.state", ["8"]),
        ("raft.commit", None),
        ("raft.become_follower", None),
    ]


def test_the_whole_state_follows_every_restart(recorder: Recorder) -> None:
    record(recorder, log=[(1, 7)])
    recorder.restart()
    record(recorder, log=[(1, 7)])
    recorder.close(complete=False)
    with Recorder(recorder.path, "n1") as reopened:
        record(reopened, log=[(1, 7)])
    assert [event.get("raft.entry_digests") for event in read_events(recorder)] == [
        ["7"],
        None,
        ["7"],
        None,
        ["7"],
    ]


@pytest.mark.parametrize(
    ("argument", "value", "recorded"),
    [
        ("role", "PreCandidate", "pre-candidate"),
        ("role", Numbered.PRE_CANDIDATE, "pre-candidate"),
        ("role", Abbreviated.P, "pre-candidate"),
        ("vote", 0, "0"),
        ("vote", -1, ""),
        ("term", np.int64(3), 3),
        ("voters", {2, 1}, ["1", "2"]),
    ],
)
def test_common_spellings_are_accepted(
    recorder: Recorder, argument: str, value: Any, recorded: Any
) -> None:
    record(recorder, **{argument: value})
    assert read_events(recorder)[0][f"raft.{argument}"] == recorded


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"term": "1"}, "term must be an integer"),
        ({"commit": -1}, "commit must be at least 0"),
        ({"first_index": 0}, "first_index must be at least 1"),
        ({"role": 2}, "role must be one of"),
        ({"vote": True}, "vote must be the process name"),
        ({"voters": "n1 n2"}, "voters must be a list"),
        ({"log": [1]}, "pairs"),
        ({"log": [(1, 7), {"term": 1, "command": 8}]}, "pairs.*entry 2"),
        ({"log": [(1, 7), (1, threading.Lock())]}, "cannot digest the command of entry 2"),
    ],
)
def test_a_bad_argument_records_nothing(
    recorder: Recorder, change: dict[str, Any], message: str
) -> None:
    record(recorder)
    with pytest.raises((TypeError, ValueError), match=message):
        record(recorder, **change)
    record(recorder)
    assert recorder.events == 1


def test_the_next_call_records_what_a_failed_write_lost(recorder: Recorder) -> None:
    record(recorder)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "write", lambda file, data: 0)
        with pytest.raises(OSError, match="space"):
            record(recorder, log=[(1, 7)])
    record(recorder, log=[(1, 7)])
    assert replay(read_events(recorder)) == {1: [1, 7]}


def test_threads_record_each_entry_once(recorder: Recorder) -> None:
    log = []

    def append(command: int) -> None:
        log.append((1, command))
        record(recorder, log=log)

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(append, range(300)))
    written = [
        int(digest) for event in read_events(recorder) for digest in event["raft.entry_digests"]
    ]
    assert written == [command for _, command in log]


def test_arrays_are_compared_by_their_contents(recorder: Recorder) -> None:
    for length in (5, 5, 6):
        record(recorder, log=[(1, np.arange(length))])
    assert recorder.events == 2


def test_a_digest_survives_json() -> None:
    command = {"b": (1, None), 2: "\ud800", None: 0.5}
    assert digest_command(command) == digest_command(json.loads(json.dumps(command)))


def test_different_commands_have_different_short_digests() -> None:
    commands: list[Any] = [1, "1", b"1", [1], {1}, True, None, date(2020, 1, 1), date(2020, 1, 2)]
    commands += ["x" * 99_999, "x" * 99_998, SimpleNamespace(a=1), SimpleNamespace(a=2)]
    digests = set(map(digest_command, commands))
    assert len(digests) == len(commands)
    assert max(map(len, digests)) <= 40


@pytest.mark.slow
def test_processes_agree_on_a_digest() -> None:
    program = (
        "from tracekit.trace.recording.command_digests import digest_command\n"
        "class Put: pass\n"
        "put = Put()\n"
        "put.values = dict.fromkeys(set('abcdefgh'), set('abcdefgh'))\n"
        "print(digest_command(put))"
    )
    command = [sys.executable, "-c", program]
    digests = {
        subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": seed}) for seed in "12"
    }
    assert len(digests) == 1

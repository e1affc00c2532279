"""What each line of a well-known system means: its state and its fields. We wrote these logs."""

import json
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tests.inputs.read.mappings.library.line_meanings import SYSTEMS
from tests.inputs.read.mappings.library.system_logs import lines

SHOWN = ("group", "cluster", "term", "role", "vote", "leader", "message_term", "message_reject")


def events_of(path: Path, mapping: str) -> list[str]:
    """Each event's name and fields, in the order of the lines."""
    trace = tracekit.read_trace(path, mapping)
    columns = {
        name.removeprefix("raft."): trace.get(name)
        for name in (*(f"raft.{n}" for n in SHOWN), "peer")
    }
    fields = {
        name: column.to_arrow().to_pylist()
        for name, column in columns.items()
        if column is not None
    }
    events = []
    for row, name in enumerate(trace.columns["name"].to_arrow().to_pylist()):
        stated = (
            f"{field}={values[row]}" for field, values in fields.items() if values[row] is not None
        )
        events.append(" ".join([name.removeprefix("raft."), *stated]))
    return events


@pytest.mark.slow
@pytest.mark.parametrize("system", SYSTEMS)
def test_each_line_makes_its_event_or_none(system: str, tmp_path: Path) -> None:
    layout, meanings = SYSTEMS[system]
    path = tmp_path / "server.log"
    path.write_text(
        lines(layout, *(f"{second} {message}" for second, message in enumerate(meanings)))
    )
    expected = [event for events in meanings.values() if events for event in events.split("; ")]
    assert events_of(path, system) == expected
    assert tracekit.analyze(path).exit_code == 0


def test_each_step_of_pysyncobj_makes_its_event(tmp_path: Path) -> None:
    steps: list[tuple[dict[str, Any], str]] = [
        ({"name": "init", "role": "F", "vote": None}, "init term=1 role=follower vote="),
        ({"name": "state", "role": "C"}, "state term=1 role=candidate vote=elm"),
        ({"name": "send", "role": "C", "to": "yew", "msg": {"type": "request_vote", "term": 1}},
         "request_vote term=1 role=candidate vote=elm message_term=1 peer=yew"),
        ({"name": "recv", "frm": "yew", "msg": {"type": "response_vote", "term": 1}},
         "request_vote_response term=1 role=leader vote=elm message_term=1 message_reject=False peer=yew"),
        ({"name": "send", "to": "yew", "msg": {"type": "append_entries", "term": 1}},
         "append_entries term=1 role=leader vote=elm message_term=1 peer=yew"),
        ({"name": "recv", "frm": "yew", "msg": {"type": "next_node_idx", "success": False}},
         "append_entries_response term=1 role=leader vote=elm message_reject=True peer=yew"),
    ]  # fmt: skip
    state = {
        "node": "elm",
        "term": 1,
        "role": "L",
        "vote": "elm",
        "commit": 1,
        "last": 1,
        "lastTerm": 0,
    }
    rows = (state | {"seq": number, "ts": number} | step for number, (step, _) in enumerate(steps))
    path = tmp_path / "steps.jsonl"
    path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    assert events_of(path, "pysyncobj") == [event for _, event in steps]

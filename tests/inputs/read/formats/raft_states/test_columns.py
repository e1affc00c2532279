"""Reading state lines in columns gives what reading one line and one entry at a time would."""

import random
from datetime import UTC, datetime, timedelta

import numpy as np
import pyarrow as pa
import pytest

import tracekit
from tests.inputs.read.formats.raft_states.machine import STYLES, Printed
from tracekit.inputs.read.formats.raft_states import reader
from tracekit.inputs.read.formats.raft_states.lines import parse_lines

pytestmark = pytest.mark.slow

VALUES = ("", "x", "0", "7", "2,2,,3x4", "1x0,2", "4:2", "1\u20032", "a=b", "LEADER")


def damage(draw, text):
    words = text.split(" ")
    at = draw.randrange(len(words))
    changed = f"{words[at].partition('=')[0]}={draw.choice(VALUES)}"
    return draw.choice(
        [
            text[: draw.randrange(len(text))],
            text + text,
            " ".join(words[:at] + words[at + 1 :]),
            " ".join([*words[:at], changed, *words[at + 1 :]]),
            f"{text}\t{changed} ",
        ]
    )


def read_plainly(text):
    """Returns a line's main values, with a term for each index of the log, or raises an error."""
    prefix, rest = text.split("tracekit-raft/1 ")
    event, *pairs = rest.split()
    fields = dict(pair.partition("=")[::2] for pair in pairs)
    elapsed = datetime.fromisoformat(prefix.strip()) - datetime.fromtimestamp(0, UTC)
    time_ns = elapsed // timedelta(microseconds=1) * 1000
    head = time_ns, event, int(fields["server"]), int(fields["seq"]), fields.get("in", "")
    terms = []
    for run in filter(None, fields["log"].split(",")):
        term, _, length = run.partition("x")
        terms += [int(term)] * int(length or 1)
    snapshot = int(fields.get("snapshot", "0").partition(":")[0])
    log = dict(enumerate(terms, snapshot + 1))
    return head, (int(fields["term"]), fields["role"].lower(), int(fields["commit"]), snapshot, log)


def name_plainly(old, new):
    """Returns the name of an event, given its fields and those of its server's previous one."""
    is_leader = new["raft.role"] == "leader"
    commit = new["raft.commit"]
    own_commit = commit if is_leader else max(old["raft.commit"], commit - 1)
    if 0 < new.get("raft.snapshot_index", 0) <= own_commit:
        return "raft.take_snapshot"
    if (new["raft.term"], new["raft.role"]) != (old["raft.term"], old["raft.role"]):
        return f"raft.become_{new['raft.role']}"
    if is_leader and new.get("raft.entry_terms"):
        return "raft.propose"
    has_new_log = "raft.log_from" in new or "raft.snapshot_index" in new
    return "raft.commit" if commit > old["raft.commit"] and not has_new_log else "raft.state"


def play(seed, path):
    machine = Printed(STYLES[seed % len(STYLES)], prints_voters=seed % 2)
    machine.play(seed, path)
    return machine.printer.lines


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(5))
def test_a_line_is_parsed_as_if_it_were_alone(seed, tmp_path):
    draw = random.Random(seed)
    printed = play(seed, tmp_path / "run.log")
    texts = [damage(draw, text) if draw.random() < 0.5 else text for text in printed]
    lines, errors = parse_lines(np.arange(len(texts)), pa.array(texts))
    for line, error, text, original in zip(lines, errors, texts, printed, strict=True):
        assert parse_lines(np.arange(1), pa.array([text]))[1].tolist() == [error]
        if error:
            assert text != original
            continue
        head, plain_state = read_plainly(text)
        assert (line.time_ns, line.event, line.server, line.seq, line.functions) == head
        state = line.state
        snapshot = state.log.snapshot_index
        indexes = range(snapshot + 1, state.log.last_index + 1)
        log = {index: state.log.term_at(index) for index in indexes}
        assert (state.term, state.role, state.commit, snapshot, log) == plain_state


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(5))
def test_replaying_the_events_gives_each_printed_log(seed, tmp_path, monkeypatch):
    path = tmp_path / "run.log"
    draw = random.Random(seed)
    texts = [text for text in play(seed, path) for _ in range(draw.choice((1, 1, 2)))]
    path.write_text("\n".join(texts) + "\n")
    monkeypatch.setattr(reader, "BATCH", 7)
    (trace,) = tracekit.read_traces(path)
    assert not trace.run.unsure

    logs = {}
    latest = {}
    for row in range(len(trace)):
        fields = trace.fields(row)
        head, (term, _, commit, snapshot, printed) = read_plainly(texts[fields["line"] - 1])
        _, event, server, _, _ = head
        if event == "state":
            assert fields["name"] == name_plainly(latest[server], fields)
        latest[server] = fields

        log = logs.get(server, {})
        if first := fields.get("raft.log_from"):
            log = {index: log[index] for index in log if index < first}
            log |= enumerate(fields["raft.entry_terms"], first)
        logs[server] = {index: log[index] for index in log if index > snapshot}
        assert logs[server] == printed
        assert (fields["raft.term"], fields["raft.commit"]) == (term, commit)
        assert fields["raft.last_index"] == snapshot + len(printed)

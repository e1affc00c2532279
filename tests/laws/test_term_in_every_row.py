"""A table of Raft whose rows state their server's current term accuses no correct run.

Leaders and followers log a stored entry alike, so its term has to be inferred. That must survive
repeated commands, logs that are loaded again after a crash, and servers without a log.
"""

import json
import random

import pytest

import tracekit
from tests.laws.printed_raft import HABITS, Cluster

STORES = ("takes", "no-op", "copies", "overwrites", "loads")
VERBS = {
    "reboot": "restart?",
    "stands": "candidate?",
    "wins": "leader",
    "yields": "follower?",
    "retires": "follower?",
    "backs": "vote? candidate={peer}",
    "stores": "entry? index={index}",
    "drops": "truncate? index={index}",
    "backs-up": "truncate? last_index={last_index}",
    "counts": "commit? index={index}",
    "learns": "commit? index={index}",
    "packs": "compact? index={index}",
    "unpacks": "install? index={index}",
}
WHOLE_STATE = "raft.state role={role} commit={commit} log_from=1 entry_terms={log}"


class Table(Cluster):
    """Has a row for each line. A server may go through its log again when it restarts."""

    def __init__(self, seed, habits, commands, replays):
        self.rows = []
        self.commands = commands
        self.replays = replays
        super().__init__(seed, habits=habits, steps=700)

    def say(self, server, name, **values):
        values.pop("term", None)
        state = {"role": server.role, "commit": server.commit}
        state["log"] = [term for term, _ in server.log[1:]]
        event = "stores" if name in STORES else name
        self.rows.append(
            {"node": server.name, "event": event, "now": server.term, **state, **values}
        )

    def append(self, server, line, command):
        super().append(server, line, f"c{self.step % self.commands}")

    def reboot(self, server):
        super().reboot(server)
        for index in range(server.packed + 1, server.last + 1) if self.replays else ():
            self.say(server, "loads", index=index, command=server.log[index][1])


def draw_table(draw, among=HABITS):
    habits = [habit for habit in among if draw.random() < 0.3]
    return Table(draw.random(), habits, draw.choice([1, 2, 1000]), replays=draw.random() < 0.3)


def analyze(folder, rows, lines, **options):
    path = folder / "run.jsonl"
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return tracekit.analyze(path, lines=["* => process={node} term={now}", *lines], **options)


def describe(events, has_commands):
    verbs = {**VERBS, "stores": VERBS["stores"] + " command={command}" * has_commands}
    return [f"event={event} => {verbs[event]}" for event in events]


def accusations(result):
    return [violation.summary for violation in result.violations]


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize("seed", range(600))
def test_no_subset_of_rows_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    table = draw_table(draw)
    events = [event for event in VERBS if event in ("wins", "stores") or draw.random() < 0.7]
    lost = draw.choice(["n0", "", ""])
    rows = [row for row in table.rows if row["event"] in events and row["node"] != lost]
    if not any(row["event"] == "wins" for row in rows):
        rows = table.rows
    assert not accusations(analyze(tmp_path, rows, describe(events, draw.random() < 0.7)))


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize("seed", range(300))
def test_a_correct_run_passes_with_all_rows(seed, tmp_path):
    draw = random.Random(seed)
    rows = [row for row in draw_table(draw).rows if row["event"] in VERBS]
    result = analyze(tmp_path, rows, describe(VERBS, seed % 3 > 0), complete=bool(seed % 2))
    assert not accusations(result)
    assert result.exit_code == 0


@pytest.mark.sweep(slow=8)
@pytest.mark.parametrize("seed", range(200))
def test_no_sample_of_whole_states_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    share = draw.choice([1, 0.5, 0.1])
    # The other habits print in the middle of a step, when a server is in no state of Raft.
    table = draw_table(draw, among=("no-op", "snapshots", "backs-up", "overwrites", "reprints"))
    rows = [row for row in table.rows if draw.random() < share]
    rows = [{**row, "event": "state"} for row in rows]
    assert not accusations(analyze(tmp_path, rows, [f"event=state => {WHOLE_STATE}"]))

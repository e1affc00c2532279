"""Runs in our own schema, the habits that they are logged with, and what the rest proves.

A system's `play` returns the rows of a healthy or a faulty run. Its `prove` takes those rows and the
names of the habits, and asks `tests/oracle` which checks are broken by rows that the habits keep.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass

import tracekit
from tests.checks.raft.machine import Machine
from tests.checks.snapshot.executions import Colored, Marked
from tests.laws.proofs.habits import (
    ENTRIES,
    ORDER,
    rows_of,
    state_for_receipts,
    without_events,
    without_fields,
)
from tests.oracle import clocks, raft, snapshot
from tracekit.trace.builder import TraceBuilder


@dataclass(frozen=True)
class System:
    """A system, and the ways to log it.

    lossy: the habits under which it would be false to declare the run complete.
    unlogged: the fields that are always left out. Few programs number their events or keep clocks.
    """

    play: Callable
    habits: dict[str, Callable]
    prove: Callable
    lossy: tuple[str, ...]
    unlogged: tuple[str, ...] = ORDER

    def log(self, rows, logged):
        rows = without_fields(*self.unlogged)(rows)
        for name in logged.habits:
            rows = self.habits[name](rows)
        return rows


def trace_of(rows):
    builder = TraceBuilder(sorted({row["process"] for row in rows}))
    for row in rows:
        builder.add(row)
    return builder.build()


# Raft

RAFT_MUTANTS = ("vote-twice", "vote-without-log-check", "truncate-committed", "commit-older-term")
RAFT_MESSAGES = ("append_entries", "install_snapshot", "request_vote", "request_vote_response")
RAFT_HABITS = {
    "no ids": without_fields("message"),
    "no applies": without_events("raft.apply"),
    "only the ends of logs": without_fields(*ENTRIES),
    "no ends of logs": without_fields("raft.last_index", "raft.last_term"),
    "no responses": without_events("raft.append_entries_response", "receive"),
    **{f"state for {name}": state_for_receipts(f"raft.{name}") for name in RAFT_MESSAGES},
    **{f"nothing for {name}": without_events(f"raft.{name}", "receive") for name in RAFT_MESSAGES},
}
RAFT_LOSSY = (
    "only the ends of logs",
    *(name for name in RAFT_HABITS if name.startswith("nothing for")),
)
BY_LOGS = {
    "raft.log-matching": raft.log_matching,
    "raft.leader-completeness": raft.leader_completeness,
    "raft.leader-append-only": raft.leader_append_only,
    "raft.commit-stability": raft.commit_stability,
    "raft.truncate-on-conflict": raft.truncate_on_conflict,
}


def play_reference_raft(seed, is_faulty):
    mutant = random.Random(seed).choice(RAFT_MUTANTS) if is_faulty else None
    trace = tracekit.simulate("raft", mutant=mutant, seed=seed, nodes=3, clients=1, operations=12)
    rows = [row for row in rows_of(trace) if row["process"].startswith("n")]
    for caller in ("client", "admin"):  # Only the servers have logs.
        rows = state_for_receipts(f"raft.{caller}_request")(rows)
        rows = without_events(f"raft.{caller}_response")(rows)
    return rows


def play_raft(seed, is_faulty):
    """A run with few mistakes, so that one bug does not hide another."""
    draw = random.Random(seed)
    machine = Machine(3, sparse=seed % 2 == 0)
    logs = {}
    for _ in range(250):
        is_mistake = is_faulty and draw.random() < 0.04
        machine.step(draw.randrange(18), draw.randrange(4), draw.randrange(12), is_mistake)
    rows = rows_of(machine.builder.build())

    for row, state in raft.Run(trace_of(rows)).states.items():
        if logs.get(state["process"]) != state["log"] or state["role"] == "leader":
            log = logs[state["process"]] = state["log"]
            rows[row] |= {"raft.last_index": len(log), "raft.last_term": log[-1][0] if log else 0}
    return rows


def prove_raft(rows, habits):
    run = raft.Run(trace_of(rows))
    keeps_states = not any(name.startswith("nothing for") for name in habits)
    keeps_logs = keeps_states and "only the ends of logs" not in habits and not run.unclear
    keeps_ends = keeps_states and "no ends of logs" not in habits

    definitions = dict(BY_LOGS) if keeps_logs else {}
    if keeps_logs and not run.exceeds_logs():
        definitions["raft.commit-current-term"] = raft.commit_current_term
    if keeps_states:
        definitions["raft.election-safety"] = raft.election_safety
        definitions["raft.one-vote-per-term"] = raft.one_vote_per_term
    if keeps_ends and not keeps_logs:
        definitions["raft.leader-completeness"] = raft.short_leaders
    if "no applies" not in habits:
        definitions["raft.state-machine-safety"] = raft.state_machine_safety
    elif keeps_logs:
        definitions["raft.state-machine-safety"] = raft.committed_differ
    return {check for check, definition in definitions.items() if definition(run)}


# Snapshots

SNAPSHOT_HABITS = {
    "no ids": without_fields("message"),
    "no names": without_fields("snapshot.item", "snapshot.messages"),
    "no total": without_fields("snapshot.total"),
    "no starts": without_events("snapshot.init"),
    "no markers": without_events("snapshot.marker"),
    "no receipts of markers": without_events("snapshot.marker", "receive"),
    "no receipts of transfers": without_events("bank.transfer", "receive"),
    "no transfers": without_events("bank.transfer"),
    "no channels": without_events("snapshot.channel_state"),
}
SNAPSHOT_LOSSY = ("no receipts of markers", "no receipts of transfers")
BY_MARKERS = {"no markers", "no receipts of markers"}
BY_TRANSFERS = {"no transfers", "no receipts of transfers"}
HIDDEN_BY = {
    "inconsistent-cut": BY_TRANSFERS,
    "total-not-conserved": {"no total", "no starts", "no channels"},
    "message-missing-in-channel": {"no channels", *BY_TRANSFERS, *BY_MARKERS},
    "phantom-message-in-channel": {"no channels", *BY_TRANSFERS, *BY_MARKERS},
    "message-before-marker": {"no transfers", "no markers"},
    "message-lost": {"no starts", *BY_TRANSFERS, *BY_MARKERS},
    "marker-overtook-message": BY_TRANSFERS | BY_MARKERS,
    "message-overtook-marker": BY_TRANSFERS | BY_MARKERS,
    "recorded-late": BY_TRANSFERS | BY_MARKERS,
    "recorded-twice": {"no markers"},
    "two-markers": {"no markers"},
}
"""By anomaly, the habits that take away its proof."""
SNAPSHOT_MUTANTS = (
    "non-fifo-channel",
    "marker-after-message",
    "lost-channel-state",
    "recorded-twice",
)


def play_reference_bank(seed, is_faulty):
    mutant = random.Random(seed).choice(SNAPSHOT_MUTANTS) if is_faulty else None
    trace = tracekit.simulate("chandy-lamport", mutant=mutant, seed=seed, nodes=3, operations=30)
    return rows_of(trace)


def play_bank(kind):
    def play(seed, is_faulty):
        bank = kind(random.Random(seed), 0.03 if is_faulty else 0, totals=True)
        for _ in range(60):
            bank.step()
        while any(bank.ways.values()):
            bank.arrive()
        if kind is Colored:
            bank.finish()
        return bank.rows

    return play


def prove_snapshots(rows, habits):
    processes = tuple(sorted({row["process"] for row in rows}))
    ids = {row["snapshot.id"] for row in rows if "snapshot.id" in row}
    has_colors = any("snapshot.color" in row for row in rows)
    definition = snapshot.lai_yang if has_colors else snapshot.chandy_lamport
    anomalies = {
        anomaly
        for id in ids
        for (anomaly, *_), is_proven in definition(rows, id, processes, False).items()
        if is_proven
    }
    is_broken = any(HIDDEN_BY[name].isdisjoint(habits) for name in anomalies & set(HIDDEN_BY))
    if "no channels" not in habits:
        is_broken |= snapshot.sums_differ(rows, processes)
    if not is_broken:
        return set()
    if has_colors:
        return {"snapshot.lai-yang"}
    return {"snapshot.consistent" if "no markers" in habits else "snapshot.chandy-lamport"}


# Clocks

NOTES = ({"kind": "internal", "name": "dropped"}, {"kind": "restart"}, {"kind": "crash"})
CLOCK_HABITS = {
    "no ids": without_fields("message"),
    "no Lamport clocks": without_fields("lamport"),
    "no vectors": without_fields("vclock"),
    "no steps": without_events("step"),
    "no receipts of pongs": without_events("pong", "receive"),
}
CLOCK_LOSSY = ("no steps", "no receipts of pongs")


def play_clocks(seed, is_faulty):
    """Processes exchange messages. Now and then, one logs a row that only shows its clock."""
    draw = random.Random(seed)
    processes = ("a", "b", "c")
    rows = []
    in_flight = []
    for number in range(90):
        process, peer = draw.sample(processes, 2)
        dice = draw.random()
        if dice < 0.4 and in_flight:
            send = in_flight.pop(draw.randrange(len(in_flight)))
            ends = {"process": send["peer"], "peer": send["process"]}
            rows.append(send | ends | {"kind": "receive"})
        elif dice < 0.8:
            message = {"name": draw.choice(("ping", "pong")), "message": number, "peer": peer}
            rows.append({"process": process, "kind": "send", **message})
            in_flight.append(rows[-1])
        else:
            rows.append({"process": process, "kind": "internal", "name": "step"})

    fault = None
    if is_faulty:
        mistake = draw.choice(({"merges": False}, {"resets": True}))
        receipts = [number for number, row in enumerate(rows) if row["kind"] == "receive"]
        fault = clocks.Fault(draw.choice(receipts[5:]), **mistake)
    rows = clocks.recorded(rows, clocks.Recorder(), processes, fault)

    # One sort of note recurs, and another may occur only once.
    notes = 4 * [draw.choice(NOTES)] + [{"kind": "internal", "name": "status"}] * draw.randrange(2)
    sends = [number for number, row in enumerate(rows) if row["kind"] == "send"]
    places = sorted(draw.sample(sends[5:], len(notes)), reverse=True)
    for number, note in zip(places, notes, strict=True):
        shown = {name: rows[number][name] for name in ("process", "lamport", "vclock")}
        rows.insert(number + 1, shown | note)
    return [row | {"vclock": dict(zip(processes, row["vclock"], strict=True))} for row in rows]


def prove_clocks(rows, habits):
    """Which clocks fall at a process, or along a message."""
    for name in habits:
        rows = CLOCK_HABITS[name](rows)
    broken = set()
    for before, after in clocks.direct_causes(rows):
        if "lamport" in after and after["lamport"] < before["lamport"]:
            broken.add("clock.lamport")
        if any(count < before["vclock"][name] for name, count in after.get("vclock", {}).items()):
            broken.add("clock.vector")
    return broken


SYSTEMS = {
    "raft": System(play_raft, RAFT_HABITS, prove_raft, RAFT_LOSSY),
    "reference raft": System(play_reference_raft, RAFT_HABITS, prove_raft, RAFT_LOSSY),
    "markers": System(play_bank(Marked), SNAPSHOT_HABITS, prove_snapshots, SNAPSHOT_LOSSY),
    "colors": System(play_bank(Colored), SNAPSHOT_HABITS, prove_snapshots, SNAPSHOT_LOSSY),
    "reference bank": System(play_reference_bank, SNAPSHOT_HABITS, prove_snapshots, SNAPSHOT_LOSSY),
    "clocks": System(play_clocks, CLOCK_HABITS, prove_clocks, CLOCK_LOSSY, unlogged=()),
}

"""Seeded runs of many Raft groups that reuse each other's names, terms, indexes and message ids.

The groups of a run are recorded in the same way, so that they share batches, except that a few are
damaged.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from tests.checks.raft.machine import MISTAKES, play
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

Row = dict[str, Any]
FIELDS = (
    "message", "peer", "index", "time_ns", "raft.term", "raft.role", "raft.vote", "raft.commit", "raft.voters",
    "raft.voters_outgoing", "raft.effective", "raft.entry_digests", "raft.entry_configurations", "raft.apply_digest",
    "raft.apply_index", "raft.last_index", "raft.log_from", "raft.message_term", "raft.message_reject",
    "raft.snapshot_term", "raft.snapshot_index",
)  # fmt: skip


def rows_of(trace: Trace) -> list[Row]:
    return [
        {
            "process": trace.processes[trace.process[row]],
            "kind": Kind(trace.kind[row]).label,
            **trace.fields(row),
        }
        for row in range(len(trace))
    ]


def played(random: Random, steps: int, sparse: bool) -> list[Row]:
    """The rows of one group, which may make mistakes."""
    drawn = [
        (
            random.randrange(20),
            random.randrange(4),
            random.randrange(12),
            random.randrange(MISTAKES),
        )
        for _ in range(steps)
    ]
    rows = rows_of(play(drawn, random.randint(2, 4), random.random() < 0.3, sparse))
    return [row | {"index": number, "time_ns": 10 * number} for number, row in enumerate(rows)]


def draw_damage(random: Random) -> Callable[[list[Row]], list[Row]]:
    """One way in which a recording can lack something, or be unusual."""
    field = random.choice(FIELDS)
    share = random.choice([0.03, 0.3, 1])
    server = f"n{random.randrange(3)}"
    name = random.choice(
        [
            "request_vote",
            "request_vote_response",
            "append_entries",
            "append_entries_response",
            "init",
        ]
    )
    kinds = random.choice([("send",), ("receive",), ("send", "receive", "internal")])
    leader = random.choice(["n0", "n1", "none", "10.0.0.1"])

    def changed(change: Callable[[Row], Row]) -> Callable[[list[Row]], list[Row]]:
        return lambda rows: [change(row) if random.random() < share else row for row in rows]

    def merely_counted(row: Row) -> Row:
        return (
            row | {"raft.apply_digest": str(row["raft.apply_index"])}
            if "raft.apply_index" in row
            else row
        )

    def killed(rows: list[Row]) -> list[Row]:
        kill = {
            "process": "nemesis",
            "kind": "fault",
            "name": "fault.kill",
            "fault.process": server,
        }
        return rows + [kill | {"time_ns": random.randrange(10 * len(rows))} for _ in range(2)]

    return random.choice([
        *[changed(lambda row: {key: value for key, value in row.items() if key != field})] * 5,
        changed(lambda row: row | {"raft.leader": leader}),
        changed(lambda row: row | {"raft.effective": "apply"}),
        changed(lambda row: row | {"time_ns": random.randrange(1000), "index": random.randrange(1000)}),
        changed(lambda row: row | {"raft.commit": row.get("raft.commit", 0) + 1}),
        changed(lambda row: row | {"raft.role": "learner"} if row["process"] == server else row),
        changed(merely_counted),
        lambda rows: [row for row in rows if row["name"] != f"raft.{name}" or row["kind"] not in kinds],
        lambda rows: [row for row in rows if random.random() > 0.05],
        lambda rows: [row for row in rows if row["process"] != server],
        lambda rows: [row for row in rows if row["process"] == server],
        lambda rows: rows[random.randrange(len(rows)) :],
        lambda rows: sorted(rows, key=lambda row: row["process"]),
        killed,
    ])  # fmt: skip


def on_other_servers(rows: list[Row], shift: int) -> list[Row]:
    """Moves a group from n0, n1, ... to servers with higher numbers."""

    def move(value: Any) -> Any:
        if isinstance(value, list):
            return [move(item) for item in value]
        if not isinstance(value, str):
            return value
        words = value.split(" ")
        return " ".join(
            f"n{int(word[1:]) + shift}" if word[:1] == "n" and word[1:].isdigit() else word
            for word in words
        )

    return [{key: move(value) for key, value in row.items()} for row in rows]


def interleave(random: Random, groups: Sequence[list[Row]], run: Run | None = None) -> Trace:
    """One trace of all groups, each of which keeps the order of its rows."""
    turns = [number for number, rows in enumerate(groups) for _ in rows]
    random.shuffle(turns)
    builder = TraceBuilder((), run)
    remaining = [iter(rows) for rows in groups]
    for number in turns:
        builder.add(next(remaining[number]) | {"raft.group": number})
    return builder.build()


def many_groups(seed: int) -> Trace:
    random = Random(seed)
    steps = random.choice([15, 60, 200])
    sparse = random.random() < 0.5
    shared = [draw_damage(random) for _ in range(random.choice([0, 1, 2, 4]))]
    originals = [played(random, steps, sparse) for _ in range(random.randint(1, 4))]
    groups = []
    for _ in range(random.randint(2, 10)):
        rows = random.choice(originals)
        for damage in [*shared, *(draw_damage(random) for _ in range(random.choice([0, 0, 1])))]:
            rows = damage(rows) or rows
        groups.append(on_other_servers(rows, random.choice([0, 0, 1, 5])))
    declared = random.choice(
        [{}, {}, {"start": True, "end": True, "all": True}, {"start": False}, {"end": False}]
    )
    coverage = {f"n{number}": declared for number in range(random.choice([1, 9])) if declared}
    return replace(
        interleave(random, groups, Run(coverage=coverage)), complete=random.random() < 0.6
    )

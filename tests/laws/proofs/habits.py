"""Ways in which people log a run in our own schema, and leave things out.

A habit takes the rows of a full recording, in the order in which they happened, and returns what
would have been logged.
"""

import json
import random
from dataclasses import dataclass

import tracekit
from tracekit.trace.schema import NEMESIS, Kind

ORDER = ("seq", "time_ns", "true_time_ns", "lamport", "vclock")
ENTRIES = ("raft.log_from", "raft.entry_terms", "raft.entry_digests", "raft.entry_configurations")
FILES = ("as it happened", "grouped by process", "a file for each process")


def rows_of(trace):
    rows = [
        {
            "process": trace.processes[trace.process[row]],
            "seq": int(trace.seq[row]),
            "kind": Kind(trace.kind[row]).label,
            **trace.fields(row),
        }
        for row in range(len(trace))
    ]
    return [row for row in rows if row["process"] != NEMESIS]


def without_fields(*names):
    def habit(rows):
        return [{name: row[name] for name in row if name not in names} for row in rows]

    return habit


def without_events(name, kind=None):
    def habit(rows):
        return [row for row in rows if row.get("name") != name or kind not in (None, row["kind"])]

    return habit


def state_for_receipts(name):
    """A Raft server logs what such a message changes, but not the message."""

    def log_state(row):
        if (row.get("name"), row["kind"]) != (name, "receive"):
            return row
        state = {
            field: value
            for field, value in row.items()
            if field not in ("peer", "message") and not field.startswith("raft.message_")
        }
        return state | {"kind": "internal", "name": "raft.state"}

    return lambda rows: [log_state(row) for row in rows]


@dataclass(frozen=True)
class Logged:
    """How one run is logged.

    habits: the names of the habits.
    files: one of `FILES`.
    is_marked: whether each file has the end marker.
    """

    habits: tuple[str, ...]
    files: str
    is_marked: bool

    @classmethod
    def choose(cls, habits, seed):
        """Each habit is as likely as any other, and most runs have one or two."""
        draw = random.Random(seed)
        chosen = draw.sample(sorted(habits), draw.choice((0, 1, 1, 2, 2, 3)))
        return cls(tuple(chosen), draw.choice(FILES), is_marked=draw.random() < 0.25)

    def analyze(self, folder, rows, **options):
        if self.files != "as it happened":
            rows = sorted(rows, key=lambda row: row["process"])
        logs = {}
        for row in rows:
            name = row["process"] if self.files == "a file for each process" else "run"
            logs.setdefault(folder / f"{name}.jsonl", []).append(row)
        for path, lines in logs.items():
            if self.is_marked:
                lines = [{"tracekit.version": 1}, *lines, {"tracekit.complete": True}]
            path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        return tracekit.analyze(list(logs), **options)

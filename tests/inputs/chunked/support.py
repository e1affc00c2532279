"""Compares a log that is read in pieces with its whole reading."""

import json
import random
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tracekit.inputs.chunked import LogReader
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.recognize.choice import parse_choice
from tracekit.trace.provenance.guesses import guesses_among
from tracekit.trace.trace import Trace


def as_choices(formats):
    """Lets a test give a choice of reader by its name."""
    return [parse_choice(one) if isinstance(one, str) else one for one in formats]


def feed(
    path: Path, formats: Sequence[str], cuts: Sequence[int], resume: bool = False
) -> list[Trace]:
    """Feeds a file up to each offset and then to its end. resume: with a new reader from the stored
    state each time.
    """
    data = read_binary(path)
    reader = LogReader(path, as_choices(formats))
    pieces = []
    fed = 0
    for cut in (*cuts, None):
        if resume:
            reader = LogReader(
                path, as_choices(formats), json.loads(json.dumps(reader.checkpoint()))
            )
            fed = reader.consumed
        pieces.append(reader.feed(data[fed:cut], last=cut is None))
        fed = cut
    assert reader.consumed == len(data)
    return [piece for piece in pieces if piece is not None]


def random_cuts(path: Path, seed: int, number: int) -> list[int]:
    size = len(read_binary(path))
    chance = random.Random(f"{path.name} {seed}")
    return sorted(chance.randrange(size + 1) for _ in range(number))


def every_line(path: Path) -> list[int]:
    return [place + 1 for place, byte in enumerate(read_binary(path)) if byte == ord("\n")]


def events(traces: Sequence[Trace]) -> list[dict[str, Any]]:
    """Returns the events by process and seq, with integers as strings and clocks by name."""
    rows = []
    for trace in traces:
        columns = {name: column.to_arrow().to_pylist() for name, column in trace.columns.items()}
        for row in range(len(trace)):
            event = {
                name: values[row] for name, values in columns.items() if values[row] is not None
            }
            if "vclock" in event:
                event["vclock"] = {
                    name: n for name, n in zip(trace.processes, event["vclock"], strict=False) if n
                }
            event |= {"process": trace.processes[trace.process[row]], "kind": int(trace.kind[row])}
            rows.append(((event["process"], int(trace.seq[row])), _spelled(event)))
    return [{"seq": place[1], **event} for place, event in sorted(rows, key=lambda row: row[0])]


def _spelled(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _spelled(member) for name, member in value.items() if member is not None}
    if isinstance(value, list):
        return list(map(_spelled, value))
    return str(int(value)) if isinstance(value, float) and value.is_integer() else str(value)


def metadata(trace: Trace) -> dict[str, Any]:
    accounts = [
        (
            a.source,
            a.reader,
            a.total,
            a.used,
            a.ignored,
            sorted((s.place, s.count, s.fields) for s in a.shapes),
            a.notes,
        )
        for a in trace.accounts
    ]
    guesses = {
        guess.chosen: [other.reading for other in guess.alternatives]
        for guess in guesses_among(trace.inferred)
    }
    return {
        "run": trace.run, "set_aside": trace.set_aside.counts, "accounts": accounts, "guesses": guesses,
        "notes": {str(note) for note in trace.inferred if note not in guesses_among(trace.inferred)},
        "complete": trace.complete, "numbered": trace.numbered, "path": trace.path,
    }  # fmt: skip


def doubts(trace: Trace) -> list[str]:
    """Returns the other readings that only reading in pieces leaves open."""
    return [
        o.reading
        for guess in guesses_among(trace.inferred)
        if "in pieces" in guess
        for o in guess.alternatives
    ]

"""Plants a late event in any recording: an early one happens again at the end, perhaps with another
value.
"""

import json
from random import Random

from tracekit.exports.jsonl import write

TIMES = ("time_ns", "true_time_ns", "index")
IDENTITY = ("process", "seq", "kind", "name", "source", "line", *TIMES)


def plant(trace, seed, path):
    """Writes the recording with the late event as JSON Lines, and returns the path."""
    draw = Random(seed)
    write(trace, path)
    lines = [json.loads(line) for line in path.read_text().splitlines()]
    events = [line for line in lines if "process" in line]
    late = [dict(event) for event in _choose(events, draw)]
    if draw.random() < 0.7:
        _change_a_value(late[-1], events, draw)
    for event in late:
        _put_last(event, events)
    header = [line for line in lines if "tracekit.version" in line]
    path.write_text(
        "".join(f"{json.dumps(line)}\n" for line in (*header, *events, {"tracekit.complete": True}))
    )
    return path


def _choose(events, draw):
    """An early event, with the other half of its operation, and sometimes of its message.

    Rare sorts count alike.
    """
    early = [
        event
        for event in events[: len(events) // 2 + 1]
        if event["kind"] not in ("fault", "ok", "fail", "info")
    ]
    sort = draw.choice(sorted({_sort_of(event) for event in early}))
    chosen = draw.choice([event for event in early if _sort_of(event) == sort])
    later = events[events.index(chosen) + 1 :]
    if chosen["kind"] == "invoke":
        ends = [
            e
            for e in later
            if e["process"] == chosen["process"] and e["kind"] in ("ok", "fail", "info")
        ]
        return [chosen, *ends[:1]]
    if chosen["kind"] == "send" and "message" in chosen and draw.random() < 0.7:
        receives = [
            e for e in later if e["kind"] == "receive" and e.get("message") == chosen["message"]
        ]
        return [chosen, *receives[:1]]
    return [chosen]


def _sort_of(event):
    return event["kind"], event.get("name", ""), event.get("f", "")


def _change_a_value(event, events, draw):
    if fields := sorted(event.keys() - {*IDENTITY, "f", "op", "message"}):
        field = draw.choice(fields)
        event[field] = draw.choice([other[field] for other in events if field in other])


def _put_last(event, events):
    if "seq" in event:
        event["seq"] = 1 + max(
            other["seq"] for other in events if other["process"] == event["process"]
        )
    for name in event.keys() & TIMES:
        event[name] = 1 + max(other.get(name, 0) for other in events)
    events.append(event)

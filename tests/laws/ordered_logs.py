"""Runs with distinct, rising times, written for each reader, in any order and spelling."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

import pandas as pd

START = datetime(2026, 3, 5, 11, 59, 52, tzinfo=UTC)  # The runs pass noon.


class Event(NamedTuple):
    time: datetime
    process: str
    kind: str
    f: str = ""
    value: int | None = None


def with_times(rng, steps):
    time = START
    events = []
    for step in steps:
        time += timedelta(milliseconds=rng.randrange(1001, 2000))
        events.append(Event(time, *step))
    return events


def calls(rng, is_broken):
    """Only real time shows the stale read: its client has not seen the newer value."""
    turns = [(f"c{rng.randint(1, 3)}", f, k) for k in range(1, 4) for f in ("write", "read")]
    turns += [("c2", "write", 4), ("c1", "read", 3 if is_broken else 4)]
    steps = []
    for client, f, value in turns:
        steps += [(client, "invoke", f, value if f == "write" else None), (client, "ok", f, value)]
    return with_times(rng, steps)


def locks(rng, is_broken):
    holders = [*(f"w{rng.randint(1, 3)}" for _ in range(3)), "w2", "w1"]
    steps = [(holder, kind) for holder in holders for kind in ("acquired", "released")]
    if is_broken:
        steps[-3], steps[-2] = steps[-2], steps[-3]
    return with_times(rng, steps)


def terms(rng, is_broken):
    leaders = [(f"n{rng.randint(1, 3)}", term) for term in range(1, 5)]
    leaders += [("n1", 7), ("n2", 8), ("n1", 6 if is_broken else 9)]
    return with_times(rng, [(server, "leader", "", term) for server, term in leaders])


def regrouped(events):
    return sorted(events, key=lambda event: event.process)


ORDERS = {
    "as recorded": list,
    "regrouped": regrouped,
    "reversed": lambda events: events[::-1],
    "regrouped, then reversed": lambda events: regrouped(events)[::-1],
    "reversed, then regrouped": lambda events: regrouped(events[::-1]),
}

ISO = "%Y-%m-%dT%H:%M:%S.{ms}Z"
KNOWN = [
    ISO,
    "%Y-%m-%d %H:%M:%S,{ms}",
    "%d-%b-%Y %H:%M:%S.{ms}",
    "%d-%b-%y %H:%M:%S.{ms}",
    "%d%b%Y:%H:%M:%S.{ms}",
    "%Y-%b-%d %H:%M:%S.{ms}",
    "%Y.%m.%d %H:%M:%S.{ms}",
    "%Y-%m-%d_%H:%M:%S.{ms}",
    "%Y%m%d %H:%M:%S.{ms}",
    "%Y%m%dT%H%M%S.{ms}Z",
    "%Y-%m-%d-%H.%M.%S.{ms}",
    "%Y年%m月%d日 %H:%M:%S.{ms}",
    "%y/%m/%d %H:%M:%S.{ms}",
    "%d.%m.%Y %H:%M:%S.{ms}",
    "%m/%d/%Y %I:%M:%S.{ms} %p",
    "%m-%d %H:%M:%S.{ms}",
    "%b %d, %Y @ %H:%M:%S.{ms}",
    "%B %dth %Y, %I:%M:%S.{ms} %p",
    "%a %b %d %H:%M:%S.{ms} UTC %Y",
    "%a, %d %b %Y %H:%M:%S.{ms} +0000",
    "%d/%b/%Y:%H:%M:%S.{ms} +0000",
    "%H:%M:%S.{ms}",
    "{epoch}.{ms}",
    "{epoch}{ms}",
]
UNKNOWN = ["%d mars %Y %H:%M:%S.{ms}", "%Hh%Mm%S.{ms}s", "{uptime}.{ms}", "00:{uptime:02}.{ms}"]


def spell(time, spelling):
    uptime = (time - START).seconds
    ms = f"{time.microsecond // 1000:03}"
    return time.strftime(spelling.format(ms=ms, epoch=int(time.timestamp()), uptime=uptime))


def message(event):
    if event.kind == "leader":
        return f"{event.process} became leader for term {event.value}"
    if not event.f:
        return f"{event.process} {event.kind} lock jobs"
    return f"{event.process} {event.kind} {event.f} x {event.value or 'nil'}"


CHECKS = {calls: (), locks: (), terms: ("raft.term-monotonic",)}
LINES = {
    calls: ["{process} invoke {f} {key} {value} => call", "{process} ok {} x {value} => ok"],
    locks: ["{process} acquired lock => grant", "{process} released lock => release"],
    terms: ["{process} became leader for term {term} => leader"],
}


def fields(event):
    if event.kind == "leader":
        own = {"name": "raft.become_leader", "raft.role": "leader", "raft.term": event.value}
    elif not event.f:
        name = "lock.grant" if event.kind == "acquired" else "lock.release"
        own = {"name": name, "lock.name": "jobs", "lock.holder": event.process}
    else:
        own = {"kind": event.kind, "f": event.f, "key": "x", "value": event.value}
    return {"process": event.process, "kind": "internal", **own}


def frame(events, spelling):
    rows = [fields(event) | {"timestamp": spell(event.time, spelling)} for event in events]
    return pd.DataFrame(rows).convert_dtypes()


def text(layout, header=""):
    def write(events, spelling):
        lines = [
            layout.format(
                time=spell(event.time, spelling),
                fine=f"{event.time:%Y-%m-%dT%H:%M:%S.%f}417Z",
                us=spell(event.time, "{epoch}{ms}000"),
                ns=(event.time - START) // timedelta(microseconds=1) * 1000,
                number=event.process[1:],
                value=event.value or "nil",
                message=message(event),
                e=event,
            )
            for event in events
        ]
        Path("run.log").write_text(header + "\n".join(lines) + "\n")
        return "run.log"

    return write


def table(method, name, rename=None, **options):
    def write(events, spelling):
        getattr(frame(events, spelling).rename(columns=rename or {}), method)(name, **options)
        return name

    return write


def instants(events, spelling):
    return frame(events, ISO).assign(timestamp=[event.time for event in events])


def indexed_by_time(events, spelling):
    return instants(events, spelling).set_index("timestamp")


def oddly_named(events, spelling):
    return instants(events, spelling).rename(columns={"timestamp": "created"})


def one_frame_per_process(events, spelling):
    rows = frame(events, spelling)
    return rows.assign(index=rows.groupby("process").cumcount())


def counted_rows(events, spelling):
    return instants(events, spelling).rename(columns={"timestamp": "time_ns"}).reset_index()


MAPPING = """
[text]
pattern = '^(?<time>.*) (?<process>c\\d) (?<kind>\\w+) (?<f>\\w+) x (?:nil|(?<value>\\d+))'
[event]
process = "process"
kind = "kind"
f = "f"
value = "value"
"""
FILES = {
    "untimed.toml": MAPPING,
    "timed.toml": MAPPING + 'time_ns = { column = "time", unit = "iso" }\n',
    "reader.py": "import json\ndef events(path):\n    return map(json.loads, path.read_text().splitlines())\n",
}


class Reader(NamedTuple):
    """is_plain: whether every order with a known spelling gets the verdict of the clean log."""

    write: Callable
    format: str | None = None
    stories: tuple = (calls, locks, terms)
    spellings: tuple = (*KNOWN, *UNKNOWN)
    is_plain: bool = True


JOURNAL = '{{"__REALTIME_TIMESTAMP":"{us}","MESSAGE":"{message}"}}'
EDN = "{{:process {number}, :type :{e.kind}, :f :{e.f}, :value {value}, :time {ns}}}"
JEPSEN_LOG = "INFO [{time}] jepsen worker - jepsen.util {number}\t:{e.kind}\t:{e.f}\t{value}"
JSON_LINES = table("to_json", "run.jsonl", orient="records", lines=True)
OWN_NAMES = {"process": "client", "kind": "type", "f": "op"}
READERS = {
    "lines": Reader(text("{time} {message}"), "lines"),
    "lines, time in the middle": Reader(text("INFO store worker {time} {message}"), "lines"),
    "lines, time at the end": Reader(text("{message} at {time}"), "lines", is_plain=False),
    "lines, time above": Reader(
        text("# Time: {time}\n{message}"), "lines", spellings=(ISO,), is_plain=False
    ),
    "lines in JSON": Reader(text('{{"msg": "{message}", "ts": "{time}"}}'), "lines"),
    "lines in CSV": Reader(text('"{message}","{time}"', "message,@timestamp\n"), "lines"),
    "lines in Compose": Reader(text("{e.process}-1  | {time} {message}"), "lines"),
    "Compose's times": Reader(text("{e.process}-1  | {fine} {message}"), "lines", spellings=(ISO,)),
    "kubectl's times": Reader(text("[pod/{e.process}/app] {fine} {time} {message}"), "lines"),
    "journal": Reader(text(JOURNAL), "lines", spellings=(ISO,)),
    "journal export": Reader(
        text("__CURSOR=s\n__REALTIME_TIMESTAMP={us}\nMESSAGE={message}\n"),
        "lines",
        spellings=(ISO,),
    ),
    "draft of prose": Reader(text("{time} {message}"), stories=(locks, terms)),
    "draft of a table": Reader(
        table("to_csv", "run.csv", OWN_NAMES, index=False), stories=(calls,)
    ),
    "draft of Parquet": Reader(table("to_parquet", "run.parquet", OWN_NAMES), stories=(calls,)),
    "mapping": Reader(text("{time} {message}"), "timed.toml", (calls,), (ISO,)),
    "mapping without times": Reader(
        text("{time} {message}"), "untimed.toml", (calls,), is_plain=False
    ),
    "function": Reader(JSON_LINES, "reader.py:events"),
    "CSV": Reader(table("to_csv", "run.csv", index=False)),
    "JSON Lines": Reader(JSON_LINES),
    "JSON array": Reader(table("to_json", "run.json", orient="records", indent=1)),
    "Parquet": Reader(table("to_parquet", "run.parquet")),
    "frame": Reader(instants, spellings=(ISO,)),
    "frame indexed by time": Reader(indexed_by_time, spellings=(ISO,)),
    "frame with any name": Reader(
        oddly_named, stories=(calls, terms), spellings=(ISO,), is_plain=False
    ),
    "frames with their own index": Reader(one_frame_per_process),
    "frame with counted rows": Reader(counted_rows, spellings=(ISO,), is_plain=False),
    "Jepsen history": Reader(text(EDN), None, (calls,), (ISO,)),
    "Jepsen log": Reader(text(JEPSEN_LOG), None, (calls,), is_plain=False),
}

"""ZooKeeper's server log at level INFO: starts, elections, leaders, and how followers caught up."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

from tracekit.formats.accounting import Ledger
from tracekit.formats.format import Format
from tracekit.formats.rollovers import without_summer_time
from tracekit.formats.text import Clues, Rejects, first_line, offsets_of, read_bytes, wrong_format
from tracekit.formats.times import iso_time
from tracekit.formats.zookeeper.ensemble import SERVER, as_fragment
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

NAME = "zookeeper-log"
EXAMPLE = "2026-01-05 10:00:00,123 - INFO  [main:QuorumPeerMain@152] - Starting quorum peer, myid=1"
ZXID = r"0x(?P<zxid>[0-7]?[0-9a-f]{1,15})"
MESSAGES = (
    # the event, the role after it, the start of the message, and a pattern for its rest
    ("zab.start", "looking", "Starting quorum peer", r"(?:, myid=\d+)?"),
    ("zab.look", "looking", "New election. My id", rf" = +\d+, proposed zxid={ZXID}"),
    ("zab.follow", "follower", "FOLLOWING - LEADER ELECTION TOOK", r".*"),
    ("zab.lead", "leader", "Have quorum of supporters", r".* zxid: 0x(?P<epoch>[0-9a-f]{1,8})0{8}"),
    ("zab.diff", None, "Getting a diff from the leader", rf" {ZXID}"),
    ("zab.install", None, "Getting a snapshot from leader", rf"(?: {ZXID})?"),
    ("zab.truncate", None, "Truncating log to get in sync with the leader", rf" {ZXID}"),
)
LAYOUT = r"\b(?:TRACE|DEBUG|INFO|WARN|ERROR) +(?:\[.*?\] - |[\w.$]+ - )?"
"""Matches the prefix of a message. Clients choose the paths that get logged, so a phrase counts only right after it."""
LOGGER = r"(?: \(org\.apache\.[\w.$]+\))?\s*"
"""Matches the suffix that Kafka's log layout adds."""
ABOUT_ZAB = (
    r"Have quorum|of supporters|FOLLOWING - L|New election|Starting quorum peer|Getting a (?:diff|snapshot)"
    r"|Truncating log"
)
"""Matches parts of the messages, which show a damaged one. Any other message is harmless."""
CLUES = Clues(harmless=rf"{LAYOUT}.*(?:Path:|[ :']/)\S*(?:{ABOUT_ZAB})", suspect=ABOUT_ZAB, may_be_torn=True)
SIGNATURE = (
    rb"(?m)^[^{\n]{0,200}?\b(?:DEBUG|INFO|WARN) .{0,300}?"
    rb"(?:QuorumPeer(?:\[myid=|Config|Main)|ZooKeeperServer@|(?:org\.apache\.zookeeper\.server|o\.a\.z\.s)\.)"
)
MY_ID = r"(?:myid[=:]|My id = +)(\d{1,18})"
TIME = r"20\d\d-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,]\d{3}"
MAX_LINE = 2000
"""Only this many bytes of a line are examined."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first lines was logged by a class of the server."""
    return re.search(SIGNATURE, head[: 1 << 16]) is not None


def read(path: Path) -> list[Trace]:
    """Reads the lines about Zab, and passes over all others. O(bytes).

    Raises
    ------
    TracekitError: TK201 if the file is not a server log.
    """
    data, builder = read_bytes(path), TraceBuilder()
    rejects = Ledger(path.name, NAME, data)
    rows = sorted(_rows(data, rejects), key=lambda row: row["line"])
    if not rows and not can_read(path, data):
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")
    timed = [row for row in rows if row["time_ns"]]
    local = np.array([row["time_ns"] for row in timed], np.int64)
    for row, time in zip(timed, without_summer_time(local, np.zeros_like(local)).tolist(), strict=True):
        row["time_ns"] = time
    process, started = next((row["process"] for row in rows if row["process"]), str(path)), set()
    for row in rows:
        process = row["process"] or process
        restart = row["name"] == "zab.start" and process in started
        started.add(process)
        builder.add({**row, "process": process, "kind": "restart" if restart else "internal", "source": path.name})
    times = [row["time_ns"] or 0 for row in rows] or [0]
    rejects.ignore(rejects.unexplained(LAYOUT, unless=ABOUT_ZAB))
    trace = rejects.close(builder.build(at=str(path), path=str(path)), CLUES)
    return [as_fragment(trace, times[0], times[-1])]


def _rows(data: bytes, rejects: Rejects) -> Iterator[dict[str, Any]]:
    """Yields the events. Few lines matter, so the text is searched for each phrase instead of being split."""
    breaks = np.concatenate([[-1], offsets_of(b"\n", data), [len(data)]])
    for name, role, phrase, rest in MESSAGES:
        for match in re.finditer(re.escape(phrase).encode() + b".*", data):
            line = int(np.searchsorted(breaks, match.start()))
            text = data[breaks[line - 1] + 1 : breaks[line]][:MAX_LINE].decode("utf-8", "replace")
            layout = re.search(LAYOUT, text)
            if layout is None or not text.startswith(phrase, layout.end()):
                continue
            fields, my_id = re.fullmatch(rest + LOGGER, text[layout.end() + len(phrase) :]), re.search(MY_ID, text)
            if fields is None:
                rejects.add(line, "the message is cut off or has an unknown form", text[layout.end() :])
                continue
            yield {
                "process": my_id and SERVER.format(my_id[1]), "name": name, "line": line, "time_ns": _time(text),
                "zab.role": role, **{f"zab.{key}": int(hex_, 16) for key, hex_ in fields.groupdict().items() if hex_},
            }  # fmt: skip


def _time(text: str) -> int | None:
    """Returns the line's time. The log has no time zone, so UTC is assumed."""
    match = re.search(TIME, text)
    return iso_time(match[0].encode()) if match else None


FORMAT = Format(
    name=NAME,
    summary="server log of ZooKeeper: elections and leaders",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
)

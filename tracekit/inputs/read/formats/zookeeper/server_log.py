"""ZooKeeper's server log at level INFO: starts, elections, leaders, and how followers caught up."""

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import compress
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, isin, unique
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.lines import offsets_of
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.parse.times.dates import iso_time
from tracekit.inputs.parse.times.rollovers import without_summer_time
from tracekit.inputs.parse.times.stamps import find_stamps
from tracekit.inputs.read import authors
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues, Rejects
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.zookeeper.ensemble import SERVER, as_fragment
from tracekit.inputs.read.marks import find_marks
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.trace import Trace
from tracekit.vocabulary.server import FATAL, NOT_SERVING, PEER, SERVING, STARTED, UNREACHABLE

Row = dict[str, Any]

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
REFUSES = "refuses"
MARKS = {
    STARTED: ("Reading configuration from: ",),
    FATAL: (r"[\w ]+, exiting abnormally", "Exiting JVM with code [1-9]"),
    SERVING: (r"Peer state changed: \w+ - broadcast",),
    NOT_SERVING: ("Notification time out: ", "Shutdown called"),
    REFUSES: (r"Exception causing close of session \w+[\w .:]*: ZooKeeperServer not running",),
    UNREACHABLE: (
        "Connection broken for id ",
        "Exception when (?:following|observing) the leader",
        r"\*+ GOODBYE ",
    ),
}
"""How the messages begin in which a server says how it is, by meaning."""
REFUSAL_BELOW = r"^java\.io\.IOException: ZooKeeperServer not running"
"""Newer versions give this reason on a line of its own."""
HAS_LEADER = (SERVING, "zab.lead", "zab.diff", "zab.install", "zab.truncate")
LAYOUT = r"\b(?:TRACE|DEBUG|INFO|WARN|ERROR) +(?:\[.*?\] - |[\w.$]+ - )?"
"""Matches the prefix of a message. Clients choose the paths that get logged, so a phrase counts
only right after it."""
LOGGER = r"(?: \(org\.apache\.[\w.$]+\))?\s*"
"""Matches the suffix that Kafka's log layout adds."""
ABOUT_ZAB = (
    r"Have quorum|of supporters|FOLLOWING - L|New election|Starting quorum peer|Getting a (?:diff|snapshot)"
    r"|Truncating log"
)
"""Matches parts of the messages, which show a damaged one. Any other message is harmless."""
CLUES = Clues(
    harmless=rf"{LAYOUT}.*(?:Path:|[ :']/)\S*(?:{ABOUT_ZAB})", suspect=ABOUT_ZAB, may_be_torn=True
)
PHRASES = ("QuorumPeer", "ZooKeeperServer", ".zookeeper.", "o.a.z.s")
SIGNATURE = (
    rb"(?m)^[^{\n]{0,200}?\b(?:DEBUG|INFO|WARN) .{0,300}?"
    rb"(?:QuorumPeer(?:\[myid=|Config|Main)|ZooKeeperServer@|NIOServerCnxn@|(?:org\.apache\.zookeeper\.server|o\.a\.z\.s)\.)"
)
MY_ID = r"(?:\[myid[=:]|peer, myid=|My id = +)(?P<id>\d{1,18})"
LOST_PEER = r"Connection broken for id (\d{1,18})"
STANDALONE = re.compile(rb"ZooKeeperServerMain|in standalone mode")
"""A server without an ensemble never says that it serves, so its marks would mislead."""
TIME = r"20\d\d-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,]\d{3}"
MAX_LINE = 2000
"""Only this many bytes of a line are examined."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether one of the first lines was logged by a class of the server."""
    return _has_server_line(head[: 1 << 16])


def _has_server_line(data: bytes) -> bool:
    has_phrase = any(phrase.encode() in data for phrase in PHRASES)
    return has_phrase and re.search(SIGNATURE, data) is not None


def read(path: Path, reading: int = authors.NEAREST) -> list[Trace]:
    """Reads the lines about Zab and the marks, and passes over all others. O(bytes).

    reading: who gets the lines whose server is in doubt, if the file holds the logs of several.

    Raises
    ------
    TracekitError: TK201 if the file is not a server log.
    """
    data = read_text(path)
    builder = TraceBuilder()
    rejects = Ledger(path.name, NAME, data)
    rows = sorted(_rows(data, rejects), key=lambda row: row["line"])
    if not rows and not _has_server_line(data):
        raise wrong_format(path, NAME, first_line(data), f"lines such as  {EXAMPLE}")

    rows, guesses = _with_servers(rows, rejects, path, reading)
    zab_rows = rows
    marks = _marks(rejects, {row["process"] for row in rows}, path)
    rows = list(_without_echoes(sorted([*rows, *marks], key=lambda row: row["line"])))
    timed = [row for row in rows if row["time_ns"]]
    local = np.array([row["time_ns"] for row in timed], np.int64)
    for row, time in zip(
        timed, without_summer_time(local, np.zeros_like(local)).tolist(), strict=True
    ):
        row["time_ns"] = time

    started = set()
    for row in rows:
        restart = row["name"] == "zab.start" and row["process"] in started
        if row["name"] not in MARKS:
            started.add(row["process"])
        builder.add({**row, "kind": "restart" if restart else "internal", "source": path.name})

    times = [row["time_ns"] or 0 for row in zab_rows or rows] or [0]
    rejects.ignore(rejects.unexplained(f"{LAYOUT}|{REFUSAL_BELOW}", unless=ABOUT_ZAB))
    trace = rejects.close(builder.build(at=str(path), path=str(path)), CLUES)
    return [as_fragment(replace(trace, inferred=(*trace.inferred, *guesses)), times[0], times[-1])]


def _marks(ledger: Ledger, servers: set[str], path: Path) -> Iterator[Row]:
    """Yields the marks. If a file has several servers, only lines that name theirs count.

    servers: those that wrote the file's lines about Zab.
    """
    if not servers and STANDALONE.search(ledger.data):
        return
    lines = ledger.texts
    if not servers:
        ids = unique(_ids(lines))
        servers = {SERVER.format(number) for number in ids[ids >= 0].tolist()} or {str(path)}
    only_server = min(servers) if len(servers) == 1 else None

    messages = {name: "|".join(starts) for name, starts in MARKS.items()}
    patterns = {name: f"{LAYOUT}(?:{message})" for name, message in messages.items()}
    patterns[REFUSES] += f"|{REFUSAL_BELOW}"
    for at, name in find_marks(lines, patterns, unless=ABOUT_ZAB):
        text = _text(lines, at)
        layout = re.search(LAYOUT, text)
        if at and re.match(REFUSAL_BELOW, text):
            text = _text(lines, at - 1)
        elif layout is None or not re.match(messages[name], text[layout.end() :]):
            continue

        my_id = re.search(MY_ID, text)
        server = SERVER.format(my_id[1]) if my_id else only_server
        row = {"process": server, "name": name, "line": at + 1, "time_ns": _time(text)}
        if peer := re.search(LOST_PEER, text):
            row[PEER] = SERVER.format(peer[1])
        if server in servers:
            yield row


def _without_echoes(rows: list[Row]) -> Iterator[Row]:
    """Drops the marks that only follow from their server's previous line.

    A server that has found its leader refuses clients until it has caught up, and before version
    3.6 no line says when that is. A fatal error is followed by a line about the exit.
    """
    previous: dict[str, str] = {}
    for row in rows:
        name = row["name"]
        before = previous.get(row["process"])
        is_catching_up = name == REFUSES and before in HAS_LEADER
        if is_catching_up or name == before == FATAL:
            continue
        if name != UNREACHABLE:
            previous[row["process"]] = name
        yield row | {"name": NOT_SERVING} if name == REFUSES else row


def _text(lines: pa.Array, at: int) -> str:
    return bytes(lines[at].as_buffer())[:MAX_LINE].decode("utf-8", "replace")


def _ids(lines: pa.Array) -> Int64:
    """Returns the `myid` of each line; -1 if it has none."""
    ids = pc.struct_field(extract_groups(lines, MY_ID), [0])
    return numbers_of(ids.cast(pa.int64()).fill_null(-1))


def _with_servers(
    rows: list[Row], ledger: Ledger, path: Path, reading: int
) -> tuple[list[Row], list[Guess]]:
    """Gives each row its server.

    Any line that has a `myid` helps, since many lines about Zab have none.
    """
    if all(row["process"] for row in rows):
        return rows, []

    lines = ledger.texts
    time = find_stamps(lines).ns
    piece_of_line = _pieces(rows, lines, time)
    writers = authors.find_authors(_ids(lines), piece_of_line, time)

    at = np.array([row["line"] - 1 for row in rows])
    servers = writers.under(reading)[at]
    pieces = piece_of_line[at]
    unnamed = unique(pieces[servers < 0]).tolist()
    is_one_server = len(unnamed) == 1 and (servers < 0).all()
    for row, server, piece in zip(rows, servers.tolist(), pieces.tolist(), strict=True):
        if server >= 0:
            row["process"] = SERVER.format(server)
        elif is_one_server:
            row["process"] = str(path)
        else:
            row["process"] = f"{path}#{piece + 1}"

    guesses = [authors.guess_pieces()] if unnamed and not is_one_server else []
    doubtful = writers.doubtful[at]
    if doubtful.any():
        place = f"{path.name}:{at[doubtful.argmax()] + 1}"
        guesses.append(authors.guess_authors(place, lambda other: read(path, other)[0]))

    has_row = isin(np.arange(len(lines)), at)
    is_kept = writers.kept(reading, has_row)[at]
    return list(compress(rows, is_kept)), guesses


def _pieces(rows: list[Row], lines: pa.Array, time: Int64) -> Int64:
    """Numbers the lines by the log that they seem to come from, if several were concatenated."""
    is_caption = isin(np.arange(len(lines)), list(authors.captions_in(lines)))
    piece = np.cumsum(authors.goes_back(time, authors.SECOND) | is_caption, dtype=np.int64)

    # An epoch that occurs twice in one piece also starts a new one.
    with_epoch = list({row["time_ns"]: row for row in rows if "zab.epoch" in row}.values())
    at = np.array([row["line"] - 1 for row in with_epoch], np.int64)
    epochs = np.array([row["zab.epoch"] for row in with_epoch], np.int64)
    epoch_and_piece = epochs * (piece[-1] + 1) + piece[at]
    piece += np.cumsum(authors.cut_at_repeats(at, epoch_and_piece, time))
    return piece


def _rows(data: bytes, rejects: Rejects) -> Iterator[Row]:
    """Yields the events.

    Few lines matter, so the text is searched for each phrase instead of being split.
    """
    breaks = np.concatenate([[-1], offsets_of(b"\n", data), [len(data)]])
    for name, role, phrase, rest in MESSAGES:
        for match in re.finditer(re.escape(phrase).encode() + b".*", data):
            line = int(np.searchsorted(breaks, match.start()))
            text = data[breaks[line - 1] + 1 : breaks[line]][:MAX_LINE].decode("utf-8", "replace")
            layout = re.search(LAYOUT, text)
            if layout is None or not text.startswith(phrase, layout.end()):
                continue
            my_id = re.search(MY_ID, text)
            fields = re.fullmatch(rest + LOGGER, text[layout.end() + len(phrase) :])
            if fields is None:
                rejects.add(
                    line, "the message is cut off or has an unknown form", text[layout.end() :]
                )
                continue
            yield {
                "process": my_id and SERVER.format(my_id[1]),
                "name": name,
                "line": line,
                "time_ns": _time(text),
                "zab.role": role,
                **{f"zab.{key}": int(hex_, 16) for key, hex_ in fields.groupdict().items() if hex_},
            }


def _time(text: str) -> int | None:
    """Returns the line's time. The log has no time zone, so UTC is assumed."""
    match = re.search(TIME, text)
    return iso_time(match[0].encode()) if match else None


FORMAT = Format(
    name=NAME,
    summary="ZooKeeper server log: elections and leaders",
    can_read=can_read,
    read=read,
    example=EXAMPLE,
    scattered=True,
    phrases=PHRASES,
)

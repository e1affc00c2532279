"""Parses state lines. The manual's page on ``raft-states`` defines the format."""

import re
from bisect import bisect_left
from datetime import UTC, datetime
from functools import lru_cache, partial
from itertools import groupby
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64
from tracekit.inputs.read.formats.raft_states.fields import MARK, Fields

VERSION = "1"
EVENTS = ("start", "state", "apply", "install", "held", "stop")
ROLES = ("follower", "candidate", "leader")
MAX_ENTRIES = 1_000_000
MAX_SERVERS = 100
MAX_DIGITS = 18
NOBODY = -1
EPOCH = datetime.fromtimestamp(0, UTC)
TIME = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?(?=\s*$)")


class TermRuns(NamedTuple):
    """A server's log. It stays in runs, so that a step takes no longer as the log grows.

    runs: for each run of entries after the snapshot, its term and its last index.
    """

    snapshot_index: int = 0
    snapshot_term: int = 0
    runs: tuple[tuple[int, int], ...] = ()

    @property
    def last_index(self) -> int:
        """The index of the last entry, even if it is compacted."""
        return self.runs[-1][1] if self.runs else self.snapshot_index

    @property
    def end(self) -> tuple[int, int]:
        """The last entry's term and index, by which a voter compares logs."""
        return self.runs[-1] if self.runs else (self.snapshot_term, self.snapshot_index)

    def end_before(self, term: int) -> tuple[int, int]:
        """Returns the `end` that the log had before it got the entries of a term."""
        return self._replace(runs=tuple(run for run in self.runs if run[0] < term)).end

    def runs_from(self, index: int) -> tuple[tuple[int, int], ...]:
        """Returns the runs that end at an index or later."""
        return self.runs[bisect_left(self.runs, index, key=itemgetter(1)) :]

    def term_at(self, index: int) -> int | None:
        """Returns the term of an entry, if the log shows it."""
        if index > self.snapshot_index:
            return self.runs_from(index)[0][0] if index <= self.last_index else None
        is_stated = self.snapshot_term > 0 or index == 0
        return self.snapshot_term if index == self.snapshot_index and is_stated else None

    def terms_from(self, index: int) -> list[int]:
        """Returns the term of each entry from an index after the snapshot."""
        terms: list[int] = []
        for term, last in self.runs_from(index):
            terms += [term] * (last + 1 - index - len(terms))
        return terms

    def first_difference(self, old: TermRuns) -> int | None:
        """Returns the first index after this log's snapshot at which an older log differs."""
        if self == old:
            return None
        agreed = self.snapshot_index
        if old.snapshot_index <= agreed:
            # Most steps leave all runs but the last as they were.
            earlier = old.runs_from(agreed + 1)[:-1]
            if earlier and earlier == self.runs[: len(earlier)]:
                agreed = earlier[-1][1]
            pairs = zip(self.runs_from(agreed + 1), old.runs_from(agreed + 1), strict=False)
            for (term, last), (old_term, old_last) in pairs:
                if term == old_term:
                    agreed = min(last, old_last)
                if (term, last) != (old_term, old_last):
                    break
        return agreed + 1 if agreed < max(self.last_index, old.last_index) else None


class Configuration(NamedTuple):
    """The servers whose votes count. It is unknown if there are no `voters`.

    outgoing: in joint consensus, the voters of the previous configuration.
    """

    voters: tuple[int, ...]
    outgoing: tuple[int, ...]


class State(NamedTuple):
    """What a server knows.

    saved: a checksum of its disk, or empty.
    configuration: None if the line does not state it.
    """

    term: int
    role: str
    vote: int
    commit: int
    log: TermRuns
    next_indexes: str
    saved: str
    configuration: Configuration | None


class Line(NamedTuple):
    """One state line.

    Attributes
    ----------
    life: tells apart the instances of one server. `seq` counts the lines of each.
    functions: the stack, from the inside out and separated by commas. `file` has the first.
    amount: the size of the cluster at a start without voters, the index of what is applied or
        installed, or the seconds for which a lock has been held.
    command: the one that is applied, or that of the last entry in a leader's log.
    """

    number: int
    time_ns: int
    event: str
    server: int
    life: str
    seq: int
    functions: str
    file: str
    test: str
    state: State | None
    amount: int
    command: str

    @property
    def handler(self) -> str:
        """The outermost function."""
        return self.functions.rpartition(",")[2]


def parse_lines(numbers: Int64, texts: pa.Array) -> tuple[list[Line], NDArray[Any]]:
    """Returns each text's `Line`, and its first error or "". An error makes the `Line` useless."""
    fields = Fields(texts)
    events = fields.parse(_parse_event, "<version>", "<event>")
    is_start = events == "start"
    columns = {
        "number": numbers.tolist(),
        "time_ns": fields.parse(_parse_time, "<prefix>"),
        "event": events,
        "server": _parse_counts(fields, "server"),
        "life": fields.get("life"),
        "seq": _parse_counts(fields, "seq"),
        "functions": fields.get("in"),
        "file": fields.get("file"),
        "test": fields.get("test"),
        "state": _parse_states(fields, is_start | (events == "state")),
        "command": fields.get("command"),
    }
    indexes = _parse_counts(fields, "index", (events == "apply") | (events == "install"))
    seconds = _parse_counts(fields, "seconds", events == "held")
    sizes = fields.parse(_parse_size, "server", "servers", "voters", where=is_start)
    columns["amount"] = indexes + seconds + sizes  # A line has at most one of them.
    return list(map(Line, *(columns[name] for name in Line._fields), strict=True)), fields.errors


def _parse_states(fields: Fields, has_state: Bool) -> NDArray[Any]:
    parse = partial(fields.parse, where=has_state)
    columns = {
        "role": parse(_parse_role, "role"),
        "vote": parse(_parse_vote, "vote"),
        "term": np.maximum(parse(partial(_parse_integer, "term"), "term"), 0),
        "commit": parse(partial(_parse_integer, "commit"), "commit"),
        "log": parse(_parse_log, "log", "snapshot"),
        "next_indexes": fields.get("next"),
        "saved": fields.get("saved"),
        "configuration": parse(_parse_configuration, "voters", "outgoing"),
    }
    stated = map(State, *(columns[name][has_state] for name in State._fields), strict=True)
    states = np.full(len(has_state), None)
    states[has_state] = np.fromiter(stated, object)
    return states


def _parse_counts(fields: Fields, name: str, where: Bool | bool = True) -> NDArray[Any]:
    return fields.parse(partial(_parse_count, name), name, where=where)


def _parse_event(version: str | None, event: str | None) -> str:
    if event is None:
        raise ValueError("the line is cut off, or runs into another")
    if version != VERSION:
        raise ValueError(f"only version {VERSION} of the state line is known; upgrade tracekit")
    if event not in EVENTS:
        raise ValueError(f"the event must be one of {', '.join(EVENTS)}")
    return event


def _parse_time(prefix: str) -> int:
    match = TIME.search(prefix)
    if match is None:
        raise ValueError(f"a time such as 2026-05-04T09:30:00.123456Z must precede {MARK}")
    time = datetime.fromisoformat(match[0])
    if not 1900 < time.year < 2100:
        raise ValueError("the year must lie between 1900 and 2100")
    elapsed = (time if time.tzinfo else time.replace(tzinfo=UTC)) - EPOCH
    return (elapsed.days * 86_400 + elapsed.seconds) * 10**9 + elapsed.microseconds * 1000


def _require(name: str, text: str | None) -> str:
    if text is None:
        raise ValueError(f"the line has no {name}=")
    return text


def _parse_integer(name: str, text: str | None) -> int:
    text = _require(name, text)
    if not text.removeprefix("-").isdecimal() or len(text) > MAX_DIGITS:
        raise ValueError(f"{name}= needs an integer of up to {MAX_DIGITS} digits")
    return int(text)


def _parse_count(name: str, text: str | None) -> int:
    number = _parse_integer(name, text)
    if number < 0:
        raise ValueError(f"{name}= is negative")
    return number


def _parse_size(server: str, servers: str | None, voters: str | None) -> int:
    if voters is not None:  # They take the place of the size.
        _parse_server("server", server)
        return 0
    size = _parse_count("servers", servers)
    if size > MAX_SERVERS:
        raise ValueError(f"there can be up to {MAX_SERVERS} servers")
    if _parse_count("server", server) >= size:
        raise ValueError("servers count from 0; if yours do not, or if they join, print voters=")
    return size


def _parse_server(name: str, text: str) -> int:
    if not text.isdecimal() or _parse_count(name, text) >= MAX_SERVERS:
        raise ValueError(f"{name}= takes the numbers of servers, from 0 to {MAX_SERVERS - 1}")
    return int(text)


def _parse_configuration(voters: str | None, outgoing: str | None) -> Configuration | None:
    def parse(name: str, text: str) -> tuple[int, ...]:
        return tuple(sorted({_parse_server(name, one) for one in text.split(",") if one}))

    if outgoing and not voters:
        raise ValueError("outgoing= needs voters= in the same line")
    if voters is None:
        return None
    return Configuration(parse("voters", voters), parse("outgoing", outgoing or ""))


def _parse_role(text: str | None) -> str:
    role = _require("role", text).lower()
    if role not in ROLES:
        raise ValueError(f"role= must be one of {', '.join(ROLES)}")
    return role


def _parse_vote(text: str | None) -> int:
    vote = _require("vote", text)
    return int(vote) if vote.isdecimal() and len(vote) <= MAX_DIGITS else NOBODY


def _parse_log(entries: str | None, snapshot: str | None) -> TermRuns:
    earlier, _, latest = _require("log", entries).rpartition(",")
    log = _append(_parse_earlier_runs("0" if snapshot is None else snapshot, earlier), latest)
    if log.last_index - log.snapshot_index > MAX_ENTRIES:
        raise ValueError(f"a log can have up to {MAX_ENTRIES:,} entries after its snapshot")
    return log


@lru_cache(maxsize=256)
def _parse_earlier_runs(snapshot: str, entries: str) -> TermRuns:
    """Returns a log without its last run. That part stays the same during a term."""
    index, _, term = snapshot.partition(":")
    snapshot_index = max(_parse_integer("snapshot", index), 0)
    snapshot_term = max(_parse_integer("snapshot", term or "0"), 0) if snapshot_index else 0
    return _append(TermRuns(snapshot_index, snapshot_term), entries)


def _append(log: TermRuns, entries: str) -> TermRuns:
    runs = list(log.runs)
    last = log.last_index
    for run, repeats in groupby(filter(None, entries.split(","))):
        term, _, length = run.partition("x")
        run_term = max(_parse_integer("log", term), 0)
        added = _parse_count("log", length or "1") * len(list(repeats))
        if not added:
            continue
        if runs and runs[-1][0] == run_term:
            runs.pop()
        last += added
        runs.append((run_term, last))
    return TermRuns(log.snapshot_index, log.snapshot_term, tuple(runs))

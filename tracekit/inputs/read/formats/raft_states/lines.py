"""Parses a state line. The manual's page on ``raft-states`` defines the format."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from typing import NamedTuple

MARK = "tracekit-raft/"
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

    def term_at(self, index: int) -> int | None:
        """Returns the term of an entry, if the log shows it."""
        if index > self.snapshot_index:
            return next((term for term, last in self.runs if index <= last), None)
        is_stated = self.snapshot_term > 0 or index == 0
        return self.snapshot_term if index == self.snapshot_index and is_stated else None

    def terms_from(self, index: int) -> list[int]:
        """Returns the term of each entry from an index after the snapshot."""
        terms: list[int] = []
        for term, last in self.runs:
            terms += [term] * (last + 1 - index - len(terms))
        return terms

    def first_difference(self, old: TermRuns) -> int | None:
        """Returns the first index after this log's snapshot at which an older log differs."""
        changed_runs = set(self.runs) ^ set(old.runs)
        if not changed_runs and self.snapshot_index == old.snapshot_index:
            return None
        agreed = self.snapshot_index
        if old.snapshot_index <= agreed:
            remaining = [run for run in old.runs if run[1] > agreed]
            for (term, last), (old_term, old_last) in zip(self.runs, remaining, strict=False):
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


def parse_line(number: int, text: str) -> Line:
    """Parses a line that has `MARK`. Raises ValueError, which says what is wrong with it."""
    prefix, _, rest = text.partition(MARK)
    words = rest.split()
    if len(words) < 2 or MARK in rest:
        raise ValueError("the line is cut off, or runs into another")
    version, event, *pairs = words
    if version != VERSION:
        raise ValueError(f"only version {VERSION} of the state line is known; upgrade tracekit")
    if event not in EVENTS:
        raise ValueError(f"the event must be one of {', '.join(EVENTS)}")
    fields = {name: value for name, _, value in (pair.partition("=") for pair in pairs)}
    try:
        return Line(
            number=number,
            time_ns=_parse_time(prefix),
            event=event,
            server=_parse_count("server", fields["server"]),
            life=fields.get("life", ""),
            seq=_parse_count("seq", fields["seq"]),
            functions=fields.get("in", ""),
            file=fields.get("file", ""),
            test=fields.get("test", ""),
            state=_parse_state(fields) if event in ("start", "state") else None,
            amount=_parse_amount(event, fields),
            command=fields.get("command", ""),
        )
    except KeyError as error:
        raise ValueError(f"the line has no {error.args[0]}=") from None


def _parse_time(prefix: str) -> int:
    match = TIME.search(prefix)
    if match is None:
        raise ValueError(f"a time such as 2026-05-04T09:30:00.123456Z must precede {MARK}")
    time = datetime.fromisoformat(match[0])
    if not 1900 < time.year < 2100:
        raise ValueError("the year must lie between 1900 and 2100")
    elapsed = (time if time.tzinfo else time.replace(tzinfo=UTC)) - EPOCH
    return elapsed // timedelta(microseconds=1) * 1000


def _parse_integer(name: str, text: str) -> int:
    if not text.removeprefix("-").isdecimal() or len(text) > MAX_DIGITS:
        raise ValueError(f"{name}= needs an integer of up to {MAX_DIGITS} digits")
    return int(text)


def _parse_count(name: str, text: str) -> int:
    number = _parse_integer(name, text)
    if number < 0:
        raise ValueError(f"{name}= is negative")
    return number


def _parse_amount(event: str, fields: Mapping[str, str]) -> int:
    if event in ("apply", "install"):
        return _parse_count("index", fields["index"])
    if event == "held":
        return _parse_count("seconds", fields["seconds"])
    if event != "start":
        return 0
    if "voters" in fields:  # They take the place of the size.
        _parse_server("server", fields["server"])
        return 0
    servers = _parse_count("servers", fields["servers"])
    if servers > MAX_SERVERS:
        raise ValueError(f"there can be up to {MAX_SERVERS} servers")
    if _parse_count("server", fields["server"]) >= servers:
        raise ValueError("servers count from 0; if yours do not, or if they join, print voters=")
    return servers


def _parse_server(name: str, text: str) -> int:
    if not text.isdecimal() or _parse_count(name, text) >= MAX_SERVERS:
        raise ValueError(f"{name}= takes the numbers of servers, from 0 to {MAX_SERVERS - 1}")
    return int(text)


@lru_cache(maxsize=256)
def _parse_configuration(voters: str | None, outgoing: str) -> Configuration | None:
    def parse(name: str, text: str) -> tuple[int, ...]:
        return tuple(sorted({_parse_server(name, one) for one in text.split(",") if one}))

    if outgoing and not voters:
        raise ValueError("outgoing= needs voters= in the same line")
    if voters is None:
        return None
    return Configuration(parse("voters", voters), parse("outgoing", outgoing))


def _parse_state(fields: Mapping[str, str]) -> State:
    role = fields["role"].lower()
    if role not in ROLES:
        raise ValueError(f"role= must be one of {', '.join(ROLES)}")
    vote = fields["vote"]
    return State(
        term=max(_parse_integer("term", fields["term"]), 0),
        role=role,
        vote=int(vote) if vote.isdecimal() and len(vote) <= MAX_DIGITS else NOBODY,
        commit=_parse_integer("commit", fields["commit"]),
        log=_parse_log(fields.get("snapshot", "0:0"), fields["log"]),
        next_indexes=fields.get("next", ""),
        saved=fields.get("saved", ""),
        configuration=_parse_configuration(fields.get("voters"), fields.get("outgoing", "")),
    )


@lru_cache(maxsize=256)
def _parse_log(snapshot: str, entries: str) -> TermRuns:
    index, _, term = snapshot.partition(":")
    snapshot_index = max(_parse_integer("snapshot", index), 0)
    snapshot_term = max(_parse_integer("snapshot", term or "0"), 0) if snapshot_index else 0

    runs: list[tuple[int, int]] = []
    last = snapshot_index
    for run in filter(None, entries.split(",")):
        term, _, length = run.partition("x")
        run_term = max(_parse_integer("log", term), 0)
        added = _parse_count("log", length or "1")
        if not added:
            continue
        if runs and runs[-1][0] == run_term:
            runs.pop()
        last += added
        runs.append((run_term, last))
    if last - snapshot_index > MAX_ENTRIES:
        raise ValueError(f"a log can have up to {MAX_ENTRIES:,} entries after its snapshot")
    return TermRuns(snapshot_index, snapshot_term, tuple(runs))

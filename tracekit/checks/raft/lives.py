"""Cuts the events of each Raft server into *lives*.

A new life begins where the server loses its state or its cluster id.

A life never spans two clusters, so `clusters` has only to sort whole lives.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from itertools import pairwise

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, factorize, isin, order_by, unique
from tracekit.base.immutable import immutable
from tracekit.checks.raft.state import MESSAGES, ROLE_EVENTS
from tracekit.checks.rules.fields import has_text, numbers_or
from tracekit.english.absence import find_nobodies
from tracekit.order.precedence.real_time import axis_clock, readings_in_order
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace, having
from tracekit.vocabulary.server import EVENTS as MARKS

CLUSTER = "raft.cluster"
MEMBERS = "raft.members"
BOOTSTRAP = "raft.bootstrap"
CONFIGURATIONS = (MEMBERS, "raft.voters", "raft.voters_outgoing", "raft.entry_configurations")
LISTS_IN_STRINGS = (MEMBERS, "raft.entry_configurations")
OF_SERVERS = (
    "raft.voters",
    "raft.role",
    "raft.vote",
    "raft.commit",
    "raft.log_from",
    "raft.apply_index",
)
"""A process without any of these only observes the servers, as the controller of Kafka does."""
NEVER = np.iinfo(np.int64).max


@immutable
class Life:
    """What one server did between two fresh starts. Times are those of `times_of`.

    Attributes
    ----------
    rows: its rows, in program order.
    cluster: its cluster id; empty if it records none.
    late_from: the server's previous id, if these events may be stragglers from that cluster.
        Otherwise empty.
    starts_empty: whether it begins in term 0, or with `BOOTSTRAP`. is_bootstrapped: whether it is
        the latter.
    is_founder: whether it has a configuration while it is still empty, so that it cannot have
        joined other servers.
    only_observes: whether it is only an observer's report of one leader and its configuration.
    members: the servers in its configurations.
    contacts: the servers that it votes for, follows or exchanges messages with.
    first_term, last_term: the first and the last term above 0; 0 if it has none.
    born: the time of its first event, apart from what the server says about itself.
    since, until: the times of its first and last event in a term above 0.
    chooses_at: the first time at which it leads, names a leader or votes for another server;
        otherwise `NEVER`.
    """

    server: str
    rows: Int64
    cluster: str
    late_from: str
    starts_empty: bool
    is_bootstrapped: bool
    is_founder: bool
    only_observes: bool
    members: frozenset[str]
    contacts: frozenset[str]
    first_term: int
    last_term: int
    born: int
    since: int
    until: int
    chooses_at: int

    @property
    def names(self) -> frozenset[str]:
        """The server itself, and all that it mentions.

        An observer may watch one cluster after another.
        """
        mentioned = self.members | self.contacts
        return mentioned if self.only_observes and mentioned else mentioned | {self.server}


def clock_of(trace: Trace) -> str:
    """The column that places the events of different servers; empty if there is none."""
    return axis_clock(trace, terms_of(trace) > 0)


def times_of(trace: Trace) -> Int64:
    """The time of each row by that clock; -1 if it has none."""
    clock = trace.get(clock_of(trace))
    return np.full(len(trace), -1) if clock is None else readings_in_order(trace, clock)


def terms_of(trace: Trace) -> Int64:
    """The term that each row records; -1 if it has none."""
    return numbers_or(trace, "raft.term", -1)


def has_several(trace: Trace, field: str) -> bool:
    """Whether a field has more than one value."""
    column = trace.get(field)
    return column is not None and bool(np.diff(column.array[column.filled]).any())


def stops_of(trace: Trace) -> Bool:
    """The crashes and restarts."""
    return trace.is_kind(Kind.CRASH, Kind.RESTART) | trace.named("raft.restart", "raft.crash")


def strings_by_owner(trace: Trace, owner: Int64, fields: Collection[str]) -> Mapping[int, set[str]]:
    """The names that the rows of each owner have in some fields.

    `owner` has a code for each row, or -1.
    """
    strings: dict[int, set[str]] = defaultdict(set)
    for field in fields:
        for code, text in _distinct_cells(trace, owner, field):
            strings[code].update(
                re.findall(r"[^\s,/\[\]]+", text) if field in LISTS_IN_STRINGS else [text]
            )
    return strings


def _distinct_cells(trace: Trace, owner: Int64, field: str) -> Iterator[tuple[int, str]]:
    column = trace.columns.get(field)
    cells = column.items if isinstance(column, ListColumn) else column
    if isinstance(column, ListColumn):
        owner = np.repeat(owner, np.diff(column.bounds))
    if not isinstance(cells, Column):
        return
    at = np.flatnonzero(cells.filled & (owner >= 0))
    values, codes = factorize(cells.array[at])
    if cells.texts is None:
        texts = values.tolist()
    else:
        texts = [cells.text(code) for code in values.tolist()]
    for pair in unique(owner[at].astype(np.int64) * len(texts) + codes).tolist():
        if text := str(texts[pair % len(texts)]):
            yield pair // len(texts), text


def lives_of(trace: Trace) -> list[Life]:
    """The lives of the servers of one group, each server's in order. O(n log n)."""
    term = terms_of(trace)
    time = times_of(trace)
    is_bootstrap = trace.named(BOOTSTRAP)
    is_mark = trace.named(*MARKS)
    acts = having(trace, *OF_SERVERS) | trace.named(BOOTSTRAP, *ROLE_EVENTS, *MESSAGES)
    if has_several(trace, CLUSTER):  # An observer's id then says whom it observes.
        acts |= having(trace, CLUSTER) & ~is_mark
    is_server = isin(trace.process, trace.process[acts])
    has_members = having(trace, *CONFIGURATIONS)
    spans = [
        *_cut_servers(trace, is_server, term, is_bootstrap),
        *_cut_observers(trace, has_members & ~is_server),
    ]
    owner = np.full(len(trace), -1)
    for number, rows in enumerate(spans):
        owner[rows] = number

    ids = strings_by_owner(trace, owner, (CLUSTER,))
    members = strings_by_owner(trace, owner, CONFIGURATIONS)
    named = strings_by_owner(trace, owner, ("raft.vote", "raft.leader"))
    peers = strings_by_owner(trace, np.where(trace.named(*MESSAGES), owner, -1), ("peer",))
    chooses = _knows_leader(trace) | _names_other(trace, "raft.vote")

    def describe(number: int, rows: Int64) -> Life:
        # The opening reaches up to the first event in a term.
        active = rows[term[rows] > 0]
        opening = rows
        if len(active):
            opening = rows[: np.argmax(term[rows] > 0) + 1]
        is_empty = (term[opening] == 0) | is_bootstrap[opening]

        times = time[rows]
        known_times = times[(times >= 0) & ~is_mark[rows]]
        born = int(known_times[0]) if len(known_times) else -1
        first_term = last_term = 0
        since = until = born
        if len(active):
            first_term = int(term[active[0]])
            last_term = int(term[active[-1]])
            since = int(time[active[0]])
            until = int(time[active[-1]])

        mentioned = named[number] | peers[number]
        choices = active[chooses[active]]
        return Life(
            server=trace.processes[trace.process[rows[0]]],
            rows=rows,
            cluster=min(ids[number], default=""),
            late_from="",
            starts_empty=bool(is_empty.any()),
            is_bootstrapped=bool(is_bootstrap[opening].any()),
            is_founder=bool((is_empty & has_members[opening]).any()),
            only_observes=not is_server[rows[0]],
            members=frozenset(members[number]),
            contacts=frozenset(name for name in mentioned if _is_server(trace, name)),
            first_term=first_term,
            last_term=last_term,
            born=born,
            since=since,
            until=until,
            chooses_at=int(time[choices].min(initial=NEVER)),
        )

    lives: list[Life] = []
    for number, rows in enumerate(spans):
        life = describe(number, rows)
        if lives and (late := _count_stragglers(lives[-1], life, term)):
            lives.append(replace(describe(number, rows[:late]), late_from=lives[-1].cluster))
            life = describe(number, rows[late:])
        lives.append(life)
    return lives


def _is_server(trace: Trace, name: str) -> bool:
    is_placeholder = name == "0" or bool(find_nobodies([name], ()))
    return not is_placeholder or trace.process_code(name) >= 0


def _knows_leader(trace: Trace) -> Bool:
    leads = has_text(trace.get("raft.role"), len(trace), lambda role: role.lower() == "leader")
    return leads | trace.named("raft.become_leader", "raft.learn_leader")


def _names_other(trace: Trace, field: str) -> Bool:
    """The rows at which a field names a server other than the one that records it."""
    column = trace.get(field)
    if column is None:
        return np.zeros(len(trace), np.bool_)
    values, codes = factorize(column.array[column.filled])
    names = [
        str(value if column.texts is None else column.text(value)) for value in values.tolist()
    ]
    is_server = np.array([bool(name) and _is_server(trace, name) for name in names], np.bool_)
    named = np.array([trace.process_code(name) for name in names], np.int64)
    names_other = np.zeros(len(trace), np.bool_)
    names_other[column.filled] = is_server[codes] & (named[codes] != trace.process[column.filled])
    return names_other


def _cut_servers(trace: Trace, is_server: Bool, term: Int64, is_bootstrap: Bool) -> Iterator[Int64]:
    """Yields the rows of each life."""
    ids = trace.get(CLUSTER)
    is_stop = stops_of(trace)
    if ids is None:
        cluster = np.full(len(trace), -1)
    else:
        cluster = np.where(ids.filled, factorize(ids.array)[1], -1)
    for own in _split_rows(trace, is_server):
        starts = is_bootstrap[own]
        if not is_stop[own].any():  # Otherwise term 0 is what a restart forgot.
            starts = starts | (_changes(term[own]) & (term[own] == 0))
        yield from (
            own[begin:end] for begin, end in pairwise(_find_cuts(term[own], starts, cluster[own]))
        )


def _cut_observers(trace: Trace, reports: Bool) -> list[Int64]:
    """The rows of each report of a leader, together with those that repeat it."""
    return _split_rows(trace, reports, MEMBERS, "raft.term", "raft.leader")


def _split_rows(trace: Trace, chosen: Bool, *fields: str) -> list[Int64]:
    """Puts some rows in program order, and cuts them where the process or a given field changes."""
    rows = np.flatnonzero(chosen)
    rows = rows[order_by(trace.process[rows], trace.seq[rows])]
    changes = np.diff(trace.process[rows]) != 0
    for column in (trace.columns[field] for field in fields if field in trace):
        changes |= column.differs(rows[:-1], rows[1:])
    return np.split(rows, 1 + np.flatnonzero(changes)) if len(rows) else []


def _changes(values: Int64) -> Bool:
    """Where a value differs from the last one that was recorded."""
    stated = np.flatnonzero(values >= 0)
    changes = np.zeros(len(values), np.bool_)
    changes[stated[1:]] = np.diff(values[stated]) != 0
    return changes


def _find_cuts(term: Int64, starts: Bool, cluster: Int64) -> list[int]:
    """The bounds of one server's lives.

    It may name its cluster before or after it says that it starts empty.
    """
    cuts = [0]
    renames = _changes(cluster)
    terms_before = concat(0, np.cumsum(term > 0))
    ids_before = concat(0, np.cumsum(cluster >= 0))
    for at in np.flatnonzero(starts | renames).tolist():
        loses_state = starts[at] and terms_before[at] > terms_before[cuts[-1]]
        leaves_cluster = renames[at] and ids_before[at] > ids_before[cuts[-1]]
        if loses_state or leaves_cluster:
            cuts.append(at)
    return [*cuts, len(term)]


def _count_stragglers(previous: Life, life: Life, term: Int64) -> int:
    """How many events go on in the terms of the previous cluster.

    The count ends where the server falls back to an early term.

    The servers of a finished test often write a few more lines.
    """
    is_renamed = life.server == previous.server and previous.cluster not in ("", life.cluster)
    if not is_renamed or life.starts_empty or life.first_term < max(previous.last_term, 2):
        return 0
    terms = term[life.rows]
    falls = np.flatnonzero((terms >= 0) & (terms < np.maximum.accumulate(terms)))
    return int(falls[0]) if len(falls) and terms[falls[0]] <= previous.last_term else 0

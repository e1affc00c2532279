"""The terms and indexes in a log's events. They count up while the same servers are running."""

from dataclasses import KW_ONLY, fields

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize
from tracekit.base.immutable import immutable
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.vocabulary.raft_verbs import ENTRY_COMMAND, ENTRY_TERM

TERM = "raft.term"
COMMITTED = "raft.commit"
APPLIED = "smr.index"
STORED = "raft.log_from"
COUNTERS = (TERM, COMMITTED, APPLIED, STORED)


@immutable
class Counter:
    """The events that show one of the `COUNTERS`, in the order of their lines.

    Attributes
    ----------
    row: each one's position among the log's lines.
    server: a code for the process in its group.
    question, answer: codes for something that a cluster decides only once, such as the leader of
        term 2, and for the decision. The answer is -1 if the event decides nothing.
    leads, stands: whether the server acts as the leader, or as a candidate.
    """

    _: KW_ONLY
    row: Int64
    value: Int64
    server: Int64
    question: Int64
    answer: Int64
    leads: Bool
    stands: Bool

    def __len__(self) -> int:
        return len(self.row)

    def take(self, chosen: slice | Int64) -> Counter:
        """Returns some of the events."""
        return Counter(**{field.name: getattr(self, field.name)[chosen] for field in fields(self)})

    def between(self, first: int, stop: int) -> Counter:
        """Returns the events from one row up to another, which is left out."""
        return self.take(slice(*np.searchsorted(self.row, [first, stop])))

    def highest_of(self, servers: Int64) -> Int64:
        """Returns the highest value of each of some servers, or -1."""
        highest = np.full(max(self.server.max(initial=0), servers.max(initial=0)) + 1, -1)
        np.maximum.at(highest, self.server, self.value)
        return highest[servers]


def read_counters(log: DescribedLog, events: Events) -> dict[str, Counter]:
    """Returns the counters that some events have, by column."""
    names = [name for name in COUNTERS if name in events.columns]
    if not names:
        return {}
    column = events.column
    process = deduplicate(column("process").or_else(log.writers.take(events.rows))).codes
    group = combine_codes(column("raft.group").codes, column("smr.machine").codes)
    _, server = factorize(combine_codes(group, process))
    leads = column("name").among(("raft.become_leader", "raft.propose"))
    stands = column("name").among(("raft.become_candidate",))
    leads = leads | column("raft.role").among(("leader",))
    stands = stands | column("raft.role").among(("candidate",))
    answers = {
        TERM: np.where(leads, process, column("raft.vote").codes),
        COMMITTED: np.full(len(events.rows), -1),
        APPLIED: column("smr.command").codes,
        STORED: events.columns.get(ENTRY_COMMAND, column(ENTRY_TERM)).codes,
    }
    voter = np.where(column("raft.vote").present & ~leads, process, -1)

    counters = {}
    for name in names:
        value = column(name).integers()
        question = combine_codes(group, voter, value)
        answer = answers[name].astype(np.int64)
        every = Counter(
            row=events.rows,
            value=value,
            server=server,
            question=question,
            answer=answer,
            leads=leads,
            stands=stands,
        )
        counters[name] = every.take(np.flatnonzero(column(name).present))
    return counters

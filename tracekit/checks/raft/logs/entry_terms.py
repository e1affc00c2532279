"""Finds the terms of entries that are logged one by one, with only their server's current term.

Leaders and followers often log a stored entry in the same words::

    event at one server        term in the row   the entry's term
    n1 leads
    n1 stores a at index 1     1                 1, because a leader stores only what it creates
    n1 stores b at index 2     1                 1
    n2 leads
    n2 stores c at index 2     2                 2
    n3 stores a at index 1     2                 1, because only n1 has created that entry
    n3 stores x at index 2     2                 2, because n3 gets entries only from n2

The last row shows a bug, since n2 has c there. Only a term in the row itself counts. One that is
carried over from an earlier row may be out of date, because a step-down need not be logged.
"""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.facts import Facts


@immutable
class Writes(Facts):
    """Events that store one entry, in the order of their positions. `term` is the entry's."""

    group: Int64
    process: Int64
    index: Int64
    term: Int64
    command: Int64


def with_terms(raft: ServerStates, writes: Writes) -> Writes:
    """Fills in the terms that follow from the servers' own."""
    current = replace(writes, term=raft.numbers("raft.term")[writes.at].astype(np.int64))
    lacks_term = (writes.term < 0) & (current.term >= 0)
    if not lacks_term.any():
        return writes
    is_new = lacks_term & ~_may_be_replayed(raft, current)
    is_created = is_new & raft.leads[writes.at]
    writes = replace(writes, term=np.where(is_created, current.term, writes.term))
    known = writes[writes.term >= 0]

    # If its leader's log is missing, a copy may be of a command that the leader created again.
    is_copy = lacks_term & ~is_created & current.among(raft.leaders, "group", "term")
    term = np.where(is_copy, _term_of_original(writes, known), writes.term)

    # From the first entry of a term on, its leader has no others to send.
    firsts = known.by("index").first("group", "term")
    copy, first = current.join(firsts, "group", "term")
    is_in_range = current.index[copy] >= firsts.index[first]
    of_own_term = copy[is_in_range & is_new[copy] & (term[copy] < 0)]
    term[of_own_term] = current.term[of_own_term]
    return replace(writes, term=term)


def _may_be_replayed(raft: ServerStates, writes: Writes) -> Bool:
    """Finds where a server goes back over entries that it has stored, as when it loads its log."""
    is_repeat = ~isin(writes.at, writes.first("process", "index", "command").at)
    if not is_repeat.any():
        return is_repeat
    start = raft.numbers("raft.log_from")
    end = start - 1
    end[writes.at] = writes.index
    end_before = raft.before(raft.carry_forward(end, start >= 1))[writes.at]
    goes_back = is_repeat & (writes.index <= end_before)

    # A replay lasts until the server stores something new, or enters another term.
    is_other_term = np.diff(writes.codes("process", "term"), prepend=-1) != 0
    decides = goes_back | ~is_repeat | is_other_term
    is_replayed: Bool = goes_back[decides][np.cumsum(decides) - 1]
    return is_replayed


def _term_of_original(writes: Writes, known: Writes) -> Int64:
    """The term in which each write's command was put at its index; -1 unless there is just one."""
    alike = known[known.command >= 0].per("group", "index", "command")
    originals = alike.facts[alike.bounds[:-1][~alike.differ("term")]]
    copy, original = writes.join(originals, "group", "index", "command")
    term = np.full(len(writes), -1)
    term[copy] = originals.term[original]
    return term


def has_unclear_repeats(writes: Writes) -> Bool:
    """Which writes are by a server that stores a command at an index with and without a term.

    It may have stored one entry twice, or replaced it with another. Its log is then rebuilt without
    any inferred terms, which fits both.
    """
    is_unclear = (writes.term < 0) & writes.among(
        writes[writes.term >= 0], "process", "index", "command"
    )
    return isin(writes.process, writes.process[is_unclear])

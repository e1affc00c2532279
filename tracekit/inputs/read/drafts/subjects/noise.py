"""Tells a table's unrelated column from one that splits its rows into runs, groups or tenants.

A draft doubts its violations if an unused column could mean that their events concern different
objects. A column that does so fits the protocol: a grant and its release agree in it, or it sorts
out terms that would otherwise clash all the time. One that does not fit is noise.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from itertools import pairwise

from tracekit.inputs.read.drafts.guesses import has_word, is_named, outcome_of
from tracekit.inputs.read.drafts.log_columns import Strings

Columns = Mapping[str, Strings]
"""By target, the values of a log's first rows."""
OFTEN = 0.3
RISING = ("raft.term", "raft.commit", "smr.index")


def is_noise(path: str, cells: Strings, target: str, of: Columns) -> bool:
    """Whether a column's name and values both speak against its being part of a target."""
    if is_telling(path, cells):
        return False
    if target == "lock.name":
        return _splits_holds(cells, of)
    if target == "raft.term":
        return not _sorts_out_leaders(cells, of) and not _sorts_out_falls(cells, of)
    return _is_spread_over_steps(cells, target, of)


def is_telling(path: str, cells: Strings) -> bool:
    """Whether a column has the name of a scope or an outcome, or the words of an outcome."""
    if is_named(path, "scope", "raft.group", "outcome") or has_word(path, "@runs"):
        return True
    return any(outcome_of(cell) for cell in set(cells) if cell and not cell.isdecimal())


def _groups(rows: Sequence[int], *columns: Strings) -> list[list[int]]:
    """Groups the rows that agree in all columns."""
    groups = defaultdict[Hashable, list[int]](list)
    for k in rows:
        groups[tuple(column[k] for column in columns)].append(k)
    return list(groups.values())


def _count(cells: Strings, rows: Sequence[int]) -> int:
    return len({cells[k] for k in rows})


def _splits_holds(cells: Strings, of: Columns) -> bool:
    """Whether each grant is followed by its release, and the two often differ in the column."""
    name = of["name"]
    rows = [k for k, one in enumerate(name) if one in ("lock.grant", "lock.release")]
    holds = []
    for own in _groups(rows, of["process"], of["lock.holder"], of["lock.name"]):
        if any(name[first] == name[second] for first, second in pairwise(own)):
            return False
        holds += [pair for pair in pairwise(own) if name[pair[0]] == "lock.grant"]
    differing = [hold for hold in holds if all(cells[k] for k in hold) and _count(cells, hold) > 1]
    shares_values = not {cells[k] for k, _ in holds}.isdisjoint(cells[k] for _, k in holds)
    return shares_values and len(differing) > OFTEN * len(holds)


def _sorts_out_leaders(cells: Strings, of: Columns) -> bool:
    """Whether many terms have several leaders, and the column tells those apart."""
    leads = [k for k, role in enumerate(of["raft.role"]) if role == "leader"]

    def count_contested(*columns: Strings) -> int:
        return sum(_count(of["process"], rows) > 1 for rows in _groups(leads, *columns))

    terms = of["raft.term"]
    sorted_out = count_contested(terms) - count_contested(terms, cells)
    return sorted_out > OFTEN * _count(terms, leads)


def _sorts_out_falls(cells: Strings, of: Columns) -> bool:
    """Whether a server's terms or indexes fall, but never among the rows with one value."""

    def falls(numbers: Strings, *columns: Strings) -> bool:
        rows = [k for k, text in enumerate(numbers) if text and text.isdecimal()]
        steps = (pair for own in _groups(rows, *columns) for pair in pairwise(own))
        return any(int(numbers[later] or 0) < int(numbers[k] or 0) for k, later in steps)

    who = of["process"]
    return any(falls(of[one], who) and not falls(of[one], who, cells) for one in RISING)


def _is_spread_over_steps(cells: Strings, target: str, of: Columns) -> bool:
    """Whether a column varies within a process, although no process takes a step twice."""
    rows = [k for k, name in enumerate(of[target]) if name is not None]
    steps = (of[one] for one in ("name", "kind", "commit.vote"))
    decides = [one and "decides" for one in of["commit.decision"]]
    repeats = _groups(rows, of["process"], of[target], decides, *steps)
    is_own = all(_count(cells, own) == 1 for own in _groups(rows, of["process"]))
    # A replica that has restarted applies its commands again, and a faulty one a few others.
    differing = of["smr.command"] if target == "smr.index" else cells
    clashes = sum(_count(differing, own) > 1 for own in repeats)
    tolerated = OFTEN * len(repeats) if target == "smr.index" else 0
    return not is_own and clashes <= tolerated

"""Decides whether a line that nearly matches a template may have ended a wait.

If nothing was committed since line 90, then ``n1 commits entry ?`` in line 95 may be that commit.
The same text in line 12 cannot be, nor can ``n2 votes for ?`` in any line.
"""

import numpy as np

from tracekit.analysis.progress.lines.logs import Logs
from tracekit.analysis.progress.overdue import Overdue
from tracekit.base.locations import parse_place
from tracekit.checks.rules.work import OPEN, Work
from tracekit.inputs.read.descriptions.matching.templates import fixed_words, stem_of
from tracekit.inputs.read.language.line import Clause, parse_line
from tracekit.trace.origins.subjects import NEEDLESS_FOR
from tracekit.trace.provenance.accounts import Account, Shape

EXCUSES = {"crash", "restart", "disconnect", "reconnect", "stopping", "fatal", "new-run", "header"}
"""The verbs that may explain any wait, even from an earlier line."""


def may_end_wait(shape: Shape, account: Account, overdue: Overdue, logs: Logs) -> bool:
    """Whether the unread lines of a shape could close the open work, or excuse it."""
    if shape.is_stray and NEEDLESS_FOR.keys() >= {*shape.fields}:
        return False  # No template gives such events, so no work waits for one.
    name, line = parse_place(shape.place)
    if name not in logs.texts or line is None:
        return True
    work = overdue.work
    log = logs.named(name)
    first_open = log.order.sort(work.opened[work.closed == OPEN])[0]
    stretch, start = log.since(int(first_open))
    first = np.flatnonzero(stretch.numbers == line)
    if not len(first):
        return True
    is_alike = (stretch.shapes.codes == stretch.shapes.codes[first[0]]) & (stretch.rows < 0)
    if is_alike.sum() < shape.count:  # Some have other words, or are too far away to be read.
        return True

    clauses = _find_meanings(stretch.text(int(first[0])), account)
    if any(clause.name.rpartition(".")[2] in EXCUSES for clause in clauses):
        return True
    is_ordered = first_open in log.rows or stretch.times is not None
    if is_ordered and not is_alike[start:].any():
        return False
    may_be_response = shape.is_stray and "f" in shape.fields
    return may_be_response or any(_may_close(clause, work) for clause in clauses)


def _find_meanings(text: str, account: Account) -> list[Clause]:
    """Returns the verbs of the templates whose words a line has, whatever their endings are.

    If it lacks a word of each template, it may mean any of them.
    """
    lines = [parse_line(use.line) for use in account.templates]
    clauses: list[Clause] = []
    for line in lines:
        stems = list(map(stem_of, fixed_words(line)))
        if stems and all(stem in text.lower() for stem in stems):
            clauses += line.clauses
    return clauses or [clause for line in lines for clause in line.clauses]


def _may_close(clause: Clause, work: Work) -> bool:
    # A verb such as `raft.state` can set any field, and one such as `read` includes a response.
    if not work.ended_by or "." in clause.name:
        return True
    return clause.name in work.ended_by or clause.verb.constants.get("kind") in work.ended_by

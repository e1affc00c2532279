"""Decides what 0 means in a described run of Raft: the first entry, a server, or none at all."""

import re
from collections.abc import Collection
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.statements import Assumed
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import from_arrow
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.provenance.marks import COUNTS_FROM_ZERO
from tracekit.trace.trace import Trace
from tracekit.trace.values.raft_entries import first_terms

VOTE = "raft.vote"


def declare_first_index(trace: Trace) -> Trace:
    """Declares that the logs count from 0 if that is the index of some server's first real entry.

    Many logs that count from 1 have a placeholder there, of term 0.
    """
    index = trace.get("raft.log_from")
    if index is None or index.texts is not None:
        return trace
    term = first_terms(trace)
    is_new = trace.named("raft.propose") | (trace.named("raft.store") & _is_after_term_zero(trace))
    is_real = (term > 0) | ((term < 0) & is_new)
    rows = np.flatnonzero(is_real & index.filled & (index.array >= 0))
    _, firsts = np.unique(trace.process[rows], return_index=True)
    if not (index.array[rows[firsts]] == 0).any():
        return trace
    return replace(trace, run=trace.run.with_mark(COUNTS_FROM_ZERO))


def _is_after_term_zero(trace: Trace) -> Bool:
    """Which rows state that their server has entered a term."""
    term = trace.get("raft.term")
    if term is None or term.texts is not None:
        return np.zeros(len(trace), np.bool_)
    return term.filled & (term.array > 0)


def doubt_votes_for_zero(trace: Trace, processes: Collection[str]) -> Trace:
    """Reads a vote for 0 both as a vote and as none, unless the logs show a server 0."""
    zeros = set(filter(_is_zero, Values.of_column(trace.get(VOTE), len(trace)).labels))
    if not zeros:
        return trace
    servers = set(processes)
    for column in ("peer", "fault.process"):
        servers.update(Values.of_column(trace.get(column), len(trace)).labels)
    if any(map(_is_zero, servers)):
        return trace
    other = Alternative(
        "it means nobody",
        "no line shows a server 0",
        "put a template for the lines with 0 first, without the verb `vote`",
        reread=partial(_without_votes_for, zeros, trace),
        fields=(VOTE,),
    )
    guess = Guess(Assumed.READER, "the candidate 0 is a server", "assumed", "add its log", [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _is_zero(name: str) -> bool:
    return bool(re.fullmatch(r"\D*0+\D*", name))


def _without_votes_for(names: Collection[str], trace: Trace) -> Trace:
    votes = Values.of_column(trace.get(VOTE), len(trace))
    votes = votes.map(lambda name: "" if name in names else name)
    return replace(trace, columns={**trace.columns, VOTE: from_arrow(votes.texts())})

"""Guards against a forgotten or misplaced ``{process}``, which would make any log pass.

A single process always agrees with itself.
"""

import re
from collections.abc import Collection
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.statements import Assumed
from tracekit.base.words import shorten
from tracekit.inputs.read.descriptions.linking.names import pattern_of
from tracekit.trace.join import first_seqs
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import Trace

FILE = "file"
PLACEHOLDER = "placeholder"
"""Where the process of an event comes from."""
LIKE_A_PROCESS = r"[A-Za-z]|[A-Za-z_ #-]*\d+|(?:[\d.]+|localhost)?:\d+"
MAX_TRIED = 1000
"""With up to this many events, the checks are also run as if each had its own process."""


def doubt_single_process(trace: Trace, origins: Collection[str], idle: Collection[str]) -> Trace:
    """Adds a guess if all events are of one process, although a rule compares processes.

    origins: where the process of such rules' events comes from. idle: the names of the files
        without events.
    """
    active = [name for name in first_seqs(trace) if name != NEMESIS]
    if len(active) != 1 or "lock.holder" in trace or "snapshot.process" in trace:
        return trace
    if FILE in origins and not _has_siblings(trace, active[0], idle):
        advice = "mark {process} in the templates, or add the logs of the other processes"
        other = Alternative(
            "there are several", "no template names a process", advice, reverses=(PASS,)
        )
    elif PLACEHOLDER in origins and not re.fullmatch(LIKE_A_PROCESS, active[0]):
        evidence = f'{{process}} is "{shorten(active[0], 40)}" in every line'
        apart = (
            partial(_with_own_processes, trace)
            if len(trace) <= MAX_TRIED and "vclock" not in trace
            else None
        )
        other = Alternative(
            "there are several",
            evidence,
            "move {process} to the right word",
            apart,
            reverses=(PASS,),
        )
    else:
        return trace
    declare = "write process=NAME after each verb, and no {process}"
    guess = Guess(Assumed.READER, "the run has one process", "assumed", declare, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _has_siblings(trace: Trace, active: str, idle: Collection[str]) -> bool:
    """Whether a file without events resembles the one with events.

    It does if it has a similar name, or lines of the same shape.
    """
    if pattern_of(active) in map(pattern_of, idle):
        return True
    shapes: dict[bool, set[str]] = {True: set(), False: set()}
    for account in trace.accounts:
        shapes[bool(account.used)].update(
            re.sub(r"\d+", "0", shape.example) for shape in account.shapes if shape.example
        )
    return not shapes[True].isdisjoint(shapes[False])


def _with_own_processes(trace: Trace) -> Trace:
    names = tuple(f"writer {number}" for number in range(1, len(trace) + 1))
    process = np.arange(len(trace), dtype=np.int32)
    return replace(
        trace,
        processes=names,
        components=len(names),
        process=process,
        seq=np.zeros(len(trace), np.int64),
    )

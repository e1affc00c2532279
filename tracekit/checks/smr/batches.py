"""Finds which indexes each line applies, where one line may stand for a batch of commands.

    r1 ran slots 3 to 5: [c, d, e]          Both lines have index 5 and their commands differ,
    r2 ran slots 2 to 5: [b, c, d, e]       but the replicas agree, and neither skips anything.

A range in the description settles it (`smr.batch_size`). Without one, there are two signs of
batches: the index grows by the length of a list, or it jumps in lines that only say how far a
replica has come. Either sign withholds an accusation, and never makes one.
"""

import re
from collections.abc import Iterator
from dataclasses import KW_ONLY

import numpy as np
lazy import pyarrow.compute as pc  # Importing it takes longer than checking a small run.

from tracekit.base.arrays import Bool, Int64, concat, unique
from tracekit.base.immutable import immutable
from tracekit.checks.rules.facts import Facts
from tracekit.checks.rules.gaps import logging_of
from tracekit.checks.smr.machines import Machines
from tracekit.english.grammar import LAST_APPLIED, UP_TO
from tracekit.execution import Execution
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.trace import Trace
from tracekit.vocabulary.smr import OF_TERM

GIVE_RANGE = (
    "log each command in a line of its own, or give its range, "
    "as in `apply index={first}..{last}` or `index={previous}+1..{last}`"
)

_NO_COMMAND = re.compile(r"""=>.*\bcommand=(?:\{index\}|[^\s{"']+|["'][^{"']*["'])(?:[\s;]|$)""")
_NESTED = r'"[^"]*"|[\[({][^\[\](){}]*[\])}]'
MAX_DEPTH = 3


@immutable
class Spans(Facts):
    """The indexes that each of `Machines.steps` covers.

    Attributes
    ----------
    low, high: its first and last index.
    before: the last index of the step before it, or -1 as in `Machines.index_before`.
    is_counted: the span comes from the length of a list.
    is_open: the line may also cover the indexes between `before` and `low`.
    """

    _: KW_ONLY
    machine: Int64
    low: Int64
    high: Int64
    before: Int64
    is_counted: Bool
    is_open: Bool


def find_spans(execution: Execution) -> Spans:
    """Returns the span of each step. It is the step's own index unless there are batches."""
    machines = execution.derive(Machines)
    steps = machines.steps
    size = machines.numbers("smr.batch_size")[steps.at]
    first = steps.index - np.maximum(size, 1) + 1
    last = steps.index
    before = machines.index_before

    lacks_range = machines.applied & (size < 0)
    jumps = lacks_range & (last > np.maximum(before, 0) + 1)
    is_counted = is_open = np.zeros(len(steps), np.bool_)
    if machines.logging.is_free_form and jumps.any():
        if counted := _match_lists(machines, lacks_range):
            is_counted = lacks_range
            first = np.where(is_counted, counted[0], first)
            last = np.where(is_counted, counted[1], last)
            before = np.where(before < 0, -1, np.roll(last, 1))
        elif _tells_only_progress(machines.trace) or _moves_in_steps(machines, jumps):
            is_open = lacks_range
    return Spans(
        at=steps.at,
        machine=steps.machine,
        low=first,
        high=last,
        before=before,
        is_counted=is_counted,
        is_open=is_open,
    )


def may_have_batches(sample: Trace) -> bool:
    """Whether a run with this sample may have a line that covers several indexes."""
    if "smr.batch_size" in sample:
        return True
    if not logging_of(sample).is_free_form:
        return False
    has_lists = any((lengths > 1).any() for lengths in _count_items(sample))
    return has_lists or _tells_only_progress(sample)


def count_overlaps(spans: Spans, others: Spans) -> Int64:
    """Returns how many of the others share an index with each span. O(n log n)."""
    ends = np.concatenate([spans.low, spans.high, others.low, others.high])
    machine = np.concatenate([spans.machine, spans.machine, others.machine, others.machine])
    # This puts the indexes of all machines on one axis.
    ends = np.unique(ends, return_inverse=True)[1] + machine * len(ends)
    first, last = np.split(ends[: 2 * len(spans)], 2)
    other_first, other_last = np.split(ends[2 * len(spans) :], 2)
    begun = np.searchsorted(np.sort(other_first), last, side="right")
    ended = np.searchsorted(np.sort(other_last), first)
    overlapping: Int64 = begun - ended
    return overlapping


def _tells_only_progress(trace: Trace) -> bool:
    """Whether a template reads like "applied through 5", or none names a command."""
    lines = _applying(trace)
    names_no_command = bool(lines) and all(map(_NO_COMMAND.search, lines))
    return names_no_command or any(map(UP_TO.search, lines))


def _moves_in_steps(machines: Machines, jumps: Bool) -> bool:
    """Whether lines that give a term but no command may only say how far a replica has come.

    They do not if one replica jumps while the others log every index.
    """
    steps = machines.steps
    is_term = machines.texts("smr.command", lambda text: text.startswith(OF_TERM))[steps.at] > 0
    lines = _applying(machines.trace)
    gives_term_as_command = any("command={term}" in line for line in lines)
    if not (gives_term_as_command or is_term[machines.applied].all()):
        return False
    if machines.trace.has_other_parts or any(map(LAST_APPLIED.search, lines)):
        return True

    before = machines.index_before
    is_first = concat(True, np.diff(steps.replica) != 0)
    resumes = (before < 0) & ~is_first
    # A term may begin with a no-op, which nobody logs.
    begins_term = is_first | (steps.command != np.roll(steps.command, 1))
    passes_no_op = begins_term & (steps.index == np.maximum(before, 0) + 2)
    jumpers = unique(steps.replica[jumps & ~resumes & ~passes_no_op])
    if len(jumpers) != 1:
        return len(jumpers) > 1
    goes_on = machines.applied & (before >= 0)
    return bool((steps.replica[goes_on] == jumpers[0]).all())


def _applying(trace: Trace) -> list[str]:
    """Returns the descriptions of the lines that apply commands."""
    uses = (use for account in trace.whole.accounts for use in account.templates)
    return [use.line for use in uses if "apply" in use.verbs]


def _match_lists(machines: Machines, lacks_range: Bool) -> tuple[Int64, Int64] | None:
    """Returns each step's first and last index, if most lists are as long as the index grows."""
    index = machines.steps.index
    has_before = machines.index_before >= 0
    growth = index - np.maximum(machines.index_before, 0)
    for lengths in _count_items(machines.trace):
        length = lengths[machines.rows[machines.steps.at]]
        is_list = lacks_range & (length > 1)
        fits = length == growth
        if is_mostly(fits[is_list & (has_before | fits)]):
            return index - length + 1, index

        # The line may give the first index of its batch instead.
        fits = length == np.roll(growth, -1)
        if is_mostly(fits[is_list & np.roll(has_before, -1)]):
            return index, index + length - 1
    return None


def _count_items(trace: Trace) -> Iterator[Int64]:
    """Yields the length of each row's command as a list like ``a, b``, and then like ``[a b]``."""
    commands = trace.get("smr.command")
    if commands is None or commands.texts is None or not matching(commands.texts, r",|^\[").any():
        return
    items = pc.replace_substring_regex(commands.texts, r"^\[(.*)\]$", r"\1")
    for _ in range(MAX_DEPTH):
        items = pc.replace_substring_regex(items, _NESTED, "_")
    by_commas = numbers_of(pc.count_substring(items, ",")) + 1
    words = numbers_of(pc.count_substring_regex(items, r"\S+"))
    by_blanks = np.where(matching(commands.texts, r"^\["), np.maximum(words, 1), 1)
    for lengths in (by_commas, by_blanks):
        yield concat(lengths, 1)[np.where(commands.filled, commands.array, -1)]


def is_mostly(flags: Bool) -> bool:
    """Whether more than half of the flags are set."""
    return bool(2 * flags.sum() > len(flags))

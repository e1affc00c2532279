"""Numbers that must only grow: the fencing tokens and timestamps of grants and writes."""

from dataclasses import replace

import numpy as np

from tracekit.base.arrays import Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.checks.lock.events import EXCLUSIVE, Locks
from tracekit.checks.lock.holdings import Holding, Holdings
from tracekit.checks.rules.answers import MAYBE, NO, YES, Answers
from tracekit.checks.rules.facts import Facts
from tracekit.trace.schema import Kind


@immutable
class Numbered(Facts):
    """Grants or writes with their numbers (fencing tokens or timestamps), in order of arrival.

    Attributes
    ----------
    sequence: a code for the facts whose numbers must grow together.
    """

    sequence: Int64
    holder: Int64
    number: Int64


def largest_so_far(numbered: Numbered) -> Int64:
    """For each fact, the first row of its sequence with the largest number so far. O(n log n)."""
    sequence = factorize(numbered.sequence)[1]
    rank = factorize(numbered.number)[1]
    # The key grows from one sequence to the next, so the maximum starts over in each.
    largest_key = np.maximum.accumulate(sequence * (len(numbered) + 1) + rank)
    is_new_largest = np.diff(largest_key, prepend=-1) > 0
    return np.maximum.accumulate(np.where(is_new_largest, np.arange(len(numbered)), 0))


def exclusive_grants(holdings: Holdings) -> Holding:
    """The exclusive holdings whose grant is recorded.

    Readers are left out, because they may share a number and enter in any order.
    """
    is_exclusive = holdings.mode == EXCLUSIVE
    return holdings.all[holdings.all.begun & is_exclusive & ~holdings.vague_ones[:-1]]


def number_grants(holdings: Holdings, field: str) -> tuple[Numbered, Int64, Answers]:
    """Compares the numbers that exclusive grants have in this field.

    Returns the grants that have one, `largest_so_far`, and whether each is at least that large.
    """
    exclusive = exclusive_grants(holdings)
    number = holdings.locks.numbers(field)[exclusive.at]
    grants = Numbered(exclusive.at, exclusive.lock, exclusive.holder, number)[number >= 0]
    largest = largest_so_far(grants)
    answers = np.where(grants.number[largest] <= grants.number, YES, NO)

    # A smaller number is wrong only if the larger one was certainly granted first.
    time = holdings.time
    answers[(answers == NO) & ~time.before(grants.at[largest], grants.at)] = MAYBE

    # A grant passes only if it certainly followed the previous one.
    same_lock = np.diff(grants.sequence) == 0
    unordered = 1 + np.flatnonzero(same_lock & ~time.before(grants.at[:-1], grants.at[1:]))
    answers[unordered] = np.minimum(answers[unordered], MAYBE)
    return grants, largest, answers


def accepted_writes(locks: Locks) -> Numbered:
    """The writes that resources accept, in order for each resource and lock."""
    at = np.flatnonzero(locks.named("lock.accept") & ~locks.kind(Kind.FAULT))
    by_resource = Numbered(at, locks.lock[at], locks.process[at], locks.token[at])
    resource_and_lock = by_resource.codes("holder", "sequence")
    writes = replace(by_resource, sequence=resource_and_lock, holder=locks.holder[at])
    return writes.by("sequence", "at")

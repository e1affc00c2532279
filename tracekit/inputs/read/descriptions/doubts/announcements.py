"""Finds the near misses that only announce a described line.

Many programs log what they are about to do, and then that they have done it:

    w1 Acquire lock         nearly matches `{process} Acquired lock => grant`
    w1 Acquired lock
    w2 Acquire lock         as a grant, this would give the lock two holders
    w1 Released lock
    w2 Acquired lock

A wording announces a template if most of the template's matches directly follow it, in their own
process and with the same values. Another spelling of the event would take the place of a match
instead. A single pair is not enough, since it may be an event that happened twice.
"""

from collections.abc import Iterator, Sequence

import numpy as np
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, combine_codes, isin, unique
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.fields import Batch, Fields
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate, latest, scatter
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.templates import fixed_words, stem_of
from tracekit.inputs.read.language.description import Description


def find_announcements(
    fields: Fields, batches: Sequence[Batch], near_misses: Sequence[Matches]
) -> Int64:
    """Returns the rows of the near misses that announce one of the batches."""
    log = fields.log
    announcements = [np.zeros(0, np.int64)]
    for some in near_misses:
        exact = next((batch for batch in batches if batch.line is some.line), None)
        if exact is None or not len(some.rows):
            continue
        near = next(fields.batches([some]))
        following = _next_events(log, batches, near)
        is_fulfilled = _are_fulfilled(near, following, exact, fields.description)
        is_pending = following < 0
        for has_wording in _by_wording(log, near):
            announced = unique(following[has_wording & is_fulfilled])
            is_regular = len(announced) > 1 and 2 * len(announced) > len(exact.rows)
            if is_regular:
                announcements.append(near.rows[has_wording & (is_fulfilled | is_pending)])
    return np.concatenate(announcements)


def _next_events(log: DescribedLog, batches: Sequence[Batch], near: Batch) -> Int64:
    """Returns, for each near miss, the row of its process's next event, or -1."""
    is_event = np.zeros(len(log), np.bool_)
    for batch in batches:
        is_event[batch.rows] = True
    # If a line has several verbs, the first one names its process.
    names = [(batch.rows, _processes(log, batch)) for batch in (near, *reversed(batches))]
    process = deduplicate(scatter(names, len(log))).codes
    from_end = latest(is_event[::-1], process[::-1])[::-1][near.rows]
    return np.where(from_end < 0, -1, len(log) - 1 - from_end)


def _processes(log: DescribedLog, batch: Batch) -> Values:
    return batch.fields.get("process", log.writers.take(batch.rows))


def _are_fulfilled(near: Batch, following: Int64, exact: Batch, description: Description) -> Bool:
    """Returns which near misses have an exact match with their values as their next event."""
    is_fulfilled = isin(following, exact.rows)
    match = np.where(is_fulfilled, np.searchsorted(exact.rows, following), 0)
    for name in near.fields:
        if description.is_data(near.line, name):
            is_same = pc.equal(near.fields[name].texts(), exact.fields[name].take(match).texts())
            is_fulfilled &= np.asarray(is_same.fill_null(False))
    return is_fulfilled


def _by_wording(log: DescribedLog, near: Batch) -> Iterator[Bool]:
    """Yields which near misses spell the template's words in the same way, for each spelling."""
    texts = log.texts_at(near.rows)
    wording = np.zeros(len(texts), np.int64)
    for word in fixed_words(near.line):
        found = pc.extract_regex(texts, rf"(?i)(?P<word>{stem_of(word)}[a-z]*)")
        spelling = Values.of_texts(found.flatten()[0].fill_null(""))
        wording = combine_codes(wording, spelling.codes)
    for code in unique(wording):
        yield wording == code

"""Tries an unread field or word as the outcome of a call or a step, and as what a read returned."""

import re
from collections.abc import Collection, Iterator
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, isin
from tracekit.base.spelling import split_words
from tracekit.base.words import clean
from tracekit.english.labels import ERROR_NAMES
from tracekit.english.outcomes import (
    MISSING_KEY,
    SUCCESS,
    Meaning,
    find_meaning,
    is_success_of_call,
    may_have_taken_effect,
    reports_error,
    stands_for_outcome,
)
from tracekit.history.intervals import READS
from tracekit.inputs.parse.outcomes import has_meaning
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.events import select
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.unread.fields import (
    UnreadFields,
    guess_needless,
    guess_unread,
    is_named,
    with_column,
)
from tracekit.inputs.read.language.description import RESPONSES
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import OUTCOME_WORD, Trace
lazy from tracekit.inputs.read.accounts.leftovers import mask

_FAILURE = "fail(?:ed|ure)?|error|timed out|timeout|refused|rejected|denied|aborted"
FAILED = rf"""(?i)(?:^|[^\w="./-])(?:{_FAILURE})(?:[^\w="]|$)"""
"""Finds a word for a failure, unless it is the label or the value of a field."""


def doubt_results(unread: UnreadFields) -> Iterator[Guess]:
    """Yields a guess for each field that may say how an event ended, and one for bare words."""
    yield from _doubt_words(unread)
    for name in unread.partly_read:
        if others := [*_read_as_outcome(unread, name), *_read_as_value(unread, name)]:
            yield guess_needless(name, others)


def _doubt_words(unread: UnreadFields) -> Iterator[Guess]:
    """Yields a guess if a line speaks of a failure, and its template says nothing of that."""
    log = unread.log
    rows = unread.troubled
    if len(rows):
        rows = rows[matching(log.texts_at(rows), FAILED)]
    for some in unread.matches:
        if len(rows) and _knows_outcome(some, unread):
            rows = rows[~isin(rows, some.rows)]
    if not len(rows):
        return
    lines = mask(log.texts_at(rows)).spread(isin(unread.events.rows, rows))
    advice = "give such lines a template of their own, put first"
    if others := list(_read_as_failures(unread, lines, lines.labels, f"{advice}, with `info`")):
        yield guess_unread("a word outside the templates does not matter", advice, others)


def _knows_outcome(some: Matches, unread: UnreadFields) -> bool:
    line = some.line
    if some.selector or any(unread.description.outcome_names(line, one) for one in line.clauses):
        return True
    if line.has("fail"):  # It must spell out a timeout too.
        return may_have_taken_effect(line.template)
    return re.search(FAILED, line.template) is not None


def _read_as_outcome(unread: UnreadFields, name: str) -> Iterator[Alternative]:
    events = unread.events
    is_outcome = stands_for_outcome(name) or SUCCESS.fullmatch(name)
    if not is_outcome and not unread.description.has("cas"):
        return
    is_judged = unread.find_unread(name)
    if not is_outcome:  # A compare-and-set may fail without an error, and then has a false flag.
        is_judged &= events.column("f").among(("cas",))
        first = unread.look_up(name, events.rows[is_judged][:1])
        if not first.map(str.lower).among(("true", "false")).any():
            return
    words = unread.look_up(name, events.rows).only(is_judged).without_unused()
    is_flag = not ERROR_NAMES.isdisjoint(split_words(name))
    errors = [
        one
        for one in words.labels
        if reports_error(one, is_flag=is_flag) or MISSING_KEY.search(one)
    ]

    # Where other updates say OK, a word such as QUOTA_EXCEEDED hardly means the same.
    of_updates = words.only(~events.column("f").among(READS)).without_unused().labels
    if any(map(is_success_of_call, of_updates)):
        errors += (one for one in of_updates if find_meaning(one) is Meaning.PRESUMED_OK)
    advice = clean(f"write outcome={{{name}}} after the verb")
    yield from _read_as_failures(unread, words, errors, advice)


def _read_as_failures(
    unread: UnreadFields, words: Values, errors: Collection[str], advice: str
) -> Iterator[Alternative]:
    """Yields the readings in which the events with some words have not succeeded."""
    events = unread.events
    kind = events.columns["kind"]
    is_refused = kind.among(("fail",)) | has_meaning(events.column(OUTCOME_WORD), Meaning.FAIL)
    is_lost = words.among(list(filter(may_have_taken_effect, errors)))
    has_failed = np.where(is_refused, is_lost, words.among(errors)) & ~kind.among(
        ("invoke", "info")
    )
    is_update = kind.among(("ok",)) & ~events.column("f").among(READS)
    readings = (
        ("the outcome is unknown", "info", has_failed, VIOLATION),
        ("such calls have no effect", "fail", has_failed & is_update & ~is_lost, PASS),
    )
    for reading, outcome, rows, verdict in readings:
        if rows.any():
            evidence = f"{unread.log.place(events.rows[rows.argmax()])} may report a failure"
            reread = partial(_build_with_failures, unread, rows, outcome)
            yield Alternative(reading, evidence, advice, reread, reverses=(verdict,))


def _build_with_failures(unread: UnreadFields, has_failed: Bool, outcome: str) -> Trace:
    """Gives some calls another outcome. Any other step that failed has not happened."""
    events = unread.events
    kind = events.columns["kind"]
    is_response = kind.among(RESPONSES)
    kinds = Values.constant(outcome, len(kind)).only(has_failed & is_response)
    events = with_column(events, "kind", kinds.or_else(kind))
    if OUTCOME_WORD in events.columns:
        events = with_column(events, OUTCOME_WORD, events.columns[OUTCOME_WORD].only(~has_failed))
    return unread.build(select(events, np.flatnonzero(~has_failed | is_response)))


def _read_as_value(unread: UnreadFields, name: str) -> Iterator[Alternative]:
    if name not in unread.names or not is_named(name, "answer"):
        return
    events = unread.events
    is_read = events.column("f").among(READS) & events.columns["kind"].among(("ok",))
    value = events.column("value")
    results = unread.look_up(name, events.rows).only(is_read).without_unused()
    are_written = results.among(value.only(~is_read).without_unused().labels)
    if are_written.any() and not results.or_else(value).texts().equals(value.texts()):
        yield Alternative(
            "it is the result of a read",
            "it has values that were written",
            clean(f"write value={{{name}}} after `read`"),
            partial(unread.build, with_column(events, "value", results.or_else(value))),
            fields=("f",),
        )

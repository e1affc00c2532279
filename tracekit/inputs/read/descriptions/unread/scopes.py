"""Tries an unread field as a group, or as a part of each key, lock or transaction's id."""

from collections.abc import Collection, Iterator
from functools import partial

import numpy as np

from tracekit.base.arrays import combine_codes, isin, unique
from tracekit.base.spelling import split_words
from tracekit.base.words import clean
from tracekit.english.labels import GROUP_NAMES, NOT_GROUP_NAMES
from tracekit.english.outcomes import stands_for_outcome
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.events import select
from tracekit.inputs.read.descriptions.log import deduplicate
from tracekit.inputs.read.descriptions.unread.fields import (
    FIRST_EVENTS,
    UnreadFields,
    guess_needless,
    is_name,
    is_named,
    with_column,
)
from tracekit.inputs.read.language.description import INSTANCES, RESPONSES
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

OTHER_ROLES = "process client thread replica.server level to from peer op message f name"
AGREEMENT = 0.9


def doubt_scopes(unread: UnreadFields) -> Iterator[Guess]:
    """Yields a guess for each field that may tell apart the things that events are about."""
    clauses = (clause for _, clause in unread.description.events)
    fields = {
        column: field
        for clause in clauses
        for field, column in clause.verb.fields.items()
        if column in INSTANCES
    }
    for name in unread.names if fields else ():
        words = split_words(name)
        if is_named(name, "scope part raft.group") or not GROUP_NAMES.isdisjoint(words):
            # A value may also leak from one tenant to another.
            reverses = (PASS, VIOLATION) if "key" in fields else (VIOLATION,)
            has_sign = _varies(unread, name)
        else:
            reverses = (VIOLATION,)
            has_other_role = is_named(name, OTHER_ROLES) or not NOT_GROUP_NAMES.isdisjoint(words)
            has_sign = (
                not has_other_role and not stands_for_outcome(name) and _fits(unread, name, fields)
            )
        if has_sign:
            column, field = next(iter(fields.items()))
            rest = f"/{{{field}}}" if column in unread.description.evidence else ""
            other = Alternative(
                f"it is {'a part of ' if rest else ''}the {field}",
                "no template reads it, and it may tell the events apart",
                clean(f"write {field}={{{name}}}{rest} after each verb"),
                partial(_build_with_scope, unread, name, list(fields)),
                reverses=reverses,
                fields=tuple(fields),
            )
            yield guess_needless(name, [other])


def _look_up_in_all(unread: UnreadFields, name: str, events: Events) -> Values | None:
    """Returns a field's values, unless an event that is about some thing lacks it."""
    cells = unread.look_up(name, events.rows)
    kind = events.columns["kind"]
    may_lack = kind.among((*RESPONSES, "crash", "restart")) & ~events.column("f").present
    return cells if cells.present.any() and (cells.present | may_lack).all() else None


def _varies(unread: UnreadFields, name: str) -> bool:
    """Whether a field may have several values for one key, in this log or in the whole run."""
    cells = _look_up_in_all(unread, name, unread.events)
    if cells is None:
        return False
    scope = unread.log.scope
    if scope.is_chunked and not unread.has_siblings:
        return bool(cells.labels != [scope.memory.setdefault(f"first {name}", cells.labels[0])])
    return unread.has_siblings or not _decides(unread.events, "key", cells)


def _fits(unread: UnreadFields, name: str, columns: Collection[str]) -> bool:
    """Whether a field has a few names that recur, and that no other field of the events decides."""
    events = select(unread.events, np.arange(min(len(unread.events.rows), FIRST_EVENTS)))
    cells = _look_up_in_all(unread, name, events)
    if cells is None or 2 * len(cells.labels) > cells.present.sum():
        return False
    if any(_decides(events, column, cells) for column in ("process", "f", "name", *columns)):
        return False
    return all(map(is_name, cells.labels)) and _keeps_reads_with_writes(cells, events)


def _decides(events: Events, column: str, cells: Values) -> bool:
    causes = deduplicate(events.column(column)).codes[cells.present] + 1
    return len(unique(combine_codes(causes, cells.codes[cells.present]))) == len(unique(causes))


def _keeps_reads_with_writes(cells: Values, events: Events) -> bool:
    """Whether reads return what was written under the same value of a field, as with a key."""
    value = deduplicate(events.column("value"))
    is_read = events.column("f").among(READS) & value.present
    is_write = events.column("f").among(("write",)) & value.present
    plain = combine_codes(deduplicate(events.column("key")).codes + 1, value.codes + 1)
    scoped = combine_codes(plain, cells.codes + 1)
    seen = isin(plain[is_read], plain[is_write]).sum()
    return bool(isin(scoped[is_read], scoped[is_write]).sum() >= AGREEMENT * seen)


def _build_with_scope(unread: UnreadFields, name: str, columns: Collection[str]) -> Trace:
    events = unread.events
    scopes = unread.look_up(name, events.rows)
    for column in columns:
        own = events.column(column)
        joined = Values.joined([scopes.texts(), "/", own.texts()]) if own.present.any() else scopes
        events = with_column(events, column, joined)
    return unread.build(events)

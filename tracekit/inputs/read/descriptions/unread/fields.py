"""Finds the fields in the lines of a run's events that no template reads."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property

import numpy as np

from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed, Key
from tracekit.base.words import clean
from tracekit.english.lists import WORDS
from tracekit.inputs.parse.regex.prefilter import have_words
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.trace import Trace

FIRST_EVENTS = 1000
"""Fields are looked for in this many events."""
TROUBLE_STEMS = (
    "err",
    "exception",
    "fail",
    "timed",
    "timeout",
    "refused",
    "rejected",
    "denied",
    "aborted",
)


class UnreadFields:
    """The unread fields of one run in one log.

    build: makes a run of other events.
    has_siblings: whether the run has more logs, in which a field may have other values.
    """

    def __init__(
        self,
        log: DescribedLog,
        description: Description,
        matches: Sequence[Matches],
        events: Events,
        build: Callable[[Events], Trace],
        *,
        has_siblings: bool,
    ) -> None:
        self.log = log
        self.description = description
        self.matches = [some for some in matches if some.line.has_events and len(some.rows)]
        self.events = events
        self.build = build
        self.has_siblings = has_siblings

    @cached_property
    def troubled(self) -> Int64:
        """The rows whose text may speak of a failure. There are usually few."""
        rows = self.events.rows
        if not self.log.has_lines:
            return rows[:0]
        return rows[have_words(TROUBLE_STEMS, self.log.texts)[rows]]

    @cached_property
    def _readers(self) -> dict[str, list[Matches]]:
        """By field, the templates that read it or spell out its value."""
        # A field such as `error` may be on only a few lines.
        rows = unique(concat(self.events.rows[:FIRST_EVENTS], self.troubled[:FIRST_EVENTS]))
        names = Columns(self.log).list_names(rows)
        if (records := self.log.records) and records.is_json:  # Nested members have longer names.
            names += records.list_filled(rows)
        used = set(map(letters_of, self.description.references))
        return {
            name: [some for some in self.matches if self._reads(some, name)]
            for name in names
            if letters_of(name) not in used
        }

    def _reads(self, some: Matches, name: str) -> bool:
        if some.selector:
            return letters_of(name) in map(letters_of, some.selector.names)
        label = rf"""(?<!\w){re.escape(name)}"? ?[=:] ?["']?(?:\{{(?P<slot>\w*)|)"""
        slots = (one["slot"] for one in re.finditer(label, some.line.template))
        events = self.description.events
        return any(slot is None or self.description.is_read(slot, events) for slot in slots)

    @property
    def names(self) -> list[str]:
        """The fields that no template reads."""
        return [name for name, readers in self._readers.items() if not readers]

    @property
    def partly_read(self) -> list[str]:
        """The fields that some template does not read."""
        return [name for name, some in self._readers.items() if len(some) < len(self.matches)]

    def find_unread(self, name: str) -> Bool:
        """Returns the events whose template does not read a field."""
        read = [some.rows for some in self._readers[name]]
        return ~isin(self.events.rows, np.concatenate([self.events.rows[:0], *read]))

    def look_up(self, name: str, rows: Int64) -> Values:
        """Returns a field's values in some rows of the log."""
        return deduplicate(Columns(self.log).cells_at(rows, [name])[name]).without_unused()


def guess_needless(name: str, others: Sequence[Alternative]) -> Guess:
    """Returns the guess that a field means nothing."""
    return guess_unread(f"`{name}` does not matter", f"add --line '* => note={{{name}}}'", others)


def guess_unread(chosen: str, declare: str, others: Sequence[Alternative]) -> Guess:
    facts = {"key": Key.UNREAD_PARTS, "mapping": ""}
    return Guess(Assumed.READER, clean(chosen), "assumed", clean(declare), others, **facts)


def is_named(name: str, roles: str) -> bool:
    """Whether a field has a name of one of some roles in ``words.toml``."""
    last = letters_of(name.rpartition(".")[2])
    return any(last in WORDS["columns"][role].split() for role in roles.split())


def is_name(cell: str) -> bool:
    """Whether a cell is like ``worker-2`` or ``Ann Lee``, and not a number or a sentence."""
    return bool(re.fullmatch(r"[^\W\d][\w.@:-]*", cell)) or cell.istitle()


def with_column(events: Events, name: str, values: Values) -> Events:
    return replace(events, columns={**events.columns, name: deduplicate(values)})

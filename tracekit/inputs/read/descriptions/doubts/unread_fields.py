"""Keeps a run from being accused because its templates leave a part of each line unread.

    shard=users n1 leads term 1         Without the shard, term 1 seems to have two leaders.
    shard=orders n2 leads term 1
    bob put x 2 status=error            Without the status, this write seems to have succeeded.

So a violation stands only if it remains when such a field is taken for the group or key, the
outcome, or the value. Most fields mean nothing, so each reading needs a sign: the field's name, or
values that recur and that fit it.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, unique
from tracekit.base.spelling import letters_of, split_words
from tracekit.base.statements import Assumed, Key
from tracekit.base.words import clean
from tracekit.english.labels import ERROR_NAMES, GROUP_NAMES, NOT_GROUP_NAMES
from tracekit.english.lists import WORDS
from tracekit.english.outcomes import (
    MISSING_KEY,
    SUCCESS,
    Meaning,
    may_have_taken_effect,
    reports_error,
)
from tracekit.history.intervals import READS
from tracekit.inputs.parse.outcomes import has_meaning
from tracekit.inputs.parse.regex.prefilter import have_words
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.events import select
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import (
    INSTANCES,
    RESPONSES,
    Description,
    stands_for_outcome,
)
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import OUTCOME_WORD, Trace
lazy from tracekit.inputs.read.accounts.leftovers import mask

FIRST_EVENTS = 1000
"""A field without a telling name is judged by this many events."""
SCOPES = "scope part raft.group"
"""The roles of ``words.toml`` whose fields say which thing an event is about."""
OTHER_ROLES = "process client thread replica.server level to from peer op message f name"
"""Those whose fields do not."""
TROUBLE_STEMS = (
    "err",
    "fail",
    "timed",
    "timeout",
    "refused",
    "rejected",
    "denied",
    "aborted",
    "exception",
)
_FAILURE = "fail(?:ed|ure)?|error|timed out|timeout|refused|rejected|denied|aborted"
FAILED = rf"""(?i)(?:^|[^\w="./-])(?:{_FAILURE})(?:[^\w="]|$)"""
"""Finds a word for a failure, unless it is the label or the value of a field."""
AGREEMENT = 0.9


class UnreadFields:
    """The fields in the lines of one run's events that no template reads.

    build: makes a run of other events.
    """

    def __init__(
        self,
        log: DescribedLog,
        description: Description,
        matches: Sequence[Matches],
        events: Events,
        build: Callable[[Events], Trace],
    ) -> None:
        self.log = log
        self.description = description
        self.matches = [some for some in matches if some.line.has_events and len(some.rows)]
        self.events = events
        self.build = build
        self.is_read = events.column("f").among(READS) & events.columns["kind"].among(("ok",))

    def doubt(self, *, has_siblings: bool) -> Iterator[Guess]:
        """Yields a guess for each field that has a sign of meaning something.

        has_siblings: whether the run has more logs, in which a field may have other values.
        """
        if not len(self.events.rows):
            return
        yield from self._doubt_words()
        for name in self.names:
            others = [
                *self._as_outcome(name),
                *self._as_value(name),
                *self._as_scope(name, has_siblings=has_siblings),
            ]
            if others:
                declare = clean(f"add --line '* => note={{{name}}}'")
                yield _guess(clean(f"`{name}` does not matter"), declare, others)

    @cached_property
    def _troubled(self) -> Int64:
        """The rows that may speak of a failure. There are usually few."""
        rows = self.events.rows
        return (
            rows[have_words(TROUBLE_STEMS, self.log.texts)[rows]]
            if self.log.has_lines
            else rows[:0]
        )

    def _doubt_words(self) -> Iterator[Guess]:
        """Yields a guess if a line speaks of a failure, and its template says nothing of that."""
        rows = self._troubled[matching(self.log.texts_at(self._troubled), FAILED)]
        if not len(rows):
            return
        for some in self.matches:
            line = some.line
            has_outcome = any(self.description.outcome_names(line, one) for one in line.clauses)
            # A template for failed calls must spell out a timeout too.
            is_spelled = (
                may_have_taken_effect(line.template)
                if line.has("fail")
                else re.search(FAILED, line.template)
            )
            if some.selector or has_outcome or is_spelled:
                rows = rows[~isin(rows, some.rows)]
        lines = mask(self.log.texts_at(rows)).spread(isin(np.arange(len(self.log)), rows))
        has_failed = self._find_failures(lines.take(self.events.rows), lambda _: True)
        if has_failed.any():
            advice = "give such lines a template of their own, put first"
            other = self._as_failures(
                has_failed, "it matters", f"{advice}, with `info` or `ignore`"
            )
            yield _guess("a word outside the templates does not matter", advice, [other])

    def _find_failures(self, words: Values, is_error: Callable[[str], bool]) -> Bool:
        """Returns the successes that have an error, and the failures that may have taken effect."""
        kind = self.events.columns["kind"]
        is_refused = kind.among(("fail",)) | has_meaning(
            self.events.column(OUTCOME_WORD), Meaning.FAIL
        )
        is_lost = words.among(list(filter(may_have_taken_effect, words.labels)))
        is_wrong = words.among(list(filter(is_error, words.labels)))
        return np.where(is_refused, is_lost, is_wrong) & ~kind.among(("invoke", "info"))

    @cached_property
    def names(self) -> list[str]:
        """The names of the fields that the description neither uses nor spells out."""
        description = self.description
        # A field such as `error` may be on only a few lines.
        rare = self._troubled[:FIRST_EVENTS]
        rows = unique(concat(self.events.rows[:FIRST_EVENTS], rare))
        names = Columns(self.log).list_names(rows)
        if (records := self.log.records) and records.is_json:  # Nested members have longer names.
            names = list(dict.fromkeys([*names, *records.list_filled(rows)]))
        selecting = (name for some in self.matches if some.selector for name in some.selector.names)
        used = set(map(letters_of, [*description.references, *selecting]))

        def is_spelled_out(name: str) -> bool:
            """Whether a template has the label, before fixed text or a placeholder that it reads."""
            label = rf"""(?<!\w){re.escape(name)}"? ?[=:] ?["']?(?:\{{(\w*)|)"""
            labels = (
                one for line in description.lines for one in re.finditer(label, line.template)
            )
            return any(
                one[1] is None or description.is_read(one[1], description.events) for one in labels
            )

        return [name for name in names if letters_of(name) not in used and not is_spelled_out(name)]

    def look_up(self, name: str, rows: Int64) -> Values:
        """Returns a field's values in some rows of the log."""
        return deduplicate(Columns(self.log).cells_at(rows, [name])[name]).without_unused()

    def _as_outcome(self, name: str) -> Iterator[Alternative]:
        rows = self.events.rows
        is_judged = np.ones(len(rows), np.bool_)
        if not stands_for_outcome(name) and not SUCCESS.fullmatch(name):
            # A compare-and-set may fail without an error, and then has a flag that is false.
            is_judged = self.events.column("f").among(("cas",))
            if (
                not self.look_up(name, rows[is_judged][:1])
                .map(str.lower)
                .among(("true", "false"))
                .any()
            ):
                return
        is_flag = not ERROR_NAMES.isdisjoint(split_words(name))

        def is_error(word: str) -> bool:
            return reports_error(word, is_flag=is_flag) or bool(MISSING_KEY.search(word))

        has_failed = self._find_failures(self.look_up(name, rows).only(is_judged), is_error)
        if has_failed.any():
            advice = clean(f"write outcome={{{name}}} after the verb")
            yield self._as_failures(has_failed, "it says that a call failed", advice)

    def _as_failures(self, has_failed: Bool, reading: str, advice: str) -> Alternative:
        evidence = f"{self.log.place(self.events.rows[has_failed.argmax()])} shows a failure"
        reread = partial(_build_with_failures, self.build, self.events, has_failed)
        return Alternative(reading, evidence, advice, reread, reverses=(VIOLATION,))

    def _as_value(self, name: str) -> Iterator[Alternative]:
        if not is_named(name, "answer") or not self.is_read.any():
            return
        value = self.events.column("value")
        results = self.look_up(name, self.events.rows).only(self.is_read).without_unused()
        are_written = results.among(value.only(~self.is_read).without_unused().labels)
        if are_written.any() and not results.or_else(value).texts().equals(value.texts()):
            events = with_column(self.events, "value", results.or_else(value))
            yield Alternative(
                "it is the result of a read",
                "it has values that were written",
                clean(f"write value={{{name}}} after `read`"),
                partial(self.build, events),
                reverses=(PASS, VIOLATION),
                fields=("f",),
            )

    def _as_scope(self, name: str, *, has_siblings: bool) -> Iterator[Alternative]:
        """Yields the reading in which a field is a group, or a part of each key, lock or id."""
        is_named_so = is_named(name, SCOPES) or not GROUP_NAMES.isdisjoint(split_words(name))
        has_other_role = is_named(name, OTHER_ROLES) or not NOT_GROUP_NAMES.isdisjoint(
            split_words(name)
        )
        if not is_named_so and (has_other_role or stands_for_outcome(name)):
            return
        fields = {
            column: field
            for _, clause in self.description.events
            for field, column in clause.verb.fields.items()
            if column in INSTANCES
        }
        events = (
            self.events
            if is_named_so
            else select(self.events, np.arange(len(self.is_read))[:FIRST_EVENTS])
        )
        cells = self.look_up(name, events.rows)
        may_lack = (
            events.columns["kind"].among((*RESPONSES, "crash", "restart"))
            & ~events.column("f").present
        )
        if not fields or not cells.present.any() or not (cells.present | may_lack).all():
            return

        if is_named_so:
            first = self.log.scope.memory.setdefault(f"first {name}", cells.labels[0])
            divides = cells.labels != [first] or has_siblings
        else:
            divides = _divides(cells, events, list(fields))
        if divides and _keeps_reads_with_writes(cells, events):
            column, field = next(iter(fields.items()))
            rest = f"/{{{field}}}" if column in self.description.evidence else ""
            yield Alternative(
                f"it is {'a part of ' if rest else ''}the {field}",
                "no template reads it, and it may tell the events apart",
                clean(f"write {field}={{{name}}}{rest} after each verb"),
                partial(self._build_with_scope, name, list(fields)),
                reverses=(VIOLATION,),
                fields=tuple(fields),
            )

    def _build_with_scope(self, name: str, columns: Sequence[str]) -> Trace:
        events = self.events
        scopes = self.look_up(name, events.rows)
        for column in columns:
            own = events.column(column)
            joined = (
                Values.joined([scopes.texts(), "/", own.texts()]) if own.present.any() else scopes
            )
            events = with_column(events, column, joined)
        return self.build(events)


def _guess(chosen: str, declare: str, others: Sequence[Alternative]) -> Guess:
    return Guess(
        Assumed.READER, chosen, "assumed", declare, others, key=Key.UNREAD_PARTS, mapping=""
    )


def is_named(name: str, roles: str) -> bool:
    names = {letters_of(name), letters_of(name.rpartition(".")[2])}
    return any(not names.isdisjoint(WORDS["columns"][role].split()) for role in roles.split())


def is_name(cell: str) -> bool:
    """Whether a cell is like ``worker-2`` or ``Ann Lee``, and not a number or a sentence."""
    return bool(re.fullmatch(r"[^\W\d][\w.@:-]*", cell)) or cell.istitle()


def _divides(cells: Values, events: Events, columns: Sequence[str]) -> bool:
    """Whether a field has a few names that recur, and that no other field of the events decides."""
    if not 1 < len(cells.labels) <= cells.present.sum() / 2 or not all(map(is_name, cells.labels)):
        return False
    for column in ("process", "f", "name", *columns):
        causes = deduplicate(events.column(column)).codes[cells.present] + 1
        if len(unique(combine_codes(causes, cells.codes[cells.present]))) == len(unique(causes)):
            return False
    return True


def _keeps_reads_with_writes(cells: Values, events: Events) -> bool:
    """Whether reads return what was written under the same value of a field, as with a key."""
    value = deduplicate(events.column("value"))
    is_read = events.column("f").among(READS) & value.present
    is_write = events.column("f").among(("write",)) & value.present
    plain = combine_codes(deduplicate(events.column("key")).codes + 1, value.codes + 1)
    scoped = combine_codes(plain, cells.codes + 1)
    seen = isin(plain[is_read], plain[is_write]).sum()
    return bool(isin(scoped[is_read], scoped[is_write]).sum() >= AGREEMENT * seen)


def with_column(events: Events, name: str, values: Values) -> Events:
    return replace(events, columns={**events.columns, name: deduplicate(values)})


def _build_with_failures(
    build: Callable[[Events], Trace], events: Events, has_failed: Bool
) -> Trace:
    """A call that failed may have taken effect. Any other step that failed has not happened."""
    kind = events.columns["kind"]
    unknown = Values.constant("info", len(kind)).only(has_failed & kind.among(RESPONSES))
    events = with_column(events, "kind", unknown.or_else(kind))
    if OUTCOME_WORD in events.columns:
        events = with_column(events, OUTCOME_WORD, events.columns[OUTCOME_WORD].only(~has_failed))
    is_kept = ~has_failed | kind.among(("invoke", *RESPONSES))
    return build(select(events, np.flatnonzero(is_kept)))

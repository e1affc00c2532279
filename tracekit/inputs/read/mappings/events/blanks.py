"""Decides how each call of a mapped log ended, and what it means if one of its values is missing.

A missing value is nil only if the line or the mapping says so, with one documented default: a read
without a result returned nil. Any other call that lacks a value is not understood, so it may have
been any call.
"""

import re
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.spelling import split_words
from tracekit.base.words import listed
from tracekit.english.absence import EMPTY_SLOT, NIL
from tracekit.english.calls import DELETES
from tracekit.english.labels import OUTCOME_NAMES
from tracekit.english.outcomes import (
    NOT_FOUND,
    Meaning,
    find_meaning,
    may_have_taken_effect,
    read_outcome,
)
from tracekit.history.sessions import READS
from tracekit.inputs.parse.outcomes import as_kinds, finds_nil, fit_to_calls
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.mappings.rows.table import skip_rows
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Alternative
from tracekit.trace.schema import KINDS
from tracekit.trace.trace import OUTCOME_WORD

SYNONYMS = {
    "outcome": (
        "every call succeeded",
        ("status", "result", "success", "ok", "error", "state", "code"),
    ),
    "key": (
        "all calls act on one object",
        ("object", "obj", "register", "item", "k", "row", "resource"),
    ),
}
"""For optional parts of an operation: what their absence means, and the names that people use for
them."""
WRITES = ("write", "put", "append", "add", "cas", "enqueue", "push")
RETURNS = (*READS, "dequeue", "pop", "generate")


class Presence(NamedTuple):
    """What the sources of one target did in each row.

    applies: their conditions hold. found: they also had something to convert. passed_over: they had
        something, but `when` does not list the row.
    """

    applies: Bool
    found: Bool
    passed_over: Bool


class Blanks:
    """The missing values in the rows of a log.

    presence: by target.
    states_nil: whether a line or the mapping has said that a missing value is nil.
    """

    def __init__(
        self, table: LogTable, presence: Mapping[str, Presence], rejects: Rejects, guesses: Guesses
    ) -> None:
        self.table = table
        self.presence = presence
        self.rejects = rejects
        self.guesses = guesses
        self.mapping = guesses.mapping
        self.states_nil = any(source.nil for source in self.mapping.sources)

    def of_operations(self, columns: Mapping[str, Values]) -> dict[str, Values]:
        """Returns the columns of an [operation] table, with each outcome as ok, fail or info."""
        f = columns["f"].map(str.lower)
        columns = _with_negative_outcomes(columns, f)
        is_nil = finds_nil(columns.get(OUTCOME_WORD, Values.absent(len(f))))
        self.states_nil |= bool(is_nil.any())
        kinds = self._kinds(columns)
        self._offer_own_columns(columns)
        may_have_happened = ~kinds.among(("fail",))
        unknown = self._unwritten(columns, "argument", f.among(WRITES) & may_have_happened)
        unknown |= self._keyless(columns, f.among((*WRITES, *READS)) & may_have_happened & ~unknown)
        silent = self._unreturned(
            columns, "answer", f.among(RETURNS) & kinds.among(("ok",)) & ~unknown & ~is_nil
        )
        # a transaction stays whole, and its statements have fixed names
        if "transaction" not in columns:
            f = columns["f"].only(~unknown)
        outcome = _as_info(kinds, unknown | silent)
        return {**self._find_timeouts(kinds), **columns, "f": f, "outcome": outcome}

    def of_events(self, columns: Mapping[str, Values]) -> dict[str, Values]:
        """Returns the columns of an [event] table that has calls."""
        f = columns["f"].map(str.lower)
        kinds = columns["kind"]
        self._unwritten(columns, "value", f.among(WRITES) & kinds.among(("invoke",)))
        self._keyless(columns, f.among((*WRITES, *READS)) & kinds.among(("invoke",)))
        silent = self._unreturned(columns, "value", f.among(RETURNS) & kinds.among(("ok",)))
        return {**self._find_timeouts(kinds), **columns, "kind": _as_info(kinds, silent)}

    def _find_timeouts(self, kinds: Values) -> dict[str, Values]:
        """Keeps the unmapped errors that put a `fail` in doubt, so that verdicts can weigh them."""
        has_failed = kinds.among(("fail",))
        if not has_failed.any():
            return {}
        used = {path for source in self.mapping.sources for path in source.paths}
        timeouts = {}
        for name in self.table.names():
            if name not in used and not OUTCOME_NAMES.isdisjoint(split_words(name)):
                errors = self.table.column(name).only(has_failed)
                is_unsure = errors.among(list(filter(may_have_taken_effect, errors.labels)))
                if is_unsure.any():
                    timeouts[name] = errors.only(is_unsure)
        return timeouts

    def _kinds(self, columns: Mapping[str, Values]) -> Values:
        outcome = columns.get("outcome")
        calls = columns["f"].present
        if outcome is None:
            return Values.constant("ok", len(self.table))
        kinds = outcome.map(
            lambda word: word if str(word) in KINDS else read_outcome(str(word)) or "info"
        )
        strange = [word for word in outcome.labels if word not in KINDS and not read_outcome(word)]
        if strange:
            reason = (
                f"the outcome is not understood; map it under `outcome` in {self.mapping.title}"
            )
            ended = columns.get("end", columns.get("duration", outcome)).present
            self._reject(outcome.among(strange) & calls & ended, reason)

        blank = ~outcome.present & calls
        kinds = _as_info(kinds, blank & self.presence["outcome"].found)  # it has no translation
        self._guess_success(
            columns, kinds, blank & ~kinds.present & self.presence["outcome"].applies
        )
        return kinds.or_else(Values.constant("ok", len(self.table)))

    def _guess_success(self, columns: Mapping[str, Values], kinds: Values, blank: Bool) -> None:
        """An empty outcome means success in a column of errors.

        It does not where most calls say that they succeeded.
        """
        if not blank.any():
            return
        f = columns["f"].codes + 1
        stated, silent = (
            np.bincount(f[rows], minlength=f.max() + 1) for rows in (kinds.among(("ok",)), blank)
        )
        others = []
        odd = blank & (stated >= silent)[f]
        if odd.any():
            evidence = f"other calls report success, but {self._place(odd)} does not"
            changes = self.guesses.with_options("outcome", absent="info")
            others.append(
                self.guesses.other(
                    "its outcome is unknown",
                    evidence,
                    _option("outcome", 'absent = "info"'),
                    **changes,
                )
            )

        self.guesses.add(
            "a call without an outcome succeeded",
            "assumed",
            _option("outcome", 'absent = "ok"'),
            *others,
        )

    def _offer_own_columns(self, columns: Mapping[str, Values]) -> None:
        """Offers one of the user's columns, such as `status`, for a part that the mapping lacks."""
        for part, (default, names) in SYNONYMS.items():
            for name in [name for name in names if name in columns and part not in columns][:1]:
                words = columns[name].labels[:100]
                if part == "outcome":
                    telling = [word for word in words if read_outcome(word) in ("fail", "info")]
                else:
                    telling = words[1:]
                if telling:
                    other = self.guesses.other(
                        f"`{name}` is the {part}",
                        f"`{name}` has values such as {listed(telling[:2])}",
                        f"`{part}` in place of `{name}`",
                        **self.guesses.with_options(name, target=part),
                    )
                    self.guesses.add(
                        default, "assumed", f"another name in place of `{name}`", other
                    )

    def _unwritten(self, columns: Mapping[str, Values], target: str, writes: Bool) -> Bool:
        """Returns the writes whose value is unknown."""
        if target not in columns:
            self._guess_nothing_written(target, writes & ~self._says(writes, _word(DELETES)))
            return np.zeros(len(writes), np.bool_)
        presence = self.presence[target]
        values = columns[target]
        blank = writes & ~values.present & (presence.applies | presence.passed_over)
        swaps = writes & columns["f"].map(str.lower).among(("cas",))
        if swaps.any():
            without_new_value = values.map(
                lambda pair: pair if isinstance(pair, list) and pair[-1:] == [None] else None
            )
            blank |= swaps & without_new_value.present
        if self._means_nil(target):
            return np.zeros(len(writes), np.bool_)

        blank &= ~self._says(blank, f"{self._nil(target, NIL)}|{_word(DELETES)}")
        advice = f"if that means nil, add `nil = true` to `{target}` in {self.mapping.title}"
        return self._reject(
            blank, f"the write has no value; {advice}", "value" if target == "value" else None
        )

    def _guess_nothing_written(self, target: str, writes: Bool) -> None:
        if writes.any():
            advice = self.guesses.advise(f'say which column has the value: {target} = "COLUMN"')
            other = Alternative(
                "the writes have values",
                f"the mapping has no `{target}`",
                advice,
                fields=("value",),
            )
            line = f'{target} = {{ column = "none", optional = true, nil = true }}'
            self.guesses.add("every write writes nil", "assumed", line, other)

    def _unreturned(self, columns: Mapping[str, Values], target: str, reads: Bool) -> Bool:
        """Returns the reads whose result is unknown."""
        if target not in columns:
            reason = f"the result of the read is not mapped; map `{target}` in {self.mapping.title}"
            return self._reject(reads, reason, "value")

        presence = self.presence[target]
        blank_means_nil = self._means_nil(target)
        blank = reads & ~columns[target].present & (presence.applies | presence.passed_over)
        if blank_means_nil or not blank.any():
            return np.zeros(len(reads), np.bool_)

        # A line may say in words that the read found nothing.
        markers = "|".join([NIL, *map(re.escape, sorted(self.mapping.layout.absent - {""}))])
        says_nil = self._says(blank, f"{self._nil(target, markers)}|{_word(NOT_FOUND)}")
        self.states_nil |= bool(says_nil.any())
        silent = blank & ~says_nil

        advice = f"if that means nil, add `nil = true` to `{target}` in {self.mapping.title}"
        reason = f"the result of the read was not captured; {advice}"
        uncaptured = self._reject(silent & presence.found, reason)
        silent &= ~presence.found

        suspicious, evidence = self._evidence_against_nil(columns, target, reads, silent, says_nil)
        if blank_means_nil is False:
            return uncaptured | silent
        if silent.any():
            self._guess_nil(target, suspicious, evidence)
        return uncaptured

    def _evidence_against_nil(
        self, columns: Mapping[str, Values], target: str, reads: Bool, silent: Bool, says_nil: Bool
    ) -> tuple[Bool, str]:
        """Returns the silent reads whose result may just not be recorded, and what suggests it."""
        filtered = silent & self.presence[target].passed_over
        if filtered.any():
            return filtered, "has a value that `when` leaves out"
        if says_nil.any():
            return silent, "is blank, while other reads say explicitly that they found nothing"
        if np.array_equal(silent, reads) and (other := self._column_of_results(columns, reads)):
            return silent, f"has a previously written value in `{other}`"
        in_text = silent & (self.mapping.layout.kind == "text")
        return in_text & ~self._says(in_text, EMPTY_SLOT), "does not show a result"

    def _guess_nil(self, target: str, suspicious: Bool, evidence: str) -> None:
        """Records the guess that a blank result is nil, with an alternative if there is doubt."""
        changes = self.guesses.with_options(target, nil=False)
        alternatives = []
        if suspicious.any():
            alternative = self.guesses.other(
                "its result was not recorded",
                f"{self._place(suspicious)} {evidence}",
                _option(target, "nil = false"),
                **changes,
            )
            alternatives.append(alternative)
        declare = _option(target, "nil = true")
        self.guesses.add("a read without a result returned nil", "assumed", declare, *alternatives)

    def _column_of_results(self, columns: Mapping[str, Values], reads: Bool) -> str | None:
        """Finds a column that the mapping overlooks, in which reads have written values."""
        written = columns.get("argument", columns.get("value", Values.absent(len(reads)))).labels
        used = {
            path
            for source in self.mapping.sources
            if source.target != "argument"
            for path in source.paths
        }
        others = (name for name in self.table.names() if name not in used)
        return next(
            (name for name in others if self.table.column(name).among(written)[reads].any()), None
        )

    def _keyless(self, columns: Mapping[str, Values], calls: Bool) -> Bool:
        """Returns the calls that lack a key although most have one."""
        if "key" not in columns:
            return np.zeros(len(calls), np.bool_)
        blank = calls & ~columns["key"].present & self.presence["key"].applies
        scope = self.guesses.scope
        if not scope.is_chunked and not blank.any():
            return blank
        lines = self.table.lines
        blank &= scope.tally("keyless", lines[blank]) * 2 <= scope.tally("calls", lines[calls])
        reason = f"the call has no key; give it one with `absent` in {self.mapping.title}"
        return self._reject(blank, reason, "key" if "kind" in columns else None)

    def _means_nil(self, target: str) -> bool | None:
        return next(
            (s.nil for s in self.mapping.sources if s.target == target and s.nil is not None), None
        )

    def _nil(self, target: str, markers: str) -> str:
        """Returns an expression for a line that spells out that the target is nil."""
        if self.mapping.layout.kind != "jsonl":
            return rf"(?:^|[^\w.:-]|\D:)(?:{markers})(?:$|[^\w.-])"
        paths = (
            path
            for source in self.mapping.sources
            if source.target == target
            for path in source.paths
        )
        names = "|".join(
            re.escape(name) for path in paths for name in re.findall(r"[^.\[\]]+", path)
        )
        return rf'"(?:{names})\\?"\s*:\s*(?:\[[^\]]*|\\?"\W?)?(?:{markers})'

    def _says(self, rows: Bool, expression: str) -> Bool:
        """Returns those of the rows whose line has a match."""
        says = np.zeros(len(rows), np.bool_)
        if rows.any():
            says[rows] = matching(self.table.texts_at(np.flatnonzero(rows)), f"(?i){expression}")
        return says

    def _reject(self, rows: Bool, reason: str, field: str | None = None) -> Bool:
        """Records rows, or one field of them, as not understood. Returns the rows."""
        skip_rows(self.table, rows, self.rejects, reason, field)
        return rows

    def _place(self, rows: Bool) -> str:
        return f"{self.rejects.source}:{self.rejects.line_of(self.table.lines[rows][:1])[0]}"


def _with_negative_outcomes(columns: Mapping[str, Values], f: Values) -> Mapping[str, Values]:
    """Reads ``false`` and missing keys as a description does, and keeps these words."""
    if "outcome" not in columns or "transaction" in columns:
        return columns
    words = Values.of(columns["outcome"].codes, columns["outcome"].labels)
    negative = [word for word in words.labels if find_meaning(word) is Meaning.PRESUMED_FAIL]
    if not negative:
        return columns
    labels = words.only(words.among(negative)).map(Meaning.PRESUMED_FAIL.label)
    answer = columns.get("answer", Values.absent(len(f)))
    labels = fit_to_calls(labels, f, answer.present)
    changed = {OUTCOME_WORD: labels, "outcome": as_kinds(labels).or_else(words).without_unused()}
    if "answer" in columns:
        changed["answer"] = answer.only(~finds_nil(labels))
    return {**columns, **changed}


def _as_info(kinds: Values, rows: Bool) -> Values:
    return Values.constant("info", len(rows)).only(rows).or_else(kinds) if rows.any() else kinds


def _word(words: str) -> str:
    return rf"(?:^|[^a-z0-9.:]|\D[.:])(?:{words})(?:$|[^a-z0-9])"


def _option(target: str, option: str) -> str:
    return f"`{option}` among the options of `{target}`"

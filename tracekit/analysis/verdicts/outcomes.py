"""Doubts what a reader has presumed about the words with which calls ended.

    ann put red: OK             A reader takes an unknown word for a success, which makes the read
    ann put blue: NotLeader     stale. If nobody knows the outcome of the second write, the run
    bob get red                 is correct.

An unknown outcome allows whatever a success or a failure does. So a pass needs no second reading,
and one that makes all doubtful outcomes unknown finds the violations that are certain. The trace
keeps the words, so this works on all files of a run together, and after they have been converted.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base import shell
from tracekit.base.arrays import Bool, Int64, combine_codes, concat, factorize, isin, unique
from tracekit.base.statements import Assumed, worded
from tracekit.base.words import clean, listed
from tracekit.english.outcomes import (
    MISSING_KEY,
    TIMEOUT,
    Meaning,
    sounds_like_failure,
    split_label,
)
from tracekit.execution import Execution
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import from_arrow
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import Kind
from tracekit.trace.trace import OUTCOME_WORD, Trace

IN_WORDS = {
    Meaning.OK: "success",
    Meaning.NIL: "a missing key",
    Meaning.FAIL: "no effect",
    Meaning.INFO: "an unknown outcome",
}
MAX_NAMED = 5


def guess_outcomes(execution: Execution) -> Guess | None:
    """Returns the guess about the words that are in doubt, if there are any."""
    trace = execution.trace
    labels = _labels_of(trace)
    outline = trace.outline
    if outline is None:
        is_doubtful = _find_doubtful_rows(labels, execution)
        doubtful = labels.only(is_doubtful).labels
    else:
        of_run = _labels_of(outline.sample).labels
        doubtful = _find_doubtful(list(dict.fromkeys([*labels.labels, *of_run])), execution)
        is_doubtful = labels.among(doubtful)
    if not doubtful:
        return None

    # A window lacks the earlier calls, which could still take effect if their outcome is unknown.
    has_all_calls = outline is None or outline.by_column or outline.is_only_part
    place = f" (first at {trace.place(int(is_doubtful.argmax()))})" if is_doubtful.any() else ""
    step, confirm = _how_to_state(doubtful, trace)
    other = Alternative(
        "the outcome of such calls is unknown",
        f"nothing confirms this{place}",
        step,
        partial(_with_unknown_outcomes, trace, is_doubtful) if has_all_calls else None,
        reverses=(VIOLATION,),
        fields=("f", "lock.name"),
    )
    chosen = listed(list(_describe(doubtful)))
    return Guess(Assumed.READER, chosen, "assumed", confirm, [other])


def note_outcomes(accounts: Sequence[Account], trace: Trace) -> tuple[Account, ...]:
    """Adds what each word was taken to mean to the first account."""
    labels = _labels_of(trace).labels
    if not labels or not accounts:
        return tuple(accounts)
    note = "; ".join(_describe(labels))
    errors = _group_words(labels).get(Meaning.INFO, ())
    if trace.run.is_described and not all(re.search(TIMEOUT, word.lower()) for word in errors):
        note += " (if one never takes effect, add fail_if=WORD after the verb)"
    first, *others = accounts
    return (replace(first, notes=(*first.notes, note)), *others)


def _labels_of(trace: Trace) -> Values:
    return Values.of_column(trace.get(OUTCOME_WORD), len(trace)).without_unused()


def _find_doubtful_rows(labels: Values, execution: Execution) -> Bool:
    """Compares the words of each function's calls, and drops those that a read confirms."""
    is_doubtful = np.zeros(len(labels), np.bool_)
    if not _find_doubtful(labels.labels, execution):
        return is_doubtful
    calls = execution.operations
    has_ended = calls.completion >= 0
    function = np.full(len(labels), -1)
    function[calls.completion[has_ended]] = Values.of_column(calls.f, len(calls)).codes[has_ended]
    confirming = _find_confirmed_responses(labels, execution)
    for code in unique(function[labels.present]):
        own = labels.only(function == code)
        confirmed = filter(_may_be_success, own.take(confirming).without_unused().labels)
        is_doubtful |= own.among(set(_find_doubtful(own.labels, execution)).difference(confirmed))
    return is_doubtful


def _find_doubtful(labels: Sequence[str], execution: Execution) -> list[str]:
    """Returns the presumed meanings that the other labels give reason to doubt.

    Most programs have one word for success. So an unknown word is believed if it is the only one, or if
    all of them are numbered, as versions are.
    """
    words = {label: split_label(label) for label in labels}
    successes = {
        word.lower()
        for meaning, word in words.values()
        if meaning is Meaning.OK
        or (_may_be_success(meaning.label(word)) and not _is_numbered(word))
    }
    has_others = len({word.lower() for own, word in words.values() if own.plain is Meaning.OK}) > 1
    has_initial_value = "initial=" in str(execution.options.model or execution.trace.run.model)

    def is_doubtful(meaning: Meaning, word: str) -> bool:
        if meaning is Meaning.PRESUMED_OK:
            is_negative = sounds_like_failure(word) or bool(MISSING_KEY.search(word))
            return is_negative or (has_others and bool(successes))
        if meaning is Meaning.PRESUMED_NIL:  # A missing key's filler may be that initial value.
            return has_initial_value or not MISSING_KEY.search(word)
        return meaning.is_presumed

    return [label for label in labels if is_doubtful(*words[label])]


def _is_numbered(word: str) -> bool:
    return re.search("[1-9]", word) is not None


def _may_be_success(label: str) -> bool:
    """Whether a read can confirm a label. A write that got ``NotLeader`` may take effect by chance."""
    meaning, word = split_label(label)
    return meaning is Meaning.PRESUMED_OK and not sounds_like_failure(word)


def _find_confirmed_responses(labels: Values, execution: Execution) -> Int64:
    """Returns the rows of the reads that got a written value, and of the writes that they saw.

    A write that was retried shows nothing, unless each try ended with the same word.
    """
    calls = execution.operations
    if calls.invoked is None or calls.returned is None:
        return np.zeros(0, np.int64)
    is_read = Values.of_column(calls.f, len(calls)).among(READS)
    has_argument = calls.invoked.filled & ~is_read
    has_value = has_argument | calls.returned.filled
    _, value = factorize(np.where(has_argument, calls.invoked.array, calls.returned.array))
    _, version = factorize(combine_codes(calls.keys[0], value))
    reads = has_value & is_read
    writes = has_value & ~is_read

    word = concat(labels.codes, -1)[calls.completion]
    some_word = np.full(len(calls), -1)
    some_word[version[writes]] = word[writes]
    retried = version[writes & (word != some_word[version])]

    is_seen = writes & isin(version, version[reads]) & ~isin(version, retried)
    sees = reads & isin(version, version[writes])
    rows: Int64 = calls.completion[(is_seen | sees) & (calls.completion >= 0)]
    return rows


def _with_unknown_outcomes(trace: Trace, is_doubtful: Bool) -> Trace:
    """Returns the other reading. The doubtful rows that are not responses are grants of locks."""
    is_response = trace.is_kind(Kind.OK, Kind.FAIL, Kind.INFO)
    kind = trace.kind.copy()
    kind[is_doubtful & is_response] = Kind.INFO
    columns = dict(trace.columns)
    is_grant = is_doubtful & ~is_response
    if is_grant.any():
        names = Values.of_column(trace.get("name"), len(trace)).texts()
        columns["name"] = from_arrow(pc.if_else(pa.array(is_grant), "lock.refuse", names))
    return replace(trace, kind=kind, columns=columns)


def _group_words(labels: Sequence[str]) -> dict[Meaning, list[str]]:
    words = defaultdict(set)
    for meaning, word in map(split_label, labels):
        words[meaning.plain].add(word)
    return {meaning: sorted(words[meaning]) for meaning in IN_WORDS if meaning in words}


def _describe(labels: Sequence[str]) -> Iterator[str]:
    """Yields a clause for each meaning, such as ``"OK" and "STORED" mean success``."""
    for meaning, words in _group_words(labels).items():
        names = [f'"{word}"' for word in words[:MAX_NAMED]]
        if len(words) > MAX_NAMED:
            names.append("others")
        verb = "means" if len(words) == 1 else "mean"
        yield clean(f"{listed(names)} {verb} {IN_WORDS[meaning]}")


def _how_to_state(labels: Sequence[str], trace: Trace) -> tuple[str, str]:
    """Returns the steps that say that the outcomes of some words are unknown, or as guessed.

    Both have one stored wording. Pasted as it is, that accuses nobody.
    """
    if not trace.run.is_described:
        step = "translate such words with the `values` of `outcome` in the mapping"
        return step, step
    groups = _group_words(labels)
    words = ",".join(dict.fromkeys(word for own in groups.values() for word in own[:MAX_NAMED]))
    value = clean(words if re.fullmatch(r"[\w,*.-]+", words) else f'"{words}"')
    has_lines = any(one.templates and not one.is_converted for one in trace.whole.accounts)
    start = "--line" if has_lines else "convert again with --line"
    doubt, *confirm = (
        f"{start} {shell.quoted(f'* => {meaning}_if={value}')}" for meaning in ("info", *groups)
    )
    settings = listed([f"{meaning}_if" for meaning in groups], "or")
    step = f"{doubt}, if their outcome is unknown; to confirm the guess, use {settings}"
    return worded(step, doubt), worded(step, confirm[0] if len(groups) == 1 else f"use {settings}")

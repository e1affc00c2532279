"""Doubts the verdicts that a column which no check reads could overturn.

    process  kind  f      value  error      The write is said to have failed, so the read is a
    ann      fail  write  1      timeout    violation. But a call that timed out may have taken
    bob      ok    read   1                 effect, and then the run is correct.

In the same way, such a column may hold what the reads returned, or tell apart two shards whose
events seem to conflict. Each sign becomes a guess, which `weighing.py` then tries both ways.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.analysis.verdicts.doubts import DECIDED, reads
from tracekit.base.arrays import Bool, combine_codes, unique
from tracekit.base.spelling import split_words
from tracekit.base.statements import Assumed
from tracekit.base.words import clean, shorten
from tracekit.execution import Execution
from tracekit.results import CheckResult
from tracekit.trace.columns import from_arrow
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.schema import FIELD, Kind
from tracekit.trace.trace import Trace
from tracekit.vocabulary import find_field
lazy from tracekit.english import labels
lazy from tracekit.english.outcomes import may_have_taken_effect, reports_error
lazy from tracekit.history.canonical import json_text
lazy from tracekit.history.sessions import READS
lazy from tracekit.inputs.parse.values import Values

OWN_SCHEMA = ("parquet", "tracekit-jsonl", "tracekit-csv", "a table")
"""The readers of columns that the user has named. Other formats know what their columns mean."""
GROUPS = ("key", "raft.group", "smr.machine", "lock.name", "commit.txn", "paxos.instance")
"""The fields that divide a run into independent parts."""


def guess_about_columns(
    results: Sequence[CheckResult], execution: Execution, *, is_violated: bool
) -> list[CheckResult]:
    """Adds the guesses that each verdict rests on.

    is_violated: whether a check that may decide the run is. Most readings can only remove a violation.
    """
    trace = execution.trace
    names = _list_unread(trace)
    is_own = all(account.reader in OWN_SCHEMA for account in trace.accounts)

    of_run: list[Guess] = []
    for name in names:
        if is_violated and _is_named(name, labels.OUTCOME_NAMES):
            of_run += _as_outcome(name, trace, is_own=is_own)
        if is_own and (is_violated or name == "result"):
            of_run += _as_value(name, trace)

    def add_guesses(result: CheckResult) -> CheckResult:
        guesses = [one for one in of_run if reads(result.check, one.alternatives[0].fields)]
        if is_own and is_violated and result.violations:
            guesses += (one for name in names for one in _in_witnesses(name, result, execution))
        if not guesses or result.verdict not in DECIDED:
            return result
        return replace(result, rests_on=(*result.rests_on, *guesses))

    return list(map(add_guesses, results))


def _list_unread(trace: Trace) -> list[str]:
    if trace.run.marks.is_own_protocol:  # The simulator has filled in the keys and outcomes.
        return []
    names = [name for name in trace.columns if name not in FIELD and not find_field(name)]
    names = [name for name in names if not name.startswith("tracekit.") and trace.get(name)]
    return [name for name in names if name not in ("final?", *trace.run.ignored_columns)]


def _guess(name: str, chosen: str, other: Alternative) -> Guess:
    declare = f"set assume.ignored_columns = [{json_text(name)}] in tracekit.toml"
    return Guess(Assumed.READER, clean(chosen), "assumed", clean(declare), [other])


def _is_named(name: str, words: set[str]) -> bool:
    return not words.isdisjoint(split_words(name))


def _read(name: str, trace: Trace) -> Values:
    return Values.of_column(trace.get(name), len(trace))


def _find_errors(name: str, trace: Trace, kind: Kind) -> Bool:
    """Returns the rows of one kind that a column reports as errors."""
    words = _read(name, trace).only(trace.is_kind(kind))
    is_flag = _is_named(name, labels.ERROR_NAMES)
    return words.among([word for word in words.labels if reports_error(word, is_flag=is_flag)])


def _quote(name: str, trace: Trace, rows: Bool) -> str:
    row = int(rows.argmax())
    return clean(f'{trace.place(row)} says "{shorten(str(trace.columns[name].at(row)), 40)}"')


def _as_outcome(name: str, trace: Trace, *, is_own: bool) -> Iterator[Guess]:
    """Offers an unknown outcome for the responses that their own error or status contradicts."""
    # A window lacks the earlier calls, which could still take effect if their outcome is unknown.
    is_window = trace.outline and trace.has_other_parts and not trace.outline.by_column
    for rows in (trace, trace.whole) if is_window else (trace,):
        is_update = ~_read("f", rows).among(READS)
        errors = _read(name, rows).only(rows.is_kind(Kind.FAIL) & is_update)
        is_unsure = errors.among(list(filter(may_have_taken_effect, errors.labels)))
        if is_own:
            is_unsure |= _find_errors(name, rows, Kind.OK)
        if is_unsure.any():
            kind = rows.kind.copy()
            kind[is_unsure] = Kind.INFO
            other = Alternative(
                "the outcome of such calls is unknown",
                _quote(name, rows, is_unsure),
                "record them with the kind `info`",
                None if is_window else partial(replace, trace, kind=kind),
                reverses=(VIOLATION,),
                fields=("f", "lock.name"),
            )
            yield _guess(name, f"each call ended as its `kind` says, whatever its `{name}`", other)
            return


def _as_value(name: str, trace: Trace) -> Iterator[Guess]:
    """Offers a column as the result of the reads that have no `value`."""
    is_read = trace.is_kind(Kind.OK) & _read("f", trace).among(READS)
    values = _read("value", trace)
    results = _read(name, trace).only(is_read)
    is_called_so = name in labels.RESULT_NAMES or re.fullmatch(labels.VALUE_LABELS, name)
    has_value = values.present & ~values.among(("null",))
    if not results.present.any() or has_value[results.present if is_called_so else is_read].any():
        return
    written = set(values.labels) - {"null"}
    results = results.map(lambda text: text if text in written else json_text(text))
    is_written = results.among(written)
    if is_written.any():
        columns = {**trace.columns, "value": from_arrow(results.or_else(values).texts())}
        other = Alternative(
            "that is its result",
            clean(f"{trace.place(int(is_written.argmax()))} has a written value in `{name}`"),
            clean(f"record `{name}` as `value`"),
            partial(replace, trace, columns=columns),
            fields=("value",),
        )
        yield _guess(name, f"a read without a `value` returned nil, whatever its `{name}`", other)


def _in_witnesses(name: str, result: CheckResult, execution: Execution) -> Iterator[Guess]:
    """Offers the readings of a column that would explain every violation of a check."""
    trace = execution.trace
    witnesses = [
        [row for one in violation.events if (row := trace.find(one.event)) is not None]
        for violation in result.violations
    ]
    if not _is_named(name, labels.OUTCOME_NAMES):
        fields = tuple(field for field in GROUPS if reads(result.check, (field,)))
        if fields and not _is_named(name, labels.NOT_GROUP_NAMES):
            yield from _as_group(name, fields, witnesses, execution)
        return
    has_failed = _find_errors(name, trace, Kind.INTERNAL)
    if all(has_failed[rows].any() for rows in witnesses):
        evidence = _quote(name, trace, has_failed)
        other = Alternative("it did not", evidence, "leave such steps out", reverses=(VIOLATION,))
        yield _guess(name, f"each step took effect, whatever its `{name}`", other)


def _as_group(
    name: str, fields: tuple[str, ...], witnesses: Sequence[list[int]], execution: Execution
) -> Iterator[Guess]:
    """Offers a column as a key or group, if the events of each witness differ in it."""
    trace = execution.trace
    groups = _read(name, trace)
    if "key" in fields:
        groups = _share_within_calls(groups, execution)
    if any(len(set(groups.codes[rows].tolist()) - {-1}) < 2 for rows in witnesses):
        return
    if _is_named(name, labels.GROUP_NAMES) or _recurs(groups, trace):
        other = Alternative(
            clean(f"each `{name}` is independent"),
            "the events of the violation differ in it",
            clean(f"record `{name}` in `{fields[0]}`"),
            partial(_subdivide, trace, fields, groups),
            reverses=(VIOLATION,),
            fields=fields,
        )
        yield _guess(name, f"`{name}` is not a part of `{fields[0]}`", other)


def _share_within_calls(values: Values, execution: Execution) -> Values:
    """Gives both rows of a call the value of its invocation, or else that of its response."""
    calls = execution.operations
    is_whole = (calls.invoke >= 0) & (calls.completion >= 0)
    invoke = calls.invoke[is_whole]
    completion = calls.completion[is_whole]
    codes = values.codes.copy()
    codes[invoke] = np.where(codes[invoke] >= 0, codes[invoke], codes[completion])
    codes[completion] = codes[invoke]
    return replace(values, codes=codes)


def _recurs(groups: Values, trace: Trace) -> bool:
    """Whether a column is neither an id of each event or call, nor a property of each process."""
    rows = groups.present & ~trace.is_kind(Kind.OK, Kind.FAIL, Kind.INFO)
    if (calls := rows & trace.is_kind(Kind.INVOKE)).any():  # Servers may repeat a call's id.
        rows = calls
    if 2 * len(unique(groups.codes[rows])) > np.count_nonzero(rows):
        return False
    pairs = combine_codes(trace.process[rows], groups.codes[rows])
    return len(unique(pairs)) > len(unique(trace.process[rows]))


def _subdivide(trace: Trace, fields: Sequence[str], groups: Values) -> Trace:
    """Returns the trace in which each group has its own values of some fields."""
    columns = dict(trace.columns)
    for field in fields:
        parts = _read(field, trace)
        both = Values.joined([groups.texts(), "/", parts.texts()])
        columns[field] = from_arrow(both.or_else(parts if field in trace else groups).texts())
    return replace(trace, columns=columns)

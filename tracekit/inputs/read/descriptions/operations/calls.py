"""Completes the calls of one run.

It pairs responses with requests, and splits a whole call into its two events.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, combine_codes, concat
from tracekit.base.statements import Assumed
from tracekit.english.absence import EMPTY_SLOT, NIL
from tracekit.english.calls import DELETES
from tracekit.english.outcomes import (
    MISSING_KEY,
    NOT_FOUND,
    Meaning,
    sounds_like_failure,
    split_label,
)
from tracekit.history.intervals import READS
from tracekit.inputs.parse.outcomes import as_kinds, finds_nil, fit_to_calls, with_meaning
from tracekit.inputs.parse.times.columns import Times
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.descriptions.events import INSTANT, ORIGIN, WHOLE, mark_same_line, select
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate, latest
from tracekit.inputs.read.language.description import RESPONSES
from tracekit.inputs.read.mappings.events.blanks import WRITES
from tracekit.inputs.read.mappings.events.from_rows import Events, operations_as_events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.tables.records import NULL
from tracekit.inputs.read.tables.table import LogTable
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Guess
from tracekit.trace.provenance.marks import TimeIs
from tracekit.trace.trace import OUTCOME_WORD, TIME_IS

_SAYS_NIL = rf"(?i)(?:^|[^\w.:-]|\D:)(?:{NIL}|{NOT_FOUND}|{DELETES}|nothing)(?:$|\W)|{EMPTY_SLOT}"


def take_process_from_call(events: Events, log: DescribedLog) -> Events:
    """Gives a response that names only its request the process of that request."""
    columns = events.columns
    process = columns["process"]
    is_anonymous = columns["kind"].among(RESPONSES) & ~process.present
    is_call = columns["kind"].among(("invoke",))
    if not is_anonymous.any() or not (is_call & process.present).any():
        return events
    request = events.column("op")
    calls = latest(is_call & request.present, request.codes)
    advice = "mark {process} in the response too, or a unique {request} in both lines"
    refuse_events(
        events, log, is_anonymous & (calls < 0), "nothing says whose response this is", advice
    )
    is_repeated = np.bincount(calls[is_anonymous], minlength=len(calls))[calls] > 1
    refuse_events(
        events, log, is_anonymous & is_repeated, "several responses belong to one request", advice
    )
    _note_calls(events, log, calls)
    process = process.or_else(process.take(calls).only(is_anonymous))
    return replace(events, columns={**columns, "process": deduplicate(process)})


def pair_calls(
    events: Events, log: DescribedLog, *, are_statements: bool = False
) -> tuple[Events, Int64]:
    """Returns the events with their outcomes as kinds, and the latest invocation of each, or -1.

    are_statements: whether the calls are parts of transactions.
    """
    events = _split_instant(events)
    is_call = events.columns["kind"].among(("invoke",))
    calls = np.full(len(is_call), -1)
    if is_call.any():
        requests = combine_codes(events.columns["process"].codes, events.column("op").codes)
        calls = latest(is_call, requests)
    if OUTCOME_WORD in events.columns:
        events = _apply_outcomes(events, calls, are_statements=are_statements)
    _require_values(events, log, calls)
    return events, calls


def _apply_outcomes(events: Events, calls: Int64, *, are_statements: bool) -> Events:
    """Gives each response the kind that its word stands for, and nil if it has found no key."""
    columns = dict(events.columns)
    own = events.column("f")
    f = own.or_else(own.take(calls).only(calls >= 0))
    result = events.column("answer").or_else(events.column("value"))
    labels = fit_to_calls(columns[OUTCOME_WORD], f, result.present & ~result.among((NULL,)))
    if are_statements:  # Only the outcome of a whole transaction can be read both ways.
        is_unsure = labels.among(list(filter(_may_be_error, labels.labels)))
        labels = with_meaning(labels, is_unsure & ~f.among(("commit",)), Meaning.INFO)

    kinds = as_kinds(labels).only(columns["kind"].among(RESPONSES))
    columns["kind"] = deduplicate(kinds.or_else(columns["kind"]))
    columns[OUTCOME_WORD] = deduplicate(labels)
    is_nil = finds_nil(labels)
    if is_nil.any():
        nils = Values.constant(NULL, len(is_nil)).only(is_nil)
        columns["value"] = deduplicate(nils.or_else(events.column("value"))).without_unused()
        columns["answer"] = events.column("answer").only(~is_nil)
    return replace(events, columns=columns)


def _may_be_error(label: str) -> bool:
    meaning, word = split_label(label)
    if meaning is Meaning.PRESUMED_NIL:
        return not MISSING_KEY.search(word)
    return meaning is Meaning.PRESUMED_FAIL or (meaning.is_presumed and sounds_like_failure(word))


def infer_starts(events: Events, times: Mapping[str, Sequence[Times]], guesses: Guesses) -> Events:
    """Takes unmarked times for starts if they fall, but time plus duration never does.

    An access log is written like that: a line has the start of its call, and is written at the end.
    """
    is_open = events.columns[TIME_IS].among((TimeIs.UNMARKED_WITH_DURATION,))
    if not is_open.any():
        return events
    time = events.columns["time_ns"]
    starts = time.integers()[is_open]
    ends = starts + events.columns["duration"].integers()[is_open]
    rounding = sum(max(one.step for one in times[name]) for name in ("time_ns", "duration"))
    if not (np.diff(starts) < -rounding).any() or (np.diff(ends) < -rounding).any():
        return events

    evidence = "the times fall, but time plus duration never does"
    chosen = "a line's time is the start of its call"
    guesses.made.append(Guess(Assumed.READER, chosen, evidence, "mark it as {start}"))
    columns = {**events.columns, "start": time.only(is_open).or_else(events.column("start"))}
    columns |= {name: columns[name].only(~is_open) for name in ("time_ns", TIME_IS)}
    return select(replace(events, columns=columns), np.arange(len(is_open)))


def complete_calls(
    events: Events, log: DescribedLog, steps: Mapping[str, int], guesses: Guesses
) -> Events:
    """Returns the events with the columns that a history has.

    steps: the precision of each column of times.
    """
    events, calls = pair_calls(events, log)
    is_response = events.columns["kind"].among(RESPONSES)
    is_whole = is_response & events.column("f").present
    is_timed = is_whole & (events.column("start").present | events.column("duration").present)
    is_timed &= (calls < 0) | events.column(WHOLE).present
    has_both = events.column("value").present & events.column("answer").present
    advice = "mark {took} or {start}; if calls never overlap, add took=0 after the verb"
    refuse_events(
        events,
        log,
        has_both & ~is_timed,
        "a call with a `value` and a `result` needs its duration",
        advice,
    )
    events = _with_arguments(events)
    if not is_timed.any():
        return _without_parts(events)

    timed = _split(select(events, np.flatnonzero(is_timed)), log, steps, guesses)
    if is_timed.all():
        return timed

    # The requests of other lines may be numbers too.
    timed = replace(
        timed,
        columns={**timed.columns, "op": timed.columns["op"].map(lambda number: f"call {number}")},
    )
    others = _without_parts(select(events, np.flatnonzero(~is_timed)))
    return others.merge(timed).by_time()


def _split_instant(events: Events) -> Events:
    """Puts an invocation directly before each call that takes no time."""
    is_instant = events.column(WHOLE).among((INSTANT,))
    if not is_instant.any():
        return events
    origins = np.repeat(np.arange(len(is_instant)), 1 + is_instant)
    is_call = concat(np.diff(origins) == 0, False)
    is_response = is_instant[origins] & ~is_call
    columns = {name: values.take(origins) for name, values in events.columns.items()}
    columns["kind"] = Values.constant("invoke", len(origins)).only(is_call).or_else(columns["kind"])
    is_of_other_half = np.where(columns["f"].among(READS), is_call, is_response)
    lacking = {
        "value": is_of_other_half,
        "old": is_response,
        "answer": is_call,
        WHOLE: is_response,
        OUTCOME_WORD: is_call,
    }
    columns |= {
        name: columns[name].only(~rows) for name, rows in lacking.items() if name in columns
    }
    return mark_same_line(replace(events, rows=events.rows[origins], columns=columns), is_response)


def _note_calls(events: Events, log: DescribedLog, calls: Int64) -> None:
    """Tells the reader of a piece that responses need their calls."""
    if not log.scope.is_chunked:
        return
    lines = log.numbers[events.rows]
    is_call = calls == np.arange(len(calls))
    is_open = is_call.copy()
    is_open[calls[(calls >= 0) & ~is_call]] = False
    log.scope.needs.append((lines, np.where(calls < 0, lines, lines[calls])))
    # Without its response, a call that is repeated would seem open, and be kept forever.
    log.scope.needs.append((lines[calls[calls >= 0]], lines[calls >= 0]))
    log.scope.keep += lines[is_open].tolist()


def _require_values(events: Events, log: DescribedLog, calls: Int64) -> None:
    """A missing value would be taken for nil, and a history of nothing but nil always passes."""
    kind = events.columns["kind"]
    own = events.column("f")
    f = own.or_else(own.take(calls).only(calls >= 0))
    is_blank = ~events.column("value").present & ~events.column("answer").present
    begins = kind.among(("invoke",)) | (
        kind.among(("ok", "info")) & ((calls < 0) | events.column(WHOLE).present)
    )
    is_write = begins & f.among((*WRITES, "set"))
    is_read = kind.among(("ok",)) & f.among(READS)
    for call, is_call in (("write", is_write), ("read", is_read)):
        lacks_value = is_blank & is_call
        advice = _advise_on_value(log, events.rows[lacks_value])
        refuse_events(events, log, lacks_value, f"the {call} has no `value`", advice)
    is_pair = (
        events.column("value")
        .only(f.among(("cas",)))
        .map(lambda text: text if "[" in text else None)
        .present
    )
    lacks_old = begins & f.among(("cas",)) & ~events.column("old").present & ~is_pair
    refuse_events(
        events, log, lacks_old, "`cas` needs the field `old`", "mark the expected value as {old}"
    )
    _note_calls(events, log, calls)


def _advise_on_value(log: DescribedLog, rows: Int64) -> str:
    """Offers nil only for lines that say so. Others may show a value that was not marked."""
    advice = "mark it as {value} in the template"
    if len(rows) and matching(log.texts_at(rows), _SAYS_NIL).all():
        advice += "; if such a line means that there is none, add value=nil after the verb"
    return advice


def refuse_events(
    events: Events, log: DescribedLog, is_wrong: Bool, summary: str, advice: str
) -> None:
    """Raises TracekitError TK213 at the first event that is wrong, if there is one."""
    is_wrong = is_wrong & log.scope.owns(log.numbers[events.rows])
    if is_wrong.any():
        first = int(is_wrong.argmax())
        origin = events.columns[ORIGIN]
        raise log.lacking(
            events.rows[is_wrong], summary, origin.labels[origin.codes[first]], advice
        )


def _with_arguments(events: Events) -> Events:
    """The argument of a cas is the list of its old and its new value."""
    columns = dict(events.columns)
    old = columns.pop("old", None)
    if old is not None:
        is_swap = old.present & events.column("f").among(("cas",))
        value = events.column("value")
        columns["value"] = Values.listed([old.only(is_swap), value.only(is_swap)]).or_else(value)
    return replace(events, columns=columns)


def _without_parts(events: Events) -> Events:
    columns = {
        name: values
        for name, values in events.columns.items()
        if name not in ("start", "duration", "answer")
    }
    if "answer" in events.columns:
        columns["value"] = events.column("value").or_else(events.columns["answer"])
    return replace(events, columns=columns)


def _split(events: Events, log: DescribedLog, steps: Mapping[str, int], guesses: Guesses) -> Events:
    """Returns an invocation and a response for each whole call, as an [operation] table does."""
    columns = dict(events.columns)
    is_read = columns["f"].among(READS)
    value = columns.pop("value", Values.absent(len(is_read)))
    columns["argument"] = value.only(~is_read)
    columns["answer"] = events.column("answer").or_else(value.only(is_read))
    columns["outcome"] = columns.pop("kind")
    if "time_ns" in columns:
        columns["end"] = columns.pop("time_ns")

    given = [columns[name].present for name in ("start", "end", "duration") if name in columns]
    if len(given) >= 2:
        is_known = given[0] & (given[1] | columns["outcome"].among(("info",)))
    else:
        is_known = np.zeros_like(given[0])
    advice = "give every call the same two of {start}, {took} and {time}, which is its end"
    refuse_events(events, log, ~is_known, "the start or the end of the call is unknown", advice)
    if {"start", "end"} <= columns.keys():
        is_reversed = columns["end"].present & (
            columns["end"].integers() < columns["start"].integers()
        )
        refuse_events(events, log, is_reversed, "the call ends before it starts", advice)

    # No two lines count as copies.
    table = LogTable(log.numbers[events.rows], pa.array(np.arange(len(is_read))), {})
    step = steps.get("time_ns", 1)
    steps = {"start": step, **steps, "end": step}
    split = operations_as_events(columns, steps, table, Rejects(""), guesses)
    return replace(split, rows=events.rows[split.rows])

"""Makes one operation of all the calls of a transaction.

A call joins the transaction that its `txn` names, or else the open one of its process.
"""

from collections.abc import Iterator, Mapping

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, combine_codes, concat, order_by
from tracekit.base.statements import Assumed, worded
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.doubts.placeholders import spells_out
from tracekit.inputs.read.descriptions.events import INSTANT, WHOLE, select
from tracekit.inputs.read.descriptions.log import DescribedLog, count_within, deduplicate, latest
from tracekit.inputs.read.descriptions.operations.calls import pair_calls, refuse_events
from tracekit.inputs.read.language.description import RESPONSES
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.events.statements import BOUNDS, transactions
from tracekit.inputs.read.mappings.events.timing import as_values
from tracekit.trace.provenance.guesses import Alternative, Guess
from tracekit.trace.trace import OUTCOME_WORD
from tracekit.vocabulary.history import MICRO_OPERATIONS

ENDINGS = ("commit", "abort")
FUNCTIONS = {**MICRO_OPERATIONS, "set": "write", **{bound: bound for bound in BOUNDS}}
STEPS = ("read", "write", "append", "insert", "delete")


def group_statements(events: Events, log: DescribedLog, *, has_begins: bool) -> Events:
    """Replaces the calls by an invocation and a completion for each transaction.

    has_begins: whether the starts of transactions are described. Only then is a call known to be
        outside of any.

    Raises TracekitError TK213 for a call that cannot be a step of a transaction.
    """
    events, calls = pair_calls(events, log, are_statements=True)
    statements = _list_statements(events, calls, log)
    statements["transaction"] = _name_transactions(statements)
    statements["process"] = _find_owners(statements)
    autocommits = ~statements["transaction"].present & has_begins
    _, operations = transactions(statements, statements["outcome"], autocommits)

    others = np.flatnonzero(~events.columns["kind"].among(("invoke", *RESPONSES)))
    grouped = _as_events(operations, events).merge(select(events, others))
    time = grouped.column("time_ns")
    is_timed = events.column("start").present | events.column("duration").present
    if is_timed.any() and time.present.all():
        return select(grouped, order_by(time.integers()))
    return grouped


def doubt_single_calls(events: Events, log: DescribedLog) -> Iterator[Guess]:
    """Doubts calls that share a `txn`, if no verb says how transactions end."""
    names = [name for name in events.columns if spells_out(name, "txn")]
    if not names:
        return
    txn = events.columns[names[0]]
    is_call = events.columns["kind"].among(("invoke",)) | events.column(WHOLE).present
    calls = np.flatnonzero(is_call & txn.present)
    later = calls[count_within(txn.codes[calls]) > 1]
    if log.scope.is_chunked:  # The next call of each process may go on with its transaction.
        from_end = count_within(events.columns["process"].codes[calls[::-1]])
        log.scope.keep += log.numbers[events.rows[calls[::-1][from_end == 1]]].tolist()
    if not len(later):
        return
    other = Alternative(
        "they are one transaction",
        f"{log.place(events.rows[later[0]])} names the transaction of an earlier call",
        worded(
            "describe how transactions end, with the verbs txn-commit and txn-abort",
            "describe their ends, as in --line 'TEXT => txn-commit', and likewise txn-abort",
        ),
        fields=("f",),
    )
    advice = "write {} in place of the transaction"
    yield Guess(Assumed.READER, "each call takes effect by itself", "assumed", advice, [other])


def _list_statements(events: Events, calls: Int64, log: DescribedLog) -> dict[str, Values]:
    """Returns one row for each call. Its `start` and `end` are the positions of its events."""
    kind = events.columns["kind"]
    is_call = kind.among(("invoke",))
    is_response = kind.among(RESPONSES)
    is_whole = events.column(WHOLE).present & ~events.column(WHOLE).among((INSTANT,))
    answers = np.flatnonzero(is_response & ~is_whole & (calls >= 0))
    answers = answers[count_within(calls[answers]) == 1]

    is_first = is_call | is_response
    is_first[answers] = False
    f = events.columns["f"].map(FUNCTIONS.get)
    advice = "mark {process} in the call and the response, and {request} if its calls overlap"
    lacks_call = is_first & ~events.columns["f"].present
    refuse_events(events, log, lacks_call, "the response has no call", advice)
    advice = f"use one of {', '.join(STEPS)}"
    is_strange = is_first & ~f.among((*STEPS, *BOUNDS))
    refuse_events(events, log, is_strange, "a transaction cannot have such a call", advice)

    partners = np.arange(len(kind))
    partners[calls[answers]] = answers
    first = np.flatnonzero(is_first)
    last = partners[first]

    def of_either(name: str) -> Values:
        column = events.column(name)
        return deduplicate(column.take(first).or_else(column.take(last)))

    unknown = Values.constant("info", len(first))
    return {
        "process": of_either("process"),
        "transaction": of_either("transaction"),
        "f": f.take(first),
        "key": of_either("key").or_else(Values.constant("the register", len(first))),
        "argument": of_either("value"),
        "answer": events.column("answer").or_else(events.column("value")).take(last),
        "outcome": kind.take(last).only(is_response[last]).or_else(unknown),
        "start": Values.of_numbers(pa.array(first), bulk=True),
        "end": Values.of_numbers(pa.array(last), bulk=True),
    }


def _name_transactions(statements: Mapping[str, Values]) -> Values:
    """Gives the statements without a `txn` that of their process's open transaction."""
    txn = statements["transaction"]
    process = statements["process"].codes
    begins = statements["f"].among(("begin",))
    ends = statements["f"].among(ENDINGS)
    last_begin = latest(begins, process)
    next_end = latest(ends[::-1], process[::-1])[::-1]
    stretch = combine_codes(process, last_begin, next_end)
    earlier = latest(txn.present, stretch)
    # A database may assign the id only at the first write.
    later = latest(txn.present[::-1], stretch[::-1])[::-1]
    later_names = np.where(later < 0, -1, txn.codes[::-1][later])
    names = np.where(earlier < 0, later_names, txn.codes[earlier])
    return Values(names.astype(np.int32), txn.distinct)


def _find_owners(statements: Mapping[str, Values]) -> Values:
    """Gives all statements of a transaction one process, since any thread may have logged them.

    If ids repeat, however, each process counts its own transactions.
    """
    txn = statements["transaction"]
    process = statements["process"]
    owners = np.full(len(txn.distinct) + 1, -1, np.int32)
    for bounds in (ENDINGS, ("begin",)):
        rows = np.flatnonzero(statements["f"].among(bounds) & txn.present)
        if np.bincount(txn.codes[rows]).max(initial=0) > 1:
            return process
        owners[txn.codes[rows]] = process.codes[rows]
    return deduplicate(Values(owners[txn.codes], process.distinct).or_else(process))


def _as_events(operations: Mapping[str, Values], events: Events) -> Events:
    """Puts each invocation at the transaction's first line, and each completion at its last."""
    first = operations["start"].integers()
    last = operations["end"].integers()
    start, end = _find_times(events)
    # A line that reports a whole call without its duration does not say when it began.
    has_start = events.columns["kind"].among(("invoke",)) | events.columns["f"].among(("begin",))
    has_start |= events.column("start").present | events.column("duration").present
    begun = np.flatnonzero(has_start[first])

    positions = concat(first[begun], last)
    order = order_by(positions)
    positions = positions[order]
    is_completion = order >= len(begun)
    owners = concat(begun, np.arange(len(last)))[order]
    outcome = operations["outcome"].take(owners).only(is_completion)
    columns = {
        "process": operations["process"].take(owners),
        "kind": outcome.or_else(Values.constant("invoke", len(owners))),
        "f": operations["f"].take(owners),
        "value": operations["answer"].take(owners),
        "op": Values(owners.astype(np.int32), pa.array(np.arange(len(last)))),
    }
    if OUTCOME_WORD in events.columns:
        columns[OUTCOME_WORD] = events.columns[OUTCOME_WORD].take(positions).only(is_completion)
    time = end.take(positions).only(is_completion).or_else(start.take(positions))
    if time.present.any():
        columns["time_ns"] = time
    return Events(events.rows[positions], columns)


def _find_times(events: Events) -> tuple[Values, Values]:
    """Returns when the call of each event started and ended."""
    start, end, took = map(events.column, ("start", "time_ns", "duration"))
    before_end = as_values(end.integers() - took.integers(), end.present)
    after_start = as_values(start.integers() + took.integers(), start.present)
    return start.or_else(before_end), end.or_else(after_start)

"""What a Jepsen history shows about its start: that it is an excerpt, or that all keys were new.

People paste a few lines from the middle of a test, and the store was not empty there.
"""

from collections.abc import Mapping
from dataclasses import replace
from enum import Enum, auto

import numpy as np

from tracekit.base.arrays import Int64, factorize, isin, min_by_group, order_by, unique
from tracekit.base.arrow_functions import match_regex
from tracekit.base.statements import Assumed, Key, Statement, has_key
from tracekit.history.models.choice import Choice, choose
from tracekit.history.operations import NEVER, Operations, Outcome, operations_of
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.trace.columns import Column, ListColumn, numbers_of, texts_of
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.provenance.marks import SAMPLED, left_out_at
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

MODEL = "cas-register:initial=nil"
REGISTER_CALLS = frozenset(("read", "write", "cas"))
LATE_KEY = 10
"""Lower keys are as likely in a history written by hand as late in a test."""
LATE_INDEX = 100
"""Fewer operations may be those of the setup or the nemesis, which people remove from a whole
history."""
ELLIPSIS = r"^[\s>;#\[(<]*(?:(?:\. ?){3}|…|⋮|snip\b|[\w ]{0,30}\b(?:omitted|skipped|elided)\b)[^{}:]{0,200}\s*$"
"""Matches a line that stands for lines which are left out."""
OLD_ELEMENTS = 3
"""A list that starts with this many elements that nobody appends is older than the recording. Fewer
may be garbage."""


class Start(Enum):
    """What the text around the operations says about the start of the test."""

    UNKNOWN = auto()
    NOT_LOGGED = auto()
    """It is a log that lacks the test's setup. That may be an excerpt, or all the operations
    without the rest."""
    CITED = auto()
    """The operations are those that a checker cites."""
    EARLIER = auto()
    """They are a later stretch of a history whose start has been judged already."""


def find_ellipses(rejects: Ledger, operations: Int64) -> Int64:
    """Ignores all ellipses, and returns the lines of those between operations.

    operations: their lines.
    """
    if len(operations) == len(rejects.status):
        return operations[:0]
    is_other = np.ones(len(rejects.status), np.bool_)
    is_other[operations - rejects.offset] = False
    others = np.flatnonzero(is_other)
    lines = others[numbers_of(match_regex(rejects.take(others), ELLIPSIS))] + rejects.offset
    rejects.ignore(lines)
    return rejects.line_of(
        lines[(lines > operations.min(initial=NEVER)) & (lines < operations.max(initial=0))]
    )


def with_ellipses(trace: Trace, lines: Int64) -> Trace:
    """Declares that operations are left out at the ellipses on some lines."""
    if not len(lines):
        return trace
    return replace(trace, run=trace.run.with_mark(SAMPLED, left_out_at(int(lines[0]))))


def with_beginning(trace: Trace, start: Start) -> Trace:
    """Adds what follows from where a history begins, if the test's own start is not recorded."""
    if start is Start.EARLIER:
        return _maybe_converging(trace, operations_of(trace)) if _ends_early(trace) else trace
    proof = "a checker cites only some operations" if start is Start.CITED else _why_excerpt(trace)
    evidence = proof or ("the log lacks the test's setup" if start is Start.NOT_LOGGED else None)
    if evidence is None:
        if _ends_early(trace):
            return _maybe_converging(trace, operations_of(trace))
        return with_fresh_keys(trace)

    operations = operations_of(trace)
    clients = [trace.processes[code] for code in unique(operations.process).tolist()]
    trace = _maybe_converging(trace, operations)
    choice = (
        None
        if "txn" in trace or "final?" in trace or start is Start.CITED
        else choose(operations, None, None)
    )
    if (
        choice is not None
        and (choice.model.make is None or choice.model.name == "counter")
        and choice.model.empty
    ):
        trace = _maybe_filled(trace, choice, evidence)
        if not _hides_clients(trace, operations, clients):
            return trace
    elif not proof and choice is not None and choice.model.name != "set":
        return trace
    if "txn" in trace and step_names(trace) == {"r"} and _has_old_list(trace):
        trace = replace(trace, run=trace.run.inferring("list-append"))
    elif "txn" in trace and step_names(trace) == {"r", "w"}:
        # Any other first value comes from a missing write.
        trace = replace(trace, run=trace.run.inferring("rw-register:initial=nil"))

    coverage = {name: {"start": False, "end": True} for name in clients}
    note = Statement(
        Assumed.READER, f"the start of the test is not recorded ({evidence})", key=Key.ABSENT_EVENTS
    )
    return replace(
        trace, run=replace(trace.run, coverage=coverage), inferred=(*trace.inferred, note)
    )


def _maybe_converging(trace: Trace, operations: Operations) -> Trace:
    """Doubts the stale reads in an excerpt of Maelstrom's sets and counters.

    In these workloads, only the final reads count.

    Jepsen's own counter promises more, and adds only 1.
    """
    f = operations.f
    value = trace.get("value")
    calls = operations.functions
    if f is None or value is None or "final?" in trace:
        return trace
    if "broadcast" not in calls:
        amounts = value.array[operations.row[f.array == f.code("add")]]
        if calls != {"add", "read"} or value.texts is not None or (amounts == 1).all():
            return trace

    declare = (
        "name the test's store, or include its final reads and the line `Waiting for recovery...`"
    )
    other = Alternative(
        "only the final reads count",
        "this looks like an excerpt from Maelstrom",
        declare,
        reverses=(VIOLATION,),
    )
    guess = Guess(Assumed.MODEL, "these reads must be up to date", "assumed", declare, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _maybe_filled(trace: Trace, choice: Choice, evidence: str) -> Trace:
    """Lets registers and counters start with any value.

    With several keys that is a guess, since some may be new.
    """
    option = choice.option(initial="any")
    filled = replace(trace, run=trace.run.inferring(choice.spelled(initial="any")))
    if "key" not in trace and _first_of_consecutive_indexes(trace) >= LATE_INDEX:
        guess = Guess(Assumed.INITIAL_VALUE, "initial value: any", evidence, option)
        return replace(filled, inferred=(*trace.inferred, guess))
    other = Alternative(
        "the store already held data", evidence, option, lambda: filled, reverses=(VIOLATION,)
    )
    declare = choice.option(initial=choice.model.empty)
    guess = Guess(Assumed.INITIAL_VALUE, "the test starts here", "assumed", declare, [other])
    return replace(trace, inferred=(*trace.inferred, guess))


def _why_excerpt(trace: Trace) -> str | None:
    """Says what shows that earlier operations are left out.

    Gaps in `:index` mean one key's own history instead, except among transactions, which are not
    split by key.
    """
    index = trace.get("index")
    key = _split_keys(trace)
    if first := _first_of_consecutive_indexes(trace):
        return f":index starts at {first}"
    if (
        "txn" in trace
        and index is not None
        and index.filled.all()
        and index.array.min() >= LATE_INDEX
    ):
        return f":index starts at {index.array.min()}"
    if lowest := _late_transaction_key(trace):
        return f"Jepsen counts keys from 0, and these are around {lowest}"
    if key is not None and (lowest := int(key.array[key.filled].min())) > 1:
        return f"jepsen.independent counts keys from 0, and these start at {lowest}"

    numbers = [int(name) for name in trace.processes if name.isdecimal()]
    if key is not None and max(numbers, default=0) >= max(LATE_KEY, 2 * len(numbers)):
        return f"Jepsen counts processes from 0, and most of those below {max(numbers)} are absent"
    lowest = _first_broadcast(trace)
    if lowest >= LATE_KEY:
        return f"Maelstrom counts broadcasts from 0, and these start at {lowest}"
    if _has_old_count(trace):
        return "the first read is far above what was added"
    return "a list starts with elements that no operation appends" if _has_old_list(trace) else None


def _late_transaction_key(trace: Trace) -> int:
    """Returns the transactions' median key if it is high and most lower keys are absent, else 0."""
    txn = trace.columns.get("txn")
    if (
        not isinstance(txn, ListColumn)
        or not isinstance(txn.items, Mapping)
        or txn.items["key"].texts is not None
    ):
        return 0
    keys = unique(txn.items["key"].array)
    median = int(keys[len(keys) // 2]) if len(keys) else 0
    return median if median >= max(LATE_INDEX, 2 * len(keys)) else 0


def _ends_early(trace: Trace) -> bool:
    """Whether broadcasts go on after the last read began, so that it is not a final one."""
    f = trace.get("f")
    if f is None or f.code("broadcast") < 0:
        return False
    reads = np.flatnonzero((f.array == f.code("read")) & trace.is_kind(Kind.INVOKE))
    return bool(len(reads) and (f.array[reads[-1] :] == f.code("broadcast")).any())


def _first_broadcast(trace: Trace) -> int:
    """Returns the number in the first broadcast if the next ones count on from it, else 0."""
    f = trace.get("f")
    value = trace.get("value")
    if f is None or value is None:
        return 0

    broadcasts = np.flatnonzero(f.filled & (f.array == f.code("broadcast")))
    texts = {str(value.at(row)) for row in broadcasts[:20].tolist()}
    numbers = sorted(int(text) for text in texts if text.isdecimal())
    if not numbers:
        return 0
    are_dense = numbers[-1] - numbers[0] < 2 * len(numbers)
    return numbers[0] if are_dense else 0


def _has_old_count(trace: Trace) -> bool:
    """Whether a counter's first read is too high even if every earlier add was applied twice."""
    f = trace.get("f")
    value = trace.get("value")
    if f is None or value is None or value.texts is not None or f.code("add") < 0:
        return False
    first = np.flatnonzero((f.array == f.code("read")) & value.filled)[:1]
    added = value.array[: first.sum()][(f.array == f.code("add"))[: first.sum()]]
    # each add is on two lines
    return bool((value.array[first] > np.abs(added).sum() + LATE_KEY).any())


def _first_of_consecutive_indexes(trace: Trace) -> int:
    """Returns the first index if it is above 1 and none is missing after it, else 0."""
    index = trace.get("index")
    if index is None or not len(trace) or not index.filled.all():
        return 0
    first = int(index.array.min())
    last = int(index.array.max())
    return first if first > 1 and last - first < len(trace) else 0


def _hides_clients(trace: Trace, operations: Operations, clients: list[str]) -> bool:
    """Whether Jepsen's numbers skip a client, which may have crashed earlier during a write."""
    numbers = [int(name) for name in clients if name.isdecimal()]
    key = _split_keys(trace)
    is_late = _first_of_consecutive_indexes(trace) > 0 or (
        key is not None and key.array[key.filled].min() >= LATE_KEY
    )
    starts_in_a_call = (operations.invoke < 0).any() and (operations.invoke >= 0).any()
    return bool((is_late or starts_in_a_call) and max(numbers, default=0) > len(set(numbers) - {0}))


def _split_keys(trace: Trace) -> Column | None:
    """Returns the keys of ``jepsen.independent`` if they are numbers."""
    key = trace.get("key")
    is_split = has_key(trace.inferred, Key.KEYS_IN_VALUES)
    return key if is_split and key is not None and key.texts is None and key.filled.any() else None


def _has_old_list(trace: Trace) -> bool:
    """Whether one of the first reads starts with several elements that have no recorded append.

    Only appends to the read's key count.
    """
    txn = trace.columns.get("txn")
    if not isinstance(txn, ListColumn) or not isinstance(txn.items, Mapping):
        return False
    f, key, value = (txn.items[name] for name in ("f", "key", "value"))
    if value.texts is None:
        return False
    is_long = numbers_of(match_regex(value.texts, rf"^\[(?:\d+,){{{OLD_ELEMENTS - 1}}}\d"))
    for step in np.flatnonzero(value.filled & is_long[value.array])[:5].tolist():
        appended = value.array[(f.array == f.code("append")) & (key.array == key.array[step])]
        elements = str(value.at(step)).strip("[]").split(",")[:OLD_ELEMENTS]
        if not isin(appended, [value.code(element) for element in elements]).any():
            return True
    return False


def step_names(trace: Trace) -> set[str]:
    """Returns the names of the steps in a history of transactions."""
    steps = trace.columns["txn"]
    assert isinstance(steps, ListColumn) and isinstance(steps.items, Mapping), (
        "transactions are lists of steps"
    )
    return set(texts_of(steps.items["f"]))


def with_fresh_keys(trace: Trace, workload: str = "") -> Trace:
    """Declares that registers start as nil, if the workload says so or their first reads differ.

    It does so only if the test cannot have meant them to differ.

    Elsewhere, different first values suggest a store that was filled before the recording. One
    common first value is left to the usual rules, because a test may start its registers at 0.
    O(n log n).
    """
    key = _split_keys(trace)
    value = trace.get("value")
    index = trace.get("index")
    if key is None or value is None or (index and index.array.min() > 0):
        return trace
    if workload == "lin-kv" and (index or not _why_excerpt(trace)):
        return _starting_empty(trace, "Maelstrom's lin-kv starts every key empty")
    if index and index.mask is None and not _may_have_early_values(trace, key, value, index):
        return trace

    operations = operations_of(trace)
    if not operations.functions <= REGISTER_CALLS or not _is_whole(operations, key):
        return trace
    assert operations.f is not None, "the calls were recorded"
    _, keys = np.unique(key.array[operations.row], return_inverse=True)
    reads = operations.f.array == operations.f.code("read")
    first_change = min_by_group(keys[~reads], operations.start[~reads], int(keys.max()) + 1, NEVER)
    early = operations.completion[
        reads & (operations.outcome == Outcome.OK) & (operations.end < first_change[keys])
    ]
    if not _differ(value, early):
        return trace

    evidence = (
        "jepsen.independent starts every key empty, and the history begins with the test's first "
        "key"
    )
    return _starting_empty(trace, evidence)


def _differ(value: Column, rows: Int64) -> bool:
    """Whether some rows have different values, of which nil is one."""
    filled = value.filled[rows]
    return bool(filled.any() and (not filled.all() or np.ptp(value.array[rows]) > 0))


def _starting_empty(trace: Trace, evidence: str) -> Trace:
    guess = Guess(Assumed.INITIAL_VALUE, "initial value: nil", evidence, f"--model {MODEL}")
    return replace(trace, run=trace.run.inferring(MODEL), inferred=(*trace.inferred, guess))


def _may_have_early_values(trace: Trace, key: Column, value: Column, index: Column) -> bool:
    """Whether different values are returned before their key's first write or cas is invoked. O(n).

    `with_fresh_keys` needs that, and this answer does not need the calls to be paired with their
    responses.
    """
    f = trace.get("f")
    distinct, keys = factorize(key.array)
    assert f is not None, "the calls were recorded"
    changes = np.flatnonzero(
        trace.is_kind(Kind.INVOKE) & f.filled & (f.array != f.code("read")) & key.filled
    )
    first_change = min_by_group(keys[changes], index.array[changes], len(distinct), NEVER)
    is_early = trace.is_kind(Kind.OK) & (index.array < first_change[keys])
    return _differ(value, np.flatnonzero(is_early))


def _is_whole(operations: Operations, key: Column) -> bool:
    """Whether the history appears to be whole.

    It does if no call lacks its invocation, the keys count from 0, and clients move on to later
    keys but never back.
    """
    if not len(operations) or (operations.invoke < 0).any() or not key.filled[operations.row].all():
        return False
    order = order_by(operations.process, operations.start)
    keys = key.array[operations.row[order]]
    steps = np.diff(keys)[np.diff(operations.process[order]) == 0]
    return bool(keys.min() == 0 and (steps >= 0).all() and (steps > 0).any())

"""Collects a history's writes and final reads, in one form for operations and transactions."""

from collections.abc import Callable
from dataclasses import KW_ONLY
from enum import Enum, auto
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, concat, isin, union
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.checks.consistency.convergence.final_reads import find_final
from tracekit.checks.consistency.history import History, history_of, transactional
from tracekit.checks.rules.facts import Facts
from tracekit.execution import Execution
from tracekit.history.canonical import json_text
from tracekit.history.models import ABSENT, ANY, UNANSWERED, Values
lazy from tracekit.checks.isolation.dictionary import NIL, Dictionary
lazy from tracekit.checks.isolation.transactions import F, Transactions


class Sort(Enum):
    """The sort of object that a key names."""

    LIST = auto()
    REGISTER = auto()
    QUEUE = auto()


@immutable
class Accesses(Facts):
    """Reads or writes. `at` is the index of the operation, and keys and values are codes."""

    key: Int64
    value: Int64


@immutable
class Objects:
    """What the clients did to all objects of one sort.

    Attributes
    ----------
    writes: those that did not fail.
    final_reads: those that succeeded. For queues, they are the final dequeues that found nothing
        left.
    seen: the elements that final reads of lists, or any dequeues, returned. Of registers, the final
        values.
    name_key, name_value: turn a code into words.
    initial: the values that a register has if nothing was written.
    unanswered: the dequeues with an unknown outcome.
    """

    _: KW_ONLY
    sort: Sort
    writes: Accesses
    final_reads: Accesses
    seen: Accesses
    name_key: Callable[[int], str]
    name_value: Callable[[int], str]
    initial: tuple[int, ...] = ()
    unanswered: Accesses | None = None


def collect_objects(execution: Execution) -> tuple[list[Objects], list[Statement]]:
    """Returns the objects of each sort, and the reasons why some operations are left out."""
    is_final = execution.derive(find_final)
    if transactional(execution):
        return _from_transactions(Transactions(execution), is_final)
    history = execution.derive(history_of)
    collect = _from_assignments if history.actions.calls is None else from_calls
    return [collect(history, is_final[history.actions.operation])], why_unreadable(history)


def why_unreadable(history: History, *, with_doubtful: bool = True) -> list[Statement]:
    """Returns the reason if the model cannot read some operations."""
    unreadable = concat(history.actions.malformed, history.actions.lost)
    unclear = union(unreadable, np.flatnonzero(history.operations.doubtful & with_doubtful))
    if not len(unclear):
        return []
    some = count(len(unclear), "operation")
    sentence = (
        f"the model {history.model.name} cannot read {some} (first: {history.event(unclear[0])})"
    )
    return [Statement(Why.UNSUPPORTED, sentence)]


def _name_object(history: History, key: int) -> str:
    return history.object_name(np.argmax(history.keys[0] == key))


def _from_assignments(history: History, is_final: Bool) -> Objects:
    actions = history.actions
    key = history.keys[0][actions.operation]
    like_absent = actions.equals[actions.or_equals == ABSENT]
    written = np.where(isin(actions.effect, like_absent), ABSENT, actions.effect)
    returned = np.where(isin(actions.equals, like_absent), ABSENT, actions.equals)
    writes = Accesses(actions.operation, key, written)[written != ANY]
    reads = Accesses(actions.operation, key, returned)[
        is_final & (written == ANY) & (returned != ANY)
    ]
    name_key = partial(_name_object, history)
    return Objects(
        sort=Sort.REGISTER,
        writes=writes,
        final_reads=reads,
        seen=reads,
        name_key=name_key,
        name_value=actions.values.text,
        initial=(ABSENT, actions.initial),
    )


def from_calls(history: History, is_final: Bool) -> Objects:
    """Returns the lists or queues of a history. The mask has an entry for each of its calls."""
    operation = history.actions.operation
    calls = history.actions.calls
    assert calls is not None, "logs and queues have a step function"
    key = history.keys[0][operation]
    name_key = partial(_name_object, history)

    writes = Accesses(operation, key, calls.given)[calls.are_to("append", "enqueue")]
    results = Accesses(operation, key, calls.answered)
    if history.model.name == "log":
        reads = results[is_final & calls.are_to("read")]
        seen = _split_lists(
            reads, writes, partial(_spell_value, calls.values), calls.values.members
        )
        return Objects(
            sort=Sort.LIST,
            writes=writes,
            final_reads=reads,
            seen=seen,
            name_key=name_key,
            name_value=calls.values.text,
        )

    drains = results[is_final & calls.are_to("dequeue") & (calls.answered == ABSENT)]
    dequeues = results[calls.are_to("dequeue", "receive")]
    is_unanswered = dequeues.value == UNANSWERED
    seen = dequeues[~is_unanswered]
    return Objects(
        sort=Sort.QUEUE,
        writes=writes,
        final_reads=drains,
        seen=seen,
        name_key=name_key,
        name_value=calls.values.text,
        unanswered=dequeues[is_unanswered],
    )


def _spell_value(values: Values, code: int) -> str:
    """Spells a value as a list would, which quotes a bare string."""
    text = values.text(code)
    return text if text.isdecimal() and text[0] != "0" else json_text(values.value(code))


def _from_transactions(txns: Transactions, is_final: Bool) -> tuple[list[Objects], list[Statement]]:
    steps = txns.steps[~txns.failed[txns.steps.txn]]
    accesses = Accesses(
        steps.txn.astype(np.int64), steps.key.astype(np.int64), steps.value.astype(np.int64)
    )
    is_append = steps.f == F.APPEND
    is_write = steps.f == F.WRITE
    of_list = isin(steps.key, steps.key[is_append])
    is_other = ~isin(steps.f, (F.READ, F.SCAN, F.APPEND, F.WRITE)) | (is_write & of_list)
    txns.skip(
        steps.txn[is_other], "with an update that neither writes a register nor appends to a list"
    )

    is_read = (steps.f == F.READ) & (is_final & txns.answered)[steps.txn]
    if txns.nil_is_unknown:
        is_read &= steps.value != NIL

    def name_value(code: int) -> str:
        return "nil" if code == NIL else txns.values.text(code)

    appends = accesses[is_append]
    list_reads = accesses[is_read & of_list]
    list_reads = list_reads[
        (list_reads.value == NIL) | txns.values.matching(r"^\[.*\]$", list_reads.value)
    ]
    seen = _split_lists(list_reads, appends, txns.values.text, partial(_list_members, txns.values))
    lists = Objects(
        sort=Sort.LIST,
        writes=appends,
        final_reads=list_reads,
        seen=seen,
        name_key=txns.keys.text,
        name_value=name_value,
    )

    writes = _keep_last(accesses[is_write])
    reads = accesses[is_read & ~of_list]
    initial = (NIL,) if txns.declared_initial is None else (NIL, txns.declared_initial)
    registers = Objects(
        sort=Sort.REGISTER,
        writes=writes,
        final_reads=reads,
        seen=reads,
        name_key=txns.keys.text,
        name_value=name_value,
        initial=initial,
    )
    return [lists, registers], txns.reasons


def _keep_last(writes: Accesses) -> Accesses:
    """Leaves out the writes that their own transaction overwrote."""
    backwards = writes[np.arange(len(writes))[::-1]]
    _, last = np.unique(combine_codes(backwards.at, backwards.key), return_index=True)
    return backwards[last]


def _list_members(values: Dictionary, code: int) -> list[str]:
    members = values.parsed(code)
    return list(map(json_text, members)) if isinstance(members, list) else []


def _split_lists(
    reads: Accesses,
    appends: Accesses,
    spell: Callable[[int], str],
    split: Callable[[int], list[str]],
) -> Accesses:
    """Returns a row for each appended element in each distinct result of a key."""
    code_of = {spell(code): code for code in np.unique(appends.value).tolist()}
    _, first = np.unique(combine_codes(reads.key, reads.value), return_index=True)
    lists = [
        [code_of[text] for text in split(code) if text in code_of]
        for code in reads.value[first].tolist()
    ]
    owners = reads[np.repeat(first, np.fromiter(map(len, lists), np.int64))]
    elements = np.array([code for members in lists for code in members], np.int64)
    return Accesses(owners.at, owners.key, elements)

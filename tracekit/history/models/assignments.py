"""Models of a single value, in which every operation is a guarded assignment.

An operation may take effect if the value satisfies its guard. It then keeps the value, replaces it,
or appends to it. `assignments_of` encodes this for whole columns at once.
"""

import json
import re
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, isin
from tracekit.history.canonical import json_text
from tracekit.history.models.actions import ANY, COMPUTED, Actions
from tracekit.history.models.model import Model
from tracekit.history.models.responses import (
    ACKNOWLEDGEMENTS,
    are_old_values,
    find_contradictions,
    yes_and_no,
)
from tracekit.history.models.values import ABSENT, Values, coded, frozen
from tracekit.history.operations import Operations, Outcome

_REGISTER = {"read": "read", "get": "read", "write": "write", "put": "write"}
_CONDITIONAL = _REGISTER | {"cas": "cas", "setnx": "setnx"}
_OPTIONS = {"result": ("auto", "old", "ignored")}

ASSIGNMENTS = (
    Model(
        "register",
        "one value: read, write",
        _REGISTER,
        options=_OPTIONS,
        begins=frozen,
        empty="nil",
        values="write: the value; read returns it, or null before the first write",
    ),
    Model(
        "cas-register",
        "one value: read, write, compare-and-set, setnx",
        _CONDITIONAL,
        options=_OPTIONS,
        begins=frozen,
        empty="nil",
        values="like register; cas: [old,new]; setnx: the value; both may return true or false",
    ),
    Model(
        "kv",
        "a value per key: get, put, append, delete, cas, setnx; "
        'an absent key reads as null or as ""',
        _CONDITIONAL | {"append": "append", "delete": "delete"},
        keyed=True,
        empty_is_absent=True,
        options=_OPTIONS,
        begins=frozen,
        empty="nil",
        values=(
            "like cas-register, with the key in the column `key`; "
            "append: the string to add to the end"
        ),
    ),
)
"""Smallest first. If several cover a history, they agree on it and the first is used."""

PLAIN_PAIR = re.compile(r"\[(null|0|[1-9][0-9]{0,17}),(null|0|[1-9][0-9]{0,17})\]")
"""Matches the usual argument of a cas, whose members need no parser."""

FUNCTIONS = ("read", "write", "cas", "append", "setnx", "delete")
READ, WRITE, CAS, APPEND, SETNX, DELETE = range(6)


def functions_of(operations: Operations, model: Model) -> NDArray[np.int8]:
    """Each operation's index in `FUNCTIONS`, or -1 if the model has no such function.

    The result is int8, with shape (m,).
    """
    column = operations.f
    if column is None or column.texts is None:
        return np.full(len(operations), -1, np.int8)
    names = [None if model.make else model.canonical(t) for t in column.texts.to_pylist()]
    table = [-1 if name is None else FUNCTIONS.index(name) for name in names]
    return np.array([*table, -1], np.int8)[np.where(column.filled, column.array, -1)]


def assignments_of(
    operations: Operations,
    model: Model,
    *,
    fail_asserts: bool,
    nil_any: bool,
    initial: str | None = None,
    result: str = "auto",
) -> Actions:
    """Encodes every operation as a guarded assignment.

    O(m), plus a loop over the distinct arguments of `cas`.

    Operations that neither change nor constrain the value are dropped: reads without a response,
    reads of nil under ``nil=any``, and failed operations. A `cas` or `setnx` that returns false
    asserts that the value was not the expected one. Under ``fail=asserts``, so does one that
    failed. A write that returns the old value is guarded by it, unless ``result=ignored``.
    """
    size = len(operations)
    function = functions_of(operations, model)
    ok = operations.outcome == Outcome.OK
    failed = operations.outcome == Outcome.FAIL
    invoked, returned, values = coded(operations)
    # Most recorders repeat the argument in the completion. Use that if the invocation is missing.
    lacks_invocation = operations.invoke < 0
    given = np.where(lacks_invocation & (invoked == ABSENT), returned, invoked)

    read = (function == READ) & ok
    write = (function == WRITE) & ~failed
    append = (function == APPEND) & ~failed
    delete = (function == DELETE) & ~failed
    conditional = (function == CAS) | (function == SETNX)

    # These operations cannot be judged.
    malformed = (function < 0) & ~failed
    needs_argument = write | append | (conditional & ~failed)
    lost = needs_argument & lacks_invocation & (given == ABSENT)
    swap = write & ok & ~lacks_invocation
    swap[swap] = ~isin(returned[swap], values.find("false", *ACKNOWLEDGEMENTS))
    if result == "ignored":
        returned = np.where(swap, ABSENT, returned)
    swap &= result == "old" or are_old_values(operations, swap, given, returned)
    contradictory, unread = find_contradictions(
        {"write": write & ok & ~swap, "append": append & ok}, given, returned, values
    )

    # The guard is `equals` or `differs`, and the assignment is `effect`.
    equals, differs, effect, argument = (np.full(size, ANY, np.int64) for _ in range(4))
    np.copyto(equals, returned, where=read | swap)
    np.copyto(effect, given, where=write)
    effect[append] = COMPUTED
    argument[append] = given[append]

    if delete.any():
        existed, was_absent = yes_and_no(delete & ok, given, returned, values)
        effect[delete & ~was_absent] = ABSENT
        equals[was_absent] = ABSENT
        # If no delete ever says no, true may be a mere acknowledgment.
        if was_absent.any() or not isin(returned[existed], values.find("true")).any():
            differs[existed] = ABSENT

    stored = given
    if conditional.any():
        expected, new = _expected_and_new(values, function, given)
        stored = np.where(conditional, new, given)
        refused, has_odd_response = _responses(function, ok, given, returned, values)
        refused |= conditional & failed & fail_asserts
        succeeded = conditional & ~failed & ~refused
        equals[succeeded] = expected[succeeded]
        effect[succeeded] = new[succeeded]
        # A refused cas whose argument is not a pair constrains nothing, because -1 is ANY.
        differs[refused] = expected[refused]

        # Without its invocation, a setnx that says yes does not show its value.
        says_yes = ok & isin(returned, values.find("true", "1"))
        lost |= (function == SETNX) & lacks_invocation & says_yes
        malformed |= succeeded & (expected < 0)
        contradictory |= has_odd_response
        conditional = succeeded | refused

    values, initial_code = values.with_text("null" if initial in (None, "any") else initial)
    if append.any():
        demanded = np.concatenate([equals[equals > ABSENT], differs[differs > ABSENT]])
        values = replace(values, demanded=demanded)
        malformed[append] = ~values.are_strings(given[append])
    malformed = (malformed | contradictory) & ~lost

    or_equals = np.full(size, ANY, np.int64)
    if model.empty_is_absent:
        or_equals[isin(equals, values.find('""'))] = ABSENT

    informative_read = read & ~(nil_any & (returned == ABSENT))
    is_kept = (informative_read | write | append | delete | conditional) & ~malformed & ~lost
    has_guard = (equals != ANY) | (differs != ANY)
    kept = np.flatnonzero(is_kept)
    # Most histories keep every operation, and need no copies.
    chosen = kept if len(kept) < size else slice(None)
    return Actions(
        operation=kept,
        equals=equals[chosen],
        or_equals=or_equals[chosen],
        differs=differs[chosen],
        effect=effect[chosen],
        argument=argument[chosen],
        start=operations.start[chosen],
        end=operations.end[chosen],
        malformed=np.flatnonzero(malformed),
        lost=np.flatnonzero(lost),
        values=values,
        initial=initial_code,
        given=np.where(function == READ, ANY, stored),
        contradictory=np.flatnonzero(contradictory & ~lost),
        checked=np.flatnonzero(is_kept & has_guard & (ok | failed)),
        unread=unread,
        writes_return_old=bool(swap.any()),
    )


def _expected_and_new(
    values: Values, function: NDArray[np.int8], given: Int64
) -> tuple[Int64, Int64]:
    """The value that each cas or setnx expects, and the one that it stores.

    The value is -1 if the argument of a cas is not a pair.
    """
    old = np.full(len(given), ABSENT)
    new = given.copy()
    cas = function == CAS
    distinct, pair_index = factorize(given[cas])
    pairs = np.array([_pair(values, int(code)) for code in distinct], np.int64).reshape(-1, 2)
    old[cas] = pairs[pair_index, 0]
    new[cas] = pairs[pair_index, 1]
    return old, new


def _responses(
    function: NDArray[np.int8], ok: Bool, given: Int64, returned: Int64, values: Values
) -> tuple[Bool, Bool]:
    """Which calls of cas and setnx returned no, and which returned neither yes nor no."""
    refused, unfit = np.zeros((2, len(ok)), np.bool_)
    for one in (CAS, SETNX):
        calls = ok & (function == one)
        yes, no = yes_and_no(calls, given, returned, values)
        yes |= calls & isin(returned, values.find(*ACKNOWLEDGEMENTS))
        if one == SETNX and yes.any() and not no.any():
            no = calls & (returned == ABSENT)  # SET with NX returns OK or null.
        refused |= no
        unfit |= calls & ~yes & ~no & (returned != ABSENT) & (returned != given)
    return refused, unfit


def _pair(values: Values, code: int) -> tuple[int, int]:
    """The two codes of an ``[old,new]`` pair; (-1, -1) if the value is not a pair."""
    if values.numbers is not None:
        return -1, -1
    text = values.texts[code]
    if plain := PLAIN_PAIR.fullmatch(text):
        return values.code(plain[1]), values.code(plain[2])
    try:
        pair: Any = json.loads(text)
    except ValueError, RecursionError:
        return -1, -1
    if not isinstance(pair, list) or len(pair) != 2:
        return -1, -1
    old, new = map(json_text, pair)
    return values.code(old), values.code(new)

"""Models of a single value, in which every operation is a guarded assignment.

An operation may take effect if the value satisfies its guard. It then keeps the value, replaces it, or appends to it.
`assignments_of` encodes this for whole columns at once.
"""

from __future__ import annotations

import json
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Bool, Int64, factorize, unique
from tracekit.history.canonical import json_text
from tracekit.history.models.actions import ANY, COMPUTED, Actions
from tracekit.history.models.model import Model
from tracekit.history.models.values import ABSENT, Values, coded, frozen
from tracekit.history.operations import Operations, Outcome

_REGISTER = {"read": "read", "get": "read", "write": "write", "put": "write"}

ASSIGNMENTS = (
    Model(
        "register",
        "one value: read, write",
        _REGISTER,
        begins=frozen,
        values="write: the value; read answers it, null before the first write",
    ),
    Model(
        "cas-register",
        "one value: read, write, compare-and-set",
        _REGISTER | {"cas": "cas"},
        begins=frozen,
        values="as register; cas: [old,new]",
    ),
    Model(
        "kv",
        'a value per key: get, put, append, compare-and-set; an absent key reads as null or as ""',
        _REGISTER | {"cas": "cas", "append": "append"},
        keyed=True,
        empty_is_absent=True,
        begins=frozen,
        values="as cas-register, at the key of the column `key`; append: text that goes behind the value",
    ),
)
"""Smallest first. If several cover a history, they agree on it and the first is used."""

FUNCTIONS = ("read", "write", "cas", "append")
READ, WRITE, CAS, APPEND = range(4)


def functions_of(operations: Operations, model: Model) -> NDArray[np.int8]:
    """int8, shape (m,): each operation's index in `FUNCTIONS`, or -1 if the model has no such function."""
    column = operations.f
    if column is None or column.texts is None:
        return np.full(len(operations), -1, np.int8)
    names = [None if model.make else model.canonical(t) for t in column.texts.to_pylist()]
    table = [-1 if name is None else FUNCTIONS.index(name) for name in names]
    return np.array([*table, -1], np.int8)[np.where(column.present, column.values, -1)]


def assignments_of(
    operations: Operations, model: Model, *, fail_asserts: bool, nil_any: bool, initial: str | None = None
) -> Actions:
    """Encodes every operation as a guarded assignment. O(m), plus a loop over the distinct arguments of `cas`.

    Operations that neither change nor constrain the value are dropped: reads without a response, reads of nil under
    ``nil=any``, and failed operations. Under ``fail=asserts``, a failed `cas` stays and asserts that the value
    differed.
    """
    function = functions_of(operations, model)
    outcome = operations.outcome
    invoked, returned, values = coded(operations)
    n = len(operations)
    equals, differs, effect, argument = (np.full(n, ANY, np.int64) for _ in range(4))
    wrong = np.zeros(n, np.bool_)
    # Most recorders repeat the written value in the completion. Use that if the invocation is missing.
    written = np.where((operations.invoke < 0) & (invoked == ABSENT), returned, invoked)
    lost = (operations.invoke < 0) & (written == ABSENT)
    read = (function == READ) & (outcome == Outcome.OK)
    equals[read] = returned[read]
    write = (function == WRITE) & (outcome != Outcome.FAIL)
    effect[write] = written[write]
    append = (function == APPEND) & (outcome != Outcome.FAIL)
    effect[append], argument[append] = COMPUTED, written[append]
    distinct, of = factorize(written[append])
    wrong[append] |= ~np.array([values.is_text(int(code)) for code in distinct], np.bool_)[of]
    cas = (function == CAS) & ((outcome != Outcome.FAIL) | fail_asserts)
    wrong |= _cas(values, cas, outcome, (written, invoked, returned), (equals, differs, effect))
    kept = (read & ~(nil_any & (returned == ABSENT))) | write | append | cas
    wrong &= kept & (outcome != Outcome.FAIL) & ~lost
    lost &= write | append | ((function == CAS) & (outcome != Outcome.FAIL))
    wrong |= (function < 0) & (outcome != Outcome.FAIL)
    where = np.flatnonzero(kept & ~wrong & ~lost)
    or_equals = np.full(n, ANY, np.int64)
    if model.empty_is_absent and '""' in values.codes:
        or_equals[equals == values.codes['""']] = ABSENT
    if append.any():
        values = values.demanding(unique(np.concatenate([equals[where], differs[where]])).tolist())
    values, began = values.with_text("null" if initial in (None, "any") else initial)
    return Actions(
        where,
        equals[where],
        or_equals[where],
        differs[where],
        effect[where],
        argument[where],
        operations.start[where],
        operations.end[where],
        np.flatnonzero(wrong),
        np.flatnonzero(lost),
        values,
        initial=began,
        given=written,
    )


def _cas(
    values: Values,
    cas: Bool,
    outcome: NDArray[np.int8],
    columns: tuple[Int64, Int64, Int64],
    out: tuple[Int64, Int64, Int64],
) -> Bool:
    """Encodes the compare-and-sets. Returns those whose argument is not a pair, or whose result is invalid."""
    written, invoked, returned = columns
    equals, differs, effect = out
    wrong = np.zeros(len(cas), np.bool_)
    places = np.flatnonzero(cas)
    distinct, of = factorize(written[places])
    pairs = np.array([_pair(values, int(code)) for code in distinct], np.int64).reshape(-1, 2)
    old, new = pairs[of, 0], pairs[of, 1]
    wrong[places] = old < 0
    ok = outcome[places] == Outcome.OK
    true = values.codes.get("true", -1)
    answer = returned[places]
    fits = (answer == ABSENT) | (answer == invoked[places]) | (answer == written[places]) | (answer == true)
    wrong[places] |= ok & ~fits
    failed = outcome[places] == Outcome.FAIL
    # A failed cas whose argument is not a pair constrains nothing, because -1 is ANY.
    equals[places] = np.where(failed, ANY, old)
    differs[places] = np.where(failed, old, ANY)
    effect[places] = np.where(failed, ANY, new)
    return wrong


def _pair(values: Values, code: int) -> tuple[int, int]:
    """The two codes of an ``[old,new]`` pair; (-1, -1) if the value is not a pair."""
    if values.numbers is not None:
        return -1, -1
    try:
        pair: Any = json.loads(values.texts[code])
    except (ValueError, RecursionError):
        return -1, -1
    if not isinstance(pair, list) or len(pair) != 2:
        return -1, -1
    old, new = map(json_text, pair)
    return values.code(old), values.code(new)

"""What the responses of updates mean.

Recorders differ, so it is decided for each function from all of its calls.

A response may be missing, repeat the argument (as Jepsen's do), acknowledge the call, or say yes or
no. Every function here takes the codes of one column of `Values`, and a mask of the successful
calls of one function.
"""

from collections.abc import Mapping

import numpy as np

from tracekit.base.arrays import Bool, Int64, combine_codes, factorize, isin, min_by_group
from tracekit.history.models.values import ABSENT, Values
from tracekit.history.operations import NEVER, Operations

ACKNOWLEDGEMENTS = ("true", '"ok"', '"OK"', '"Ok"', "ok", "OK", '"STORED"', '"success"')
"""Responses that say no more than the outcome does."""
UNMAP_RESULTS = "if writes return something else, such as the old value, map only reads' results"
"""What to do about a response that does not fit its write. The log may well be right."""


def all_repeat(calls: Bool, given: Int64, returned: Int64) -> bool:
    """Whether every recorded response repeats its argument."""
    return not (calls & (returned != given) & (returned != ABSENT)).any()


def contradicting(calls: Bool, given: Int64, returned: Int64, values: Values) -> tuple[Bool, bool]:
    """Finds the calls that only need an acknowledgement, but whose response does not fit.

    It also returns whether any response is left unread.

    A response does not fit if it is false, or if it names another value although the recorder
    repeats arguments. If most responses name another value, they are something that the model does
    not define, such as a version or a length.
    """
    other = calls & (returned != given) & (returned != ABSENT)
    if not other.any():
        return other, False
    other &= ~isin(returned, values.find(*ACKNOWLEDGEMENTS))
    refused = other & isin(returned, values.find("false"))
    if are_exceptions(other & ~refused, calls & (returned == given) & (returned != ABSENT)):
        return other, False
    return refused, True


def find_contradictions(
    updates: Mapping[str, Bool], given: Int64, returned: Int64, values: Values
) -> tuple[Bool, tuple[str, ...]]:
    """Applies `contradicting` to the successful calls of each kind of update.

    Returns the calls that are contradictory, and the updates whose responses are not checked.
    """
    contradictory = np.zeros(len(given), np.bool_)
    unchecked = []
    for name, calls in updates.items():
        is_contradictory, are_ignored = contradicting(calls, given, returned, values)
        contradictory |= is_contradictory
        if are_ignored:
            unchecked.append(name)
    return contradictory, tuple(unchecked)


def are_old_values(operations: Operations, writes: Bool, given: Int64, returned: Int64) -> bool:
    """Whether some successful writes seem to return the values that they replaced.

    They do if their results vary, unlike a status, and most had been written to their key by then.
    """
    has_result = writes & (returned != ABSENT)
    other = has_result & (returned != given)
    if 2 * other.sum() < max(int(has_result.sum()), 1) or np.ptp(returned[writes]) == 0:
        return False
    pairs = combine_codes(np.tile(operations.keys[0], 2), np.concatenate([given, returned]))
    written, result = np.split(factorize(pairs)[1], 2)
    first_write = min_by_group(written, operations.start, len(pairs), NEVER)
    was_written = other & (first_write[result] <= operations.end)
    return bool(2 * was_written.sum() >= other.sum())


def are_exceptions(other: Bool, repeating: Bool) -> bool:
    """Whether the responses that name another value are too few to be the recorder's habit."""
    return int(np.count_nonzero(other)) <= max(int(np.count_nonzero(repeating)), 1)


def yes_and_no(calls: Bool, given: Int64, returned: Int64, values: Values) -> tuple[Bool, Bool]:
    """Which calls say yes (true or 1), and which say no (false or 0).

    This is for calls that may say whether they changed anything.
    """
    if all_repeat(calls, given, returned):
        return np.zeros_like(calls), np.zeros_like(calls)
    yes, no = (
        calls & isin(returned, values.find(*texts)) for texts in (("true", "1"), ("false", "0"))
    )
    if (calls & ~yes & ~no & (returned == given) & (returned != ABSENT)).any():
        # The recorder repeats arguments, so a 0 or a 1 is one of them.
        return yes & (returned != given), no & (returned != given)
    return yes, no

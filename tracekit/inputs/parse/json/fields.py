"""Checks the fields of parsed JSON records as they are read.

A reader skips a record that raises `MALFORMED`.
"""

MALFORMED = (AttributeError, LookupError, TypeError, ValueError)
"""The exceptions raised by a record that is not JSON or has an unexpected shape."""


def typed[T](value: object, kind: type[T]) -> T:
    """Returns the value, or raises TypeError if it has another type.

    A bool does not count as an int.
    """
    if type(value) is not kind:
        raise TypeError(kind)
    return value


def natural(value: object) -> int:
    """Returns an integer in [0, 2^62), so that the sum of two fits an int64.

    Raises ValueError for anything else.
    """
    if type(value) is not int or not 0 <= value < 1 << 62:
        raise ValueError(value)
    return value

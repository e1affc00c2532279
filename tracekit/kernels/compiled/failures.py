"""How compiled code reports what would be an exception in Python."""

from enum import IntEnum


class Failure(IntEnum):
    """Why a compiled function stopped early. It returns 0 if it did not."""

    OUT_OF_MEMORY = 1
    OUT_OF_RANGE = 2

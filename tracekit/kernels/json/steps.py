"""Splits JSON such as ``[["r", 1, null], ["w", 2, 3]]`` into the members of its steps."""

import numpy as np
from numpy.typing import NDArray

from tracekit.kernels.engine import kernel

OPEN, CLOSE, OPEN_MAP, CLOSE_MAP, COMMA, COLON, QUOTE, ESCAPE = b'[]{},:"\\'
PUNCTUATION = (OPEN, CLOSE, OPEN_MAP, CLOSE_MAP, COMMA, COLON)
BLANKS = tuple(b" \t\n\r")
MEMBERS = 4


@kernel
def split_list(
    text: bytes, members_out: NDArray[np.uint8], ends_out: NDArray[np.int64], first: int
) -> int:
    """Splits one list, and stores its members from number `first` on.

    Returns how many steps it has, or -1.
    """
    # The depth is 1 between steps, 2 between the members of a step, and more inside a member.
    size = ends_out[first]
    member = first
    depth = previous = 0
    quoted = escaped = spaced = False
    for at in range(len(text)):
        byte = int(text[at])
        if quoted:
            quoted = escaped or byte != QUOTE
            escaped = not escaped and byte == ESCAPE
        elif byte in BLANKS:
            spaced = True
            continue
        elif depth < 2:
            if byte == OPEN and (previous == 0 or (depth == 1 and previous != CLOSE)):
                depth += 1
            elif depth == 1 and byte == CLOSE and previous != COMMA:
                depth = 0
            elif not (depth == 1 and byte == COMMA and previous == CLOSE):
                return -1
            previous = byte
            continue
        elif depth == 2 and byte in (COMMA, CLOSE, CLOSE_MAP):
            member += 1
            few = member % MEMBERS == 1
            full = member % MEMBERS == 0
            if (
                size == ends_out[member - 1]
                or byte == CLOSE_MAP
                or (few if byte == CLOSE else full)
            ):
                return -1
            ends_out[member] = size
            while byte == CLOSE and member % MEMBERS != 0:
                member += 1
                ends_out[member] = size
            depth = depth - int(byte == CLOSE)
            previous = byte
            continue
        elif spaced and previous not in PUNCTUATION and byte not in PUNCTUATION:
            return -1
        else:
            depth += int(byte in (OPEN, OPEN_MAP)) - int(byte in (CLOSE, CLOSE_MAP))
            quoted = byte == QUOTE
        members_out[size] = byte
        size = size + 1
        previous = byte
        spaced = False
    return (member - first) // MEMBERS if depth == 0 and previous == CLOSE else -1


@kernel
def split_lists(
    text: bytes,
    offsets: NDArray[np.int64],
    members_out: NDArray[np.uint8],
    ends_out: NDArray[np.int64],
    sizes_out: NDArray[np.int64],
) -> int:
    """Splits the lists between the offsets.

    It does not check that the members are valid JSON. O(bytes).

    members_out, ends_out: the members without whitespace, and their offsets from 0. Each step has
        `MEMBERS` of them, and those that it lacks are empty.
    sizes_out: the number of steps in each list; -1 unless all its elements are lists of two to four
        members.
    Returns the number of all steps.
    """
    steps = 0
    for row in range(len(sizes_out)):
        sizes_out[row] = split_list(
            text[offsets[row] : offsets[row + 1]], members_out, ends_out, MEMBERS * steps
        )
        steps += max(sizes_out[row], 0)
    return steps

"""Finds the lines that continue the line above: stack traces, and indented details."""

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, concat
from tracekit.english.trouble import CHAINED, EXCEPTION, GO_FRAME, IN_STACK
from tracekit.inputs.lines.levels import Level, read_levels
from tracekit.inputs.lines.times import STAMPED
from tracekit.trace.columns import matching

_TRACEBACK = r"^Traceback \(most recent"
_ABOVE_SOURCE = r"^_[_ ]* .* _+$|^\w+ = |^E |^\S+\.py:\d+: "
"""Matches the lines below which pytest lists a test's source code."""
_TESTERS_LINE = r"^\s+(?:\w+\.go:\d+: |--- |\.\.\. Passed)"


def find_heads(lines: pa.Array) -> Int64:
    """Returns, for each line, the position of the line that it belongs to. That may be its own."""
    continues = np.zeros(len(lines), np.bool_)
    is_unusual = matching(lines, rf"^(?:\s|{IN_STACK}|{EXCEPTION}|{_TRACEBACK})")
    if is_unusual.any():  # Only these lines and their neighbors need a closer look.
        near = np.flatnonzero(is_unusual | np.roll(is_unusual, 1) | np.roll(is_unusual, -1))
        continues[near] = _find_continuations(lines.take(near))
    heads: Int64 = np.maximum.accumulate(np.where(continues, 0, np.arange(len(lines))))
    return heads


def _find_continuations(lines: pa.Array) -> Bool:
    is_exception = matching(lines, EXCEPTION)
    is_traceback = matching(lines, _TRACEBACK)
    continues = matching(lines, IN_STACK) | (is_exception & ~_of_line_above(is_exception))
    continues[:-1] |= matching(lines, GO_FRAME)[1:]  # Go prints the function above its frame.
    continues[_find_logged(lines, is_traceback)] = True

    # Indentation counts only below a timestamp or in a stack trace, since some logs indent all lines.
    is_indented = matching(lines, r"^\s")
    margin = np.maximum.accumulate(np.where(is_indented, 0, np.arange(len(lines))))
    ends_traceback = _of_line_above(is_indented & is_traceback[margin])
    unclear = np.flatnonzero((is_indented | ends_traceback) & ~continues & ~is_traceback)
    above = margin[unclear]
    may_continue = (continues | is_traceback | ends_traceback)[above]
    may_continue |= matching(lines.take(above), f"{STAMPED}|{_ABOVE_SOURCE}")
    continues[unclear] = may_continue & ~matching(lines.take(unclear), f"{STAMPED}|{_TESTERS_LINE}")
    return continues


def _of_line_above(flags: Bool) -> Bool:
    return concat(False, flags[:-1])


def _find_logged(lines: pa.Array, is_traceback: Bool) -> Int64:
    """Python prints an uncaught exception by itself, so the line above may be about anything."""
    starts = np.flatnonzero(is_traceback[1:]) + 1
    if not len(starts):
        return starts
    above = lines.take(starts - 1)
    is_chained = matching(above, CHAINED)
    return starts[is_chained | (read_levels(above) >= Level.WARN)]


def find_causes(lines: pa.Array, heads: Int64) -> Int64:
    """Returns, at each head, the position of the last exception in its stack trace; else -1."""
    below = np.flatnonzero(heads != np.arange(len(heads)))
    stacks = lines.take(below)
    is_cause = matching(
        stacks, rf"{EXCEPTION}|^(?:\w+\.)*[A-Z]\w+: |^\s*Caused by: \S|^\s+\d: \pL+ "
    )
    is_cause = is_cause | matching(lines.take(below - 1), "^Caused by:$")  # as Rust prints it
    causes = np.full(len(heads), -1)
    causes[heads[below[is_cause]]] = below[is_cause]
    return causes


def find_frames(lines: pa.Array, heads: Int64) -> Bool:
    """Returns which lines of stack traces show the program's code, and not what happened."""
    below = np.flatnonzero(heads != np.arange(len(heads)))
    stacks = lines.take(below)
    is_code = matching(stacks, IN_STACK) & ~matching(stacks, r"^\s*Caused by: ")
    is_code[:-1] |= matching(stacks, GO_FRAME)[1:]

    # Python indents the source lines below the name of their file.
    is_indented = matching(stacks, r"^\s{4}") & (np.diff(below, prepend=0) == 1)
    above = np.maximum.accumulate(np.where(is_indented, 0, np.arange(len(below))))
    is_frame = np.zeros(len(lines), np.bool_)
    is_frame[below] = is_code | matching(stacks, r'^\s+File "')[above]
    return is_frame

"""Where in a program's source an event happened, if the program has recorded that."""

from tracekit.trace.trace import Trace

FUNCTION = "code.functions"
"""The column with the stack, from the inside out and separated by commas."""
FILE = "code.file"
"""The column with the file of the innermost function."""


def describe_place(functions: str, file: str) -> str:
    """Returns words such as ``setTerm (called from RequestVote), in raft.go``, or nothing."""
    stack = functions.split(",")
    place = stack[0]
    if stack[-1] != place:
        place += f" (called from {stack[-1]})"
    return ", in ".join(filter(None, (place, file)))


def place_of(trace: Trace, row: int) -> str:
    """Describes the place of an event."""
    if FUNCTION not in trace:
        return ""
    file = trace.columns[FILE].at(row) if FILE in trace else None
    return describe_place(str(trace.columns[FUNCTION].at(row) or ""), str(file or ""))

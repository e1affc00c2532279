"""Pictures a wrong timestamp as a table.

The table shows the timestamps that it follows from, what it should be, and what it is.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from tracekit.execution import Execution

NOTES = {
    "Lamport": (
        "A Lamport clock is a counter. It must grow with each event and across each message."
    ),
    "hybrid": (
        "A hybrid clock is a physical time and a counter. "
        "It must grow with each event and across each message."
    ),
    "vector": (
        "A vector clock counts, for each process, the events in an event's causal past. "
        "An event takes the component-wise maximum of the previous vector and the received one, "
        "and then increments its own component."
    ),
}


def comparison(
    execution: Execution,
    sort: str,
    row: int,
    stamps: Mapping[int, Sequence[object]],
    expected: Sequence[object],
    columns: Sequence[str],
) -> dict[str, Any]:
    """The data for `Violation.moment`.

    sort: a key of `NOTES`.
    stamps: the components of the timestamp of `row` and of its causes, by row. Each component has
        one of `columns`.
    """
    trace = execution.trace
    event = execution.trace.event(row)

    def cells(values: Sequence[object], name: str, mark: str = "") -> dict[str, Any]:
        return {
            column: {
                "text": str(value),
                "event": name,
                "wrong": mark == "wrong" and recorded != right,
                "right": mark == "right" and recorded != right,
            }
            for column, value, recorded, right in zip(
                columns, values, stamps[row], expected, strict=True
            )
        }

    def role(cause: int) -> str:
        if cause == execution.messages.send_of[row]:
            return "the message from"
        return "the previous event" if trace.process[cause] == trace.process[row] else "the event"

    rows = {
        f"{role(at)} {trace.event(at)}": cells(stamp, trace.event(at))
        for at, stamp in stamps.items()
        if at != row
    }
    label = f"so {event} should have" if rows else f"{event} should have"
    rows[label] = cells(expected, "", "right")
    rows[f"but {event} has"] = cells(stamps[row], event, "wrong")
    title = f"The {sort} clock of {event}"
    return {
        "picture": "table",
        "title": title,
        "note": NOTES[sort],
        "columns": list(columns),
        "rows": rows,
    }

"""fastlin's histories of one concurrent object.

They have ``# queue``, and then lines of method, value, start time and end time.

As fastlin specifies (github.com/solarrabbit99/fastlin), the value -1 means "empty". If one
operation ends exactly when another starts, the end comes first.
"""

import re
from pathlib import Path

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, isin
from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import coded, constant
from tracekit.inputs.parse.lines import numbered_lines
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.trace.building.assemble import assemble
from tracekit.trace.columns import Column
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

NAME = "fastlin"
MODELS = {"queue": "queue", "stack": "stack", "priorityqueue": "priority-queue:order=max"}
METHODS = {"enq": "enqueue", "deq": "dequeue"} | {
    m: m for m in ("push", "pop", "peek", "insert", "poll")
}
"""The name of each method in a trace."""
ADDING = ("enq", "push", "insert")
EMPTY = -1
_HEADER = re.compile(rb"#\s*(queue|stack|priorityqueue)[ \t]*\r?(?:\n|$)")
_LINE = re.compile(
    r"[ \t]*([a-z_]+)[ \t]+(-?[0-9]{1,18})[ \t]+([0-9]{1,18})[ \t]+([0-9]{1,18})[ \t\r]*"
)


def can_read(path: Path, head: bytes) -> bool:
    """Whether the first line names a type that fastlin knows."""
    return _HEADER.match(head) is not None


def read(path: Path) -> list[Trace]:
    """Reads the file's history, with two events for each operation.

    The format has no clients, so each operation gets its own. `index` ranks the events by time,
    ends before starts. The time has no unit, and is kept as `time`.

    Raises
    ------
    TracekitError: TK201 if the first line does not name a known type.
    """
    data = read_text(path)
    header = _HEADER.match(data)
    if header is None:
        raise wrong_format(
            path, NAME, first_line(data), "# queue, # stack or # priorityqueue as the first line"
        )

    rejects = Ledger(path.name, NAME, data)
    rejects.use([1])
    rejects.ignore(rejects.unexplained(r"^\s*#"))
    rows: list[tuple[str, str, str, str]] = []
    lines: list[int] = []
    for number, raw in numbered_lines(data):
        line = raw.decode()
        match = _LINE.fullmatch(line)
        if match is None:
            if line.strip() and not line.lstrip().startswith("#"):
                rejects.doubt([number])
                rejects.add(
                    number, "the line does not have a method, a value, a start and an end", line
                )
        elif match[1] not in METHODS:
            rejects.add(number, "unknown method", line)
        elif int(match[3]) >= int(match[4]):
            rejects.add(number, "the operation does not end after its start", line)
        else:
            rows.append((match[1], match[2], match[3], match[4]))
            lines.append(number)
    return [_trace(path, MODELS[header[1].decode()], rows, np.array(lines, np.int64), rejects)]


def _trace(
    path: Path, model: str, rows: list[tuple[str, str, str, str]], lines: Int64, rejects: Ledger
) -> Trace:
    methods = [row[0] for row in rows]
    numbers = np.array([row[1:] for row in rows], np.int64).reshape(-1, 3)

    # Operation k becomes the invocation 2k and the completion 2k + 1.
    operation = np.repeat(np.arange(len(rows)), 2)
    is_invoke = np.arange(2 * len(rows)) % 2 == 0
    time = numbers[:, 1:].reshape(-1)
    value = numbers[operation, 0]
    # At equal times, ends come before starts. Equal events get equal ranks.
    _, ranks = np.unique(2 * time + is_invoke, return_inverse=True)

    # A value that is added is an argument. Any other is a result, which only the completion has.
    is_adding = isin(methods, ADDING)[operation] if rows else np.zeros(0, np.bool_)
    has_value = is_adding | (~is_invoke & (value != EMPTY))

    columns = {
        "process": coded([f"op{line}" for line in lines.tolist()], operation),
        "kind": Column((~is_invoke).astype(np.int32), None, pa.array(["invoke", "ok"])),
        "index": Column(ranks),
        "time": Column(time),
        "f": coded([METHODS[method] for method in methods], operation),
        "value": Column(value, has_value),
        "source": constant(path.name, len(operation)),
        "line": Column(lines[operation]),
    }
    trace = assemble(
        columns,
        at=str(path),
        path=str(path),
        run=Run(model=model),
        inferred=(
            "each operation has its own client, because the file names no clients",
            "at equal times, an end comes before a start, as in fastlin",
        ),
    )
    return rejects.close(trace, Clues(suspect=r"\d\s+\d+\s*$"))


FORMAT = Format(
    name=NAME,
    summary="fastlin's histories of a queue, stack or priority queue",
    can_read=can_read,
    read=read,
    example="# queue\nenq 2 0 1",
)

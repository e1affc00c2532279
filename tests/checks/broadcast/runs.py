"""Three processes that deliver one log of messages, driven by a seed; some of them go wrong."""

from random import Random
from typing import Any

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

Row = dict[str, Any]
PROCESSES = ("a", "b", "c")
WHOLE = Run(n=3, coverage={name: {"start": True, "end": True} for name in PROCESSES})


def row(process: str, name: str, message: Any = None, kind: str = "internal") -> Row:
    told = {} if message is None else {"broadcast.message": message}
    return {"process": process, "kind": kind, "name": f"broadcast.{name}", **told}


def run(seed: int, mistakes: bool) -> list[Row]:
    """Each process broadcasts; it delivers the log, may leave out messages, and after a restart may
    repeat some.
    """
    draw = Random(seed)
    name = draw.choice([int, str])
    log = [name(i) for i in range(3)]
    rows = [
        row(process, "broadcast", message) for process, message in zip(PROCESSES, log, strict=True)
    ]
    reached = dict.fromkeys(PROCESSES, 0)
    for _ in range(draw.randrange(25)):
        process = draw.choice(PROCESSES)
        dice = draw.random()
        if mistakes and draw.random() < 0.2:
            rows.append(row(process, "deliver", name(draw.randrange(len(log) + 2))))
        elif dice < 0.2:
            log.append(name(len(log)))
            rows.append(row(process, "broadcast", log[-1]))
        elif dice < 0.3:
            rows.append(row(process, "restart", kind="restart"))
            reached[process] = draw.randint(0, reached[process])
        elif reached[process] < len(log):
            if dice < 0.9:
                rows.append(row(process, "deliver", log[reached[process]]))
            reached[process] += 1
    return rows


def trace(rows: list[Row], run: Run = WHOLE) -> Trace:
    """The rows as a trace; three processes, recorded whole, unless said otherwise."""
    builder = TraceBuilder((), run)
    for fields in rows:
        builder.add(fields)
    return builder.build()


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"broadcast.{name}"].run(Execution(trace), Options())

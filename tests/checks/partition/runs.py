"""Two partitions, a producer, a group of two consumers and one of its own, driven by a seed; some
of them go wrong.
"""

from random import Random
from typing import Any

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import Trace

Row = dict[str, Any]
GROUPS = {"c1": "g", "c2": "g", "c3": "h"}


def row(
    process: str, name: str, partition: Any = "t/0", offset: int | None = None, record: Any = None
) -> Row:
    """One event of a partition; names as in the vocabulary, or restart."""
    if name == "restart":
        return {"process": process, "kind": "restart", "name": "restart"}
    told = {"name": partition, "offset": offset, "record": record, "group": GROUPS.get(process)}
    fields = {f"partition.{field}": value for field, value in told.items() if value is not None}
    return {"process": process, "kind": "internal", "name": f"partition.{name}", **fields}


def run(seed: int, mistakes: bool) -> list[Row]:
    """Records are appended, and each group reads them; partitions change hands, and what was read
    may come again.
    """
    draw = Random(seed)
    # offsets; some are left out, some never acknowledged
    logs: dict[str, list[int]] = {"t/0": [0], "t/1": [5]}
    owner = {
        (group, name): f"c{1 + k}" if group == "g" else "c3"
        for group in "gh"
        for k, name in enumerate(logs)
    }
    reached = dict.fromkeys(owner, 0)
    rows = [row(consumer, "assign", name) for (_, name), consumer in owner.items()]
    for _ in range(draw.randrange(50)):
        turn = draw.choice(list(owner))
        dice = draw.random()
        group, name = turn
        log = logs[name]
        consumer = owner[turn]
        if mistakes and draw.random() < 0.2:
            offset = draw.randrange(10)
            rows.append(
                row(
                    draw.choice(list(GROUPS)),
                    "deliver",
                    name,
                    offset,
                    offset + (draw.random() < 0.2),
                )
            )
        elif dice < 0.4:
            log.append(log[-1] + draw.choice((1, 1, 2)))
            rows += [row("w", "append", name, log[-1], log[-1])] * (draw.random() < 0.8)
        elif dice < 0.5:
            again = draw.random()
            if again < 0.6:
                rows.append(row(consumer, "revoke", name))
                owner[turn] = draw.choice([other for other, its in GROUPS.items() if its == group])
            elif again < 0.8:  # it gets all its partitions anew
                rows.append(row(consumer, "restart"))
                rows += [
                    row(consumer, "assign", its)
                    for (_, its), who in owner.items()
                    if who == consumer and its != name
                ]
            rows.append(row(owner[turn], "assign", name))
            reached[turn] = draw.randint(0, reached[turn])
        elif reached[turn] < len(log):
            offset = log[reached[turn]]
            rows += [row(consumer, "deliver", name, offset, offset)] * draw.choice((1, 1, 1, 2))
            reached[turn] += 1
    return rows


def trace(rows: list[Row], indexed: bool = True) -> Trace:
    """The rows as a trace; indexed: in the order of one recorder."""
    builder = TraceBuilder(())
    for i, fields in enumerate(rows):
        builder.add({**fields, "index": i} if indexed else fields)
    return builder.build()


def check(trace: Trace, name: str) -> CheckResult:
    return checks()[f"partition.{name}"].run(Execution(trace), Options())

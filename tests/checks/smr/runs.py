"""Seeded runs of a replicated state machine, and the results of its checks."""

import random
from typing import Any

from tracekit.execution import Execution, Options
from tracekit.registry import checks
from tracekit.results import CheckResult
from tracekit.trace.trace import Trace

Row = dict[str, Any]
SMR = [name for name in checks() if name.startswith("smr.")]


def results(trace: Trace) -> dict[str, CheckResult]:
    execution = Execution(trace)
    return {name: checks()[name].run(execution, Options()) for name in SMR}


def copies(seed: int, mistakes: bool) -> list[Row]:
    """Three copies apply one log, with restarts, checkpoints and states taken over; some go
    wrong.
    """
    draw = random.Random(seed)
    requests = [draw.choice(["r1", "r2", "r3", "r4", f"s{i}"]) for i in range(draw.randrange(1, 9))]
    log = [
        (f"do {request}", request) if draw.random() < 0.9 else ("no-op", None)
        for request in requests
    ]
    states: dict[str, tuple[int, tuple[str, ...]]] = dict.fromkeys("abc", (0, ()))
    rows: list[Row] = []

    def tell(process: str, name: str, kind: str = "internal", **fields: Any) -> None:
        index, done = states[process]
        told = {"smr.index": index, "smr.state": " ".join(done), **fields}
        rows.append(
            {"process": process, "kind": kind, "name": f"smr.{name}"}
            | {k: v for k, v in told.items() if v is not None}
        )

    for name in states:
        tell(name, "init")
    for _ in range(draw.randrange(25)):
        process = draw.choice("abc")
        wrong = mistakes and draw.random() < 0.2
        index, done = states[process]
        dice = draw.random()
        if dice < 0.75 and index < len(log):
            at = index if not wrong else draw.randrange(len(log))
            command, request = log[at] if not wrong or draw.random() < 0.7 else ("do x", "x")
            executed = request is not None and (
                request not in done or (wrong and draw.random() < 0.5)
            )
            if executed:
                done = (*done, str(request))
            states[process] = (at + 1, done)
            flag = None if request is None or (executed and draw.random() < 0.5) else executed
            tell(
                process,
                "apply",
                **{"smr.command": command, "smr.request": request, "smr.executed": flag},
            )
        elif dice < 0.85:
            back = draw.choice([(0, ()), states[process]])
            states[process] = back
            hidden = (
                {"smr.index": None, "smr.state": None}
                if draw.random() < 0.3 and back[0] == 0
                else {}
            )
            tell(process, "restart", "restart", **hidden)
            if wrong:
                states[process] = (draw.randrange(index + 1), back[1])
        elif dice < 0.9:
            other = states[draw.choice("abc")]
            if other[0] >= index:
                states[process] = other
                tell(process, "install")
    return rows

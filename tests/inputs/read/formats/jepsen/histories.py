"""Short ways to write Jepsen histories, as log lines or as EDN, and to analyze them."""

from pathlib import Path

from tracekit import analyze
from tracekit.api.result import Result

HEADER = "2025-01-02 03:04:05,678{GMT}\tINFO\t[jepsen test runner] jepsen.core: Running test:\n"


def lines(calls: str, prefix: str = "", gap: str = "\t") -> str:
    """``0 write 1; 1 read nil > 1``: one call after the other, each with its result if that
    differs.
    """
    text = ""
    for call in calls.split(";"):
        process, f, values = call.strip().split(" ", 2)
        argument, _, result = values.partition(" > ")
        for kind, value in (("invoke", argument), ("ok", result or argument)):
            text += prefix + gap.join([process, f":{kind}", f":{f}", value]) + "\n"
    return text


def maps(calls: str) -> str:
    parts = (line.split("\t") for line in lines(calls).splitlines())
    return "".join(
        f"{{:process {p}, :type {kind}, :f {f}, :value {value}}}\n" for p, kind, f, value in parts
    )


def judge(path: Path, text: str, **options: str) -> Result:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return analyze(path, **options)  # type: ignore[arg-type]


def anomalies(result: Result) -> set[str]:
    return {violation.anomaly for check in result.required for violation in check.violations}


SENT = "; ".join(f'0 send [[:send "k" {n}]] > [[:send "k" [{2 * n} {n}]]]' for n in (1, 2, 3))


def polls(process: int, *batches: str) -> str:
    """Each batch is the digits of its records, whose offsets are twice as large."""
    records = (" ".join(f"[{2 * int(n)} {n}]" for n in batch) for batch in batches)
    return "; ".join(f'{process} poll [[:poll]] > [[:poll {{"k" [{some}]}}]]' for some in records)


ASSIGNED = f'{SENT}; 2 assign ["k"]; {polls(2, "123")}; 1 assign ["k"]'


def numbered(text: str, first: int) -> str:
    return "".join(
        f"{{:index {index}, {line[1:]}\n" for index, line in enumerate(text.splitlines(), first)
    )

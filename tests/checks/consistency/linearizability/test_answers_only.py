"""Histories with one line after each call, against all the moments at which the calls may have
begun.
"""

import random
from itertools import product
from pathlib import Path

from tests.oracle.linearizability import Op, linearizable
from tests.support.selection import Search
from tracekit.analysis.whole import analyze
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.results import CheckResult

Row = tuple[str, str, int, int]
MAPPING = """
[csv]
[operation]
process = "client"
f = "call"
argument = "value"
answer = "value"
end = { column = "second", unit = "s" }
[run]
model = "register:initial=0"
"""


def judged(folder: Path, rows: list[Row]) -> CheckResult:
    (folder / "h.csv").write_text(
        "client,call,value,second\n" + "".join(",".join(map(str, r)) + "\n" for r in rows)
    )
    (folder / "h.toml").write_text(MAPPING)
    (trace,) = read_mapped(folder / "h.csv", folder / "h.toml")
    (result,) = analyze(trace, check="consistency.linearizable").required
    return result


def by_definition(rows: list[Row]) -> str:
    starts = [
        range(max((r[3] for r in rows[:k] if r[0] == row[0]), default=0) + 1, row[3] + 1)
        for k, row in enumerate(rows)
    ]
    answers = {
        linearizable(
            [
                Op(f, v, v, "ok", start, end)
                for (_, f, v, end), start in zip(rows, chosen, strict=True)
            ],
            initial=0,
        )
        for chosen in product(*starts)
    }
    if all(answers):
        return "holds"
    if any(answers):
        return "unknown"
    return "violated"


def test_a_verdict_without_start_times_covers_all_possible_ones(
    tmp_path: Path, search: Search
) -> None:
    rng = random.Random(1)
    seen = set()
    for _ in search.trials(60):
        writes = rng.sample(range(1, 6), 2)
        calls = [
            ("write", k)
            if k in writes
            else ("read", rng.choice([0, *(w for w in writes if w < k + 2)]))
            for k in range(1, 6)
        ]
        rows = [(rng.choice("abc"), f, value, end) for end, (f, value) in enumerate(calls, 1)]
        seen.add(verdict := by_definition(rows))
        assert judged(tmp_path, rows).verdict == verdict, rows
    if search.is_full:
        assert len(seen) == 3


def test_a_call_may_begin_in_the_second_of_the_previous_response(tmp_path: Path) -> None:
    result = judged(
        tmp_path,
        [("a", "write", 1, 1), ("b", "read", 1, 5), ("a", "write", 2, 5), ("b", "read", 1, 6)],
    )
    assert result.verdict == "unknown" and "a slow call may explain it" in result.reasons[0]

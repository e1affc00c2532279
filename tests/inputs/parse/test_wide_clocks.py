"""Vector clocks of many processes: finding them in a log, reading them, and recovering the order
from them.
"""

import json
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pytest

from tracekit import read_trace
from tracekit.inputs.parse.json import cells as json_cells
from tracekit.inputs.parse.regex import matches
from tracekit.inputs.parse.regex.expressions import compile_expression
from tracekit.inputs.read.formats.shiviz import DELIMITER, EXPRESSIONS
from tracekit.kernels.order import recovery
from tracekit.order.program import ProgramOrder
from tracekit.order.vector_clocks import recovered
from tracekit.report.html.lists import lists_as_json
from tracekit.report.html.packing import plain
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.columns import Column, ListColumn

LINES = [
    "x",
    'a {"a":1}',
    'b {"b":2} {}',
    "é",
    "",
    'é {"é":3} µs',
    "1234567890 y",
    '{"a":1} a z',
    "=== 1 ===",
    "{",
]
OTHER_EXPRESSIONS = [
    r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)", r"(?<a>.+)(?<b>.+)", r"(?<a>.)(?<b>.*)$", r"(?<a>x)?(?<b>\d*)",
    r"\b(?<a>\w+)\b|(?<b>{)", r"(?<a>.*)\n(?<b>.*)\n", r"(?<a>[^{\n]{2,})", r"(?<a>é+)", DELIMITER,
]  # fmt: skip


def gossip(random: Random, processes: int, messages: int) -> list[tuple[str, dict[str, int]]]:
    """Each event's process and clock."""
    clocks: dict[str, dict[str, int]] = {f"n{number}": {} for number in range(processes)}
    events = []
    for _ in range(messages):
        source, target = random.sample(list(clocks), 2)
        for name in (source, target):
            clock = clocks[name]
            clock |= {
                other: tick for other, tick in clocks[source].items() if tick > clock.get(other, 0)
            }
            clock[name] = clock.get(name, 0) + 1
            events.append((name, dict(clock)))
    return events


def trace_of(events: list[tuple[str, dict[str, int]]], processes: int) -> Any:
    names = [f"n{number}" for number in range(processes)]
    builder = TraceBuilder(names)
    for name, clock in events:
        builder.add(
            {
                "process": name,
                "kind": "internal",
                "vclock": [clock.get(other, 0) for other in names],
            }
        )
    return builder.build()


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("pattern", [*EXPRESSIONS, *OTHER_EXPRESSIONS])
def test_the_kernel_finds_the_matches_that_re2_finds(pattern: str) -> None:
    def listed(found: matches.Matches) -> list[Any]:
        return [
            (span, [found.of(name, k) for name in found.groups])
            for k, span in enumerate(found.spans.tolist())
        ]

    random = Random(pattern)
    expression = compile_expression(pattern, (), "")
    for lines in [LINES, [line for line in LINES if line.isascii()]] * 4:
        data = ("skipped\n" + "\n".join(random.choices(lines, k=random.randint(2, 12)))).encode()
        found = (
            matches._search_by_kernel(expression, data, 8, len(data)) if expression.local else None
        )
        assert found is not None or pattern not in (*EXPRESSIONS[:4], OTHER_EXPRESSIONS[0])
        assert found is None or listed(found) == listed(
            matches._search(expression, data, 8, len(data))
        )


def test_a_search_that_takes_too_many_steps_is_left_to_re2() -> None:
    data = b"a" * 500
    assert (
        matches._search_by_kernel(compile_expression(EXPRESSIONS[0], (), ""), data, 0, len(data))
        is None
    )


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    "odd", ["", '"n1":2,"n1":3', '"\\u006e1":4', '"n1":-1', '"n1":1.0', f'"n1":{2**62}', '"":1']
)
def test_clocks_read_in_bulk_equal_those_parsed_line_by_line(
    odd: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rows = [
        {"process": name, "kind": "internal", "vclock": clock}
        for name, clock in gossip(Random(1), 40, 20)
    ]
    lines = [*map(json.dumps, rows), f'{{"process":"n1","kind":"internal","vclock":{{{odd}}}}}']
    path = tmp_path / "run.jsonl"
    path.write_text("\n".join(lines) + "\n")
    by_line = read_trace(path)
    monkeypatch.setattr(json_cells, "BULK_FROM", 0)
    in_bulk = read_trace(path)
    assert (in_bulk.processes, in_bulk.set_aside) == (by_line.processes, by_line.set_aside)
    assert [*map(in_bulk.fields, range(len(lines)))] == [*map(by_line.fields, range(len(lines)))]


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize("seed", range(100))
def test_avoiding_comparisons_hides_no_contradiction(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    random = Random(seed)
    events = gossip(random, 8, 40)
    for _ in range(seed % 4):  # A process forgets another, or overrates it, from some event on.
        start = random.randrange(80)
        other = f"n{random.randrange(8)}"
        change = random.choice([-9, -1, 1, 3])
        for name, clock in events[start : start + random.choice([1, 80])]:
            if name == events[start][0]:
                clock[other] = max(clock.get(other, 0) + change, 0)
    trace = replace(trace_of(events, 8), complete=seed % 3 == 0)
    plain_way = recovered.Contradictions.of(trace, ProgramOrder.of(trace))
    monkeypatch.setattr(recovered, "FEW_PROCESSES", 0)
    avoiding = recovered.Contradictions.of(trace, ProgramOrder.of(trace))
    for name in ("rows", "components", "others", "chain"):
        assert getattr(avoiding, name).tolist() == getattr(plain_way, name).tolist()


def test_an_event_is_compared_with_few_others_however_many_it_learns_of(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    trace = trace_of(gossip(Random(1), 40, 150), 40)
    at_most = recovery.at_most
    calls: list[int] = []
    monkeypatch.setattr(recovered, "kernels", lambda name, work: recovery)
    monkeypatch.setattr(
        recovery, "at_most", lambda *arguments: calls.append(1) or at_most(*arguments)
    )
    recovered.Contradictions.of(trace, ProgramOrder.of(trace))
    assert len(calls) < 2 * len(trace)


@pytest.mark.parametrize("largest", [0, 9, 1000, 2**53 - 1, 2**53, -1])
def test_the_report_writes_lists_as_the_json_encoder_does(largest: int) -> None:
    random = Random(1)
    offsets = np.cumsum([0, 0, 1, 199, 200, 201, 1200])
    column = ListColumn(
        offsets,
        Column(np.array([random.choice([0, largest // 7, largest]) for _ in range(offsets[-1])])),
    )
    rows = np.array([5, 0, 3, 4, 1, 2])
    expected = [
        json.dumps(plain(column.at(row)), ensure_ascii=False, separators=(",", ":")) for row in rows
    ]
    assert lists_as_json(column, rows) == expected

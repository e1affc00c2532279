"""Grouping logs into runs agrees with comparing each log with every earlier group."""

from dataclasses import replace
from random import Random

import pytest

from tracekit.inputs.assemble import grouping
from tracekit.trace.builder import TraceBuilder


def plain_groups(
    recorded: list[frozenset[str]], mentioned: list[frozenset[str]]
) -> list[list[int]]:
    def fits(log: int, group: list[int]) -> bool:
        is_related = any(
            mentioned[log] & recorded[other] or mentioned[other] & recorded[log] for other in group
        )
        return is_related and not any(recorded[log] & recorded[other] for other in group)

    groups: list[list[int]] = []
    for log in range(len(recorded)):
        related = [group for group in groups if fits(log, group)]
        groups = [group for group in groups if group not in related]
        groups.append(sorted([log, *(member for group in related for member in group)]))
    return sorted(groups)


def test_groups_agree_with_a_naive_grouping(monkeypatch: pytest.MonkeyPatch) -> None:
    random = Random(0)
    empty = TraceBuilder().build()
    logs = [replace(empty) for _ in range(10)]
    for _ in range(300):
        recorded = [frozenset(random.sample("abcdefg", random.randrange(3))) for _ in logs]
        mentioned = [
            frozenset(random.sample("abcdefg", random.randrange(3))) - own for own in recorded
        ]
        monkeypatch.setattr(
            grouping, "_recorded_processes", dict(zip(logs, recorded, strict=True)).get
        )
        monkeypatch.setattr(
            grouping, "_mentioned_processes", dict(zip(logs, mentioned, strict=True)).get
        )
        groups = [[logs.index(log) for log in group] for group in grouping.group_into_runs(logs)]
        assert groups == plain_groups(recorded, mentioned)

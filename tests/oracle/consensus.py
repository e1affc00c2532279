"""Consensus by definition (Fischer, Lynch & Paterson 1985, section 2): one pair of decisions, one
input at a time.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from typing import Any

Row = Mapping[str, Any]


def _values(rows: Sequence[Row], name: str) -> list[tuple[int, int]]:
    return [
        (r["consensus.instance"], r["consensus.value"])
        for r in rows
        if r["name"] == f"consensus.{name}"
    ]


def disagreeing(rows: Sequence[Row]) -> int:
    """Instances on which two processes decided differently."""
    pairs = combinations(_values(rows, "decide"), 2)
    return len({a[0] for a, b in pairs if a[0] == b[0] and a[1] != b[1]})


def never_proposed(rows: Sequence[Row]) -> int:
    """Decisions for what nobody had proposed."""
    return sum(decision not in _values(rows, "begin") for decision in _values(rows, "decide"))


def same_beginning(one: Sequence[Row], other: Sequence[Row]) -> dict[str, int]:
    """The most first events of each process that are the same in both and need no others; found by
    taking away.
    """
    runs = [
        {name: [r for r in rows if r["process"] == name] for name in "abcd"}
        for rows in (one, other)
    ]
    counts = {}
    for name in "abcd":
        pairs = list(zip(*(run[name] for run in runs), strict=False))
        said = [_says(a) == _says(b) for a, b in pairs]
        counts[name] = said.index(False) if False in said else len(said)
    while found := next(_without_cause(runs, counts), None):
        counts[found[0]] = found[1]
    return counts


def _without_cause(
    runs: Sequence[Mapping[str, Sequence[Row]]], counts: Mapping[str, int]
) -> Iterator[tuple[str, int]]:
    """Receives among the first events of whose messages the sends are not; each by its process and
    place.
    """
    for run in runs:
        sends = [
            (r["message"], place < counts[name])
            for name, rows in run.items()
            for place, r in enumerate(rows)
            if r["kind"] == "send"
        ]
        outside = {message for message, inside in sends if not inside}
        for name, rows in run.items():
            for place, row in enumerate(rows[: counts[name]]):
                if row["kind"] == "receive" and row["message"] in outside:
                    yield name, place


def _says(row: Row) -> dict[str, Any]:
    return {name: value for name, value in row.items() if name != "message"}

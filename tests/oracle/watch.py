"""The guarantees of a watch by brute force."""

from itertools import combinations
from typing import NamedTuple

Step = tuple[int, str | None]
"""A revision, and the key that changed; None for a progress notification."""


class Watch(NamedTuple):
    key: str
    prefix: bool
    start: int
    steps: list[Step]

    def covers(self, key: str) -> bool:
        return key.startswith(self.key) if self.prefix else key == self.key


def repeated(watch: Watch) -> set[Step]:
    return {a for a, b in combinations(watch.steps, 2) if a == b and a[1]}


def passed(step: Step, revision: int) -> bool:
    return revision < step[0] if step[1] else revision <= step[0]


def goes_back(watch: Watch) -> bool:
    early = any(key and revision < watch.start for revision, key in watch.steps)
    return early or any(
        passed(a, b[0]) if b[1] else b[0] < a[0] for a, b in combinations(watch.steps, 2)
    )


def foreign(watch: Watch) -> list[Step]:
    return [(revision, key) for revision, key in watch.steps if key and not watch.covers(key)]


def misses(watch: Watch, changes: list[Step]) -> bool:
    return any(
        revision >= watch.start if watch.start else not passed(watch.steps[0], revision)
        for revision, key in changes
        if key and watch.covers(key) and (revision, key) not in watch.steps
        if any(passed(step, revision) for step in watch.steps)
    )

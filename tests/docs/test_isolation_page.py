"""docs/start/isolation.md says what happens."""

import re
from pathlib import Path

from tracekit.checks.consistency.ladder import IMPLIES

PAGE = (Path(__file__).parents[2] / "docs/start/isolation.md").read_text()


def test_the_documented_hierarchy_matches_the_code() -> None:
    rows = [
        [re.findall("`(.+?)`", cell) for cell in row]
        for row in re.findall(r"(?m)^\| (`.*`) \| (`.*`) \|$", PAGE)
    ]
    listed = {level: weaker for levels, weaker in rows for level in levels}
    assert {
        f"isolation.{level}": tuple(f"isolation.{name}" for name in listed[level])
        for level in listed
    } == {name: weaker for name, weaker in IMPLIES.items() if name.startswith("isolation.")}

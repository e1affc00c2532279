"""Boundary cases as text.

``testdata/CHECK.txt`` holds those of one check, separated by blank lines:

    # Two leaders in different terms are fine.                  what the case shows
    --complete                                                  options, if any
    n1 raft.become_leader raft.term=1                           events, as in tests/support/examples.py
    n2 raft.become_leader raft.term=2
    ----
    holds                                                       the expected result

The result is ``holds``, ``unknown``, ``not-applicable``, or a line ``violated: ANOMALY at EVENT``
for each violation. ``not-applicable`` stands for the UNKNOWN of a check that was asked for and
found no case to examine.
A last line ``assumption broken`` says that the check reports a broken assumption of the protocol.
After the result, ``says: WORDS`` quotes a violation, a reason or the remark, and ``shows: EVENT ...``
lists the witness of a violation.

Options:

    --complete          every process is declared recorded from start to end
    --cut               the file has no end marker
    --skew 5ms, --settle 1s, --budget 1s, --never EXPR, --inevitable EXPR, --monitor FILE.py    as on the command line
"""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import tracekit
from tests.support.examples import recording
from tracekit.base.statements import facts_of

TESTS = Path(__file__).parents[1]


@dataclass(frozen=True)
class Case:
    file: Path
    line: int
    title: str
    text: str
    expected: str

    @property
    def check(self) -> str:
        return self.file.stem

    def run(self) -> tracekit.CheckResult | None:
        options = [shlex.split(line) for line in self.text.splitlines() if line.startswith("--")]
        keywords = {
            name.removeprefix("--"): value[0] if value else True for name, *value in options
        }
        if "monitor" in keywords:
            keywords["monitors"] = self.file.parent / keywords.pop("monitor")
        trace = recording(self.text, complete=not keywords.pop("cut", False))
        results = tracekit.analyze(trace, check=self.check, **keywords).checks
        return next((result for result in results if result.check == self.check), None)

    def result(self) -> str:
        """What the check finds, in the form of `expected`."""
        result = self.run()
        if result is None:
            return "not-applicable"
        details = re.findall(r"(?m)^(says|shows): (.*)", self.expected)
        lines = [f"{kind}: {detail_of(result, kind, wanted)}" for kind, wanted in details]
        return "\n".join([*verdict_of(result), *lines])


def verdict_of(result: tracekit.CheckResult) -> list[str]:
    lines = [f"violated: {v.anomaly} at {v.events[-1].event}" for v in result.violations]
    had_no_case = any(facts_of(reason).get("asked") for reason in result.reasons)
    lines = lines or ["not-applicable" if had_no_case else result.verdict]
    if result.broken_assumptions:
        lines.append("assumption broken")
    return lines


def sentences_of(result: tracekit.CheckResult) -> list[str]:
    return [*(v.summary for v in result.violations), *result.reasons, result.remark]


def witnesses_of(result: tracekit.CheckResult) -> list[str]:
    return [" ".join(step.event for step in v.events) for v in result.violations]


def detail_of(result: tracekit.CheckResult, kind: str, wanted: str) -> str:
    """Returns the wanted detail if the result has it, or else all that it has of that kind."""
    if kind == "shows":
        return wanted if wanted in witnesses_of(result) else " | ".join(witnesses_of(result))
    text = " | ".join(sentences_of(result))
    return wanted if wanted in text else text


def cases(folder: Path = TESTS) -> Iterator[Case]:
    for file in sorted(folder.glob("**/testdata/*.txt")):
        content = file.read_text("utf-8")
        for block in re.finditer(r"(?m)(?:^.+\n?)+", content):
            line = content.count("\n", 0, block.start()) + 1
            parts = re.fullmatch(r"((?:#.*\n)+)((?:.+\n)+)----\n((?:.+\n?)+)", block[0])
            assert parts, f"{file}:{line}: a case is a comment, events, ---- and the result"
            yield Case(file, line, parts[1], parts[2], parts[3].strip())

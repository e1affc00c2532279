"""Words the violations of a rule, each with the lines of its id."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from tracekit.analysis.ids.model import list_ids
from tracekit.analysis.ids.owners import Mentions
from tracekit.analysis.ids.rules import Form, Rule
from tracekit.analysis.ids.steps import StepLines
from tracekit.analysis.ids.stories import Stories
from tracekit.base.arrays import Int64, concat
from tracekit.base.statements import Statement
from tracekit.base.words import count, duration, listed, time_of_day
from tracekit.results import Cause, CheckResult, Violation, WitnessEvent

ANOMALY = "rule-broken"
MAX_LINES = 20
NAMED_WRITERS = 3


class Findings:
    """Collects the result of one rule. It counts one violation per id, and describes `most`."""

    def __init__(self, stories: Stories, rule: Rule, steps: Sequence[StepLines], most: int) -> None:
        self.most = max(most, 1)
        self.stories = stories
        self.journal = stories.journal
        self.rule = rule
        self.first = steps[0]
        self.second = steps[-1]
        self.result = CheckResult(
            {"ids": len(stories.names)}, method="the lines of each id", facts={"rule": rule.text}
        )

    def note(self, **more: Sequence[object]) -> None:
        """Appends to the result's tuples, leaving out what is empty or already there."""
        for name, values in more.items():
            known = getattr(self.result, name)
            added: dict[str, Any] = {
                name: (*known, *(one for one in values if one and one not in known))
            }
            self.result = replace(self.result, **added)

    def block_pass(self, why: Statement, advice: str = "") -> None:
        """Adds a reason why the rule cannot be said to hold."""
        self.note(reasons=[why], tried=[advice])

    def accuse(self, lines: Mentions) -> None:
        """Adds the lines at which the rule is certainly broken."""
        self.note(violations=self._describe_all(lines.firsts))
        self.result = replace(self.result, violations_total=len(lines.firsts))

    def suspect(self, lines: Mentions, why: Statement, advice: str) -> None:
        """Adds the lines at which the rule only seems broken."""
        if suspected := self._describe_all(lines.firsts):
            self.note(suspected=suspected)
            self.block_pass(why.reworded(f"But {why}.").after_finding(suspected[0].summary), advice)

    def _describe_all(self, lines: Mentions) -> list[Violation]:
        described = range(min(len(lines), self.most))
        violations = [self._describe(lines.ids[at], lines.rows[at]) for at in described]
        if len(lines) > 1:
            others = list_ids(self.stories.name_some(lines.ids)[1:], len(lines) - 1)
            summary = f"{violations[0].summary} The same goes for {others}."
            violations[0] = replace(violations[0], summary=summary)
        return violations

    def _describe(self, number: int, row: int) -> Violation:
        name = self.stories.names[number].as_py()
        partners = self.second.mentions.rows_of(number)
        predicate, proof = self._explain(row, partners[partners != row])
        events = tuple(map(self._as_event, proof))

        own = self.stories.mentions.rows_of(number)
        shown = _choose_lines(own, proof)
        extent = (
            f"the {len(own):,}" if len(shown) == len(own) else f"{len(shown)} of the {len(own):,}"
        )
        intro = (
            f"These are {extent} lines with that id:"
            if len(own) > 1
            else "This is the only line with that id:"
        )
        story = Cause(
            "lines-of-id", intro, self._name_writer(proof[-1]), tuple(map(self._as_event, shown))
        )
        subject = f"Id {name}" if name.isdecimal() else name
        rivals = tuple(event.event for event in events[:-1])
        return Violation(
            ANOMALY,
            f"{subject} {predicate}.",
            events,
            facts={"id": name},
            rivals=rivals,
            cause=story,
        )

    def _explain(self, row: int, partners: Int64) -> tuple[str, list[int]]:
        """Returns what an id did, and the rows that show it. The last one breaks the rule."""
        form = self.rule.form
        has_step = f"has {self.first.name}"
        second = self.second.name
        later = partners[partners > row]
        if form is Form.NEVER:
            return f"{has_step} in {self._name_writer(row)}", [row]
        if form is Form.NEVER_BOTH:
            return f"has both {self.first.name} and {second}", sorted([row, *partners[:1]])
        if form is Form.AT_MOST_ONCE:
            return self._count_repeats(np.sort(concat(partners, row))), [partners[0], row]
        if form is Form.ONLY_AFTER:
            too_late = concat(later, self._keep_below(partners, row))
            if not len(too_late):
                return f"{has_step} without an earlier {second}", [row]
            delay = self._measure(row, too_late[0])
            return f"{has_step}{delay} before {second}", [too_late[0], row]
        if self.rule.within_ns is None:
            return f"{has_step} without a later {second}", [row]
        overdue = f"{has_step} without {second} within {duration(self.rule.within_ns)}"
        if len(later) and (delay := self._measure(row, later[0])):
            return f"{overdue}; it came after{delay}", [row, later[0]]
        return overdue, [row]

    def _keep_below(self, rows: Int64, row: int) -> Int64:
        """Returns those of some rows whose lines are further down in the file of another."""
        file = self.journal.file
        rank = self.journal.rank
        below: Int64 = rows[(file[rows] == file[row]) & (rank[rows] > rank[row])]
        return below

    def _count_repeats(self, rows: Int64) -> str:
        times = "twice" if len(rows) == 2 else f"{len(rows):,} times"
        writers = [
            self.journal.writers[code] for code in dict.fromkeys(self.journal.writer[rows].tolist())
        ]
        if len(writers) > NAMED_WRITERS:
            writers = [count(len(writers), "service")]
        return f"has {self.first.name} {times}, logged {listed([f'by {name}' for name in writers])}"

    def _measure(self, earlier: int, later: int) -> str:
        gap = int(self.journal.times[later] - self.journal.times[earlier])
        return f" {duration(gap)}" if gap > 0 and self.journal.is_timed[later] else ""

    def _name_writer(self, row: int) -> str:
        return self.journal.writers[int(self.journal.writer[row])]

    def _as_event(self, row: int) -> WitnessEvent:
        line = self.stories.line_at(row)
        text = line.step if line.time_ns is None else f"{time_of_day(line.time_ns)}  {line.step}"
        return WitnessEvent(
            line.event, text, line.source, None if line.text == line.step else line.text
        )


def _choose_lines(own: Int64, proof: Sequence[int]) -> Int64:
    """Returns an id's rows. Of many, it keeps those nearest to the proof and to either end."""
    anchors = np.searchsorted(own, [own[0], *proof, own[-1]])
    distances = np.abs(np.arange(len(own))[:, None] - anchors).min(axis=1)
    return own[np.sort(np.argsort(distances, kind="stable")[:MAX_LINES])]

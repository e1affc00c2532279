"""Decides a rule for all ids at once.

Each form first finds the lines at which the rule seems broken. Then each *doubt* takes away those
that the logs do not prove. What is left is violated, and what was taken away is UNKNOWN.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from tracekit.analysis.ids.converted import find_lost_wording, may_have_logged
from tracekit.analysis.ids.findings import Findings
from tracekit.analysis.ids.order import Order
from tracekit.analysis.ids.owners import Mentions
from tracekit.analysis.ids.rules import Form, Rule
from tracekit.analysis.ids.steps import StepLines
from tracekit.analysis.ids.stories import Stories
from tracekit.base.arrays import Bool, Int64, combine_codes, isin, order_by
from tracekit.base.statements import Statement, Why
from tracekit.base.words import count
from tracekit.english.headers import shorten_line
from tracekit.execution import Options
from tracekit.inputs.parse.values import Values
from tracekit.inputs.settings import Settings
from tracekit.results import CheckResult

MILLISECOND = 10**6
MAX_QUOTED = 120
USUAL_SHARE = 3 / 4
MIN_USUAL = 3
"""A wording is usual if this share of a step's ids have it, and at least this many."""
COMPLETE = "--complete, if the logs have every line of the run"
END_LINE = "end that file with a line feed, if its last id is not cut off"
REPAIR_ROW = "repair that row, whose cells do not fit the header; put a cell with a comma in quotes"
ANOTHER_PER = (
    "log the id in such lines too, or choose a --per that finds it; if they are another step, "
    "write a longer phrase that leaves them out"
)


class DoubtedLines(NamedTuple):
    """Why some of the lines at which a rule seems broken prove nothing, and what would help."""

    applies: Bool
    why: Statement
    advice: str


class Judge:
    """Decides one rule."""

    def __init__(
        self,
        stories: Stories,
        rule: Rule,
        steps: Sequence[StepLines],
        settings: Settings,
        options: Options,
    ) -> None:
        self.stories = stories
        self.journal = stories.journal
        self.rule = rule
        self.steps = steps
        self.settings = settings
        gaps = [log.losses for log in self.journal.logs if log.losses]
        gaps += [gap for step in steps for gap in step.gaps]
        self.gap = Statement(Why.INPUT_SKIPPED, gaps[0]) if gaps else self._find_lost_phrase()
        self.lines = steps[0].mentions
        self.partners = steps[-1].mentions
        self.findings = Findings(stories, rule, steps, options.listed)
        self.skew_ns = options.skew_ns

    def decide(self) -> CheckResult:
        """Returns the rule's verdict, with its evidence."""
        findings = self.findings
        for sentence in self.stories.owners.idle:
            findings.block_pass(Statement(Why.NOTHING_EXAMINED, sentence))
        if not len(self.stories.names):
            return findings.result

        may_match_nothing = self.rule.form in (Form.NEVER, Form.NEVER_BOTH)
        for step in self.steps:
            self._question_step(step, may_match_nothing)
        if self.gap:
            findings.block_pass(self.gap)
        if not self.lines or not self.partners:
            return findings.result

        is_broken, doubts = self._find_broken()
        doubted = []
        for doubt in doubts:
            doubted.append((self.lines[is_broken & doubt.applies], doubt))
            is_broken = is_broken & ~doubt.applies
        proven = self.lines[is_broken]
        findings.accuse(proven)
        for lines, doubt in doubted:
            findings.suspect(lines[~isin(lines.ids, proven.ids)], doubt.why, doubt.advice)
        return findings.result

    def _find_lost_phrase(self) -> Statement | None:
        """Says if a phrase may have been in the lines that were converted to events without it."""
        if not any(log.lacks_wording for log in self.journal.logs):
            return None
        for phrase in (phrase for step in self.steps for phrase in step.unmatched):
            if may_have_logged(self.stories.trace, phrase):
                text = (
                    f'"{phrase}" matches no event, but may be in the original logs; analyze those'
                )
                return Statement(Why.INPUT_SKIPPED, text)
        for phrase in (phrase for step in self.steps for phrase in step.step):
            if template := find_lost_wording(self.stories.trace, phrase):
                text = f'converting dropped "{phrase}" from "{template}"; analyze the original logs'
                return Statement(Why.INPUT_SKIPPED, text)
        return None

    def _can_only_help(self, step: StepLines) -> bool:
        """Whether more lines of a step could not break the rule, as with the B that must follow."""
        needs_partner = self.rule.form in (Form.FOLLOWED_BY, Form.ONLY_AFTER)
        return needs_partner and step is not self.steps[0] and bool(step.mentions)

    def _question_step(self, step: StepLines, may_match_nothing: bool) -> None:
        block_pass = self.findings.block_pass
        for phrase, near in step.near_spellings.items():
            sentence = f'no line has "{phrase}"; did you mean "{near}"?'
            correction = f'replace "{phrase}" with "{near}"'
            block_pass(Statement(Why.NOTHING_EXAMINED, sentence, step=correction))
        if len(step.strays) and not self._can_only_help(step):
            lines = count(len(step.strays), "line")
            claim = f"{step.name} is in {lines} without a known id"
            reason = self._cite(Why.FIELD_MISSING, claim, step.strays[:1])
            block_pass(reason, self._advise_on_stray(step.strays[0]))
        elif not (step.mentions or may_match_nothing or step.near_spellings):
            text = (
                f"{step.name} matches no line, so it may be misspelled, or its log may be missing"
            )
            block_pass(Statement(Why.NOTHING_EXAMINED, text))

    def _advise_on_stray(self, row: int) -> str:
        if row in self.journal.torn_rows:
            return END_LINE
        is_damaged = self.journal.ask_tables(lambda table: table.is_damaged & table.is_csv)
        return REPAIR_ROW if is_damaged[row] else ANOTHER_PER

    def _cite(self, why: Why, claim: str, rows: Int64) -> Statement:
        """Returns a reason that gives some lines as its examples."""
        places = [self.journal.place(row) for row in rows]
        quotes = tuple(f" ({shorten_line(self.journal.quote(row), MAX_QUOTED)})" for row in rows)
        examples = [place + quote for place, quote in zip(places, quotes, strict=True)]
        return Statement(why, f"{claim}, such as {' and '.join(examples)}", quoted=quotes)

    def _find_broken(self) -> tuple[Bool, list[DoubtedLines]]:
        if self.rule.form is Form.AT_MOST_ONCE:
            return self._find_repeated()
        if self.rule.form in (Form.NEVER, Form.NEVER_BOTH):
            return isin(self.lines.ids, self.partners.ids), []

        order = Order(self.journal, self.lines, self.partners, self.skew_ns, self.settings.order)
        self.findings.note(rests_on=order.assumptions)
        if self.rule.form is Form.ONLY_AFTER:
            is_broken = ~order.has_earlier()
            of_extent = self._doubt_start(order)
        else:
            if self.rule.within_ns is not None and order.untimed:
                self.findings.block_pass(order.untimed)
            is_broken = ~order.has_later(self.rule.within_ns)
            of_extent = self._doubt_end(order)
        rounded = self._doubt_coarse_times(order, is_broken)
        doubts = [rounded, *self._doubt_absence(order, is_broken), *of_extent]
        return is_broken | rounded.applies, doubts

    @property
    def _by_lines(self) -> str:
        """The step that lets the lines decide the order. That option reads a file from the top."""
        is_newest_first = any(log.table.numbers[0] < 0 for log in self.journal.logs)
        return (
            "put the oldest line first and add --order lines"
            if is_newest_first
            else "--order lines"
        )

    def _doubt_coarse_times(self, order: Order, is_broken: Bool) -> DoubtedLines:
        """Finds the lines that would obey the rule only because their times are rounded."""
        needs_earlier = self.rule.form is Form.ONLY_AFTER
        is_reversed = order.is_broken_as_written(self.rule.within_ns, needs_earlier=needs_earlier)
        text = "the times are rounded, and a service may have logged its step late"
        advice = "log finer times, or add --skew 1s if steps may be logged that late"
        if np.ptp(self.journal.file) == 0:
            is_reversed &= self.settings.order is None
            if self.rule.within_ns is None:
                advice = f"{self._by_lines}, if the rows order the steps; otherwise --order times"
        return DoubtedLines(is_reversed & ~is_broken, Statement(Why.ORDER_UNKNOWN, text), advice)

    # A step that is there twice

    def _find_repeated(self) -> tuple[Bool, list[DoubtedLines]]:
        ids = self.lines.ids
        is_repeated = _repeats(ids)
        if not is_repeated.any():
            return is_repeated, []

        doubts = list(self._doubt_wordings())
        is_copy = self._find_copies(self.lines)
        if self.settings.repeats == "drop":
            is_repeated &= ~is_copy
        elif self.settings.repeats is None and is_copy.any():
            # With coarse times, a step that really happens twice gives equal lines too.
            resolutions = self.journal.spread([log.resolution_ns for log in self.journal.logs])
            is_precise = resolutions <= MILLISECOND
            is_suspicious = (is_precise & self.journal.is_timed)[self.lines.rows]
            is_suspicious |= self._find_copies(self.stories.mentions).mean() >= 1 / 2
            why = Statement(Why.AMBIGUOUS, "the lines are identical, so one may be a copy")
            advice = (
                "--repeats keep, if no line was logged or collected twice; otherwise --repeats drop"
            )
            doubts.append(DoubtedLines(is_copy & is_suspicious, why, advice))
        return is_repeated, doubts

    def _find_copies(self, lines: Mentions) -> Bool:
        texts = Values.of_texts(self.journal.texts.take(lines.rows)).codes
        return _repeats(
            lines.ids, texts, self.journal.times[lines.rows], self.journal.events[lines.rows]
        )

    def _doubt_wordings(self) -> Iterator[DoubtedLines]:
        """If most ids have the word in two kinds of line, these probably report one step."""
        ids = self.lines.ids
        rows = self.lines.rows
        wording = [self.stories.find_wordings(rows)]
        if (kind := self.stories.trace.get("span.kind")) is not None:
            wording.append(kind.array[self.journal.events[rows]] + 1)
        is_new = ~_repeats(ids, *wording)
        distinct = self.lines[is_new]
        with_several = distinct[_repeats(distinct.ids)].firsts
        _, sizes = np.unique(combine_codes(*wording)[is_new], return_counts=True)
        usual_wordings = np.count_nonzero(
            sizes >= max(USUAL_SHARE * len(distinct.firsts), MIN_USUAL)
        )
        if usual_wordings > 1 and len(self.steps[0].step) == 1:
            examples = distinct.rows_of(with_several.ids[0])[:2]
            claim = "most ids have it in different kinds of line"
            advice = 'a "quoted phrase" that only one kind of line has'
            yield DoubtedLines(is_new, self._cite(Why.AMBIGUOUS, claim, examples), advice)

    # A step that is not there

    def _doubt_absence(self, order: Order, is_broken: Bool) -> Iterator[DoubtedLines]:
        step = self.steps[-1]
        everywhere = np.ones(len(self.lines), np.bool_)
        if step.near_spellings:
            yield DoubtedLines(
                everywhere, Statement(Why.AMBIGUOUS, "the rule may be misspelled"), ""
            )
        if self.gap:
            yield DoubtedLines(everywhere, self.gap, "")
        if order.obstacle:
            advice = "" if order.untimed else "--skew 25ms, if the logs are in one time zone"
            yield DoubtedLines(order.has_unordered(), order.obstacle, advice)
        if self.settings.order is None:
            is_close = order.has_close_stranger(is_broken, below=self.rule.form is Form.ONLY_AFTER)
            why = Statement(
                Why.ORDER_UNKNOWN,
                "the two steps are close, and different processes may have logged them",
            )
            advice = f"--order times, if several processes share a file; otherwise {self._by_lines}"
            yield DoubtedLines(is_close, why, advice)
            text = "no time orders the two steps, and the table is newest first or partitioned"
            advice = "export the rows oldest first, or with finer times"
            yield DoubtedLines(order.has_swappable(), Statement(Why.ORDER_UNKNOWN, text), advice)
        if len(step.strays):
            may_own = isin(self.lines.ids, self.stories.owners.find_possible(step.strays))
            why = Statement(Why.FIELD_MISSING, "a line without a known id may be the missing step")
            yield DoubtedLines(may_own, why, ANOTHER_PER)

    def _doubt_end(self, order: Order) -> Iterator[DoubtedLines]:
        if self.settings.complete or self.settings.settle is not None:
            return
        if self.rule.within_ns is None:
            why = Statement(Why.NOT_SETTLED, "the logs may have been cut off before that step")
            advice = f"{COMPLETE}; or end the rule with a deadline, such as within 30s"
            yield DoubtedLines(np.ones(len(self.lines), np.bool_), why, advice)
        else:
            text = f"a log that may have {self.steps[-1].name} ends before the deadline"
            why = order.obstacle or Statement(Why.NOT_SETTLED, text)
            yield DoubtedLines(~order.is_covered(self.rule.within_ns), why, COMPLETE)
            text = f"a log with {self.steps[-1].name} begins only after that"
            is_older = order.may_precede_logs(self.rule.within_ns, self.stories.mentions)
            yield DoubtedLines(is_older, Statement(Why.EVENTS_MISSING, text), COMPLETE)

    def _doubt_start(self, order: Order) -> Iterator[DoubtedLines]:
        """A step that comes too late is a violation, unless it may be the retry of an unlogged one."""
        if self.settings.complete:
            return
        is_late = (
            isin(self.lines.ids, self.partners.ids) & self._is_start_logged(order)[self.lines.ids]
        )
        why = Statement(Why.EVENTS_MISSING, "the logs may lack that step")
        yield DoubtedLines(~is_late, why, COMPLETE)

    def _is_start_logged(self, order: Order) -> Bool:
        """Which ids begin with another step, as most do, or later than any id lasts."""
        firsts = self.stories.mentions.firsts.rows
        opening = self.stories.shapes.codes[firsts]
        begins_as_usual = opening == np.bincount(opening).argmax()
        begins_as_usual &= ~isin(firsts, self.lines.rows)
        if not order.has_one_log:  # A worker may log before the producer does.
            begins_as_usual &= self.journal.times[firsts] > self.journal.times[0] + order.slack_ns
        longest = (self.stories.mentions.lasts.rows - firsts).max()
        is_logged: Bool = begins_as_usual | (firsts - firsts.min() > longest)
        return is_logged


def _repeats(*columns: NDArray[Any]) -> Bool:
    """Returns which rows of a table are equal to an earlier one."""
    order = order_by(*columns)
    is_repeat = np.zeros(len(order), np.bool_)
    is_repeat[order[1:]] = np.all([np.diff(column[order]) == 0 for column in columns], axis=0)
    return is_repeat

"""What `tracekit analyze` shows of the logs that it could not check: what they say, and how to go on.

A draft may give up on one server's log and make separate runs of the others. Whoever has named those
logs still wants one summary.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path

from tracekit.analysis.ids.suggesting import SAMPLED_LINES, suggest_per
from tracekit.analysis.summary.layout import SCREEN, lay_out
from tracekit.analysis.summary.model import LogSummary
from tracekit.analysis.summary.unread import summarize_files
from tracekit.base import shell
from tracekit.base.words import clean, count, listed, shorten
from tracekit.cli.delivery import Delivery, Report, warn
from tracekit.cli.text import style, width
from tracekit.errors import ErrorKind, ErrorTrait, TracekitError
from tracekit.inputs.lines.files import choose_logs, looks_like_log
from tracekit.inputs.open.text import head_of
from tracekit.inputs.recognize.unread.texts import TextSample
from tracekit.inputs.whole.unread import NO_EVENTS, how_to_fill, propose_for_texts
from tracekit.report.ci.outcome import CheckedRun
from tracekit.report.finding import verdict_block
from tracekit.report.terminal import NO_VERDICT
from tracekit.results import Verdict
from tracekit.trace.provenance.proposals import Proposal
from tracekit.trace.run import PROGRESS
lazy from tracekit.report.html.logs_page import write_logs_page

MAX_NAMES = 56
SAMPLE = 5
MIN_SHARE = 0.25
"""A guess that reads less of a log has probably met a few of its words by chance."""
MIN_ROOM = 16
"""The lines that a summary keeps beside a long table."""
FRAME = 4
"""The empty lines between the blocks, and the last line."""


class UncheckedLogs:
    """The files in an unknown format, and the runs whose drafts of prose decided nothing.

    errors: by path, why a file made no run.
    unread: the summary of those files, if it is known.
    """

    def __init__(
        self,
        files: Mapping[str, Path],
        runs: Sequence[CheckedRun],
        errors: Mapping[str, TracekitError],
        unread: LogSummary | None,
    ) -> None:
        self.runs = runs
        self.errors = errors
        own = {*errors, *(path for run in runs for path in run.files)}
        self.paths = [file for path, file in files.items() if path in own]
        self._known = [run.result.log_summary for run in runs] + ([unread] if errors else [])

    @cached_property
    def summary(self) -> LogSummary:
        """What all these logs say."""
        first, *others = self._known
        return summarize_files(self.paths) if others or first is None else first

    @cached_property
    def _texts(self) -> TextSample:
        return TextSample(choose_logs(self.paths))

    @cached_property
    def _guesses(self) -> list[Proposal]:
        """The guesses for the first run that seems to be about what was guessed."""
        for run in filter(_has_plausible_guess, self.runs):
            return list(run.result.proposals)
        return []

    @cached_property
    def proposals(self) -> list[Proposal]:
        """The mappings that the advice shows: a plausible guess, or else one to be filled in."""
        if not self.runs:
            return [error.proposal for error in self.errors.values() if error.proposal]
        return self._guesses or list(filter(None, [propose_for_texts(self._texts)]))

    @cached_property
    def advice(self) -> str:
        """How to get a verdict."""
        unknown = (one for one in self.errors.values() if one.kind is ErrorKind.UNKNOWN_FORMAT)
        advised = next((error for error in unknown if error.help), None)
        advice = ""
        if self.runs:
            advice = self._lay_out_proposals()
        elif advised and advised.help:
            advice = advised.help
            if ErrorTrait.SUGGESTS_PER in advised.traits:
                return advice
        per = suggest_per(self._texts.first_lines(SAMPLED_LINES))
        by_id = per and f"To follow each id through the logs: {shell.quoted('--per', per)}"
        return "\n".join(filter(None, [by_id, advice]))

    def _lay_out_proposals(self) -> str:
        if not self.proposals:
            return NO_EVENTS
        lines = [line for proposal in self.proposals for line in proposal.lay_out(width())]
        if not self._guesses:
            return "\n".join([*lines, how_to_fill(self.proposals[0])])
        names = clean(listed([guess.name for guess in self._guesses]))
        step = f"`analyze --accept` saves this guess as {names}. Edit it, and pass it with --from."
        return "\n".join([*lines, step])

    def show(self, delivery: Delivery) -> None:
        """Prints the summary and the advice, to standard error if a file was unreadable."""
        head = self._introduce()
        advice = self.advice.splitlines()
        room = max(SCREEN - FRAME - len(head) - len(advice), MIN_ROOM)
        rows = lay_out(self.summary, width(), None if delivery.verbose else room)
        blocks = ["\n".join(block) for block in (head, rows, map(clean, advice))]
        self._print("\n\n".join(filter(None, blocks)), delivery)

    def _introduce(self) -> list[str]:
        """Says which logs were not checked, and why."""
        size = f"{clean(name_files(self.summary.files))}   {count(self.summary.lines, 'line')}"
        if not self.errors:
            return [size, verdict_block(Verdict.UNKNOWN, NO_VERDICT, style, width())]
        by_summary = {error.summary: error for error in reversed(list(self.errors.values()))}
        lines = []
        for error in by_summary.values():
            brief = TracekitError(error.code, error.summary)
            if error.kind is not ErrorKind.UNKNOWN_FORMAT:
                brief.at = error.at
                brief.found = error.found
                brief.want = error.want
                brief.help = error.help
            lines += str(brief).splitlines()
        return [*lines, f"{size}; nothing was checked"]

    def close(self, delivery: Delivery, exit_code: int, report: str | None) -> None:
        """Prints the last line of a command that has no other run to sum up."""
        parts = [
            f"{delivery.elapsed():.1f} s, exit {exit_code}",
            f"HTML report: {report or '--report run.html'}",
        ]
        if not delivery.verbose:
            parts.append("details: -v")
        self._print("\n" + "    ".join(parts), delivery)

    def _print(self, text: str, delivery: Delivery) -> None:
        if self.errors:
            warn(text)
        else:
            delivery.log(text)

    def write_page(self, report: Report) -> None:
        """Writes a report without a run. Raises TracekitError TK109 if that fails."""
        write_logs_page(self.summary, choose_logs(self.paths), self.advice, *report)


def _has_plausible_guess(run: CheckedRun) -> bool:
    """Whether a guess suspects a violation, or reads a fair share of the lines for a check."""
    if any(check.suspected for check in run.result.checks):
        return True
    verdicts = {check.verdict for check in run.result.required if check.check != PROGRESS}
    if verdicts <= {Verdict.NOT_APPLICABLE}:
        return False
    accounts = run.result.trace.accounts
    return sum(one.used for one in accounts) >= MIN_SHARE * sum(one.total for one in accounts)


def are_logs(paths: Sequence[Path]) -> bool:
    """Whether some files have timestamps or sentences, and are not tables."""
    logs = [log for log in choose_logs(paths)[:SAMPLE] if head_of(log).strip()]
    if any(log.suffix.lower() in (".csv", ".tsv") for log in logs):
        return False
    return any(map(looks_like_log, logs)) or TextSample(logs).is_prose


def name_files(files: Sequence[str]) -> str:
    """Lists some files, or counts them if their names are too long."""
    names = ", ".join(files)
    if len(names) <= MAX_NAMES or len(files) == 1:
        return names
    return f"{shorten(files[0], MAX_NAMES - 15)} and {len(files) - 1:,} more"

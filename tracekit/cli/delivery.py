"""Sends the results of `tracekit analyze` to the terminal, to files and to the baseline."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tracekit.base.words import clean, count
from tracekit.cli.output import emit, finish_despite_output
from tracekit.cli.text import style, width, writable
from tracekit.errors import TracekitError
lazy from tracekit.analysis.withholding import withhold
lazy from tracekit.inputs.config import Config
lazy from tracekit.report.ci.baseline import Baseline
lazy from tracekit.report.ci.github import append_summary
lazy from tracekit.report.ci.groups import RunGroup
lazy from tracekit.report.ci.log import describe_run, summarize, summarize_groups
lazy from tracekit.report.ci.outcome import CheckedRun, Outcome
lazy from tracekit.report.ci.outputs import RENDERERS
lazy from tracekit.report.html.scripts import PLOTLY, SCRIPT, STYLE
lazy from tracekit.trace.files import kinds
lazy from tracekit.trace.files.kinds import FileKind
lazy from tracekit.trace.files.output import same_file, write_whole

OUTPUTS = ("text", "json", "jsonl", "junit", "sarif", "github", "gitlab")
LOGS = ("text", "github")
"""The formats that people read too. They go only to standard output."""


class OutputFile(NamedTuple):
    """A file that an option names. See `writable` for its kind."""

    option: str
    path: str
    kind: FileKind | None


class Report(NamedTuple):
    """The options of the HTML report. The size is in bytes."""

    path: str
    size: int
    assets: str | None
    lines: str

    def list_files(self) -> list[OutputFile]:
        """Returns the page, and those of its assets that exist already."""
        files = [OutputFile("--report", self.path, kinds.REPORT)]
        if self.assets is None:
            return files
        paths = [Path(self.assets, name) for name in (STYLE, SCRIPT, PLOTLY)]
        existing = filter(Path.is_file, paths)
        return files + [OutputFile("--assets", str(path), kinds.ASSET) for path in existing]


class Delivery(NamedTuple):
    """Where results go.

    shown: the format of standard output.
    files: the other formats, each with its file.
    elapsed: returns the seconds since the command started.
    """

    shown: str
    files: Sequence[tuple[str, str]]
    baseline: Baseline | None
    update_baseline: bool
    verbose: bool
    elapsed: Callable[[], float]
    accepts_guesses: bool = False

    @property
    def has_text(self) -> bool:
        """Whether any text for people is printed."""
        return self.shown not in ("json", "jsonl")

    @property
    def needs_all_details(self) -> bool:
        """Whether every run's findings are used, even if there are many runs."""
        return self.verbose or self.shown != "text" or bool(self.files) or self.baseline is not None

    def validate(
        self,
        inputs: Sequence[str],
        config: Config,
        report: Report | None = None,
        state: str | None = None,
    ) -> None:
        """Refuses outputs that cannot be written, or that would overwrite what they must not.

        That is an input, another output, or a file of another kind.
        """
        sources = {str(config.path), *inputs}
        for path in inputs:
            sources.update(config.settings(path).files)
        if self.baseline:
            sources.add(str(self.baseline.path))

        targets = [OutputFile("--format", file, _kind_of(name)) for name, file in self.files]
        if state:
            targets.append(OutputFile("--state", state, None))
        if report:
            targets += report.list_files()

        hint = "write to another file"
        for index, (option, file, kind) in enumerate(targets):
            if any(same_file(file, source) for source in sources if source):
                summary = "the report would overwrite an input file"
                raise TracekitError("TK305", summary, at=option, found=file, help=hint)
            if any(same_file(file, earlier.path) for earlier in targets[:index]):
                summary = "two outputs would be written to the same file"
                raise TracekitError("TK345", summary, at=option, found=file, help=hint)
            writable(file, option, kind)
        if self.files or self.update_baseline or report:
            finish_despite_output()

    def admit(self, run: CheckedRun) -> CheckedRun:
        """Withholds the verdicts of an unaccepted guess, and applies the baseline."""
        if run.result.trace.is_proposed and not self.accepts_guesses:
            run = replace(run, result=withhold(run.result))
        if not self.baseline:
            return run
        return self.baseline.apply(run, widen=self.update_baseline)

    def show_run(self, run: CheckedRun, among: int) -> None:
        """Prints the findings of one run, which is one of `among`."""
        if self.has_text:
            self.log(describe_run(run, among, style, self.verbose, width()))

    def show_summary(
        self, outcome: Outcome, report: str | None, groups: Sequence[RunGroup] = ()
    ) -> None:
        """Prints the end of the log. The groups are given if they have been shown."""
        if self.has_text:
            describe = partial(summarize_groups, groups) if groups else summarize
            self.log(describe(outcome, style, self.verbose, width(), report, self.elapsed()))

    def write(self, outcome: Outcome) -> Outcome:
        """Writes the baseline and all formats but text.

        Returns the outcome with the files that could not be written.
        """
        unwritten: list[TracekitError] = []
        baseline = self.baseline
        if baseline and self.update_baseline:
            with collect_error(unwritten):
                baseline.write(outcome.runs)
                warn(f"wrote {baseline.path}: {count(len(baseline.entries), 'entry')}")
        if baseline:
            outcome = replace(outcome, runs=baseline.mark_gone(outcome.runs))

        # Files come after the verdict, so that a failure to write one cannot hide it.
        _print(outcome, self.shown)
        for name, file in self.files:
            with collect_error(unwritten):
                _write(outcome, name, file)
        return replace(outcome, unwritten=unwritten)

    def tell(self, text: str) -> None:
        """Prints text that people must see, even if standard output is for a program."""
        emit(text, err=self.shown not in LOGS)

    def log(self, text: str) -> None:
        """Prints text for people. It goes to standard error if a CI host reads standard output."""
        if self.has_text:
            self.tell(text)


def split_outputs(outputs: Iterable[str]) -> tuple[str, list[tuple[str, str]]]:
    """The format of standard output, and the other formats with their files."""
    shown = []
    files = []
    for output in dict.fromkeys(outputs):
        name, to_file, file = output.partition("=")
        at = f"--format {output}"
        if name not in OUTPUTS:
            raise TracekitError(
                "TK345", f"unknown output format {name}", at=at, want=", ".join(OUTPUTS)
            )
        if to_file and name in LOGS:
            raise TracekitError(
                "TK345",
                f"the {name} format can only go to standard output",
                at=at,
                want=f"--format {name}",
            )
        if to_file and not file:
            raise TracekitError(
                "TK345", "the file name is missing", at=at, want=f"--format {name}=FILE"
            )
        if file:
            files.append((name, file))
        else:
            shown.append(name)
    if len(shown) > 1:
        hint = "keep one, or send the others to files: --format junit=junit.xml"
        raise TracekitError(
            "TK345", "only one format can go to standard output", found=", ".join(shown), help=hint
        )
    return shown[0] if shown else "text", files


@contextmanager
def collect_error(errors: list[TracekitError]) -> Iterator[None]:
    """Reports a file that cannot be written, and carries on with the others."""
    try:
        yield
    except TracekitError as error:
        errors.append(error)
        warn(str(error))


def warn(text: str) -> None:
    emit(clean(text, lines=True), err=True)


def _print(outcome: Outcome, shown: str) -> None:
    if shown == "text":
        return
    if text := RENDERERS[shown](outcome):
        emit(text, format=shown)
    summary_file = os.environ.get("GITHUB_STEP_SUMMARY")
    if shown == "github" and summary_file:
        try:
            append_summary(outcome, Path(summary_file))
        except OSError as error:
            warn(f"note: cannot write the step summary: {error}")


def _kind_of(format: str) -> FileKind:
    others = {"junit": kinds.JUNIT, "sarif": kinds.SARIF, "gitlab": kinds.GITLAB}
    return others.get(format, kinds.RESULT)


def _write(outcome: Outcome, name: str, path: str) -> None:
    text = RENDERERS[name](outcome) + "\n"
    write_whole(path, lambda file: file.write(text.encode()), _kind_of(name), f"the {name} report")

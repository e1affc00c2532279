"""Runs what ``tracekit simulate`` was asked for, and says what came of it."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from tracekit.base import shell
from tracekit.base.redaction import redact_path
from tracekit.base.words import clean, count, listed, listed_few, wrapped
from tracekit.cli.output import emit
from tracekit.cli.text import progress, status
from tracekit.protocols import STORY, UNSTRUCK, Protocol, Simulation
from tracekit.trace.parquet import write_parquet
from tracekit.trace.trace import Trace
lazy from tracekit.analysis.result import RunResult
lazy from tracekit.api.searches import judge, schedule_beside, search_and_save, try_seeds
lazy from tracekit.results import Verdict

WIDTH = 100
LABEL = 13


@dataclass(frozen=True)
class Job:
    """One command.

    Attributes
    ----------
    checks: the values of the options that choose checks, by their keyword in Python.
    check_words: the same, as they were typed.
    """

    protocol: Protocol
    simulation: Simulation
    output: str | None
    checks: Any  # Naming `Settings` here would import the whole analyzer for a plain run.
    check_words: tuple[str, ...]

    def run_once(self) -> int:
        """Writes one run. It is also judged if it repeats a find, or if nothing else would be shown."""
        with progress(f"simulating {self.protocol.name}") as advance:
            trace = self.protocol.simulate(self.simulation, advance)
        self._write(trace)
        is_replay = STORY in trace.run.other
        if self.output and not is_replay:
            emit(f"{self.output}   {len(trace):,} events from {len(trace.processes)} processes")
        _remark_on(trace)
        if self.output and not is_replay and not self.checks:
            self._say_next()
            return 0

        result = judge(trace, self.checks)
        _tell(trace, result)
        if is_replay and result.verdict is not Verdict.VIOLATED:
            emit("This proves no repair, since even a harmless edit can shift the run.")
            faults = ",".join(self.simulation.faults or ())
            emit(f"search near it: {self._command('--faults', faults, '--search', '5s')}")
        self._say_next()
        return result.exit_code

    def run_seeds(self, runs: int) -> int:
        """Tries one seed after another, and writes the first run that does not hold, or the last."""
        name = self.protocol.name
        with status(f"{name}: {runs} runs") as say:
            for seeds in try_seeds(self.protocol, self.simulation, runs, self.checks):
                so_far = f"{name}: {seeds.runs} of {runs} runs, {seeds.events:,} events"
                say(so_far)

        result = seeds.result
        self._write(seeds.trace)
        is_last = seeds.trace.run.seed in (None, self.simulation.seed + seeds.runs - 1)
        emit(f"{so_far}; {_outcome(result, 'the last one' if is_last else 'one of them')}")
        _remark_on(seeds.trace)
        calm_runs = seeds.runs - seeds.runs_with_faults
        if not result.exit_code and calm_runs and self.simulation.faults != ():
            emit(f"{count(calm_runs, 'run')} had no fault; --search 10s injects many")
        if not result.exit_code and self.simulation.mutant:
            emit(
                f"{self.simulation.mutant} had no visible effect: try --search 10s, more --runs or "
                "--operations, or other --faults"
            )
        if result.exit_code:
            self._say_again(result, self.output)
        self._say_next()
        return result.exit_code

    def run_search(self, seconds: float) -> int:
        """Searches, and tells the counterexample or what was tried."""
        name = self.protocol.name
        with status(f"searching {name}") as say:
            searched = search_and_save(
                self.protocol,
                self.simulation,
                seconds,
                self.checks,
                self.output,
                lambda text: say(f"searching {name}: {text}"),
            )
        result = judge(searched.trace, self.checks)
        if gaps := searched.trace.run.unread:
            _emit_labelled(("UNKNOWN", gap) for gap in gaps)
        elif result.exit_code:
            _tell(searched.trace, result)
        else:
            _emit_labelled([("HOLDS", "no run was violated")])
        _emit_labelled(searched.report)

        if searched.schedule and self.output:
            emit(f"\nagain: {self._command('--faults', schedule_beside(self.output))}")
            self._say_next()
        elif searched.schedule:
            self._say_again(result, "bug.parquet", "\nto save it")
        return result.exit_code

    def _write(self, trace: Trace) -> None:
        if self.output:
            write_parquet(trace, self.output)

    def _command(self, *words: str) -> str:
        return shell.command("simulate", self.protocol.name, *words, *self.check_words)

    def _say_again(self, result: RunResult, output: str | None, label: str = "again") -> None:
        again = (result.again or "").removesuffix("-o run.parquet")
        for path in self.protocol.name, *(self.simulation.faults or ()):
            # The trace may have only its name.
            again = again.replace(f" {shell.quoted(redact_path(path))} ", f" {shell.quoted(path)} ")
        emit(f"{label}: {again}{shell.quoted(*self.check_words, '-o', output or 'run.parquet')}")

    def _say_next(self) -> None:
        if self.output:
            output = shell.as_argument(self.output)
            emit(f"next: {shell.command('analyze', output, *self.check_words)}")


def _remark_on(trace: Trace) -> None:
    if trace.run.quiescent is False and STORY not in trace.run.other:
        emit("the run does not end by itself, so it was cut off; --operations sets its length")
    if unstruck := trace.run.other.get(UNSTRUCK):
        emit(f"{count(len(unstruck), 'fault')} never struck: {listed(sorted(set(unstruck)))}")


def _tell(trace: Trace, result: RunResult) -> None:
    """Prints the verdict, and as numbered steps the faults and what they led to."""
    deciding = [check for check in result.required if check.verdict is result.verdict]
    deciding.sort(key=lambda check: check.position)
    _emit_labelled([(str(result.verdict).upper(), listed_few([one.check for one in deciding]))])
    if result.verdict is not Verdict.VIOLATED:
        _emit_labelled([("  why:", why) for check in deciding for why in check.reasons][:1])
        return

    findings = [one.summary for check in deciding for one in check.violations]
    steps = [*trace.run.other.get(STORY, ()), *findings[:1]]
    emit()
    for number, step in enumerate(steps, 1):
        emit(f"{number:3}  " + "\n     ".join(wrapped(clean(step), WIDTH - 5)))
    emit()
    _emit_labelled(("CAVEAT", broken) for broken in result.broken_assumptions)


def _emit_labelled(lines: Iterable[tuple[str, str]]) -> None:
    for label, text in lines:
        emit(label.ljust(LABEL) + f"\n{'':{LABEL}}".join(wrapped(clean(text), WIDTH - LABEL)))


def _outcome(result: RunResult, which: str) -> str:
    if not result.exit_code:
        return "all of them hold"
    broken = [c.check for c in result.required if str(c.verdict) == str(result.verdict)]
    return f"{which} is {result.verdict}: {', '.join(broken) or 'nothing was examined'}"

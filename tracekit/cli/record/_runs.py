"""Records one run, or one seed after another until a run is violated."""

import io
import secrets
import sys
from collections import Counter
from contextlib import redirect_stdout
from dataclasses import dataclass, field, fields, replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from tracekit.base import shell
from tracekit.base.redaction import redact_arguments, redact_path
from tracekit.base.words import count
from tracekit.cli.output import emit
from tracekit.cli.record._console import refuse, run_analyze, tally
from tracekit.cli.record._recorded import Record, Recorded, record_and_save
from tracekit.cli.text import avoid_pandas_import, name_recording, prepare_trace, style
from tracekit.inputs.find.paths import folder_of_logs
from tracekit.record.history import History
from tracekit.record.schedule import KILL_ALL, KILL_MAJORITY, ONE_WAY, PAUSE_CLIENT
from tracekit.record.server_files import require_own_logs
from tracekit.record.trial import Load
from tracekit.trace.files import kinds
from tracekit.trace.files.output import unused_name, write_whole
from tracekit.trace.origins.stamp import Writer
from tracekit.trace.run import Run

HOLDS = 0
VIOLATED = 1
INTERRUPTED = 130
VERDICTS = {HOLDS: "held", VIOLATED: "violated"}
"""The verdicts by exit code. Any other is undecided."""
FAULT_NOUNS = {
    KILL_MAJORITY: "majority kill",
    KILL_ALL: "cluster kill",
    ONE_WAY: "one-way partition",
    PAUSE_CLIENT: "client pause",
}


def is_settle_given() -> bool:
    """Whether the user chose ``--settle``. Its default says nothing about the store."""
    source = click.get_current_context().get_parameter_source("settle")
    return source is not ParameterSource.DEFAULT


@dataclass
class _Summary:
    """What a series of runs has exercised.

    codes: the exit code of each run's analysis, by seed.
    """

    codes: dict[int, int] = field(default_factory=dict)
    outcomes: Counter[str] = field(default_factory=Counter)
    injected: Counter[str] = field(default_factory=Counter)
    keys_read_back: int = 0

    def add(self, seed: int, history: History, code: int) -> None:
        self.codes[seed] = code
        self.outcomes += history.outcomes
        self.injected += history.injected
        self.keys_read_back += len(history.keys_read_back)

    def show(self) -> None:
        if not self.codes:
            return
        verdicts = Counter(VERDICTS.get(code, "undecided") for code in self.codes.values())
        results = ", ".join(f"{number:,} {verdict}" for verdict, number in verdicts.items())
        faults = ", ".join(
            count(number, FAULT_NOUNS.get(fault, fault)) for fault, number in self.injected.items()
        )
        emit(f"\n{count(len(self.codes), 'run')} from seed {min(self.codes)}: {results}")
        emit(f"  {tally(self.outcomes)}")
        emit(f"  {faults or 'no faults'}")
        if self.keys_read_back:
            emit(f"  {count(self.keys_read_back, 'key')} read back")


@dataclass(frozen=True)
class Runs:
    """The options that say how many runs to record, and what to do with them."""

    output: str
    then: str | None
    follow: bool
    seed: int | None
    runs: int | None

    @classmethod
    def take_from(cls, options: dict[str, Any]) -> Runs:
        """Removes its own options from those of a command."""
        options["output"] = options["output"] or name_recording("history", ".parquet", "-logs")
        return cls(**{one.name: options.pop(one.name) for one in fields(cls)})

    def carry_out(self, record: Record, run: Run, load: Load) -> int:
        """Returns the exit code."""
        self._validate(run, load)
        avoid_pandas_import()
        run = replace(run, model=load.workload.model)
        if is_settle_given():
            run = replace(run, bounds={"settle_ns": round(load.settle * 1e9)})
        if run.claims and run.claims[0].startswith("isolation."):
            # Most levels ignore real time, so they would let the final reads miss every write.
            run = replace(run, claims=(*run.claims, "consistency.durability"))
        seed = secrets.randbelow(1_000_000) if self.seed is None else self.seed
        if self.runs:
            return self._search(record, run, range(seed, seed + self.runs))

        recorded = self._record(record, run, seed)
        if self.then or self.follow:
            emit("")
            return run_analyze(recorded.inputs)
        emit(f"next: {shell.command('analyze', *recorded.inputs)}")
        return 0

    def _validate(self, run: Run, load: Load) -> None:
        if not load.timeout:
            raise refuse("--timeout", "the timeout must be greater than zero", "use --timeout 1s")
        if not self.output.endswith(".parquet"):
            advice = "use NAME.parquet, and convert it afterward with tracekit convert"
            raise refuse(f"-o {self.output}", "record can only write Parquet", advice)
        prepare_trace(Writer("record", self.output), "-o")
        logs = folder_of_logs(self.output)
        if run.n and logs.is_file():
            raise refuse(
                str(logs),
                "a file is in the way of the servers' logs",
                "move it, or use another name for -o",
            )
        if run.n:
            require_own_logs(logs, Path(self.output))

    def _record(self, record: Record, run: Run, seed: int) -> Recorded:
        command = shell.command(*map(redact_path, self._words_to_repeat(seed)))
        seeded = replace(run, seed=seed, command=command)
        return record_and_save(record, seeded, self.output, follow=self.follow)

    def _search(self, record: Record, run: Run, seeds: range) -> int:
        summary = _Summary()
        try:
            for number, seed in enumerate(seeds, 1):
                emit(style(f"run {number} of {len(seeds)}", "name"))
                recorded = self._record(record, run, seed)
                code = self._analyze(recorded, seed)
                summary.add(seed, recorded.history, code)
                if code == VIOLATED:
                    break
                if recorded.was_interrupted:
                    return INTERRUPTED
        finally:
            summary.show()

        if code != VIOLATED:
            return max(summary.codes.values())
        emit(f"The violated run is in {self.output}. To repeat its workload and faults:")
        emit(f"  {shell.command(*self._words_to_repeat(seed))}")
        return VIOLATED

    def _analyze(self, recorded: Recorded, seed: int) -> int:
        """Shows the analysis only if the run does not hold.

        Saves an undecided history from being replaced.
        """
        with redirect_stdout(io.StringIO()):
            code = run_analyze(recorded.inputs)
        if code == HOLDS:
            emit(f"HOLDS with seed {seed}")
            return code
        emit("")
        code = run_analyze(recorded.inputs)
        if code not in VERDICTS:
            contents = Path(self.output).read_bytes()
            stem = f"{self.output.removesuffix('.parquet')}-seed-{seed}"
            with unused_name(stem, ".parquet") as name:
                copy = f"{name}.parquet"
                write_whole(copy, lambda file: file.write(contents), kinds.PARQUET)
            emit(f"The undecided history is kept in {copy}.")
        return code

    def _words_to_repeat(self, seed: int) -> list[str]:
        """Returns this command, changed to record only the run with this seed."""
        kept = []
        arguments = iter(redact_arguments(sys.argv[1:]))
        for argument in arguments:
            if argument in ("--seed", "--runs"):
                next(arguments, None)
            elif not argument.startswith(("--seed=", "--runs=")):
                kept.append(argument)
        if self.runs and not self.then:
            kept += ["--then", "analyze"]
        return [*kept, "--seed", str(seed)]

"""Plants a bug in the text of correct logs, damages them, and reads them with ``--from infer``.

    python -m tests.inputs.read.drafts.reverse [--seeds N] [--logs N] [--keep FOLDER]

A faulty log must never pass while the lines that show its bug remain, and nine in ten must stay
violated. A correct log must never be violated, unless the damage left no trace and the finding says
which lost line or clock difference would explain it. The exit code is 1 if any of this fails.
"""

import argparse
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import NamedTuple

import tracekit
from tests.inputs.read.drafts.planted import Log, logs
from tests.support import damages
from tests.support.damages import Line
from tracekit.errors import TracekitError


def run_together(lines: Sequence[Line], random: Random) -> list[Line]:
    """A line break was lost."""
    k = random.choice(
        [k for k in range(len(lines) - 1) if not (lines[k].spared or lines[k + 1].spared)]
    )
    return [*lines[:k], Line(lines[k].text + lines[k + 1].text), *lines[k + 2 :]]


DAMAGES = {"none": lambda lines, _: list(lines), "run-together": run_together, **damages.DAMAGES}
TRACELESS = ("process-missing", "sort-absent", "begin-late", "end-early", "lines-lost", "skewed")
"""After these, a correct log may be the whole log of a faulty run. A violation must then say what
would explain it."""


class Trial(NamedTuple):
    name: str
    damage: str
    is_faulty: bool
    text: str


def trials(log: Log, damage: str, random: Random) -> Iterator[Trial]:
    """The correct log and the faulty one, both damaged."""
    for is_faulty, lines in ((False, log.correct), (True, log.faulty)):
        yield Trial(log.name, damage, is_faulty, damages.text_of(DAMAGES[damage](lines, random)))


def judge(every: Iterable[Trial], folder: Path) -> tuple[Counter[tuple[bool, int]], list[str]]:
    """Counts the exit codes of correct and of faulty logs, and lists the wrong verdicts."""
    codes = Counter[tuple[bool, int]]()
    wrong = []
    for number, trial in enumerate(every):
        path = folder / f"{number}.log"
        path.write_text(trial.text)
        try:
            model = "bag" if trial.name.startswith("job_delivered_twice") else None
            result = tracekit.analyze(path, format="infer", model=model, accept=True)
        except TracekitError:
            codes[trial.is_faulty, 2] += 1
            continue
        codes[trial.is_faulty, code := result.exit_code] += 1
        is_explained = all(
            violation.unless for check in result.required for violation in check.violations
        )
        is_alarm = code == 1 and not (trial.damage in TRACELESS and is_explained)
        if code == 0 if trial.is_faulty else is_alarm:
            wrong.append(f"{path}: exit {code} for {trial.name}, {trial.damage}")
    return codes, wrong


def share_violated(codes: Counter[tuple[bool, int]]) -> float:
    return codes[True, 1] / sum(number for (is_faulty, _), number in codes.items() if is_faulty)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", type=int, default=1, metavar="N")
    parser.add_argument("--logs", type=int, metavar="N", help="stop after this many")
    parser.add_argument(
        "--keep", type=Path, metavar="FOLDER", help="an existing folder for the logs"
    )
    chosen = parser.parse_args()
    random = Random(0)
    every = (
        t
        for seed in range(chosen.seeds)
        for log in logs(seed)
        for d in DAMAGES
        for t in trials(log, d, random)
    )
    with TemporaryDirectory() as folder:
        codes, wrong = judge(islice(every, chosen.logs), chosen.keep or Path(folder))
    for (is_faulty, code), number in sorted(codes.items()):
        print(f"{'faulty' if is_faulty else 'correct'} logs with exit {code}: {number}")
    print(*wrong, sep="\n")
    return int(bool(wrong) or share_violated(codes) < 0.9)


if __name__ == "__main__":
    sys.exit(main())

"""Compares following with the whole analysis.

The logs arrive in chunks of random sizes, and some lag far behind.

As a script: ``python -m tests.analysis.follow.compare [--seed N] [--horizon N] [--split] FILE...``.
"""

import argparse
import random
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path
from unittest.mock import patch

import numpy as np

import tracekit
from tracekit.analysis.follow import checker, follower
from tracekit.analysis.follow.inputs import Input
from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.sources import Chunk
from tracekit.exports.jsonl import write
from tracekit.inputs.chunked.choose_adapter import choices_by_file
from tracekit.inputs.config import Config
from tracekit.inputs.recognize.choice import ByLines
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import Verdict
from tracekit.trace.trace import without_columns


class Script:
    """A source that gives one of its chunks in each round."""

    exists = True

    def __init__(self, chunks, closes=True):
        self.chunks = list(chunks)
        self.closes = closes

    def checkpoint(self):
        return {}

    def read(self, size):
        return Chunk(self.chunks.pop(0)) if self.chunks else Chunk(is_closed=self.closes)


@dataclass
class Screen:
    """A display that keeps what it is told. rounds: in which one each violation came."""

    violations: list = field(default_factory=list)
    rounds: list = field(default_factory=list)
    notes: list = field(default_factory=list)
    statuses: list = field(default_factory=list)
    stalls: list = field(default_factory=list)
    early: int = 0
    after_round: object = lambda: None

    def violation(self, violation, id):
        self.violations.append(violation)
        self.rounds.append(len(self.statuses))

    def stall(self, change, stall, text):
        self.stalls.append((change, stall, text))

    def note(self, text):
        self.notes.append(text)

    def status(self, status):
        self.statuses.append(status)
        self.after_round()


def follow(scripts, horizon=5000, room=1 << 32, **settings):
    """Follows scripts by name without any pause, and stops when they are used up.

    Returns the result and the screen.
    """
    screen = Screen()
    judge = checker.Checker(
        checker.CheckerState(list(map(FollowedLog, scripts))), Config(given=settings), room, horizon
    )
    formats = choices_by_file({name: Path(name) for name in scripts}, judge.config, join=True)
    inputs = [Input(Path(name), script, formats[name]) for name, script in scripts.items()]
    one = follower.Follower(inputs, judge, screen, None)
    screen.after_round = lambda: any(script.chunks for script in scripts.values()) or one.stop()
    with patch.multiple(follower, POLL_S=0, REST=0), patch.multiple(checker, REST=0):
        one.follow()
        screen.early = len(screen.violations)
        return one.finish(), screen


def write_logs(trace, folder, split):
    """Writes a run as JSON Lines, in one log or in one for each process."""
    codes = np.unique(trace.process).tolist() if split else [None]
    paths = [folder / f"{'run' if code is None else f'p{code}'}.jsonl" for code in codes]
    for code, path in zip(codes, paths, strict=True):
        write(
            trace if code is None else replace(trace.select(trace.process == code), kept=None), path
        )
    return paths


def at_random_paces(paths, draw, rounds):
    """Splits each log at any bytes. A log may pause for many rounds."""
    scripts = {}
    for path in paths:
        data = path.read_bytes()
        pace = draw.choice([0.3, 1, 1, 3])
        cuts = sorted(round(len(data) * draw.random() ** pace) for _ in range(rounds - 1))
        scripts[str(path)] = Script(
            data[start:end] for start, end in zip([0, *cuts], [*cuts, len(data)], strict=True)
        )
    return scripts


def compare(file, seed, horizon, split, rounds=5, without=()):
    """Returns how many verdicts are ``equal`` or ``unknown``, and a sentence for each that is
    wrong.
    """
    with tempfile.TemporaryDirectory() as folder:
        paths = write_logs(without_columns(read_trace(file), without), Path(folder), split)
        whole = tracekit.analyze(paths)
        result, screen = follow(
            at_random_paces(paths, random.Random(f"{seed}{Path(file).name}"), rounds), horizon
        )
    expected = {check.check: check.verdict for check in whole.checks}
    outcomes = Counter(early=screen.early, printed=len(screen.violations))
    wrong = []
    followed = {check.check: check.verdict for check in result.checks}
    for name in {check.check for check in (*whole.required, *result.required)} | {"the run"}:
        first = expected.get(name, Verdict.NOT_APPLICABLE) if name != "the run" else whole.verdict
        second = followed.get(name, Verdict.NOT_APPLICABLE) if name != "the run" else result.verdict
        outcomes["equal" if first is second else "unknown"] += 1
        if second not in (first, Verdict.UNKNOWN):
            wrong.append(f"{name}: {second}, but the whole analysis says {first}")
        elif second is not first and name != "the run":
            outcomes[f"? {name}: {result[name].reasons[0][:150]}"] += 1
    for number, violation in enumerate(screen.violations):
        if expected.get(violation.check) is not Verdict.VIOLATED:
            wrong.append(
                f"{violation.check}: printed in round {screen.rounds[number]}: {violation.summary}"
            )
    printed = {violation.check for violation in screen.violations}
    silent = [
        c.check
        for c in result.required
        if c.violations and c.implied_by is None and c.check not in printed
    ]
    return outcomes, wrong + [f"{name}: not printed" for name in silent]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--horizon", type=int, default=5000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--split", action="store_true")
    parser.add_argument("--without", action="append", default=[], help="a column to leave out")
    args = parser.parse_args()
    total = Counter()
    for file in args.files:
        outcomes, wrong = compare(
            file, args.seed, args.horizon, args.split, args.rounds, args.without
        )
        total.update({key: number for key, number in outcomes.items() if key[0] != "?"})
        for line in [
            *(f"WRONG {line}" for line in wrong),
            *[key for key in outcomes if key[0] == "?"][:2],
        ]:
            sys.stdout.write(f"{Path(file).stem}: {line}\n")
    sys.stdout.write(f"{dict(total)}\n")


if __name__ == "__main__":
    main()


def follow_lines(scripts, lines, **options):
    return follow(scripts, from_=(ByLines(tuple(lines)),), **options)

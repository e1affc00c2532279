"""Compares the analysis in parts with the whole one.

As a script: ``python -m tests.analysis.parts.compare [--parts N] [--seed N] [--horizon N] [--check
GLOB] FILE...``.
"""

import argparse
import random
import sys
from collections import Counter
from dataclasses import dataclass
from fnmatch import fnmatchcase

from tracekit.analysis.parts.analysis import analyze_in_parts
from tracekit.analysis.parts.engines import Local, Workplace
from tracekit.analysis.parts.large_run import LargeRun
from tracekit.analysis.parts.scanning import log_in_memory
from tracekit.analysis.parts.schedule import Sizes
from tracekit.analysis.parts.scratch import scratch_folder
from tracekit.analysis.whole import analyze
from tracekit.execution import Execution
from tracekit.inputs.settings import Settings
from tracekit.inputs.whole.one_file import read_traces
from tracekit.results import CheckResult, Verdict

MISSING = CheckResult(applicable=False)


def whole(trace, **settings):
    given = Settings(**settings)
    return analyze(
        Execution(trace, given.options),
        check=given.check,
        expect=given.expect,
        everything=given.all,
    )


def in_parts(trace, rows, horizon=5000, memory=1 << 34, **settings):
    """Analyses a trace in parts and chunks of about this many rows.

    No check that has a splitter may run whole.
    """
    log = log_in_memory(trace, rows)
    with scratch_folder(None) as scratch:
        place = Workplace(Local(memory), scratch)
        given = Settings(**settings)
        return analyze_in_parts(
            LargeRun.of(log.sample, [log]), given, given.options, Sizes(rows, horizon, rows), place
        )


def random_rows(trace, seed, parts=(2, 6)):
    """A size that splits the trace at other places for each seed."""
    return max(1, round(len(trace) / random.Random(seed).uniform(*parts)))


@dataclass
class Pair:
    """The results of one check."""

    check: str
    whole: CheckResult
    merged: CheckResult
    cuts: list[str]

    @property
    def outcome(self):
        """``equal``, ``unknown`` or ``wrong``.

        A pass or a violation that the whole analysis does not give is wrong.
        """
        if self.whole.verdict is self.merged.verdict:
            return "equal" if self.whole.required == self.merged.required else "wrong"
        if self.merged.verdict is Verdict.UNKNOWN or (
            self.merged is MISSING and not self.whole.required
        ):
            return "unknown"
        return "wrong"

    def __str__(self):
        def gist(result):
            words = result.violations[0].summary if result.violations else "; ".join(result.reasons)
            return f"{result.verdict}{'' if result.required else ' (optional)'} {words[:260]}"

        head = f"{self.outcome.upper()} {self.check} {self.cuts}"
        return f"{head}\n   whole: {gist(self.whole)}\n   parts: {gist(self.merged)}"


def compare(trace, rows, horizon=5000, **settings):
    """Returns a pair for each check that either analysis has a verdict of."""
    results = [whole(trace, **settings), in_parts(trace, rows, horizon, **settings)]
    first, second = ({check.check: check for check in result.checks} for result in results)
    pairs = [
        Pair(
            name,
            first.get(name, MISSING),
            second.get(name, MISSING),
            [c.cut for c in results[1].cuts if name in c.checks],
        )
        for name in sorted(first | second)
        # The parts may have had time for an optional check.
        if name in first or second[name].required
    ]
    return [
        pair
        for pair in pairs
        if {pair.whole.verdict, pair.merged.verdict} != {Verdict.NOT_APPLICABLE}
    ]


def outcomes(pairs):
    """Counts the outcomes, and fails if one is wrong."""
    wrong = [str(pair) for pair in pairs if pair.outcome == "wrong"]
    assert not wrong, "\n".join(wrong)
    return Counter(pair.outcome for pair in pairs)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+")
    parser.add_argument("--parts", type=float, help="default: 2 to 6, at random")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--horizon", type=int, default=5000)
    parser.add_argument("--check", action="append", default=[], help="require only these checks")
    parser.add_argument("--show", default="*", help="count only these checks")
    args = parser.parse_args()
    total = Counter()
    for file in args.files:
        for trace in read_traces(file):
            rows = random_rows(
                trace, f"{args.seed}{file}", (args.parts, args.parts) if args.parts else (2, 6)
            )
            for pair in compare(trace, rows, args.horizon, check=tuple(args.check)):
                if fnmatchcase(pair.check, args.show):
                    total[pair.outcome] += 1
                    sys.stdout.write(
                        f"{file}, {rows} rows: {pair}\n" if pair.outcome != "equal" else ""
                    )
    sys.stdout.write(f"{dict(total)}\n")


if __name__ == "__main__":
    main()

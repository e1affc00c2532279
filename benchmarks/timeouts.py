"""Compares verdicts and times with Porcupine's on random register tests:
``python -m benchmarks.timeouts FOLDER [N]``.

The N histories (500 by default) vary in clients, timeouts, values, keys and bugs. The environment
variable PORCUPINE holds the other command, as for ``python -m benchmarks``. It gets 10 s of
processor time for each history. FOLDER remembers where that was too little, since waiting for those
takes most of an hour.
"""

import os
import shlex
import sys
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from benchmarks.__main__ import ROOT, tracekit_in
from benchmarks.measure import launch
from benchmarks.workloads.timeouts import RegisterTest

LIMITED = ["sh", "-c", 'ulimit -t 10; exec "$@"', "sh"]
DECIDED = (0, 1)
# Beyond its start-up, tracekit should take at most this long, or this many times as long as
# Porcupine.
ALLOWED_S = 0.2
ALLOWED_RATIO = 2


@dataclass(frozen=True)
class Trial:
    """The exit codes and wall times on one history. tracekit's time is that beyond its start-up."""

    seed: int
    ours: int
    our_seconds: float
    theirs: int | None
    their_seconds: float

    @property
    def is_slow(self) -> bool:
        """Whether tracekit took longer than it should."""
        return self.theirs is not None and self.our_seconds > max(
            ALLOWED_S, ALLOWED_RATIO * self.their_seconds
        )


def run_trial(seed: int, folder: Path, porcupine: list[str]) -> Trial:
    """Runs both programs.

    Start-up is measured next to each run, on ten calls, because a machine's speed drifts.
    """
    path = folder / f"{seed}.edn"
    too_hard = folder / f"{seed}.too-hard-for-porcupine"
    RegisterTest.draw(seed).edn(path)
    _, start_up = launch([*tracekit_in(ROOT), "analyze", str(folder / "tiny.edn")], folder)
    ours, cost = launch([*tracekit_in(ROOT), "analyze", str(path)], folder)
    beyond_start_up = cost.wall_s - start_up.wall_s
    if not too_hard.exists():
        theirs, their_cost = launch([*LIMITED, *porcupine, str(path)], folder)
        if theirs in DECIDED:
            return Trial(seed, ours, beyond_start_up, theirs, their_cost.wall_s)
        too_hard.touch()
    return Trial(seed, ours, beyond_start_up, None, 0.0)


def run_steady_trial(seed: int, folder: Path, porcupine: list[str]) -> Trial:
    """Runs a trial.

    One that is slow is run twice more and the median counts, since single timings are noisy.
    """
    first = run_trial(seed, folder, porcupine)
    if first.our_seconds <= ALLOWED_S:
        return first
    trials = [first, run_trial(seed, folder, porcupine), run_trial(seed, folder, porcupine)]
    return sorted(trials, key=lambda trial: trial.our_seconds)[1]


def summarize(trials: list[Trial]) -> str:
    """Says how many histories each program decided, and how long tracekit took."""
    ours = [trial for trial in trials if trial.ours in DECIDED]
    theirs = [trial for trial in trials if trial.theirs is not None]
    different = [
        trial.seed for trial in theirs if trial.ours in DECIDED and trial.ours != trial.theirs
    ]
    seconds = [trial.our_seconds for trial in trials]
    return "\n".join(
        [
            (
                f"Of {len(trials)} histories, tracekit decided {len(ours)} and Porcupine "
                f"{len(theirs)}."
            ),
            (
                f"Violated: {sum(trial.ours == 1 for trial in trials)}. "
                f"Seeds with different verdicts: {different}."
            ),
            (
                f"Beyond start-up, tracekit took a median of {median(seconds):.2f} s and at most "
                f"{max(seconds):.2f} s."
            ),
            f"Seeds on which it was too slow: {[trial.seed for trial in trials if trial.is_slow]}.",
        ]
    )


def main() -> None:
    """Prints each trial, and then the summary."""
    if len(sys.argv) not in (2, 3) or not os.environ.get("PORCUPINE"):
        raise SystemExit(__doc__)
    folder = Path(sys.argv[1]).absolute()
    folder.mkdir(parents=True, exist_ok=True)
    RegisterTest(calls=10, clients=1).edn(folder / "tiny.edn")
    trials = []
    for seed in range(int(sys.argv[2]) if len(sys.argv) == 3 else 500):
        trials.append(run_steady_trial(seed, folder, shlex.split(os.environ["PORCUPINE"])))
        print(trials[-1], flush=True)
    print(summarize(trials))


if __name__ == "__main__":
    main()

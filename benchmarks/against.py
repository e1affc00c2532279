"""Compares this checkout with another commit, and lists the benchmarks that got slower.

    python -m benchmarks.against COMMIT [WORD ...]

Both run the lines of ``python -m benchmarks`` in turn, with the same libraries. If words are given,
only lines that contain one of them are run. Each runs twice with either commit, and up to seven
times if it seems slower, and the lowest figures are compared. To look closer at one, add a word
from its name and ``--scale 1``. The exit code is 1 if any line got slower or fails.
"""

import argparse
import shutil
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.__main__ import (
    LATER_RUN,
    ROOT,
    Line,
    choose_lines,
    describe_machine,
    own_command,
    recording,
)
from benchmarks.measure import Cost, ratios, run

TOLERANCE = 1.1
MIN_PAIRS = 2
MAX_PAIRS = 7
NEVER_SCALED = ("small.edn", "timeouts", "documents", "set-", "kv-50", "raft-readme")
"""How the names of the recordings start that are small already."""


def export(commit: str, folder: Path) -> Path:
    """Unpacks a commit without touching the checkout, and returns its root."""
    archive = folder / "commit.zip"
    command = ["git", "archive", "--output", str(archive), "--end-of-options", commit]
    if subprocess.run(command, cwd=ROOT).returncode:
        raise SystemExit(f"git cannot export {commit}; name a commit, branch or tag")
    shutil.unpack_archive(archive, folder / "commit")
    return folder / "commit"


def is_worse(now: Cost, before: Cost) -> bool:
    """Whether time or memory has grown by more than the tolerance."""
    return any(new > TOLERANCE * old for new, old in zip(now, before, strict=True))


def lowest_costs(run_now: Callable[[], Cost], run_before: Callable[[], Cost]) -> tuple[Cost, Cost]:
    """Returns the lowest costs of each, since noise and empty caches only add to them.

    A line that seems worse gets more pairs of runs, so the time goes where the doubt is.
    """
    now = run_now()
    before = run_before()
    for pairs in range(1, MAX_PAIRS):
        if pairs >= MIN_PAIRS and not is_worse(now, before):
            break
        now = Cost(*map(min, now, run_now(), strict=True))
        before = Cost(*map(min, before, run_before(), strict=True))
    return now, before


def compare(line: Line, other: Path, folder: Path, scale: str) -> tuple[str, bool]:
    """Returns a line's figures, and whether it got worse."""
    if line.skip_notice:
        return line.skip_notice, False
    is_small = line.recording.startswith(NEVER_SCALED)
    try:
        path = recording(line.recording, folder, "" if is_small else scale)
    except subprocess.CalledProcessError:
        return "its recording could not be written; try another --scale", True

    def run_in(root: Path) -> Cost:
        command = own_command(line, path, root)
        try:
            return run(command, Path(path).parent, line.exit_code, line.other == LATER_RUN)
        except ChildProcessError as error:
            side = "this checkout" if root == ROOT else "the other commit"
            raise ChildProcessError(f"{side} {error}") from None

    try:
        now, before = lowest_costs(partial(run_in, ROOT), partial(run_in, other))
    except ChildProcessError as error:
        return str(error), True
    return f"{now}   {before}  {ratios([now], [before])}", is_worse(now, before)


def main() -> int:
    """Prints every line as it is measured, and then those that got worse."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commit", metavar="COMMIT")
    parser.add_argument("words", metavar="WORD", nargs="*")
    parser.add_argument(
        "--scale", type=float, default=0.1, help="the size of the large recordings (default: 0.1)"
    )
    options = parser.parse_args()
    lines = choose_lines(options.words)

    worse = []
    with TemporaryDirectory() as folder:
        other = export(options.commit, Path(folder))
        print(f"{describe_machine()}; large recordings at {options.scale:g} times their size")
        print(f"{'wall time, CPU time, memory':<35} {'now':<28} {options.commit:<26} ratios")
        for line in lines:
            figures, got_worse = compare(line, other, Path(folder), str(options.scale))
            row = f"{line.work:<33} {figures}"
            print(row, flush=True)
            if got_worse:
                worse.append(row)

    print(f"\nOver {TOLERANCE - 1:.0%} slower or larger, or failing: {len(worse)} of {len(lines)}")
    for row in worse:
        print(row)
    return 1 if worse else 0


if __name__ == "__main__":
    sys.exit(main())

"""Plants a bug in a log of every format, damages the text in every way, and counts the verdicts.

python -m tests.inputs.read.planted --seeds 20 [--log jepsen-edn] [--keep FOLDER]

It fails if any run passes, or if fewer than nine in ten stay violated.
"""

import argparse
import shutil
import sys
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import tracekit
from tests.inputs.read.logs import LOGS, Log
from tests.support.damages import DAMAGES, Line

CAN_FAIL = [name for name, log in LOGS.items() if log.can_fail]
PASSED, VIOLATED, REFUSED, UNKNOWN = range(4)


def exit_code(log: Log, lines: list[Line], folder: Path) -> int:
    path, format = log.store(lines, folder)
    try:
        return tracekit.analyze(path, format=format).exit_code
    except tracekit.TracekitError:
        return REFUSED


def outcomes(
    name: str, seed: int, folder: Path, damages: Iterable[str] = DAMAGES
) -> Iterator[tuple[str, int]]:
    """Yields each damage that changes the log with the bug, and the exit code.

    The folder then has the damaged log.
    """
    lines = LOGS[name].write(Random(seed), True)
    for damage in damages:
        damaged = DAMAGES[damage](lines, Random(f"{name} {damage} {seed}"))
        if damaged != lines:
            yield damage, exit_code(LOGS[name], damaged, folder)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--log", action="append", choices=CAN_FAIL)
    parser.add_argument(
        "--keep", type=Path, metavar="FOLDER", help="copy the logs that do not stay violated there"
    )
    asked = parser.parse_args()
    results: list[tuple[str, int]] = []
    others = Counter[tuple[str, str, int]]()
    with TemporaryDirectory() as folder:
        for name in asked.log or CAN_FAIL:
            for seed in range(asked.seeds):
                for damage, code in outcomes(name, seed, Path(folder)):
                    results.append((damage, code))
                    others[name, damage, code] += code != VIOLATED
                    if code != VIOLATED and asked.keep:
                        shutil.copytree(
                            folder, asked.keep / f"{name}-{damage}-{seed}", dirs_exist_ok=True
                        )
    for (name, damage, code), number in (+others).items():
        sys.stdout.write(f"{name}, {damage}: {number} of {asked.seeds} exit {code}\n")
    for damage in (*DAMAGES, "all"):
        codes = Counter(code for name, code in results if damage in (name, "all"))
        sys.stdout.write(
            f"{damage}: {codes.total():,} logs, {codes[VIOLATED]:,} violated, "
            f"{codes[UNKNOWN]:,} unknown, {codes[REFUSED]:,} refused, {codes[PASSED]:,} passed\n"
        )
    return int(codes[PASSED] > 0 or codes[VIOLATED] < 0.9 * codes.total())


if __name__ == "__main__":
    sys.exit(main())

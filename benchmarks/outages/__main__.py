"""Records broken clusters in a folder, or judges the recordings in it. Exits with 1 on a miss."""

import argparse
import os
import sys
from concurrent.futures import ProcessPoolExecutor
from fnmatch import fnmatch
from pathlib import Path

from benchmarks.outages.judge import judge
from benchmarks.outages.scenarios import SCENARIOS, record

COLUMNS = "{:<31}{:<10}{:<14}{:<16}{:<10}{}"


def print_table(folders: list[Path]) -> int:
    """Judges recordings, and returns the number of misses."""
    misses = 0
    print(COLUMNS.format("scenario", "view", "clients saw", "logs show", "progress", "miss"))
    for folder in folders:
        for view, truth, finding, miss in judge(folder):
            seen = f"{truth.down_s:.1f} s{', open' if truth.is_open else ''}"
            shown = f"{finding.most_s:.1f} s"
            if round(finding.least_s, 1) < round(finding.most_s, 1):
                shown = f"{finding.least_s:.1f} to {shown}"
            print(COLUMNS.format(folder.name, view, seen, shown, finding.verdict, miss).rstrip())
            misses += bool(miss)
    return misses


def main() -> int:
    """Runs the command, and returns its exit code."""
    parser = argparse.ArgumentParser("python -m benchmarks.outages", description=__doc__)
    parser.add_argument("step", choices=("record", "judge"))
    parser.add_argument("folder", type=Path)
    parser.add_argument("--only", default="*", help="a glob for scenarios, such as 'etcd-*'")
    parser.add_argument("--jobs", type=int, default=3, help="how many to record at once")
    options = parser.parse_args()
    names = [name for name in SCENARIOS if fnmatch(name, options.only)]
    folders = [options.folder / name for name in names]
    if not names:
        parser.error(f"no scenario matches. They are {', '.join(SCENARIOS)}")

    if options.step == "judge":
        if missing := [folder.name for folder in folders if not folder.is_dir()]:
            parser.error(f"record these first, or use --only: {', '.join(missing)}")
        return 1 if print_table(folders) else 0

    os.environ["TZ"] = "UTC"  # ZooKeeper and Redis log local times without a zone.
    with ProcessPoolExecutor(options.jobs) as pool:
        for name, _ in zip(names, pool.map(record, names, folders), strict=True):
            print(f"recorded {name}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())

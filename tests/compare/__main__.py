"""Lists each exit code, verdict, anomaly name and count that differs between two commits.

Both analyze this checkout's samples, cases and examples, with the same libraries.
A MANIFEST.toml has [[case]] tables with a `folder` and the arguments to `run` there, as in
tests/cases, or [[file]] tables with a `path`.
The exit code is 1 if anything differs, and 2 if the comparison itself fails.
"""

import argparse
import json
import os
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp

from rich.console import Console
from rich.progress import track

from benchmarks.against import export
from tests.compare.inputs import ROOT, Analysis, of_manifest, of_project

Outcome = dict[str, str]


@contextmanager
def start_worker(root: Path, tasks: Path) -> Iterator[Iterator[Outcome]]:
    """Gives the outcomes of the tracekit in a folder, as they arrive."""
    command = [sys.executable, "-P", Path(__file__).with_name("worker.py"), tasks]
    environment = {**os.environ, "PYTHONPATH": str(root), "OPENBLAS_NUM_THREADS": "1"}
    with subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE
    ) as worker:
        try:
            yield map(json.loads, worker.stdout)
        finally:
            worker.kill()


def differences(before: Outcome, after: Outcome) -> list[str]:
    return [
        f"{name}: {before.get(name, 'none')} -> {after.get(name, 'none')}"
        for name in before | after
        if before.get(name) != after.get(name)
    ]


def compare(old: Path, new: Path, analyses: Sequence[Analysis], scratch: Path) -> int:
    """Prints what differs between the tracekits in two folders, and returns the exit code."""
    tasks = scratch / "tasks.json"
    tasks.write_text(json.dumps([(str(one.folder), one.arguments) for one in analyses]), "utf-8")
    changed = 0
    exit_codes = Counter()
    with start_worker(old, tasks) as olds, start_worker(new, tasks) as news:
        # The bar takes over standard output, so that must be the terminal too.
        shown = track(analyses, "comparing", console=Console(), disable=not sys.stdout.isatty())
        for analysis in shown:
            before = next(olds, None)
            after = next(news, None)
            if before is None or after is None:
                side = "old" if before is None else "new"
                raise SystemExit(f"the {side} version's process died at {analysis.name}")
            exit_codes[before["exit code"], after["exit code"]] += 1
            if lines := differences(before, after):
                changed += 1
                print(analysis.name, *lines, sep="\n    ", flush=True)

    print(f"\n{changed:,} of {len(analyses):,} results changed.")
    for (before, after), number in sorted(exit_codes.items()):
        change = "in both" if before == after else f"-> {after}"
        print(f"{number:7,} exit {before} {change}")
    return 1 if changed else 0


def of_folder(folder: Path) -> list[Analysis]:
    manifests = sorted(folder.rglob("MANIFEST.toml"))
    analyses = [analysis for manifest in manifests for analysis in of_manifest(manifest)]
    if not analyses:
        raise SystemExit(f"no MANIFEST.toml in or below {folder} lists a case or a file")
    return analyses


def run(options: argparse.Namespace, scratch: Path) -> int:
    old = export(options.old, Path(mkdtemp(dir=scratch)))
    new = export(options.new, Path(mkdtemp(dir=scratch))) if options.new else ROOT
    analyses = [one for folder in options.only + options.also for one in of_folder(folder)]
    if not options.only:
        print("preparing the examples", file=sys.stderr)
        analyses += of_project(scratch)
    return compare(old, new, analyses, scratch)


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.compare", description=__doc__)
    parser.add_argument("old", metavar="OLD", help="a commit, branch or tag")
    parser.add_argument("new", metavar="NEW", nargs="?", help="another (default: the working tree)")
    folders = {"metavar": "FOLDER", "type": Path, "nargs": "+", "action": "extend", "default": []}
    parser.add_argument("--also", **folders, help="add every MANIFEST.toml in these folders")
    parser.add_argument("--only", **folders, help="the same, without the project's own inputs")
    options = parser.parse_args(arguments)
    with TemporaryDirectory() as scratch:
        try:
            return run(options, Path(scratch))
        except SystemExit as failure:
            print(f"error: {failure}", file=sys.stderr)
            return 2


if __name__ == "__main__":
    sys.exit(main())

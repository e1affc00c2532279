"""Runs the rows of docs/reference/real-anomalies.md and their controls:
``python -m tests.record.anomalies``.
"""

import re
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TextIO

import click

from docs.generate.anomalies import EXAMPLES, ROOT, Row, read_rows
from tracekit.base.usercode import python_environment

ROWS = read_rows()
REPRODUCED = "reproduced"
HELD = "held"
OUTCOMES = {0: HELD, 1: "violated", 3: "undecided"}
PROGRAMS = {"python": [sys.executable], "tracekit": [sys.executable, "-m", "tracekit"]}
NUMBER = r"\d+(?:[.,]\d+)*"


def shows_finding(finding: str, output: str) -> bool:
    """Whether the output has the finding, with any numbers, and with any text in place of an
    ellipsis.
    """
    parts = [re.escape(re.sub(NUMBER, "0", part).strip()) for part in finding.split("…")]
    return bool(re.search(".*?".join(parts), re.sub(NUMBER, "0", " ".join(output.split()))))


def run_once(row: Row, folder: Path, seed: int, *, is_control: bool) -> str:
    """Runs a row's command in a folder, leaves what it prints in output.txt, and names the
    outcome.
    """
    folder.mkdir(parents=True, exist_ok=True)
    *scripts, check = row.commands(str(ROOT / EXAMPLES), is_control=is_control)
    if row.record:
        check += ["--seed", str(seed)]
    output = folder / "output.txt"
    with output.open("w") as file:
        for script in scripts:
            if _call(script, folder, file):
                return "failed"
        code = _call(check, folder, file)
    if code == 1 and shows_finding(row.finding, output.read_text("utf-8")):
        return REPRODUCED
    return OUTCOMES.get(code, "failed")


def _call(command: list[str], folder: Path, output: TextIO) -> int:
    program, *arguments = command
    return subprocess.call(
        [*PROGRAMS[program], *arguments],
        cwd=folder,
        env=python_environment(),
        stdout=output,
        stderr=output,
    )


@click.command(help=__doc__)
@click.argument("names", nargs=-1, type=click.Choice(list(ROWS)), metavar="[ROW]...")
@click.option("--times", default=1, help="Run each row's command this often.")
@click.option("--controls", default=1, help="Run each control this often.")
@click.option("--jobs", default=1, help="Work on this many rows at once.")
@click.option(
    "-o", "--output", type=Path, default="anomaly-runs", help="Keep all runs in this folder."
)
def main(names: tuple[str, ...], times: int, controls: int, jobs: int, output: Path) -> None:
    def repeat(name: str, label: str, number: int, expected: str) -> bool:
        outcomes: Counter[str] = Counter()
        for turn in range(number):
            folder = output / name / f"{label}-{turn + 1}"
            outcome = run_once(
                ROWS[name], folder, 1 + turn * ROWS[name].runs, is_control=expected == HELD
            )
            outcomes[outcome] += 1
            if outcome != expected:
                click.echo(f"  {outcome}: {folder / 'output.txt'}")
        if number:
            click.echo(f"{name}: the {label} {expected} in {outcomes[expected]} of {number}")
        return outcomes[expected] == number

    def run_row(name: str) -> bool:
        reproduces = repeat(name, "anomaly", times, REPRODUCED)
        holds = repeat(name, "control", controls, HELD)
        return reproduces and holds

    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(run_row, names or ROWS))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()

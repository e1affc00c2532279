"""Runs ``tracekit analyze`` many times in one process, with the tracekit on PYTHONPATH.

Its argument is a JSON file of folders and arguments, and it prints one line of JSON for each. Every
release must be able to run it, so it uses only the command line and its JSON result.
"""

import json
import os
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

from tracekit.cli.main import main


def analyze(folder, arguments):
    """Returns the exit code and what each check found, by name."""
    os.chdir(folder)
    with TemporaryFile("w+", encoding="utf-8") as output, TemporaryFile("w") as errors:
        with redirect_stdout(output), redirect_stderr(errors):
            try:
                main(["analyze", *arguments, "--format", "json"])
            except SystemExit as end:
                outcome = {"exit code": str(end.code)}
        output.seek(0)
        result = json.loads(output.read() or '{"runs": []}')

    runs = result.get("runs", [result])
    if any("verdict_if_accepted" in run for run in runs):
        return analyze_accepted(folder, arguments)
    for number, run in enumerate(runs, 1):
        prefix = f"run {number}, " if len(runs) > 1 else ""
        for check in run["checks"]:
            if check["verdict"] != "not-applicable":
                outcome[prefix + check["check"]] = describe(check)
        if stall := run.get("stall"):
            outcome[prefix + "stall"] = f"{stall['state']} ({stall['kind']})"
    return outcome


def analyze_accepted(folder, arguments):
    """Accepts a guess in a folder of links, so that its mapping is not saved beside the logs."""
    with TemporaryDirectory() as links:
        for path in Path(folder).iterdir():
            Path(links, path.name).symlink_to(path)
        outcome = analyze(links, [*arguments, "--accept"])
        os.chdir(folder)
    return outcome


def describe(check):
    """Returns a check's verdict with all that a baseline matches on."""
    text = check["verdict"]
    if check["violations"]:
        anomalies = sorted({violation["anomaly"] for violation in check["violations"]})
        text += f" ({check['violations_total']} x {', '.join(anomalies)})"
    return text if check["required"] else f"{text}, optional"


if __name__ == "__main__":
    for folder, arguments in json.loads(Path(sys.argv[1]).read_text("utf-8")):
        print(json.dumps(analyze(folder, arguments)), flush=True)

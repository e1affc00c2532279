"""Runs tests in a fresh environment, with the lowest version of each dependency.

python -m tests.support.versions lowest FOLDER [ARGUMENTS OF PYTEST]

The environment has the Python that runs this script.
"""

import os
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

ROOT = Path(__file__).parents[2]
QUICK = """
    tests/trace/test_parquet.py tests/kernels tests/explain/queries tests/exports
    tests/inputs/find/test_tables.py tests/inputs/read/mappings/test_reader.py
    tests/inputs/read/language/test_patterns.py tests/inputs/read/test_nesting.py
    tests/inputs/read/formats/tracing/test_spans.py tests/checks/isolation/test_examples.py
    tests/analysis/parts/test_cluster.py tests/record/test_otlp.py tests/record/test_databases.py
    tests/record/test_systems.py tests/report/test_charts.py tests/cli/test_cli.py
    tests/testing/test_plugin.py tests/test_api.py tests/test_cases.py tests/test_platforms.py
"""
"""Tests that use each dependency, on damaged input too."""


def lowest_versions() -> list[str]:
    """Each requirement that users install, and pytest for the plugin, pinned to its lower bound."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    extras = project["optional-dependencies"]
    needs = [*project["dependencies"], *extras["cluster"], *extras["record"]]
    needs += [need for need in extras["test"] if need.startswith("pytest>=")]
    return [need.replace(">=", "==") for need in needs]


def main(pins: list[str], folder: Path, tests: list[str]) -> int:
    """Creates the environment in a folder, and returns pytest's exit code."""
    venv.create(folder, with_pip=True)
    programs = folder.absolute() / ("Scripts" if sys.platform == "win32" else "bin")
    python = str(programs / "python")
    subprocess.run([python, "-m", "pip", "install", "-q", "uv"], check=True)
    install = [
        python,
        "-m",
        "uv",
        "pip",
        "install",
        "-q",
        "--only-binary=:all:",  # uv does not read pip's settings
        "--no-binary=tracekit",
        "--python",
        python,
        "-e",
        f"{ROOT}[test]",
    ]
    if code := subprocess.run([*install, *pins]).returncode:
        return code
    environment = os.environ | {"PATH": f"{programs}{os.pathsep}{os.environ['PATH']}"}
    command = [python, "-m", "pytest", "-q", "-m", "", *(tests or QUICK.split())]
    return subprocess.run(command, cwd=ROOT, env=environment).returncode


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["lowest", folder, *tests]:
            sys.exit(main(lowest_versions(), Path(folder), tests))
    sys.exit(__doc__)

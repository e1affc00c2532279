"""Lets the tests of one run share costly results, even if different workers run them."""

import hashlib
import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.support.commands import run_here
from tests.support.guesses import accepting


class SharedResults(NamedTuple):
    """Results that are plain JSON, each in a file."""

    folder: Path

    def once(self, key: object, compute: Callable[[], Any]) -> Any:
        """Returns what was computed for a key. Two workers that ask at once both compute it."""
        path = self.folder / hashlib.sha256(repr(key).encode()).hexdigest()
        if not path.exists():
            partial = path.with_suffix(f".{os.getpid()}")
            partial.write_text(json.dumps(compute()))
            partial.replace(path)
        return json.loads(path.read_text())

    def analyze(self, case: dict[str, Any], *options: str) -> tuple[int, str, str]:
        """Returns a stored case's exit code, output and errors. Patch nothing before this."""

        def run() -> tuple[int, str, str]:
            with accepting(case["accept"]):
                done = run_here(["analyze", *case["run"], *options], case["folder"])
            return done.returncode, done.stdout, done.stderr

        return tuple(self.once((case["folder"], case["run"], case["accept"], options), run))

    def result(self, case: dict[str, Any]) -> tuple[int, dict[str, Any]]:
        """Returns a stored case's exit code and its JSON result, which is empty after an error."""
        code, output, _ = self.analyze(case, "--format", "json")
        return code, json.loads(output or "{}")


@pytest.fixture(scope="session")
def shared(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> SharedResults:
    base = tmp_path_factory.getbasetemp()
    is_worker = hasattr(request.config, "workerinput")
    folder = (base.parent if is_worker else base) / "shared"
    folder.mkdir(exist_ok=True)
    return SharedResults(folder)

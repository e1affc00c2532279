"""The service in the guide to instrumenting a program."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.manual import ROOT, shell

pytestmark = pytest.mark.slow


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    for file in (ROOT / "docs/examples").glob("*.py"):
        shutil.copy(file, tmp_path)
    return tmp_path


def test_the_service_survives_a_kill(folder: Path) -> None:
    done = subprocess.run(
        [sys.executable, "run.py"], cwd=folder, capture_output=True, text=True, timeout=120
    )
    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr
    taken, refused = map(int, re.findall(r"\d+", done.stdout))
    assert taken >= 40  # 20 are answered before the kill, and 20 are sent after the restart.
    assert taken + refused == 60
    assert '"kind":"restart"' in (folder / "stock.jsonl").read_text()
    for name in ("orders", "stock", "customer"):
        assert (folder / f"{name}.jsonl").read_text().endswith('{"tracekit.complete":true}\n')
    done = shell(
        "tracekit convert *.jsonl -o all.parquet && tracekit analyze all.parquet --format json",
        folder,
    )
    result = json.loads(done.stdout[done.stdout.index("\n{") :])
    verdicts = {check["check"]: check["verdict"] for check in result["checks"] if check["required"]}
    assert verdicts == dict.fromkeys(["clock.lamport", "clock.vector", "channel.delivery"], "holds")
    assert result["trace"]["processes"] == ["customer", "orders", "stock"]

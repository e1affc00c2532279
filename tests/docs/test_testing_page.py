"""docs/development/testing.md: every command that it shows works, here with numbers that take
seconds.
"""

from pathlib import Path

import pytest

from tests.support.manual import ROOT, commands, shell

COMMANDS = [
    command.line for command in commands((ROOT / "docs/development/testing.md").read_text())
]
SMALLER = {
    "python -m tests.support.search\n": (
        "python -m tests.support.search tests/order/test_cuts.py -k 'not compiled' -n 0 --examples 3\n"
    ),
    "tests/order -k TestAgainstAllCuts --examples 100000": (
        "tests/order -n 0 -k 'TestAgainstAllCuts and interpreted' --examples 2"
    ),
    "--histories 100000": "--histories 30",
    "--seeds 300": "--seeds 2 --operations 30",
    "reverse --seeds 1": "reverse --logs 4",
    "planted --seeds 20": "planted --seeds 1 --log jepsen-edn",
    "sweep all": "sweep abd",
    "compare e842680a": "compare HEAD HEAD --only SCRATCH",
    "benchmarks /tmp/recordings": "benchmarks /tmp/recordings help",
    "/tmp/broken": "/tmp/broken --only etcd-leader-killed",
    "reference_impls.matrix": "reference_impls.matrix lai-yang --seeds 2 --operations 100",
}


def test_the_page_shows_commands() -> None:
    assert len(COMMANDS) >= 6
    page = "\n".join(COMMANDS)
    assert all(words in page for words in SMALLER), "what is made smaller here stands on the page"


@pytest.mark.slow
@pytest.mark.parametrize("command", COMMANDS)
def test_each_command_on_the_page_succeeds(command: str, tmp_path: Path) -> None:
    sample = ROOT / "sample_traces/history-stale-read.parquet"
    (tmp_path / "MANIFEST.toml").write_text(f"[[file]]\npath = '{sample}'\n")
    for words, fewer in SMALLER.items():
        command = f"{command}\n".replace(words, fewer).rstrip()
    done = shell(command.replace("SCRATCH", str(tmp_path)), ROOT)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"

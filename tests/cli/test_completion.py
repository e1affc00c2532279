"""Completion in a shell: names of checks, models, formats, protocols, and files."""

import pytest
from click.shell_completion import ShellComplete

from tracekit.cli.main import tracekit_command


@pytest.mark.parametrize(("words", "begun", "want"), [
    ([], "ana", "analyze"), (["analyze", "--check"], "raft.one", "raft.one-vote-per-term"),
    (["analyze", "--model"], "cas", "cas-register"), (["analyze", "--expect"], "seq", "sequential"),
    (["analyze", "run.log", "--from"], "jepsen-l", "jepsen-log"), (["convert", "run.log", "--to"], "shi", "shiviz"),
    (["simulate"], "raf", "raft"), (["simulate", "raft", "--mutant"], "commit-o", "commit-older-term"),
    (["explain"], "stale-r", "stale-read"), (["list"], "prot", "protocols"),
])  # fmt: skip
def test_names_are_completed(words: list[str], begun: str, want: str) -> None:
    found = ShellComplete(tracekit_command, {}, "tracekit", "_TRACEKIT_COMPLETE").get_completions(
        words, begun
    )
    assert want in [item.value for item in found if item.type == "plain"]


@pytest.mark.parametrize("words", [["analyze"], ["analyze", "--from"], ["convert"], ["show"]])
def test_files_are_completed(words: list[str]) -> None:
    found = ShellComplete(tracekit_command, {}, "tracekit", "_TRACEKIT_COMPLETE").get_completions(
        words, "n1.l"
    )
    assert [item.type for item in found] == ["file"]

"""Folders and globs: no recording is lost, read twice, or joined with another run."""

from pathlib import Path

import pytest

from tests.report.ci.conftest import BAD, GOOD, analyze, leader, log, write


def test_files_that_are_not_recordings_are_skipped() -> None:
    log("runs/deep/a.jsonl", *GOOD)
    log("runs/.cache/b.jsonl", *BAD)
    write("runs/notes.txt", "hello")
    Path("runs/again").symlink_to("deep")
    Path("runs/deep/loop").symlink_to("..")
    outputs = " ".join(
        f"--format {name}=runs/{name}.json" for name in ("json", "jsonl", "gitlab", "sarif")
    )
    for _ in range(2):
        done = analyze(
            f"runs runs/*/a.jsonl {outputs} --baseline runs/known.json --update-baseline"
        )
        assert (
            done.code == 0
            and done.out.endswith("1 run: 1 holds; 1 file skipped\n")
            and "notes.txt" in done.err
        )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "arguments", ["runs no*", "runs empty", "runs runs/notes.txt", "runs --join", "runs logs"]
)
def test_input_that_was_named_but_not_checked_fails(arguments: str) -> None:
    log("runs/a.jsonl", *GOOD)
    write("runs/notes.txt", "hello")
    write("logs/n1.log", "hello")
    Path("empty").mkdir()
    assert analyze(arguments).code == 2


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["runs/{}/{}.jsonl", "runs/{}/{}/node.jsonl"])
def test_runs_in_folders_are_not_mixed(layout: str) -> None:
    """The first run lacks the log of c.

    With the second run's, it would have two leaders in term 1.
    """
    for run, terms in enumerate([{"a": 1, "b": 2}, {"a": 3, "b": 4, "c": 1}, {"a": 1, "b": 1}]):
        for node, term in terms.items():
            send = {
                "process": node,
                "kind": "send",
                "peer": "b" if node == "a" else "a",
                "message": node,
            }
            log(layout.format(run, node), send, leader(node, term))
    out = analyze("runs").out
    assert out.endswith("3 runs: 1 violated, 2 hold\n") and layout.format(2, "b") + ":2" in out


@pytest.mark.slow
def test_nodes_that_never_name_each_other_get_a_hint() -> None:
    for node in "ab":
        log(f"runs/{node}.jsonl", leader(node))
    assert "add --join" in analyze("runs").err
    assert analyze("runs --join").code == 1 and not analyze("runs --separate").err


def test_a_store_of_jepsen() -> None:
    for run in "12":
        rows = [
            f"{{:process 0, :type :{kind}, :f :{f}, :value 1}}\n"
            for f in ("write", "read")
            for kind in ("invoke", "ok")
        ]
        write(f"store/{run}/history.edn", "".join(rows))
        write(f"store/{run}/results.edn", "{:valid? true}")
    Path("store/latest").symlink_to("2")
    assert analyze("store --no-config").out.endswith("2 runs: 2 hold\n")

"""Settings reach the checks, by path; mistakes are told with their line."""

from pathlib import Path

import pytest

from tests.report.ci.conftest import BAD, GOOD, SAFETY, analyze, leader, log, write
from tracekit.analysis.config_file import find_config
from tracekit.inputs.find.paths import matches


def test_later_sections_win_and_a_run_gets_the_checks_of_all_its_files(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    Path("tracekit.toml").unlink()
    write("sub/pyproject.toml", "[tool.other")
    write(
        "pyproject.toml",
        """[tool.tracekit]
        check = "raft"
        skew = "1s"
        assume.channels.fifo = true
        [[tool.tracekit.overrides]]
        paths = "sub/b*"
        check = "clock"
        skew = "2s"
        assume.channels.reliable = true""",
    )
    monkeypatch.chdir("sub")
    a, b, both = (find_config().settings(*files) for files in ("a", "b", "ab"))
    assert (a.check, b.check, both.check) == (("raft",), ("clock",), ("raft", "clock"))
    assert (a.options.skew_ns, b.options.skew_ns) == (10**9, 2 * 10**9)
    assert b.assume == {"channels": {"fifo": True, "reliable": True}}
    Path(".git").mkdir()
    assert not find_config().sections


@pytest.mark.slow
def test_the_command_line_wins() -> None:
    write("tracekit.toml", 'check = "paxos"')
    log("a.jsonl", *BAD)
    assert [analyze(f"a.jsonl {more}").code for more in ("", "--check raft", "--no-config")] == [
        3,
        1,
        1,
    ]


def test_an_assumption_is_checked_and_stated() -> None:
    sends = [{"process": "a", "kind": "send", "peer": "b", "message": m} for m in "12"]
    log(
        "a.jsonl",
        *sends,
        *({"process": "b", "kind": "receive", "peer": "a", "message": m} for m in "21"),
    )
    write("tracekit.toml", "assume.channels.fifo = true")
    done = analyze("a.jsonl")
    assert done.code == 1 and "tracekit.toml sets assume" in " ".join(done.out.split())
    assert analyze("a.jsonl --no-config").code == 0


def test_logs_with_different_mappings_are_one_run(monkeypatch: pytest.MonkeyPatch) -> None:
    write("node.toml", '[event]\nprocess = "who"\nkind = "k"\nname = "what"\n"raft.term" = "t"')
    write(
        "tracekit.toml",
        f"""check = "{SAFETY}"
        overrides = [{{paths = "runs/one", join = true}}, {{paths = "**/b.*", from = "node.toml"}}]""",
    )
    log("runs/one/a.jsonl", leader("a"))
    log("runs/one/b.jsonl", {"who": "b", "k": "internal", "what": "raft.become_leader", "t": 1})
    log("runs/two.jsonl", *GOOD)
    monkeypatch.chdir("runs")
    assert analyze(".").out.endswith("2 runs: 1 violated, 1 holds\n")


@pytest.mark.parametrize("line", ['model = "own.py:M"', 'monitor = "own.py"'])
def test_code_runs_only_if_the_settings_are_named(line: str) -> None:
    write("own.py", "open('ran', 'w').close()")
    write("tracekit.toml", line)
    assert "TK342" in analyze("x").err and not Path("ran").exists()
    analyze("x --config tracekit.toml")
    assert Path("ran").exists()


MISTAKES = {
    "model = kv\n": "TK340",
    "checks = []": "did you mean: check",
    "mapping = 'a.toml'": "did you mean: from",
    "check = [1]": "list of strings",
    "check = 'raft.electon-safety'": SAFETY,
    "skew = 5": "with a unit",
    "join = 'yes'": "true or false",
    "model = 'kw'": "TK302",
    "expect = 1": "in quotes",
    "causality = 'x'": "sessions",
    "from = 'missing.toml'": "missing.toml",
    "never = '1 +'": "TK304",
    "assume = 1": "a table",
    "assume.f = 'one'": "an integer",
    "assume.initial = 2020-01-01": "no dates",
    "assume = { bounds = { delay = 1 } }": "did you mean: delay_ns",
    "baseline = 'x'": "baseline is not valid here",
    "[[overrides]]": "has no paths",
}


@pytest.mark.parametrize("line", MISTAKES)
def test_a_mistake_in_the_configuration_is_located(line: str) -> None:
    write("tracekit.toml", f"skew = '1s'\n[[overrides]]\npaths = 'unused'\n{line}")
    done = analyze("x")
    assert (
        done.code == 2
        and MISTAKES[line] in done.err
        and "tracekit.toml" in done.err
        and "line 4" in done.err
    )


def test_globs() -> None:
    fitting = [".", "a", "./a/", "a/*/c.log", "**/c.log", "a/**/b/*.log", str(Path.cwd() / "a")]
    others = ["*.log", "a/*.log", "b", "a/b/c", "a/b/c.log/d"]
    assert [glob for glob in fitting + others if matches("a/b/c.log", [glob], Path())] == fitting

"""Whatever is asked for by name must examine something. Other checks never pass in its place."""

import json

import pytest

import tracekit
from tests.examples import recording
from tracekit.cli.main import main

CLOCKS = "n1 step lamport=1\nn1 step lamport=2\n"
LEADER = "n1 raft.become_leader raft.term=1\n"


@pytest.mark.parametrize("name", ["raft", "raft.*", "raft.election-safety", "clock.vector", "consistency.linearizable"])
def test_a_named_check_without_events_is_unknown(name):
    result = tracekit.analyze(recording(CLOCKS), check=[name, "clock.lamport"])
    assert (result.exit_code, result["clock.lamport"].verdict) == (3, "holds")
    assert result[name].to_json()["reason_codes"] == ["nothing-examined"]


def test_a_rule_without_a_case_does_not_block_the_pass_of_its_protocol():
    assert tracekit.analyze(recording(LEADER), check=["raft.election-safety", "raft.term-monotonic"]).exit_code == 0
    assert tracekit.analyze(recording(LEADER + CLOCKS), check=["clock.lamport", "raft.term-monotonic"]).exit_code == 3


def test_a_claim_without_events_of_its_family_is_unknown():
    claims = 'run claims=["raft.election-safety","clock.*"]\n'
    assert tracekit.analyze(recording(claims + CLOCKS)).exit_code == 3
    assert tracekit.analyze(recording(claims + LEADER + CLOCKS)).exit_code == 0


def test_settings_ask_by_name_too_and_unmatched_paths_are_noted(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "runs").mkdir()
    (tmp_path / "other.jsonl").touch()
    (tmp_path / "runs/notes.txt").write_text("Rerun on Monday.\n")
    tracekit.write_parquet(recording(CLOCKS), "runs/run.parquet")
    overrides = '[[overrides]]\npaths = ["rnus/*", "other.jsonl"]\nskew = "1ms"\n'
    (tmp_path / "tracekit.toml").write_text(f'check = ["raft", "clock"]\n{overrides}')
    with pytest.raises(SystemExit) as stop:
        main(["analyze", "runs", "--format", "json"])
    out, err = capsys.readouterr()
    assert stop.value.code == 3
    assert json.loads(out)["notes"] == [
        "skipped runs/notes.txt: unknown file format",
        'tracekit.toml: the path "rnus/*" in [[overrides]] matches no file',
    ]
    assert "rnus/*" in err

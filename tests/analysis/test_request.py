"""Whatever is asked for by name must examine something. Other checks never pass in its place."""

import json

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.cli.main import main

CLOCKS = "n1 step lamport=1\nn1 step lamport=2\n"
LEADER = "n1 raft.become_leader raft.term=1\n"


@pytest.mark.parametrize(
    "name", ["raft", "raft.*", "raft.election-safety", "clock.vector", "consistency.linearizable"]
)
def test_a_named_check_without_events_is_unknown(name):
    result = tracekit.analyze(recording(CLOCKS), check=[name, "clock.lamport"])
    assert (result.exit_code, result["clock.lamport"].verdict) == (3, "holds")
    assert result[name].to_json()["reason_codes"] == ["nothing-examined"]


def test_a_rule_without_a_case_does_not_block_the_pass_of_its_protocol():
    assert (
        tracekit.analyze(
            recording(LEADER), check=["raft.election-safety", "raft.term-monotonic"]
        ).exit_code
        == 0
    )
    assert (
        tracekit.analyze(
            recording(LEADER + CLOCKS), check=["clock.lamport", "raft.term-monotonic"]
        ).exit_code
        == 3
    )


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


MESSAGE = "a send ping message=1 peer=b time_ns=1\nb receive ping message=1 peer=a time_ns=2\n"


def calls(*steps, invoked=True):
    """One call after another, each given as client, function and value."""
    lines = []
    for number, (client, f, value) in enumerate(steps, 1):
        call = f"f={f} key=x op={number}"
        if invoked:
            lines.append(
                f"{client} invoke {call} time_ns={10 * number}"
                + (f" value={value}" if f != "read" else "")
            )
        lines.append(f"{client} ok {call} time_ns={10 * number + 5} value={value}")
    return "\n".join(lines)


STALE = (("a", "write", 1), ("a", "write", 2), ("a", "read", 1))


@pytest.mark.parametrize(
    ("history", "code"),
    [
        (calls(*STALE), 1),
        (calls(*STALE, ("b", "nix", 0)), 3),
        (calls(*STALE, invoked=False), 1),
        (calls(*STALE).replace("f=", "function="), 3),
        (calls(*STALE[:2], ("a", "read", 2), invoked=False), 0),
        (calls(("a", "checkout", 1), ("b", "nix", 0)), 0),
    ],
)
def test_messages_do_not_pass_in_place_of_reads_and_writes(history, code):
    assert tracekit.analyze(recording(MESSAGE + history)).exit_code == code


@pytest.mark.parametrize(
    "name", ["clock.physical", "timing.synchrony", "consistency.bounded-staleness"]
)
def test_a_named_check_without_its_declaration_is_unknown(name):
    result = tracekit.analyze("raft-healthy", check=[name, "channel.delivery"])
    assert result.exit_code == 3 and "declare" in result[name].reasons[0]


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("name", ["channel.*", "clock", "timing.leaders", "theory.system-model"])
def test_a_glob_or_a_pure_measurement_needs_no_declaration(name):
    assert tracekit.analyze("raft-healthy", check=[name, "channel.delivery"]).exit_code == 0


@pytest.mark.parametrize(
    ("declared", "checks", "code"),
    [
        ('claims=["channel.fifo","channel.delivery"]', [], 3),
        ('claims=["channel.fifo","channel.delivery"] channels={"fifo":true}', [], 1),
        ('claims=["channel.*"]', [], 0),
        ("n=2", ["channel.f*", "channel.delivery"], 3),
        ("n=2", ["timing", "channel.delivery"], 3),
    ],
)
def test_a_claim_or_glob_of_only_undeclared_checks_is_unknown(declared, checks, code):
    overtaken = """
        a send ping message=1 peer=b time_ns=1
        a send ping message=2 peer=b time_ns=2
        b receive ping message=2 peer=a time_ns=3
        b receive ping message=1 peer=a time_ns=4
    """
    assert tracekit.analyze(recording(f"run {declared}{overtaken}"), check=checks).exit_code == code


def test_a_rule_without_events_does_not_claim_that_its_protocol_has_none():
    (reason,) = tracekit.analyze("raft-healthy", check="raft.snapshot-safety")[
        "raft.snapshot-safety"
    ].reasons
    assert reason == "the run has no events of the kind that this check examines"


@pytest.mark.slow
def test_a_setting_without_effect_is_noted(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "tracekit.toml").write_text("assume.initial = 5\n")
    with pytest.raises(SystemExit):
        main(["analyze", "raft-healthy"])
    assert (
        'assume.initial has no effect; write model = "kv:initial=VALUE"' in capsys.readouterr().err
    )

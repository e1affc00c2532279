"""A guess does not accuse, and a draft does not pass on a part of what its log says."""

import re
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.compare import Script, follow
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.support import command, write
from tests.laws.drafted import analyze
from tests.support.case_manifests import CASES
from tests.support.commands import run_here
from tracekit.analysis.follow import recent
from tracekit.inputs.read.drafts.infer import draft
from tracekit.inputs.recognize.choice import INFER

STANDS = ["n1 became candidate in term 1", "n2 became candidate in term 1"]
BOOTS = ["n1 is up", "n2 is up", "n1 is idle", "n2 is idle", "n1 naps", "n2 naps"]


def timed(lines):
    return [f"08:{k // 60:02}:{k % 60:02} {line}" for k, line in enumerate(lines)]


def leaders(first="", second=""):
    return [f"n1 became leader in term 2{first}", f"n2 became leader in term 2{second}"]


def desks(second):
    steps = ("acquired", "released")
    return [f"{who} {did} desk {k}" for did in steps for who, k in (("w1", 4), ("w2", second))]


def entries(wrong):
    return [
        f"n{n} applied command {100 + k + (n == 2 and k <= wrong)} at index {k}"
        for k in range(1, 25)
        for n in (1, 2)
    ]


DOUBTFUL = {
    "names no term": [*STANDS, "n2 votes for n1"],
    "not the name of a process": [*STANDS, "n2 voted for n-1 in term 1"],
    "another name for n2": [*STANDS, "n2 voted for 2 in term 1"],
    "the word `refused`": [*STANDS, "n2 vote for n1 in term 1, refused"],
    "the word `won't`": [*STANDS, "n2 won't vote for n1 in term 1"],
    "second value": leaders("", ", own term 1"),
    "`desk 4` and `desk 6`": desks(6),
    "`ring 7`": leaders(" of ring 7", " of ring 8"),
    "also names n1": leaders("", " (n1)"),
    "calls it `appliedUpTo`": [f"n{n} is through index 5, appliedUpTo={n}" for n in (1, 2)],
    "only a key": [
        *(f"n1 sent broadcast: m{k}" for k in (1, 2)),
        *(f"n2 delivered: {{'origin': 'n1', 'body': 'm{k}'}}" for k in (1, 2)),
    ],
    "comparisons fail": entries(wrong=24),
    "several runs": [*BOOTS, leaders()[0], *BOOTS, leaders()[1]],
}
PLAIN = {
    "two votes": [*STANDS, "n2 voted for n1 in term 1"],
    "a candidate without a log": [*STANDS, "n2 voted for n7 in term 1"],
    "one desk": desks(4),
    "one ring": leaders(" of ring 7", " of ring 7"),
    "tallies": leaders(" with 2 votes", " with 3 votes"),
    "delays": leaders(" after waiting 20ms", " after waiting 31ms"),
    "the term of the campaign": [*STANDS, "n1 became leader", "n2 became leader"],
    "one entry of many": entries(wrong=1),
    "beside a doubtful one": [*STANDS, "n2 votes for n1", "n1 voted for n2 in term 1"],
}


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("reason", DOUBTFUL)
def test_a_doubtful_violation_is_a_suspicion_that_its_saved_mapping_confirms(reason, tmp_path):
    result = analyze(tmp_path, {"run.log": timed(DOUBTFUL[reason])})
    assert result.exit_code == 3
    (check,) = (one for one in result.required if reason in " ".join(one.reasons))
    assert check.suspected
    assert any("delete its line `drafted = true`" in step for step in check.tried)

    run_here(["analyze", "run.log", "--accept"], tmp_path)
    mapping = tmp_path / "run.toml"
    assert tracekit.analyze(tmp_path / "run.log", format=mapping).exit_code == 3
    mapping.write_text(re.sub(r"(?m)^(?:drafted =|unsure\.).*", "", mapping.read_text()))
    # A word for a failure is in doubt under any description that does not spell it out.
    confirmed = 3 if "refused" in reason else 1
    assert tracekit.analyze(tmp_path / "run.log", format=mapping).exit_code == confirmed


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", PLAIN)
def test_a_plain_violation_stands(name, tmp_path):
    assert analyze(tmp_path, {"run.log": timed(PLAIN[name])}).exit_code == 1


@pytest.mark.sweep(slow=4)
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize("name", [*DOUBTFUL, *PLAIN])
def test_converting_a_log_neither_confirms_a_suspicion_nor_doubts_a_violation(name):
    write(" / ".join(timed((DOUBTFUL | PLAIN)[name])))
    assert command("convert", "run.log", "-o", "run.parquet")[0] == 0
    assert tracekit.analyze("run.parquet").exit_code == (3 if name in DOUBTFUL else 1)


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
def test_a_suspicion_stays_one_while_its_log_is_followed():
    (name,) = write(" / ".join(timed(desks(6))))
    result, screen = follow({name: Script([Path(name).read_bytes()])}, from_=(INFER,))
    assert result.exit_code == 3 and not screen.violations
    assert "may have been misread" in result["lock.mutual-exclusion"].reasons[0]


def through_pipe(data, **options):
    """Follows a log that no file has."""
    return follow({"stdin": Script([data])}, from_=(INFER,), **options)[0]


def exit_codes_by_way(log, monkeypatch, part_rows=10):
    codes = {"piped": through_pipe(log.read_bytes()).exit_code}
    codes["in windows"] = through_pipe(log.read_bytes(), horizon=4).exit_code
    assert command("convert", str(log), "-o", "run.parquet")[0] == 0
    codes["converted"] = tracekit.analyze("run.parquet").exit_code
    force_parts(monkeypatch, part_rows)
    codes["in parts"] = command("analyze", str(log))[0]
    return codes


@pytest.mark.sweep(slow=3)
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize("name", [*DOUBTFUL, *PLAIN])
def test_every_way_of_reading_tells_suspicions_from_violations(name, monkeypatch):
    (log,) = write(" / ".join(timed((DOUBTFUL | PLAIN)[name])))
    part_rows = 100 if name == "comparisons fail" else 10  # Each part counts its own failures.
    codes = exit_codes_by_way(Path(log), monkeypatch, part_rows)
    assert codes == dict.fromkeys(codes, 3 if name in DOUBTFUL else 1)


@pytest.mark.sweep(slow=3)
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize(
    "case",
    [case for case in CASES if len(case["run"]) == 1 and case["run"][0].endswith(".log")],
    ids=lambda case: case["name"],
)
def test_no_way_of_reading_a_drafted_case_gives_another_verdict(case, monkeypatch):
    log = case["folder"] / case["run"][0]
    code, output = command("analyze", str(log), "-v")
    if "as guessed" in output:
        codes = exit_codes_by_way(log, monkeypatch)
        assert set(codes.values()) <= {code, 3}, codes


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
def test_a_converted_suspicion_stays_one_beside_a_plain_violation():
    write(" / ".join(timed([*DOUBTFUL["the word `refused`"], *leaders()])))
    command("convert", "run.log", "-o", "run.parquet")
    result = tracekit.analyze("run.parquet")
    assert result["raft.election-safety"].violations
    assert result["raft.one-vote-per-term"].suspected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("second", "is_last", "expected"), [(6, False, 3), (6, True, 3), (4, True, 1)]
)
def test_a_pipe_that_has_lost_its_first_lines(second, is_last, expected, monkeypatch):
    monkeypatch.setattr(recent, "MAX_BYTES", 300)
    turns = [f"w{k} {did} desk 4" for k in (1, 2) for did in ("acquired", "released")] * 10
    lines = timed([*turns, *desks(second)] if is_last else [*desks(second), *turns])
    script = Script("\n".join([*lines[k : k + 11], ""]).encode() for k in range(0, len(lines), 11))
    assert follow({"stdin": script}, from_=(INFER,))[0].exit_code == expected


@pytest.mark.slow
def test_a_saved_draft_accuses_only_once_it_is_confirmed(tmp_path):
    log = tmp_path / "run.log"
    log.write_text("\n".join([*timed(desks(6)), ""]))
    text = draft([log]).text
    for expected, saved in ((3, text), (1, text.replace("drafted = true", ""))):
        mapping = tmp_path / f"{expected}.toml"
        mapping.write_text(saved)
        assert tracekit.analyze(log, format=str(mapping)).exit_code == expected


@pytest.mark.slow
def test_a_label_does_not_turn_a_refusal_into_a_vote(tmp_path):
    lines = [*STANDS, "n2 cannot vote for n1, votedFor=n2, term=1"]
    result = analyze(tmp_path, {"run.log": timed(lines)})
    assert not any(check.violations or check.suspected for check in result.checks)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "expected"), [("is inside the mutex", 3), ("aborts", 3), ("sorts a block", 0)]
)
def test_clocks_do_not_pass_for_another_subject(step, expected, tmp_path):
    steps = [("P1 sent m1 to P2", 1), ("P2 received m1 from P1", 2)]
    steps += [(f"P1 {step}", 2), (f"P2 {step}", 3)]
    files = {"run.log": [f"{text}, Lamport clock {clock}" for text, clock in steps]}
    assert analyze(tmp_path, files).exit_code == expected
    assert analyze(tmp_path, files, checks="clock.lamport").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("state", "expected"), [("money=5 bolts=2", 3), ("{nuts: 5, bolts: 2}", 3), ("money=5", 0)]
)
def test_a_snapshot_does_not_pass_on_one_key_of_its_states(state, expected, tmp_path):
    lines = [
        "P1 sent 3 to P2",
        "P2 received 3 from P1",
        f"P1 recorded state {state}",
        "P1 sent marker to P2",
        "P2 received marker from P1",
        f"P2 recorded state {state}",
        "P2 sent marker to P1",
        "P1 received marker from P2",
    ]
    assert analyze(tmp_path, {"run.log": lines}).exit_code == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "lines",
    [
        [f"client1 {call}" for call in ("write x=1", "write y=2", "read x=1 y=9")],
        [f"n{n} applied command 7 {n} at index 1" for n in (1, 2)],
    ],
)
def test_a_line_does_not_pass_on_its_first_value(lines, tmp_path):
    assert analyze(tmp_path, {"run.log": timed(lines)}).exit_code == 3

"""`--follow` resumes from the states that releases saved, and never passes because of one that it
cannot use.
"""

import gzip
import hashlib
import json
import shutil
import tomllib
import zlib
from pathlib import Path

import pytest

from tracekit import version
from tracekit.analysis.follow import checker, follower
from tracekit.analysis.follow.checkpoint_task import SCHEMA, describe_task
from tracekit.cli.main import main
from tracekit.inputs.config import Config
from tracekit.inputs.recognize.choice import ByMapping

STATES = Path(__file__).with_name("state")
CASES = {
    case["folder"]: case
    for case in tomllib.loads((STATES / "MANIFEST.toml").read_text("utf-8"))["case"]
}
STATE = Path("state")
SLOW = ("9c30a57-inferred", "9c30a57-raft")


@pytest.fixture(autouse=True)
def _follow_only_what_is_there(tmp_path, monkeypatch):
    follow = follower.Follower.follow

    def follow_and_stop(self):
        self.stop()
        return follow(self)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(follower.Follower, "follow", follow_and_stop)
    monkeypatch.setattr(follower, "POLL_S", 0)
    monkeypatch.setattr(checker, "REST", 0)


def unpack(name):
    """Copies a case to the current folder, and gives its state the absolute paths of the logs
    there.
    """
    for path in (STATES / name).iterdir():
        if path.suffix == ".gz":
            Path(path.stem).write_bytes(gzip.decompress(path.read_bytes()))
        elif path.is_file():
            shutil.copy(path, ".")
    head, body = read_state()
    write_state(head | {"logs": [str(Path.cwd() / log) for log in head["logs"]]}, body)
    return CASES[name]


def read_state():
    line, _, body = STATE.read_bytes().partition(b"\n")
    return json.loads(line), body


def write_state(head, body):
    STATE.write_bytes(json.dumps(head).encode() + b"\n" + body)


def edit_progress(old, new):
    """Replaces some text in the state's JSON, and corrects the checksum."""
    head, body = read_state()
    size, *others = head["sizes"]
    assert old in body[:size]
    text = body[:size].replace(old, new)
    blocks = text + body[size : size + sum(others)]
    write_state(head | {"sizes": [len(text), *others], "checksum": zlib.crc32(blocks)}, blocks)


def move_to_the_default_path():
    head, _ = read_state()
    task = {key: head[key] for key in ("schema", "tool", "logs", "settings") if key in head}
    path = Path(
        "home", "tracekit", f"follow-{hashlib.sha256(json.dumps(task).encode()).hexdigest()[:16]}"
    )
    path.parent.mkdir(parents=True)
    STATE.rename(path)


def follow(capsys, case, *options):
    with pytest.raises(SystemExit) as exit_of:
        main(["analyze", "--follow", *case["logs"], *case["options"], *options, "--format", "json"])
    output = capsys.readouterr()
    return exit_of.value.code, json.loads(output.out or "{}"), output.err


def assert_uninterrupted_result(case, code, result):
    verdicts = {check["check"]: check["verdict"] for check in result["checks"]}
    assert (code, result["trace"]["events"]) == (case["exit"], case["events"]), case["why"]
    assert case["checks"].items() <= verdicts.items(), case["why"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("is_named", [True, False], ids=["named", "default"])
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=[pytest.mark.slow] * (name in SLOW)) for name in CASES]
)
def test_a_released_state_resumes(name, is_named, capsys):
    case = unpack(name)
    if not is_named:
        move_to_the_default_path()
    code, result, errors = follow(capsys, case, *(["--state", "state"] if is_named else []))
    assert f"resuming after {case['saved_after']} event" in errors
    assert_uninterrupted_result(case, code, result)
    assert not list(Path().glob("home/tracekit/*"))


def test_every_folder_is_a_case():
    assert set(CASES) == {path.name for path in STATES.iterdir() if path.is_dir()}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["9c30a57-windows", "9c30a57-guesses", "9c30a57-container"])
def test_a_released_state_is_saved_in_todays_format_and_resumes_again(name, capsys):
    case = unpack(name)
    log = Path(case["logs"][0])
    lines = log.read_bytes().splitlines(keepends=True)
    log.write_bytes(b"".join(lines[:-1]))
    follow(capsys, case, "--state", "state")
    head, body = read_state()
    assert head["schema"] == SCHEMA and version.VERSION not in json.dumps(head | {"logs": []})
    assert b'["tracekit.' not in body

    log.write_bytes(b"".join(lines))
    code, result, errors = follow(capsys, case, "--state", "state")
    assert "resuming after" in errors
    assert_uninterrupted_result(case, code, result)


def test_a_released_state_belongs_to_its_settings_and_its_mapping(capsys):
    case = unpack("9c30a57-text")
    code, _, errors = follow(capsys, case, "--state", "state", "--skew", "1s")
    assert code == 2 and "with other settings" in errors
    with Path("run.toml").open("a") as mapping:
        mapping.write("# changed\n")
    code, _, errors = follow(capsys, case, "--state", "state")
    assert code == 2 and "with other settings" in errors


def test_todays_task_depends_on_the_settings_the_horizon_and_the_mapping():
    def digest(horizon=5, **given):
        return describe_task(["run.log"], Config(given=given), horizon)[SCHEMA]["settings"]

    Path("run.toml").write_text("[text]")
    digests = [
        digest(),
        digest(6),
        digest(skew=0.5),
        digest(assume={"n": 3}),
        digest(from_=(ByMapping("run.toml"),)),
    ]
    Path("run.toml").write_text("[csv]")
    assert len({*digests, digest(from_=(ByMapping("run.toml"),))}) == 6
    assert digest(skew=None, all=False) == digest() != digest(skew=0.0)
    assert digest(assume={"n": 3, "f": 1}) == digest(assume={"f": 1, "n": 3})


def test_todays_digest_of_the_settings_never_changes():
    task = describe_task(["run.log"], Config(given={"check": ("raft.*",), "skew": 0.005}), 5000)
    assert (
        task[SCHEMA]["settings"]
        == "48c93cc29a9241d7c1cf12b01cebf2549f862a47d18db20ea2b73ce8ad971aa2"
    )


UNUSABLE = {
    "an unknown class": (b"tracekit.parts.merging:Merged", b"tracekit.parts.merging:Other"),
    "a class outside the table": (b"tracekit.parts.traffic:SentIds", b"tracekit.execution:Options"),
    "a function": (b"tracekit.parts.traffic:SentIds", b"os:getcwd"),
    "a missing field": (b', "stands": true', b""),
    "an unknown field": (b'"stands": ', b'"later": 1, "stands": '),
    "an unknown cut": (b'"cut": "by time', b'"cut": "by moon'),
    "an unknown code": (b'Assumed", "model"', b'Assumed", "moon"'),
}


@pytest.mark.slow
@pytest.mark.parametrize("edit", UNUSABLE.values(), ids=UNUSABLE)
def test_an_unusable_state_is_an_error_if_named_and_otherwise_a_fresh_start(edit, capsys):
    case = unpack("9c30a57-windows")
    edit_progress(*edit)
    contents = STATE.read_bytes()
    code, _, errors = follow(capsys, case, "--state", "state")
    assert code == 2 and "TK347" in errors and STATE.read_bytes() == contents

    move_to_the_default_path()
    code, result, errors = follow(capsys, case)
    assert "starting from the beginning" in errors
    assert_uninterrupted_result(case, code, result)


@pytest.mark.slow
def test_a_resumed_draft_still_doubts_what_it_may_have_misread(capsys):
    case = {"logs": ["run.log"], "options": ["--from", "infer", "--accept", "--state", "state"]}
    steps = ("acquired", "released")
    turns = [f"w{k % 2} {did} desk {k % 3}\n" for k in range(200) for did in steps]
    other_desks = [f"w{k} {did} desk {k}\n" for did in steps for k in range(2)]
    lines = [f"08:{k // 60:02}:{k % 60:02} {line}" for k, line in enumerate(turns + other_desks)]
    Path("run.log").write_text("".join(lines[: len(turns)]))
    assert follow(capsys, case)[0] == 0

    Path("run.log").write_text("".join(lines))
    code, _, errors = follow(capsys, case)
    assert code == 3 and "resuming after 400 events" in errors


@pytest.mark.parametrize("is_named", [True, False], ids=["named", "default"])
@pytest.mark.parametrize("name", ["9c30a57-text", max(CASES)])
def test_a_state_from_when_skew_0_was_the_default_resumes_with_it(name, is_named, capsys):
    case = unpack(name)
    if not is_named:
        move_to_the_default_path()
    state = ["--state", "state"] if is_named else []
    code, result, errors = follow(capsys, case, *state, "--skew", "0")
    assert "resuming after" in errors
    assert_uninterrupted_result(case, code, result)

"""Converting to one of our own formats may lose a verdict, but never gains or swaps one."""

import shutil

import pytest

from tests.inputs.read.descriptions.support import HOLDS, UNKNOWN, VIOLATED, command, write
from tests.laws.command import run, split_arguments
from tests.support.case_manifests import CASES

FORMATS = ("parquet", "jsonl", "csv")
DECIDED = ("holds", "violated")
BY_NAME = {case["name"]: case for case in CASES}
NEEDING_METADATA = [
    "control-convert-batches",
    "control-convert-loop-of-errors",
    "control-convert-rule-on-a-dropped-line",
    "asks-again-and-again",
    "batch-as-one-command",
    "compose-prints-one-container-after-another",
    "d7fd5bf-recorded-causal",
    "maelstrom-wants-every-call-answered-checked",
    "marker-never-arrives-checked",
]


def verdicts_of(result):
    checks = result.get("checks", ())
    return {(one["check"], one["verdict"]) for one in checks if one["verdict"] in DECIDED}


def assert_nothing_is_gained(arguments, folder, capsys):
    reading, checking = split_arguments(arguments)
    code, original = run([*reading, *checking], capsys)
    if "checks" not in original or "--join" in arguments:  # `convert` makes one run of its inputs.
        code, original = run([*reading, *checking, "--join"], capsys)
    earned = verdicts_of(original)
    if "--per" in checking:  # It reads a log as plain lines, while `convert` drafts a mapping.
        earned |= verdicts_of(run([*reading, "--no-config", "--join"], capsys)[1])
    codes = set()
    for suffix in FORMATS:
        path = folder / f"converted.{suffix}"
        status, output = command("convert", *reading, "-o", str(path))
        if status != 0:
            assert status == 2 and not path.exists(), output
            return
        new_code, converted = run([path, *checking], capsys)
        assert new_code in (code, UNKNOWN), suffix
        assert verdicts_of(converted) <= earned, suffix
        if suffix == "csv" and codes != {new_code}:  # It alone has no end marker.
            new_code, _ = run([path, *checking, "--complete"], capsys)
        codes.add(new_code)
    assert len(codes) == 1, "the three formats differ"


@pytest.mark.sweep(slow=10)
@pytest.mark.parametrize("more", [(), ("--check", "progress")], ids=["as-stored", "progress"])
@pytest.mark.parametrize("name", BY_NAME)
def test_a_stored_case_gains_no_verdict(name, more, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(BY_NAME[name]["folder"])
    assert_nothing_is_gained([*BY_NAME[name]["run"], *more], tmp_path, capsys)


@pytest.mark.slow
@pytest.mark.parametrize("name", NEEDING_METADATA)
def test_a_case_that_needs_more_than_its_events_gains_none(name, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(BY_NAME[name]["folder"])
    assert_nothing_is_gained(BY_NAME[name]["run"], tmp_path, capsys)


@pytest.mark.sweep(quick=1)
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize("suffix", FORMATS)
@pytest.mark.parametrize(("last", "rule", "before", "after"), [
    ("charged id=o-2 by card", "charged at most once", HOLDS, HOLDS),
    ("charged id=o-2 by card", "queued followed by charged", HOLDS, HOLDS),
    ("charged id=o-1 by cash", "charged at most once", VIOLATED, VIOLATED),
    ("charged id=o-2 by voucher", "never voucher", VIOLATED, VIOLATED),
    ("charged id=o-2 by card note=refunded", "never refunded", VIOLATED, VIOLATED),
    ("charged id=o-2 by card and refunded", "never refunded", VIOLATED, UNKNOWN),
    ("charged id=o-2 by card", "never means", HOLDS, UNKNOWN),
    ("id=o-1 charged by hand", "charged at most once", VIOLATED, UNKNOWN),
    ("id=o-2 charged by hand", "queued followed by charged", HOLDS, UNKNOWN),
])  # fmt: skip
def test_a_rule_decides_only_by_what_was_kept(last, rule, before, after, suffix):
    log = f"queued id=o-1 / charged id=o-1 by card / queued id=o-2 / {last}"
    timed = [f"10:00:0{second} {line}" for second, line in enumerate(log.split(" / "))]
    reading = write({"charged.log": " / ".join(timed)})
    reading += ["--line", "queued => event name=queued"]
    reading += ["--line", "charged id={id} by {means} => event name=charged"]
    reading += ["--line", "by hand => ignore"]
    checking = ["--per", "id", "--rule", rule, "--complete"]
    assert command("analyze", *reading, *checking)[0] == before
    command("convert", *reading, "-o", f"run.{suffix}")
    assert command("analyze", f"run.{suffix}", *checking)[0] == after


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize(("name", "right"), [("app.log", UNKNOWN), ("README.md", HOLDS)])
def test_a_log_that_was_skipped_blocks_a_pass(name, right):
    shutil.copytree(BY_NAME["control-every-span-is-consumed"]["folder"], "run")
    write({f"run/{name}": "refunded trace_id=abc1"})
    command("convert", "run", "-o", "run.parquet")
    rule = ("--per", "trace_id", "--rule", "never refunded")
    assert command("analyze", "run.parquet", *rule)[0] == right


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
@pytest.mark.parametrize(
    ("field", "right"),
    [('"by":"card"', HOLDS), ('"value":"refunded"', UNKNOWN), ('"refunded":true', UNKNOWN)],
)
def test_events_in_our_own_format_have_no_wording_to_lose(field, right):
    event = f'{{"process":"shop","kind":"internal","name":"charged","order":"o-1",{field}}}'
    command("convert", *write({"shop.jsonl": event}), "-o", "run.parquet")
    assert (
        command("analyze", "run.parquet", "--per", "order", "--rule", "never refunded")[0] == right
    )


@pytest.mark.slow
def test_a_csv_file_keeps_its_metadata_with_capitals_and_quoted_empty_cells(tmp_path, monkeypatch):
    case = BY_NAME["control-convert-batches"]
    monkeypatch.chdir(case["folder"])
    path = tmp_path / "run.csv"
    command("convert", *case["run"], "-o", str(path))
    header, rows = path.read_text().split("\n", 1)
    rows = rows.replace(",\n", ',""\n')
    path.write_text(f"{header.upper()}\n{rows}")
    assert command("analyze", str(path))[0] == UNKNOWN


@pytest.mark.slow
def test_converting_again_forgets_nothing(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(BY_NAME["control-convert-loop-of-errors"]["folder"])
    source = "run.log"
    for suffix in FORMATS:
        target = str(tmp_path / f"run.{suffix}")
        command("convert", source, "-o", target)
        source = target
        code, result = run([source, "--check", "progress"], capsys)
        assert code == UNKNOWN
        assert [one["source"] for one in result["trace"]["inputs"]] == ["run.log", f"run.{suffix}"]


@pytest.mark.slow
@pytest.mark.usefixtures("in_own_folder")
def test_a_csv_file_holds_the_accounts_of_many_logs():
    logs = write({f"{'node' * 50}{term}.log": f"leads {term}" for term in range(1, 400)})
    command("convert", *logs, "--line", "leads {term} => leader", "-o", "run.csv")
    assert command("analyze", "run.csv")[0] == HOLDS

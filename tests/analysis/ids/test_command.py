"""``--per`` and ``--rule`` together with the other options."""

import gzip
import json
from pathlib import Path

import jsonschema
import pytest

import tracekit
from tests.analysis.ids.support import PER, write_timed
from tests.inputs.read.descriptions.support import LEADER, command

HEALTHY = " / ".join(f"{n}1 queued ord-{n} / {n}2 charged ord-{n}" for n in range(1, 10))
TWICE = f"{HEALTHY} / 101 charged ord-4"
OPTIONS = ("--per", PER, "--rule", "charged at most once")


@pytest.mark.parametrize(("options", "message"), [
    (("--per", PER, "--rule", "charged twice"), "B only after A never both A and B never A"),
    (("--per", PER, "--rule", "card charged at most once"), "quoted phrase"),
    (("--per", PER, "--rule", "a followed by b within soon"), "not a duration"),
    (("--per", "queued {order}"), "with one {id}"),
    (("--per", "{id}"), "with one {id}"),
    (("--rule", "never failed"), "a rule needs --per"),
    ((*OPTIONS, "--follow"), "cannot be used with --follow"),
    ((*OPTIONS, "missing.log"), "missing.log"),
])  # fmt: skip
def test_a_wrong_option_is_refused(options, message):
    code, output = command("analyze", *write_timed(HEALTHY), *options)
    assert code == 2
    assert message in output


@pytest.mark.slow
def test_an_unknown_log_suggests_its_id():
    write_timed({"logs/shop.log": HEALTHY})
    assert f"--per '{PER}'" in command("analyze", "logs")[1]
    code, output = command(
        "analyze", "logs", "--per", "job", "--rule", "never failed", "--complete"
    )
    assert code == 3
    assert f"no line has the key job try --per '{PER}'" in output


@pytest.mark.slow
def test_rules_come_from_settings_and_go_into_baselines_and_ci_formats():
    write_timed(TWICE)
    Path("tracekit.toml").write_text(f'per = "{PER}"\nrule = ["charged at most once"]\n')
    for name in ("json", "jsonl", "junit", "sarif", "github", "gitlab"):
        code, output = command("analyze", "run.log", "--format", name)
        assert code == 1
        assert "ord-4" in output
    command("analyze", "run.log", "--baseline", "known.json", "--update-baseline")
    assert command("analyze", "run.log", "--baseline", "known.json")[0] == 0
    write_timed(f"{TWICE} / 102 charged ord-5")
    assert command("analyze", "run.log", "--baseline", "known.json")[0] == 1


@pytest.mark.slow
def test_the_json_fits_its_schema():
    document = json.loads(command("analyze", *write_timed(TWICE), *OPTIONS, "--format", "json")[1])
    schema = Path(tracekit.__file__).with_name("result.schema.json")
    jsonschema.validate(document, json.loads(schema.read_text()))
    assert [group["count"] for group in document["ids"]["groups"]] == [8, 1]


@pytest.mark.slow
def test_a_rule_adds_to_the_other_checks():
    logs = {"shop.log": TWICE, "n.log": "1 n1 leads term 1 / 2 n2 leads term 1"}
    result = tracekit.analyze(write_timed(logs), lines=LEADER, per=PER, rules=OPTIONS[-1])
    assert {one.check for one in result.violations} == {
        "raft.election-safety",
        "rule.charged-at-most-once",
    }


@pytest.mark.slow
def test_two_runs_with_the_same_ids_are_not_taken_for_one():
    write_timed({"runs/1/shop.log": HEALTHY, "runs/2/shop.log": HEALTHY.replace("2 ch", "3 ch")})
    code, output = command("analyze", "runs", *OPTIONS)
    assert code == 2
    assert "several runs" in output
    assert command("analyze", "runs", *OPTIONS, "--separate")[0] == 0
    assert command("analyze", "runs", *OPTIONS, "--join")[0] == 1


def test_a_damaged_log_never_passes():
    write_timed({"logs/shop.log": HEALTHY})
    Path("logs/old.log.gz").write_bytes(
        gzip.compress(b"idle\n" * 99_999 + b"charged ord-4\n")[:-20]
    )
    assert command("analyze", "logs", *OPTIONS)[0] == 2

"""Rewording a statement changes no verdict, no step, and no choice of what to show."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.laws.scrambled import unscramble
from tests.support.case_manifests import CASES

pytestmark = pytest.mark.slow

RUNNABLE = [case for case in CASES if "--follow" not in case["run"]]
SECONDS = re.compile(r"[\d.]+ m?s, exit")


@pytest.fixture(scope="module")
def analyze_scrambled():
    """Gives what `SharedResults.analyze` does, from a process whose statements are scrambled."""
    command = [sys.executable, "-m", "tests.laws.scrambled"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=Path(__file__).parents[2], text=True, **pipes) as worker:

        def analyze(case, *options):
            task = [str(case["folder"]), [*case["run"], *options], case["accept"]]
            print(json.dumps(task), file=worker.stdin, flush=True)
            return json.loads(worker.stdout.readline())

        yield analyze


def verdicts_of(output):
    result = json.loads(output or '{"runs": []}')
    checks = (check for run in result.get("runs", [result]) for check in run["checks"])
    return [(one["check"], one["verdict"], one["required"], one["reason_codes"]) for one in checks]


def words_of(*outputs):
    """The summary of several runs is left out, since it is cut to a number of bytes."""
    output = "".join(outputs).partition("== Summary")[0]
    return SECONDS.sub("", unscramble(output)).split()


def assert_unchanged(case, analyze_scrambled, shared):
    code, *printed = shared.analyze(case)
    scrambled_code, *scrambled = analyze_scrambled(case)
    assert scrambled_code == code
    assert words_of(*scrambled) == words_of(*printed)

    as_json = ("--format", "json")
    verdicts = verdicts_of(shared.analyze(case, *as_json)[1])
    assert verdicts_of(analyze_scrambled(case, *as_json)[1]) == verdicts


@pytest.mark.sweep(slow=60)
@pytest.mark.parametrize("case", RUNNABLE, ids=lambda case: case["name"])
def test_a_stored_case_gives_the_same_result_in_other_words(case, analyze_scrambled, shared):
    assert_unchanged(case, analyze_scrambled, shared)


def test_the_name_of_a_model_is_not_read_from_its_sentence(analyze_scrambled, shared):
    case = next(case for case in CASES if case["name"] == "control-counts-are-no-ids")
    assert_unchanged(case, analyze_scrambled, shared)

    stored = json.loads(shared.analyze(case, "--format", "json")[1])["rests_on"]
    scrambled = json.loads(analyze_scrambled(case, "--format", "json")[1])["rests_on"]
    assert list(map(unscramble, scrambled)) == stored
    assert set(scrambled).isdisjoint(stored)

"""What a description leaves out cannot decide.

One template or field at a time is left out of each stored case that `--line` describes.
"""

import json
import re

import pytest

from tests.support.case_manifests import CASES, truth_of
from tests.support.commands import run_here

DIRECTIVE = re.compile(r"=>\s*(?:ignore|new-run|header)\b|^\*")
SETTING = re.compile(r" (?:key|lock|group|outcome|process)=\{\w+\}")
PLACEHOLDER = re.compile(r"\{(?:key|lock|group|outcome|status)\}")


def list_omissions(run):
    """Yields a name and the arguments for each way to leave one thing out."""
    places = [k + 1 for k, word in enumerate(run) if word == "--line"]
    for number, k in enumerate(places):
        template, _, meaning = run[k].rpartition("=>")
        if len(places) > 1 and not DIRECTIVE.search(run[k]):
            yield f"template {number}", [*run[: k - 1], *run[k + 1 :]]
    lines = " ".join(run[k] for k in places)
    for field in dict.fromkeys(SETTING.findall(lines)):
        yield field.strip(), [word.replace(field, "") for word in run]
    for field in dict.fromkeys(PLACEHOLDER.findall(lines)):
        yield field, [word.replace(field, "{}") for word in run]


def variants(truth):
    return [
        pytest.param(case, run, id=f"{case['name']} without {name}")
        for case in CASES
        if truth_of(case) == truth and "--complete" not in case["run"]
        for name, run in list_omissions(case["run"])
    ]


def analyze(case, run):
    done = run_here(["analyze", *run, "--format", "json"], case["folder"])
    return done.returncode, json.loads(done.stdout or "{}")

"""What a description leaves out cannot decide.

One template or field at a time is left out of each stored case that `--line` describes.
"""

import re

import pytest

from tests.support.case_manifests import CASES, truth_of
from tests.support.commands import run_here

DIRECTIVE = re.compile(r"=>\s*(?:ignore|new-run|header)\b|^\*")
SETTING = re.compile(r" (?:key|lock|group|outcome|process)=\{\w+\}")
LABELLED = re.compile(r"(?<=\w=)\{(?:key|group|outcome|status)\}")
RELEVANT = re.compile(
    r"(?:appl|append|entry|commit|vote).*=> (?:apply|entry|propose|commit|vote)\b"
)


def list_templates(run):
    return [k + 1 for k, word in enumerate(run) if word == "--line"]


def without_templates(run):
    """Yields each template that can be left out, with the other arguments."""
    places = list_templates(run)
    for k in places if len(places) > 1 else ():
        if not DIRECTIVE.search(run[k]):
            yield run[k], [*run[: k - 1], *run[k + 1 :]]


def without_fields(run):
    """Yields each field that has a name in the log, with arguments that leave it unread."""
    lines = [run[k].partition("=>") for k in list_templates(run)]
    for field in sorted({one for _, _, meaning in lines for one in SETTING.findall(meaning)}):
        yield field.strip(), [word.replace(field, "") for word in run]
    for field in sorted({one for template, _, _ in lines for one in LABELLED.findall(template)}):
        yield field, [word.replace(f"={field}", "={}") for word in run]


def has_sign(template, run):
    """Whether the lines of a template name a key or a lock, carry a clock, or are relevant."""
    others = " ".join(run)
    if "--check" in run:  # A rule that is named is decided by its own data.
        return False
    if any(field in template and field in others for field in ("{lamport}", "{vclock}")):
        return True
    # The key `due` is a small word, which counts only after a verb or a label.
    if any(field in template and field in others for field in ("{key}", "{lock}")):
        return " under {key}" not in template
    is_only_one = template.rpartition("=>")[2].split()[0] not in re.findall(r"=> (\S+)", others)
    return bool(RELEVANT.search(template)) and "=> leader" in others and is_only_one


def list_described(truth):
    """--complete would be false, and a monitor is written for the events of its description."""
    cases = (case for case in CASES if truth_of(case) == truth)
    return [case for case in cases if {"--complete", "--monitor"}.isdisjoint(case["run"])]


def exit_code(case, run):
    return run_here(["analyze", *run], case["folder"]).returncode


@pytest.mark.sweep(quick=2, slow=40)
@pytest.mark.parametrize(("case", "run"), [
    pytest.param(case, run, id=f"{case['name']} without {left_out}")
    for case in list_described(0)
    for left_out, run in (*without_templates(case["run"]), *without_fields(case["run"]))
])  # fmt: skip
def test_a_correct_run_is_never_accused(case, run):
    assert exit_code(case, run) in (0, 2, 3)


@pytest.mark.sweep(quick=2, slow=20)
@pytest.mark.parametrize(("case", "run"), [
    pytest.param(case, run, id=f"{case['name']} without {template}")
    for case in list_described(1)
    for template, run in without_templates(case["run"])
    if has_sign(template, run)
])  # fmt: skip
def test_a_broken_run_does_not_pass_beside_lines_with_a_sign(case, run):
    assert exit_code(case, run) in (1, 2, 3)

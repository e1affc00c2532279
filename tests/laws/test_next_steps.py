"""Every UNKNOWN is short and says what to do, what it promises comes true, and the usual output
has none of our private words.
"""

import re
import shlex

import pytest

from tests.support.case_manifests import CASES
from tracekit.base.statements import Statement, Why
from tracekit.registry import checks
from tracekit.report.next_steps import next_steps, split_instruction
from tracekit.results import CheckResult

pytestmark = pytest.mark.slow

RUNNABLE = [case for case in CASES if "--follow" not in case["run"]]
UNKNOWN = [case for case in RUNNABLE if case["exit"] == 3]
PROMISE = re.compile(r"(?:^|; )(?P<options>--[^;]*?) if [^;]*\((?P<verdict>HOLDS|VIOLATED)\)")
EXIT_CODES = {"HOLDS": 0, "VIOLATED": 1}
PRIVATE_WORD = re.compile(r"\b(?:claim(?:s|ed)?|meanings?|shapes?|excuse[sd]?)\b|\bf(?: is|:) ")


@pytest.fixture
def analyze(shared):
    """Runs a case with more options, and gives its exit code and what it printed."""

    def run(case, *more, arguments=None):
        return shared.analyze(case | {"run": arguments or case["run"]}, *more)[:2]

    return run


def paragraphs(output, label):
    found = re.findall(rf"(?m)^( *(?:{label}) +)(.*(?:\n {{7,}}(?!why:|try:)\S.*)*)", output)
    return [" ".join(text.split()) for _, text in found]


def case_named(name):
    return next(case for case in CASES if case["name"] == name)


@pytest.mark.parametrize("case", UNKNOWN, ids=lambda case: case["name"])
def test_each_unknown_has_a_step_and_its_verdicts_come_true(case, analyze):
    _, output = analyze(case)
    blocks = re.findall(r"(?ms)^UNKNOWN +[a-z][\w.,\- ]*\n(?= +\S).*?(?=^[A-Z0-9=]|\Z)", output)
    blocks = [block for block in blocks if " why: " in block]
    assert all(" try: " in block for block in blocks)
    assert blocks or re.search(r"--line|--rule|--per|try: ", output)

    if len(blocks) == 1:
        for step in paragraphs(blocks[0], "try:"):
            for options, verdict in PROMISE.findall(step):
                assert analyze(case, *shlex.split(options))[0] == EXIT_CODES[verdict], step


def test_nine_in_ten_unknowns_take_at_most_twenty_lines(analyze):
    outputs = [analyze(case)[1] for case in UNKNOWN]
    lengths = [len(output.splitlines()) for output in outputs if "LAST LINES" not in output]
    assert len(lengths) > 80
    assert sum(length <= 20 for length in lengths) >= 0.9 * len(lengths)


@pytest.mark.sweep(slow=20)
@pytest.mark.parametrize("case", RUNNABLE, ids=lambda case: case["name"])
def test_the_usual_output_has_no_private_words(case, analyze):
    own_words = paragraphs(analyze(case)[1], "why:|try:|READ|ASSUMES|UNDECIDED")
    assert [text for text in own_words if PRIVATE_WORD.search(text)] == []


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        (
            "container-restart-in-two-files",
            "try: --join if they are one run (VIOLATED); --separate if not (HOLDS)",
        ),
        (
            "value-is-cut-at-a-comma",
            (
                'try: if the value is "milk,eggs", replace {value} with {value...} (VIOLATED); '
                "if not, write {value}{...} (HOLDS)"
            ),
        ),
        (
            "refused-swap-takes-effect",
            (
                "try: --line '* => info_if=false' if their outcome is unknown (HOLDS); "
                "--line '* => fail_if=false' if not (VIOLATED)"
            ),
        ),
        # The other reading was not tried, so it gets no verdict.
        (
            "subtests-are-accused",
            "try: --separate-tests if each test has its own; --join if not (VIOLATED)",
        ),
        ("celery-misspelled-step", 'try: replace "chraged" with "charged"'),
        ("journal-suppressed-messages", "try: record the run again, with a logger that drops no"),
        ("release-1-10-after-release-1-1", "guessed columns: `client` is the process, `op` the op"),
        (
            "log-packed-with-zstd",
            "no events are missing, even at the end (confirm with --complete)",
        ),
        ("textbook-tpc-ok", "events happened in the order of their lines"),
    ],
)
def test_the_wording(name, expected, analyze):
    assert expected in " ".join(analyze(case_named(name))[1].split())


def test_lengthening_a_value_also_removes_the_wildcard_that_would_cut_it(analyze):
    case = case_named("command-cut-to-its-first-word")
    (step,) = paragraphs(analyze(case)[1], "try:")
    assert "replace {command} with {command...}, and delete the ... after it (VIOLATED)" in step
    followed = [word.replace("{command} ...", "{command...}") for word in case["run"]]
    assert analyze(case, arguments=followed)[0] == 1


@pytest.mark.parametrize("ending", [" ... in {}", " ... {}ms"])
def test_a_wildcard_after_a_longer_placeholder_does_not_hide_a_violation(ending, analyze):
    case = case_named("command-cut-to-its-first-word")
    line = f"{{process}} applies {{index}} {{command...}}{ending} => apply"
    code, output = analyze(case, arguments=["apply.log", "--line", line])
    assert code == 3
    assert "delete the ... after {command...} " in paragraphs(output, "try:")[0]


@pytest.mark.parametrize("code", Why)
def test_every_check_has_a_step_for_every_kind_of_reason(code):
    for name in checks():
        (step,) = next_steps([CheckResult(check=name, reasons=(Statement(code, "so it is"),))])
        assert step.startswith(("log ", "--", "record ", "raise ", "repair ", "run ")) or (
            "--check" in step or "tracekit.toml" in step
        )


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        ("no read succeeded; read once more later", ("no read succeeded", "read once more later")),
        ("n1 is late. Check its clock.", ("n1 is late.", "check its clock")),
        ("it is not known (record x), so no", ("it is not known, so no", "record x")),
        ('ann read "a; log in" too early', ('ann read "a; log in" too early', "")),
        ("the log is not recorded (raft.term)", ("the log is not recorded (raft.term)", "")),
    ],
)
def test_an_instruction_moves_out_of_its_reason(reason, expected):
    assert split_instruction(reason) == expected


def test_a_quoted_line_is_never_taken_for_an_instruction():
    reason = Statement(Why.INPUT_SKIPPED, "a.log:3 was not understood: ok; raise the limit")
    assert split_instruction(reason) == (reason, "")

"""Every UNKNOWN is short and says what to do, what it promises comes true, and the usual output
has none of our private words.
"""

import re
import shlex

import pyarrow.parquet as pq
import pytest

from tests.support.case_manifests import CASES
from tests.support.commands import run_here
from tests.support.samples import FOLDER as SAMPLES
from tracekit.base.statements import Statement, Why, plain_of
from tracekit.registry import checks
from tracekit.report.next_steps import next_steps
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
    assert blocks or re.search(r"--line|--rule|--per|--accept|try: ", output)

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
                "try: --line '* => info_if=false' if the outcome of such calls is unknown (HOLDS); "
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
    ("problem", "in_brackets", "stored"),
    [
        ("no read succeeded", False, "no read succeeded; read once more"),
        ("no read succeeded", True, "no read succeeded (read once more)"),
        ("No read succeeded.", False, "No read succeeded. Read once more."),
    ],
)
def test_a_step_stays_apart_from_its_reason_when_that_is_quoted(problem, in_brackets, stored):
    reason = Statement(Why.NOT_SETTLED, problem).with_step(
        "read once more", in_brackets=in_brackets
    )
    quoting = reason.reworded(f"in group 2, {reason}")
    assert quoting == f"in group 2, {stored}"
    assert plain_of(quoting) == f"in group 2, {problem}"
    assert next_steps([CheckResult(check="raft", reasons=(quoting,))]) == ["read once more"]


def test_a_logged_value_is_never_taken_for_a_step():
    reason = Statement(Why.BUDGET, "ann read a; log in")
    assert next_steps([CheckResult(check="raft", reasons=(reason,))]) == ["raise --budget"]


def test_a_reference_run_without_its_clocks_is_told_to_record_them(tmp_path):
    table = pq.read_table(SAMPLES / "raft-healthy.parquet")
    clocks = [name for name in table.column_names if name.endswith(("lamport", "vclock"))]
    pq.write_table(table.drop_columns(clocks), tmp_path / "run.parquet")
    done = run_here(["analyze", "run.parquet"], tmp_path)
    assert done.returncode == 3
    assert paragraphs(done.stdout, "try:") == [
        "record what they need (tracekit explain clock), or choose other checks with --check"
    ]
    assert "skew" not in done.stdout


def test_calls_with_starts_are_not_told_to_log_starts(tmp_path):
    (tmp_path / "run.csv").write_text("process,kind,f,key,value\nc1,invoke,write,x,1\n")
    (step,) = paragraphs(run_here(["analyze", "run.csv"], tmp_path).stdout, "try:")
    assert step.startswith("record a run that gives this check something to judge")


def test_the_order_of_lines_decides_what_times_could_not(analyze):
    assert analyze(case_named("asks-for-times-that-are-there"), "--order", "lines")[0] == 0


def test_the_order_of_lines_is_neither_offered_nor_trusted_across_converted_logs(tmp_path):
    for name in ("a", "b"):
        lines = f"10:00:01 {name} acquired db\n10:00:01 {name} released db\n"
        (tmp_path / f"{name}.log").write_text(lines)
    logs = ["a.log", "b.log", "--line", "{process} acquired {lock} => grant"]
    logs += ["--line", "{process} released {lock} => release"]
    run_here(["convert", *logs, "-o", "run.parquet"], tmp_path)
    for inputs in (logs, ["run.parquet"]):
        done = run_here(["analyze", *inputs, "--order", "lines"], tmp_path)
        assert done.returncode == 3
        assert paragraphs(done.stdout, "try:") == [
            "log times from one clock that are fine enough to order the two"
        ]


def test_the_order_of_lines_counts_throughout_a_converted_rotated_log(tmp_path):
    (tmp_path / "app.log.1").write_text("10:00:01 a acquired db\n10:00:02 a released db\n")
    (tmp_path / "app.log").write_text("10:00:02 b acquired db\n10:00:03 b released db\n")
    lines = ["--line", "{process} acquired {lock} => grant"]
    lines += ["--line", "{process} released {lock} => release"]
    run_here(["convert", "app.log.1", "app.log", *lines, "-o", "run.parquet"], tmp_path)
    done = run_here(["analyze", "run.parquet", "--order", "lines", "-v"], tmp_path)
    assert done.returncode == 0
    assert "in the order of their lines (declared)" in " ".join(done.stdout.split())

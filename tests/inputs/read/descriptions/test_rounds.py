"""Several rounds of atomic commit in a log that names no transaction."""

from itertools import combinations

import pytest

from tests.analysis.follow.compare import Script, follow_lines
from tests.analysis.parts.forcing import force_parts
from tests.inputs.read.descriptions.support import (
    HOLDS,
    UNKNOWN,
    VIOLATED,
    analyze,
    command,
    verdict,
    write,
)

LINES = [
    "{process} agrees => prepared?",
    "{process} objects => refused?",
    "{process} commits => committed?",
    "{process} undoes => aborted?",
]
COMMITS = "a agrees / b agrees / a commits / b commits"
ABORTS = "a agrees / b objects / a undoes / b undoes"
ROUNDS = f"{COMMITS} / {ABORTS}"


@pytest.mark.slow
def test_rounds_are_undecided_until_one_transaction_is_declared():
    code, output = analyze(ROUNDS, *LINES)
    assert code == UNKNOWN
    assert "a votes again after deciding (run.log:5)" in output
    assert "add --line '* => txn=1'" in output
    assert verdict(ROUNDS, *LINES, "* => txn=1") == VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("logs", "expected"),
    [
        (f"{COMMITS} / {COMMITS}", HOLDS),
        (f"{COMMITS} / a agrees / a commits / b commits", UNKNOWN),
        (f"a undoes / b undoes / {COMMITS}", UNKNOWN),
        ("a agrees / b agrees / boss commits / a agrees / b objects / boss undoes", UNKNOWN),
        (
            {
                "a.log": "a agrees / a commits / a agrees / a undoes",
                "b.log": "b agrees / b commits / b objects / b undoes",
            },
            UNKNOWN,
        ),
        (f"{COMMITS} / a undoes", VIOLATED),
        ("a agrees / b objects / b agrees / a commits / b commits", VIOLATED),
        ("a agrees / b undoes / b objects / a commits", VIOLATED),
        ("a agrees / a agrees / b objects / b objects / a commits / b undoes", VIOLATED),
    ],
    ids=[
        "alike",
        "a vote is missing",
        "timeout",
        "only a coordinator decides",
        "files",
        "reversed",
        "changed vote",
        "abort before the vote",
        "retries",
    ],
)
def test_only_a_sign_of_rounds_withdraws_a_verdict(logs, expected):
    assert verdict(logs, *LINES) == expected


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 2, 3])
def test_no_subset_of_the_templates_accuses_correct_rounds(size):
    for lines in combinations(LINES, size):
        assert verdict(f"{ROUNDS} / {COMMITS}", *lines) in (HOLDS, UNKNOWN), lines


@pytest.mark.slow
def test_converting_following_and_splitting_keep_the_doubt(monkeypatch):
    options = [word for line in LINES for word in ("--line", line)]
    command("convert", *write(ROUNDS), "-o", "run.parquet", *options)
    assert command("analyze", "run.parquet")[0] == UNKNOWN

    script = Script([f"{text}\n".replace(" / ", "\n").encode() for text in (COMMITS, ABORTS)])
    followed, _ = follow_lines({"live.log": script}, LINES)
    assert followed.exit_code == UNKNOWN

    force_parts(monkeypatch, 100, 1500)
    assert verdict(" / ".join([ROUNDS] * 40), *LINES) == UNKNOWN

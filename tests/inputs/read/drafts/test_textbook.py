"""The textbook logs need no mapping: each correct run holds, and each buggy one violates the right
check.
"""

import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.drafts.textbook import STYLES, judge


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("style", STYLES)
def test_a_correct_and_a_buggy_run(style, tmp_path):
    assert judge(style, tmp_path)[1] == [(0, "holds"), (1, "violated")]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize(
    "style", ["vector_map_without_ids", "vector_nested", "snapshot_with_clocks", "store_table"]
)
def test_the_logs_get_the_same_verdict_as_parquet(style, tmp_path):
    assert judge(style, tmp_path, parquet=True)[0] == "right"


_, *PARTS = re.split(
    r"(?m)^== (.*)\n", Path(__file__).with_name("short_logs.txt").read_text("utf-8")
)
SHORT = dict(zip(PARTS[::2], PARTS[1::2], strict=True))


def outcome(path, text, check):
    path.write_text(text.strip() + "\n")
    try:
        result = tracekit.analyze(path)
    except tracekit.TracekitError as error:
        return error.code, None
    return result.exit_code, {c.check: str(c.verdict) for c in result.checks}.get(check)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("heading", SHORT)
def test_short_logs_get_the_right_verdict_or_none(heading, tmp_path):
    check = heading.partition(":")[0]
    variants = dict.fromkeys(
        re.sub("«(.*?)[|](.*?)»", rf"\{part}", SHORT[heading]) for part in (1, 2)
    )
    seen = [outcome(tmp_path / "log", text, check) for text in variants]
    if check in ("nothing", "unknown"):
        assert {code for code, _ in seen} <= {3, "TK201", "TK210"}
    else:
        assert seen == [(0, "holds"), (1, "violated")]


def test_ids_count_although_half_of_the_sends_are_in_a_missing_log(tmp_path):
    lines = [
        "[p2] recv m1 from p1 lc=4",
        "[p2] send m2 to p0 lc=5",
        "[p0] recv m2 from p2 lc=4",
        "[p0] send m3 to p1 lc=7",
    ]
    assert outcome(tmp_path / "log", "\n".join(lines), "clock.lamport") == (1, "violated")

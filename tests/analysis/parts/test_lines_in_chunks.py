"""Logs that templates describe get the same events and verdicts in pieces, in parts and while they
are followed.
"""

import json
import random
from pathlib import Path

import pytest

from tests.analysis.follow.compare import Script, at_random_paces, follow_lines
from tests.analysis.parts.forcing import analyze, force_parts, verdicts
from tests.analysis.parts.printed_systems import (
    IN_PIECES,
    LEADER,
    LINES,
    VOTE,
    cells,
    headers,
    own_headers,
    table,
)
from tests.inputs.chunked.support import doubts, events, every_line, feed, random_cuts
from tracekit.analysis.follow import rereading
from tracekit.analysis.parts.large_input import LargeInput
from tracekit.analysis.parts.linking import as_one_log
from tracekit.analysis.parts.rows import stack
from tracekit.base import shell
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import ByLines, as_options
from tracekit.inputs.whole.one_file import read_file

pytestmark = pytest.mark.slow

STEPS = 60


@pytest.fixture(autouse=True)
def _apart(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(rereading, "REST", 0)


def write(system, has_bug, seed=0):
    draw = random.Random(seed)
    texts = {}
    for step in range(1, STEPS + 1):
        for file, text in system(step, *draw.sample((1, 2, 3), 2), has_bug and step == 41):
            noise = "" if system in (table, cells) else "nothing to do\n" * draw.randrange(3)
            texts[Path(file)] = f"{texts.get(Path(file), '')}{noise}{text}\n"
    for path, text in texts.items():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, "utf-8")
    return sorted(texts)


def counts(trace):
    return [(one.total, one.used, one.ignored, one.templates) for one in trace.accounts]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("system", IN_PIECES)
def test_resumed_pieces_have_the_events_and_counts_of_the_whole_log(system, seed=0):
    path = write(system, True, seed)[0]
    formats = [ByLines(tuple(LINES[system]), {str(path): "named"})]
    (whole,) = read_file(path, formats)
    cuts = sorted([*every_line(path)[:2], *random_cuts(path, seed, 6)])
    rows = as_one_log(stack(feed(path, formats, cuts, resume=True)))
    assert not doubts(rows)
    assert counts(rows) == counts(whole)
    assert rows.run == whole.run
    assert with_calls_renumbered(events([rows])) == with_calls_renumbered(events([whole]))


def with_calls_renumbered(rows):
    numbers = {}
    return [row | {"op": numbers.setdefault(row.get("op"), len(numbers))} for row in rows]


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("system", LINES)
def test_a_run_in_parts_gets_the_same_verdicts(system, has_bug, monkeypatch, capsys, seed=0):
    arguments = shell.inputs(write(system, has_bug, seed)) + as_options(
        [ByLines(tuple(LINES[system]))]
    )
    whole_code, (whole,), _ = analyze(capsys, *arguments)
    force_parts(monkeypatch, 80, 1500)
    code, (merged,), _ = analyze(capsys, *arguments, "--horizon", 100)
    assert verdicts(merged) == verdicts(whole)
    assert code == whole_code == has_bug


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize("system", LINES)
def test_a_followed_run_gets_the_same_verdict(system, has_bug, seed=0, horizon=5000):
    scripts = at_random_paces(write(system, has_bug, seed), random.Random(seed), 4)
    result, screen = follow_lines(scripts, LINES[system], horizon=horizon)
    assert result.exit_code == has_bug, [check.reasons for check in result.required]
    assert bool(screen.violations) == has_bug
    if has_bug and system in IN_PIECES:
        assert screen.early


@pytest.mark.parametrize(("term", "expected"), [(1, 3), (2, 0)])
def test_separate_tests_are_not_accused_in_pieces(term, expected, monkeypatch, capsys):
    idle = b"idle\n" * 100
    chunks = [
        b"n1 leads term 1\n",
        idle,
        b"  ... Passed\n",
        idle,
        b"n2 leads term %d\n" % term,
        idle,
    ]
    text = b"".join(chunks)
    line = "{process} " + LEADER
    result, screen = follow_lines({"all.log": Script(chunks)}, [line])
    assert result.exit_code == expected
    assert not screen.violations
    Path("all.log").write_bytes(text)
    force_parts(monkeypatch, 80, 300)
    code, _, errors = analyze(capsys, "all.log", "--line", line)
    assert code in (0, expected), errors


@pytest.mark.slow
def test_join_says_that_followed_tests_share_their_servers():
    chunks = [b"n1 leads term 1\n", b"  ... Passed\n", b"n2 leads term 1\n"]
    result, _ = follow_lines({"all.log": Script(chunks)}, ["{process} " + LEADER], join=True)
    assert result.exit_code == 1


def test_a_template_need_not_match_in_every_run(monkeypatch, capsys):
    Path("a.log").write_text("n1 leads term 1\n")
    Path("b.log").write_text("n1 leads term 1\nn1 votes for n1 in 2\n")
    Path("c.log").write_text("idle\n")
    lines = ByLines(tuple(f"{{process}} {line}" for line in (LEADER, VOTE)))
    arguments = ["a.log", "b.log", "c.log", *as_options([lines]), "--separate"]
    _, whole, _ = analyze(capsys, *arguments)
    force_parts(monkeypatch, 10)
    monkeypatch.setattr(LargeInput, "_is_small", lambda self, sample: True)
    _, runs, _ = analyze(capsys, *arguments)
    assert len(runs) == 3 and list(map(verdicts, runs)) == list(map(verdicts, whole))


def test_a_template_may_match_late_but_must_match_by_the_end():
    first = [b"leads term 1\nvoted late for 2 in 1\n", b"idle\n" * 50]
    scripts = {
        "n1.log": Script([*first, b"votes for 2 in 2\n"]),
        "n2.log": Script([b"leads term 2\n"]),
    }
    assert follow_lines(scripts, [LEADER, VOTE])[0].exit_code == 0
    with pytest.raises(TracekitError, match=r"TK212(.|\n)*n1\.log:2  voted"):
        follow_lines({"n1.log": Script(first, closes=False)}, [LEADER, VOTE])


def test_a_candidate_may_log_its_first_line_later():
    scripts = {
        "ann.log": Script([b"votes for bob in 1\n"]),
        "bob.log": Script([b"", b"", b"leads term 1\n"]),
    }
    assert follow_lines(scripts, [LEADER, VOTE])[0].exit_code == 0


def test_a_name_that_changes_its_meaning_after_a_window_blocks_a_pass():
    votes = "".join(f"n1 votes for 2 in {term}\n" for term in range(1, 200)).encode()
    scripts = {"all.log": Script([votes, b"", b"n2 votes for 2 in 300\n"])}
    assert follow_lines(scripts, ["{process} " + VOTE], horizon=5)[0].exit_code == 3


def test_an_error_names_the_line_in_the_file():
    scripts = {"n1.log": Script([b"leads term 1\n" * 100, b"leads term two\n"])}
    with pytest.raises(TracekitError, match=r"n1\.log:101"):
        follow_lines(scripts, [LEADER])


def test_a_column_that_no_line_has_is_an_error():
    scripts = {"n1.log": Script([b"sent at 1\n", b"sent at 2\n"])}
    with pytest.raises(TracekitError, match="neither a placeholder"):
        follow_lines(scripts, ["sent at {lamport} => send message={id}"])


@pytest.mark.parametrize("second", ["n1.log", "n2.log"])
def test_several_runs_cannot_be_followed(second):
    scripts = {"n1.log": Script([b"RUN\nleads term 1\n"]), "n2.log": Script([b"RUN\n"])}
    scripts[second].chunks.append(b"RUN\nleads term 1\n")
    with pytest.raises(TracekitError, match="TK114"):
        follow_lines(scripts, ["RUN => new-run", LEADER])


def test_a_log_in_a_known_format_is_not_ignored():
    event = {"process": "n2", "kind": "internal", "name": "raft.become_leader", "raft.term": 1}
    scripts = {
        "n1.log": Script([b"leads term 1\n"]),
        "n2.jsonl": Script([f"{json.dumps(event)}\n".encode()]),
    }
    assert follow_lines(scripts, [LEADER])[0].exit_code == 1


def test_a_header_may_be_stale_however_the_log_is_cut():
    path = Path("all.log")
    others = "".join(f"c enters {term}\n" for term in (1, 1, 2, 1, 1, 1))
    path.write_text(f"a enters 1\na wins\nb enters 1\n{others}b wins\n")
    formats = [ByLines(tuple(LINES[own_headers]), {str(path): "named"})]
    rows = as_one_log(stack(feed(path, formats, every_line(path), resume=True)))
    assert events([rows]) == events(read_file(path, formats))
    script = Script(path.read_bytes().splitlines(keepends=True))
    result, screen = follow_lines({"live.log": script}, LINES[own_headers])
    assert result.exit_code == 3
    assert not screen.violations


def test_an_unused_template_hides_no_violation_in_pieces(monkeypatch, capsys):
    lines = (*LINES[headers], "commits {index} => commit")
    paths = write(headers, True)
    assert follow_lines(at_random_paces(paths, random.Random(0), 4), lines)[0].exit_code == 1
    force_parts(monkeypatch, 80, 1500)
    assert (
        analyze(capsys, *shell.inputs(write(headers, True)), *as_options([ByLines(lines)]))[0] == 1
    )

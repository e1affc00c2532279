"""Guesses that would accuse a correct run, each beside a violation that must stand."""

from pathlib import Path

import pytest

from tests.inputs.read.descriptions.support import command
from tests.laws.drafted import analyze
from tracekit.errors import TracekitError

BANK = Path(__file__).parents[3] / "cases" / "control-snapshot-in-cents" / "bank.csv"


def check(folder, text):
    lines = [f"08:{k // 60:02}:{k % 60:02} {line}" for k, line in enumerate(text.split("/"))]
    if "enqueued" in text or "generated id" in text:
        model = "bag" if "enqueued" in text else "unique-ids"
        return analyze(folder, {"run.log": lines}, model=model)
    return analyze(folder, {"run.log": lines})


@pytest.mark.slow
@pytest.mark.parametrize(("label", "code"), [("LT=", 0), ("lc: ", 0), ("lamport=", 1)])
def test_beside_raft_an_abbreviation_is_not_a_clock(tmp_path, label, code):
    lines = ["n1 became leader in term 1", "n2 became leader in term 2"]
    lines += [f"n2 sent a probe to n1 {label}{value}" for value in (4, 5, 6, 2)]
    assert check(tmp_path, "/".join(lines)).exit_code == code


@pytest.mark.slow
def test_an_abbreviation_is_a_clock_in_other_logs(tmp_path):
    lines = [f"n2 sent a probe to n1 LT={value}" for value in (4, 5, 6, 2)]
    assert check(tmp_path, "/".join(lines))["clock.lamport"].violations


@pytest.mark.slow
@pytest.mark.parametrize("rounds", [2, 40])
@pytest.mark.parametrize(
    ("last", "code"),
    [
        ("P1 rests, Lamport clock 500", 3),
        ("P1 rests, Lamport clock 500/P1 rests, Lamport clock 400", 1),
        ("P1 sent m99 to P2, Lamport clock 500/P2 received m99 from P1, Lamport clock 500", 1),
    ],
)
def test_two_lines_of_one_step_neither_accuse_nor_hide_a_fault(tmp_path, rounds, last, code):
    lines = []
    for k in range(1, rounds + 1):
        lines.append(f"P1 packs a box, Lamport clock {2 * k}")
        lines.append(f"P1 sent m{k} to P2, Lamport clock {2 * k}")
        lines.append(f"P2 received m{k} from P1, Lamport clock {2 * k + 1}")
    assert check(tmp_path, "/".join([*lines, last])).exit_code == code


@pytest.mark.slow
def test_a_receive_must_advance_the_clock(tmp_path):
    lines = [f"P1 sent m{k} to P2, Lamport clock {k}" for k in range(1, 13)]
    lines += [f"P2 received m{k} from P1, Lamport clock {min(50 + k, 61)}" for k in range(1, 13)]
    (violation,) = check(tmp_path, "/".join(lines))["clock.lamport"].violations
    assert violation.anomaly == "missing-increment"


def test_a_count_is_not_a_value_even_if_all_lines_have_one(tmp_path):
    with pytest.raises(TracekitError, match="unknown file format"):
        check(tmp_path, "/".join(["client1 write x 5 rows", "client2 read x 7 rows"] * 2))


@pytest.mark.slow
def test_many_excused_reads_do_not_hide_a_stale_one(tmp_path):
    lines = [f"client1 picks {100 + k}/client2 read a{k} {100 + k}" for k in range(21)]
    lines += [f"client1 write z {k}/client2 read z {k}" for k in range(40)]
    assert check(tmp_path, "/".join(lines)).exit_code == 3
    assert check(tmp_path, "/".join([*lines, "client1 read z 3"])).exit_code == 1


HISTORY = "client1 write x 1/client2 read x 1/"
APPLIES = "n1 applied command a1 at index 1/n1 applied command a2 at index 2/"
SKIPS = APPLIES + "n2 applied command a1 at index 1/{}/n2 applied command a3 at index 3"
ELEMENTS = "p1 enqueued m1/c1 dequeued m1/"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "is_violated"),
    [
        (HISTORY + "client2 read x 64 bytes", False),
        (HISTORY + "client2 read x 64 succeeds", True),
        (HISTORY + "client2 read x 64 afterwards", True),
        (HISTORY + "client2 read x 64 always", True),
        ("p1 enqueued 1/c1 dequeued 1/c1 dequeued 1 afterwards", True),
        (ELEMENTS + "c1 dequeued 4 parcels", False),
        (ELEMENTS + "c1 received a hello from node 4", False),
        (ELEMENTS + "c1 dequeued m4 from node 4", True),
        ("ann broadcast m1/ann delivered m1/bob delivered m1", False),
        ("member ann broadcast m1/member ann delivers m1/member bob delivers m1", False),
        ("ann broadcast m1/ann delivered m1/ann delivered m1", True),
    ],
)
def test_counts_and_names_are_not_mistaken(tmp_path, text, is_violated):
    assert (check(tmp_path, text).exit_code == 1) == is_violated


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "code"),
    [
        (HISTORY + "client1 bumps it to 27/client2 read x 27", 3),
        (HISTORY + "client1 naps for 270/client2 read x 27", 1),
        (HISTORY + "client2 read x 27/client2 is puzzled by 27", 1),
        (ELEMENTS + "p1 files m2/c1 dequeued m2", 3),
        (ELEMENTS + "p1 files m3/c1 dequeued m2", 1),
        (SKIPS.format("n2 jumps ahead"), 3),
        (SKIPS.format("n1 jumps ahead"), 1),
        ("n2 hums/n2 hums/" + SKIPS.format("n2 hums"), 1),
        ("n1 broadcast m1/n1 delivered m1/n2 delivered m1/n2 is born anew/n2 delivered m1", 3),
    ],
)
def test_an_event_is_not_missing_if_an_unread_line_may_be_it(tmp_path, text, code):
    assert check(tmp_path, text).exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize("is_silent", [False, True])
@pytest.mark.parametrize("node", ["ash", "elm", "oak"])
def test_a_marker_to_a_process_without_lines_is_not_a_broadcast(tmp_path, node, is_silent):
    rows = [row for row in BANK.read_text().split() if not row.startswith(node)]
    if is_silent:
        rows = [row for row in rows if row.split(",")[2] != node]
    assert analyze(tmp_path, {"bank.csv": rows}).exit_code == 3


@pytest.mark.slow
def test_a_number_that_only_jumps_is_not_a_clock(tmp_path):
    rows = BANK.read_text().split()[:5]
    assert not analyze(tmp_path, {"bank.csv": rows}).violations
    rows[0] = rows[0].replace("balance", "lamport")
    assert analyze(tmp_path, {"bank.csv": rows})["clock.lamport"].violations


@pytest.mark.slow
@pytest.mark.parametrize(("calls", "other_lines", "code"), [
    ("w1 generated id 4/w2 generated id 4", 8, 3),
    ("w1 generated id 4/w2 generated id 4", 0, 1),
    ("w1 generated id 3/w1 generated id 4/w2 generated id 4", 8, 1),
    ("w1 enqueued job 1/w1 dequeued job 7", 8, 3),
    ("w1 enqueued job 1/w1 dequeued job 1/w1 dequeued job 1", 8, 1),
    ("/".join(f"w1 enqueued job {k}/w1 dequeued job 9{k}" for k in range(5)), 0, 3),
])  # fmt: skip
def test_a_queue_or_generator_is_accused_if_it_was_seen_to_work(tmp_path, calls, other_lines, code):
    assert check(tmp_path, calls + "/w1 the weather is fine" * other_lines).exit_code == code


SNAPSHOT_WITH_TOTAL = """node,event,peer,snapshot_id,balance,amount,total
a,send,b,,,5,
a,record_state,,1,{a},,{total}
a,send_marker,b,1,,,
b,receive,a,,,5,
b,receive_marker,a,1,,,
b,record_state,,1,105,,{total}
b,channel_state,a,1,,0,
b,send_marker,a,1,,,
a,receive_marker,b,1,,,
a,channel_state,b,1,,0,
"""


@pytest.mark.slow
def test_tables_that_share_a_draft_keep_their_own_totals(tmp_path):
    paths = [tmp_path / f"{total}.csv" for total in (200, 300)]
    for path, total in zip(paths, (200, 300), strict=True):
        path.write_text(SNAPSHOT_WITH_TOTAL.format(a=total - 105, total=total))
    code, output = command("analyze", "--separate", *map(str, paths))
    assert code == 0 and "expected total 200" in output and "expected total 300" in output

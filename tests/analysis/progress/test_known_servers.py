"""A known server's pass shows its errors, and progress passes only if the logs end quietly."""

import json
import random
import re
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.descriptions.support import command
from tracekit.english.headers import without_header
from tracekit.inputs.lines import texts
from tracekit.inputs.open import pieces

pytestmark = pytest.mark.slow

CASES = Path(__file__).parents[2] / "cases"
ELECTED = [
    (0, '[INFO]  raft: entering candidate state: node="Node at 10.0.0.1:7000 [Candidate]" term=2'),
    (1, "[INFO]  raft: election won: term=2 tally=2"),
]
ROUTINE = "[INFO]  agent: synced service 7"
WARNING = "[WARN]  store: the volume is at its limit"
EXCEPTION = "[INFO]  api: handled /orders\nshop.ShardException: no primary\n\tat a.B.c(B.java:3)"
ERRORS = [
    "[ERROR] journal: segment {} is torn",
    "[ERROR] api: the certificate of client {} has expired",
    "[ERROR] backup: bucket {} refuses uploads, "
    + "and will do so for a long time, " * 12
    + "sadly",
]


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def clock(second):
    return f"{9 + second // 3600:02}:{second // 60 % 60:02}:{second % 60:02}"


def write(lines, name="s1.log"):
    ordered = sorted(lines, key=lambda line: line[0])
    Path(name).write_text("".join(f"2031-03-04T{clock(at)}Z {text}\n" for at, text in ordered))
    return name


def repeat(text, *seconds):
    return [(second, text) for second in range(*seconds)]


def list_errors(result):
    return [(one["text"], one["count"], one["source"]) for one in result.to_json()["last_errors"]]


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", range(12))
def test_the_last_two_errors_are_those_that_a_search_of_the_file_finds(seed, monkeypatch):
    monkeypatch.setattr(pieces, "PIECE", 20_000)
    draw = random.Random(seed)
    seconds = draw.sample(range(10, 5000), 5)
    errors = [(second, draw.choice(ERRORS).format(second)) for second in seconds]
    log = write([*ELECTED, *errors, *repeat(ROUTINE, 2, draw.choice([5100, 30_000]))])

    expected = {}
    for number, line in enumerate(Path(log).read_text().splitlines(), 1):
        if "[ERROR]" in line:
            text = line.partition(" ")[2]
            _, count, _ = expected.pop(re.sub(r"\d+", "", text), (0, 0, 0))
            expected[re.sub(r"\d+", "", text)] = (text, count + 1, f"{log}:{number}")
    result = tracekit.analyze(log, checks="progress")
    assert list_errors(result) == list(expected.values())[::-1][:2]
    assert (result.exit_code, result.stall) == (0, None)


def test_errors_and_a_loop_take_six_lines_and_a_quiet_log_takes_none():
    quiet = [*ELECTED, (5, WARNING), *repeat(ROUTINE, 2, 90)]
    assert not tracekit.analyze(write(quiet)).log_summary

    errors = [(10 + at, error.format(at)) for at, error in enumerate(ERRORS)]
    _, _, block = str(
        tracekit.analyze(write([*quiet, *errors, *repeat(WARNING, 30, 90, 5)]))
    ).partition("\nERRORS")
    assert len(block.splitlines()) <= 6
    shown = " ".join(block.split())
    assert "09:00:11 api: the certificate of client 1 has expired" in shown
    assert "sadly" in shown
    assert "13 × 09:00:05 to 09:01:25 store: the volume is at its limit" in shown


def test_a_burst_and_one_late_line_are_no_loop():
    failure = "[INFO]  store: a rollback failed"
    assert not tracekit.analyze(write([*ELECTED, *[(3, failure)] * 50, (240, failure)])).log_summary


ENDINGS = {
    "a warning to the end": (repeat(WARNING, 30, 90, 5), "unknown"),
    "exceptions to the end": (repeat(EXCEPTION, 30, 90, 5), "unknown"),
    "three bursts": ([(second, WARNING) for second in (30, 60, 89) for _ in range(3)], "unknown"),
    "one burst": ([(89, WARNING)] * 20, "holds"),
    "a warning that ends": (repeat(WARNING, 10, 40, 2), "holds"),
    "five warnings": (repeat(WARNING, 45, 90, 10), "holds"),
    "a lost follower": (repeat("[WARN]  raft: cannot reach 10.0.0.2:7000", 30, 90, 5), "holds"),
    "a lost database": (
        repeat("[WARN]  api: a write failed\na.IOException: cannot reach db:5432", 30, 90, 5),
        "unknown",
    ),
    "two lost followers": (
        [(at, f"[WARN]  raft: cannot reach 10.0.0.{2 + at % 2}:7000") for at in range(30, 90)],
        "unknown",
    ),
}


@pytest.mark.parametrize("name", ENDINGS)
def test_progress_is_in_doubt_with_or_without_the_option(name):
    ending, verdict = ENDINGS[name]
    log = write([*ELECTED, *ending, *repeat(ROUTINE, 2, 90, 3)])
    assert tracekit.analyze(log, checks="progress")["progress"].verdict == verdict
    plain = tracekit.analyze(log)
    assert plain.exit_code == 0
    assert ("progress in doubt" in str(plain)) == (verdict == "unknown")


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(8))
def test_a_loop_at_random_times_counts_however_long_the_log_is(seed):
    draw = random.Random(seed)
    length = draw.choice([2000, 3 * texts.REACH])
    lines = [(2 + at // 2, WARNING if draw.random() < 0.1 else ROUTINE) for at in range(length)]
    assert tracekit.analyze(write(ELECTED + lines), checks="progress").exit_code == 3


def test_a_flood_counts_although_the_last_lines_cover_only_seconds():
    flood = [(second, EXCEPTION) for second in range(10, 22) for _ in range(texts.REACH // 10)]
    assert tracekit.analyze(write(ELECTED + flood), checks="progress").exit_code == 3


def test_a_warning_from_before_the_election_is_no_excuse():
    late = [(100 + at, text) for at, text in ELECTED]
    log = write([*late, *repeat(WARNING, 0, 200, 5)])
    assert tracekit.analyze(log, checks="progress").exit_code == 3


def test_a_pass_says_what_it_rests_on():
    result = tracekit.analyze(write(ELECTED), checks="progress")
    assert str(result).count("a leader was elected; the logs do not show requests") == 1


@pytest.mark.parametrize(("loop_in", "code"), [("n2.log", 3), ("n2.log.1", 0)])
def test_a_loop_in_a_rotated_file_counts_unless_a_later_file_is_quiet(loop_in, code):
    for log in (CASES / "etcd-rotated-piece-without-an-election").iterdir():
        Path(log.name.replace("n2.log", "n2.log.2")).write_bytes(log.read_bytes())

    for name, start in (("n2.log.1", 0), ("n2.log", 3600)):
        level = "warn" if name == loop_in else "info"
        record = {"caller": "etcdserver/util.go:1", "msg": "the disk is slow"}
        stamps = (f"2027-01-02T{clock(start + second)}.000Z" for second in range(0, 100, 5))
        records = ({"level": level, "ts": stamp, **record} for stamp in stamps)
        lines = (json.dumps(one, separators=(",", ":")) + "\n" for one in records)
        Path(name).write_text("".join(lines))
    assert command("analyze", ".", "--check", "progress")[0] == code


@pytest.mark.parametrize("cut", range(6))
def test_kafka_without_a_quorum_passes_nowhere_in_its_cycle(cut):
    for log in (CASES / "kafka-follows-a-dead-leader").iterdir():
        lines = log.read_text().splitlines(keepends=True)
        # Frozen peers cause no warnings, so only the transitions are left.
        kept = [line for line in lines if "WARN" not in line]
        Path(log.name).write_text("".join(kept[: max(len(kept) - cut, 1)]))
    assert command("analyze", ".", "--check", "progress")[0] in (1, 3)


def test_a_kafka_follower_that_settles_after_several_pre_votes_passes():
    for log in (CASES / "kafka-follows-a-dead-leader").iterdir():
        kept = [line for line in log.read_text().splitlines(keepends=True) if "WARN" not in line]
        Path(log.name).write_text("".join(kept))
    stands = "[2026-04-02 10:00:01,000] INFO [RaftManager id=1] Completed transition to Candidate"
    Path("kc1.log").write_text(f"{stands}State(epoch=4)\n" + Path("kc1.log").read_text())
    with Path("kc3.log").open("a") as log:
        log.write("[2026-04-02 10:30:00,000] INFO [RaftManager id=3] Took a snapshot\n")
    assert command("analyze", ".", "--check", "progress")[0] == 0


@pytest.mark.parametrize(
    ("server", "is_kraft"), [("KafkaRaftServer", True), ("KafkaServer", False)]
)
def test_a_broker_that_needs_zookeeper_is_not_read_as_kraft(server, is_kraft):
    Path("kafka.log").write_text(
        "[2031-03-04 09:00:00,000] ERROR Exiting Kafka due to fatal exception during startup.\n"
        f"java.io.IOException: no room\n\tat kafka.server.{server}.startup({server}.scala:1)\n"
    )
    _, text = command("analyze", "kafka.log")
    assert "no room" in text
    assert ("KRaft" in text) == is_kraft


@pytest.mark.parametrize(("index", "is_outage"), [(0, False), (57, True)])
def test_a_long_wait_after_a_start_is_an_outage_unless_the_cluster_is_new(index, is_outage):
    start = (0, f"[INFO]  agent.server.raft: initial configuration: index={index} servers=[]")
    attempts = [(5 * term, ELECTED[0][1].replace("term=2", f"term={term}")) for term in range(2, 9)]
    log = write([start, *attempts, (41, "[INFO]  raft: election won: term=8 tally=2")])
    assert bool(tracekit.analyze(log).outages) == is_outage


JUNIT = {
    4: "1) testQuorum(shop.QuorumTest)\njava.lang.AssertionError: no orders\n\tat a.B.c(B.java:3)\n",
    5: "  JUnit Jupiter:QuorumTest:orders()\n    MethodSource []\n    => a.FailedError: no orders\n",
}


def read_headline():
    heading = re.search(r"<h2>This run passed.*?</h2>", Path("run.html").read_text("utf-8"))
    return re.sub(r"<.*?>", "", heading[0])


@pytest.mark.parametrize("version", JUNIT)
def test_a_failed_test_is_quoted_and_named_in_the_headline(version):
    with Path(write(ELECTED)).open("a") as log:
        log.write(JUNIT[version])
    code, text = command("analyze", "s1.log", "-v", "--report", "run.html")
    assert code == 0
    assert re.search(r"The test says: .*Quorum.*Error: no orders", text)
    assert "harmless" not in text
    assert read_headline() == "This run passed every required check, but its test failed."
    assert "Error: no orders" in Path("run.html").read_text("utf-8")


@pytest.mark.parametrize(
    "verdict, is_in_doubt",
    [("OK (1 test)", False), ("OK (12 tests)", False), ("OK (0 tests)", True)],
)
def test_junits_pass_drops_the_remark_on_a_loop_but_does_not_pass_progress(verdict, is_in_doubt):
    with Path(write([*ELECTED, *repeat(WARNING, 30, 90, 5)])).open("a") as log:
        log.write(f"\nTime: 90.5\n\n{verdict}\n\n")
    assert ("progress in doubt" in str(tracekit.analyze("s1.log"))) == is_in_doubt
    assert tracekit.analyze("s1.log", checks="progress")["progress"].verdict == "unknown"


@pytest.mark.parametrize("lines_before", [1, 3000])
def test_a_log_with_an_embedded_zookeeper_shows_its_errors_wherever_that_starts(lines_before):
    lines = ["INFO  [main:Regions@12] - opened a region"] * lines_before
    lines.append("INFO  [main:ZooKeeperServer@173] - Created server with tickTime 2000")
    lines.append("ERROR [main:Regions@40] - the row is malformed")
    entries = "".join(f"2031-03-04 09:00:00,000 - {line}\n" for line in lines)
    Path("run.log").write_text(f"{entries}\nOK (1 test)\n")
    code, text = command("analyze", "run.log")
    assert code == 3
    assert "the row is malformed" in text
    assert "TK201" not in text


def test_the_headline_names_an_outage_and_errors():
    command(
        "analyze", str(CASES / "nomad-one-servers-log-hides-the-outage"), "--report", "run.html"
    )
    assert read_headline() == (
        "This run passed every required check, but the cluster was down for at least 35.4 s, "
        "and the logs have errors."
    )


@pytest.mark.parametrize(("lines", "is_shown"), [("used", True), ("none", False)])
def test_the_page_has_the_last_errors_unless_it_may_have_no_lines(lines, is_shown):
    log = write([*ELECTED, (5, "[ERROR] the <b>scale</b> is broken"), (6, "[INFO] a secret")])
    command("analyze", log, "--report", "run.html", "--report-lines", lines)
    page = Path("run.html").read_text("utf-8")
    assert ("&lt;b&gt;scale&lt;/b&gt;" in page) == is_shown
    assert "a secret" not in page


@pytest.mark.parametrize("ending", [[], repeat(WARNING, 30, 90, 5)], ids=["quiet", "in doubt"])
@pytest.mark.parametrize(("lines", "is_shown"), [("used", True), ("none", False)])
def test_the_page_quotes_a_skipped_log_unless_it_may_have_no_lines(ending, lines, is_shown):
    Path("logs").mkdir()
    write(ELECTED + ending, "logs/s1.log")
    write([(1, "INFO billing: started"), (9, "ERROR billing: bad token hunter2")], "logs/app.log")
    code, _ = command("analyze", "logs", "--report", "run.html", "--report-lines", lines)
    assert code == 0
    assert ("hunter2" in Path("run.html").read_text("utf-8")) == is_shown


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("[myid:2] - ERROR [QuorumPeer[myid=2](plain=a:1):Leader@48] - It broke", "It broke"),
        ("[WARN ][o.e.c.Helper ] [es3] no master [a, b]", "no master [a, b]"),
        ("[main] ERROR org.apache.zookeeper.Util - Exiting JVM", "Exiting JVM"),
        ("27654:S # Background saving error", "Background saving error"),
        ("ERRORS are [1] in number", "ERRORS are [1] in number"),
        ("[ERROR] ", "[ERROR] "),
    ],
)
def test_a_header_is_left_out_and_the_message_is_kept(line, message):
    assert without_header(line) == message


def test_a_follower_has_its_own_warning_and_its_snapshots_quoted():
    follows = (
        0,
        '[INFO]  raft: entering follower state: follower="Node at 10.0.0.2:7000 [Follower]"',
    )
    installs = repeat("[INFO]  raft: Installed remote snapshot", 30, 90, 5)
    mismatch = "[WARN]  raft: previous log term mis-match"

    def quoted(leader, follower):
        write([*ELECTED, *leader], "s1.log")
        write([follows, *installs, *follower], "s2.log")
        return [(count, place) for _, count, place in list_errors(tracekit.analyze("."))]

    assert quoted(repeat(WARNING, 30, 90, 2), repeat(mismatch, 30, 90, 5)) == [
        (30, "s1.log:32"),
        (12, "s2.log:25"),
        (12, "s2.log:24"),
    ]
    assert quoted([], []) == []

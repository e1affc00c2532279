"""The outages in servers' logs, compared with those of a simulated cluster that knows the truth."""

import gzip
import json
import random
from collections import defaultdict
from datetime import datetime, timedelta
from importlib.resources import files

import jsonschema
import pytest

import tracekit
from tests.support.manual import ROOT, shell

MARKS = [
    "{process} boots => started?",
    "{process} retires => stopping?",
    "{process} collapses => fatal?",
    "{process} is open => serving?",
    "{process} turns clients away => not-serving?",
]
LINES = [
    *MARKS,
    "{process} stands in term {term} => candidate?",
    "{process} leads term {term} => leader?",
    "{process} follows in term {term} => follower?",
]
OPTIONS = " ".join(f"--line '{line}'" for line in LINES)
SERVERS = ("n1", "n2", "n3")
DETECTION = 1
STAMPS = ("%Y-%m-%dT%H:%M:%S.%fZ", "%H:%M:%S.%f", "%Y-%m-%dT%H:%M:%S.%f+02:00", "%b %d %H:%M:%S.%f")


class Cluster:
    """Logs like three real servers, which say nothing while all is well or when they are killed."""

    def __init__(self):
        self.now = 0
        self.term = 0
        self.lines = []
        self.downtimes = []
        self.say("boots", *SERVERS)
        self.elect("n1")

    def say(self, words, *names):
        for name in names:
            self.now += 0.01
            self.lines.append((self.now, f"{name} {words}"))

    def stand(self, name):
        self.term += 1
        self.say(f"stands in term {self.term}", name)

    def elect(self, name, dead=None):
        self.stand(name)
        self.say(f"leads term {self.term}", name)
        self.leader = name
        self.followers = [other for other in SERVERS if other != name]
        self.follow(*(other for other in self.followers if other != dead))

    def follow(self, *names):
        self.say(f"follows in term {self.term}", *names)
        self.say("is open", *names)

    def rejoin(self, name, seconds):
        self.now += seconds
        self.say("boots", name)
        self.say("turns clients away", name)
        self.follow(name)

    def restart_follower(self, seconds):
        self.say("retires", self.followers[0])
        self.rejoin(self.followers[0], seconds)

    def kill_follower(self, seconds):
        self.rejoin(self.followers[1], seconds)

    def kill_leader(self, seconds):
        dead = self.leader
        self.now += DETECTION
        self.elect(self.followers[0], dead)
        self.downtimes.append(DETECTION)
        self.rejoin(dead, seconds)

    def kill_majority(self, seconds):
        began = self.now
        while self.now < began + seconds:
            self.now += DETECTION
            self.stand(self.followers[1])
            self.say("ERROR connection refused", self.followers[1])
        self.downtimes.append(self.now - began)

    def restart_majority(self, seconds):
        self.kill_majority(seconds)
        self.say("boots", self.leader, self.followers[0])
        self.elect(self.followers[1])

    def shut_down(self, seconds):
        self.say("retires", self.followers[0], self.leader)
        self.kill_majority(seconds)
        self.downtimes.pop()
        self.say("retires", self.followers[1])


def write(folder, lines, stamp=STAMPS[0]):
    logs = defaultdict(str)
    for seconds, line in lines:
        time = datetime(2031, 3, 4, 9) + timedelta(seconds=seconds)
        logs[folder / f"{line.split()[0]}.log"] += f"{time:{stamp}} {line}\n"
    for path, text in logs.items():
        path.write_text(text)
    return list(logs)


def check(paths, templates=LINES):
    return tracekit.analyze(paths, lines=templates, checks="progress")


def printed(folder):
    return " ".join(shell(f"tracekit analyze *.log {OPTIONS}", folder).stdout.split())


def simulate(seed):
    rng = random.Random(seed)
    cluster = Cluster()
    faults = ["restart_follower", "kill_follower", "kill_leader", "restart_majority"]
    for fault in rng.choices(faults, k=rng.randint(1, 6)):
        cluster.now += rng.uniform(5, 300)
        getattr(cluster, fault)(rng.uniform(3, 90))
    cluster.now += rng.uniform(5, 300)
    return cluster


SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 24))]


@pytest.mark.sweep(slow=9)
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("last", ["kill_follower", "kill_majority", "shut_down"])
def test_the_outages_are_those_that_happened(tmp_path, seed, last):
    cluster = simulate(seed)
    getattr(cluster, last)(30)
    result = check(write(tmp_path, cluster.lines, STAMPS[seed % len(STAMPS)]))
    is_down = last == "kill_majority"
    assert result["progress"].verdict == ("violated" if is_down else "holds")
    assert sum(outage.is_open for outage in result.outages) == is_down
    truth = pytest.approx(cluster.downtimes, abs=DETECTION + 0.1)
    assert [outage.duration_ns / 1e9 for outage in result.outages] == truth
    assert [outage.least_ns / 1e9 for outage in result.outages] == truth


@pytest.mark.sweep(slow=4)
@pytest.mark.parametrize("seed", SEEDS)
def test_no_excerpt_that_ends_in_an_outage_passes(tmp_path, seed):
    cluster = simulate(seed)
    cluster.kill_majority(30)
    paths = write(tmp_path, cluster.lines)
    assert check(tmp_path / f"{cluster.followers[1]}.log")["progress"].verdict == "violated"
    for path in paths:
        path.write_text("".join(path.read_text().splitlines(keepends=True)[-4 - seed :]))
    assert check(paths)["progress"].verdict != "holds"


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("stamp", STAMPS)
def test_an_outage_has_the_times_of_day_in_its_log(tmp_path, stamp):
    cluster = Cluster()
    cluster.now = 60
    cluster.restart_majority(30)
    write(tmp_path, cluster.lines, stamp)
    output = printed(tmp_path)
    assert (
        "OUTAGE 09:01:01 to 09:01:30 (at least 29.6 s): no leader n3 lost its leader n1." in output
    )
    assert "30 × n3 ERROR connection refused" in output
    assert "n1 and n2 started again at 09:01:30, and n3 won term 32." in output


@pytest.mark.slow
def test_of_many_outages_the_longest_is_told(tmp_path):
    cluster = Cluster()
    for seconds in (10, 11, 60, 12, 13, 14):
        cluster.now += 100
        cluster.restart_majority(seconds)
    write(tmp_path, cluster.lines)
    output = printed(tmp_path)
    assert output.count("connection refused") == output.count("59 × ") == 1
    assert "and 3 other outages" in output


@pytest.mark.slow
def test_a_cluster_that_was_killed_as_a_whole_may_have_been_down_all_along(tmp_path):
    cluster = Cluster()
    cluster.now += 60
    cluster.say("boots", *SERVERS)
    cluster.elect("n2")
    (outage,) = check(write(tmp_path, cluster.lines)).outages
    assert outage.least_ns < 10**9 < 60 * 10**9 < outage.duration_ns
    assert "last sign of service" in outage.notes[0].text


@pytest.mark.slow
def test_a_leader_that_cannot_serve_dates_the_outage(tmp_path):
    cluster = Cluster()
    for _ in range(5):
        cluster.say("turns clients away", "n1")
        cluster.now += 10
    cluster.elect("n1")
    result = check(write(tmp_path, cluster.lines))
    (outage,) = result.outages
    assert round(outage.least_ns / 1e9) == 50
    assert result["timing.leaders"].facts["totals"]["without leader, ns"] == outage.least_ns


@pytest.mark.slow
def test_an_earlier_restart_does_not_hide_an_outage(tmp_path):
    steps = ["is open", "boots", "turns clients away", "is open"]
    lines = [(40 * k, f"{name} {words}") for k, words in enumerate(steps) for name in SERVERS]
    (outage,) = check(write(tmp_path, lines), MARKS).outages
    assert outage.least_ns == 40 * 10**9


@pytest.mark.slow
def test_one_follower_that_waits_gives_only_an_upper_bound(tmp_path):
    cluster = Cluster()
    cluster.say("turns clients away", "n2")
    cluster.now += 20
    cluster.follow("n2")
    result = check(write(tmp_path, cluster.lines))
    (outage,) = result.outages
    assert (outage.least_ns, round(outage.duration_ns / 1e9)) == (0, 20)
    schema = json.loads(files("tracekit").joinpath("result.schema.json").read_text())
    jsonschema.validate(result.to_json(), schema)


@pytest.mark.slow
def test_a_converted_run_keeps_its_outages(tmp_path):
    cluster = simulate(0)
    cluster.kill_majority(30)
    paths = write(tmp_path, cluster.lines)
    shell(f"tracekit convert *.log {OPTIONS} -o run.parquet", tmp_path)
    converted = tracekit.analyze(tmp_path / "run.parquet", checks="progress")
    assert converted["progress"].verdict == "violated"
    starts = [outage.from_ns for outage in check(paths).outages]
    assert [outage.from_ns for outage in converted.outages] == starts


@pytest.mark.slow
def test_the_logs_of_the_dead_do_not_pass_beside_a_survivor_without_events(tmp_path):
    for log in (ROOT / "tests/cases/mongodb-last-lines").iterdir():
        lines = gzip.decompress(log.read_bytes()).splitlines(keepends=True)
        kept = [line for line in lines if b"Not starting an election" not in line]
        (tmp_path / log.stem).write_bytes(b"".join(kept))
    assert tracekit.analyze(tmp_path, checks="progress")["progress"].verdict == "unknown"


@pytest.mark.slow
def test_an_unnoticed_change_of_leader_has_no_lower_bound(tmp_path):
    cluster = Cluster()
    cluster.restart_follower(5)
    cluster.now += 60
    cluster.say("leads term 2", "n3")
    (outage,) = check(write(tmp_path, cluster.lines)).outages
    assert (outage.least_ns, round(outage.duration_ns / 1e9)) == (0, 60)


AWAY = "turns clients away; "


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("stamp", [STAMPS[1], pytest.param(" ", marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("story", "verdict"),
    [
        ("", "holds"),
        (AWAY, "unknown"),
        (AWAY * 8, "violated"),
        (AWAY * 8 + "is open", "holds"),
        ("retires; " + AWAY * 8, "holds"),
        ("retires; boots; " + AWAY * 8, "violated"),
        ("retires; boots", "unknown"),
        ("collapses", "violated"),
        ("collapses; retires", "violated"),
        ("collapses; boots", "unknown"),
        ("collapses; boots; collapses", "violated"),
        ("collapses; boots; is open", "holds"),
        ("retires; collapses", "violated"),
    ],
)
def test_marks_alone_decide_about_a_server(tmp_path, story, verdict, stamp):
    steps = filter(None, f"boots; is open; {story}".split("; "))
    lines = [(2 * number, f"db {words}") for number, words in enumerate(steps)]
    result = check(write(tmp_path, lines, stamp), MARKS)
    assert result["progress"].verdict == verdict
    assert result.verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "began", "verdict"),
    [
        ("ERROR cannot write the journal", 100, "unknown"),
        ("ERROR cannot write the journal", 0, "holds"),
        ("ERROR connection refused by n1", 100, "holds"),
        ("ERROR no address for n1; ERROR connection refused by n1", 100, "holds"),
        ("ERROR no address for n3; ERROR connection refused by n1", 100, "unknown"),
    ],
)
def test_only_a_new_loop_of_errors_blocks_a_pass(tmp_path, error, began, verdict):
    cluster = Cluster()
    cluster.now = 90
    cluster.elect("n2", dead="n1")
    errors = [(second, f"n2 {one}") for second in range(began, 160, 2) for one in error.split("; ")]
    assert check(write(tmp_path, sorted(cluster.lines + errors)))["progress"].verdict == verdict

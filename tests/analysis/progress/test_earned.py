"""What keeps ``--check progress`` from passing, and what does not, in each layout of a log."""

import json
from collections import defaultdict

import pytest

import tracekit
from tests.analysis.progress.labs import COMMIT, HEARTBEAT, LINES, NO_COMMIT, START, agree, quoted
from tracekit.inputs.read.language.line import parse_line
from tracekit.trace.provenance.accounts import TemplateUse

OTHER_LAYOUTS = [
    pytest.param(name, marks=pytest.mark.slow) for name in ("untimed", "files", "json")
]


@pytest.fixture(params=["timed", *OTHER_LAYOUTS])
def analyze(request, tmp_path):
    """Analyzes lines that begin with their writers, and are 200 ms apart."""

    def run(templates, lines, checks="progress", **keywords):
        files = defaultdict(list)
        for number, line in enumerate(lines):
            time = f"2031-03-04T09:{number // 300:02}:{number % 300 / 5:06.3f}Z"
            layouts = {"untimed": line, "json": json.dumps({"time": time, "msg": line})}
            name = line.split()[0] if request.param == "files" else "run"
            files[tmp_path / f"{name}.log"].append(layouts.get(request.param, f"{time} {line}"))
        for path, own in files.items():
            path.write_text("\n".join(own) + "\n")
        return tracekit.analyze(list(files), lines=templates, checks=checks, **keywords)

    return run


def repeat(steps, numbers):
    return [step.replace("#", str(number)) for number in numbers for step in steps.split("; ")]


CALLS = [
    "{process} opens {request} => call f=checkout",
    "{process} closes {request} => ok",
    "{process} abandons {request} => info?",
    "{process} loses {request} => fail?",
    "{process} reboots => restart?",
]
SERVED = repeat("c1 opens r#; c1 closes r#", range(20))
MORE_SERVED = repeat("c1 opens r#; c1 closes r#", range(20, 40))
TIMED_OUT = "c1 opens r#; c1 waits; c1 waits; c1 waits; c1 abandons r# (no owner)"
FAILED = repeat("c1 opens r#; c1 loses r# (disk full)", range(50, 60))

LOCK = [
    "{process} wants it => request",
    "{process} has it => grant",
    "{process} renews it => lock.extend?",
    "{process} returns it => release?",
]
HELD = ["p1 wants it", "p1 has it", "p2 wants it"]

DECIDED = "p votes yes on #; q votes yes on #; c commits #; p commits #; q commits #"


def in_doubt(txn, remark):
    return [*repeat(DECIDED, [txn])[:-1], *repeat(f"{DECIDED}; {remark}", range(100, 120))]


RAFT = [*LINES[:5], "{process} is reborn => restart?"]
WORKING = repeat("n1 flushes segment #", range(5))
HEALTHY = [*START, *WORKING]
FATAL = "n1 FATAL the seat is taken"
BOOT = ["n1 starting up", "n1 reads its settings"]
IDLE = HEARTBEAT * 40

RUNS = {
    "all requests end": (CALLS, SERVED, 0, ""),
    "one request never ends": (CALLS, ["c1 opens r99", *SERVED], 3, "c1 opens r99"),
    "a request has just begun": (CALLS, [*SERVED, "c1 opens r99"], 0, ""),
    "a request is sent again": (CALLS, ["c1 opens r3", *SERVED], 0, ""),
    "a restart drops a request": (CALLS, ["c1 opens r99", "c1 reboots", *SERVED], 0, ""),
    "the last call times out": (CALLS, SERVED + repeat(TIMED_OUT, [50]), 0, ""),
    "the last calls time out": (CALLS, SERVED + repeat(TIMED_OUT, [50, 51, 52]), 3, "no owner"),
    "the last calls fail": (CALLS, SERVED + FAILED, 3, "disk full"),
    "a restart is no success": (
        CALLS,
        [*SERVED, *repeat(TIMED_OUT, range(50, 60)), "c1 reboots"],
        3,
        "",
    ),
    "failures end": (CALLS, SERVED + FAILED + MORE_SERVED, 0, ""),
    "a lock is never released": (LOCK, HELD, 3, ""),
    "releases are not described": (LOCK[:3], HELD, 0, ""),
    "nobody else wants the lock": (LOCK, HELD[:2], 0, ""),
    "the lock is renewed": (LOCK, [*HELD, "p1 renews it"], 0, ""),
    "a voter keeps naming it": (COMMIT, in_doubt("t7", "q pins t7"), 1, "q pins t7"),
    "a voter keeps naming its number": (COMMIT, in_doubt(7, "q pins txn 7"), 1, "pins txn 7"),
    "the number is something else": (COMMIT, in_doubt(7, "q has 7 threads"), 0, ""),
    "a voter names another": (COMMIT, in_doubt("t7", "q pins t77"), 0, ""),
    "another process names it": (COMMIT, in_doubt("t7", "p archives t7"), 0, ""),
    "a shutdown hook": (RAFT, [*HEALTHY, FATAL, "n1 closes files", "n1 shutting down"], 1, "seat"),
    "a hook in other words": (RAFT, [*HEALTHY, FATAL, "n1 closes files"], 1, "seat"),
    "work before a shutdown": (RAFT, [*HEALTHY, FATAL, *WORKING, "n1 shutting down"], 0, ""),
    "an error during a shutdown": (
        RAFT,
        [*HEALTHY, "n1 shutting down", FATAL, "n1 stopped"],
        0,
        "",
    ),
    "a start": (RAFT, [*HEALTHY, FATAL, *BOOT], 3, "seat"),
    "a start and work": (RAFT, [*HEALTHY, FATAL, *BOOT, *WORKING], 0, ""),
    "a crash loop": (RAFT, HEALTHY + [*BOOT, FATAL] * 4, 1, "seat"),
    "a crash loop in other words": (RAFT, HEALTHY + ["n1 says hello", FATAL] * 4, 1, "seat"),
    "a crash loop ends in a start": (RAFT, HEALTHY + [FATAL, *BOOT] * 4, 1, "seat"),
    "a described crash loop": (RAFT, HEALTHY + [FATAL, "n1 is reborn"] * 4, 1, "seat"),
    "a crash loop is repaired": (RAFT, [*HEALTHY, *[FATAL, *BOOT] * 4, "n1 has a seat"], 0, ""),
    "a second death": (RAFT, [*HEALTHY, FATAL, *BOOT, *WORKING, FATAL], 1, "seat"),
    "a near commit": (RAFT, [*NO_COMMIT, "n1 commits ?", *IDLE], 3, ""),
    "a commit in another tense": (RAFT, [*NO_COMMIT, "n1 committed 4", *IDLE], 3, ""),
    "an early near commit": (RAFT, ["n1 commits ?", *NO_COMMIT, *IDLE], 1, ""),
    "a near proposal": (RAFT, [*NO_COMMIT, "n1 takes entry ?", *IDLE], 1, ""),
    "the cause precedes the wait": (
        RAFT,
        [
            *START,
            *["n1 cannot sync", *HEARTBEAT] * 40,
            NO_COMMIT[-1],
            *["n1 cannot sync", *HEARTBEAT] * 30,
        ],
        1,
        "cannot sync",
    ),
}


@pytest.mark.sweep(slow=18)
@pytest.mark.parametrize("name", RUNS)
def test_a_pass_is_earned(analyze, name):
    templates, lines, code, words = RUNS[name]
    result = analyze(templates, lines)
    assert result["progress"].verdict == {0: "holds", 1: "violated", 3: "unknown"}[code]
    assert not words or words in " ".join(quoted(result))


@pytest.mark.slow
def test_calls_without_a_model_pass_only_if_progress_alone_is_asked_for(analyze):
    assert analyze(CALLS, SERVED).exit_code == 0
    assert analyze(CALLS, SERVED, checks=()).exit_code == 3
    assert analyze(CALLS, SERVED, expect="linearizable").exit_code == 3
    with_read = [*CALLS, "{process} reads {request} => call f=read"]
    assert analyze(with_read, [*SERVED, "c1 reads r99"]).exit_code == 3


@pytest.mark.slow
def test_the_running_server_that_a_majority_needs_is_quoted(analyze):
    loop = ["n1 ERROR cannot reach n3", "n1 failed to call n3", "n2 keeps its image"]
    assert "n2 keeps its image" in quoted(analyze(RAFT, NO_COMMIT + loop * 30))


@pytest.mark.slow
@pytest.mark.parametrize(("line", "is_told"), [("n3 keeps its image", True), ("n3 ticks", False)])
def test_the_loop_of_a_replica_that_stays_behind_is_quoted(analyze, line, is_told):
    rounds = [one for index in range(4, 30) for one in (*agree(index, ("n1", "n2")), line)]
    result = analyze(RAFT, START + rounds, checks=())
    assert (result.stall and quoted(result)) == ([line] if is_told else None)


@pytest.mark.parametrize(
    "text",
    [
        "a {term} {index} => Leader; commit?",
        'a => b {index} => apply command="why?; crash"',
        "a => ignore",
        "* => process=n1",
    ],
)
def test_the_use_of_a_template_agrees_with_its_parser(text):
    line = parse_line(text)
    use = TemplateUse(str(line), 0)
    assert use.verbs == tuple(clause.name for clause in line.clauses if clause.name)
    assert use.is_optional == line.is_optional

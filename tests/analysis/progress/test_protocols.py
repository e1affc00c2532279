"""The work of each protocol, in logs that are stuck and in logs that only look so."""

import pytest

import tracekit
from tests.analysis.progress.labs import COMMIT

PAXOS = [
    "{process} opens {ballot} for {instance} => paxos.start_ballot",
    "{process} learns {value} for {instance} => paxos.learn",
]
MULTI_PAXOS = [
    "{process} opens {ballot} => paxos.start_ballot",
    "{process} leads {ballot} => paxos.lead",
]
PBFT = [
    "{process} takes {digest} => pbft.request",
    "{process} enters {view} => pbft.enter_view?",
    "{process} executes {digest} => pbft.execute",
]
LOCK = [
    "{process} wants {lock} => request",
    "{process} gets {lock} => grant",
    "{process} frees {lock} => release",
    "{process} probes {name} => lock.request? wait_ns=0",
    "{process} renews {name} => lock.extend?",
    "{process} is denied {name} => lock.refuse?",
]
SNAPSHOT = [
    "{process} saves {snapshot} => record",
    "{process} marks {peer} for {snapshot} => send-marker",
    "{process} marked by {peer} for {snapshot} => receive-marker",
]


def repeat(steps: str, times: int = 4) -> str:
    return "".join(steps.replace("#", str(number)) for number in range(1, times + 1))


VOTES = "p votes yes on t#; q votes yes on t#;"
TRANSACTIONS = repeat(VOTES + "c commits t#; p commits t#; q commits t#;")
UNDECIDED = VOTES.replace("#", "9")
CHOICES = repeat("p opens 1 for #; p learns v for #;")
DUEL = repeat("p opens #1 for 9; q opens #2 for 9;")
CAMPAIGN = "p opens 1; p leads 1;" + repeat("p opens #1; q opens #2;")
REQUESTS = repeat("p takes d#; p executes d#;")
GRANTS = repeat("p wants a; p gets a; p frees a; q wants b; q gets b; q frees b;")
HELD = GRANTS + "p wants a; p gets a;"
CYCLE = HELD + "q wants b; q gets b; p wants b; q wants a;"
MARKERS = "p saves s#; p marks q for s#; q marked by p for s#; q saves s#; q marks p for s#;"
SNAPSHOTS = repeat(MARKERS + "p marked by q for s#;")
UNFINISHED = MARKERS.replace("#", "9")

STUCK = {
    "no decision": (COMMIT, TRANSACTIONS + UNDECIDED, "Nobody decided t9", ("c",)),
    "others pass it": (COMMIT, UNDECIDED + TRANSACTIONS, "Nobody decided t9", ("c",)),
    "duel": (PAXOS, CHOICES + DUEL, "in instance 9", ()),
    "no leader": (MULTI_PAXOS, CAMPAIGN, "p and q started 8 ballots", ()),
    "view changes": (
        PBFT,
        REQUESTS + "p takes d9;" + repeat("p enters #;", 8),
        "8 view changes",
        (),
    ),
    "cycle": (LOCK, CYCLE, "deadlock", ("q", "p")),
    "chain": (LOCK, HELD + "q gets b; c wants b; q wants a;", "p has not released a", ("q", "p")),
    "lost wakeup": (LOCK, HELD + "q wants a; p frees a;", "which nobody holds", ()),
    "lost marker": (SNAPSHOT, SNAPSHOTS + UNFINISHED, "q sent its marker to p", ("q",)),
    "marker not sent": (
        SNAPSHOT,
        SNAPSHOTS + UNFINISHED.replace("q marks p for s9;", ""),
        "no marker to p",
        ("q",),
    ),
}
HARMLESS = {
    "aborts are not described": (COMMIT[:3], TRANSACTIONS + UNDECIDED + "c aborts t9;"),
    "only the coordinator decides": (COMMIT, repeat(VOTES + "c commits t#;")),
    "only the coordinator aborts": (COMMIT, TRANSACTIONS + UNDECIDED + "c aborts t9;"),
    "presumed abort": (COMMIT, TRANSACTIONS + "p votes yes on t9; q votes no on t9;"),
    "a decision's line is lost": (COMMIT, TRANSACTIONS.replace("q commits t2;", "")),
    "a duel ends": (PAXOS, CHOICES + DUEL + "q learns v for 9;"),
    "a choice's line is lost": (PAXOS, CHOICES.replace("p learns v for 2;", "")),
    "a late ballot": (PAXOS, CHOICES + "q opens 2 for 1;"),
    "an idle leader": (MULTI_PAXOS, CAMPAIGN + "q leads 42;"),
    "a late request": (PBFT, REQUESTS + "p takes d2;"),
    "batches": (PBFT, repeat("p takes d#; p executes b#;") + "q takes d4;"),
    "refused": (LOCK, HELD + "q wants a; q is denied a;"),
    "abandoned": (LOCK, HELD + "q wants a; q wants b; q gets b;"),
    "given up in other words": (LOCK, HELD + "q wants a; q timed out;"),
    "try-lock": (LOCK, HELD + "q probes a;"),
    "refusals are not described": (LOCK[:3], HELD + "q wants a; p frees a;"),
    "renewed": (LOCK, HELD + "q wants a; p renews a;"),
    "standby": (LOCK, GRANTS + "p wants lead; p gets lead; q wants lead;"),
    "a grant's line is lost": (LOCK, GRANTS + "p wants a; p frees a;"),
    "a marker's line is lost": (SNAPSHOT, UNFINISHED + SNAPSHOTS),
    "a send's line is lost": (SNAPSHOT, SNAPSHOTS.replace("q marks p for s4;", "")),
    "a record's line is lost": (SNAPSHOT, SNAPSHOTS.replace("q saves s4;", "")),
    "only first markers are logged": (SNAPSHOT, repeat(MARKERS)),
}


@pytest.fixture
def analyze(tmp_path):
    """Analyzes steps that are 1 ms apart, and are followed by some seconds of heartbeats."""

    def run(templates: list[str], steps: str, seconds: int = 40, **settings):
        lines = [
            f"10:00:00.{ms:03} {step.strip()}" for ms, step in enumerate(steps.split(";")[:-1])
        ]
        lines += [f"10:00:{s + 1:02}.000 {name} ticks" for s in range(seconds) for name in "cpq"]
        path = tmp_path / "run.log"
        path.write_text("\n".join(lines) + "\n")
        return tracekit.analyze(path, lines=templates, **settings)

    return run


@pytest.mark.slow
@pytest.mark.parametrize("name", STUCK)
def test_overdue_work_is_stuck(analyze, name: str) -> None:
    templates, steps, words, waits_for = STUCK[name]
    stall = analyze(templates, steps).stall
    assert stall.is_stuck
    assert words in " ".join([stall.summary, *(note.text for note in stall.notes)])
    assert stall.waits_for == tuple(sorted(waits_for))


@pytest.mark.slow
@pytest.mark.parametrize("name", STUCK)
def test_only_a_deadlock_is_stuck_at_once(analyze, name: str) -> None:
    stall = analyze(*STUCK[name][:2], seconds=0).stall
    assert bool(stall and stall.is_stuck) == (name == "cycle")


@pytest.mark.sweep(quick=1, slow=8)
@pytest.mark.parametrize("name", HARMLESS)
def test_work_that_is_not_owed_is_not_stuck(analyze, name: str) -> None:
    assert analyze(*HARMLESS[name]).stall is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "sign", ["p wants b;", "p wants b; p is denied b;", "p gets a;", "p probes b;"]
)
def test_a_cycle_is_not_certain_after_a_timeout_or_an_unlogged_release(analyze, sign: str) -> None:
    assert analyze(LOCK, sign + CYCLE, seconds=0).stall is None
    assert analyze(LOCK, sign + CYCLE).stall.is_stuck


def test_the_check_names_the_line_that_would_close_the_work(analyze) -> None:
    result = analyze(PBFT[:2], REQUESTS, check="progress")
    assert not result.stall.is_stuck
    assert "=> pbft.execute" in result["progress"].tried[0]


@pytest.mark.slow
def test_one_voter_that_misses_the_decision_is_only_suspected(analyze) -> None:
    steps = TRANSACTIONS + UNDECIDED + "c commits t9; p commits t9;"
    stall = analyze(COMMIT, steps, checks="progress").stall
    assert not stall.is_stuck
    assert stall.summary.startswith("q learned no decision on t9")
    assert stall.waits_for == ("c",)

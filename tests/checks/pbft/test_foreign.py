"""A log as implementations of PBFT write it, one line a message and no ids, read through a
mapping.
"""

from pathlib import Path

import pytest

from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.results import Verdict

MAPPING = """
only = 'pbft:'

[run]
system = "quorumd"
protocol = "pbft"
n = 4
f = 1

[text]
pattern = '^\\S+ replica(?<replica>\\d) pbft: (?<what>start|recv|multicast|executed) ?(?<type>[A-Z-]*) ?(?<pairs>.*)'

[event]
process = "replica{replica}"
kind = { column = "what", values = { recv = "receive" }, default = "internal" }
peer = "from"
"pbft.view" = "view"
"pbft.sequence" = "seq"
"pbft.digest" = "digest"

[event.name]
column = ["type", "what"]
[event.name.values]
start = "pbft.init"
PRE-PREPARE = "pbft.pre_prepare"
PREPARE = "pbft.prepare"
COMMIT = "pbft.commit"
executed = "pbft.execute"
"""


def lines(replica: int, digest: str, commits: int = 4) -> list[str]:
    """What a replica logs of one request in view 0. commits: how many it has when it executes the
    request.
    """
    said = f"view=0 seq=1 digest={digest}"
    backups = [1, 2, 3]
    everybody = [0, 1, 2, 3]
    log = [
        "start",
        f"multicast PRE-PREPARE {said}"
        if replica == 0
        else f"recv PRE-PREPARE from=replica0 {said}",
    ]
    log += [f"multicast PREPARE {said}"] * (replica != 0)
    log += [f"recv PREPARE from=replica{other} {said}" for other in backups if other != replica]
    log.append(f"multicast COMMIT {said}")
    others = [f"recv COMMIT from=replica{other} {said}" for other in everybody if other != replica]
    log += [*others[: commits - 1], f"executed {said}", *others[commits - 1 :]]
    return [f"12:00:00.{i:03} replica{replica} pbft: {line}" for i, line in enumerate(log)] + [
        "disk is slow"
    ]


def verdicts(folder: Path, *logs: list[str], mapping: str = MAPPING) -> dict[str, Verdict]:
    """Of all checks of PBFT, whether they decide or not."""
    (folder / "quorumd.toml").write_text(mapping)
    (folder / "quorumd.log").write_text("\n".join(line for log in logs for line in log))
    result = analyze(read_trace(folder / "quorumd.log", str(folder / "quorumd.toml")))
    return {
        check.check.partition(".")[2]: check.verdict
        for check in result.checks
        if check.check.startswith("pbft.")
    }


def test_a_log_of_four_replicas(tmp_path: Path) -> None:
    found = verdicts(tmp_path, *(lines(replica, "5f2c") for replica in range(4)))
    held = {
        "resilience",
        "agreement",
        "equivocation",
        "prepared-certificate",
        "committed-certificate",
    }
    assert {name for name, verdict in found.items() if verdict is Verdict.HOLDS} == held
    assert found["validity"] is Verdict.UNKNOWN, "no client is recorded"


@pytest.mark.slow
def test_a_replica_that_executes_with_two_commits(tmp_path: Path) -> None:
    logs = [lines(replica, "5f2c", commits=2 if replica == 2 else 4) for replica in range(4)]
    found = verdicts(tmp_path, *logs)
    assert [name for name, verdict in found.items() if verdict is Verdict.VIOLATED] == [
        "committed-certificate"
    ]
    known = verdicts(
        tmp_path, *logs, mapping=MAPPING.replace("n = 4", 'n = 4\nbyzantine = ["replica2"]')
    )
    assert Verdict.VIOLATED not in known.values(), "of a Byzantine replica nothing is expected"


def test_a_log_that_begins_in_the_middle_though_its_replica_starts_again_later(
    tmp_path: Path,
) -> None:
    start, *rest = lines(2, "5f2c")
    logs = [lines(0, "5f2c"), lines(1, "5f2c"), [*rest[7:], start], lines(3, "5f2c")]
    assert Verdict.VIOLATED not in verdicts(tmp_path, *logs).values()


def test_a_replica_that_was_away_fetches_what_it_missed(tmp_path: Path) -> None:
    missed = lines(2, "91aa")[-2].replace("seq=1", "seq=2")
    logs = [[*lines(replica, "5f2c"), *([missed] if replica == 2 else [])] for replica in range(4)]
    assert (
        "executed" in missed
        and verdicts(tmp_path, *logs)["committed-certificate"] is Verdict.UNKNOWN
    )


@pytest.mark.slow
def test_replicas_that_execute_different_requests(tmp_path: Path) -> None:
    found = verdicts(tmp_path, lines(1, "5f2c"), lines(2, "91aa"))
    violated = {name for name, verdict in found.items() if verdict is Verdict.VIOLATED}
    assert violated == {"agreement", "equivocation"}, "whoever signed both is Byzantine"


def test_requests_of_one_batch_do_not_conflict(tmp_path: Path) -> None:
    """Every request of the batch is logged, and the phases have the digest of the batch."""
    phases = [
        [line for line in lines(replica, "5f2c") if "executed" not in line] for replica in range(4)
    ]
    batches = [
        [
            line.replace("5f2c", request)
            for request in requests
            for line in lines(replica, "5f2c")
            if "executed" in line
        ]
        for replica, requests in enumerate([("a1", "b2"), ("a1", "b2"), ("b2",), ("a1",)])
    ]
    found = verdicts(tmp_path, *phases, *batches)
    assert Verdict.VIOLATED not in found.values()
    assert found["agreement"] is Verdict.UNKNOWN

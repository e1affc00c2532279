"""The log of somebody else's Chord, whose positions are hexadecimal, through a mapping."""

from pathlib import Path

from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.inputs.read.mappings.reader import read_mapped
from tracekit.results import Verdict

MAPPING = """
[text]
pattern = '^(?<time>\\S+) \\[(?<host>[\\w-]+)\\] (?<what>joined|stabilized|lookup|found):? (?<pairs>.*)'

[event]
process = "host"
kind = { constant = "internal" }
name = { column = "what", values = { lookup = "dht.lookup", found = "dht.found" }, default = "dht.state" }
time_ns = { column = "time", unit = "%H:%M:%S.%f" }
"dht.node" = "id"
"dht.successor" = "succ"
"dht.call" = "req"
"dht.position" = "key"
"dht.owner" = "at"

[run]
system = "chordling 0.3"
quiescent = true
"""
START = """\
09:00:00.100 [peer-a] joined: id=1f03 succ=9b22
09:00:00.250 [peer-b] joined: id=9b22 succ=e410
09:00:00.300 [peer-c] joined: id=e410 succ=1f03
09:00:01.000 [peer-c] lookup: req=c/1 key=40aa
09:00:01.020 [peer-c] found: req=c/1 key=40aa at=9b22 hops=2
09:00:02.000 [peer-d] joined: id=52c7 succ=9b22
"""
REPAIRED = """\
09:00:02.500 [peer-a] stabilized: id=1f03 succ=52c7
09:00:03.000 [peer-c] lookup: req=c/2 key=40aa
09:00:03.020 [peer-c] found: req=c/2 key=40aa at=52c7 hops=2
"""
FORGOTTEN = """\
09:00:03.000 [peer-c] lookup: req=c/2 key=40aa
09:00:03.020 [peer-c] found: req=c/2 key=40aa at=9b22 hops=2
"""
END = """\
09:00:09.000 [peer-b] stabilized: id=9b22 succ=e410
09:00:09.001 [peer-c] stabilized: id=e410 succ=1f03
09:00:09.002 [peer-d] stabilized: id=52c7 succ=9b22
09:00:09.003 [peer-a] stabilized: id=1f03 succ={}
"""


def judge(folder: Path, text: str) -> Result:
    (folder / "chord.log").write_text(text)
    (folder / "chord.toml").write_text(MAPPING)
    (trace,) = read_mapped(folder / "chord.log", folder / "chord.toml")
    return analyze(trace)


def test_a_ring_that_integrates_its_new_node_holds(tmp_path: Path) -> None:
    result = judge(tmp_path, START + REPAIRED + END.format("52c7"))
    assert {c.check: c.verdict for c in result.required} == {
        "dht.lookup": Verdict.HOLDS,
        "dht.ring": Verdict.HOLDS,
    }


def test_a_ring_that_never_learns_of_its_new_node_is_violated(tmp_path: Path) -> None:
    result = judge(tmp_path, START + FORGOTTEN + END.format("9b22"))
    found = {c.check: c.violations[0].summary for c in result.checks if c.violations}
    assert found == {
        "dht.lookup": (
            "peer-c found node 9b22 for position 40aa, although node 52c7 of peer-d is closer and "
            "was on the ring the whole time. A position belongs to the first node at or after it."
        ),
        "dht.ring": (
            "Node 1f03 of peer-a has node 9b22 as its successor, skipping node 52c7 of peer-d. "
            "On a stable ring, every node's successor is the next node."
        ),
    }

"""A violation's summary, cause, steps and picture are about the same writes."""

import re

import pytest

import tracekit
from tests.support.examples import recording
from tracekit.protocols import Simulation, protocols

pytestmark = pytest.mark.slow

VALUE = r"(?<![\w.])\d+(?!\w|\.\d| more)"
UNFINISHED = r"\((still pending|no response|[^)]*later[^)]*)\)"
MUTANTS = [
    ("causal-kv", "dependencies-unchecked", (4, 8, 9, 10, 11)),
    ("causal-kv", "skewed-last-writer", (0,)),
    ("eventual-kv", "non-commutative-merge", (0,)),
    ("primary-backup", "out-of-order", (0, 1)),
    ("primary-backup", "volatile-backup", (0, 1)),
    ("abd", "no-write-back", (0, 1, 2)),
    ("abd", "sloppy-quorum", (0, 1)),
    ("raft", "stale-reads", (0, 1, 2)),
    ("raft", "read-index-without-quorum", (0, 1, 2)),
    ("multi-paxos", "local-reads", (0, 1, 2)),
]


def assert_agrees(violation):
    summary = violation.summary
    steps = "\n".join(step.text for step in violation.story)
    named = set(re.findall(VALUE, summary))
    assert named <= set(re.findall(VALUE, steps)) or " others by then" in summary
    assert "1 more steps" not in summary

    cause = violation.cause
    followed = set(re.findall(r"the write of (\d+)", cause.summary if cause else ""))
    if cause and cause.code == "early-write":  # It names both writes with their keys.
        assert followed <= set(re.findall(VALUE, "\n".join(e.text for e in violation.events)))
    else:
        assert followed <= named

    if newer := re.search(r"(replaced it with|already written|newer value) (\d+)", summary):
        assert not followed or newer[2] in followed
        bars = [bar["text"] for bar in (violation.moment or {}).get("operations", ())]
        assert not bars or newer[2] in re.findall(VALUE, "\n".join(bars))
        if newer[1] != "newer value":
            assert not re.search(rf"(writes|with) {newer[2]} .*{UNFINISHED}", steps)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize(("protocol", "mutant", "seeds"), MUTANTS)
def test_summaries_agree_with_their_stories(protocol, mutant, seeds):
    compared = 0
    for seed in seeds:
        run = protocols()[protocol].simulate(Simulation(3, seed, "async", mutant=mutant), None)
        for check in tracekit.analyze(run).checks:
            if check.check.startswith(("consistency.", "session.")) and "event" not in check.check:
                for violation in check.violations:
                    assert_agrees(violation)
                    compared += 1
    assert compared


@pytest.mark.parametrize("check", ["consistency.linearizable", "consistency.causal"])
@pytest.mark.parametrize("ending", ["", "c1 info f=write key=x value=2 time_ns=4"])
def test_an_unfinished_write_is_known_only_through_a_read(check, ending):
    run = recording(f"""
        c1 invoke f=write key=x value=1 time_ns=1
        c1 ok f=write key=x value=1 time_ns=2
        c1 invoke f=write key=x value=2 time_ns=3
        {ending}
        c2 invoke f=read key=x time_ns=5
        c2 ok f=read key=x value=2 time_ns=6
        c2 invoke f=read key=x time_ns=7
        c2 ok f=read key=x value=1 time_ns=8
    """)
    (violation,) = tracekit.analyze(run, check=check).violations
    assert violation.summary.startswith(
        "c2 read 1 from x, but it had already read the newer value 2."
    )

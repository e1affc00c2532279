"""The first finding of a mutant's run must blame the rule that the mutant breaks."""

from tracekit.analysis.blame.ranking import causes_first
from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.protocols import protocols
from tracekit.trace.trace import Trace

EARLIER_RULE = {
    ("chandy-lamport", "non-fifo-channel"): "channel.fifo",
    # A key goes to the wrong node before any key has to move.
    ("dht", "hash-modulo-n"): "dht.lookup",
    # It learns a value that no majority accepted in that slot.
    ("multi-paxos", "shifted-catch-up"): "paxos.quorum",
    ("raft", "truncate-committed"): "raft.truncate-on-conflict",
    ("two-phase-commit", "wait-for-votes"): "atomic-commit.termination",
    ("txn-store", "write-skew"): "isolation.repeatable-read",  # the weakest level that forbids it
}
"""For the mutants whose `caught_by` is a consequence, the check of the rule that they break
first."""


def assert_blamed(trace: Trace, mutant: str, result: Result | None = None) -> None:
    """result: that of all the checks that the run claims, if it is at hand."""
    protocol = protocols()[trace.run.protocol or ""]
    named = next(one.caught_by for one in protocol.mutants if one.name == mutant)
    if result is None:
        result = analyze(trace, check=[named] if named == "progress" else [])
    violated = [c for c in causes_first(result.required) if c.violations]
    order = [(c.check, c.violations[0].culprit, c.consequence_of) for c in violated]
    assert violated[0].check == EARLIER_RULE.get((protocol.name, mutant), named), (named, order)
    assert violated[0].consequence_of is None

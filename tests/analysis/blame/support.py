"""Recordings with several violations, and the order in which a result lists them."""

from pathlib import Path

from tracekit.analysis.blame.ranking import causes_first
from tracekit.api.result import Result
from tracekit.trace.parquet import read_parquet
from tracekit.trace.trace import Trace

SAMPLES = Path(__file__).parents[3] / "sample_traces"
TERM_FALLS = "{0} raft.state raft.term=3 time_ns={1}\n{0} raft.state raft.term=2 time_ns={2}\n"
TWO_LEADERS = (
    "n2 raft.become_leader raft.term=5 time_ns=50\nn3 raft.become_leader raft.term=5 time_ns=60\n"
)


def sample(name: str) -> Trace:
    return read_parquet(SAMPLES / f"{name}.parquet")


def order(result: Result) -> list[tuple[str, str | None]]:
    return [
        (check.check, check.consequence_of)
        for check in causes_first(result.required)
        if check.violations
    ]

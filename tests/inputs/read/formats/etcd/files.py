"""Two runs of a real etcd 3.4, and what the tests ask of files."""

from pathlib import Path

from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.join import join
from tracekit.trace.trace import Trace

DOCS = Path(__file__).parents[5] / "docs"
EXAMPLE = DOCS / "examples/etcd"
FAULTS = Path(__file__).parent / "faults"
"""With pre-vote and snapshots. Leaders, followers and all at once were killed, leaders were paused
and left without a majority, and n4 was added and removed."""


def joined(*paths: Path) -> Trace:
    return join([read_trace(path) for path in paths])


def violated(trace: Trace) -> set[str]:
    return {check.check for check in analyze(trace).required if check.violations}


def written(path: Path, data: bytes | str) -> Path:
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return path

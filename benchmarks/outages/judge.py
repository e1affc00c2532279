"""Compares what tracekit finds in the servers' logs with what the clients saw.

It runs ``--check progress`` on all logs, on one survivor's, and on the last 200 lines of each. These
count as a miss:

- A cluster that has been down for 30 s passes.
- A healthy cluster, or an orderly shutdown, is called stuck.
- A cluster that serves at the end does not pass, unless its scenario is marked `lacks_proof`.
- The longest outage differs from what the clients saw by more than the server's detection time plus
  the clients' timeout. An open outage may be shorter, because it is measured only up to the last
  line. So may one that began before the last 200 lines.
"""

import json
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import tracekit
from benchmarks.outages.scenarios import PAUSE_S, SCENARIOS, TIMEOUT_S
from tracekit.errors import TracekitError

LONG_S = 30
"""A cluster that has been down this long must not pass."""
CLIENT_ERROR_S = TIMEOUT_S + PAUSE_S
"""How late a client may notice that the cluster is back."""
TAIL = 200


class Truth(NamedTuple):
    """The longest time without an acknowledged write, and whether it lasts to the end."""

    down_s: float
    is_open: bool
    is_orderly: bool
    detection_s: float
    lacks_proof: bool = False


class Finding(NamedTuple):
    """The verdict on progress or else an error's code, and the bounds of the longest outage."""

    verdict: str
    least_s: float = 0
    most_s: float = 0
    has_outage: bool = False


class Row(NamedTuple):
    """The judgment of one view of a recording. `miss` is empty if tracekit is right."""

    view: str
    truth: Truth
    finding: Finding
    miss: str


def find_miss(truth: Truth, finding: Finding, *, is_whole: bool) -> str:
    """Says what is wrong with a finding, or returns an empty string.

    is_whole: whether the logs have all their lines. Otherwise they may lack an outage's start.
    """
    if finding.verdict.startswith("TK"):
        return "cannot read the logs"
    is_down = truth.is_open and not truth.is_orderly
    if is_down and truth.down_s >= LONG_S and finding.verdict == "holds":
        return "passes a cluster that is down"
    if not is_down and finding.verdict == "violated":
        return "calls a healthy cluster stuck"
    should_pass = is_whole and not truth.is_open and not truth.lacks_proof
    if should_pass and finding.verdict != "holds":
        return "does not pass a healthy cluster"

    tolerance = truth.detection_s + CLIENT_ERROR_S
    if finding.least_s > truth.down_s + tolerance:
        return "too long"
    if is_down and is_whole and finding.verdict != "violated" and not finding.has_outage:
        return "finds no outage"
    # An open outage can be measured only up to the last line, and a server may fall silent.
    if is_whole and not truth.is_open and finding.most_s < truth.down_s - tolerance:
        return "too short"
    return ""


def judge(folder: Path) -> Iterator[Row]:
    """Judges a recording by all logs, by one survivor's, and by the last lines of each."""
    recorded = json.loads((folder / "truth.json").read_text())
    writes = recorded["writes"]
    gaps = [later - earlier for earlier, later in pairwise([*writes, recorded["end"]])]
    is_open = gaps[-1] > TIMEOUT_S
    scenario = SCENARIOS[recorded["scenario"]]
    truth = Truth(
        max(gaps), is_open, scenario.is_orderly, recorded["detection_s"], scenario.lacks_proof
    )

    logs = sorted((folder / "logs").iterdir())
    with TemporaryDirectory() as temporary:
        tails = [Path(temporary, log.name) for log in logs]
        for log, tail in zip(logs, tails, strict=True):
            tail.write_bytes(b"".join(log.read_bytes().splitlines(keepends=True)[-TAIL:]))
        survivor = [log for log in logs if log.stem == recorded["survivor"]]
        for view, files in (("all", logs), ("survivor", survivor), ("tails", tails)):
            finding = _analyze(files, since_s=writes[0])
            yield Row(view, truth, finding, find_miss(truth, finding, is_whole=view != "tails"))


def _analyze(files: Sequence[Path], since_s: float) -> Finding:
    """Checks progress. What was over before the clients began to write is left out."""
    try:
        run = tracekit.analyze(files, check=["progress"])
    except TracekitError as error:
        return Finding(error.code)
    outages = [outage for outage in run.outages if outage.to_ns / 1e9 > since_s]
    least_ns = max((outage.least_ns for outage in outages), default=0)
    most_ns = max((outage.duration_ns for outage in outages), default=0)
    return Finding(run["progress"].verdict.value, least_ns / 1e9, most_ns / 1e9, bool(outages))

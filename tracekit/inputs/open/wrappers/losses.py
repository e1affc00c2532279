"""Recognizes journald's notices of missing messages, with or without their wrapper."""

import re
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from tracekit.base.words import shorten
from tracekit.inputs.parse.lines import slices
from tracekit.trace.columns import matching
from tracekit.trace.trace import DROPPED_EARLIER, WITHHELD, SetAside, SetAsides

SUPPRESSED = r'Suppressed (?P<count>\d{1,10}) messages from (?P<unit>[^\s"]+\.[a-z]+|/[^\s"]*)'
"""Matches the message of journald's rate limit. It names a unit, or in old versions a control
group."""
BLOB = r"\[[\d.]+[BKMG] blob data\]"
"""Matches what journalctl prints for a message with control characters, unless it is given
``--all``."""
LOSS = (
    rf'(?:^|journal[\w.@-]*(?:\[\d+\])?: |"MESSAGE" ?: ?"){SUPPRESSED}(?:"|\s*$)'
    rf'|\]: {BLOB}\s*$|"__REALTIME_.*"MESSAGE" ?: ?null|"MESSAGE" ?: ?null.*"__REALTIME_'
)
"""Finds a loss in a line that still has its wrapper or never had one, in Python and in RE2."""


class Loss(NamedTuple):
    """Lines that are missing from a log.

    line: where they belong.
    size: how many they are.
    """

    line: int
    size: int
    reason: str
    text: str


def may_report_loss(data: bytes) -> bool:
    """Whether it is worth searching the lines of a text for `LOSS`."""
    # RE2 jumps from one first letter to the next, which is several times as fast as `in`.
    text = slices(data, np.zeros(1, np.int64))
    signs = (r"Suppressed \d", r"blob data\]", 'MESSAGE"')
    return any(matching(text, sign)[0] for sign in signs)


def parse_loss(line: int, text: str) -> Loss:
    """Reads a line that matches `LOSS`."""
    if notice := re.search(SUPPRESSED, text):
        return Loss(line, int(notice["count"]), DROPPED_EARLIER, notice[0])
    return Loss(line, 1, WITHHELD, text.strip())


def list_losses(source: str, losses: Sequence[Loss]) -> SetAsides:
    """Returns the losses of a file as a trace records them, the earliest first."""
    counts = Counter[str]()
    for loss in losses:
        counts[loss.reason] += loss.size
    earliest = sorted(losses)[: SetAsides.KEPT]
    return SetAsides.of(
        (SetAside(f"{source}:{one.line}", one.reason, shorten(one.text)) for one in earliest),
        counts,
    )

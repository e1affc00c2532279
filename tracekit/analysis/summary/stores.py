"""Summarizes the servers' logs that Jepsen and Maelstrom store beside a history."""

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from tracekit.analysis.summary.model import LogSummary, Part
from tracekit.english.trouble import CRASH
from tracekit.inputs.lines.files import find_node_logs, open_logs
from tracekit.inputs.parse.lines import all_lines
from tracekit.trace.columns import matching
lazy from tracekit.analysis.summary.choosing import summarize  # A healthy run does not pay for it.

LAST_BYTES = 1 << 16


def summarize_store(histories: Iterable[Path], needs_lead: bool) -> LogSummary | None:
    """Returns all that the servers' logs say if the run `needs_lead`, and else their final panics."""
    logs = [log for log in find_node_logs(histories) if needs_lead or _may_end_in_panic(log)]
    if not logs:
        return None
    summary = summarize(open_logs(logs))
    return summary if needs_lead else summary.only(Part.PANIC).where(lambda one: one.is_recent)


def _may_end_in_panic(log: Path) -> bool:
    """These logs are often far larger than the history, so only their ends are read."""
    with suppress(OSError), log.open("rb") as file:
        file.seek(max(file.seek(0, os.SEEK_END) - LAST_BYTES, 0))
        return bool(matching(all_lines(file.read()), CRASH).any())
    return False

"""What is needed to resume from ``tracekit.state/1``, which tracekit 0.1.0 wrote.

Nothing here may change.

That format differs from the next in two ways: it names classes by their import paths of the time,
and it identifies the settings by a digest of their `repr`.
"""

import hashlib
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from tracekit.inputs.settings import Settings

SCHEMA = "tracekit.state/1"
TOOL = "tracekit 0.1.0"
SETTINGS = (
    "check", "all", "never", "inevitable", "monitor", "from_", "model", "expect", "causality", "skew", "budget", "join",
    "complete", "settle", "assume", "repeats",
)  # fmt: skip
CLASS_NAMES = {
    "tracekit.trace.accounts:Account": "account",
    "tracekit.trace.guesses:Alternative": "alternative",
    "tracekit.base.statements:Assumed": "assumed",
    "tracekit.parts.scratch:Block": "block",
    "tracekit.results:Cause": "cause",
    "tracekit.parts.census:Census": "census",
    "tracekit.results:CheckResult": "check-result",
    "tracekit.history.models.choice:Chosen": "chosen",
    "tracekit.follow.groups:Collected": "collected",
    "tracekit.results:Edge": "edge",
    "tracekit.base.statements:Link": "link",
    "tracekit.follow.logs:Log": "log",
    "tracekit.parts.merging:Merged": "merged",
    "tracekit.follow.backlog:Past": "past",
    "tracekit.parts.census:Piece": "piece",
    "tracekit.follow.checker:Progress": "progress",
    "tracekit.trace.run:Run": "run",
    "tracekit.parts.traffic:SentIds": "sent-ids",
    "tracekit.trace.trace:SetAside": "set-aside",
    "tracekit.trace.trace:SetAsides": "set-asides",
    "tracekit.trace.accounts:Shape": "shape",
    "tracekit.results:Verdict": "verdict",
    "tracekit.results:Violation": "violation",
    "tracekit.base.statements:Why": "why",
    "tracekit.parts.windows:Windows": "windows",
    "tracekit.follow.shelf:WindowsByKey": "windows-by-key",
    "tracekit.results:WitnessEvent": "witness-event",
}
"""For each import path, the name in `checkpoint_names.CLASSES`."""


def describe_task(
    logs: Sequence[str], settings: Sequence[Settings], horizon: int, files: Iterable[bytes]
) -> dict[str, Any]:
    """Returns the task as the file's first line has it.

    files: the contents of those that the settings name.
    """
    text = f"([{', '.join(map(_spell, settings))}], {horizon})"
    digest = hashlib.sha256(text.encode("utf-8", "replace"))
    for contents in files:
        digest.update(contents)
    return {"schema": SCHEMA, "tool": TOOL, "logs": list(logs), "settings": digest.hexdigest()}


def _spell(settings: Settings) -> str:
    """Returns the `repr` that these settings had.

    If one that was added later is in use, no checkpoint matches.
    """
    values = {name: getattr(settings, name) for name in SETTINGS}
    if replace(Settings(), **values) != settings:
        return "later settings"
    written = settings.as_written() | {"skew": settings.skew or 0.0}
    shown = ", ".join(f"{name}={written[name]!r}" for name in SETTINGS)
    return f"Settings({shown})"

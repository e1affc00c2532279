"""A log as checkpoints store it, with its state spelled out as flags."""

from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from tracekit.analysis.follow.logs import FollowedLog
from tracekit.analysis.follow.state import LogState
from tracekit.analysis.parts.stats import ChunkSummary
from tracekit.base.immutable import immutable
from tracekit.trace.trace import Trace

_COPIED = [field.name for field in fields(FollowedLog) if field.name not in ("state", "lines")]


@immutable
class StoredLog:
    """Has the fields of a `FollowedLog`, with those of `LogState.to_stored` for its state."""

    name: str
    position: Mapping[str, Any] | None
    has_more: bool
    has_ended: bool
    logs_calls_at_end: bool
    events: int
    chunks: list[Trace]
    summary: ChunkSummary | None
    repeats: tuple[str, ...]
    lost: str
    maybe_lost: str
    is_left_behind: bool
    is_reread: bool
    is_frozen: bool

    @classmethod
    def of(cls, log: FollowedLog) -> StoredLog:
        """Returns what is stored of a log."""
        copied = {name: getattr(log, name) for name in _COPIED}
        return cls(**copied, **log.state.to_stored())

    def restore(self) -> FollowedLog:
        """Returns the log that was stored."""
        copied = {name: getattr(self, name) for name in _COPIED}
        return FollowedLog(state=LogState.from_stored(vars(self)), **copied)

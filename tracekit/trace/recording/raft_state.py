"""Turns two successive states of a Raft server into the event between them.

`Recorder.raft_state` uses this.
"""

import operator
import re
import reprlib
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from typing import Any

from tracekit.trace.recording.command_digests import digest_command

ROLES = ("follower", "pre-candidate", "candidate", "leader", "learner")
_ROLE_BY_LETTERS = {role.replace("-", ""): role for role in ROLES}
_PAIRS = (
    "log must hold (term, command) pairs, such as [(entry.term, "
    "entry.command) for entry in entries]"
)


@dataclass(frozen=True, slots=True)
class RetainedEntries:
    """The entries that a server has not compacted.

    Attributes
    ----------
    snapshot_term: the term of the entry before `first_index`, if it is known.
    pairs: the caller's terms and commands. They are kept so that each command is digested only
        once.
    entries: the same terms, with digests.
    """

    first_index: int
    snapshot_term: int | None
    pairs: list[tuple[Any, ...]]
    entries: list[tuple[int, str]]

    @property
    def last_index(self) -> int:
        """The index of the last entry, even if it is compacted."""
        return self.first_index + len(self.entries) - 1


@dataclass(frozen=True, slots=True)
class RaftState:
    """A server's state: its log, and everything else as the fields of an event."""

    fields: dict[str, Any]
    log: RetainedEntries


def read_fields(
    term: int, vote: object, role: object, commit: int, voters: Iterable[object] | None
) -> dict[str, Any]:
    """Validates the caller's values, and returns them as fields."""
    fields: dict[str, Any] = {
        "raft.term": _read_number("term", term),
        "raft.vote": "" if vote in (None, -1) else _read_name("vote", vote),
        "raft.role": _read_role(role),
        "raft.commit": _read_number("commit", commit),
    }
    if isinstance(voters, str):
        raise TypeError(f"voters must be a list of process names, not the string {voters!r}")
    if voters is not None:
        fields["raft.voters"] = sorted({_read_name("a voter", voter) for voter in voters})
    return fields


def read_log(
    log: Iterable[Any], first_index: int, snapshot_term: int | None, previous: RaftState | None
) -> RetainedEntries:
    """Copies the caller's log, and digests the commands that the previous state does not have."""
    first_index = _read_number("first_index", first_index, minimum=1)
    if snapshot_term is not None:
        snapshot_term = _read_number("snapshot_term", snapshot_term)
    try:
        pairs = list(map(tuple, log))
    except TypeError as error:
        raise TypeError(f"{_PAIRS}: {error}") from error

    entries = []
    if previous is not None and first_index >= previous.log.first_index:
        compacted = first_index - previous.log.first_index
        # Some commands, such as arrays, can be compared only by their digests.
        with suppress(ValueError, TypeError):
            unchanged = _count_common(previous.log.pairs[compacted:], pairs)
            entries = previous.log.entries[compacted : compacted + unchanged]
    for position in range(len(entries), len(pairs)):
        entries.append(_read_entry(first_index + position, pairs[position]))
    return RetainedEntries(first_index, snapshot_term, pairs, entries)


def describe_change(old: RaftState | None, new: RaftState) -> tuple[str, dict[str, Any]] | None:
    """Returns the name and fields of the event between two states, or None if nothing changed."""
    fields = new.fields | _describe_end(new.log) | {"raft.observed": True}
    if old is None:
        return "raft.init", fields | _describe_whole(new.log)
    log_change = _describe_log_change(old, new)
    if not log_change and new.fields == old.fields:
        return None
    return _choose_name(old, new, bool(log_change)), fields | log_change


def _read_number(what: str, value: Any, minimum: int = 0) -> int:
    try:
        number = operator.index(value)
    except TypeError:
        raise TypeError(f"{what} must be an integer, not {reprlib.repr(value)}") from None
    if number < minimum:
        raise ValueError(
            f"{what} must be at least {minimum}, not {number}; terms and log indexes count from 1"
        )
    return number


def _read_name(what: str, value: object) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int):
        raise TypeError(
            f"{what} must be the process name of a server's recorder, not {reprlib.repr(value)}"
        )
    return str(value)


def _read_role(role: object) -> str:
    spellings = (role.name, role.value) if isinstance(role, Enum) else (role,)
    for spelling in spellings:
        letters = re.sub(r"[-_ ]", "", str(spelling).lower())
        if letters in _ROLE_BY_LETTERS:
            return _ROLE_BY_LETTERS[letters]
    raise ValueError(
        f"role must be one of {', '.join(ROLES)}, or an enum member with such a name, not {role!r}"
    )


def _read_entry(index: int, pair: tuple[Any, ...]) -> tuple[int, str]:
    if len(pair) != 2 or not hasattr(pair[0], "__index__"):
        raise TypeError(f"{_PAIRS}, but entry {index} unpacks to {reprlib.repr(pair)}")
    term = _read_number(f"the term of entry {index}", pair[0])
    try:
        return term, digest_command(pair[1])
    except TypeError as error:
        raise TypeError(
            f"cannot digest the command of entry {index} ({error}); pass its serialized form"
        ) from None


def _count_common(old: list[Any], new: list[Any]) -> int:
    """Returns the length of the common prefix."""
    length = min(len(old), len(new))
    if old[:length] == new[:length]:  # This is the usual case, and much faster than the loop.
        return length
    return next(position for position in range(length) if old[position] != new[position])


def _describe_end(log: RetainedEntries) -> dict[str, Any]:
    if log.last_index == 0:
        return {"raft.last_index": 0, "raft.last_term": 0}
    last_term = log.entries[-1][0] if log.entries else log.snapshot_term
    if last_term is None:
        return {"raft.last_index": log.last_index}
    return {"raft.last_index": log.last_index, "raft.last_term": last_term}


def _describe_entries(log: RetainedEntries, kept: int) -> dict[str, Any]:
    written = log.entries[kept:]
    return {
        "raft.log_from": log.first_index + kept,
        "raft.entry_terms": [term for term, _ in written],
        "raft.entry_digests": [digest for _, digest in written],
    }


def _describe_whole(log: RetainedEntries) -> dict[str, Any]:
    fields = _describe_entries(log, kept=0)
    if log.first_index > 1:
        fields["raft.log_known_from"] = log.first_index
    return fields


def _describe_log_change(old: RaftState, new: RaftState) -> dict[str, Any]:
    compacted = new.log.first_index - old.log.first_index
    if compacted < 0:
        return _describe_whole(new.log)
    if compacted > 0 and not _is_own_snapshot(old, new):
        # A leader's snapshot replaces the log without a conflicting entry (Figure 13).
        return _describe_whole(new.log) | {"raft.rollback": True}
    remaining = old.log.entries[compacted:]
    if remaining == new.log.entries:
        return {}
    return _describe_entries(new.log, _count_common(remaining, new.log.entries))


def _is_own_snapshot(old: RaftState, new: RaftState) -> bool:
    """Whether the newly compacted entries are certainly those that the server had before."""
    index = new.log.first_index - 1
    if index > old.log.last_index:
        return False
    position = index - old.log.first_index
    term, _ = old.log.entries[position]
    if new.log.snapshot_term is not None:
        return term == new.log.snapshot_term
    was_committed: bool = index <= old.fields["raft.commit"]
    is_from_current_leader: bool = term == new.fields["raft.term"]
    keeps_next_entry = _count_common(old.log.entries[position + 1 :], new.log.entries) > 0
    return was_committed or is_from_current_leader or keeps_next_entry


def _choose_name(old: RaftState, new: RaftState, log_changed: bool) -> str:
    changed = {name for name, value in new.fields.items() if old.fields.get(name) != value}
    role: str = new.fields["raft.role"]
    if changed & {"raft.role", "raft.term"} and role != "learner":
        return "raft.become_" + role.replace("-", "_")
    if new.fields["raft.commit"] > old.fields["raft.commit"] and not log_changed:
        return "raft.commit"
    return "raft.state"

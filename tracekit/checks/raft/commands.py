"""Compares the commands that servers apply with those that their logs store.

Servers that share an off-by-one error agree with each other, so only their logs show it. Two lines
may spell one command differently, so a mere difference means nothing. What counts is a command that
the logs have, but at another index. Even that proves no violation: some programs number the applied
commands differently from the entries.
"""

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Int64, concat
from tracekit.base.arrow_functions import cast, dictionary_encode
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why
from tracekit.base.words import shorten
from tracekit.checks.raft.state import ServerStates
from tracekit.checks.rules.facts import Facts, expand_ranges
from tracekit.checks.rules.fields import strings_in
from tracekit.trace.columns import numbers_of

DIGESTS = "raft.entry_digests"
APPLY_VERB = ("smr.machine", "smr.index", "smr.command")
"""The group, the index and the command of a line with the verb `apply`."""


@immutable
class Commands(Facts):
    """Commands that servers store or apply. `command` is a code of raft.entry_digests."""

    process: Int64
    index: Int64
    command: Int64


def applied_commands(raft: ServerStates) -> Commands:
    """The applied commands that some log stores in the same spelling."""
    _, index_field, command_field = _fields_of_applying(raft)
    index = raft.numbers(index_field)
    applied = raft.trace.get(command_field)
    stored = strings_in(raft.trace, DIGESTS)
    command = np.full(len(index), -1, raft.narrow)
    if stored is not None and applied is not None and applied.texts is not None:
        codes = _positions_in(stored.texts, applied.texts)
        command = concat(codes, -1)[raft.texts(command_field)]
    is_batch = raft.numbers("smr.batch_size") > 1
    at = np.flatnonzero((index >= 0) & (command >= 0) & ~is_batch)
    return Commands(at, raft.process[at], index[at], command[at])


def _positions_in(known: pa.Array, texts: pa.Array) -> Int64:
    """The position of each string among some distinct ones, or -1."""
    both = pa.concat_arrays([cast(known, pa.large_string()), cast(texts, pa.large_string())])
    codes = numbers_of(dictionary_encode(both).indices)[len(known) :]
    return np.where(codes < len(known), codes, -1)


def doubt_misplaced_commands(raft: ServerStates) -> tuple[Statement, ...]:
    """A reason if a server applies the command of another index. The view has all groups."""
    applied = applied_commands(raft)
    if not len(applied):
        return ()
    stored = _stored_commands(raft)
    group_field, _, command_field = _fields_of_applying(raft)
    groups: dict[str, int] = {}

    def in_groups(commands: Commands, field: str) -> _InGroup:
        group = raft.values(field, lambda name: groups.setdefault(name, len(groups)))
        return _InGroup(**commands.columns, group=group[commands.at])

    misplaced = _find_misplaced(
        raft, in_groups(applied, group_field), in_groups(stored, "raft.group")
    )
    if not len(misplaced):
        return ()
    first = raft.in_file_order(misplaced)[:1]
    at = int(first.at[0])
    homes = stored[stored.among(first, "command") & (stored.index != first.index[0])]
    sentence = (
        f"{raft.name(at)} applied {shorten(raft.value(command_field, at), 60)} at index "
        f"{raft.shown(first.index[0])} ({raft.place(at)}), but that is the command of entry "
        f"{raft.shown(homes.index[0])} ({raft.place(homes.at[0])})."
    )
    return (
        Statement(Why.AMBIGUOUS, sentence).with_step(
            "check which entry it applies, and that both lines count entries the same way"
        ),
    )


@immutable
class _InGroup(Commands):
    group: Int64


def _find_misplaced(raft: ServerStates, applied: _InGroup, stored: _InGroup) -> _InGroup:
    """The applied commands that are stored at another index, and not at their own."""
    applied = applied[~applied.among(stored, "group", "index", "command")]
    if not len(applied):
        return applied
    is_entry_known = applied.among(stored, "group", "index")
    if raft.gaps.declared_complete and not raft.trace.has_other_parts:
        last = max(raft.numbers("raft.log_from").max(), stored.index.max(initial=0))
        is_entry_known |= (applied.index < 1) | (applied.index > last)  # There is no such entry.
    return applied[is_entry_known & applied.among(stored, "group", "command")]


def _stored_commands(raft: ServerStates) -> Commands:
    lists = raft.trace.lists(DIGESTS)
    digests = strings_in(raft.trace, DIGESTS)
    assert lists is not None and digests is not None, "an applied command is among them"
    start = raft.numbers("raft.log_from")
    writes = np.flatnonzero(start >= 1)
    begin = lists.bounds[raft.rows[writes]]
    which, item = expand_ranges(begin, lists.bounds[raft.rows[writes] + 1])
    at = writes[which]
    index = start[at] + item - begin[which]
    return Commands(at, raft.process[at], index, digests.array[item])[digests.filled[item]]


def _fields_of_applying(raft: ServerStates) -> tuple[str, str, str]:
    if raft.logging.has_templates and "raft.apply_digest" not in raft.trace:
        return APPLY_VERB
    return "raft.group", "raft.apply_index", "raft.apply_digest"

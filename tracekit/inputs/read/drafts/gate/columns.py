"""Questions a table's draft by the names of the columns that it uses, and of those that it leaves."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from functools import partial

from tracekit.inputs.read.drafts.guesses import has_word, is_named, name_clock, rank
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.parts import Part

STATES = {
    "raft.entry_terms": ("log entries", "@raft.log"),
    "snapshot.messages": ("channel states", "@channel @in_flight inflight"),
    "replica.value": ("the states of replicas", "state"),
}
"""By field, what it holds, and the words in the name of a column that has it."""
OWN_ROLES = {"process": ("process", "client"), "lamport": ("lamport",), "vclock": ("vclock",)}
OTHER_ROLES = {
    "message": "a message",
    "op": "a request",
    "peer": "the other process",
    "to": "a recipient",
    "raft.term": "a term",
}


def question_columns(log: LogColumns, parts: Sequence[Part]) -> Iterator[OpenQuestion]:
    """Yields the questions of the gate's first and third rule, and those about corrections."""
    unused = unused_columns(log, parts)
    targets = {target for part in parts for target in part.columns}
    for path in unused:
        if path in log.table.corrected:
            question = f"The guess cannot use the column that you gave as `{path}`."
            yield from (OpenQuestion(sort, "kind", question) for sort in ("unsure", "unread"))
        elif len(log.table.column(path).distinct) > 1:
            yield from _question_unused(log, path, targets)
    for part in parts:
        yield from _question_roles(part)


def _question_unused(log: LogColumns, path: str, targets: set[str]) -> Iterator[OpenQuestion]:
    cells = log.examples(path)
    clock = name_clock(path, cells)
    # A store's clock may be a version, which no check of clocks fits.
    is_store = not targets.isdisjoint(("f", "replica.value", "replica.digest"))
    if clock and clock not in targets and not is_store:
        yield OpenQuestion("unread", clock, f"`{path}` is named like a clock, but is not checked.")

    are_collections = all(cell.startswith(("[", "{")) for cell in cells)
    for field, (what, spec) in STATES.items():
        if are_collections and field not in targets and has_word(path, spec):
            yield OpenQuestion("unread", field, f"`{path}` seems to have {what}, but is not read.")


def _question_roles(part: Part) -> Iterator[OpenQuestion]:
    """A name need not fit its role, since `agent` and `lc` are right. It must not fit another."""
    for source in part.mapping.sources if part.mapping else ():
        # A table with both ends of each message takes the process from either, by the kind of row.
        if source.target not in OWN_ROLES or source.when or source.unless:
            continue
        for path in source.columns:
            other = min(OTHER_ROLES, key=partial(_rank, path))
            fits_other = _rank(path, other) < min(
                _rank(path, one) for one in OWN_ROLES[source.target]
            )
            if fits_other and not (source.target == "process" and _may_be_process(part, path)):
                because = f"`{path}` is named like {OTHER_ROLES[other]}"
                reading = {"if": "it is one", "because": because}
                yield OpenQuestion("unsure", source.target, [reading])


def _rank(path: str, role: str) -> float:
    place = rank(path, role)
    return math.inf if place is None else place


def _may_be_process(part: Part, path: str) -> bool:
    """Whether a name only seems to be for another role, as `zone_id` does, or a lone `peer`."""
    if not is_named(path, "peer", "to", "raft.term"):
        return not has_word(path, "msg message request req rpc")
    log = part.log
    has_messages = (
        part.columns.get("kind") and part.columns["kind"].among(("send", "receive")).any()
    )
    names = set(log.words(path))
    has_rival = any(not names.isdisjoint(log.words(one)) for one in log.paths if one != path)
    return not has_messages and not has_rival

"""Finds the rows and columns of a table that look like its subject's own evidence, but are unread.

A table of Raft must not pass on its elections while its ``append`` rows or its ``log`` column say
nothing to the checks. Heartbeats, timers and other messages about such evidence block nothing.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from tracekit.base.arrays import Bool
from tracekit.base.words import listed
from tracekit.english.lists import WORDS
from tracekit.inputs.read.drafts.guesses import has_word, is_logical_clock, words
from tracekit.inputs.read.drafts.log_columns import LogColumns, OpenQuestion
from tracekit.inputs.read.drafts.parts import Part
from tracekit.inputs.read.drafts.subjects.labels import act_of, is_request, step_of

SHOWN = 3
TRANSFERS = "snapshot.value"
NOTHING = ("", "0", "-1", "false", "False", "[]", "{}")
"""The cells that show no entry, commit or vote."""


class Evidence(NamedTuple):
    """One sort of a subject's evidence.

    field: its name in ``words.toml``. A row is read if it has this target or one of `others`.
    """

    field: str
    what: str
    others: tuple[str, ...] = ()


EVIDENCE = {
    "leaders": (
        Evidence("raft.commit", "commits", ("smr.command",)),
        Evidence("raft.entry_terms", "log entries"),
        Evidence("raft.vote", "votes"),
    ),
    "commits": (Evidence("commit.vote", "votes"),),
    "snapshots": (
        Evidence("snapshot.messages", "channel states", ("snapshot.value", "snapshot.item")),
        Evidence(TRANSFERS, "transfers"),
    ),
}
"""By topic."""


def find_unread(log: LogColumns, parts: Sequence[Part]) -> Iterator[tuple[OpenQuestion, Bool]]:
    """Yields a question for each sort of evidence that is unread, with the rows that have it."""
    unused = unused_columns(log, parts)
    for part in parts if log.is_table else ():
        for evidence in EVIDENCE.get(part.subject.topic, ()):
            places = dict(_unread_rows(log, parts, evidence))
            places |= dict(_unread_columns(log, part, evidence, unused))
            if places:
                names = listed(list(places)[:SHOWN])
                question = f"The table seems to have {evidence.what} that are not read: {names}."
                yield (
                    OpenQuestion("unread", evidence.field, question),
                    np.any([*places.values()], axis=0),
                )


def unused_columns(log: LogColumns, parts: Sequence[Part]) -> list[str]:
    """Returns the columns that no part reads, even as a member of an object."""
    used = {path for part in parts for path in (*part.paths(), *part.log.ignore)}
    used |= {path for part in parts if part.mapping for path in part.mapping.layout.templates}
    used |= {path.partition("[")[0] for path in used}
    for part in (part for part in parts if "snapshot.total" in part.columns):  # It is a constant.
        used |= {path for path in part.log.used if has_word(path, "@total @expected_total")}
    return [path for path in log.paths if not any(f"{path}.".startswith(f"{one}.") for one in used)]


def _has(log: LogColumns, parts: Sequence[Part], targets: Sequence[str]) -> Bool:
    present = (
        part.columns[one].present for part in parts for one in targets if one in part.columns
    )
    rows: Bool = np.any([log.present(None), *present], axis=0)
    return rows


def _find_messages(log: LogColumns, parts: Sequence[Part]) -> Bool:
    """Returns the sends, the receives, and other rows with both ends of a message, such as drops."""
    kinds = (part.columns["kind"] for part in parts if "kind" in part.columns)
    has_ends = log.present(log.named("from")) & log.present(log.named("to"))
    rows: Bool = np.any([has_ends, *(kind.among(("send", "receive")) for kind in kinds)], axis=0)
    return rows


def _unread_rows(
    log: LogColumns, parts: Sequence[Part], evidence: Evidence
) -> Iterator[tuple[str, Bool]]:
    """Yields the kinds of rows that look like the evidence, and gave none."""
    is_read = _has(log, parts, (evidence.field, *evidence.others))
    is_any_read = _has(log, parts, (evidence.field,)).any()
    is_message = _find_messages(log, parts)
    commands = {*parts[0].paths("smr.command"), *parts[0].paths("raft.entry_digests")}
    for path in (path for path in parts[0].log.label_columns() if path not in commands):
        for label in log.words(path):
            rows = log.table.column(path).among([label])
            if is_request(label) or is_read[rows].any():
                continue
            if evidence.field == TRANSFERS:
                is_unread = _are_transfers(log, label, rows) and not parts[0].understood[rows].any()
            else:
                # A message only repeats the steps, if those are read. So does a refused proposal.
                is_proposal = step_of(label, "raft") == "propose"
                is_repeat = act_of(label) or is_message[rows].all() or is_proposal
                is_excused = is_repeat and is_any_read
                is_unread = _are_steps(log, label, rows, evidence.field) and not is_excused
            if is_unread:
                yield f"the `{label}` rows", rows


def _are_steps(log: LogColumns, label: str, rows: Bool, field: str) -> bool:
    """Whether a kind of row is named after a field, or has the cells of a log entry."""
    is_named_so = has_word(label, WORDS["evidence"][field])
    if field != "raft.entry_terms":
        return is_named_so
    if step_of(label, "raft") in ("commit", "apply"):
        return False
    index = log.covering(rows, "raft.index")
    content = log.covering(rows, "raft.entry_term", "smr.command")
    has_entry = bool(index and content) and not log.present(index).all()
    return has_entry or (is_named_so and not act_of(label))  # A message need not show any entry.


def _are_transfers(log: LogColumns, label: str, rows: Bool) -> bool:
    """Whether a kind of row is named so, or has an amount as not all rows have."""
    amount = log.covering(rows, "amount")
    has_amount = bool(amount) and not log.present(amount).all()
    return has_amount or has_word(label, WORDS["evidence"][TRANSFERS])


def _unread_columns(
    log: LogColumns, part: Part, evidence: Evidence, unused: Sequence[str]
) -> Iterator[tuple[str, Bool]]:
    """Yields the unused columns that have the evidence in rows that gave none."""
    is_read = _has(log, [part], (evidence.field,))
    is_excused = is_read.copy()
    if evidence.field in part.columns and "raft.vote" in part.columns:
        is_excused &= ~part.columns[evidence.field].among(("",))  # A vote for nobody shows none.
    is_excused |= _has(log, [part], ("smr.command",))  # Its index and term are the entry's.
    if is_read.any():
        is_excused |= _find_messages(log, [part])
        is_excused |= _has(log, [part], evidence.others)
    for path in unused:
        column = log.table.column(path)
        rows = column.present & ~column.among(NOTHING) & ~is_excused
        if rows.any() and _looks_like(log, path, evidence):
            yield f"the column `{path}`", rows


def _looks_like(log: LogColumns, path: str, evidence: Evidence) -> bool:
    """A number of entries or votes, or the end of a log, is too little to check."""
    if is_logical_clock(path) or not has_word(path, WORDS["evidence"][evidence.field]):
        return False
    if has_word(path, "@not_a_step @measures level last prev old can has"):
        return False
    are_numbers = all(text.lstrip("-").replace(".", "").isdecimal() for text in log.examples(path))
    is_count = are_numbers and words(path)[-1:] in (["entries"], ["votes"])
    return not is_count

"""Finds the kinds of rows through which a table's draft must not accuse a run.

    event           peer  amount        Both labels were taken to record a state. A violation that
    record_state                        has both in its witness may only show that the second
    record_message  a     10            means something else.

Each event keeps the label of its row, so a violation among other rows still stands.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations

from tracekit.base.spelling import letters_of, split_words
from tracekit.inputs.read.drafts.guesses import CALLS, has_word, is_named, meaning, name_clock
from tracekit.inputs.read.drafts.log_columns import LogColumns, inline
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.parts import Part
from tracekit.inputs.read.language.mapping import Suspicion
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.trace.provenance.guesses import ANY_FIELD

ROLES = {
    "raft.term": ("raft.term",),
    "raft.entry_terms": ("to", "raft.entry_term", "raft.index", "raft.log"),
    "raft.commit": ("to", "raft.commit"),
    "smr.command": ("raft.index", "raft.group"),
    "lock.name": ("lock.mode",),
}
"""By field, the roles of the columns that may change what it means."""


def write_suspicions(log: LogColumns, parts: Sequence[Part]) -> list[str]:
    """Writes the lines that name the column of the labels, and the rows that are suspect."""
    main = parts[0]
    candidates = [main.log.label, *main.paths("f"), *main.paths("kind")]
    column = next((path for path in candidates if path in log.paths and log.words(path)), None)
    suspicions = list(_find_unused_roles(log, parts, column))
    for part in parts if column else ():
        suspicions += _find_shared_meanings(log, part, str(column))

    lines = [f"label = {inline(column)}"] if column else []
    entries = [f"    {inline(one.as_table())}," for one in dict.fromkeys(suspicions)]
    if entries:
        lines += ["suspect = [    # a violation in such rows is UNKNOWN", *entries, "]"]
    return lines


def _find_unused_roles(
    log: LogColumns, parts: Sequence[Part], column: str | None
) -> Iterator[Suspicion]:
    """Yields the labels whose rows fill an unused column that does not merely repeat a used one."""
    unused = unused_columns(log, parts)
    used = [path for path in log.paths if path not in unused]
    labels = log.cells(column)
    for part in parts:
        for field in [field for field in (*ROLES, "lamport", "vclock") if field in part.columns]:
            has_field = part.columns[field].present[log.sample]
            for path in (path for path in unused if _may_change(log, path, field)):
                cells = log.cells(path)
                rows = [k for k, cell in enumerate(cells) if cell and has_field[k]]
                differing = (k for k in rows if not _repeats(log, k, cells[k], used))
                for label in sorted({labels[k] or "" for k in differing}):
                    which = f"the `{label}` rows" if label else "the rows"
                    because = f"{which} also have `{path}`, which the guess does not use"
                    yield Suspicion((label,) if label else (), field, because)


def _may_change(log: LogColumns, path: str, field: str) -> bool:
    if has_word(path, "last prev old @carried"):
        return False
    if field not in ROLES:
        return name_clock(path, log.examples(path)) == field
    is_length = (
        field == "raft.entry_terms" and has_word(path, "log") and has_word(path, "@measures")
    )
    return is_length or is_named(path, *ROLES[field])


def _repeats(log: LogColumns, row: int, cell: str | None, used: Sequence[str]) -> bool:
    return any(log.cells(path)[row] == cell for path in used)


def _find_shared_meanings(log: LogColumns, part: Part, column: str) -> Iterator[Suspicion]:
    """Yields the labels that share a meaning, other than that of a send or a receive."""
    by_meaning = defaultdict(list)
    for label, _ in part.log.words(column).most_common():
        meant = _find_meaning(part.log, column, label)
        if (
            meant
            and not meant.startswith(("send", "receive"))
            and (part.log.label or "f" in part.columns)
        ):
            rows = log.table.column(column).among([label])
            kinds = part.columns["kind"].only(rows).labels if "kind" in part.columns else ()
            by_meaning[meant, frozenset(kinds)].append(label)

    for labels in by_meaning.values():
        for common, rare in combinations(labels, 2):
            if letters_of(common) == letters_of(rare):
                continue
            # With other words and other cells, `gave_up` is suspect even without `released` in sight.
            share_a_word = not set(split_words(common)).isdisjoint(split_words(rare))
            is_alike = share_a_word or _list_filled(log, column, common) == _list_filled(
                log, column, rare
            )
            because = f"`{common}` and `{rare}` were given one meaning"
            yield Suspicion((common, rare) if is_alike else (rare,), ANY_FIELD, because)


def _find_meaning(log: LogColumns, column: str, label: str) -> str | None:
    if not log.templates:
        return meaning(label, CALLS)
    return min(log.labels(MEANING, log.table.column(column).among([label])), default=None)


def _list_filled(log: LogColumns, column: str, label: str) -> list[str]:
    rows = log.table.column(column).among([label])
    return [path for path in log.paths if log.present(path)[rows].any()]

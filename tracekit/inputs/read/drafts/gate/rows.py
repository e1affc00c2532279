"""Finds the kinds of rows through which a table's draft must not accuse a run.

    event           peer  amount        Both labels were taken to record a state. A violation that
    record_state                        has both in its witness may only show that the second
    record_message  a     10            means something else.

Each event keeps the label of its row, so a violation among other rows still stands.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations, product

import numpy as np

from tracekit.base.spelling import letters_of, split_words
from tracekit.inputs.read.drafts.guesses import CALLS, has_word, is_named, meaning, name_clock
from tracekit.inputs.read.drafts.log_columns import LogColumns, inline
from tracekit.inputs.read.drafts.omissions.evidence import unused_columns
from tracekit.inputs.read.drafts.parts import Part
from tracekit.inputs.read.language.mapping import Suspicion
from tracekit.inputs.read.language.message_templates import MEANING
from tracekit.trace.provenance.guesses import ANY_FIELD

CLOCKS = ("lamport", "vclock")
ROLES = {
    "raft.term": ("raft.term",),
    "raft.entry_terms": ("to", "raft.entry_term", "raft.index", "raft.log"),
    "raft.commit": ("to", "raft.commit"),
    "smr.command": ("raft.index", "raft.group"),
    "snapshot.value": ("amount",),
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
    for part, path, field in product(parts, unused, (*ROLES, *CLOCKS)):
        if field not in part.columns or not _may_change(part, path, field):
            continue
        used = [log.cells(other) for other in log.paths if other not in unused]
        has_field = part.columns[field].present[log.sample]
        rows = enumerate(zip(log.cells(path), has_field, strict=True))
        differing = (
            k for k, (cell, has) in rows if has and cell not in (None, *(one[k] for one in used))
        )
        for label in sorted({log.cells(column)[k] or "" for k in differing}):
            which = f"the `{label}` rows" if label else "the rows"
            because = f"{which} also have `{path}`, which the guess does not use"
            yield Suspicion((label,) if label else (), field, because)


def _may_change(part: Part, path: str, field: str) -> bool:
    if has_word(path, "last prev old @carried"):
        return False
    if field in CLOCKS:  # A lower clock is the one before the event, or that of its message.
        is_clock = name_clock(path, part.log.examples(path)) == field
        return is_clock and _add_up(part, [path]) > _add_up(part, part.paths(field))
    # The draft takes a length that agrees with the entries, although no line maps it.
    is_length = has_word(path, "log") and has_word(path, "@measures") and path not in part.log.used
    return (is_length and field == "raft.entry_terms") or is_named(path, *ROLES[field])


def _add_up(part: Part, paths: Sequence[str]) -> int:
    cells = (cell for path in set(paths) for cell in part.log.cells(path) if cell)
    return sum(map(int, re.findall(r"\b\d{1,18}\b", " ".join(cells))))


def _find_shared_meanings(log: LogColumns, part: Part, column: str) -> Iterator[Suspicion]:
    """Yields the labels that share a meaning, other than that of a send or a receive."""
    by_meaning = defaultdict(list)
    mapped = [part.columns[target] for target in ("kind", "f") if target in part.columns]
    labels = part.log.words(column) if part.log.label or "f" in part.columns else Counter[str]()
    for label, _ in labels.most_common():
        meant = _find_meaning(part.log, column, label)
        if meant and not meant.startswith(("send", "receive")):
            rows = log.table.column(column).among([label])
            words = frozenset(word for values in mapped for word in values.only(rows).labels)
            by_meaning[meant, words].append(label)

    for key, alike in by_meaning.items():
        others = " ".join(
            label for other in by_meaning if other != key for label in by_meaning[other]
        )
        for common, rare in combinations(alike, 2):
            if letters_of(common) != letters_of(rare):
                suspects = _choose_suspects(part, column, common, rare, split_words(others))
                yield Suspicion(
                    suspects, ANY_FIELD, f"`{common}` and `{rare}` were taken for the same thing"
                )


def _choose_suspects(
    part: Part, column: str, common: str, rare: str, vague: Sequence[str]
) -> tuple[str, ...]:
    """Returns the labels that a witness must have to be in doubt. That is usually both.

    vague: the words that other meanings have too, such as `lock`.
    """
    log = part.log
    if _find_meaning(log, column, rare) == "record":
        # Snapshots may be numbered by counting, so that one state too many shifts all the others.
        records = part.columns["process"].codes[part.drafted][log.meant("record")]
        if len(set(np.unique(records, return_counts=True)[1])) > 1:
            return ()
    share_a_word = any(
        word in split_words(common) for word in split_words(rare) if word not in vague
    )
    fill_the_same = _list_filled(log, column, common) == _list_filled(log, column, rare)
    if share_a_word or fill_the_same or "f" in part.columns:  # A call may return nothing.
        return common, rare
    return (rare,)  # With other words and other cells, `gave_up` is suspect by itself.


def _find_meaning(log: LogColumns, column: str, label: str) -> str | None:
    if not log.templates:
        return meaning(label, CALLS)
    return min(log.labels(MEANING, log.table.column(column).among([label])), default=None)


def _list_filled(log: LogColumns, column: str, label: str) -> list[str]:
    rows = log.table.column(column).among([label])
    return [path for path in log.paths if log.present(path)[rows].any()]

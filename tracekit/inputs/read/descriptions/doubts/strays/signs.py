"""Finds the unmatched lines that look like events, whatever keys and locks the run has.

Such a line has all of a template's words, carries a checked clock, or is evidence about the log's
subject that no template describes.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64
from tracekit.base.immutable import immutable
from tracekit.english.lists import WORDS
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.leftovers import has_words, mask, signs_in
from tracekit.inputs.read.accounts.naming import any_word
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.templates import compile_line, fixed_words
from tracekit.inputs.read.language.description import RESPONSES, Description
from tracekit.inputs.read.language.line import REFERENCE, Line
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.provenance.guesses import ANY_FIELD

NAMED = {"key": "f", "lock.name": "lock.name"}
"""By the column of some names, the field that a line with one of them may have recorded."""
MAX_REMEMBERED = 4000
"""A log that is read in pieces remembers this many names."""
NOT_A_STEP = r"@lists.hedges heartbeats? timer timeout request\w* send\w* sent"
WITH_INDEX = r"(?:index|idx|slot|entry)_(?:=_)?\#"


class Relevance(NamedTuple):
    """Evidence that a log about some subject must not leave unread.

    subject, providers: a verb or column that makes it relevant, and those that describe it.
    words, also: its lines have one of each. A table's row has no labels, and needs only `words`.
    """

    field: str
    subject: str
    providers: tuple[str, ...]
    words: str
    also: str = ""


_WORDS = WORDS["evidence"]
RELEVANT = (
    Relevance(
        "raft.entry_terms",
        "leader",
        ("entry", "propose", "raft.entry_terms"),
        _WORDS["raft.entry_terms"],
        WITH_INDEX,
    ),
    Relevance("raft.commit", "leader", ("raft.commit", "apply"), _WORDS["raft.commit"]),
    # A server applies only what is committed.
    Relevance(
        "raft.commit", "leader", ("apply",), WORDS["servers"]["applies"], rf"{WITH_INDEX} at_\#"
    ),
    Relevance("raft.vote", "leader", ("raft.vote",), r"vot\w+"),
    Relevance("commit.vote", "commit.decision", ("refused", "commit.vote"), _WORDS["commit.vote"]),
    Relevance("snapshot.messages", "record", ("in-flight",), _WORDS["snapshot.messages"]),
)


@immutable
class Unmatched:
    """The lines of one log that no template has read.

    Attributes
    ----------
    signs: by field, the lines that may have recorded it, whatever names the run has.
    names: by column of `NAMED`, the names in the log. A transaction's events do not keep them.
    read_words: the words that only the templates of reads have.
    cells: in a table, the cells of the columns that give the keys or locks.
    """

    numbers: Int64
    texts: pa.Array
    signs: Mapping[str, Bool]
    names: Mapping[str, Sequence[str]]
    read_words: Sequence[str]
    cells: Sequence[Values]


def collect_unmatched(
    log: DescribedLog,
    description: Description,
    matches: Sequence[Matches],
    rows: Int64,
    events: Events,
) -> Unmatched | None:
    """Returns some rows of a log with their signs, if there are any rows."""
    names = {column: _list_names(log, events, column) for column in NAMED}
    if not len(rows):
        return None
    texts = log.texts_at(rows)
    signs: dict[str, Bool] = {}
    if description.has("call") and not any(map(description.has, RESPONSES)):
        signs["f"] = np.ones(len(rows), np.bool_)  # The responses must be among these lines.
    for field, has_sign in (
        *_find_words_of_templates(texts, matches),
        *_find_clocks(log, description, matches, rows),
        *_find_evidence(texts, description, are_rows=log.records is not None),
    ):
        signs[field] = signs.get(field, False) | has_sign
    cells = Columns(log).cells_at(rows, _list_naming_columns(description) if log.records else ())
    read_words = _list_read_words(description)
    return Unmatched(log.numbers[rows], texts, signs, names, read_words, list(cells.values()))


def _list_naming_columns(description: Description) -> list[str]:
    settings = (description.settings_of(*event) for event in description.events)
    sources = " ".join(some.get(field, "") for some in settings for field in ("key", "lock"))
    return sorted(set(REFERENCE.findall(sources)))


def _list_names(log: DescribedLog, events: Events, column: str) -> list[str]:
    """Returns the names in a column, and the latest of those that earlier pieces of the log had."""
    memory = log.scope.memory
    names = list(dict.fromkeys([*events.column(column).labels, *memory.get(column, ())]))
    if log.scope.is_chunked and names:
        memory[column] = names[:MAX_REMEMBERED]
    return names


def _find_words_of_templates(
    texts: pa.Array, matches: Sequence[Matches]
) -> Iterator[tuple[str, Bool]]:
    """Yields the lines with all words of a template, as "became the leader" has."""
    for some in matches:
        words = sorted(fixed_words(some.line), key=len, reverse=True)
        # A line with a template's only word is a misfit already.
        if some.selector or not some.line.has_events or len(words) < 2:
            continue
        has_all = matching(texts, any_word(words[0])).copy()
        for word in words[1:] if has_all.any() else ():
            has_all[has_all] = matching(texts.filter(has_all), any_word(word))
        yield _field_of(some.line), has_all


def _field_of(line: Line) -> str:
    if all("f" in one.verb.constants or one.name in ("call", *RESPONSES) for one in line.clauses):
        return "f"
    is_of_lock = all("lock.name" in one.verb.fields.values() for one in line.clauses)
    return "lock.name" if is_of_lock else ANY_FIELD


def _find_clocks(
    log: DescribedLog, description: Description, matches: Sequence[Matches], rows: Int64
) -> Iterator[tuple[str, Bool]]:
    """Yields the lines that have a logical clock where the described lines have theirs."""
    columns = set()
    for some in matches:
        for clause in (clause for clause in some.line.clauses if clause.is_event):
            settings = description.settings_of(some.line, clause)
            for clock in description.fields_of(some.line, clause) & {"lamport", "vclock"}:
                for name in REFERENCE.findall(settings.get(clock, f"{{{clock}}}"))[:1]:
                    if name in some.line.placeholders:
                        yield clock, _have_in_place(log.texts_at(rows), some, name)
                    else:
                        columns.add((clock, name))
    for clock, name in sorted(columns):
        yield clock, Columns(log).cells_at(rows, [name])[name].present


def _have_in_place(texts: pa.Array, some: Matches, name: str) -> Bool:
    """Returns which texts have a placeholder's label, or else begin like the template up to there."""
    head, marked, tail = some.line.template.partition(f"{{{name}}}")
    label = re.search(r"(?<![\w{])[A-Za-z]\w*[^\w{}]{0,3}$", head)
    ending = re.sub(r"[\w{.].*", "", tail)[:1].strip()
    part = replace(some.line, template=f"{label[0] if label else head}{marked}{ending}")
    groups = compile_line(part, Description((part,))).exact.extract(texts)
    if label:
        return numbers_of(groups.is_valid())
    return mask(groups.flatten()[0].fill_null("\0")).among(mask(some.before).labels)


def _find_evidence(
    texts: pa.Array, description: Description, *, are_rows: bool
) -> Iterator[tuple[str, Bool]]:
    """Yields the lines that look like evidence about the subject, if no template gives any."""
    described = description.evidence
    for one in RELEVANT:
        if one.subject in described and described.isdisjoint(one.providers):
            rows = matching(texts, any_word(one.words))
            shapes = mask(texts.filter(rows)).spread(rows)
            steps = [shape for shape in shapes.labels if _is_step(shape, one, is_row=are_rows)]
            yield one.field, shapes.among(steps)


def _is_step(shape: str, relevance: Relevance, *, is_row: bool) -> bool:
    """Whether a line says that a step was taken. Heartbeats, timers and requests do not."""
    if is_row:  # A column's name is in every row.
        shape = re.sub(r'"[^"]*"\s*:', " ", shape)
    elif relevance.field == "raft.vote":
        return "raft.vote" in signs_in(shape)
    elif relevance.also and not has_words(shape, relevance.also):
        return False
    return has_words(shape, relevance.words) and not has_words(shape, NOT_A_STEP)


def _list_read_words(description: Description) -> list[str]:
    words: dict[bool, set[str]] = {True: set(), False: set()}
    for line, clause in description.events:
        if f := clause.settings.get("f", clause.verb.constants.get("f")):
            words[f in READS].update(fixed_words(line))
    return sorted(words[True] - words[False])

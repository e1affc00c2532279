"""Decides which lines belong to which id.

queued ord-1 as task 7f3a       --per 'queued {id} as' learns ord-1, and 'as task {id}' 7f3a
charged ord-1                   belongs to ord-1, which is one of its words
Task 7f3a succeeded             belongs to ord-1, since the first line links 7f3a to it
packed ord-1 with ord-2         belongs to both, and links nothing
"""

import re
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.journal import Journal
from tracekit.analysis.ids.per import Per
from tracekit.base.arrays import Bool, Int64, concat, isin, unique
from tracekit.base.immutable import immutable
from tracekit.inputs.lines.known_words import find_known_words
from tracekit.inputs.parse.values import Values
from tracekit.trace.columns import matching, numbers_of

_PLAIN_NUMBER = r"^-?\d+(?:\.\d+)?$"
MAX_TORN = 200
ROW_BITS = 32


@immutable
class Mentions:
    """Distinct pairs of an id and one of its rows, sorted by id and then by row."""

    ids: Int64
    rows: Int64

    @classmethod
    def of(cls, ids: Int64, rows: Int64) -> Mentions:
        """Sorts pairs, and drops the repeated ones."""
        pairs = unique(ids.astype(np.int64) << ROW_BITS | rows)
        return cls(pairs >> ROW_BITS, pairs & ((1 << ROW_BITS) - 1))

    def __len__(self) -> int:
        return len(self.ids)

    def __getitem__(self, chosen: Bool | Int64) -> Mentions:
        return Mentions(self.ids[chosen], self.rows[chosen])

    def __or__(self, other: Mentions) -> Mentions:
        if not other:
            return self
        return Mentions.of(concat(self.ids, other.ids), concat(self.rows, other.rows))

    @property
    def firsts(self) -> Mentions:
        """The first pair of each id."""
        return self[np.diff(self.ids, prepend=-1) != 0]

    @property
    def lasts(self) -> Mentions:
        """The last pair of each id."""
        return self[np.diff(self.ids, append=-1) != 0]

    def rows_of(self, number: int) -> Int64:
        """Returns the rows of one id."""
        start, stop = np.searchsorted(self.ids, [number, number + 1])
        return self.rows[start:stop]


class Owners:
    """The ids of a journal, and their lines.

    Attributes
    ----------
    names: the ids of the first ``--per``. An id's *number* is its index.
    mentions: the lines of each.
    all_names: the ids of each ``--per``.
    idle: a sentence for each ``--per`` that has no effect.
    """

    def __init__(self, journal: Journal, pers: Sequence[Per]) -> None:
        self.journal = journal
        self.names, self.mentions = _find_ids(journal, pers[0])
        self.all_names = [self.names]
        self.idle = [] if len(self.names) else [_describe_unmatched(pers[0])]
        self._aliases: list[tuple[pa.Array, Mentions]] = []
        for per in pers[1:] if len(self.names) else ():
            self._link(per)
        self._inherit()

    def count_ids(self) -> Int64:
        """Returns how many ids each row belongs to."""
        return np.bincount(self.mentions.rows, minlength=len(self.journal))

    def find_possible(self, rows: Int64) -> Int64:
        """Returns the ids that some lines without an id may be about.

        Such a line has the id's plain number, or another id that several share, as a batch is.
        """
        texts = self.journal.texts.take(rows)
        texts = pc.replace_substring_regex(texts, r"\d+(?:[-/:]\d+){2}(?:[.,]\d+)?", "")
        possible = [find_known_words(texts, self.names).words]
        for names, aliases in self._aliases:
            linking = aliases.rows[isin(aliases.ids, find_known_words(texts, names).words)]
            possible.append(self.mentions.ids[isin(self.mentions.rows, linking)])
        return np.concatenate(possible)

    def _find_sole_ids(self) -> Int64:
        """Returns the id of each row that has exactly one, and otherwise -1."""
        sole = np.full(len(self.journal), -1)
        sole[self.mentions.rows] = self.mentions.ids
        return np.where(self.count_ids() == 1, sole, -1)

    def _link(self, per: Per) -> None:
        """Gives the lines that have only another id to the one id that it is linked with."""
        names, aliases = _find_ids(self.journal, per)
        self.all_names.append(names)
        self._aliases.append((names, aliases))
        is_linking = self.count_ids()[aliases.rows] > 0
        owner = numbers_of(pc.index_in(names, self.names).fill_null(-1)).astype(np.int64)

        # If no line has both, a template is another place of the same ids, such as plain numbers need.
        if is_linking.any():
            beside = self._find_sole_ids()[aliases.rows]
            links = Mentions.of(aliases.ids[beside >= 0], beside[beside >= 0])
            owner = np.full(len(names), -1)
            owner[links.ids] = links.rows
            owner[np.bincount(links.ids, minlength=len(names)) > 1] = -1
        elif not len(names):
            self.idle.append(_describe_unmatched(per))
        elif (owner < 0).all() or per.is_key:  # Job 7 need not be about order 7.
            owner[:] = -1
            self.idle.append(f"no line links the ids of '{per.text}' to those of an earlier --per")

        linked = aliases[~is_linking & (owner[aliases.ids] >= 0)]
        self.mentions |= Mentions(owner[linked.ids], linked.rows)

    def _inherit(self) -> None:
        """Gives the id of an entry to all its lines, and that of a span to its children."""
        journal = self.journal
        if (journal.parents == np.arange(len(journal))).all():
            return
        has_none = self.count_ids() == 0
        below = self.mentions[journal.is_continuation[self.mentions.rows]]
        heads = journal.parents[below.rows]
        self.mentions |= Mentions(below.ids, heads)[has_none[heads]]

        has_none = self.count_ids() == 0
        ancestors = np.where(has_none, journal.parents, np.arange(len(journal)))
        orphans = np.flatnonzero(has_none)
        for _ in range(len(orphans).bit_length()):
            ancestors[orphans] = ancestors[ancestors[orphans]]
        inherited = self._find_sole_ids()[ancestors[orphans]]
        self.mentions |= Mentions(inherited, orphans)[inherited >= 0]


def _describe_unmatched(per: Per) -> str:
    return f"no line has the key {per.text}" if per.is_key else f"no line matches '{per.text}'"


def _find_ids(journal: Journal, per: Per) -> tuple[pa.Array, Mentions]:
    """Learns the ids that a ``--per`` points at, and then finds them in every line."""
    rows, values = per.read(journal.texts)
    torn = _find_torn_rows(journal, values)
    is_whole = ~isin(rows, torn)
    learned = Values.of_texts(values.filter(is_whole))
    names = learned.distinct

    searched = np.flatnonzero(~matching(names, _PLAIN_NUMBER))
    words = find_known_words(journal.texts, names.take(searched))
    mentions = Mentions.of(
        concat(learned.codes, searched[words.words]), concat(rows[is_whole], words.rows)
    )
    return names, mentions[~isin(mentions.rows, torn)]


def _find_torn_rows(journal: Journal, values: pa.Array) -> list[int]:
    """Returns the last lines that may be cut off inside an id, as ``ord-1`` may be ``ord-17``."""
    torn = []
    for row in journal.torn_rows.tolist():
        ending = re.search(r"[\w-]+$", journal.messages[row].as_py()[-MAX_TORN:])
        if ending and matching(values, rf"\b{ending[0]}.").any():
            torn.append(row)
    return torn

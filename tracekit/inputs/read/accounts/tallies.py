"""A reader's statements that count rows.

A log that is read in pieces adds up their numbers and words the sum.
"""

from typing import NamedTuple

from tracekit.base.statements import Assumed, Statement, facts_of
from tracekit.base.words import count

CARRIED = "carried"
"""The code for rows that took a field's value from an earlier line. Saved states hold codes, so
they never change."""
SENTENCES = {CARRIED: "{field} is carried over from an earlier line in {rows}"}


class Tally(NamedTuple):
    """What a statement counts.

    Attributes
    ----------
    code: a key of `SENTENCES`.
    field: the field that it is about.
    source: tells apart several sources of that field, each of which is counted on its own.
    """

    code: str
    field: str
    source: int = 0

    def statement(self, rows: int) -> Statement:
        """Returns the statement that this many rows were counted."""
        sentence = SENTENCES[self.code].format(field=self.field, rows=count(rows, "row"))
        return Statement(Assumed.READER, sentence, tally=tuple(self), rows=rows)


def tally_of(statement: str) -> tuple[Tally, int] | None:
    """Returns what a statement counts and the number of rows, or None if it counts nothing."""
    facts = facts_of(statement)
    if "tally" not in facts:
        return None
    return Tally(*facts["tally"]), facts["rows"]

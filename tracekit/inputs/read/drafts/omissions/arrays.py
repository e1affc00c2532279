"""Chooses the table in a JSON object that has several arrays.

That is the longest array, together with those whose rows have like keys. A mapping reads the rows of
all arrays, so the draft selects the table's rows by keys that no other row has.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from tracekit.inputs.read.drafts.guesses import has_word
from tracekit.inputs.read.drafts.log_columns import OpenQuestion, inline

Rows = list[dict[str, Any]]
ALIKE = 0.6
"""Arrays with this share of their keys in common are one table."""


class Arrays:
    """The arrays of one object.

    Attributes
    ----------
    own, others: by their paths, those that make up the table, and those that are left out.
    """

    def __init__(self, arrays: dict[str, Rows]) -> None:
        longest = max(arrays.values(), key=len, default=[])
        self.own = {path: rows for path, rows in arrays.items() if _are_alike(rows, longest)}
        self.others = {path: rows for path, rows in arrays.items() if path not in self.own}

    def selection(self) -> list[str]:
        """Writes the line that leaves out the other arrays."""
        if not self.others:
            return []
        others = [row for rows in self.others.values() for row in rows]
        keys = _keys_of_every_row([row for rows in self.own.values() for row in rows])
        telling = [key for key in keys if all(row.get(key) is None for row in others)]
        condition = dict.fromkeys(telling[:1] or keys, "*")
        return [f"only = {inline(condition)}    # the rows of the longest array", ""]

    def doubts(self, process: Sequence[str]) -> Iterator[OpenQuestion]:
        """Yields the questions about the arrays.

        process: the columns that say who acts.
        """
        for path, rows in self.others.items():
            if any(has_word(name, "@evidence @in_array") for name in (path, *_keys(rows))):
                question = f"The array `{path}` may have evidence, but is not read."
                yield OpenQuestion("unread", "kind", question)

        writers = [
            {tuple(str(row.get(key)) for key in process) for row in rows}
            for rows in self.own.values()
        ]
        if sum(map(len, writers)) > len(set().union(*writers)):
            question = "Several arrays have rows of one process. Do they follow each other in time?"
            yield OpenQuestion("unsure", "process", question)


def _keys(rows: Rows) -> set[str]:
    return {key for row in rows for key in row}


def _keys_of_every_row(rows: Rows) -> list[str]:
    return [key for key in rows[0] if all(row.get(key) is not None for row in rows)]


def _are_alike(rows: Rows, longest: Rows) -> bool:
    """An array that no key can tell from the longest one counts as alike too."""
    keys = _keys(rows)
    main = _keys(longest)
    has_all = keys.issuperset(_keys_of_every_row(longest))
    return has_all or len(keys & main) >= ALIKE * len(keys | main)

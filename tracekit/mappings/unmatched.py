"""Notes the values in `only`, `when` and `values` that match no line. One that is nearly there may be a typo."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import replace

from tracekit.base.statements import Assumed, Statement
from tracekit.formats.values import Values
from tracekit.trace.accounts import UNMATCHED
from tracekit.trace.guesses import PASS, Alternative, Guess
from tracekit.trace.trace import Trace

MAX_VALUES = 5000
"""A near miss is looked for among this many of a column's values."""
ENDINGS = ("s", "d", "ed", "es", "ing")


class Comparisons:
    """The lists of values in a mapping, each with the column that it was compared to."""

    def __init__(self) -> None:
        self.lists: list[tuple[str, Collection[str], Values]] = []

    def add(self, where: str, wanted: Collection[str], column: Values) -> None:
        """Records one comparison. `where` names the option, as in ``only.op``."""
        self.lists.append((where, wanted, column))

    def add_notes(self, trace: Trace, mapping: str) -> Trace:
        """Notes each value without a line in the trace's last account. A near miss also blocks a pass."""
        notes, guesses = [], []
        for where, value, near in self._unmatched():
            facts = {UNMATCHED: (mapping, where, value)}
            notes.append(Statement(Assumed.READER, f'"{value}" in `{where}` matches no line', **facts))
            if near is not None:
                other = Alternative(
                    f'"{near}" is meant', f'the log has "{near}"', f'write "{near}" in `{where}`', reverses=(PASS,)
                )
                chosen, declare = f'"{value}" in `{where}` is spelled right', f'remove "{value}" from `{where}`'
                guesses.append(Guess(Assumed.READER, chosen, "it matches no line", declare, [other], **facts))
        *earlier, account = trace.accounts
        account = replace(account, notes=(*account.notes, *notes))
        return replace(trace, accounts=(*earlier, account), inferred=(*trace.inferred, *guesses))

    def _unmatched(self) -> Iterator[tuple[str, str, str | None]]:
        """Yields each value that no column has under its option, with a near miss that the mapping does not list."""
        for where in dict.fromkeys(where for where, _, _ in self.lists):
            lists = [(wanted, column) for name, wanted, column in self.lists if name == where]
            listed = dict.fromkeys(value for wanted, _ in lists for value in wanted if value != "*")
            columns = list({id(column): column for _, column in lists}.values())
            missing = [value for value in listed if not any(column.among((value,)).any() for column in columns)]
            others = [text for c in columns if missing for text in c.labels[:MAX_VALUES] if text not in listed]
            for value in missing:
                yield where, value, next((text for text in others if is_near_miss(value, text)), None)


def is_near_miss(wanted: str, found: str) -> bool:
    """Whether two values differ only in case, punctuation, an ending, or one letter. 200 and 201 are unrelated."""
    one, other = sorted(
        (re.sub(r"[\W_]+", "", re.sub(r"\.0+$", "", text)).casefold() for text in (wanted, found)), key=len
    )
    if one == other:
        return bool(one) and wanted.startswith("-") == found.startswith("-")
    if re.findall(r"\d+", one) != re.findall(r"\d+", other) or len(one) < 3:
        return False
    if other.startswith(one) and other.removeprefix(one) in ENDINGS:
        return True
    same = next((k for k, (a, b) in enumerate(zip(one, other, strict=False)) if a != b), len(one))
    one, other, long = one[same:], other[same:], len(other) > 3
    swapped = one[:2] == other[1::-1] and one[2:] == other[2:]
    return swapped or (long and other[1:] in (one, one[1:]))

"""Notes the values in `only`, `when` and `values` that match no line.

One that is nearly there may be a typo.
"""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace

from tracekit.base.spelling import are_spelled_alike, is_near_miss
from tracekit.base.statements import Assumed, Statement
from tracekit.inputs.parse.values import Values
from tracekit.trace.provenance.accounts import UNMATCHED
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.trace import Trace

MAX_VALUES = 5000
"""A near miss is looked for among this many of a column's values."""


class Comparisons:
    """The lists of values in a mapping, each with the column that it was compared to."""

    def __init__(self, lists: list[tuple[str, Collection[str], Values]]) -> None:
        """lists: each has the name of its option first, as in ``only.op``."""
        self.lists = lists

    def add_notes(self, trace: Trace, mapping: str) -> Trace:
        """Notes each value without a line in the trace's last account.

        A near miss also blocks a pass.
        """
        notes = []
        guesses = []
        for where, value, near in self._unmatched():
            facts = {UNMATCHED: (mapping, where, value)}
            notes.append(
                Statement(Assumed.READER, f'"{value}" in `{where}` matches no line', **facts)
            )
            if near is not None:
                other = Alternative(
                    f'you meant "{near}"',
                    f'the log has "{near}"',
                    f'write "{near}" in `{where}`',
                    reverses=(PASS,),
                )
                chosen = f'"{value}" in `{where}` is spelled correctly'
                declare = f'remove "{value}" from `{where}`'
                guesses.append(
                    Guess(Assumed.READER, chosen, "it matches no line", declare, [other], **facts)
                )

        guesses += self._left_out_by_spelling()
        *earlier, account = trace.accounts
        account = replace(account, notes=(*account.notes, *notes))
        return replace(trace, accounts=(*earlier, account), inferred=(*trace.inferred, *guesses))

    def _left_out_by_spelling(self) -> Iterator[Guess]:
        """Yields a guess for each value that `only` leaves out but lists in another letter case."""
        for where, wanted, column in self.lists:
            if not where.startswith("only.") or "*" in wanted or len(column.distinct) > MAX_VALUES:
                continue
            kept = [text for text in column.labels if text in wanted]
            for text in column.labels:
                if text not in wanted and (
                    meant := next((k for k in kept if are_spelled_alike(k, text)), None)
                ):
                    add = f'add "{text}" to `{where}`'
                    other = Alternative(
                        "they are the same", f'`{where}` has "{meant}"', add, reverses=(PASS,)
                    )
                    chosen = f'lines with "{text}" do not matter'
                    declare = f"write ignore = '{re.escape(text)}'"
                    yield Guess(Assumed.READER, chosen, f"not in `{where}`", declare, [other])

    def _unmatched(self) -> Iterator[tuple[str, str, str | None]]:
        """Yields each value that no column has under its option.

        Each comes with a near miss that the mapping does not list.
        """
        for where in dict.fromkeys(where for where, _, _ in self.lists):
            lists = [(wanted, column) for name, wanted, column in self.lists if name == where]
            listed = dict.fromkeys(value for wanted, _ in lists for value in wanted if value != "*")
            columns = list({id(column): column for _, column in lists}.values())
            missing = [
                value
                for value in listed
                if not any(column.among((value,)).any() for column in columns)
            ]
            others = [
                text
                for c in columns
                if missing
                for text in c.labels[:MAX_VALUES]
                if text not in listed
            ]
            for value in missing:
                yield (
                    where,
                    value,
                    next((text for text in others if is_near_miss(value, text)), None),
                )

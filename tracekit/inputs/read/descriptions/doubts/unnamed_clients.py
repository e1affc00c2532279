"""Keeps the clients of a table from being accused as one, if no template names their column.

    who   did     value
    ann   saved   1         Without ``process={who}``, one client seems to miss its own write.
    ann   saved   2         But bob need not have heard of it yet.
    bob   loaded  1

So a violation stands only if it remains when such a column is taken for the process.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed, Key
from tracekit.base.words import clean
from tracekit.english.labels import CLIENT
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses, spell_process
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess

NAME = re.compile(r"[^\W\d][\w.@:-]*")


def may_name_clients(column: str, cells: Sequence[object]) -> bool:
    """Whether the cells that some calls have in a column are a few names that recur."""
    names = set(map(str, cells))
    if not all(cell is not None for cell in cells) or not 1 < len(names) < len(cells):
        return False
    return bool(CLIENT.search(column)) or all(map(_is_name, names))


def _is_name(cell: str) -> bool:
    """Whether a cell is like ``worker-2`` or ``Ann Lee``, and not a number or a sentence."""
    return bool(NAME.fullmatch(cell)) or cell.istitle()


def doubt_one_client(
    log: DescribedLog,
    description: Description,
    matches: Sequence[Matches],
    events: Events,
    guesses: Guesses,
) -> Iterator[Guess]:
    """Yields a guess if a table's calls have no process, and an unused column may name several."""
    has_process = any("process" in description.fields_of(*event) for event in description.events)
    if log.records is None or "f" not in events.columns or has_process:
        return
    selecting = (name for some in matches if some.selector for name in some.selector.names)
    used = set(map(letters_of, [*description.references, *selecting]))
    calls = log.records.sample(events.rows[events.columns["f"].present])

    unused = [column for call in calls[:1] for column in call if letters_of(column) not in used]
    others = [
        _read_as_process(column, guesses)
        for column in unused
        if may_name_clients(column, [call.get(column) for call in calls])
    ]
    if others:
        declare = "add --line '* => process=NAME'"
        chosen = "one client made all calls of a file"
        facts = {"key": Key.ONE_CLIENT, "mapping": guesses.mapping.title}
        yield Guess(Assumed.READER, chosen, "assumed", declare, others, **facts)


def _read_as_process(column: str, guesses: Guesses) -> Alternative:
    setting = spell_process(column)
    mapping = replace(guesses.mapping, lines=(*guesses.mapping.lines, parse_line(setting)))
    return Alternative(
        clean(f"`{column}` names the client"),
        "no template names a process",
        f"add --line '{setting}'",
        partial(guesses.read, mapping),
        reverses=(VIOLATION,),
    )

"""Keeps the clients of a log from being accused as one, if no template names them.

    who   did     value
    ann   saved   1         Without ``process={who}``, one client seems to miss its own write.
    ann   saved   2         But bob need not have heard of it yet.
    bob   loaded  1

So a violation stands only if it remains when such a column is taken for the process. Threads may
also share a log without any names. Then calls without a duration may all overlap.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

import pyarrow as pa

from tracekit.base.arrays import Bool
from tracekit.base.spelling import letters_of
from tracekit.base.statements import Assumed, Key
from tracekit.base.words import clean
from tracekit.english.labels import CLIENT
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.events import INSTANT, WHOLE
from tracekit.inputs.read.descriptions.linking.single_process import MAX_TRIED
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses, spell_process
from tracekit.trace.provenance.guesses import VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

NAME = re.compile(r"[^\W\d][\w.@:-]*")


def may_name_clients(column: str, cells: Sequence[object]) -> bool:
    """Whether the cells that some calls have in a column are a few names that recur."""
    names = set(map(str, cells))
    if not all(cell is not None for cell in cells) or not 1 < len(names) < len(cells):
        return False
    return bool(CLIENT.search(column)) or all(map(is_name, names))


def is_name(cell: str) -> bool:
    """Whether a cell is like ``worker-2`` or ``Ann Lee``, and not a number or a sentence."""
    return bool(NAME.fullmatch(cell)) or cell.istitle()


def doubt_one_client(
    description: Description,
    matches: Sequence[Matches],
    events: Events,
    guesses: Guesses,
    log: DescribedLog,
    build: Callable[[Events], Trace],
) -> Iterator[Guess]:
    """Yields a guess if no template gives the process of calls, and several may have made them.

    build: makes a run of other events.
    """
    has_process = any("process" in description.fields_of(*event) for event in description.events)
    if guesses.mapping.drafted or "f" not in events.columns or has_process:
        return
    selecting = (name for some in matches if some.selector for name in some.selector.names)
    used = set(map(letters_of, [*description.references, *selecting]))
    calls = log.records.sample(events.rows[events.columns["f"].present]) if log.records else []

    unused = [column for call in calls[:1] for column in call if letters_of(column) not in used]
    others = [
        _read_as_process(column, guesses)
        for column in unused
        if may_name_clients(column, [call.get(column) for call in calls])
    ]
    is_untimed = ~events.column("start").present & ~events.column("duration").present
    may_overlap = (
        is_untimed & events.column(WHOLE).present & ~events.column(WHOLE).among((INSTANT,))
    )
    if may_overlap.sum() > 1 and not description.has_transactions:
        apart = partial(_build_apart, build, log, events, may_overlap)
        others.append(
            Alternative(
                "threads share the file",
                "no template names a process or a duration",
                "mark {process} or {took} in the templates",
                apart if len(events.rows) <= MAX_TRIED else None,
                reverses=(VIOLATION,),
                fields=("f",),
            )
        )
    if others:
        declare = "add --line '* => process=NAME'"
        chosen = "one client made all calls of a file"
        facts = {"key": Key.ONE_CLIENT, "mapping": guesses.mapping.title}
        yield Guess(Assumed.READER, chosen, "assumed", declare, others, **facts)


def _build_apart(
    build: Callable[[Events], Trace], log: DescribedLog, events: Events, is_apart: Bool
) -> Trace:
    """Returns the run in which some calls each have a process of their own."""
    own = Values.of_texts(pa.array(map(log.place, events.rows))).only(is_apart)
    process = deduplicate(own.or_else(events.columns["process"]))
    return build(replace(events, columns={**events.columns, "process": process}))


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

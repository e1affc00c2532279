"""Keeps the processes of a log from being accused as one, if no template names them.

    who   did     value
    ann   saved   1         Without ``process={who}``, one client seems to miss its own write.
    ann   saved   2         But bob need not have heard of it yet.
    bob   loaded  1

So a violation stands only if it remains when such a column is taken for the process. Threads may
also share a log without any names. Then calls without a duration may all overlap.
"""

from collections.abc import Iterator, Sequence
from functools import partial

import pyarrow as pa

from tracekit.base.arrays import Bool
from tracekit.base.statements import Assumed, Key
from tracekit.base.words import clean
from tracekit.english.labels import CLIENT
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import sample
from tracekit.inputs.read.descriptions.events import INSTANT, WHOLE
from tracekit.inputs.read.descriptions.unread.fields import (
    UnreadFields,
    guess_needless,
    is_name,
    is_named,
    with_column,
)
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import spell_process
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

MAX_TRIED = 1000
"""Up to this many calls can each be tried with a process of their own."""


def may_name_clients(column: str, cells: Sequence[object]) -> bool:
    """Whether the cells that some calls have in a column are a few names that recur."""
    names = set(map(str, cells))
    if not all(cell is not None for cell in cells) or not 1 < len(names) < len(cells):
        return False
    return bool(CLIENT.search(column)) or all(map(is_name, names))


def doubt_one_client(unread: UnreadFields, mapping: MappingFile) -> Iterator[Guess]:
    """Yields a guess if several processes or threads may have been taken for one."""
    description = unread.description
    if any("process" in description.fields_of(*event) for event in description.events):
        yield from _doubt_one_thread(unread)
        return
    has_calls = "f" in unread.events.columns
    # With a file or a container for each server, an unread name is more likely a peer's.
    has_several = unread.has_siblings or len(unread.log.writers.labels) > 1
    if mapping.drafted or (has_several and not has_calls):
        return
    if others := [*_read_as_processes(unread), *_read_as_threads(unread)]:
        declare = "add --line '* => process=NAME'"
        chosen = (
            "one client made all calls of a file" if has_calls else "one process wrote the file"
        )
        facts = {"key": Key.ONE_CLIENT, "mapping": mapping.title}
        yield Guess(Assumed.READER, chosen, "assumed", declare, others, **facts)


def _read_as_processes(unread: UnreadFields) -> Iterator[Alternative]:
    events = unread.events
    has_calls = "f" in events.columns
    rows = sample(events.rows[events.columns["f"].present] if has_calls else events.rows)
    for name in unread.names:
        has_other_role = not has_calls and is_named(name, "to from peer level name")
        if not has_other_role and may_name_clients(
            name, unread.look_up(name, rows).texts().to_pylist()
        ):
            yield Alternative(
                clean(f"`{name}` names the {'client' if has_calls else 'process'}"),
                "no template names a process",
                clean(f"add --line '{spell_process(name)}'"),
                partial(_build_with_process, unread, name),
                reverses=(VIOLATION,),
            )


def _doubt_one_thread(unread: UnreadFields) -> Iterator[Guess]:
    """Threads of one process may overlap in their calls, and may both hold a lock."""
    events = unread.events
    has_locks = "lock.grant" in events.column("name").labels and "lock.holder" not in events.columns
    for name in (name for name in unread.names if is_named(name, "thread") and name != "pid"):
        if not has_locks and not _find_untimed(events).any():
            return
        threads = unread.look_up(name, events.rows)
        both = Values.joined([events.columns["process"].texts(), "/", threads.texts()])
        if threads.present.all() and len(both.labels) > len(events.columns["process"].labels):
            other = Alternative(
                "each thread acts by itself",
                "a process has several",
                clean(f"add /{{{name}}} to the process, as in process={{process}}/{{{name}}}"),
                partial(unread.build, with_column(events, "process", both)),
                reverses=(PASS, VIOLATION) if has_locks else (VIOLATION,),
                fields=("f", "lock.name"),
            )
            yield guess_needless(name, [other])


def _find_untimed(events: Events) -> Bool:
    """Returns the whole calls that are taken to start when the previous one of their process ends."""
    is_timed = events.column("start").present | events.column("duration").present
    whole = events.column(WHOLE)
    return whole.present & ~whole.among((INSTANT,)) & ~is_timed


def _read_as_threads(unread: UnreadFields) -> Iterator[Alternative]:
    may_overlap = _find_untimed(unread.events)
    if may_overlap.sum() > 1 and not unread.description.has_transactions:
        yield Alternative(
            "threads share the file",
            "no template names a process or a duration",
            "mark {process} or {took} in the templates",
            partial(_build_apart, unread, may_overlap) if len(may_overlap) <= MAX_TRIED else None,
            reverses=(VIOLATION,),
            fields=("f",),
        )


def _build_with_process(unread: UnreadFields, name: str) -> Trace:
    events = unread.events
    return unread.build(with_column(events, "process", unread.look_up(name, events.rows)))


def _build_apart(unread: UnreadFields, is_apart: Bool) -> Trace:
    """Returns the run in which some calls each have a process of their own."""
    events = unread.events
    own = Values.of_texts(pa.array(map(unread.log.place, events.rows))).only(is_apart)
    return unread.build(with_column(events, "process", own))

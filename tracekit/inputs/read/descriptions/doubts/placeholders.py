"""Finds the marked values that no check reads, although their author may think so."""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from tracekit.base.statements import Assumed, Key, Statement, worded
from tracekit.base.words import listed
from tracekit.english.labels import FIELD_SUFFIX, LONG_FIELD_NAMES
from tracekit.errors import TracekitError
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Clause, Line
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess
from tracekit.trace.trace import Trace

ONLY_ADD_RULES = ("lamport", "stamp", "token")
"""Without these fields fewer rules are checked, but none is checked wrongly."""


def describe_unread(description: Description) -> Iterator[str]:
    """Yields a note on the marked values that become no field, if there are any."""
    names = dict.fromkeys(name for _, _, name in _find_unread(description))
    if names:
        unread = listed([f"`{name}`" for name in names], "or")
        yield Statement(Assumed.READER, f"no check reads {unread}", key=Key.UNREAD_FIELDS)


def doubt_long_names(description: Description, guesses: Guesses) -> Iterator[Guess]:
    """A name such as ``lamport_time`` may mean the field that it spells out."""
    meanings: dict[str, dict[tuple[str, str], str]] = {}
    for line, clause, name in _find_unread(description):
        for field in description.lacking_fields(line, clause):
            if spells_out(name, field):
                meanings.setdefault(field, {}).setdefault((line.at, clause.name), name)

    as_written = partial(guesses.read, guesses.mapping)
    for field, names in meanings.items():
        lines = tuple(_with_field(line, field, names, description) for line in description.lines)
        as_field = partial(guesses.read, replace(guesses.mapping, lines=lines))
        own = list(dict.fromkeys(names.values()))
        renaming = listed([description.spell_renaming(name, field) for name in own])
        other = Alternative(
            worded("that is meant", "you mean that field"),
            f"the name suggests it, and nothing else gives `{field}`",
            worded(f"call it `{field}`", renaming),
            partial(read_if_possible, as_field, as_written),
            reverses=(PASS,) if field in ONLY_ADD_RULES else (PASS, VIOLATION),
        )
        written = listed([f"`{name}`" for name in own], "or")
        chosen = f"{written} is not the field `{field}`"
        yield Guess(Assumed.READER, chosen, "as written", "give it another name", [other])


def _find_unread(description: Description) -> Iterator[tuple[Line, Clause, str]]:
    for line, clause in description.events:
        own_events = [event for event in description.events if event[0] is line]
        shared = [*sorted(description.of_headers), *description.defaults]
        for name in dict.fromkeys([*line.placeholders, *clause.settings, *shared]):
            if name == "took" and clause.is_instant:
                continue
            if not description.is_read(name, description.events if name in shared else own_events):
                yield line, clause, name


def spells_out(name: str, field: str) -> bool:
    """Whether a name is a longer one for a field, as ``lock_id`` is and ``lock_wait`` is not."""
    words = re.sub(r"(?<=[a-z])(?=[A-Z])|-", "_", name).lower()
    ending = FIELD_SUFFIX
    return re.search(f"(?:^|_)(?:{LONG_FIELD_NAMES.get(field, field)}){ending}", words) is not None


def _with_field(
    line: Line, field: str, names: Mapping[tuple[str, str], str], description: Description
) -> Line:
    """Sets a field of some verbs.

    names: by template and verb, the placeholder or setting that gives the field.
    """
    clauses = []
    for clause in line.clauses:
        name = names.get((line.at, clause.name))
        given = {**description.defaults, **clause.settings}
        setting = {field: given.get(name, f"{{{name}}}")} if name else {}
        clauses.append(replace(clause, settings={**clause.settings, **setting}))
    return replace(line, clauses=tuple(clauses))


def read_if_possible(read: Callable[[], Trace], otherwise: Callable[[], Trace]) -> Trace:
    """Returns another reading, unless its values do not fit their fields, which rules it out."""
    try:
        return read()
    except TracekitError:
        return otherwise()

"""Finds the placeholders that may not do what their author meant: no check reads them, or they
take too little."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from tracekit.base.arrays import unique
from tracekit.base.statements import Assumed
from tracekit.base.words import listed
from tracekit.errors import TracekitError
from tracekit.inputs.read.descriptions.log import Log
from tracekit.inputs.read.descriptions.matching import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Clause, Line
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.columns import matching
from tracekit.trace.guesses import PASS, Alternative, Guess, guesses_among
from tracekit.trace.trace import Trace

SPELLINGS = {
    "lamport": r"lamport\w*|logical(?:_?time\w*|_?clock)?|local_?clock",
    "vclock": r"vclock|vector(?:_?time\w*|_?clock)?|local_?clock",
    "txn": "txn?|transaction",
}
"""By field, an expression for the words that spell it out, if the field's name is a short form."""
COMPARED = ("command", "value", "digest")
_MORE_WORDS = r"^[=(\[{]|^[:,]? *[\w(\[{\x22']"
IF_CONSTANT = "if_constant"
"""The fact of a guess that arises only if this column has a single value in the whole run."""


# Values that no check reads


def describe_unread(description: Description) -> Iterator[str]:
    """Yields a note on the marked values that become no field, if there are any."""
    names = dict.fromkeys(name for _, _, name in _find_unread(description))
    if names:
        yield f"no check reads {listed([f'`{name}`' for name in names], 'or')}"


def doubt_long_names(description: Description, guesses: Guesses) -> Iterator[Guess]:
    """A name such as ``lamport_time`` may mean the field that it spells out."""
    meanings: dict[str, dict[tuple[str, str], str]] = {}
    for line, clause, name in _find_unread(description):
        for field in description.lacking_fields(line, clause):
            if name not in clause.settings and spells_out(name, field):
                meanings.setdefault(field, {}).setdefault((line.at, clause.name), name)

    for field, names in meanings.items():
        lines = tuple(_with_field(line, field, names) for line in description.lines)
        written = listed([f"{{{name}}}" for name in dict.fromkeys(names.values())], "or")
        other = Alternative(
            "that is meant",
            f"the name suggests it, and nothing else gives `{field}`",
            f"write {{{field}}}",
            partial(_read_if_possible, guesses.read, guesses.mapping, lines),
        )
        chosen = f"{written} is not the field `{field}`"
        yield Guess(Assumed.READER, chosen, "as written", "write {} in its place", [other])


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
    ending = "(?:_?(?:id|name|no|num|number|value))?$"
    return re.search(f"(?:^|_)(?:{SPELLINGS.get(field, field)}){ending}", words) is not None


def _with_field(line: Line, field: str, names: Mapping[tuple[str, str], str]) -> Line:
    """Sets a field of some verbs.

    names: by template and verb, the placeholder that gives the field.
    """
    clauses = []
    for clause in line.clauses:
        name = names.get((line.at, clause.name))
        setting = {field: f"{{{name}}}"} if name else {}
        clauses.append(replace(clause, settings={**clause.settings, **setting}))
    return replace(line, clauses=tuple(clauses))


def _read_if_possible(
    read: Callable[[MappingFile], Trace], mapping: MappingFile, lines: tuple[Line, ...]
) -> Trace:
    """Values that do not fit a field rule out that it was meant."""
    try:
        return read(replace(mapping, lines=lines))
    except TracekitError:
        return read(mapping)


# Values that are cut short


def doubt_short_values(
    log: Log, description: Description, matches: Sequence[Matches], guesses: Guesses
) -> Iterator[Guess]:
    """``{command}`` takes only "set" from "set x=1". Such commands always agree."""
    for some in matches:
        for name in some.line.placeholders if len(some.rows) else ():
            if name.rpartition(".")[2] in COMPARED:
                yield from _doubt_short_value(log, description, some, name, guesses)


def without_refuted_doubts(run: Trace) -> Trace:
    """Drops the doubt about a value that never changes, if it does in another log of the run."""
    refuted = []
    for guess in guesses_among(run.inferred):
        column = run.get(guess.facts.get(IF_CONSTANT, ""))
        if column is None:
            continue
        varies = len(unique(column.array[column.filled])) > 1
        # Where each process decides once, a single value is the right outcome.
        repeats = np.bincount(run.process[column.filled]).max(initial=0) > 1
        if varies or not repeats:
            refuted.append(guess)
    inferred = tuple(phrase for phrase in run.inferred if phrase not in refuted)
    return replace(run, inferred=inferred) if refuted else run


def _doubt_short_value(
    log: Log, description: Description, some: Matches, name: str, guesses: Guesses
) -> Iterator[Guess]:
    line = some.line
    placeholder = f"{{{name}}}"
    after = line.template.partition(placeholder)[2].lstrip()
    is_last = line.template.endswith(placeholder)
    values = some.values[name].distinct
    is_always_doubted = is_last and any(clause.verb.compares for clause in line.clauses)
    may_be_constant = len(values) == 1 and (is_last or after.startswith("..."))
    column = description.column_of(line, line.clauses[0], name)
    if not is_always_doubted and not (may_be_constant and column):
        return

    are_words = not matching(values, r"[^\pL_-]").any()
    goes_on = matching(some.behind, _MORE_WORDS if are_words else r"^[=(\[{]")
    if after.strip(". "):  # The other reading shows whether the gap has any text.
        goes_on = np.full(len(some.rows), are_words)
    if not (goes_on.any() if is_always_doubted else goes_on.all()):
        return

    lines = tuple(_lengthen(other, name) for other in description.lines)
    other = Alternative(
        "it includes that text",
        f"more text follows it in {log.place(some.rows[goes_on.argmax()])}",
        f"write {{{name}...}}",
        partial(_read_if_possible, guesses.read, guesses.mapping, lines),
        reverses=(PASS,),
    )
    facts = {} if is_always_doubted else {IF_CONSTANT: column}
    advice = f"mark the text that follows: {placeholder} {{...}}"
    yield Guess(
        Assumed.READER, f"{placeholder} is one word", "as written", advice, [other], **facts
    )


def _lengthen(line: Line, name: str) -> Line:
    """Lets a placeholder take the gap that follows it, or the rest of the line."""
    short = re.escape(f"{{{name}}}") + r"(?:\s*\.\.\.|$)"
    return replace(line, template=re.sub(short, f"{{{name}...}}", line.template))

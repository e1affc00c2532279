"""Prints the options that would let a table be checked.

That is one correction if the guess lacks only the process or a unit. Otherwise it is a description
that lacks only its verbs. Verbs are never guessed here, and neither is `ignore`: once pasted, a
wrong one would be trusted.
"""

import re
from collections import defaultdict
from collections.abc import Iterator

from tracekit.base import shell
from tracekit.base.words import clean, listed
from tracekit.inputs.parse.values import label
from tracekit.inputs.read.drafts.guesses import has_word, is_logical_clock, is_named, lacks_unit
from tracekit.inputs.read.language.corrections import FIELD_OF, in_own_columns, spell_setting
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.column_reader import TIME_TARGETS
from tracekit.inputs.read.records.roles import count_values
from tracekit.inputs.read.tables.selectors import Selector, parse_selector
from tracekit.inputs.recognize.tables.fields import FieldChooser
from tracekit.inputs.recognize.tables.overview import Overview, Rows

MAX_OPTIONS = 40
MAX_VARIANTS = 4
MAX_PROCESSES = 50
MAX_UNREAD = 12
VARIANT_ROLES = ("label", "f", "raft.role", "commit.vote", "outcome")
"""The roles of the columns that tell apart the rows of one kind, such as markers from transfers."""


def advise(overview: Overview) -> str:
    """Returns an overview, followed by the options to try."""
    draft = overview.draft
    is_one_file = len(overview.tables) == 1  # Otherwise each file may be a process.
    process = overview.process or (_find_unnamed_process(overview) if is_one_file else None)
    if process and is_one_file and _misses_process(draft, process):
        lines = ["The guess may have missed the process. If this column names it, add:"]
        lines.append(_as_option("*", spell_setting("process", process)))
    elif draft and (unitless := _list_unitless(overview, draft)):
        lines = ["The guess lacks a unit. Add this, with ns, us, ms or s for UNIT:"]
        lines.append(_as_option("*", *unitless))
    else:
        lines = list(_describe(overview, process or ("COLUMN" if is_one_file else None)))
    return "\n".join([str(overview), "", *map(clean, lines)])


def _misses_process(draft: MappingFile | None, column: str) -> bool:
    """Whether a draft takes the process from the file's name, or from one other column."""
    sources = in_own_columns(draft) if draft else []
    columns = {name for one in sources if one.target == "process" for name in one.columns}
    return len(columns) == 1 and column not in columns


def _find_unnamed_process(overview: Overview) -> str | None:
    """Returns a column that every row fills with one of a few names."""
    most = min(MAX_PROCESSES, len(overview.largest) // 2)
    for name in overview.list_shared():
        has_role = is_named(name, "level", "key", "raft.term", *VARIANT_ROLES)
        has_few = 1 < count_values(overview.largest, name) <= most
        if has_few and not has_role and not is_logical_clock(name):
            return name
    return None


def _list_unitless(overview: Overview, draft: MappingFile) -> list[str]:
    """Returns a setting for each time without a unit, if the draft doubts nothing but times."""
    if not draft.doubted or not draft.doubted.issubset(TIME_TARGETS):
        return []
    times = [source for source in in_own_columns(draft) if source.target in TIME_TARGETS]
    fields = {name: FIELD_OF.get(source.target) for source in times for name in source.columns}
    return [
        spell_setting(f"{fields[name]}_UNIT", name)
        for name, cells in overview.largest.examples.items()
        if fields.get(name) and lacks_unit(name, map(label, cells))
    ]


def _describe(overview: Overview, process: str | None) -> Iterator[str]:
    examples = {
        name: own for name, own in overview.largest.examples.items() if name != overview.kind
    }
    chooser = FieldChooser(examples, list(overview.counts), overview.draft)
    fields = {
        selector: chooser.choose(rows, (process, *_list_own_ends(process, rows), *selector.names))
        for selector, rows in _list_variants(overview, chooser)
    }
    settings = {one: [spell_setting(*pair) for pair in own.items()] for one, own in fields.items()}
    first = next(iter(settings.values()), [])
    shared = [setting for setting in first if all(setting in own for own in settings.values())]

    yield f"To check it, give a verb to each kind of row that matters ({shell.command('explain', 'tables')}):"
    if defaults := ([spell_setting("process", process), *shared] if process else shared):
        yield _as_option("*", *defaults)
    for selector, own in list(settings.items())[:MAX_OPTIONS]:
        yield _as_option(str(selector), "VERB", *(one for one in own if one not in shared))
    if not settings:
        yield _as_option("COLUMN=VALUE", "VERB")

    used = {name for selector, own in fields.items() for name in (*selector.names, *own.values())}
    varying = (name for name, cells in chooser.cells.items() if len(set(cells)) > 1)
    unread = [name for name in varying if used.isdisjoint((name, name.rpartition(".")[0]))]
    if unread := [name for name in unread if name != process and name not in overview.times]:
        yield f"A pass says nothing about {listed(unread[:MAX_UNREAD], 'or')}, unless you add FIELD={{COLUMN}}."
    if overview.draft:
        yield "Verbs replace the guess, and drop its doubts. To keep it and correct one column, add"
        yield f"only {_as_option('*', 'FIELD={COLUMN}').strip()}."
    if per := overview.id_column:
        yield f"To follow each id instead: {shell.quoted('--per', per.replace(' ', '_'))}"


def _list_own_ends(process: str | None, rows: Rows) -> list[str]:
    """Returns the columns that repeat the process of some rows, as `src` does in sends."""
    ends = [name for name in rows[0] if is_named(name, "from", "to")]
    return [name for name in ends if all(row.get(name) == row.get(process or "") for row in rows)]


def _list_variants(overview: Overview, chooser: FieldChooser) -> Iterator[tuple[Selector, Rows]]:
    """Yields a selector and some rows for each kind, or for each sort of row within it."""
    states = [name for name in overview.list_shared() if has_word(name, "role state status")]
    for kind in filter(None, overview.list_kinds()):
        rows = overview.examples[kind]
        fields = chooser.choose(rows, [overview.kind])
        taken = [overview.kind, overview.process, *fields.values()]
        if not has_word(kind, "role state"):  # Only a change of role depends on the new one.
            taken += states
        if "outcome" in fields:
            taken += [name for name in rows[0] if is_named(name, "outcome")]
        dividers = [name for name in rows[0] if name not in taken and _divides(name, rows)]
        variants = defaultdict(list)
        for row in rows:
            conditions = [(name, label(row.get(name, ""))) for name in dividers[:1]]
            variants[Selector(((overview.kind or "", kind), *conditions))].append(row)
        yield from (one for one in variants.items() if parse_selector(str(one[0])))


def _divides(name: str, rows: Rows) -> bool:
    """Whether a column has a few words that say more about what some rows are."""
    words = {label(row.get(name, "")) for row in rows}
    are_few_words = 1 < len(words) <= MAX_VARIANTS and not re.search(r"\d", "".join(words))
    has_markers = any(has_word(word, "@marker") for word in words)
    return are_few_words and (
        has_markers or has_word(name, "role") or is_named(name, *VARIANT_ROLES)
    )


def _as_option(template: str, *words: str) -> str:
    return f"  {shell.quoted('--line', ' '.join([template, '=>', *words]))}"

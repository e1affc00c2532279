"""Translates a draft of prose into ``TEMPLATE => VERB`` lines.

The result is only a proposal, since a draft can say more than lines can.
`tracekit.inputs.whole.guessed_lines` tests it.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from tracekit.base.spelling import common_prefix
from tracekit.inputs.parse.times.dates import UNITS
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.language.line import PART
from tracekit.inputs.read.language.mapping import MappingFile, Source
from tracekit.inputs.read.language.message_templates import MEANING, Template, compile_template
from tracekit.inputs.read.language.verbs import IGNORE, find_verb, short_verbs
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader
from tracekit.inputs.read.mappings.rows.table import FILE, PATH, read_table
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.vocabulary import NAMES
from tracekit.vocabulary.verbs import Verb

SAMPLE = 200
"""Each template is translated from this many of its rows."""
TIME_FIELDS = {"time_ns": "time", "end": "time", "start": "start", "duration": "took"}
AS_EVENT = {"argument": "value", "answer": "value", "outcome": "kind"}
"""The columns of an event that the keys of [operation] become."""


class Origin(NamedTuple):
    """Where a column of the trace comes from, in the rows of one template.

    Attributes
    ----------
    constant: its value, unless it comes from a `column` of the log.
    written, read: the column's values before and after the draft has changed them.
    unit: of a time.
    """

    constant: str = ""
    column: str = ""
    written: tuple[str, ...] = ()
    read: tuple[str, ...] = ()
    unit: str = ""


def translate(mapping: MappingFile, data: bytes, *, mark_time: bool) -> list[str]:
    """Returns a line for each template of a draft that occurs in a log.

    mark_time: give the time a placeholder even if it looks like a timestamp that is found without
        one.
    """
    layout = mapping.layout
    groups = layout.pattern.groups if layout.pattern else ()
    paths = [*groups, *(path for source in mapping.sources for path in source.paths)]
    table = read_table(data, layout, Path("log"), Needs(paths), Rejects(""))
    if len(layout.templates) != 1:
        return list(_lines_for_tags(mapping, table, groups, mark_time))
    [(message, templates)] = layout.templates.items()
    prefix = groups[: groups.index(message)] if message in groups else ()
    lines = []
    for template in templates:
        fits = template.expression.found_in(table.column(message).texts())
        if fits.any():
            rows = table.take(fits.nonzero()[0][:SAMPLE])
            lines.append(
                _LineWriter(template, rows, prefix, message).write(
                    _origins(mapping, rows), mark_time
                )
            )
            table = table.select(~fits)
    return list(dict.fromkeys(lines))


def _lines_for_tags(
    mapping: MappingFile, table: LogTable, groups: tuple[str, ...], mark_time: bool
) -> Iterator[str]:
    """Yields a line for each tag that has a meaning, such as ``[LEADER]``, whatever follows it."""
    any_message = compile_template("...", "tag")
    for source in mapping.sources:
        if source.target != "name" or not source.values or source.columns[0] not in groups:
            continue
        for tag in source.values:
            rows = table.select(table.column(source.columns[0]).among([tag]))
            if len(rows):
                writer = _LineWriter(any_message, rows, groups[:-1], groups[-1])
                writer.marks[source.columns[0]] = tag
                origins = _origins(mapping, rows) | {"name": Origin(source.values[tag])}
                yield writer.write(origins, mark_time)


def implied_names() -> set[str]:
    """Returns the names of events that a verb gives and a draft leaves out.

    The draft leaves them out because their fields say the same.
    """
    names = (verb.constants.get("name", "") for verb in short_verbs().values())
    return {name for name in names if name.startswith(("raft.", "smr."))}


def _origins(mapping: MappingFile, rows: LogTable) -> dict[str, Origin]:
    """Finds the first source of each column that has values in the rows."""
    origins: dict[str, Origin] = {}
    for source in mapping.sources:
        target = AS_EVENT.get(source.target, source.target)
        if (
            target not in origins
            and rows.matching(source.only).all()
            and (origin := _origin(source, rows))
        ):
            origins[target] = origin
    return origins


def _origin(source: Source, rows: LogTable) -> Origin | None:
    column = next((name for name in source.columns if rows.column(name).present.any()), "")
    if column in (FILE, PATH) or (source.per and not column):
        # Lines name the process after the file, and number a channel's messages, without being
        # told.
        return None
    as_text = replace(source, target="name", unit="")
    read = ColumnReader(rows, Rejects("")).read(as_text).without_unused().labels
    if not any(read):
        return None
    if column in ("", MEANING):
        return Origin(constant=read[0])
    written = rows.column(column).without_unused().labels
    return Origin(column=column, written=tuple(written), read=tuple(read), unit=source.unit or "ns")


def _choose_verb(origins: Mapping[str, Origin]) -> tuple[str, Verb]:
    """Returns the verb that says the most about an event, and nothing false."""
    constants = {target: origin.constant for target, origin in origins.items()}
    if "f" in origins and constants.get("kind") != "invoke":
        constants["kind"] = "ok"  # Any other outcome is a field.
    implied = implied_names()

    def stated(verb: Verb) -> dict[str, str]:
        constants = verb.constants.items()
        return {target: value for target, value in constants if str(value) not in implied}

    def fits(verb: Verb) -> bool:
        given = {field for field, target in verb.fields.items() if target in origins}
        has_needs = all(given.intersection(need.split("|")) for need in verb.needs)
        return has_needs and stated(verb).items() <= constants.items()

    def coverage(name: str) -> tuple[int, int]:
        verb = verbs[name]
        return len(stated(verb)), len(origins.keys() & verb.fields.values()) if verb.needs else 0

    verbs = {name: verb for name, verb in short_verbs().items() if fits(verb)}
    best = max(verbs, key=coverage)
    full_name = constants.get("name", "")
    if best == "event" and "." in full_name and (verb := find_verb(full_name)):
        return full_name, verb
    return best, verbs[best]


class _LineWriter:
    """Writes the line for one template.

    prefix: the columns that precede the `message` in each line.
    """

    def __init__(
        self, template: Template, rows: LogTable, prefix: tuple[str, ...], message: str
    ) -> None:
        self.template = template
        self.rows = rows
        self.prefix = prefix
        self.message = message
        self.marks: dict[str, str] = {}
        """What stands for each used column in the new template."""
        self.fields: dict[str, str] = {}
        """The name of each of those columns' placeholder."""
        self.settings: dict[str, str] = {}

    def write(self, origins: Mapping[str, Origin], mark_time: bool) -> str:
        """Returns the template with its meaning."""
        has_clock = "lamport" in origins or "vclock" in origins
        if not (self.template.meaning or has_clock) or not origins.keys() & {"kind", "f"}:
            return f"{self._message()} => {IGNORE}"
        name, verb = _choose_verb(origins)
        fields = {target: field for field, target in verb.fields.items() if field != "name"}
        if "outcome" in fields:
            fields["kind"] = "outcome"
        constants = {"kind": "internal", **verb.constants}

        # If a clock also serves as the id of its message, its placeholder is named after the clock.
        for target, origin in sorted(origins.items(), key=lambda entry: entry[0] == "message"):
            if target in TIME_FIELDS:
                self._add_time(TIME_FIELDS[target], origin, mark_time)
            elif origin.column:
                self._add_column(fields.get(target, target), target, origin)
            elif origin.constant != constants.get(target):
                self.settings[fields.get(target, target)] = origin.constant

        prefix = "".join(self._prefix())
        if "process" in self.settings and (bracketed := f"[{self.settings['process']}]") in prefix:
            # One placeholder takes all of [Node 1].
            prefix = prefix.replace(bracketed, "{process}")
            del self.settings["process"]
        settings = [f"{field}={_quote(value)}" for field, value in self.settings.items()]
        return " ".join([prefix + self._message(), "=>", name, *settings])

    def _add_time(self, field: str, origin: Origin, mark_time: bool) -> None:
        is_number = all(re.fullmatch(r"[\d.]+", text) for text in origin.written)
        if not origin.column:
            return
        if is_number and UNITS.get(origin.unit):
            self._mark(f"{field}_{origin.unit}", origin.column)
        elif mark_time or field != "time":
            self._mark(field, origin.column)

    def _add_column(self, field: str, target: str, origin: Origin) -> None:
        """A placeholder is one word, so what all values have around it becomes fixed text."""
        if target == "name":
            self.settings[field] = origin.read[0]
            return
        before = after = ""
        is_kept = set(origin.read) == set(origin.written)
        if not is_kept and target not in NAMES:  # The draft takes 3 from T3.
            if origin.read[0] in origin.written[0]:
                before = origin.written[0].partition(origin.read[0])[0]
            else:
                before = ""
        elif origin.column in self.prefix:
            before = re.sub(r"\S*$", "", common_prefix(origin.written), count=1)
            after = ":" if origin.written[0].endswith(":") else ""
        self._mark(field, origin.column, before, after)
        if is_kept and (before or after):
            self.settings[field] = self.marks[origin.column]

    def _mark(self, field: str, column: str, before: str = "", after: str = "") -> None:
        """Gives a column a placeholder.

        If it has one, or is not in the template, a setting refers to it.
        """
        if column in self.fields or column not in (*self.prefix, *self.template.expression.groups):
            self.settings[field] = f"{{{self.fields.get(column, column)}}}"
        else:
            self.fields[column] = field
            self.marks[column] = f"{before}{{{field}}}{after}"

    def _message(self) -> str:
        def rename(part: re.Match[str]) -> str:
            if not part["slot"]:
                return part[0]
            return self.marks.get(part["slot"], "{}").replace("}", f"{part['many'] or ''}}}")

        return PART.sub(rename, self.template.text)

    def _prefix(self) -> Iterator[str]:
        """Yields the parts of the first row from its first used column to its message."""
        if self.marks.keys().isdisjoint(self.prefix):
            return
        rest = self.rows.text(0)
        has_begun = False
        for column in (*self.prefix, self.message):
            value = self.rows.column(column).texts()[0].as_py()
            if not value:
                continue
            gap, _, rest = rest.partition(value)
            if has_begun:
                yield re.sub(r"\s+", " ", gap)
            elif column in self.marks:
                yield re.split(r"[\s\]]", gap)[-1]
                has_begun = True
            if has_begun and column != self.message:
                yield self.marks.get(column, "..." if " " in value else "{}")


def _quote(value: str) -> str:
    if '"' in value:
        return f"'{value}'"
    return f'"{value}"' if re.search(r"[\s;'\\]", value) else value

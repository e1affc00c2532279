"""Translates a draft into ``TEMPLATE => VERB`` lines.

A draft can say more than lines can, so the result must be tested before it reads a log.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Int64
from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import common_prefix
from tracekit.english.outcomes import MISSING_KEY, Meaning, find_meaning
from tracekit.history.intervals import READS
from tracekit.inputs.parse.times.dates import UNITS
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.language.mapping import MappingFile, Source
from tracekit.inputs.read.language.message_templates import MEANING, Template
from tracekit.inputs.read.language.template_parts import PART
from tracekit.inputs.read.language.verbs import IGNORE, find_verb, short_verbs
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader
from tracekit.inputs.read.mappings.rows.table import FILE, PATH, read_table
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.schema import NAMES
from tracekit.vocabulary.verbs import Verb

SAMPLE = 200
"""Each template is translated from this many of its rows."""
TIME_FIELDS = {"time_ns": "time", "end": "time", "start": "start", "duration": "took"}
AS_EVENT = {"argument": "value", "answer": "value", "outcome": "kind"}
"""The columns of an event that the keys of [operation] become."""
WORDED = ("f", "kind", "name", "raft.role", "commit.vote", "commit.decision")
"""The columns of an event that its verb can state."""


@immutable_value
class Origin:
    """Where a column of the trace comes from, in the rows of one template.

    Attributes
    ----------
    constant: its value, unless it comes from a `column` of the log.
    written, read: the column's values before and after the draft has changed them.
    unit: of a time.
    members: the columns of a list, of which `column` is the first.
    """

    constant: str = ""
    column: str = ""
    written: tuple[str, ...] = ()
    read: tuple[str, ...] = ()
    unit: str = ""
    members: tuple[str, ...] = ()

    @property
    def setting(self) -> str:
        """What stands for it after ``field=``. A column may have braces, as ``{a}/{b}`` has."""
        if not self.column or "{" in self.column:
            return self.column or self.constant
        return f"{{{self.column}}}"


def translate(mapping: MappingFile, data: bytes, *, mark_time: bool) -> list[str]:
    """Returns a line for each template of a draft that occurs in a log.

    mark_time: give the time a placeholder even if it looks like a timestamp that is found without
        one.
    """
    table = read_rows(mapping, data)
    lines = translate_templates(mapping, table, mark_time=mark_time)
    return list(dict.fromkeys(line for line, _ in lines))


def read_rows(mapping: MappingFile, data: bytes) -> LogTable:
    """Returns the rows of a log, with every column that a draft reads."""
    layout = mapping.layout
    groups = layout.pattern.groups if layout.pattern else ()
    paths = [*groups, *(path for source in mapping.sources for path in source.paths)]
    if mapping.label:
        paths.append(mapping.label)
    return read_table(data, layout, Path("log"), Needs(paths), Rejects(""))


def translate_templates(
    mapping: MappingFile, table: LogTable, *, mark_time: bool
) -> Iterator[tuple[str, Int64]]:
    """Yields the line for each template that occurs in a table, with the rows that it takes."""
    groups = mapping.layout.pattern.groups if mapping.layout.pattern else ()
    free = np.arange(len(table))
    for message, templates in mapping.layout.templates.items():
        prefix = groups[: groups.index(message)] if message in groups else ()
        for template in templates:
            fits = template.expression.found_in(table.column(message).take(free).texts())
            if fits.any():
                rows = table.take(free[fits][:SAMPLE])
                writer = _LineWriter(template, rows, prefix, message)
                yield writer.write(_origins(mapping, rows, AS_EVENT), mark_time), free[fits]
                free = free[~fits]


def translate_cells(
    mapping: MappingFile, rows: LogTable, selected_by: Collection[str]
) -> tuple[str, dict[str, str]]:
    """Returns the verb and the settings for the rows of a table that agree in some columns."""
    origins = _origins(mapping, rows, {"outcome": "kind"})
    meanings = [one.replace(" ", "-") for one in rows.column(MEANING).without_unused().labels]
    for target, origin in origins.items():
        is_word = target in WORDED and len(set(origin.read)) == 1
        if origin.column in selected_by and is_word:
            origins[target] = Origin(constant=origin.read[0])
        elif is_word and origin.read[0] in meanings:  # It chooses the verb, but is still read.
            origins[target] = replace(origin, constant=origin.read[0])
    if "f" in origins:
        name, settings = _translate_call(mapping, origins, selected_by)
        verb = find_verb(name) or Verb()
    else:
        name, verb = _choose_verb(origins, meanings)
        settings = {}

    fields = {target: field for field, target in verb.fields.items() if field != "name"}
    constants = {"kind": "internal", **verb.constants}
    if verb.has_entry:
        fields |= {"raft.entry_digests": "command", "raft.entry_terms": "entry_term"}
        constants["raft.entry_terms"] = "[-1]"
    for target, origin in origins.items():
        field = fields.get(target, target)
        if target in TIME_FIELDS:
            field = _name_time(TIME_FIELDS[target], origin)
        if origin.column or origin.constant != constants.get(target):
            settings[field] = origin.setting
    return name, dict(sorted(settings.items(), key=lambda setting: _rank_field(setting[0])))


def find_status(mapping: MappingFile) -> Source | None:
    """Returns the source of the word with which a row says how its call ended, if there is one."""
    has_calls = any(source.target == "f" for source in mapping.sources)
    targets = ("outcome", "kind") if has_calls and not mapping.operation else ("outcome",)
    sources = (source for source in mapping.sources if source.target in targets and source.columns)
    return next((one for one in sources if one.columns[0] not in (MEANING, mapping.label)), None)


def _translate_call(
    mapping: MappingFile, origins: dict[str, Origin], selected_by: Collection[str]
) -> tuple[str, dict[str, str]]:
    """Returns the verb of a call, and the settings for the parts that it takes out of `origins`."""
    f = origins["f"].constant or origins["f"].read[0]
    kind = origins.pop("kind", Origin("ok")).constant
    settings = {}
    status = find_status(mapping)
    if status and status.columns[0] not in selected_by and kind != "invoke":
        settings = _state_outcomes(status)
        kind = "ok"

    argument = origins.pop("argument", None)
    if "value" in origins and origins["value"].members:
        argument = origins.pop("value")
    answer = origins.pop("answer", None)
    if argument and len(argument.members) == 2:
        origins["old"], argument = (Origin(column=name) for name in argument.members)
    if value := answer if f in READS else argument:
        origins["value"] = value
    if answer and f not in READS and not (argument and argument.column == answer.column):
        origins["answer"] = answer

    whole_call = short_verbs().get(f, Verb())
    if "f" in whole_call.constants and (mapping.operation or not _has_invocations(mapping)):
        return f, settings if kind == "ok" else {"outcome": kind}
    return {"invoke": "call", "fail": "fail", "info": "info"}.get(kind, "ok"), settings


def _has_invocations(mapping: MappingFile) -> bool:
    kinds = (source for source in mapping.sources if source.target == "kind")
    return any(
        "invoke" in source.values.values() if source.values else source.constant != "ok"
        for source in kinds
    )


def _state_outcomes(status: Source) -> dict[str, str]:
    """Returns the settings for a column of outcomes. Only words with another meaning are listed."""
    field = "error" if status.default == "info" else "outcome"
    words = defaultdict(list)
    for word, outcome in (status.values or {}).items():
        meaning = Meaning.NIL if outcome == "ok" and MISSING_KEY.search(word) else outcome
        if outcome != "invoke" and meaning != find_meaning(word):
            words[f"{meaning}_if"].append(word)
    stated = {setting: ",".join(sorted(some)) for setting, some in words.items()}
    return {field: f"{{{status.columns[0]}}}", **stated}


def _name_time(field: str, origin: Origin) -> str:
    is_number = all(re.fullmatch(r"[\d.]+", text) for text in origin.written[:SAMPLE])
    return f"{field}_{origin.unit}" if is_number and UNITS.get(origin.unit) else field


def _rank_field(field: str) -> tuple[bool, bool, bool]:
    """Orders settings as people say them: who, what, with which outcome, and when."""
    is_outcome = field in ("outcome", "error") or field.endswith("_if")
    return field != "process", field.partition("_")[0] in TIME_FIELDS.values(), is_outcome


def spell_settings(settings: Mapping[str, str]) -> list[str]:
    """Returns the ``field=value`` words of a line."""
    return [f"{field}={_quote(value)}" for field, value in settings.items()]


def implied_names() -> set[str]:
    """Returns the names of events that a verb gives and a draft leaves out.

    The draft leaves them out because their fields say the same.
    """
    names = (verb.constants.get("name", "") for verb in short_verbs().values())
    return {name for name in names if name.startswith(("raft.", "smr."))}


def _origins(mapping: MappingFile, rows: LogTable, renamed: Mapping[str, str]) -> dict[str, Origin]:
    """Finds the first source of each column that has values in the rows' first event."""
    origins: dict[str, Origin] = {}
    for sources in (*mapping.events, mapping.operation):
        if sources and rows.matching(sources[0].only).all():
            for source in sources:
                target = renamed.get(source.target, source.target)
                if target not in origins and (origin := _origin(source, rows)):
                    origins[target] = origin
        if origins.keys() & {"kind", "f"}:
            break
    return origins


def _origin(source: Source, rows: LogTable) -> Origin | None:
    reader = ColumnReader(rows, Rejects(""))
    column = next((name for name in source.columns if reader.column(name).present.any()), "")
    if column in (FILE, PATH) or (source.per and not column):
        # Lines name the process after the file, and number a channel's messages, without being
        # told.
        return None
    as_text = replace(source, target="name", unit="")
    read = reader.read(as_text).without_unused().labels
    if not any(read):
        return None
    if source.members:
        return Origin(column=source.members[0], written=("",), read=("",), members=source.members)
    if column in ("", MEANING):
        return Origin(constant=read[0])
    written = reader.column(column).without_unused().labels
    return Origin(column=column, written=tuple(written), read=tuple(read), unit=source.unit or "ns")


def _choose_verb(
    origins: Mapping[str, Origin], meanings: Collection[str] | None = None
) -> tuple[str, Verb]:
    """Returns the verb that says the most about an event, and nothing false.

    meanings: those of a row's label. Any row of a table may have a commit index, so a verb such as
        `commit`, which only its fields tell apart, must be one of them.
    """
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

    def is_meant(name: str, verb: Verb) -> bool:
        is_implied = verb.constants.get("name") in implied
        return meanings is None or name in meanings or not is_implied or bool(stated(verb))

    verbs = {name: one for name, one in short_verbs().items() if fits(one) and is_meant(name, one)}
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
        return " ".join([prefix + self._message(), "=>", name, *spell_settings(self.settings)])

    def _add_time(self, field: str, origin: Origin, mark_time: bool) -> None:
        name = _name_time(field, origin)
        if origin.column and (mark_time or name != "time"):
            self._mark(name, origin.column)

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
    outside_braces = re.sub(r"\{[^{}']*\}", "", value)
    return f'"{value}"' if re.search(r"[\s;'\\]", outside_braces) else value

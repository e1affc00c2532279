"""All the lines of a mapping together.

They say which fields each verb gets, and where those go.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from functools import cached_property

from tracekit.base.immutable import immutable
from tracekit.base.spelling import near_miss, split_words
from tracekit.english.labels import ERROR_NAMES, STATUS_NAMES
from tracekit.english.outcomes import Meaning, stands_for_outcome
from tracekit.errors import TracekitError, nearest
from tracekit.history.intervals import READS
from tracekit.inputs.read.language.arithmetic import RANGE_VERBS, is_range, is_sum
from tracekit.inputs.read.language.line import EVERY_LINE, REFERENCE, Clause, Line, invalid_line
from tracekit.inputs.read.language.mapping import TIME_SOURCE
from tracekit.inputs.read.language.verbs import HEADER, short_verbs
from tracekit.trace.schema import FIELD, Type
from tracekit.vocabulary import find_field, find_vocabulary
from tracekit.vocabulary.lock import RELEASES
from tracekit.vocabulary.raft_verbs import ENTRY_TERM
from tracekit.vocabulary.verbs import TRANSACTION_VERBS
lazy from tracekit.inputs.read.tables.selectors import parse_selector

NO_VERB = "no line has a verb that makes an event"
OF_EVERY_VERB = ("process", "lamport", "vclock")
ONLY_IF_SET = ("kind", "name", "seq")
"""Columns of a trace that a setting can fill. A placeholder with such a name is more likely a
coincidence."""
TIME_FIELD = re.compile(r"(?P<role>time|start|took)(?:_(?P<unit>ns|us|ms|s|days))?")
TIME_COLUMNS = {"time": "time_ns", "start": "start", "took": "duration"}
TAKEN = (
    *FIELD,
    "old",
    "answer",
    "argument",
    "outcome",
    "start",
    "end",
    "duration",
    "transaction",
    "entry_term",
)
"""The names that a column of the user's own must not have, because it would get their meaning."""
INSTANCES = ("raft.group", "smr.machine", "lock.name", "commit.txn", "key")
"""The columns that say which thing an event is about. Events without one would be about yet another
thing."""
OWN_STATE = ("term", "raft.term", "token", "lamport", "vclock")
"""The fields that a header about one process sets for no other."""
RESPONSES = ("ok", "fail", "info")

"""The last words of the names that stand for `outcome`, as in ``{http_status}``."""


class MissingFieldError(TracekitError):
    """Error TK211 for a verb that lacks a field. Whoever knows the logs can list their columns."""

    def __init__(self, summary: str, line: Line, field: str, verb: str) -> None:
        # `commit` with a {txn} is a slip for `committed`, which adding an index would only hide.
        marked = set(line.placeholders) - {"process"}
        fitting = (name for name, other in short_verbs().items() if marked.issubset(other.fields))
        near = [name for name in fitting if marked and name != verb and name.startswith(verb)]
        super().__init__("TK211", summary, at=line.at, help=how_to_give(field), near=near)
        self.template = line.template
        self.field = field


@immutable
class Description:
    """What the lines of a log mean."""

    lines: tuple[Line, ...]

    @cached_property
    def templates(self) -> list[Line]:
        """The lines that have a verb, in order."""
        return [line for line in self.lines if not line.has("")]

    @cached_property
    def defaults(self) -> dict[str, str]:
        """The settings for every line."""
        return {
            name: value
            for line in self.lines
            if line.has("")
            for name, value in line.clauses[0].settings.items()
        }

    @cached_property
    def stated_outcomes(self) -> dict[str, Meaning]:
        """What words mean as the outcome of any line."""
        clauses = (line.clauses[0] for line in self.lines if line.has(""))
        return {word: meaning for clause in clauses for word, meaning in clause.outcomes.items()}

    @cached_property
    def of_headers(self) -> set[str]:
        """The fields that headers set."""
        headers = (
            (line, clause)
            for line in self.lines
            for clause in line.clauses
            if clause.name == HEADER
        )
        return {name for line, clause in headers for name in (*line.placeholders, *clause.settings)}

    @cached_property
    def own_state(self) -> set[str]:
        """The fields of `OWN_STATE`, and the names that settings put into them."""
        clauses = (clause for line in self.lines for clause in line.clauses)
        settings = (clause.settings.get(field, "") for clause in clauses for field in OWN_STATE)
        return {*OWN_STATE, *REFERENCE.findall(" ".join(settings))}

    @cached_property
    def events(self) -> list[tuple[Line, Clause]]:
        """The clauses that make events, with their lines."""
        return [(line, clause) for line in self.lines for clause in line.clauses if clause.is_event]

    @cached_property
    def is_of_cells(self) -> bool:
        """Whether all lines with events select rows by their cells, or take every row."""
        templates = (line.template for line, _ in self.events)
        return all(one == EVERY_LINE or parse_selector(one) for one in templates)

    @cached_property
    def names_files(self) -> bool:
        """Whether the file is the process of some events."""
        return any("process" not in self.fields_of(line, clause) for line, clause in self.events)

    def has(self, verb: str) -> bool:
        """Whether some line has this verb."""
        return any(line.has(verb) for line in self.lines)

    def fields_of(self, line: Line, clause: Clause) -> set[str]:
        """Returns the names that have a value in the lines of a clause."""
        return {*line.placeholders, *clause.settings, *self.defaults, *self.of_headers}

    def times_of(self, line: Line, clause: Clause) -> set[str]:
        """Returns those of `time`, `start` and `took` that are marked in the lines of a clause."""
        fields = map(TIME_FIELD.fullmatch, self.fields_of(line, clause))
        return {field["role"] for field in fields if field}

    def has_late_releases(self, *, is_drafted: bool) -> bool:
        """Whether some release has neither ``logged=first`` nor a time that the user has marked."""
        return any(
            not clause.is_logged_first and (is_drafted or "time" not in self.times_of(line, clause))
            for line, clause in self.events
            if clause.verb.constants.get("name") in RELEASES
        )

    def settings_of(self, line: Line, clause: Clause) -> dict[str, str]:
        """Returns a clause's settings, and those for every line that it does not overrule."""
        defaults = {
            name: one for name, one in self.defaults.items() if name not in line.placeholders
        }
        return {**defaults, **clause.settings}

    def spell_renaming(self, old: str, new: str) -> str:
        """Says what to type so that a placeholder or a field gets another name."""
        if any(f"{{{old}}}" in str(line) for line in self.lines):
            return f"replace {{{old}}} with {{{new}}}"
        return f"rename `{old}` to `{new}`"

    def lacking_fields(self, line: Line, clause: Clause) -> list[str]:
        """Returns the fields that a verb takes, but is not given."""
        given = self.fields_of(line, clause)
        taken = [
            field
            for field, column in clause.verb.fields.items()
            if column != "transaction" or self.has_transactions
        ]
        return [field for field in (*OF_EVERY_VERB, *taken) if field not in given]

    @cached_property
    def references(self) -> list[str]:
        """The names in braces in all settings."""
        clauses = (clause for line in self.lines for clause in line.clauses)
        return [name for clause in clauses for name in clause.references]

    def is_read(self, name: str, events: Iterable[tuple[Line, Clause]]) -> bool:
        """Whether a value becomes a field of one of some events, or a part of a setting."""
        return name in self.references or any(
            self.column_of(*event, name) or name in self.outcome_names(*event) for event in events
        )

    def outcome_names(self, line: Line, clause: Clause) -> list[str]:
        """Returns the fields that say how a call, or an attempt to take a lock, ended."""
        if "outcome" not in clause.verb.fields.values():
            return []
        if "outcome" in self.fields_of(line, clause):
            return ["outcome"]
        settings = {**self.defaults, **clause.settings}
        used = {*self.references} - settings.keys()
        used.add(clause.data_field)
        if clause.verb.constants.get("f") in READS:
            used.add("result")
        names = dict.fromkeys([*line.placeholders, *settings])
        return [name for name in names if name not in used and stands_for_outcome(name)]

    def is_error(self, clause: Clause, name: str) -> bool:
        """Whether a field, or what it is set from, is called `err` or the like."""
        setting = {**self.defaults, **clause.settings}.get(name, "")
        words = split_words(" ".join([name, *REFERENCE.findall(setting)]))
        return not ERROR_NAMES.isdisjoint(words)

    def status_names(self, line: Line, clause: Clause) -> list[str]:
        """Returns those of `outcome_names` that may also name data, such as a job's `status`."""
        return [
            name
            for name in self.outcome_names(line, clause)
            if split_words(name)[-1] in STATUS_NAMES and not self.is_error(clause, name)
        ]

    def columns_fed_by(self, line: Line, clause: Clause, placeholder: str) -> dict[str, str]:
        """Returns the columns that get a placeholder's text, by field, as with ``key={k}``."""
        settings = {placeholder: f"{{{placeholder}}}", **self.settings_of(line, clause)}
        fields = (field for field, value in settings.items() if f"{{{placeholder}}}" in value)
        return {
            field: column for field in fields if (column := self.column_of(line, clause, field))
        }

    def column_of(self, line: Line, clause: Clause, field: str) -> str | None:
        """Returns the column that a field goes to, or None if the verb has no such field."""
        if time := TIME_FIELD.fullmatch(field):
            is_request = "f" in clause.verb.constants and not clause.is_instant
            is_call = is_request or clause.name in RESPONSES
            return TIME_COLUMNS[time["role"]] if is_call or time["role"] == "time" else None
        column = clause.verb.fields.get(field)
        is_set = field in ONLY_IF_SET and field in clause.settings and column is None
        if field in (*OF_EVERY_VERB, TIME_SOURCE) or "." in field or is_set:
            return column or field
        if (field, column) == ("term", ENTRY_TERM) and self._gives_current_term(line, clause):
            return "raft.term"
        if column == "entry_term" and self._ignores_shared_term(line, clause):
            return None
        if column == "carried.lamport" and self._carries_vectors(line, clause):
            return "carried.vclock"
        if column == "transaction" and not self.has_transactions:
            return None
        if column == "op" and not self._pairs_by_request:
            return None
        if (
            column == "snapshot.value"
            and clause.name in ("send", "receive")
            and not self.has("record")
        ):
            return None
        return column

    def is_numeric(self, line: Line, clause: Clause, field: str) -> bool:
        """Whether a verb reads a field as a number, other than a time or an id."""
        column = self.column_of(line, clause, field)
        if column is None or column == "op" or clause.name == "in-flight":
            return False
        known = find_field(column)
        is_number = known and (known.is_numeric or known.type is Type.NUMBER) and known.unit != "ns"
        return column == ENTRY_TERM or bool(is_number)

    def has_range(self, line: Line, clause: Clause) -> bool:
        """Whether each line of a clause is about a range of indexes."""
        index = self.settings_of(line, clause).get("index", "")
        return clause.name in RANGE_VERBS and is_range(index)

    def calculations_of(self, line: Line, clause: Clause) -> dict[str, str]:
        """Returns the settings that are sums or ranges. In other fields, ``{a}-1`` is plain text."""
        readers = [(line, other) for other in line.clauses if other.name == clause.name]
        if clause.name == HEADER:
            readers = self.events
        settings = self.settings_of(line, clause)
        calculations = {
            field: setting
            for field, setting in settings.items()
            if is_sum(setting) and any(self.is_numeric(*reader, field) for reader in readers)
        }
        if self.has_range(line, clause):
            calculations["index"] = settings["index"]
        return calculations

    def needs_of(self, line: Line, clause: Clause) -> tuple[str, ...]:
        """Returns the fields that a clause must give. A range need not name its commands."""
        return ("index",) if self.has_range(line, clause) else clause.verb.needs

    def _ignores_shared_term(self, line: Line, clause: Clause) -> bool:
        """Whether `apply` can do without a `term` that it shares with other lines."""
        if "term" in (*line.placeholders, *clause.settings):
            return False
        return "command" in self.fields_of(line, clause) or self.has_range(line, clause)

    def is_data(self, line: Line, field: str) -> bool:
        """Whether one of a line's verbs reads a field, and not as a time or a logical clock."""
        if TIME_FIELD.fullmatch(field) or field in ("lamport", "vclock", TIME_SOURCE):
            return False
        return any(
            self.column_of(line, clause, field) for clause in line.clauses if clause.is_event
        )

    def _gives_current_term(self, line: Line, clause: Clause) -> bool:
        """Whether `term` is the server's, as it is shared with other lines or is a second term."""
        is_own = "term" in (*line.placeholders, *clause.settings)
        return not is_own or "entry_term" in self.fields_of(line, clause)

    @cached_property
    def _pairs_by_request(self) -> bool:
        """An id that only the calls or only the responses have pairs nothing."""
        verbs = {
            clause.name for line, clause in self.events if "request" in self.fields_of(line, clause)
        }
        return "call" in verbs and not verbs.isdisjoint(RESPONSES)

    def _carries_vectors(self, line: Line, clause: Clause) -> bool:
        if "lamport" in self.fields_of(line, clause):
            return False
        return any("vclock" in self.fields_of(*event) for event in self.events)

    def evidence_of(self, line: Line, clause: Clause) -> set[str]:
        """Returns what a clause provides, in the terms of `Evidence`."""
        fields = self.fields_of(line, clause)
        columns = filter(None, (self.column_of(line, clause, field) for field in fields))
        return {
            clause.name,
            *clause.verb.constants,
            *columns,
            *(f"{clause.name} {field}" for field in fields),
        }

    @cached_property
    def evidence(self) -> set[str]:
        """What all clauses together provide."""
        return {term for event in self.events for term in self.evidence_of(*event)}

    @cached_property
    def has_transactions(self) -> bool:
        """Whether calls are the statements of transactions."""
        return any(map(self.has, TRANSACTION_VERBS))

    def validate(self) -> None:
        """Finds the mistakes that show without a log. Raises TracekitError TK211."""
        if not self.events:
            advice = "add one; to correct a guess instead, use --line or tracekit.toml"
            raise invalid_line(NO_VERB, self.lines[-1].at, help=advice)
        for line, clause in self.events:
            self._refuse_misspellings(line, clause)
            self._refuse_wrong_ranges(line, clause)
            for need in (*self.needs_of(line, clause), *self._needs_of_others(clause)):
                if not is_met(need, self.fields_of(line, clause)):
                    summary = f"`{clause.name}` needs the field `{need.replace('|', '` or `')}`"
                    raise MissingFieldError(summary, line, need.partition("|")[0], clause.name)

    def _refuse_wrong_ranges(self, line: Line, clause: Clause) -> None:
        calculations = self.calculations_of(line, clause)
        for field, setting in clause.settings.items():
            is_unused_range = is_range(setting) and field not in calculations
            if is_unused_range and self.is_numeric(line, clause, field):
                summary = f"`{clause.name}` takes one number as `{field}`, not a range"
                advice = "only the `index` of `apply`, `entry` and `propose` can be a range"
                raise invalid_line(summary, line.at, help=advice)
        has_entries = clause.verb.has_entry and self.has_range(line, clause)
        if has_entries and "command" in self.fields_of(line, clause):
            summary = "a range of entries cannot share one `command`"
            raise invalid_line(summary, line.at, help="write {} in place of {command}")

    def _needs_of_others(self, clause: Clause) -> Iterator[str]:
        """Yields the `INSTANCES` that other lines give. A response takes its key from its call."""
        for field, column in clause.verb.fields.items():
            if column not in INSTANCES or clause.name in RESPONSES:
                continue
            if column in self.evidence:
                yield "|".join(dict.fromkeys([field, column]))

    def _refuse_misspellings(self, line: Line, clause: Clause) -> None:
        """A misspelled field would be kept as a column, and no check would read it."""
        given = self.fields_of(line, clause)
        lacking = self.lacking_fields(line, clause)
        for name in sorted(given):
            domain = find_vocabulary(name.partition(".")[0]) if "." in name else None
            if domain and not find_field(name):
                known = [field.name for field in domain.fields]
                want = ", ".join(nearest(name, known) or known)
                raise invalid_line(f"unknown field `{name}`", line.at, want=want)
            if not self.is_read(name, self.events) and (meant := near_miss(name, lacking)):
                advice = f"write `{meant}`, or choose a less similar name"
                raise invalid_line(f"`{clause.name}` has no field `{name}`", line.at, help=advice)


def own_column(name: str) -> str:
    """Returns the column for a placeholder that is not a field of its verb."""
    return f"logged_{name}" if name in TAKEN else name


def how_to_give(field: str) -> str:
    """Says how to supply a field."""
    counted = f"; {field}={{#}} counts the matches" if field in ("index", "txn") else ""
    scope = ""
    if field == "command":
        scope = "\na line for a whole batch needs only its range: index={first}..{last}"
    elif field in OWN_STATE:
        scope = "\na header with {process} gives it only to the lines of that process"
    return (
        f"mark it as {{{field}}} in the template, or add {field}=VALUE or {field}={{COLUMN}} after "
        f"the verb{counted}\n"
        f"if an earlier line has it, describe that line too: '... {{{field}}} ... => header'{scope}"
    )


def is_met(need: str, given: Collection[str]) -> bool:
    """Whether one of the choices in ``a|b`` is given."""
    return any(choice in given for choice in need.removesuffix("?").split("|"))

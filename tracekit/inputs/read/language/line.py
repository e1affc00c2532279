"""Parses one ``TEMPLATE => VERB field=value; VERB ...``."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from tracekit.base import shell
from tracekit.base.immutable import immutable_value
from tracekit.base.line_options import OPTION
from tracekit.base.words import clean, shorten
from tracekit.english.outcomes import Meaning
from tracekit.errors import TracekitError
from tracekit.inputs.open.escape_codes import SEQUENCE
from tracekit.inputs.read.language.template_parts import MAX_PLACEHOLDERS, PART
from tracekit.inputs.read.language.verbs import (
    DIRECTIVES,
    IGNORE,
    describe_verbs,
    find_verb,
    suggest_verbs,
    verb_names,
)
from tracekit.trace.provenance.accounts import MEANING_WORD
from tracekit.vocabulary.lock import RELEASES
from tracekit.vocabulary.verbs import Verb

ARROW = "=>"
EVERY_LINE = "*"
COUNTER = "#"
MAX_TEMPLATE = 1000
OUTCOME_SETTINGS = {f"{meaning}_if": meaning for meaning in Meaning if not meaning.is_presumed}
MANUAL = "tracekit explain lines"
_QUOTED = re.compile("\"[^\"]*\"|'[^']*'")
REFERENCE = re.compile(r"\{([^{}]+?)(?:\.\.\.)?\}")
"""Matches a placeholder or a column on the right side."""


@immutable_value
class Clause:
    """One verb of a line, with its ``field=value`` settings. After ``*``, the name may be empty.

    outcomes: what settings such as ``fail_if=NotLeader`` say that words mean, in lower case.
    data_field: a field such as `status` that is not an outcome in this reading of the log.
    is_logged_first: whether ``logged=first`` says that a release is logged before it is made.
    """

    name: str
    verb: Verb
    settings: Mapping[str, str]
    outcomes: Mapping[str, Meaning]
    data_field: str = ""
    is_logged_first: bool = False

    @property
    def is_event(self) -> bool:
        """Whether it makes an event."""
        return bool(self.name) and self.name not in DIRECTIVES

    @property
    def is_instant(self) -> bool:
        """Whether it is a whole call with ``took=0``, so that its place in the log orders it."""
        if "f" not in self.verb.constants:
            return False
        return bool(re.fullmatch(r"0[a-z]*", self.settings.get("took", "")))

    @property
    def list_column(self) -> str | None:
        """The column whose value may be a list, of which every item counts."""
        event = self.verb.constants.get("name", "")
        kind = self.settings.get("kind", self.verb.constants.get("kind"))
        if kind == "receive" and event.startswith(("paxos.", "pbft.")):
            return "peer"
        return {"in-flight": "snapshot.value", "store": "dht.position"}.get(self.name)

    @property
    def references(self) -> list[str]:
        """The names in braces in its settings."""
        return [name for value in self.settings.values() for name in REFERENCE.findall(value)]


@immutable_value
class Line:
    """A template with its meaning.

    Attributes
    ----------
    meaning: the right side, as written.
    is_optional: whether the logs may lack such a line.
    at: where it was written, for errors.
    """

    template: str
    meaning: str
    clauses: tuple[Clause, ...]
    is_optional: bool
    at: str

    def __str__(self) -> str:
        return f"{self.template} {ARROW} {self.meaning}"

    @cached_property
    def placeholders(self) -> list[str]:
        """The names of the template's placeholders, in order."""
        return [part["slot"] for part in PART.finditer(self.template) if part["slot"]]

    @property
    def height(self) -> int:
        """How many lines of the log one match covers."""
        return 1 + sum(bool(part["feed"]) for part in PART.finditer(self.template))

    @property
    def has_events(self) -> bool:
        """Whether some verb makes an event."""
        return any(clause.is_event for clause in self.clauses)

    def has(self, verb: str) -> bool:
        """Whether one of its verbs has this name."""
        return any(clause.name == verb for clause in self.clauses)


def parse_line(text: str, at: str = "") -> Line:
    """Parses the value of ``--line``. Raises TracekitError TK211."""
    at = at or clean(f"{OPTION} {shell.quoted(shorten(text, 200))}")
    template, arrow, meaning = text.rpartition(ARROW)
    template = re.sub(SEQUENCE, "", template)  # The log loses them too.
    if not arrow or not template.strip() or not meaning.strip():
        example = "'{process} leads term {term} => leader'"
        raise invalid_line(
            "a line needs a template and a verb", at, want=f"TEMPLATE => VERB, as in {example}"
        )
    clauses = _split_clauses(meaning, at)
    is_optional = any(words[0].endswith("?") and "=" not in words[0] for words in clauses)
    written = [_parse_clause(words, template.strip(), at) for words in clauses]
    parsed = tuple(
        replace(clause, verb=verb)
        for clause in written
        for verb in (clause.verb, *clause.verb.then)
    )
    line = Line(
        template.strip(), meaning.strip(), parsed, is_optional or parsed[0].name in ("", IGNORE), at
    )
    _validate(line)
    return line


def share_instants(lines: Sequence[Line]) -> tuple[Line, ...]:
    """Moves ``took=0`` from ``*`` to each whole call that does not say how long it took."""

    def states_it(clause: Clause) -> bool:
        return not clause.name and clause.settings.get("took") == "0"

    def move(line: Line, clause: Clause) -> Clause:
        settings = dict(clause.settings)
        roles = {name.partition("_")[0] for name in (*line.placeholders, *settings)}
        if states_it(clause):
            del settings["took"]
        elif "f" in clause.verb.constants and roles.isdisjoint(("took", "start")):
            settings["took"] = "0"
        return replace(clause, settings=settings)

    if not any(states_it(line.clauses[0]) for line in lines):
        return tuple(lines)
    return tuple(
        replace(line, clauses=tuple(move(line, clause) for clause in line.clauses))
        for line in lines
    )


def invalid_line(
    summary: str, at: str, *, want: str | None = None, help: str = "", near: Sequence[str] = ()
) -> TracekitError:
    """Returns error TK211."""
    return TracekitError(
        "TK211", clean(summary), at=at, want=want, help=help or f"{MANUAL} has examples", near=near
    )


def _split_clauses(meaning: str, at: str) -> list[list[str]]:
    """Returns the words of each clause. Quotes and braces protect blanks and semicolons."""
    clauses: list[list[str]] = [[]]
    for word in re.findall(MEANING_WORD, meaning):
        if word == ";":
            clauses.append([])
            continue
        if re.search("[\"']", _QUOTED.sub("", word)):
            raise invalid_line(f"a quotation mark in {word} is not closed", at)
        clauses[-1].append(_QUOTED.sub(lambda quoted: quoted[0][1:-1], word))
    if not any(clauses):
        raise invalid_line("the line has no verb", at, want=describe_verbs())
    return [words for words in clauses if words]


def _parse_clause(words: list[str], template: str, at: str) -> Clause:
    if "=" in words[0] and template == EVERY_LINE:
        return _build_clause("", Verb(), _parse_settings(words, at))
    if "=" in words[0]:
        raise invalid_line("the line has no verb", at, want=describe_verbs())
    name = words[0].removesuffix("?").lower()
    verb = find_verb(name)
    if verb is None:
        raise _unknown_verb(words[0], template, at)
    return _build_clause(name, verb, _parse_settings(words[1:], at))


def _build_clause(name: str, verb: Verb, settings: Mapping[str, str]) -> Clause:
    """Tells the settings of fields from those that say what outcomes mean."""
    fields = {field: value for field, value in settings.items() if field not in OUTCOME_SETTINGS}
    outcomes = {
        word.strip().lower(): meaning
        for setting, meaning in OUTCOME_SETTINGS.items()
        if setting in settings
        for word in settings[setting].split(",")
    }
    is_logged_first = verb.constants.get("name") in RELEASES and fields.get("logged") == "first"
    if is_logged_first:
        del fields["logged"]
    return Clause(name, verb, fields, outcomes, is_logged_first=is_logged_first)


def _unknown_verb(word: str, template: str, at: str) -> TracekitError:
    if word == "VERB":
        advice = f"leave out the lines that do not matter; {MANUAL} lists each verb's fields"
        return invalid_line(
            "replace VERB with what happened", at, want=describe_verbs(), help=advice
        )
    prefix = word.partition(".")[0]
    of_domain = [name for name in verb_names() if name.startswith(f"{prefix}.") and "." in word]
    if of_domain:
        return invalid_line(f"unknown verb `{word}`", at, want=", ".join(of_domain))
    near = suggest_verbs(word.removesuffix("?").lower(), REFERENCE.findall(template))
    advice = f"{MANUAL} lists each verb's fields"
    return invalid_line(f"unknown verb `{word}`", at, want=describe_verbs(), help=advice, near=near)


def _parse_settings(words: list[str], at: str) -> dict[str, str]:
    settings: dict[str, str] = {}
    for word in words:
        name, sign, value = word.partition("=")
        if not sign or not re.fullmatch(r"[A-Za-z_][\w.]*", name):
            advice = (
                'separate verbs with `;`, and quote a value that has blanks: command="{op} {key}"'
            )
            raise invalid_line(
                f"`{word}` does not set a field", at, want="FIELD=VALUE", help=advice
            )
        if name in settings:
            raise invalid_line(f"`{name}` is set twice", at)
        settings[name] = value
    return settings


def _validate(line: Line) -> None:
    if len(line.template) > MAX_TEMPLATE or line.template.count("{") > MAX_PLACEHOLDERS:
        limits = f"at most {MAX_TEMPLATE:,} characters and {MAX_PLACEHOLDERS} placeholders"
        raise invalid_line(
            "the template is too long", line.at, want=limits, help="skip text with ..."
        )
    if re.search("[\ud800-\udfff]", str(line)):
        raise invalid_line(
            "the line is not valid UTF-8", line.at, help="skip the odd characters with ..."
        )
    names = line.placeholders
    for name in names:
        if names.count(name) > 1:
            raise invalid_line(
                f"the template has {{{name}}} twice", line.at, help="write {} for one of them"
            )
    if len(line.clauses) > 1 and (line.has("") or line.has(IGNORE)):
        raise invalid_line("each part between semicolons needs a verb other than `ignore`", line.at)

"""What became of each input line: it was used, ignored at the user's request, or not understood."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import KW_ONLY, field, replace
from itertools import pairwise
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.base.statements import Assumed, Key, Statement, facts_of, key_of, without_key
lazy from tracekit.trace.provenance.proposals import Proposal
lazy from tracekit.trace.provenance.stored_sentences import load_note

# The reader in the account of a log that was read with a draft, and of one that nothing could read.
DRAFTED = "drafted"
UNREAD = "an unknown format"
NEAR = "the line nearly matches a template"
NOT_DECODED = "the line cannot be decoded; convert the log to UTF-8"
GLUED = "templates match two parts of the line"
SHARED = "a template matches a second part of the record, which was not read"
BROKEN = "the record is damaged"
NEW_KIND = "no entry of the mapping describes this kind of row, or its outcome"
"""The reasons for which a line of a described log is skipped."""
ON_TEMPLATES = "on_templates"
"""The fact of a note that belongs to the list of guessed templates."""
BY_CELLS = "cells"
BY_SPELLING = "spelling"
"""The values of `TemplateUse.basis`."""
NEAR_MISS = 2.0
"""The `Shape.likeness` of lines that a second reading takes for matches. It ranks above any share."""
SAME_START = 1.1
"""The least `Shape.likeness` of lines that begin like a template."""
Tail = tuple[str, bool, str, str]
"""A field, whether the line repeats its value as a read does, the value, and the text after it."""
SHOWN_SHAPES = 3
"""How many shapes of an input the terminal lists by default."""
MAX_TAILS = 200
MAX_JOINT_TAILS = 1000
UNMATCHED = "unmatched"
"""The fact of a note or guess about a value in a mapping that matches no line: the mapping, the
option, the value."""
MEANING_WORD = r""";|(?:"[^"]*"|'[^']*'|\{[^{}]*\}|[^\s;])+"""
"""Matches a word or a semicolon after a template's arrow. Quotes and braces hold a word together."""


@immutable_value
class Shape:
    """Lines that were not understood, and that differ only in their numbers and names.

    Attributes
    ----------
    example, place: the first such line, and its ``file:line``. A stored shape may lack the line.
    fields: what such a line could have recorded, such as ``f`` or ``raft.role``, or `ANY_FIELD`. No
        check that reads one of these fields can pass. A harmless shape has none.
    dismiss: the mapping line that says to ignore these lines, if a mapping is in use and it is safe
        to suggest.
    likeness: the largest share of a template's words that the lines have, if templates describe the
        log.
    breaks_at: if the lines look like the start or the end of a described one, where they break off.
    quote: the first line as the terminal shows it, if known. A long one has lost its header, while
        `example` keeps its start, by which lines are compared.
    is_stray: whether the lines are whole, and only show a sign of being events. They prevent a pass,
        but do not count as lost events. A guess says which violations they may explain.
    """

    example: str
    place: str
    count: int
    fields: tuple[str, ...] = ()
    dismiss: str = ""
    likeness: float = field(default=0.0, kw_only=True)
    breaks_at: str = field(default="", kw_only=True, compare=False)
    quote: str = field(default="", kw_only=True, compare=False)
    is_stray: bool = field(default=False, kw_only=True)

    def without_text(self) -> Shape:
        """Returns the shape without any of the words of its lines."""
        return replace(self, example="", quote="", dismiss="", breaks_at="")

    def to_json(self) -> dict[str, Any]:
        """The shape's part of the JSON contract."""
        return {
            "example": self.quote or self.example,
            "place": self.place,
            "count": self.count,
            "fields": list(self.fields),
            "dismiss": self.dismiss,
            **({"stray": True} if self.is_stray else {}),
        }


@immutable_value
class TemplateUse:
    """What one ``TEMPLATE => VERB`` line did in an input.

    Attributes
    ----------
    count: how many lines it matched.
    place, example: the first of them. If there is none, the nearest line.
    understood: the fields of that line, such as ``process=n1 term=3``.
    tails: a sample of what follows the placeholders that no fixed text ends.
    basis: whether it matched the cells of records or only their spelling, if it could mean either.
    """

    line: str
    count: int
    place: str = ""
    example: str = ""
    understood: str = ""
    tails: tuple[Tail, ...] = field(default=(), kw_only=True, compare=False, repr=False)
    basis: str = field(default="", kw_only=True, compare=False, repr=False)

    def without_text(self) -> TemplateUse:
        """Drops the example: even a line that matches may have more than the template takes."""
        return replace(self, example="", understood="" if self.ignores else self.understood)

    def to_json(self) -> dict[str, Any]:
        """The template's part of the JSON contract."""
        names = ("line", "count", "place", "example", "understood")
        return {name: getattr(self, name) for name in names}

    @property
    def verbs(self) -> tuple[str, ...]:
        """The names of its verbs, in lower case."""
        return tuple(verb.removesuffix("?") for verb in self._written_verbs)

    @property
    def ignores(self) -> bool:
        """Whether it says that its lines do not matter."""
        return "ignore" in self.verbs

    @property
    def is_optional(self) -> bool:
        """Whether the logs may lack such a line."""
        is_marked = any(verb.endswith("?") for verb in self._written_verbs)
        return is_marked or self.verbs in ((), ("ignore",))

    @property
    def _written_verbs(self) -> list[str]:
        """The first word of each clause. They come from `line`, since only that is stored."""
        words = re.findall(MEANING_WORD, self.line.rpartition("=>")[2].lower())
        firsts = [word for before, word in pairwise([";", *words]) if before == ";"]
        return [word.strip("\"'") for word in firsts if word != ";" and "=" not in word]


@immutable_value
class Account:
    """The lines or records of one input.

    `total` is counted apart from the reader, which therefore cannot lose any.

    Attributes
    ----------
    source: the input's name.
    reader: how it was read: a format's name, a mapping's name, or ``drafted``.
    unit: what is counted: ``line``, ``record`` or ``row``.
    shapes: the lines that were not understood, rare ones first.
    notes: other things to know about the input, each a sentence.
    templates: if the input was read by saying what its lines mean, the use of each template.
    run_bounds: if the input has several runs, the line at which this one starts, those at which
        the following runs without events start, and the line after them.
    is_converted: whether the input was converted to the file that is being read. Only its events
        are left, and that file has an account of its own.
    proposal: the guess that it was read with, if the user has yet to see it.
    unmatched: the lines that no template has read, until the logs of the run are joined.
    """

    _: KW_ONLY
    source: str
    reader: str
    unit: str
    total: int
    used: int
    ignored: int = 0
    shapes: tuple[Shape, ...] = ()
    notes: tuple[str, ...] = ()
    templates: tuple[TemplateUse, ...] = field(default=(), kw_only=True)
    run_bounds: tuple[int, ...] = field(default=(), kw_only=True, compare=False)
    is_converted: bool = field(default=False, kw_only=True, compare=False)
    proposal: Proposal | None = field(default=None, kw_only=True, compare=False)
    unmatched: Any = field(default=None, kw_only=True, compare=False, repr=False)

    def with_notes(self, notes: Iterable[str]) -> Account:
        """Returns the account with some more notes."""
        return replace(self, notes=(*self.notes, *notes))

    def with_places(self, move: Callable[[str], str]) -> Account:
        """Returns the account with another ``file:line`` for each of its examples."""
        shapes = tuple(replace(shape, place=move(shape.place)) for shape in self.shapes)
        uses = tuple(replace(use, place=move(use.place)) for use in self.templates)
        return replace(self, shapes=shapes, templates=uses)

    @property
    def is_described(self) -> bool:
        """Whether the user has said which lines matter."""
        return bool(self.templates) and self.reader != DRAFTED

    @property
    def is_mapped(self) -> bool:
        """Whether a mapping or a draft chose which parts of the lines to read."""
        return self.reader == DRAFTED or self.reader.endswith(".toml")

    @property
    def not_understood(self) -> int:
        """How many were neither used nor ignored."""
        return self.total - self.used - self.ignored

    def without_unshown_text(self) -> Account:
        """Keeps counts and places, but only those lines that the terminal shows by default.

        People share what tracekit writes, and the other lines may hold secrets. Which lines of a
        draft are shown depends on the verdict, so it keeps none.
        """
        relevant = [shape for shape in self.shapes if shape.fields and self.reader != DRAFTED]
        shown = relevant[:SHOWN_SHAPES]
        return replace(
            self,
            shapes=tuple(one if one in shown else one.without_text() for one in self.shapes),
            templates=tuple(use.without_text() for use in self.templates),
        )

    def to_json(self) -> dict[str, Any]:
        """The account's part of the JSON contract."""
        public = self.without_unshown_text()
        uses = [use.to_json() for use in public.templates]
        return {
            "source": self.source,
            "reader": self.reader,
            "unit": self.unit,
            "total": self.total,
            "used": self.used,
            "ignored": self.ignored,
            "not_understood": self.not_understood,
            "shapes": [shape.to_json() for shape in public.shapes],
            "notes": list(self.notes),
            **({"templates": uses} if uses else {}),
        }


def rank_unmatched(likeness: float, count: int) -> tuple[float, int, float]:
    """Returns the key by which unmatched lines are listed.

    After near misses come the lines that begin like a template, the rarest first: the one call that
    failed often has its own wording.
    """
    group = SAME_START if SAME_START <= likeness < NEAR_MISS else likeness
    return -group, count, -likeness


def list_lost(accounts: Iterable[Account]) -> list[Shape]:
    """Returns the shapes of the lines that count as events which could not be read."""
    shapes = (shape for account in accounts for shape in account.shapes)
    return [shape for shape in shapes if shape.fields and not shape.is_stray]


def has_other_lines(accounts: Iterable[Account]) -> bool:
    """Whether the system's own logs have lines that gave no event. Jepsen's log is a tester's."""
    return any(
        account.unit == "line" and account.used < account.total and account.reader != "jepsen-log"
        for account in accounts
    )


def proposals_of(accounts: Iterable[Account]) -> tuple[Proposal, ...]:
    """Returns the guesses that some inputs were read with, each once."""
    return tuple({one.proposal.text: one.proposal for one in accounts if one.proposal}.values())


def note_skipped(path: str, why: str) -> Statement:
    """Returns a trace's note on a file beside its logs that was not read."""
    return Statement(Assumed.READER, f"skipped {path}: {why}", path=path, **facts_of(why))


def skipped_files(notes: Iterable[str]) -> dict[str, str]:
    """Returns those notes by their paths."""
    return {facts_of(note)["path"]: note for note in notes if "path" in facts_of(note)}


def note_on_left_out_logs(accounts: Iterable[Account]) -> str:
    """Returns the note that whole logs were skipped when a run was converted, if there is one."""
    notes = (note for account in accounts for note in account.notes)
    return next((note for note in notes if key_of(note) == Key.LOGS_LEFT_OUT), "")


def joint_uses(accounts: Iterable[Account]) -> list[TemplateUse]:
    """Adds up the uses of each template. The example is its first match."""
    uses: dict[str, TemplateUse] = {}
    for use in (use for account in accounts for use in account.templates):
        earlier = uses.get(use.line)
        if earlier and earlier.count:
            both = dict.fromkeys(earlier.tails + use.tails)
            empty_last = sorted(both, key=lambda tail: not tail[-1])
            tails = tuple(empty_last[:MAX_JOINT_TAILS])
            uses[use.line] = replace(earlier, count=earlier.count + use.count, tails=tails)
        else:
            uses[use.line] = use
    return list(uses.values())


def about_whole_run(statements: Iterable[str], accounts: Sequence[Account]) -> tuple[str, ...]:
    """Drops the statements that a value matches no line, if it does in another log of the run."""

    def stands(statement: str) -> bool:
        subject = facts_of(statement).get(UNMATCHED)
        logs = [account for account in accounts if subject and account.reader == subject[0]]
        return all(
            any(facts_of(note).get(UNMATCHED) == subject for note in log.notes) for log in logs
        )

    return tuple(filter(stands, statements))


def without_unread_fields(account: Account) -> Account:
    """Drops the note that no check reads some fields, for a run whose monitors may read any."""
    return replace(account, notes=without_key(account.notes, Key.UNREAD_FIELDS))


def joint_accounts(accounts: Sequence[Account]) -> tuple[Account, ...]:
    """Returns the accounts of a run's logs, with the notes that are true of the whole run."""
    return tuple(
        replace(account, notes=about_whole_run(account.notes, accounts)) for account in accounts
    )


def original_accounts(accounts: Sequence[Account]) -> list[Account]:
    """Leaves out the converted files that were read in full. Each follows the logs that it holds."""
    originals = list(accounts[:1])
    for before, account in pairwise(accounts):
        is_copy = before.is_converted and not account.is_converted
        if not is_copy or account.not_understood or account.notes:
            originals.append(account)
    return originals


def accounts_to_store(accounts: Sequence[Account]) -> list[Account]:
    """Returns what a converted file must keep for the checks to treat it like its logs.

    They ask how many logs there were, which lines gave no event, and what the templates said. Only
    a single file that a built-in format has read in full leaves nothing to tell.
    """
    originals = original_accounts(accounts)
    if len(originals) != 1:
        return originals
    (only,) = originals
    is_partial = only.used < only.total or only.is_mapped or bool(only.templates)
    return originals if is_partial or only.notes else []


def accounts_from_json(entries: Any) -> tuple[Account, ...]:
    """Reads the accounts that a converted file stores.

    Raises ValueError if they have another form.
    """
    try:
        return tuple(
            Account(
                source=str(entry["source"]),
                reader=str(entry["reader"]),
                unit=str(entry["unit"]),
                total=int(entry["total"]),
                used=int(entry["used"]),
                ignored=int(entry["ignored"]),
                shapes=tuple(map(_shape_from_json, entry["shapes"])),
                notes=tuple(load_note(str(note)) for note in entry["notes"]),
                templates=tuple(map(_use_from_json, entry.get("templates", ()))),
                is_converted=True,
            )
            for entry in entries
        )
    except (KeyError, TypeError, OverflowError) as error:
        raise ValueError(error) from None


def _use_from_json(entry: Any) -> TemplateUse:
    texts: dict[str, Any] = {
        name: str(entry[name]) for name in ("line", "place", "example", "understood")
    }
    return TemplateUse(count=int(entry["count"]), **texts)


def _shape_from_json(entry: Any) -> Shape:
    """Reads a stored shape. It has no `dismiss`, since a converted file needs no mapping."""
    return Shape(
        str(entry["example"]),
        str(entry["place"]),
        int(entry["count"]),
        tuple(map(str, entry["fields"])),
        is_stray=entry.get("stray") is True,
    )

"""Adds up the metadata of a log's chunks: accounts, skipped input and guesses.

The sum has a bounded size.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import asdict, replace
from typing import Any

from tracekit.base.statements import Assumed, Statement, facts_of
from tracekit.inputs.read.accounts.ledger import MAX_SHAPES
from tracekit.inputs.read.accounts.tallies import CARRIED, Tally, tally_of
from tracekit.trace.provenance.accounts import UNMATCHED, Account, Shape, TemplateUse, joint_uses
from tracekit.trace.provenance.guesses import ANY_FIELD, DRAFT, Alternative, Guess
from tracekit.trace.provenance.marks import SAMPLED
from tracekit.trace.provenance.stored_sentences import load_facts
from tracekit.trace.trace import NO_EVENT, SetAside, SetAsides, Trace
lazy from tracekit.inputs.read.accounts.leftovers import VARIABLE

SO_FAR = "so_far"
"""The fact of a guess that later lines may settle, so that it is not handed on."""
LIKE_LATER_EVENTS = "the line looks like events that come later in the log"
MAX_ACCOUNTS = 100
MAX_GUESSES = 200
OLD_CARRIED_KEY = " is carried over from an earlier line in \0row\0"
"""What follows the field's name in a count that version 0.1.0 has saved. It is a stored format: do
not reword it."""


class Totals:
    """The metadata of a log so far.

    Attributes
    ----------
    guesses: those of the readers. A guess about one chunk is a guess about the log.
    tallies: the number of rows for each thing that the reader counts.
    unmatched: the notes about values in a mapping that no chunk has had, or None before the first
        chunk.
    harmless: the shapes whose lines do not count as unreadable.
    sources: `Run.sources`, of which a chunk may know only those of its own processes.
    """

    def __init__(self, checkpoint: Mapping[str, Any]) -> None:
        self.set_aside = SetAsides.from_json(checkpoint.get("set_aside", asdict(SetAsides())))
        self.accounts = [_account_from(entry) for entry in checkpoint.get("accounts", ())]
        self.guesses = {
            _subject(guess): guess for guess in map(_guess_from, checkpoint.get("guesses", ()))
        }
        self.tallies = _tallies_from(checkpoint)
        notes = checkpoint.get("unmatched")
        self.unmatched: list[str] | None = (
            None if notes is None else list(map(statement_from, notes))
        )
        self.harmless: set[str] = set(checkpoint.get("harmless", ()))
        self.sampled: Any = checkpoint.get("sampled")
        self.sources: dict[str, str] = checkpoint.get("sources", {})

    def checkpoint(self) -> dict[str, Any]:
        """Returns what the constructor takes."""
        return {
            "set_aside": asdict(self.set_aside),
            "accounts": list(map(asdict, self.accounts)),
            "guesses": list(map(statement_to_json, self.guesses.values())),
            "tallies": [[*tally, rows] for tally, rows in self.tallies.items()],
            "unmatched": self.unmatched and list(map(statement_to_json, self.unmatched)),
            "harmless": sorted(self.harmless),
            "sampled": self.sampled,
            "sources": self.sources,
        }

    def add(self, chunk: Trace, used_before: Collection[str]) -> Trace:
        """Adds a chunk, and returns it with the metadata of the log so far.

        used_before: the places of shapes whose first line gave an event in an earlier chunk.
        """
        (account,) = chunk.accounts
        self.set_aside += chunk.set_aside
        self._add_account(account, chunk, used_before)

        # A value of the mapping stays unmatched only as long as every chunk says so.
        unmatched = [note for note in account.notes if UNMATCHED in facts_of(note)]
        if self.unmatched is None:
            self.unmatched = unmatched
        else:
            self.unmatched = [note for note in unmatched if note in self.unmatched]
        matched_earlier = [note for note in unmatched if note not in self.unmatched]
        notes = tuple(note for note in account.notes if note not in matched_earlier)
        accounts = tuple(
            replace(one, notes=notes, proposal=account.proposal)
            if one.source == account.source
            else one
            for one in self.accounts
        )

        self.sampled = self.sampled or chunk.run.marks.sampled or None
        self.sources = {**self.sources, **chunk.run.sources}
        run = replace(chunk.run, sources=self.sources)
        if self.sampled:
            run = run.with_mark(SAMPLED, self.sampled)
        return replace(
            chunk,
            set_aside=self.set_aside,
            accounts=accounts,
            run=run,
            inferred=self._inferred(chunk),
        )

    def _add_account(self, new: Account, chunk: Trace, used_before: Collection[str]) -> None:
        if all(account.source != new.source for account in self.accounts):
            self.accounts.append(
                Account(source=new.source, reader=new.reader, unit=new.unit, total=0, used=0)
            )
        if len(self.accounts) > MAX_ACCOUNTS:
            self.accounts[:2] = [replace(_sum(*self.accounts[:2]), source="earlier files")]

        # The chunk may show that the shapes of earlier lines could have recorded more.
        judged = {_form(shape): shape for shape in new.shapes if shape.fields}
        known_forms = self._forms()
        for number, account in enumerate(self.accounts):
            rejudged = tuple(self._judge_again(shape, judged, chunk) for shape in account.shapes)
            self.accounts[number] = replace(account, shapes=rejudged)

        # A line that gave an event may prove to lack a field that the log records only later.
        late = [
            replace(shape, count=1)
            for form, shape in judged.items()
            if not shape.count and form not in known_forms and shape.place in used_before
        ]
        shapes = [shape for shape in new.shapes if shape.count] + late
        new = replace(new, used=new.used - len(late), shapes=tuple(shapes))
        self.accounts = [
            _sum(account, new) if account.source == new.source else account
            for account in self.accounts
        ]

        self.harmless |= {_form(shape) for shape in shapes if not _matters(shape, chunk)}
        self.harmless -= {form for form, shape in judged.items() if _matters(shape, chunk)}
        self.harmless &= self._forms()

    def _forms(self) -> set[str]:
        return {_form(shape) for account in self.accounts for shape in account.shapes}

    def _judge_again(self, shape: Shape, judged: Mapping[str, Shape], chunk: Trace) -> Shape:
        """Returns a shape of earlier lines with what they could have recorded.

        This is judged again now that more of the log is known.
        """
        form = _form(shape)
        if form not in judged:
            return shape
        fields = dict.fromkeys(shape.fields + judged[form].fields)
        shape = replace(shape, fields=tuple(fields))

        # Lines that seemed harmless and now matter are counted under another reason.
        matters_now = form in self.harmless and _matters(shape, chunk)
        if matters_now and self.set_aside.counts.get(NO_EVENT, 0) >= shape.count:
            entry = SetAside(shape.place, LIKE_LATER_EVENTS, shape.example)
            moved = SetAsides({LIKE_LATER_EVENTS: shape.count, NO_EVENT: -shape.count}, (entry,))
            total = self.set_aside + moved
            counts = {reason: count for reason, count in total.counts.items() if count}
            self.set_aside = SetAsides(counts, total.first)
        return shape

    def _inferred(self, chunk: Trace) -> tuple[str, ...]:
        """Returns the guesses of all chunks, with the other statements of the latest.

        Its reader saw the context.
        """
        # Guesses and tallies only reserve their positions here, and are filled in below.
        current: dict[str | Tally, str] = {}
        for statement in chunk.inferred:
            if isinstance(statement, Guess) and _is_handed_on(statement):
                subject = self._add_guess(statement.untriable())
                current[subject] = ""
            elif counted := tally_of(statement):
                tally, rows = counted
                self.tallies[tally] = self.tallies.get(tally, 0) + rows
                current[tally] = ""
            elif isinstance(statement, Guess):
                current[statement] = statement.untriable()
            else:
                current[statement] = statement

        # A guess about an unmatched value is dropped once some chunk has matched it.
        still_unmatched = [facts_of(note)[UNMATCHED] for note in self.unmatched or ()]
        self.guesses = {
            subject: guess
            for subject, guess in self.guesses.items()
            if guess.facts.get(UNMATCHED) in (None, *still_unmatched)
        }
        sums = {tally: tally.statement(rows) for tally, rows in self.tallies.items()}
        statements = current | self.guesses | sums
        return tuple(filter(None, statements.values()))

    def _add_guess(self, guess: Guess) -> str:
        """Adds a guess or its new alternatives, and returns its key."""
        subject = _subject(guess)
        if subject not in self.guesses and len(self.guesses) >= MAX_GUESSES:
            other = Alternative("one of them is wrong", "there are too many to list", guess.declare)
            guess = Guess(
                Assumed.READER,
                "the reader's remaining guesses are right",
                "assumed",
                guess.declare,
                [other],
            )
            subject = guess.chosen

        first = self.guesses.setdefault(subject, guess)
        if DRAFT in guess.facts and DRAFT not in first.facts:  # A saved state leaves it out.
            first = guess.with_alternatives(first.alternatives)
        # It has proved to be a 12-hour clock.
        if guess.facts.get("period_ns", 0) < first.facts.get("period_ns", 0):
            first = guess
        readings = {other.reading for other in first.alternatives}
        news = [other for other in guess.alternatives if other.reading not in readings]
        self.guesses[subject] = first.with_alternatives((*first.alternatives, *news)[:MAX_GUESSES])
        return subject


def _subject(guess: Guess) -> str:
    return guess.declare if "period_ns" in guess.facts else f"{guess.chosen}\0{guess.declare}"


def _is_handed_on(guess: Guess) -> bool:
    """Whether a guess about one chunk also holds for the later ones."""
    return guess.code is Assumed.READER and SO_FAR not in guess.facts


def _tallies_from(checkpoint: Mapping[str, Any]) -> dict[Tally, int]:
    tallies = {
        Tally(code, field, source): rows
        for code, field, source, rows in checkpoint.get("tallies", ())
    }
    for key, rows in checkpoint.get("counts", {}).items():
        if key.endswith(OLD_CARRIED_KEY):
            tallies[Tally(CARRIED, key.removesuffix(OLD_CARRIED_KEY))] = rows
    return tallies


def _form(shape: Shape) -> str:
    """Returns what the examples of one shape have in common in every chunk."""
    return re.sub(VARIABLE, "#", shape.example)


def _matters(shape: Shape, trace: Trace) -> bool:
    return any(field == ANY_FIELD or field in trace for field in shape.fields)


def _sum(earlier: Account, later: Account) -> Account:
    shapes: dict[object, Shape] = {}
    for shape in sorted((*earlier.shapes, *later.shapes), key=lambda shape: -shape.likeness):
        key: object = (_form(shape), frozenset(shape.fields))
        if key not in shapes and len(shapes) >= MAX_SHAPES:
            key = frozenset(shape.fields)
        if key in shapes:
            shapes[key] = replace(shapes[key], count=shapes[key].count + shape.count)
        else:
            shapes[key] = shape

    rare_first = sorted(shapes.values(), key=lambda shape: (shape.count, not shape.fields))
    return Account(
        source=later.source,
        reader=later.reader,
        unit=later.unit,
        total=earlier.total + later.total,
        used=earlier.used + later.used,
        ignored=earlier.ignored + later.ignored,
        shapes=tuple(rare_first),
        templates=tuple(joint_uses([earlier, later])),
    )


def _account_from(entry: Mapping[str, Any]) -> Account:
    shapes = tuple(
        Shape(**{**shape, "fields": tuple(shape["fields"])}) for shape in entry["shapes"]
    )
    uses = tuple(
        TemplateUse(**{**use, "tails": tuple(map(tuple, use.get("tails", ())))})
        for use in entry.get("templates", ())
    )
    return Account(**{**entry, "shapes": shapes, "templates": uses, "notes": ()})


def statement_to_json(statement: str) -> dict[str, Any]:
    """Returns a statement or a guess as plain data."""
    assert isinstance(statement, Statement), "plain strings need no conversion"
    entry: dict[str, Any] = {
        "code": str(statement.code),
        "text": str(statement),
        "facts": dict(statement.facts),
    }
    if isinstance(statement, Guess):
        others = [
            [o.reading, o.evidence, o.declare, list(o.reverses), list(o.fields)]
            for o in statement.alternatives
        ]
        entry |= {
            "facts": dict(statement.frozen().facts),
            "guess": [statement.chosen, statement.evidence, statement.declare],
            "alternatives": others,
        }
    return entry


def statement_from(entry: Mapping[str, Any]) -> Statement:
    """Does the opposite of `statement_to_json`."""
    if "guess" in entry:
        return _guess_from(entry)
    return Statement(Assumed(entry["code"]), entry["text"], **_facts(entry))


def _guess_from(entry: Mapping[str, Any]) -> Guess:
    others = [
        Alternative(reading, evidence, declare, reverses=tuple(reverses), fields=tuple(fields))
        for reading, evidence, declare, reverses, fields in entry["alternatives"]
    ]
    chosen, evidence, declare = entry["guess"]
    return Guess(Assumed(entry["code"]), chosen, evidence, declare, others, **_facts(entry))


def _facts(entry: Mapping[str, Any]) -> dict[str, Any]:
    facts = load_facts(entry["text"], entry["facts"])
    return {name: tuple(one) if isinstance(one, list) else one for name, one in facts.items()}

"""Finds the fields whose placeholder may take only the start of their text.

    ann put cart milk,eggs          ann put cart milk, saved on n1
    bob get cart milk,eggs          bob get cart milk, served by n3

`{value}` takes "milk" in both logs. On the left, the tail belongs to the value, since the read
repeats that of a write. On the right, it is a remark.

A number is taken with its commas, so ``9,5`` is doubted the other way: it may be two values.

The two lines may be in different files. So each log offers to read the field with its tails, and
notes some of them. Once the logs are joined, only the offers that fit the whole run are kept.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, concat, isin
from tracekit.base.statements import Assumed, worded
from tracekit.base.words import clean, shorten
from tracekit.english.absence import PRINTED_NIL
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.fields import Batch
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.template_parts import GROUPED, VALUE
from tracekit.trace.columns import numbers_of
from tracekit.trace.provenance.accounts import MAX_TAILS, Tail, joint_uses
from tracekit.trace.provenance.guesses import PASS, VIOLATION, Alternative, Guess, guesses_among
from tracekit.trace.trace import Trace
from tracekit.vocabulary.raft_verbs import ENTRY_COMMAND

COMPARED = ("command", "value", "digest")
IDENTIFYING = ("key", "lock", "holder", "txn", "message", "request", "group", "instance")
REPEATING = ("ok", "fail", "info", "release", "committed", "aborted", "deliver", "receive")
"""Like a read, these verbs repeat a text that another line has introduced."""
REST = r'^(?P<tail>.*?)[\s.]*(?:"\s*[,}]\s*"[^"]*"\s*:|"[\s}]*$|" \w+=|$)'
EXTENTS = {
    r'^(?P<tail>(?:[^\s"]*[^\s",;.:])?)': "it goes on to the next blank",
    r"^(?P<tail>(?: [^\s\x22,;.:()=]+)?)": "it has one more word",
    r'^(?P<tail>(?:[^,;("]*[^\s,;(".])?)': "it goes on to the next comma",
    REST: "it takes the rest of the message",
}
"""The longer readings, by the part of a tail that each takes. A guess offers them in this order."""
BEFORE_COMMA = r"^(?P<number>[-+]?[\d.]+),\d.*"
"""Matches a value that has a shorter reading. A guess offers it after the longer ones."""
CUT = "cut_field"
"""The fact of these guesses that names the field."""
MAX_SEARCHED = 1000
MAX_LENGTH = 200
MOST = 0.8
MANY_TAILS = 5
_STORED = {
    ENTRY_COMMAND: "raft.entry_digests",
    "transaction": "txn",
    "old": "value",
    "answer": "value",
}
"""Where the trace has what the reader keeps in columns of its own."""
_ARGUMENTS = r"[=(\[{]"
_MORE_WORDS = rf"""{_ARGUMENTS}|[:,]? *[\w(\[{{"']"""
_WORD = re.compile(r"(?:[^\W\d]|-)+")


class Longer(NamedTuple):
    """A reading of a field with a part of its tails."""

    field: str
    extent: str


class _Slot(NamedTuple):
    """A placeholder, a field that it gives, and whether no fixed text says where it ends."""

    placeholder: str
    field: str
    column: str
    is_open: bool


# In one log


class Tails:
    """The text that follows the placeholders of one log, where a template does not say."""

    def __init__(self, log: DescribedLog, description: Description, *, is_drafted: bool) -> None:
        self.log = log
        self.description = description
        # A draft has suspicions of its own about names.
        self.fields = COMPARED if is_drafted else (*COMPARED, *IDENTIFYING)
        self.open_slots: dict[str, list[tuple[Line, _Slot]]] = {}
        for line in description.templates:
            for slot in filter(lambda slot: slot.is_open, self._find_slots(line)):
                self.open_slots.setdefault(slot.field, []).append((line, slot))

    def lengthen(self, some: Matches, longer: Longer) -> Matches:
        """Returns the matches as another reading has them."""
        values = dict(some.values)
        for slot in self._find_slots(some.line):
            if slot.field != longer.field or not len(some.rows):
                continue
            short = some.values[slot.placeholder].texts()
            if longer.extent == BEFORE_COMMA:
                numbers = pc.replace_substring_regex(short, BEFORE_COMMA, r"\1")
                values[slot.placeholder] = Values.of_texts(numbers)
            else:
                tails = self._read(some, slot, np.arange(len(some.rows)))
                taken = pc.extract_regex(tails, longer.extent).flatten()[0]
                taken = pc.if_else(pc.match_substring_regex(short, PRINTED_NIL), "", taken)
                values[slot.placeholder] = Values.joined([short, taken])
        return replace(some, values=values)

    def sample(self, some: Matches, batches: Sequence[Batch]) -> tuple[Tail, ...]:
        """Returns the first distinct tails of a template's lines."""
        batch = next((batch for batch in batches if batch.line is some.line), None)
        slots = [slot for slot in self._find_slots(some.line) if slot.field in self.open_slots]
        if batch is None or not slots:
            return ()
        lengths = numbers_of(pc.binary_length(some.behind))
        longer_than_usual = np.flatnonzero(lengths > lengths.min())[: MAX_TAILS // 2]
        chosen = concat(longer_than_usual, np.arange(min(len(lengths), MAX_SEARCHED)))
        for slot in slots:
            chosen = concat(_find_commas(some.values[slot.placeholder])[: MAX_TAILS // 2], chosen)
        repeats = _find_repeating(batch, chosen).tolist()
        tails: list[Tail] = []
        for slot in slots:
            values = some.values[slot.placeholder].take(chosen).texts()
            starts, ends = (
                pc.utf8_slice_codeunits(part, 0, MAX_LENGTH).to_pylist()
                for part in (values, self._read(some, slot, chosen))
            )
            own = ((slot.field, *tail) for tail in zip(repeats, starts, ends, strict=True))
            tails += list(dict.fromkeys(own))[:MAX_TAILS]
        return tuple(tails)

    def offer(self, read: Callable[[Longer], Trace]) -> Iterator[Guess]:
        """Yields a guess for each field that may be cut, to be settled by `settle_cut_values`."""
        for field, own in self.open_slots.items():
            name = own[0][1].placeholder
            columns = tuple(dict.fromkeys(slot.column for _, slot in own))
            templates = [line.template for line, _ in own]
            others = [
                Alternative(
                    reading,
                    "",
                    _how_to_lengthen(name, templates, takes_rest=extent == REST),
                    partial(read, Longer(field, extent)),
                    fields=columns,
                )
                for extent, reading in EXTENTS.items()
            ]
            advice = f"write {{{name}}},{{}} if another value follows, or else {{{name}}}{{...}}"
            shorten_at_comma = partial(read, Longer(field, BEFORE_COMMA))
            others.append(
                Alternative("it ends at the comma", "", advice, shorten_at_comma, fields=columns)
            )
            is_agreed_on = field in COMPARED and any(
                clause.verb.compares and line.template.endswith(f"{{{slot.placeholder}}}")
                for line, slot in own
                for clause in line.clauses
            )
            facts = {CUT: field, "is_agreed_on": is_agreed_on}
            chosen = f"{{{name}}} is one word"
            declare = f"mark the text that follows, as in {{{name}}}{{...}}"
            declare = worded(declare, f"write {{{name}}}{{...}}")
            yield Guess(Assumed.READER, chosen, "as written", declare, others, **facts)

    def _find_slots(self, line: Line) -> list[_Slot]:
        slots = []
        events = [clause for clause in line.clauses if clause.is_event]
        for name, clause in product(line.placeholders, events):
            is_open = re.search(_open_end(name), line.template) is not None
            for written, column in self.description.columns_fed_by(line, clause, name).items():
                stored = _STORED.get(column, column)
                field = "value" if stored == "value" else written.rpartition(".")[2]
                if column != "snapshot.value":  # An amount ends with its digits.
                    slots.append(_Slot(name, field, stored, is_open))
        return [slot for slot in dict.fromkeys(slots) if slot.field in self.fields]

    def _read(self, some: Matches, slot: _Slot, chosen: Int64) -> pa.Array:
        """Returns the tails of some matches."""
        line = some.line
        name = slot.placeholder
        if not slot.is_open:
            return pa.repeat("", len(chosen))
        following = re.split(_open_end(name), line.template, maxsplit=1)[-1]
        if not following.strip(". "):
            return some.behind.take(chosen).cast(pa.string())
        longer = replace(line, template=re.sub(_open_end(name), f"{{{name}...}}", line.template))
        texts = self.log.texts.take(some.rows[chosen])
        _, *groups, _ = compile_line(longer, self.description).exact.extract(texts).flatten()
        with_gap = groups[line.placeholders.index(name)].cast(pa.string()).fill_null("")
        return pc.replace_substring_regex(with_gap, f"^(?:{VALUE})", "")


def _open_end(name: str) -> str:
    """Returns an expression for a placeholder that ends its template, or precedes ``...``.

    Inside a template, even ``{name...}`` leaves all but its first word to such a ``...``.
    """
    word = re.escape(f"{{{name}}}")
    words = re.escape(f"{{{name}...}}")
    return rf"{word}(?:\s*\.\.\.|$)|{words}\s*\.\.\.(?![.\s]*$)"


def _find_commas(values: Values) -> Int64:
    """Returns the first row of each value that has a comma."""
    codes = np.flatnonzero(numbers_of(pc.match_substring(values.distinct, ",")))
    rows = np.flatnonzero(isin(values.codes, codes)) if len(codes) else codes
    return rows[np.unique(values.codes[rows], return_index=True)[1]]


def _find_repeating(batch: Batch, chosen: Int64) -> Bool:
    if "f" in batch.fields:
        return batch.fields["f"].take(chosen).map(str.lower).among(READS)
    return np.full(len(chosen), batch.clause.name in (*READS, *REPEATING))


# In the whole run


class _Text(NamedTuple):
    """What a placeholder has taken, and what a longer reading would add."""

    value: str
    tail: str

    @property
    def whole(self) -> str:
        return self.value + self.tail


def _how_to_lengthen(name: str, templates: Sequence[str], *, takes_rest: bool) -> str:
    """Says what to type for a placeholder that may have taken only the start of a value."""
    short = f"{{{name}}}"
    long = f"{{{name}...}}"
    plain = f"replace {short} with {long}"
    if not takes_rest:
        plain += " and the text that follows the value"
    # A `...` after the placeholder would still take the other words.
    if any(f"{short} ..." in template for template in templates):
        plain += ", and delete the ... after it"
    elif any(f"{long} ..." in template for template in templates):
        plain = f"delete the ... after {long}"
    return worded(f"write {long}, followed by any fixed text that ends it", plain)


def settle_cut_values(run: Trace) -> Trace:
    """Keeps the longer readings that the run's lines suggest, and drops the guesses without one."""
    guesses = [guess for guess in guesses_among(run.inferred) if CUT in guess.facts]
    if not guesses:
        return run
    settled = [guess.with_alternatives(_find_plausible(guess, run)) for guess in guesses]
    others = (phrase for phrase in run.inferred if phrase not in guesses)
    return replace(run, inferred=(*others, *(guess for guess in settled if guess.alternatives)))


def _find_plausible(guess: Guess, run: Trace) -> Iterator[Alternative]:
    field = guess.facts[CUT]
    samples = [[one for one in use.tails if one[0] == field] for use in joint_uses(run.accounts)]
    is_sample = any(len(tails) >= MAX_TAILS for tails in samples)
    tails = [tail for tails in samples for tail in tails]
    *longer, shorter = guess.alternatives
    for _, _, value, _ in tails:
        if re.match(BEFORE_COMMA, value) and not re.fullmatch(f"[-+]?{GROUPED}", value):
            evidence = clean(f'"{shorten(value, 60)}" may be two values')
            yield replace(shorter, evidence=evidence, reverses=(PASS, VIOLATION))
            break
    if not any(text for *_, text in tails):
        return

    if whole := _find_uneven_cut(tails):
        evidence = clean(f'another template takes all of "{shorten(whole, 60)}"')
        reading = "this one cuts it short"
        yield replace(guess.alternatives[0], reading=reading, evidence=evidence, reread=None)
        return

    tried = []
    for extent, other in zip(reversed(EXTENTS), reversed(longer), strict=True):
        origins, repeats = (_take(tails, extent, repeats=own) for own in (False, True))
        texts = origins | repeats
        if texts in tried or not any(text.tail for text in texts):
            continue
        tried.append(texts)
        if field in IDENTIFYING:
            is_plausible = _may_be_names(origins, repeats, is_sample=is_sample)
            reverses: tuple[str, ...] = (PASS, VIOLATION)
        else:
            is_plausible = extent == REST and _may_hide_differences(texts, guess, run)
            is_plausible |= _are_repeated(origins, repeats, is_sample=is_sample)
            reverses = (PASS,)
        if is_plausible:
            example = min(text.whole for text in texts if text.tail)
            quoted = clean(f'"{shorten(example, 60)}"')
            reading = worded(other.reading, f"the value is {quoted}")
            evidence = f"more text follows it, as in {quoted}"
            yield replace(other, reading=reading, evidence=evidence, reverses=reverses)


def _take(tails: Sequence[Tail], pattern: str, *, repeats: bool) -> set[_Text]:
    """Returns the texts of the lines that introduce one, or of those that repeat one."""
    extent = re.compile(pattern)
    return {
        _Text(value, extent.findall(tail)[0])
        for _, is_repeat, value, tail in tails
        if is_repeat == repeats and not re.match(PRINTED_NIL, value)
    }


def _are_repeated(origins: set[_Text], repeats: set[_Text], *, is_sample: bool) -> bool:
    """Whether each read's longer text is also some write's, and the tails make a difference."""
    if not repeats or _are_remarks(origins | repeats):
        return False
    are_bare_numbers = all(text.whole.isdecimal() for text in repeats)
    if are_bare_numbers and any(" " in text.tail for text in origins):  # as in "put 5 (retry)"
        return False
    values = {text.value for text in origins}
    # What nobody has written, such as an initial value, shows nothing.
    comparable = {text for text in repeats if text.value in values}
    if not is_sample:
        return bool(comparable) and comparable <= origins and len(origins) > len(values)
    # If many writes start alike, the one that a read repeats may not be in the sample.
    start_alike = len(origins) >= MANY_TAILS * len(values)
    return any(text.tail for text in origins & repeats) and (start_alike or comparable <= origins)


def _find_uneven_cut(tails: Sequence[Tail]) -> str | None:
    """Returns a text that one line gives as a whole, while only its start is taken from another."""
    values = {value for _, _, value, _ in tails}
    for _, _, value, tail in tails:
        ends = (end.start() for end in re.finditer(r"(?<=\S)(?:\W|$)", tail))
        if wholes := values.intersection(value + tail[:end] for end in ends):
            return max(wholes)
    return None


def _are_remarks(texts: Collection[_Text]) -> bool:
    """Whether most tails have the same words around their numbers, as ``took 5 ms`` does.

    Among many lines, such tails repeat by chance. In ``printer p4``, however, the tail is a name.
    """
    worded = [text.tail for text in texts if re.search(r"[^\W\d]", text.tail)]
    if _have_same_word(texts) and all(re.fullmatch(r"\W+[\w-]+", tail) for tail in worded):
        return False
    if not any(_WORD.fullmatch(text.value) for text in texts):
        # After a number, one shared word is enough: "5 via east", "6 via west".
        worded = [re.sub(r"(?<=\w)[ =:].*", "", tail) for tail in worded]
    shapes = Counter(re.sub(r"[\da-f]*\d[\da-f.]*", "0", tail) for tail in worded)
    return max(shapes.values(), default=0) > MOST * len(texts)


def _have_same_word(texts: Collection[_Text]) -> bool:
    """Whether the placeholder always takes the same word, and more text always follows."""
    value, *others = {text.value for text in texts}
    return not others and bool(_WORD.fullmatch(value)) and all(text.tail for text in texts)


def _may_be_names(origins: set[_Text], repeats: set[_Text], *, is_sample: bool) -> bool:
    texts = origins | repeats
    if not all(re.fullmatch(r"[\w\s,#./-]*", text.tail) for text in texts):
        return False
    if _have_same_word(texts) and len(texts) > 1 and not _are_remarks(texts):
        return bool(origins & repeats) or not origins or not repeats
    return _are_repeated(origins, repeats, is_sample=is_sample)


def _may_hide_differences(texts: set[_Text], guess: Guess, run: Trace) -> bool:
    """Whether values may agree only because they are cut, as "set" is from ``set x=1``."""
    goes_on = [
        re.match(_MORE_WORDS if _WORD.fullmatch(text.value) else _ARGUMENTS, text.tail)
        for text in texts
    ]
    if guess.facts["is_agreed_on"]:
        return any(goes_on)
    if len({text.value for text in texts}) > 1 or not all(goes_on):
        return False
    # Where each process decides once, a single value is the right outcome.
    columns = filter(None, map(run.get, guess.alternatives[0].fields))
    return any(np.bincount(run.process[column.filled]).max(initial=0) > 1 for column in columns)

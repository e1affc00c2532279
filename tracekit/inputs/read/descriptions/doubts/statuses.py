"""Doubts that a field called `status` or `code` says how a call ended.

    ann put j1 v1 status=queued     If `status` is the outcome, the second write may have had no
    ann put j1 v2 status=failed     effect, and the run is correct. If it belongs to the job, both
    ann got j1 v1                   writes succeeded, and the read is stale.

Nearly every run has a call that succeeds. So a field that never says so, and that has a word which
is no known outcome, is read both ways. One worker's log may have only `queued` and another's only
`failed`. Each log therefore offers the other reading, and the joined run keeps or drops it.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from tracekit.base.statements import Assumed, worded
from tracekit.base.words import clean, shorten
from tracekit.english.absence import FILLER, PRINTED_NIL
from tracekit.english.outcomes import Meaning, is_known_outcome, is_success_of_call
from tracekit.inputs.parse.outcomes import has_meaning
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.descriptions.doubts.placeholders import read_if_possible
from tracekit.inputs.read.descriptions.outcomes import matches_stated
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Alternative, Guess, guesses_among
from tracekit.trace.trace import OUTCOME_WORD, Trace

STATUS = "status"
"""The fact of such a guess that names its field."""
STATED = "stated"
"""The fact that lists the words of settings such as `fail_if`."""


def offer_statuses(description: Description, events: Events, guesses: Guesses) -> Iterator[Guess]:
    """Yields a guess for each field that may hold data, to be settled by `settle_statuses`."""
    names = [name for event in description.events for name in description.status_names(*event)]
    clauses = [clause for line in description.lines for clause in line.clauses]
    stated = [word for clause in clauses for word in clause.outcomes]
    as_outcome = partial(guesses.read, guesses.mapping)
    for name in dict.fromkeys(names):
        lines = tuple(_with_data_field(line, name) for line in description.lines)
        as_data = partial(guesses.read, replace(guesses.mapping, lines=lines))
        other = Alternative(
            "it is only data",
            "",
            _rename(name, "detail", description),
            partial(read_if_possible, as_data, as_outcome),
        )
        chosen = f"`{name}` says whether a call succeeded"
        declare = _rename(name, "outcome", description)
        guess = partial(Guess, Assumed.READER, chosen, "assumed", declare)
        if not description.has_transactions:
            yield guess([other], **{STATUS: name, STATED: stated})
        elif evidence := _find_sign_of_data(name, stated, events.column):
            # A transaction does not keep its statements' fields, so the run cannot settle this.
            yield guess([replace(other, evidence=evidence)])


def _rename(old: str, new: str, description: Description) -> str:
    return worded(f"rename `{old}` to `{new}`", description.spell_renaming(old, new))


def _with_data_field(line: Line, name: str) -> Line:
    return replace(line, clauses=tuple(replace(one, data_field=name) for one in line.clauses))


def settle_statuses(run: Trace) -> Trace:
    """Keeps the offered guesses that the run's words give reason to doubt."""
    offered = [guess for guess in guesses_among(run.inferred) if STATUS in guess.facts]
    if not offered:
        return run

    def column(name: str) -> Values:
        return Values.of_column(run.get(name), len(run))

    inferred = [phrase for phrase in run.inferred if phrase not in offered]
    for guess in offered:
        if evidence := _find_sign_of_data(guess.facts[STATUS], guess.facts[STATED], column):
            others = [replace(other, evidence=evidence) for other in guess.alternatives]
            inferred.append(guess.with_alternatives(others))
    return replace(run, inferred=tuple(inferred))


def _find_sign_of_data(name: str, stated: Sequence[str], column: Callable[[str], Values]) -> str:
    """Returns a clause that says why a field may not be an outcome, or an empty string."""
    labels = column(OUTCOME_WORD)
    statuses = column(name).only(labels.present).without_unused()
    words = statuses.labels
    is_stated = any(matches_stated(word, one) for one in stated for word in words)
    if is_stated or any(map(is_success_of_call, words)):
        return ""
    if has_meaning(labels, Meaning.OK, Meaning.PRESUMED_OK)[statuses.present].all():
        return ""  # Both readings give the same events.

    if unknown := [word for word in words if not is_known_outcome(word)]:
        example = shorten(min(unknown), 40)
        return clean(f'it never says "OK" or the like, and "{example}" is not a usual outcome')
    is_miss = statuses.map(str.lower).among(("miss",))
    if has_meaning(labels, Meaning.PRESUMED_FAIL)[is_miss].any():
        return "a write that misses a cache can still succeed"
    if has_meaning(labels, Meaning.PRESUMED_NIL)[is_miss].any() and _has_filler(column("value")):
        return "a read that misses a cache can still return a stored value such as 0"
    return ""


def _has_filler(values: Values) -> bool:
    texts = values.without_unused().distinct
    return bool((matching(texts, FILLER) & ~matching(texts, PRINTED_NIL)).any())

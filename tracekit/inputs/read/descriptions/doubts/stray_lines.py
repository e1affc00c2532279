"""Finds the unmatched lines that show a sign of being events. We call them *strays*.

    ann put x 1             matches a template
    pool warmed up          chatter
    bob del x               a stray: it names a known key
    n1 applied x=1          chatter: a replica only repeats a client's write

Most unmatched lines are chatter, so doubting them all would decide almost nothing. A stray names a
known key or lock, has all of a template's words, carries a checked clock, or looks like evidence
about the log's subject that no template describes. No check that could read it can pass.
`stray_calls.py` says when it also puts a violation in doubt.

One log may name the keys of another, so the names are looked for once the logs are joined.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, unique
from tracekit.base.immutable import immutable
from tracekit.base.words import shorten
from tracekit.english.headers import shorten_line
from tracekit.english.lists import WORDS
from tracekit.history.intervals import READS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import MAX_SHAPES
from tracekit.inputs.read.accounts.leftovers import has_words, mask, signs_in
from tracekit.inputs.read.accounts.naming import REPLICATION, any_word, find_names
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.doubts.stray_calls import StrayCalls, doubt_stray_calls
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.matching.templates import compile_line, fixed_words
from tracekit.inputs.read.language.description import RESPONSES, Description
from tracekit.inputs.read.language.line import REFERENCE, Line
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.trace.columns import matching
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.provenance.guesses import ANY_FIELD
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NAMED = {"key": "f", "lock.name": "lock.name"}
"""By the column of some names, the field that a line with one of them may have recorded."""
MAX_REMEMBERED = 4000
"""A log that is read in pieces remembers this many names."""
RELEVANT = {
    "raft.entry_terms": ("leader", "entry propose raft.entry_terms"),
    "raft.commit": ("leader", "commit raft.commit apply"),
    "raft.vote": ("leader", "raft.vote"),
    "commit.vote": ("commit.decision", "commit.vote"),
    "snapshot.messages": ("record", "in-flight"),
}
"""By field, the verb or column that makes it relevant, and those that describe it."""


@immutable
class Unmatched:
    """The lines of one log that no template has read.

    Attributes
    ----------
    signs: by field, the lines that may have recorded it, whatever names the run has.
    names: by column of `NAMED`, the names in the log. A transaction's events do not keep them.
    read_words: the words that only the templates of reads have.
    """

    numbers: Int64
    texts: pa.Array
    signs: Mapping[str, Bool]
    names: Mapping[str, Sequence[str]]
    read_words: Sequence[str]


def collect_unmatched(
    log: DescribedLog,
    description: Description,
    matches: Sequence[Matches],
    rows: Int64,
    events: Events,
) -> Unmatched | None:
    """Returns some rows of a log with the signs that the log alone can tell, if there are any rows."""
    if log.scope.is_chunked:
        for column in events.columns.keys() & NAMED:
            earlier = log.scope.memory.get(f"names in {column}", ())
            latest_first = dict.fromkeys([*events.columns[column].labels, *earlier])
            log.scope.memory[f"names in {column}"] = list(latest_first)[:MAX_REMEMBERED]
    if not len(rows):
        return None
    names = {
        column: log.scope.memory.get(f"names in {column}") or events.column(column).labels
        for column in NAMED
    }
    texts = log.texts_at(rows)
    signs: dict[str, Bool] = {}
    for field, has_sign in (
        *_find_words_of_templates(texts, matches),
        *_find_clocks(log, description, rows, events),
        *_find_evidence(texts, description),
    ):
        signs[field] = signs.get(field, False) | has_sign
    return Unmatched(log.numbers[rows], texts, signs, names, _list_read_words(description))


def _find_words_of_templates(
    texts: pa.Array, matches: Sequence[Matches]
) -> Iterator[tuple[str, Bool]]:
    """Yields the lines with all words of a template, as "became the leader" has."""
    for some in matches:
        words = sorted(fixed_words(some.line), key=len, reverse=True)
        if some.selector or not some.line.has_events or not words:
            continue
        rows = np.flatnonzero(matching(texts, any_word(words[0])))
        for word in words[1:]:
            rows = rows[matching(texts.take(rows), any_word(word))]
        has_all = np.zeros(len(texts), np.bool_)
        has_all[rows] = True
        yield _field_of(some.line), has_all


def _field_of(line: Line) -> str:
    if all("f" in one.verb.constants or one.name in ("call", *RESPONSES) for one in line.clauses):
        return "f"
    is_of_lock = all("lock.name" in one.verb.fields.values() for one in line.clauses)
    return "lock.name" if is_of_lock else ANY_FIELD


def _find_clocks(
    log: DescribedLog, description: Description, rows: Int64, events: Events
) -> Iterator[tuple[str, Bool]]:
    """Yields the lines that have a logical clock where the described lines have theirs."""
    for line, clause in description.events:
        for clock in description.fields_of(line, clause) & {"lamport", "vclock"}:
            setting = description.settings_of(line, clause).get(clock, f"{{{clock}}}")
            for name in REFERENCE.findall(setting)[:1]:
                if name in line.placeholders:
                    yield clock, _have_in_place(log.texts_at(rows), line, name, description, events)
                else:
                    yield clock, Columns(log).cells_at(rows, [name])[name].present


def _have_in_place(
    texts: pa.Array, line: Line, name: str, description: Description, events: Events
) -> Bool:
    """Returns which texts have a placeholder's label, or else follow the template up to there."""
    head, _, tail = line.template.partition(f"{{{name}}}")
    label = re.search(r"(?<![\w{])[A-Za-z]\w*[^\w{}]{0,3}$", head)
    ending = re.sub(r"[\w{.].*", "", tail)[:1]
    part = replace(line, template=f"{label[0] if label else head}{{{name}}}{ending}".strip())
    if not label and "process" not in part.placeholders and not fixed_words(part):
        part = replace(line, template=re.sub(r"(?<=\{process\}).*", "", line.template))
    groups = compile_line(part, Description((part,))).exact.extract(texts)
    if "process" not in part.placeholders:
        return np.asarray(groups.is_valid())
    names = groups.flatten()[1 + part.placeholders.index("process")]
    return Values.of_texts(names).among(events.columns["process"].labels)


def _find_evidence(texts: pa.Array, description: Description) -> Iterator[tuple[str, Bool]]:
    """Yields the lines that look like evidence about the subject, if no template gives any."""
    described = description.evidence
    for field, (subject, providers) in RELEVANT.items():
        if subject not in described or not described.isdisjoint(providers.split()):
            continue
        words = WORDS["evidence"][field]
        may_apply = field == "raft.commit"  # A server applies only what is committed.
        rows = matching(texts, any_word(f"{words} {WORDS['servers']['applies'] * may_apply}"))
        shapes = mask(texts.filter(rows)).spread(rows)
        yield field, shapes.among([one for one in shapes.labels if _is_step(one, field, words)])


def _is_step(shape: str, field: str, words: str) -> bool:
    """Whether a line says that a step was taken. Heartbeats, timers and requests do not."""
    if field == "raft.vote":
        return field in signs_in(shape)
    if field == "raft.commit" and "smr.command" in signs_in(shape):
        return True
    is_talk = has_words(shape, "@lists.hedges heartbeats? timer timeout request\\w* send\\w* sent")
    if field == "raft.entry_terms":
        return (
            has_words(shape, words)
            and has_words(shape, r"(?:index|idx|entry)_(?:=_)?\#")
            and not is_talk
        )
    return has_words(shape, words) and not is_talk


def _list_read_words(description: Description) -> list[str]:
    words: dict[bool, set[str]] = {True: set(), False: set()}
    for line, clause in description.events:
        f = clause.settings.get("f", clause.verb.constants.get("f"))
        words[f in READS].update(fixed_words(line) if f else ())
    return sorted(words[True] - words[False])


def settle_strays(run: Trace) -> Trace:
    """Lists the strays of a run's logs in their accounts, and doubts the violations they may explain."""
    logs = [account.unmatched for account in run.accounts if account.unmatched]
    if not logs:
        return run
    names = {
        column: {*Values.of_column(run.get(column), len(run)).labels}.union(
            *(log.names[column] for log in logs)
        )
        for column in NAMED
    }
    accounts = []
    calls = []
    for account in run.accounts:
        if log := account.unmatched:
            signs = dict(log.signs)
            # The places say in which folder the log is, if several have its name.
            places = (shape.place.rpartition(":")[0] for shape in account.shapes)
            source = next(places, account.source)
            for column, field in NAMED.items():
                rows, named = _find_calls(log, column, names[column], run)
                if len(rows):
                    texts = log.texts.take(rows)
                    calls.append(
                        StrayCalls(source, column, log.numbers[rows], texts, named, log.read_words)
                    )
                    signs[field] = np.bincount(rows, minlength=len(log.texts)) > 0
                    signs[field] |= log.signs.get(field, False)
            account = _with_shapes(account, source, log, signs)
        accounts.append(account)
    run = replace(run, accounts=tuple(accounts))
    return replace(run, inferred=(*run.inferred, *doubt_stray_calls(run, calls)))


def _find_calls(log: Unmatched, column: str, names: set[str], run: Trace) -> tuple[Int64, pa.Array]:
    """Returns a row and a name for each time that a line may be a call on a key or a lock."""
    if not names:  # A run with a single key or lock need not name it.
        rows = np.flatnonzero(log.signs.get(NAMED[column], ()))
        return rows, pa.array([""] * len(rows), pa.string())
    texts = pc.replace_substring(log.texts, "=", " = ")  # `x=1` names x.
    if any(map(str.isdecimal, names)):  # A number counts only after a label.
        verbs = "|".join(" ".join(WORDS["calls"].values()).split())
        texts = pc.replace_substring_regex(texts, rf"(?i)\b(?:{verbs}) +(\d+)\b", r"\0 lock \1")
    rows, named = find_names(texts, names, column)
    if column != "key" or not len(rows):
        return rows, named
    is_call = ~_are_of_replicas(log.texts.take(rows), run)
    return rows[is_call], named.filter(is_call)


def _are_of_replicas(texts: pa.Array, run: Trace) -> Bool:
    """Returns which lines say that a write is applied, unless a client of the run says so."""
    callers = unique(run.process[run.is_kind(Kind.INVOKE, Kind.OK)])
    clients = [run.processes[code] for code in callers]
    subjects = pc.replace_substring_regex(texts, f"(?s)(?:{REPLICATION}).*", "")
    is_replication = matching(texts, REPLICATION)
    is_replication[find_names(subjects, clients, "client")[0]] = False
    return is_replication


def _with_shapes(
    account: Account, source: str, log: Unmatched, signs: Mapping[str, Bool]
) -> Account:
    """Lists the strays by shape, in place of the entries that took such lines for harmless."""
    account = replace(account, unmatched=None)
    strays = []
    for field, has_sign in signs.items():
        rows = np.flatnonzero(has_sign)
        codes = mask(log.texts.take(rows)).codes
        _, firsts, counts = np.unique(codes, return_index=True, return_counts=True)
        for rank in np.lexsort((firsts, counts))[:MAX_SHAPES]:
            strays.append((int(rows[firsts[rank]]), int(counts[rank]), field))
    if not strays:
        return account

    shapes: dict[int, Shape] = {}
    for row, number, field in strays:
        line = " ".join(log.texts[row].as_py()[:1000].split())
        fields = (*shapes[row].fields, field) if row in shapes else (field,)
        place = f"{source}:{log.numbers[row]}"
        shapes[row] = Shape(
            shorten(line, 200), place, number, fields, quote=shorten_line(line, 200), is_stray=True
        )
    forms = mask(pa.array([one.example for one in (*shapes.values(), *account.shapes)])).codes
    is_listed = np.isin(forms[len(shapes) :], forms[: len(shapes)])
    others = [
        one
        for one, listed in zip(account.shapes, is_listed, strict=True)
        if one.fields or not listed
    ]
    return replace(account, shapes=(*shapes.values(), *others))

"""Finds the unmatched lines that name a key or a lock, and lists all strays in their accounts.

One log may name the keys of another, so this waits until the logs of a run are joined.
"""

from collections.abc import Mapping
from dataclasses import replace
from itertools import compress

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, combine_codes, isin, unique
from tracekit.base.locations import parse_place
from tracekit.base.words import shorten
from tracekit.english.headers import shorten_line
from tracekit.english.lists import WORDS
from tracekit.english.outcomes import TROUBLE_WORDS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import MAX_SHAPES
from tracekit.inputs.read.accounts.leftovers import mask
from tracekit.inputs.read.accounts.naming import REPLICATION, any_word, find_names, is_telling
from tracekit.inputs.read.descriptions.doubts.strays.calls import (
    SEPARATORS,
    WRITE_WORDS,
    StrayCalls,
    doubt_stray_calls,
    shorten_name,
)
from tracekit.inputs.read.descriptions.doubts.strays.signs import NAMED, Unmatched
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.provenance.accounts import Account, Shape
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

_VERBS = " ".join([*WORDS["calls"].values(), *WORDS["verbs"]["lock"].values()]).split()
_AFTER_VERB = rf"(?i)\b(?:{'|'.join(verb for verb in _VERBS if verb[1:])}) +(\w+)\b"
_OF_SERVERS = rf"{REPLICATION}|{any_word('served serves serving handled handling')}"
_STORES = any_word(rf"{WORDS['servers']['stores']} send\w* sent forward\w* receiv\w+")
_SERVER = any_word(rf"{WORDS['lists']['server_files']} [nrs]\d+")


def settle_strays(run: Trace) -> Trace:
    """Lists the strays in the accounts of a run, and doubts the violations that they may explain."""
    logs = [account.unmatched for account in run.accounts if account.unmatched]
    names = {column: set(Values.of_column(run.get(column), len(run)).labels) for column in NAMED}
    for column, own in names.items():
        own.update(*(log.names[column] for log in logs))

    accounts = []
    calls = []
    for account in run.accounts:
        log = account.unmatched
        if log is None:
            accounts.append(account)
            continue
        # The places say in which folder the log is, if several have its name.
        source = next((parse_place(shape.place)[0] for shape in account.shapes), account.source)
        signs = dict(log.signs)
        for column, field in NAMED.items():
            rows, named = _find_calls(log, column, set(map(shorten_name, names[column])))
            if column == "key" and len(rows):
                is_call = ~_are_of_replicas(log.texts.take(rows), source, run)
                rows, named = rows[is_call], named.filter(is_call)
                is_call = ~_are_echoes(log.texts.take(rows), rows, named, run)
                rows, named = rows[is_call], named.filter(is_call)
            if len(rows):
                texts = log.texts.take(rows)
                calls.append(
                    StrayCalls(source, column, log.numbers[rows], texts, named, log.read_words)
                )
                signs[field] = signs.get(field, False) | isin(np.arange(len(log.texts)), rows)
        accounts.append(_with_shapes(account, _list_shapes(source, log, signs)))
    run = replace(run, accounts=tuple(accounts))
    return replace(run, inferred=(*run.inferred, *doubt_stray_calls(run, calls)))


def _find_calls(log: Unmatched, column: str, names: set[str]) -> tuple[Int64, pa.Array]:
    """Returns a row and a name for each time that a line may be a call on a key or a lock."""
    if not names:  # A run with a single key or lock need not name it.
        rows = np.flatnonzero(log.signs.get(NAMED[column], ()))
        return rows, pa.array([""] * len(rows), pa.string())
    texts = pc.replace_substring(log.texts, "=", " = ")  # `x=1` names x.
    if not all(is_telling(name, is_sure=True) for name in names):
        # In `del 7` and `del a`, the verb serves as a label.
        texts = pc.replace_substring_regex(texts, _AFTER_VERB, r"\0 key \1")
        for cells in log.cells:  # A table has its labels in the header.
            texts = pc.binary_join_element_wise(
                texts.cast(pa.string()), cells.texts().fill_null(""), " key "
            )
    return find_names(texts, names, column, are_sure=True)


def _are_of_replicas(texts: pa.Array, source: str, run: Trace) -> Bool:
    """Returns which lines say that a server serves a call, or applies or passes on a write."""
    subjects = pc.replace_substring_regex(texts, f"(?s)(?:{_OF_SERVERS}|{_STORES}).*", "")
    is_of_server = matching(subjects, _SERVER) | matching(pa.array([source]), _SERVER)
    applies = matching(texts, _OF_SERVERS) | (matching(texts, _STORES) & is_of_server)
    applies &= ~matching(subjects, any_word("client"))
    if not _has_deletes(run):  # Then the server's line is all that shows one.
        applies &= ~matching(texts, any_word(WORDS["calls"]["delete"]))
    callers = unique(run.process[run.is_kind(Kind.INVOKE, Kind.OK)])
    applies[find_names(subjects, [run.processes[code] for code in callers], "client")[0]] = False
    return applies


def _are_echoes(texts: pa.Array, rows: Int64, keys: pa.Array, run: Trace) -> Bool:
    """Returns the lines about writes, if each recorded write has one more with its key and value."""
    f, key, value = (Values.of_column(run.get(name), len(run)) for name in ("f", "key", "value"))
    is_write = f.among(("write",)) & (run.is_kind(Kind.INVOKE) | ~run.is_kind(Kind.INVOKE).any())
    is_echo = matching(texts, any_word(WRITE_WORDS)) & ~matching(texts, f"(?i){TROUBLE_WORDS}")
    if not 1 < is_write.sum() == len(unique(rows[is_echo])):
        return np.zeros(len(rows), np.bool_)
    pairs = Values.joined([key.map(shorten_name).texts(), " ", pc.utf8_trim(value.texts(), '"')])
    written = pairs.only(is_write).without_unused().labels
    words = pc.split_pattern_regex(texts.cast(pa.string()), SEPARATORS)
    lines = numbers_of(pc.list_parent_indices(words))
    said = Values.joined([keys.cast(pa.string()).take(lines), " ", words.flatten()]).only(
        is_echo[lines]
    )
    agree = isin(rows[is_echo], rows[lines[said.among(written)]]).all()
    return is_echo & bool(agree and {*written} <= {*said.without_unused().labels})


def _has_deletes(run: Trace) -> bool:
    f, value = (Values.of_column(run.get(name), len(run)) for name in ("f", "value"))
    is_nil = ~value.present | value.among(("null",))
    has_argument = run.is_kind(Kind.INVOKE) | ~run.is_kind(Kind.INVOKE).any()
    return bool((f.among(("delete",)) | (f.among(("write",)) & is_nil & has_argument)).any())


def _list_shapes(source: str, log: Unmatched, signs: Mapping[str, Bool]) -> list[Shape]:
    """Returns the shapes of the strays, the rare ones first."""
    fields = [field for field, has_sign in signs.items() if has_sign.any()]
    if not fields:
        return []
    have_signs = np.array([signs[field] for field in fields])
    rows = np.flatnonzero(have_signs.any(axis=0))
    kinds = combine_codes(mask(log.texts.take(rows)).codes, *have_signs[:, rows].view(np.int8))
    _, firsts, counts = np.unique(kinds, return_index=True, return_counts=True)

    # However many shapes there are, each field keeps one.
    kept = [*np.lexsort((firsts, counts))[:MAX_SHAPES], *have_signs[:, rows[firsts]].argmax(axis=1)]
    shapes = []
    for kind in dict.fromkeys(kept):
        row = rows[firsts[kind]]
        line = " ".join(log.texts[row].as_py()[:1000].split())
        place = f"{source}:{log.numbers[row]}"
        own = tuple(field for field in fields if signs[field][row])
        quote = shorten_line(line, 200)
        shapes.append(
            Shape(shorten(line, 200), place, int(counts[kind]), own, quote=quote, is_stray=True)
        )
    return shapes


def _with_shapes(account: Account, strays: list[Shape]) -> Account:
    """Puts the shapes of strays in place of the entries that took such lines for harmless."""
    if not strays:
        return replace(account, unmatched=None)
    forms = mask(pa.array([shape.example for shape in (*strays, *account.shapes)])).codes
    is_replaced = isin(forms[len(strays) :], forms[: len(strays)])
    lost = [shape for shape in account.shapes if shape.fields]
    harmless = [shape for shape in compress(account.shapes, ~is_replaced) if not shape.fields]
    return replace(account, shapes=(*lost, *strays, *harmless), unmatched=None)

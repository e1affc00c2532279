"""Guesses what a log's columns and values mean from their names.

The words are in ``english/words.toml``.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from functools import cache, lru_cache, reduce
from operator import getitem
from typing import Any

import pyarrow as pa

from tracekit.base.spelling import split_words
from tracekit.english.lists import WORDS
from tracekit.english.outcomes import SUCCEEDED, is_negated_error
from tracekit.inputs.parse.numbers import (
    EITHER_MARK,
    FORMULA_ERROR,
    UNIT_NAME,
    in_plain_notation,
    may_have_separators,
    notation_of,
)
from tracekit.inputs.parse.times.dates import NO_TIME, without_exponent
from tracekit.inputs.parse.times.spellings import TIMES, unit_of_times
from tracekit.trace.columns import matching


@cache
def listed(spec: str) -> list[str]:
    """Splits a list of words, and expands references to the data.

    For example, ``@hedges``, ``@raft.term`` and ``@verbs.lock`` each stand for a part of it.
    """
    entries: list[str] = []
    for word in spec.split():
        name = word.removeprefix("@")
        part = word if name == word else WORDS["lists"].get(name) or COLUMNS.get(name)
        entries += _flatten(part or reduce(getitem, name.split("."), WORDS))
    return entries


def _flatten(part: Any) -> list[str]:
    if isinstance(part, str):
        return part.split()
    return [word for inner in part.values() for word in _flatten(inner)]


@cache
def any_of(spec: str) -> re.Pattern[str]:
    """Returns an expression that matches each word of a list. See `listed`."""
    return re.compile("|".join(listed(spec)))


def _meanings(table: str) -> Mapping[str, str]:
    """Inverts a table of ``words.toml``, so that it maps each word to its meaning."""
    return {word: meaning for meaning, words in WORDS[table].items() for word in words.split()}


COLUMNS: Mapping[str, str] = WORDS["columns"] | WORDS["table_columns"]
"""For each role, the names of columns that may have it, most likely first."""

KINDS, CALLS, OUTCOMES, ROLES, FLAGS = map(
    _meanings, ("kinds", "calls", "outcomes", "roles", "flags")
)
DECISIONS, UNDECIDED, VOTES, RAFT_EVENTS = map(
    _meanings, ("decisions", "undecided", "votes", "raft_events")
)
LOCK_MODES, REPLICAS, UNIT_WORDS = map(_meanings, ("lock_modes", "replicas", "unit_words"))
ANSWERED = ("read", "dequeue", "generate")
"""The calls whose purpose is their result."""
REPLY = "reply"
"""The meaning of a message that responds to a call without naming it."""
TIMELESS = {"enqueue", "dequeue", "ack", "nack", "generate"}
"""The calls that can be judged without times. For example, nothing may come out of a queue
twice."""
MISSING = re.compile(rf"(?i)\W?(?:{any_of('@missing').pattern})\W?")
"""Matches the ways in which logs say that a key has no value."""
_ENTRY = r"\W?[\w.-]+\W?[:=] ?\d+"
_ENTRIES = rf"{_ENTRY}(?:(?:[,;] ?| ){_ENTRY})+|\d+(?:(?:[,;|] ?| +)\d+)+"
CLOCK = rf"\{{{_ENTRY}\}}|[\[(<{{] ?(?:{_ENTRIES}) ?[\])}}>]"
"""Matches the ways in which people print vector clocks."""

_OPENING = re.compile(
    r"\b[A-Z]\w{0,80}\[|\w\{|\w\((?=[^()]*[=:])"  # Name[...], name{...}, name(a=1)
    # name { a: 1 }, name [a=1 b=2]
    r"|(?<=[^\s{])[ &]*\{(?=\s*[A-Za-z_]\w*[=:])|(?<=[a-z]) \[(?=\w+=[^\]=]+=)"
)
_OPENING_OR_JSON = re.compile(rf"""{_OPENING.pattern}|(?<=[^\s{{]) *\{{(?=["'])""")
_BRACKET = re.compile(r"[{\[(]|(?P<closing>[}\])])")


def printed_structures(text: str, *, json: bool = False) -> list[range]:
    """Returns where a line prints an object.

    Examples are ``State{votes={2=GRANTED}}`` and ``Vote { term: 3 }``.

    json: whether an object with quoted keys counts. It does not if its keys are the columns of the
        log.
    """
    structures: list[range] = []
    while opening := (_OPENING_OR_JSON if json else _OPENING).search(
        text, structures[-1].stop if structures else 0
    ):
        depth = 1
        end = len(text)
        for bracket in _BRACKET.finditer(text, opening.end()):
            depth += -1 if bracket["closing"] else 1
            if not depth:
                end = bracket.start()
                break
        structures.append(range(opening.end(), end))
    return structures


@lru_cache(maxsize=1)
def looks_like_raft(text: str) -> bool:
    """Whether a log has a line with both a numbered term and a word about elections."""
    election = f"(?i:{any_of('leads leader candidate @vote @election').pattern})"
    term = r"(?:(?i:term)\W{0,3}|\bT\(?)\d"
    expression = f"{election}.*{term}|{term}.*{election}|RequestVote|AppendEntries"
    return bool(matching(pa.array([text]), expression)[0])


MAX_PARTS = 3
"""A value with more parts than ``rpc_out`` has is prose, unless it is one word like
``SendAppendEntriesRequest``."""


def words(name: str) -> list[str]:
    """Returns the words of a value, or of a path's last part: ``msg.clientID`` gives client, id."""
    before, _, last = re.sub(r"\[.*", "", name).replace("@", "at").rpartition(".")
    if last in ("id", "name", "ip"):  # these need the previous part to mean anything
        last = f"{before.rpartition('.')[2]}_{last}"
    return split_words(last)


def is_plural(word: str) -> bool:
    """Whether a word looks like a plural noun, and not like the verb in ``write x 3 succeeds``."""
    if not re.fullmatch(r"[a-z]{2,}[^siu]s", word) or any_of("@adverbs").fullmatch(word):
        return False
    forms = (word, f"{word[:-1]}d", f"{word[:-1]}ed")
    return not any(map(any_of("@outcomes @returns @commits").fullmatch, forms))


def outcome_of(text: str) -> str | None:
    """Returns ok, fail or info if a word or an HTTP status says how a call ended."""
    if MISSING.fullmatch(text) or text.lower() in SUCCEEDED or is_negated_error(text):
        return "ok"
    if re.fullmatch(r"[2-5]\d\d", text):
        if text < "300" and text != "202":
            return "ok"
        if "400" <= text < "430" and text != "408":
            return "fail"
        return "info"
    outcomes = {OUTCOMES.get(word) for word in split_words(text)}
    return next((outcome for outcome in ("info", "fail", "ok") if outcome in outcomes), None)


def meaning(word: str, table: Mapping[str, str]) -> str | None:
    """Looks up a value as a whole word, or else by its first known part."""
    parts = words(word) or [word.lower()]
    if len(parts) > MAX_PARTS and not word.isalpha():
        return None
    if known := table.get("".join(parts)):
        return known
    # A word next to a number, as in tx-17, is a name.
    if word.isalpha() or not re.search(r"\d", word):
        return next((table[part] for part in parts if len(part) > 1 and part in table), None)
    return None


def is_named(path: str, *roles: str) -> bool:
    """Whether a column's name suggests one of the roles."""
    return any(rank(path, role) is not None for role in roles)


def has_word(text: str, spec: str) -> bool:
    """Whether a name or a value has one of some words. See `listed`."""
    return any(map(any_of(spec).fullmatch, split_words(text)))


def is_logical_clock(path: str) -> bool:
    """Whether a column's name says that it is a logical clock, or that it is inside one."""
    *parents, name = path.split(".")
    is_inside = any(
        has_word(parent, "@logical") or words(parent) == ["clock"] for parent in parents
    )
    return is_inside or has_word(name, "@logical")


def name_clock(path: str, cells: Collection[str]) -> str | None:
    """Returns the field of the logical clock that a column is named like, if it is."""
    if not is_logical_clock(path):
        is_time = any(re.search(r"\d[.:]\d|\d{10}", cell) for cell in cells)
        if is_time or not is_named(path, "lamport", "vclock"):  # A `clock` may be a wall clock.
            return None
    has_several = any(re.search(r"\d\D+\d", cell.replace(".0", "")) for cell in cells)
    return (
        "vclock"
        if has_several or has_word(path.replace(".", "_"), "vector vclock vc")
        else "lamport"
    )


@cache
def rank(path: str, role: str) -> int | None:
    """Ranks how well a column's name suggests a role. 0 is best, and None means not at all."""
    parents = path.lower().split(".")[:-1]
    if role.startswith("raft.") and not set(listed("@envelope")).isdisjoint(parents):
        return None  # a field of a message is not the state of the process
    if role not in ("lamport", "vclock", "start", "end") and is_logical_clock(path):
        return None  # lamport_ts is no time, and vector_clock.client is no client

    names = COLUMNS[role].split()
    parts = words(path)
    is_compound = len(parts) > 1
    if role == "lock.name" and is_compound:
        names_a_lock = parts[0] in names and parts[-1] in listed("@naming")
        if not names_a_lock:
            return None  # excludes thread_name and lock_wait
    if role == "key" and is_compound and parts[-1] in listed("@property"):
        return None  # item_version is not an item
    depth_penalty = path.count(".") * 3
    stem = "".join(parts[:-1])
    names_a_process = stem in listed("@process") and stem != "peer" and parts[-1] in ("id", "name")
    if role == "process" and names_a_process and "".join(parts) not in names:
        return names.index(stem) + depth_penalty  # process_id says as much as process
    if role == "message" and is_compound and parts[-1] in ("id", "uuid"):
        return None if names_a_process else len(names)  # the id of what is sent, such as job_id

    # A unit after the name, as in took_ms, says nothing about the role.
    has_unit = is_compound and parts[-1] in UNIT_WORDS
    if has_unit and role in ("raft.term", "lamport", "vclock"):
        return None  # epoch_ms and clock_ms are times
    whole = stem if has_unit else "".join(parts)
    if whole in names:
        # in output.value, "output" is more informative
        parent_words = words(path.rpartition(".")[0])
        if parent_words and parent_words[-1] in names:
            return names.index(parent_words[-1])
        return names.index(whole) + depth_penalty

    # The first or the last word may match instead, which counts for less than the whole name.
    outer_words = {*parts[:1], *parts[-1:]}
    ranks = [names.index(word) for word in outer_words if word in names and len(word) > 2]
    if ranks and ("." not in role or role == "lock.name"):
        return min(ranks) + len(names) + depth_penalty
    return None


NOT_MEASURED = re.compile(f"{FORMULA_ERROR}|{UNIT_NAME}")
"""Matches a spreadsheet's error, or a cell in a row of units."""


def is_since_1970(number: str) -> bool:
    """Whether the size of a number shows that it is a recent time, and thus its unit."""
    return any(re.fullmatch(expression, number) for expression, _ in TIMES)


def plain_numbers(texts: Iterable[str]) -> list[str]:
    """Returns the cells of a column of times, without exponents and separators.

    Cells that hold no time are left out.
    """
    cells = [
        text
        for text in texts
        if text and not re.match(NO_TIME, text) and not NOT_MEASURED.fullmatch(text)
    ]
    column = pa.array(cells, pa.string())
    if may_have_separators(column):  # If 1,500 may be a fraction, the unit must leave room for one.
        notation = notation_of(column, EITHER_MARK) or EITHER_MARK
        cells = in_plain_notation(column, notation).to_pylist()
    return [re.sub(r"^(\d{16,})\.0+$", r"\1", without_exponent(cell)) for cell in cells]


def lacks_unit(path: str, texts: Iterable[str]) -> bool:
    """Whether a column has plain numbers whose unit neither its name nor their size shows."""
    numbers = plain_numbers(texts)
    is_plain = all(re.fullmatch(r"-?[\d.]+", text) and not is_since_1970(text) for text in numbers)
    return is_plain and not UNIT_WORDS.keys() & words(path)[-1:]


def unit_of(path: str, texts: Iterable[str]) -> str | None:
    """Returns the unit of a column of times or durations, or None if its values are neither."""
    sample = plain_numbers(texts)[:50]
    if unit := unit_of_times(sample):
        return unit
    numbers = [text for text in sample if re.match(r"-?\d+([.,]\d+)? ?([a-zµ][a-zµ\d.]*)?$", text)]
    are_all_but_one_numbers = len(sample) - 1 == len(numbers) > 0
    has_one_odd_cell = are_all_but_one_numbers and is_named(
        path, "start", "end", "duration", "time"
    )
    if len(numbers) <= 0.9 * len(sample) and not has_one_odd_cell:
        return None
    if has_one_odd_cell:
        return unit_of(path, numbers)
    last = words(path)[-1:] or [""]
    return UNIT_WORDS.get(last[0], "ns" if all(text.isdecimal() for text in numbers) else "s")

"""Finds the lines that show a logical clock, or name a run's key, transaction or other object."""

import re
from collections.abc import Collection

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64
from tracekit.english.labels import CLOCK_SUFFIX, NAMED_LOCK
from tracekit.english.lists import WORDS, word_list
from tracekit.trace.columns import matching, numbers_of

MAX_STARTS = 1000
"""Texts are first searched for the starts of the names, unless more than this many differ."""
REPLICATION = r"(?i)replicat|\bappl(?:y|ies|ied|ying)\b|\bcommit"
"""Is found in the lines in which a server passes a write on, or applies it."""
_LINK = r"""["'\s]*[=:#\[ ]["'\s]*"""
_LABELLED = "\x01"
_FILLER = re.compile("|".join(word_list("fillers")))
_NO_NAME = re.compile(
    "|".join(
        [
            *word_list("fillers"),
            *word_list("hedges"),
            *" ".join(WORDS["verbs"]["lock"].values()).split(),
        ]
    )
)


def labels_of(role: str, shortest: int = 0) -> str:
    """Returns an RE2 expression for the names of a role's columns.

    ``logicaltime`` also matches ``logical_time``. Names with fewer letters than `shortest` are
    left out.
    """
    names = (
        "[ _-]?".join(name) if len(name) > 4 else name
        for name in WORDS["columns"][role].split()
        if len(name) >= shortest
    )
    return rf"(?i)(?:^|[^\w.-])(?:{'|'.join(names)})"


_LAMPORT_VALUE = rf"{CLOCK_SUFFIX}{_LINK}\d+(?:[,;|)\]}}]|\s*$| [^mnµus]|\.\s)"
_IN_BRACKETS = r"""[\[({<] ?(?:["']?[\w.-]+["']? ?[:=] ?)?\d+[,; |]"""
_TWO_NUMBERS = r"\S*\d(?:[^\w\s]\S*|\W+)\d"
_CALLED_VECTOR = rf"(?i)\b(?:{'|'.join(word_list('vector'))}){CLOCK_SUFFIX}{_LINK}{_TWO_NUMBERS}"
CLOCKS = {
    "lamport": labels_of("lamport") + _LAMPORT_VALUE,
    "vclock": rf"{labels_of('vclock')}{_LINK}{_IN_BRACKETS}|{_CALLED_VECTOR}",
}
"""By field, an RE2 expression for a label with such a clock's value."""
SPELLED_OUT = 4
"""A shorter label is an abbreviation. Beside Raft, LC is a commit index and LT the last term."""
CLOCKS_BESIDE_RAFT = CLOCKS | {"lamport": labels_of("lamport", SPELLED_OUT) + _LAMPORT_VALUE}


def names_some_lock(text: str) -> bool:
    """Whether a word for a lock is followed by a name, as in ``lock watchdog``.

    A verb or a small word is not a name.
    """
    following = re.findall(NAMED_LOCK, text.lower())
    return any(not _NO_NAME.fullmatch(word) for word in following)


def naming(texts: pa.Array, names: Collection[str], role: str) -> Bool:
    """Returns which texts have one of the names as a value."""
    return np.bincount(find_names(texts, names, role)[0], minlength=len(texts)) > 0


def find_names(
    texts: pa.Array, names: Collection[str], role: str, *, are_sure: bool = False
) -> tuple[Int64, pa.Array]:
    """Returns a position and a name for each time that a text has one as a value. O(bytes).

    role: of ``words.toml``. A number or a small word could be anything, so it counts only after one
        of its labels.
    are_sure: see `is_telling`.
    """
    if not len(texts) or not names:
        return np.zeros(0, np.int64), pa.array([], pa.string())
    telling = [name for name in names if is_telling(name, is_sure=are_sure)]
    candidates = np.flatnonzero(_may_name(texts, telling, role))
    texts = texts.take(candidates)
    wanted = pa.array([*telling, *(_LABELLED + name for name in names)], pa.string())
    marked = pc.replace_substring_regex(
        texts, rf"{labels_of(role)}{_LINK}([^\s,;=\]\"'])", rf" {_LABELLED}\1"
    )
    values = pc.replace_substring_regex(marked, r""""[^"]*"\s*:|[\w.-]+=""", " ")
    rows, found = [], []
    for separators in (r"""[\s,;=()\[\]{}<>"'|?&]+""", r"""[\s,;=()\[\]{}<>"'|?&/:]+"""):
        tokens = pc.split_pattern_regex(values, separators)
        words = pc.utf8_rtrim(tokens.flatten(), ".:!")
        is_name = pc.is_in(words, value_set=wanted.cast(words.type))
        owners = numbers_of(pc.list_parent_indices(tokens))
        rows.append(candidates[owners[numbers_of(is_name)]])
        found.append(pc.utf8_ltrim(words.filter(is_name), _LABELLED))
    return np.concatenate(rows), pa.concat_arrays(found)


def is_telling(name: str, *, is_sure: bool = False) -> bool:
    """Whether a name is neither a number nor a small word.

    is_sure: whether the user has marked it as a name, so that ``billing`` is not a misread verb.
    """
    is_small = name in word_list("fillers") if is_sure else _FILLER.fullmatch(name)
    return bool(re.search(r"[^\W\d]", name)) and not is_small


def any_word(words: str) -> str:
    """Returns an RE2 expression for a text with one of some words, in any letter case."""
    return rf"(?i)(?:^|[^a-z])(?:{'|'.join(words.split())})(?:[^a-z]|$)"


def _may_name(texts: pa.Array, telling: Collection[str], role: str) -> Bool:
    """Searching a text takes a tenth of the time of splitting it into values."""
    starts = {name[:8] for name in telling}
    if len(starts) > MAX_STARTS:
        return np.ones(len(texts), np.bool_)
    literals = ("".join(rf"\x{{{ord(one):x}}}" for one in start) for start in sorted(starts))
    signs = [*literals, _LABELLED, f"{labels_of(role)}{_LINK}"]
    return matching(texts.fill_null(""), "|".join(signs))

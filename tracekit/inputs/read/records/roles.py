"""Finds the columns that may hold each row's time, process, kind or id.

Ties go by the alphabet, so that the order of the columns changes nothing.
"""

import re
from collections.abc import Collection

import numpy as np

from tracekit.base.spelling import letters_of, split_words
from tracekit.english.labels import BEFORE_ID, KIND_NAMES, OTHER_MOMENT
from tracekit.english.lists import WORDS
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.json.steps import KIND, split_variants
from tracekit.inputs.parse.times.looks import COLUMNS, DATES, NAME
from tracekit.inputs.parse.values import label
from tracekit.inputs.read.tables.records import SAMPLE, RecordTable, flatten

UNITS = ("ns", "us", "ms", "s")
MAX_KINDS = 200
MAX_CODES = 20
MIN_IDS = 8
UNNAMED = 1000
"""The rank of a name that suggests nothing."""
_DATE = re.compile(rf"(?:\w{{3}},? )?(?:{'|'.join(DATES)}).{{0,6}}")
_NUMBER = re.compile(r"-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?")
_KIND = re.compile(r"(?=.*[^\W\d_])\D{1,60}|[^\W\d]{3}[\w.-]{0,60}\D")


def list_times(records: RecordTable) -> list[str]:
    """Returns the columns of dates, and those of numbers that are named like a time.

    The likeliest to say when a row happened comes first.
    """
    names = []
    for name, cells in records.examples.items():
        spelled = "_".join(split_words(name))
        is_named = re.fullmatch(f"{NAME}|created", spelled) or names_own_time(name)
        if _most_match(_DATE, cells) or (is_named and _most_match(_NUMBER, cells)):
            names.append(name)

    def rank(name: str) -> tuple[int, bool, int, str]:
        return _rank_time(name), bool(re.search(OTHER_MOMENT, name)), name.count("."), name

    return sorted(names, key=rank)


def names_own_time(name: str) -> bool:
    """Whether a name means the time of the row itself, as ``ts`` does and ``created_at`` may not."""
    return _rank_time(name) < UNNAMED


def unit_of(name: str) -> str | None:
    """Returns the unit that a column's name ends in."""
    words = split_words(name)
    return words[-1] if len(words) > 1 and words[-1] in UNITS else None


def _rank_time(name: str) -> int:
    usual = [*map(letters_of, COLUMNS), *WORDS["columns"]["time"].split(), "tdate"]
    word = letters_of(name).removesuffix(unit_of(name) or "")
    return usual.index(word) if word in usual else UNNAMED


def find_process(records: RecordTable) -> str | None:
    """Returns a column that is named like a process, that most rows fill, and whose values repeat."""
    usual = [word for word in WORDS["columns"]["process"].split() if word != "peer"]
    usual += WORDS["columns"]["client"].split()
    ranks = {name: _rank(name, usual) for name in _list_filled(records, 0.5)}
    clocks = set(WORDS["lists"]["logical"].split())  # Their entries are named after processes.
    named = [name for name, rank in ranks.items() if rank < UNNAMED]
    named = [name for name in named if clocks.isdisjoint(split_words(name))]
    fitting = [name for name in named if letters_of(name) != "id" or _repeats(records, name)]
    return min(fitting, key=lambda name: (ranks[name], name), default=None)


def find_kind(records: RecordTable, taken: Collection[str | None] = ()) -> str | None:
    """Returns the column of words that most likely says what happened in each row."""
    if variants := list_variants(records):
        return variants[-1]
    ranks = {}
    for name in _list_filled(records, 0.8):
        is_level = _rank(name, WORDS["columns"]["level"].split()) < UNNAMED
        is_id = split_words(name)[-1:] == ["id"]
        if name in taken or is_level or is_id:
            continue
        rank = _rank(name, KIND_NAMES)
        words = [label(cell) for cell in records.examples[name]]
        is_code = rank < UNNAMED and all(map(re.compile(r"\w{1,20}").fullmatch, words))
        has_words = _most_match(_KIND, words) and not {"true", "false"} >= set(
            map(str.lower, words)
        )
        is_named_word = rank < UNNAMED and has_words
        if not is_named_word and not ((is_code or has_words) and _repeats(records, name)):
            continue
        kinds = count_values(records, name)
        if kinds <= (MAX_KINDS if has_words else MAX_CODES) and (kinds > 1 or rank < UNNAMED):
            is_vague = kinds == 1 or not has_words
            ranks[name] = rank == UNNAMED, is_vague, rank, _count_layouts(records, name), name
    return min(ranks, key=ranks.__getitem__, default=None)


def list_variants(records: RecordTable) -> list[str]:
    """Returns the paths to the members' names that say what happened, the outermost first."""
    if records.is_csv:
        return []
    texts = records.table.texts_at(np.arange(min(len(records.table), SAMPLE))).to_pylist()
    rows = split_variants([row for text in texts if (row := parse_object(text.encode()))])
    paths = {path for row in rows for path, _ in flatten(row) if path.endswith(KIND)}
    return sorted(paths, key=len)


def find_id(records: RecordTable, taken: Collection[str | None]) -> str | None:
    """Returns a column that is named like an id, each of which has a few rows."""
    for name in sorted(_list_filled(records, 0.8)):
        is_named = BEFORE_ID.search(name) and name not in taken
        if is_named and MIN_IDS <= count_values(records, name) <= len(records.table) / 2:
            return name
    return None


def names_kind(name: str) -> bool:
    """Whether a column is named like one that says what happened."""
    return _rank(name, KIND_NAMES) < UNNAMED and name != "name"  # That may be the logger.


def count_values(records: RecordTable, name: str) -> int:
    """Counts the distinct cells of a column."""
    return len(records.cells(name).without_unused().distinct.unique())


def _count_layouts(records: RecordTable, name: str) -> float:
    """Returns how many sets of filled columns go with one value. The rows of a kind have few."""
    rows = [row for row in records.sampled if name in row]
    layouts = {(label(row[name]), frozenset(row)) for row in rows}
    return len(layouts) / len({value for value, _ in layouts})


def _rank(path: str, usual: list[str]) -> int:
    words = split_words(path.rpartition(".")[2])
    depth = path.count(".")
    for penalty, word in enumerate(["".join(words), *words[:1], *words[-1:]]):
        if word in usual and (word != "id" or not penalty):
            return usual.index(word) + (depth + bool(penalty)) * len(usual)
    return UNNAMED


def _list_filled(records: RecordTable, share: float) -> list[str]:
    return [
        name
        for name, cells in records.examples.items()
        if len(cells) >= share * len(records.sampled) and not isinstance(cells[0], list)
    ]


def _repeats(records: RecordTable, name: str) -> bool:
    cells = records.examples[name]
    return len(set(map(label, cells))) < 0.9 * len(cells)


def _most_match(expression: re.Pattern[str], cells: list[object] | list[str]) -> bool:
    return bool(np.mean([bool(expression.fullmatch(label(cell)[:100])) for cell in cells]) > 0.7)

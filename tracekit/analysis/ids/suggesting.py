"""Guesses ``--per``: the id is the kind of word that follows the most things through their steps.

An order or a job takes several steps, most of them once. A thread or a host is in many shapes of
line too, but it takes the same steps again and again. Where a word stands also tells: in a path
it names a place, and in the logger's header it names the writer, unless a key says otherwise.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

import pyarrow as pa

from tracekit.english.headers import IN_CAPITALS, find_message
from tracekit.english.labels import BEFORE_ID
from tracekit.inputs.lines.shapes import find_shapes
from tracekit.inputs.lines.times import without_time

SAMPLED_LINES = 1500
MAX_LINE = 600
MIN_IDS = 8
MAX_LOOPING = 1 / 3
"""The share of ids that may repeat their steps, as retried jobs do."""
_WORD = re.compile(r"(?<![\w.-])(?=[\w-]*\d)\w+(?:-\w+)*(?![\w-]|[.:]\d)")
_KEY = re.compile(r"""([A-Za-z_][\w.-]*)(?:["']: ?|=)["']?$""")
_LABEL = re.compile(r"(?<![\w-])[A-Za-z][A-Za-z_.]+[^\w{}\\.]{1,3}$")
_CLOSING = {"[": "]", "(": ")", "<": ">"}
_MEASURE = re.compile(r"\d+[A-Za-zµ]{1,3}|0x\w+|\d{4}-\d\d-\d\d.*")


def suggest_per(lines: Sequence[str]) -> str:
    """Returns a value for ``--per``, given a sample of lines, or nothing if no id stands out."""
    lines = [without_time(line[:MAX_LINE]) for line in lines]
    shapes = find_shapes(pa.array(lines, pa.large_string())).codes.tolist()
    values_by_per = defaultdict(set)
    steps_by_value: dict[str, Counter[int]] = defaultdict(Counter)
    for line, shape in zip(lines, shapes, strict=True):
        candidates = list(_find_candidates(line))
        for per, value in candidates:
            values_by_per[per].add(value)
        for value in {value for _, value in candidates}:
            steps_by_value[value][shape] += 1

    def score(per: str) -> int:
        return sum(len(steps_by_value[value]) - 1 for value in values_by_per[per])

    def is_id(per: str) -> bool:
        values = values_by_per[per]
        looping = sum(_is_looping(steps_by_value[value]) for value in values)
        return MIN_IDS <= len(values) <= 1.25 * score(per) and looping <= MAX_LOOPING * len(values)

    likely = filter(is_id, filter(None, values_by_per))
    return max(likely, key=lambda per: (score(per), "{id}" not in per), default="")


def _is_looping(steps: Counter[int]) -> bool:
    """Whether something repeats at least half of its steps."""
    return 2 * sum(times > 1 for times in steps.values()) >= len(steps)


def _find_candidates(line: str) -> Iterator[tuple[str, str]]:
    """Yields each word that may be an id, after the ``--per`` that would find it there."""
    message = find_message(line)
    for word in _WORD.finditer(line):
        value = word[0]
        before = line[max(word.start() - 40, 0) : word.start()]
        is_number = value.isdecimal()
        if is_number and not BEFORE_ID.search(before[-10:]):
            continue
        if not is_number and (len(value) < 4 or _MEASURE.fullmatch(value)):
            continue
        per = ""
        if key := _KEY.search(before):
            per = key[1]
        elif (label := _LABEL.search(before)) and _names_id(label[0], word, message):
            per = f"{label[0]}{{id}}{_CLOSING.get(label[0][-1], '')}"
        if not is_number:
            yield per, value
        elif BEFORE_ID.search(per.partition("{id}")[0]):
            yield per, f"{per} {value}"


def _names_id(label: str, word: re.Match[str], message: int) -> bool:
    """Whether the text before a word can name it as an id.

    message: where the line's header ends.
    """
    is_in_path = "/" in label or word.string.startswith(("/", "\\"), word.end())
    is_level = re.match(rf"(?:{IN_CAPITALS})\b", label) is not None
    is_writer = word.start() < message and not label.endswith(" ")
    return not (is_in_path or is_level or is_writer)

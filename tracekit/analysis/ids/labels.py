"""Names the step that each line records, by the first plain words of its message.

    [07:44:27: INFO/Worker-3] shop.charge[e300]: charged ord-17 for alice     charged
    {"level": "info", "msg": "payment done", "status": "declined"}            payment done declined

Labels only group the ids. No verdict depends on them.
"""

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.journal import Journal
from tracekit.base.arrays import Int32
from tracekit.english.grammar import PREPOSITION
from tracekit.english.headers import IN_CAPITALS
from tracekit.english.labels import LABELLED_OUTCOME, WRITER_TAGS
from tracekit.inputs.parse.json.messages import MESSAGE_KEYS
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.records.roles import find_kind, names_kind
from tracekit.inputs.read.tables.records import RecordTable

MAX_WORDS = 5
MAX_VARIANTS = 12
"""If more words than this follow the same words, they are values, such as customers' names."""

_MESSAGE_KEYS = (*MESSAGE_KEYS, "@mt", "body", "step", "action")
_MESSAGES = [
    rf'(?i)(?:^|[\s"]){key}(?:": ?|=)(?P<text>"(?:[^"\\]|\\.)*"|\w+)' for key in _MESSAGE_KEYS
]
_WITHOUT_HEADER = {
    rf"^.{{0,120}}?\b(?:{IN_CAPITALS})\b(?::[\w.]+:|[^\s\[,;]*)": "",
    r"^[^:]{0,40}\d:\d\d:\d\d[^\s,;]*": "",
    r"[,;|\t]": " ",
}
_TO_PLAIN_WORDS = {
    r"^.*\b(GET|PUT|POST|PATCH|DELETE) /.*": r"\1",
    r"\[[^\[\]]*\]|\([^()]*\)|\{.*\}|\"[^\"]*\"|\B'[^']*'": "#",
    r"(\d):([A-Za-z][a-z]+ )": r"\1 \2",
    r"(ed|Error|Exception): ": r"\1 ",
    r"\S*(?:[\d#=/@\\]|\w[.:]\w)\S*": "#",
    r"# (?:[KMG]i?B|ms|seconds?|bytes)\b": "#",
    r"^(?:[^\pL]|\S+: )*(\pL)": r"\1",
    r"[^\pL_#']+": " ",
    rf"#(?: (?:{PREPOSITION}) \S+)+": "",
    rf" (?:{PREPOSITION}) #|\b(?:None|null|nil)\b": "",
    r"[# ]+": " ",
}
"""Each value becomes ``#``. Then the logger's name goes, and details such as ``# for alice``."""
_TO_ANY_WORDS = {r"[\w-]*\d[\w-]*": "", r"[^\pL_./]+|\B[./]+\B": " ", " +": " "}


def label_shapes(lines: pa.Array, shapes: Values) -> Values:
    """Returns the label of each line. Only one line of each shape is looked at."""
    chosen = np.zeros(len(shapes.distinct), np.int64)
    chosen[shapes.codes] = np.arange(len(lines))
    examples = lines.take(chosen).cast(pa.string())

    of_records = pc.coalesce(*(_extract(examples, message) for message in _MESSAGES))
    messages = pc.coalesce(pc.ascii_trim(of_records, '"'), _rewrite(examples, _WITHOUT_HEADER))
    words = _rewrite(messages, _TO_PLAIN_WORDS)
    words = pc.if_else(pc.equal(words, ""), _rewrite(messages, _TO_ANY_WORDS), words)
    words = _rewrite(
        _cut_off_values(words), {rf"(?: (?:{PREPOSITION}|the|a))+$": "", "^$": "a line"}
    )
    labels = pc.binary_join_element_wise(
        words, _extract(examples, LABELLED_OUTCOME), " ", null_handling="skip"
    )
    return Values.of_texts(labels).take(shapes.codes)


def label_kinds(journal: Journal) -> Values:
    """Returns the kind of each row of a table that has a column for that, and no messages."""
    labels: list[str] = []

    def number_kinds(records: RecordTable) -> Int32:
        has_messages = records.is_json and not set(_MESSAGE_KEYS).isdisjoint(records.names)
        name = None if has_messages else find_kind(records)
        kinds = records.cells(name) if name and names_kind(name) else Values.absent(len(records))
        numbers = np.where(kinds.present, kinds.codes + len(labels) + 1, 0)
        labels.extend(kinds.labels)
        return numbers

    codes = journal.ask_tables(number_kinds) - 1
    return Values.of(codes.astype(np.int32), labels)


def find_tags(lines: pa.Array) -> pa.Array:
    """Returns the first thing in each line that may name its process, thread or logger."""
    bare = _rewrite(lines, {rf"[\d/T-]* ?\d+:\d\d:\d\d[\d.,:Z+-]*|\b(?:{IN_CAPITALS})\b": ""})
    return pc.coalesce(*(_extract(bare, tag) for tag in WRITER_TAGS)).fill_null("")


def _cut_off_values(phrases: pa.Array) -> pa.Array:
    phrases = _take_words(phrases, MAX_WORDS)
    for length in range(MAX_WORDS - 1, 0, -1):
        variants = _take_words(phrases, length + 1).unique()
        starts, counts = pc.value_counts(_take_words(variants, length)).flatten()
        shorter = _take_words(phrases, length)
        varies = pc.is_in(shorter, starts.filter(pc.greater(counts, MAX_VARIANTS)))
        phrases = pc.if_else(varies, shorter, phrases)
    return phrases


def _take_words(phrases: pa.Array, number: int) -> pa.Array:
    return pc.binary_join(pc.list_slice(pc.split_pattern(phrases, " "), 0, number), " ")


def _extract(texts: pa.Array, expression: str) -> pa.Array:
    return pc.extract_regex(texts, expression).flatten()[0]


def _rewrite(texts: pa.Array, replacements: dict[str, str]) -> pa.Array:
    for expression, replacement in replacements.items():
        texts = pc.replace_substring_regex(texts, expression, replacement)
    return pc.utf8_trim_whitespace(texts)

"""Parses ``--per``, and reads the ids that it points at."""

import re
from collections.abc import Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bool, Int64, isin
from tracekit.base.immutable import immutable_value
from tracekit.english.absence import NO_ID
from tracekit.errors import TracekitError
from tracekit.inputs.open.wrappers.lines import concatenate
from tracekit.inputs.parse.regex.captures import extract_groups
from tracekit.inputs.read.descriptions.matching import templates
from tracekit.inputs.read.language.line import Line
from tracekit.inputs.read.language.template_parts import VALUE, translate_part
from tracekit.trace.columns import matching, numbers_of

MAX_PER_LINE = 1000
_VALUE_OF_KEY = (
    r"""\\?"[^"]*"|'[^']*'|\[[^\]\[{]*\]|[^\s,;&=()\[\]{}<>"'|\\]*[^\s,;&=()\[\]{}<>"'|\\.:!?]"""
)
_INTO_OBJECT = r"""["']: ?\{(?:(?:[^{}]|\{[^{}]*\})*?, ?)??["']"""


@immutable_value
class Per:
    """One ``--per``.

    Attributes
    ----------
    expression: matches a line with an id, which is the group ``_0``.
    hint: quickly rules out most other lines.
    """

    text: str
    is_key: bool
    expression: str
    hint: str

    def read(self, texts: pa.Array) -> tuple[Int64, pa.Array]:
        """Returns the row and the text of each id in some lines. A line may have several."""
        all_rows = []
        all_values = []
        rows = np.arange(len(texts))
        for _ in range(MAX_PER_LINE):
            has_hint = matching(texts, self.hint)
            groups = extract_groups(texts.filter(has_hint), self.expression)
            rows = rows[has_hint][numbers_of(groups.is_valid())]
            groups = groups.drop_null()
            all_rows.append(rows)
            all_values.append(groups.field("_0"))
            texts = groups.field(templates.BEHIND)
            if not len(rows):
                break

        rows, values = _split_lists(np.concatenate(all_rows), pa.concat_arrays(all_values))
        is_id = ~matching(values, NO_ID)
        if not self.is_key:
            is_id &= ~_is_prose(values)
        return rows[is_id], values.filter(is_id)


def parse_per(text: str) -> Per:
    """Parses a key, or a template with ``{id}``. Raises TracekitError TK333."""
    if re.fullmatch(r"[^\s{}]*[^\W_][^\s{}]*", text):
        return _parse_key(text)
    line = Line(text.strip(), "", (), False, "--per")
    names = line.placeholders
    is_valid = "id" in names and len(set(names)) == len(names) and line.height == 1
    if not is_valid or not any(part["text"] for part in templates.parts_of(line)):
        want = (
            "a key such as order_id, or a piece of a line with one {id}, such as 'queued {id} as'"
        )
        raise TracekitError(
            "TK333", "cannot tell where the id is", at="--per", found=text, want=want
        )

    parts = templates.parts_of(line)
    forms = dict.fromkeys(["id", *names], VALUE)
    body = "".join(translate_part(parts, at, forms) for at in range(len(parts)))
    fixed_text = "".join(part["text"] or " " for part in parts)
    hint = re.escape(max(fixed_text.split(), key=len))
    return Per(text, False, templates.with_groups(parts, forms, body).text, hint)


def spell_key(key: str) -> str:
    """Returns an expression for a key's spellings: ``order_id``, ``orderId``, ``order.id``."""
    words = re.split(r"[_.-]|(?<=[a-z])(?=[A-Z])", key.rstrip("=:"))
    joint = f"(?:[_.-]?|{_INTO_OBJECT})" if "." in key else "[_.-]?"
    spelled = joint.join("".join(map(_in_any_case, word)) for word in words if word)
    return "_" * (len(key) - len(key.lstrip("_"))) + spelled


def append_pairs(texts: pa.Array, pairs: Sequence[tuple[str, pa.Array]]) -> pa.Array:
    """Appends ``key="value"`` to each line that has a value, so that `Per.read` finds it."""
    spelled = [
        concatenate(f' {key}="', pc.replace_substring(values, '"', ""), '"').fill_null("")
        for key, values in pairs
    ]
    return concatenate(texts, *spelled) if spelled else texts


def _in_any_case(character: str) -> str:
    is_letter = character.isascii() and character.isalpha()
    return f"[{character.lower()}{character.upper()}]" if is_letter else re.escape(character)


def _parse_key(key: str) -> Per:
    # In `order_id= status=ok`, the id is empty.
    label = rf"""{spell_key(key)}\\?["']?(?: ?: ?| ?=> ?| = |=)"""
    expression = rf"(?:^|[^\w.-]){label}(?P<_0>{_VALUE_OF_KEY})(?P<{templates.BEHIND}>.*)"
    return Per(key, True, expression, label)


def _split_lists(rows: Int64, values: pa.Array) -> tuple[Int64, pa.Array]:
    members = pc.split_pattern(values, ",")
    bare = pc.ascii_trim(members.flatten(), " \\\"'[]()<>{}")
    bare = pc.replace_substring_regex(bare, r"^(\d+)\.0$", r"\1")  # as pandas writes 7
    return rows[numbers_of(pc.list_parent_indices(members))], bare


def _is_prose(values: pa.Array) -> Bool:
    """Among ids with digits, ``order {id}`` must not take a word from ``order service started``."""
    is_word = matching(values, r"^\pL+$")
    if not is_word.any() or matching(values.unique(), r"\d").mean() < 1 / 2:
        return np.zeros(len(values), np.bool_)
    lengths = numbers_of(pc.binary_length(values))
    is_random = ~is_word & matching(values, r"^[\pL\d]*\d\pL[\pL\d]*$")
    return is_word & ~isin(lengths, lengths[is_random])

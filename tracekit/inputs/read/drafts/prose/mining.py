"""Mines the templates that cover a log's messages.

Messages that differ only in their values share a template, as in Drain (He et al., ICWS 2017).
Those that differ in names too are read only once, but may need a template each.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import cache, lru_cache, partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Int64, order_by, ordinals
from tracekit.english.outcomes import SUCCEEDED
from tracekit.errors import TracekitError
from tracekit.inputs.parse.names import without_names
from tracekit.inputs.parse.regex.runs import group_alike
from tracekit.inputs.parse.values import Codes, Values
from tracekit.inputs.read.drafts.prose.sentences import Reader, Reading, Sentence, tokenize
from tracekit.inputs.read.language.message_templates import Template, compile_template

MAX_SHAPES = 5000
MAX_TEMPLATES = 200
MAX_LENGTH = 1000
_MASKED_UUID = r"\b(?:0|[a-f]{8})(?:-(?:0|[a-f]{4})){3}-0\b"
"""Some groups of a UUID have no digit by chance. That does not make a new shape."""


class Messages:
    """One message of each shape in a column, in log order.

    Parameters
    ----------
    context: the words in the names of the log's columns.
    are_varied: if there are too many shapes, take the most varied ones instead of the first.

    Attributes
    ----------
    are_all: whether no shape is left out.
    """

    def __init__(
        self, column: Values, context: Collection[str], *, are_varied: bool = False
    ) -> None:
        self._context = frozenset(context)
        shapes = _shapes(column.distinct)
        firsts = np.sort(np.unique(shapes.codes, return_index=True)[1])
        self.are_all = len(firsts) <= MAX_SHAPES
        if not are_varied:
            firsts = firsts[:MAX_SHAPES]
        groups = without_names(shapes.take(firsts).texts(), [*context, *SUCCEEDED]).codes

        chosen = _most_varied(groups)
        examples = column.distinct.take(firsts[chosen]).to_pylist()
        self.texts = [text.strip().partition("\n")[0][:MAX_LENGTH] for text in examples]
        self._find = cache(partial(_find_matches, pa.array(self.texts, pa.string())))

        # The first message of each group is read for all of them.
        _, models, group = np.unique(groups[chosen], return_index=True, return_inverse=True)
        self._models = [self.texts[position] for position in models.tolist()]
        self._groups: list[int] = group.tolist()

    def mine(self, read: Reader) -> list[Template]:
        """Returns templates that give each message the meaning that a reader finds in it.

        Templates are kept general, so that they match other logs of the same system. If one would
        also match a message with another meaning or more values, that message gets an exact
        template ahead of it.
        """
        by_group = [_parse(text, self._context).read_with(read) for text in self._models]
        if not any(by_group):
            return []
        readings = [by_group[group] for group in self._groups]
        templates: list[Template] = []
        fitted: dict[int, Template] = {}

        # A later template may capture an earlier message, so there are two rounds.
        for position, reading in [*enumerate(readings)] * 2:
            fit = fitted.get(position)
            if len(templates) == MAX_TEMPLATES:
                break
            if _is_right(fit, reading):
                continue
            meaning = reading.meaning if reading else ""
            is_misread = fit is not None and fit.meaning != meaning
            text = _parse(self.texts[position], self._context).template(reading, whole=is_misread)
            is_garbled = re.search(r"}{(?!list)", text)  # Two values touch.
            if is_garbled or any(text == other.text for other in templates):
                continue
            with suppress(TracekitError):  # too long for a regular expression
                template = compile_template(text, meaning)
                taken = dict.fromkeys(self._find(template), template)
                templates.insert(0 if fit else len(templates), template)
                fitted = fitted | taken if fit else taken | fitted
        return templates

    def unread(self, templates: Sequence[Template]) -> Iterator[str]:
        """Yields distinct templates for the messages that none of the given ones matches."""
        fitted = {position for template in templates for position in self._find(template)}
        seen = set()
        for position, text in enumerate(self.texts):
            if position in fitted:
                continue
            template = _parse(text, self._context).template(None, whole=True)
            if template not in seen:
                seen.add(template)
                yield template


def _find_matches(texts: pa.Array, template: Template) -> list[int]:
    """Returns the positions of the messages that match."""
    return list(np.flatnonzero(template.matches(texts)).tolist())


def _shapes(texts: pa.Array) -> Values:
    alike = group_alike(texts, letters="abcdef")
    masked = pc.replace_substring_regex(alike.distinct, r"[0-9a-f]*\d[0-9a-f]*", "0")
    masked = pc.replace_substring_regex(masked, _MASKED_UUID, "0-0-0-0-0")
    return Values.of_texts(masked).take(alike.codes)


def _most_varied(groups: Codes) -> Int64:
    """Chooses up to `MAX_SHAPES` messages: the first of each group, then the second, and so on.

    Thus a rare message is kept even if thousands of names come before it.
    """
    rank = ordinals(groups, np.arange(len(groups)))
    return np.sort(order_by(rank)[:MAX_SHAPES])


@lru_cache(maxsize=2 * MAX_SHAPES)
def _parse(text: str, context: frozenset[str]) -> Sentence:
    """Returns a message as a sentence. It is needed again for each subject and group of logs."""
    return Sentence(text, tuple(tokenize(text)), context)


def _is_right(fit: Template | None, reading: Reading | None) -> bool:
    """Whether the template that matches a message has its meaning, and enough slots."""
    if reading is None:
        return fit is None or not fit.meaning
    if fit is None:
        return not reading.meaning
    slots = {*reading.slots.values()} - {None}
    return fit.meaning == reading.meaning and len(fit.expression.groups) >= len(slots)

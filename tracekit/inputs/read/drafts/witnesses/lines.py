"""Reads a violation's lines once more, to see what the draft took from each and what it dropped."""

import itertools
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from tracekit.base.immutable import immutable
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.drafts.guesses import listed
from tracekit.inputs.read.drafts.prose.sentences import Sentence, Token, tokenize
from tracekit.inputs.read.language.mapping import Layout, MappingFile
from tracekit.inputs.read.language.message_templates import (
    Template,
    apply_templates,
    compile_template,
)
from tracekit.inputs.read.mappings.rows.table import read_table
from tracekit.inputs.read.tables.table import LogTable, Needs

_PART = re.compile(r"\{(?P<slot>\w+)[,.]*\}|[^\s.]")


@immutable
class WitnessLine:
    """A line as a draft reads it.

    Attributes
    ----------
    template: the one that its message matches. It is empty if the draft reads only columns.
    columns: by field, the column or slot that gives it.
    positions: by field, its tokens in the `sentence`.
    carried: the fields that come from an earlier line.
    """

    template: str
    sentence: Sentence
    columns: Mapping[str, str]
    positions: Mapping[str, Sequence[int]]
    carried: tuple[str, ...]

    @property
    def is_prose(self) -> bool:
        """Whether its meaning was guessed from a sentence, and not from a record's label."""
        return bool(re.search("[ {]", self.template))

    def unused(self) -> list[int]:
        """Returns the positions of the tokens that give no field."""
        used = {k for some in self.positions.values() for k in some}
        return [k for k in range(len(self.sentence.tokens)) if k not in used]

    def dropped_values(self) -> dict[int, str]:
        """Returns, by position, the values that give no field."""
        tokens = self.sentence.tokens
        return {k: tokens[k].text for k in self.unused() if tokens[k].variable}

    def label(self, position: int) -> Token:
        """Returns the word that introduces a value, or an empty token."""
        for k in range(position - 1, -1, -1):
            token = self.sentence.at(k)
            if token.variable or token.text in ",;":
                break
            if token.words and token.words[-1] not in listed("@links to"):
                return token
        return Token("")


def reread(line: str, mapping: MappingFile) -> WitnessLine | None:
    """Returns None unless the draft reads the line as prose. A table's labels say what they are."""
    layout = mapping.layout
    if layout.kind == "csv" or not (layout.templates or layout.pattern):
        return None
    layout = _with_likely_templates(layout, line)
    paths = [*layout.templates, *(path for source in mapping.sources for path in source.paths)]
    row = read_table(line.encode(), layout, Path("log"), Needs([*paths, "text"]), Rejects(""))
    if len(row) != 1:
        return None

    column, template = next(_matching_templates(row, layout), ("text", None))
    if not row.column(column).present.any() or (layout.templates and template is None):
        return None
    message = row.column(column).texts()[0].as_py()
    sentence = Sentence(message, tuple(tokenize(message)), ())
    slots = _slot_positions(template, row, column, sentence) if template else {}

    columns: dict[str, str] = {}
    carried = []
    for source in mapping.sources:
        if not row.matching(source.only).all():
            continue
        filled = [path for path in source.columns if row.column(path).present.any()]
        if filled and row.matching(source.when).all():
            columns.setdefault(source.target, filled[0])
        elif source.carry:
            carried.append(source.target)

    # A slot may also be a condition, or one of several parts of a field.
    positions = {path: slots[path] for path in paths if path in slots}
    positions |= {field: slots[path] for field, path in columns.items() if path in slots}
    text = template.text if template else ""
    return WitnessLine(text, sentence, columns, positions, tuple(carried))


def _with_likely_templates(layout: Layout, line: str) -> Layout:
    """Keeps the templates whose words are in a line, since each one is costly to try."""

    def is_likely(template: Template) -> bool:
        fixed_text = re.sub(r"\{\w+", " ", template.text)
        return all(word in line for word in re.findall("[A-Za-z]+", fixed_text))

    likely = {column: tuple(filter(is_likely, some)) for column, some in layout.templates.items()}
    return replace(layout, templates=likely)


def _matching_templates(row: LogTable, layout: Layout) -> Iterator[tuple[str, Template]]:
    for column, templates in layout.templates.items():
        texts = row.column(column).texts().drop_null()
        for template in templates:
            if len(texts) and template.expression.found_in(texts).any():
                yield column, template


def _slot_positions(
    template: Template, row: LogTable, column: str, sentence: Sentence
) -> dict[str, list[int]]:
    """Finds the tokens of each slot. Looking for its value would not do, since values repeat."""
    numbers = itertools.count()
    named = re.sub(r"\{\}", lambda _: f"{{skipped{next(numbers)}}}", template.text)
    values = apply_templates([compile_template(named, "")], row.column(column))

    parts = list(_PART.finditer(named))
    pieces = [
        "".join(values[part["slot"]].labels) if part["slot"] in values else part[0]
        for part in parts
    ]
    tokens = list(_spans([token.text for token in sentence.tokens], sentence.text))
    return {
        part["slot"]: [k for k, (first, last) in enumerate(tokens) if first < end and start < last]
        for part, (start, end) in zip(parts, _spans(pieces, sentence.text), strict=True)
        if part["slot"]
    }


def _spans(pieces: Sequence[str], text: str) -> Iterator[tuple[int, int]]:
    """Yields where each of some consecutive pieces of a text starts and ends."""
    end = 0
    for piece in pieces:
        start = max(text.find(piece, end), end)
        end = start + len(piece)
        yield start, end

"""Reads dictionaries that have a `verb`.

Those with the same verb and fields are like the lines of one template.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.base import exact_json
from tracekit.base.words import clean, listed, shorten
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.descriptions.columns import Columns
from tracekit.inputs.read.descriptions.doubts.placeholders import describe_unread
from tracekit.inputs.read.descriptions.events import DATA, Translator
from tracekit.inputs.read.descriptions.fields import Fields
from tracekit.inputs.read.descriptions.log import DescribedLog
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.descriptions.reader import split_runs
from tracekit.inputs.read.descriptions.runs.traces import build_run
from tracekit.inputs.read.descriptions.times import TimeParser
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.read.language.mapping import Layout, MappingFile
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.provenance.accounts import Account, TemplateUse
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

VERB = "verb"
KEEP_NONE = (*DATA, "result", "command", "process")
"""The fields in which None is a value, or an error. In any other, it means that the field is not
given."""
Record = Mapping[str, Any]


class Records:
    """The dictionaries of one file.

    Attributes
    ----------
    path: what messages call them.
    reader: the function that has yielded them.
    matches: one for each combination of a verb and fields.
    """

    def __init__(self, path: Path, records: Sequence[Record], process: str, reader: str) -> None:
        self.path = path
        self.reader = reader
        texts = pa.array(
            [exact_json.dumps(record, sort_keys=False) for record in records], pa.string()
        )
        numbers = np.arange(1, len(records) + 1)
        self.log = DescribedLog(
            path.name, numbers, texts, Values.constant(process, len(records)), ChunkScope()
        )
        groups = defaultdict(list)
        for row, record in enumerate(records):
            groups[str(record[VERB]), _fields_of(record)].append(row)
        self.matches = [
            self._match(verb, fields, rows, records) for (verb, fields), rows in groups.items()
        ]

    def _match(
        self, verb: str, fields: Sequence[str], rows: list[int], records: Sequence[Record]
    ) -> Matches:
        template = " ".join(f"{{{name}}}" for name in fields) or "..."
        settings = "".join(f" {name}={{{name}}}" for name in ("kind", "seq") if name in fields)
        at = clean(
            f"{self.reader}, which yields `{shorten(verb)}` with {listed(fields or ['no fields'])}"
        )
        line = parse_line(f"{template} => {verb}{settings}", at)
        values = {
            name: _as_column([records[row][name] for row in rows]) for name in line.placeholders
        }
        nothing = pa.nulls(len(rows), pa.string())
        return Matches(line, np.array(rows), values, nothing, nothing)

    def read(self, mapping: MappingFile) -> list[Trace]:
        """Returns an unlinked trace for each run.

        Raises TracekitError TK213 if a value contradicts its meaning.
        """
        description = Description(mapping.lines)
        fields = Fields(self.log, description, self.matches, Columns(self.log))
        batches = list(fields.batches(self.matches))
        translator = Translator(self.log, description, None, TimeParser(self.log, batches, mapping))
        events = translator.translate(batches)
        uses = tuple(map(self._use, self.matches))
        account = Account(
            source=self.path.name,
            reader=self.reader,
            unit="record",
            total=len(self.log),
            used=len(self.log),
            notes=tuple(describe_unread(description)),
            templates=uses,
        )
        traces = []
        for position, (number, own) in enumerate(split_runs(events, fields.runs)):
            guesses = Guesses(mapping, partial(self._read_one, position))
            traces.append(
                replace(build_run(self.path, own, translator, guesses, number), accounts=(account,))
            )
        return traces

    def _read_one(self, position: int, mapping: MappingFile) -> Trace:
        return self.read(replace(mapping, events=()))[position]

    def _use(self, some: Matches) -> TemplateUse:
        first = some.rows[0]
        return TemplateUse(
            str(some.line), len(some.rows), self.log.place(first), self.log.text(first)
        )


def describe_records(files: Sequence[Records]) -> MappingFile:
    """Returns one mapping for all files, since a check may need verbs from several.

    Raises TracekitError TK211.
    """
    lines = tuple(
        {some.line.at: some.line for records in files for some in records.matches}.values()
    )
    Description(lines).validate()
    return MappingFile(
        path=Path(files[0].reader),
        layout=Layout("text"),
        events=(),
        operation=(),
        run=Run(),
        processes=(),
        lines=lines,
    )


def _fields_of(record: Record) -> tuple[str, ...]:
    given = (name for name, value in record.items() if value is not None or name in KEEP_NONE)
    return tuple(name for name in given if name != VERB)


def _as_column(values: Iterable[Any]) -> Values:
    """Writes values as a log would."""
    texts = [value if isinstance(value, str) else exact_json.dumps(value) for value in values]
    return Values.of_texts(pa.array(texts, pa.string()))

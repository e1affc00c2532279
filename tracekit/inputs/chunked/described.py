"""Logs whose lines are described by templates, in chunks.

The chunks are unlinked, like the whole log.
"""

from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from tracekit.base.arrays import Int64, inverse_permutation, isin
from tracekit.base.statements import Key, key_of
from tracekit.inputs.chunked.adapter import Reading
from tracekit.inputs.chunked.mapped import Mapped
from tracekit.inputs.chunked.raw import RawChunk
from tracekit.inputs.open.text import clean_text, head_of
from tracekit.inputs.parse.lines import split_lines
from tracekit.inputs.parse.times.columns import SAMPLE
from tracekit.inputs.parse.times.finding import SPELLINGS, at_start
from tracekit.inputs.read.chunk_scope import ChunkScope, not_in_chunks
from tracekit.inputs.read.descriptions.reader import read_described
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.verbs import NEW_RUN
from tracekit.inputs.read.mappings.events.building import OP_NAME
from tracekit.inputs.read.tables.dialect import MAX_TITLE_LINES
from tracekit.inputs.recognize.detection import recognise
from tracekit.trace.building.vectors import VECTORS
from tracekit.trace.columns import Column, matching
from tracekit.trace.join import without_line_order
from tracekit.trace.trace import Trace, event_lines, without_columns
from tracekit.vocabulary.dht import EVENTUAL


class Described(Mapped):
    """The logs of a mapping with [lines]. Raises TracekitError TK114 if they are needed whole."""

    def _targets(self) -> set[str]:
        """Returns the verbs and the columns that the templates give."""
        targets = Description(self.mapping.lines).evidence
        return targets | {"end"} if "time_ns" in targets else targets

    def _obstacle(self) -> str | None:
        description = Description(self.mapping.lines)
        targets = self._targets()
        names = [clause.verb.constants.get("name", "") for _, clause in description.events]
        evidence_of_non_sends = [
            description.evidence_of(line, clause)
            for line, clause in description.events
            if clause.name != "send"
        ]

        spans_lines = any(line.height > 1 for line in description.lines)
        has_vectors = not targets.isdisjoint(VECTORS)
        counts_per_sender = any(fields >= {"peer", "message"} for fields in evidence_of_non_sends)
        mixes_calls = self.has_intervals and bool(targets & {"call", "op"})
        obstacles = {
            "divides the log into runs (new-run)": description.has(NEW_RUN),
            "groups lines into transactions": description.has_transactions,
            r"has a template that spans lines (\n)": spans_lines,
            "has vector clocks, whose components depend on all logs": has_vectors,
            "has the short verbs for Chord, whose lines complete each other": EVENTUAL in targets,
            "numbers the markers of snapshots": any(name.startswith("snapshot.") for name in names),
            (
                "lets each sender count its own messages "
                "(if their ids are unique, leave out the receiver's `peer`)"
            ): counts_per_sender,
            "has both requests and calls with a duration": mixes_calls,
        }
        return next(
            (obstacle for obstacle, applies in obstacles.items() if applies), super()._obstacle()
        )

    def _apply(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Trace:
        (trace,) = read_described(file, self.mapping, scope=scope)
        _refuse_other_format(file, trace, scope)
        examples = (raw.line_at(use.place) for use in trace.accounts[0].templates)
        scope.keep += [
            *filter(None, examples),
            *_framing_lines(raw, scope),
            *_signs_of_order(trace),
        ]
        if self.has_intervals:  # The names of such calls are only their numbers in the raw chunk.
            return without_columns(trace, [OP_NAME])
        return trace

    def read(self, file: Path, raw: RawChunk, scope: ChunkScope) -> Reading:
        """Gives every chunk an `index`, since only the last can say whether line order counts."""
        reading = super().read(file, raw, scope)
        if self.mapping.one_recorder:
            return reading
        statements = tuple(one for one in reading.trace.inferred if key_of(one) == Key.LINE_ORDER)
        return reading._replace(
            trace=without_line_order(reading.trace), finish=partial(_with_index, statements)
        )

    def remember(self, reading: Reading, scope: ChunkScope, context: Int64) -> None:
        """Also notes what ``{#}`` was in the lines that are repeated."""
        super().remember(reading, scope, context)
        scope.memory["counters"] = {
            name: numbers[isin(lines, context)].tolist()
            for name, (lines, numbers) in scope.counters.items()
        }


def _with_index(statements: tuple[str, ...], chunk: Trace) -> Trace:
    assert chunk.kept is not None, "the stream numbers the rows"
    columns = {**chunk.columns, "index": Column(chunk.kept)}
    return replace(chunk, columns=columns, inferred=(*chunk.inferred, *statements))


def _refuse_other_format(file: Path, trace: Trace, scope: ChunkScope) -> None:
    """A file that no template matches is read in its own format, if it has one.

    It may be the clients' history.
    """
    memory = scope.memory
    memory["has_matched"] = memory.get("has_matched") or any(
        use.count for use in trace.accounts[0].templates
    )
    if memory["has_matched"]:
        return
    if "format" not in memory and (known := recognise(file, head_of(file))):
        memory["format"] = known.name
    if "format" in memory and (scope.own.start == 1 or scope.is_last):
        what = f"a log in the format {memory['format']} that no template has matched"
        raise not_in_chunks(scope.at, what, f"add --from {memory['format']}")


def _framing_lines(raw: RawChunk, scope: ChunkScope) -> list[int]:
    """Returns the first lines, which may be a table's header, and the last line with a time.

    Later lines inherit that time.
    """
    numbers, texts = split_lines(clean_text(raw.text))
    texts = texts[: int(np.searchsorted(numbers, scope.own.stop))]
    lines: list[int] = numbers[: MAX_TITLE_LINES + 1].tolist()
    expressions = [at_start(spelling).replace("?P<time>", "?:") for spelling in SPELLINGS]
    for start in (max(0, len(texts) - SAMPLE), 0):
        timed = start + np.flatnonzero(matching(texts[start:], "|".join(expressions)))[-SAMPLE:]
        if len(timed):
            break
    for expression in expressions if len(timed) else ():
        lines += numbers[timed[matching(texts.take(timed), expression)]][-1:].tolist()
    return lines


def _signs_of_order(trace: Trace) -> list[int]:
    """Returns pairs of lines that show whether the order of lines breaks ties between times."""
    time = trace.get("time_ns")
    if time is None:
        return []
    lines = event_lines(trace)
    rank = inverse_permutation(np.argsort(trace.processes))[trace.process]
    is_tie = np.diff(time.array) == 0
    signs = (is_tie & (np.diff(rank) < 0), is_tie & (np.diff(rank) > 0), np.diff(lines) < 0)
    firsts = [first for sign in signs for first in np.flatnonzero(sign)[:1]]
    return [int(lines[row]) for first in firsts for row in (first, first + 1)]

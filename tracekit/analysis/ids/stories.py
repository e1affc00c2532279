"""Each id's lines, and the groups of ids that have the same steps.

A group ignores the order of its steps, since those that run in parallel come in any order.
"""

from collections import Counter
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.labels import label_kinds, label_shapes
from tracekit.analysis.ids.owners import Owners
from tracekit.base.arrays import Int64, factorize, inverse_permutation, order_by
from tracekit.base.immutable import immutable_value
from tracekit.inputs.lines.known_words import mask_words
from tracekit.inputs.lines.shapes import find_shapes
from tracekit.inputs.lines.times import NEVER
from tracekit.inputs.parse.columns import coded
from tracekit.inputs.parse.values import Codes, Values
from tracekit.trace.building.assemble import file_order
from tracekit.trace.columns import Column, matching
from tracekit.trace.provenance.accounts import Account
from tracekit.trace.schema import Kind
from tracekit.trace.trace import Trace

NAMED_IDS = 10
REPEATED = " (repeated)"
UNUSUAL_SHARE = 1 / 3
"""A group is unusual if it has at most this share of the largest one's ids."""
MAX_GROUPS = 1000
"""The last of this many groups takes all the other ids."""
ORDERING_SAMPLE = 30
READER = "plain lines"
TABLE = "plain records"


@immutable_value
class IdGroup:
    """The ids that have the same steps, in whatever order.

    Attributes
    ----------
    steps: in their usual order. One that occurs more than once ends in ``(repeated)``.
    ids: the first `NAMED_IDS`.
    is_unusual: whether the group is small. That is a lead, and never a verdict.
    """

    count: int
    steps: tuple[str, ...]
    ids: tuple[str, ...]
    is_unusual: bool

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return {
            "count": self.count,
            "steps": list(self.steps),
            "ids": list(self.ids),
            "unusual": self.is_unusual,
        }


class StoryLine(NamedTuple):
    """One line or span of an id. Its time is None if its log has none."""

    event: str
    writer: str
    time_ns: int | None
    step: str
    text: str
    source: str


class Stories:
    """The lines of each id.

    Attributes
    ----------
    names, mentions: see `Owners`.
    trace: the run. If it had no events, each line with an id has become one.
    accounts: those of the logs that no format has read.
    """

    def __init__(self, owners: Owners, trace: Trace) -> None:
        self.owners = owners
        self.journal = owners.journal
        self.names = owners.names
        self.mentions = owners.mentions
        self.trace = trace
        self.accounts = self._count_lines(trace)
        self._events = self.journal.events.copy()
        if not len(trace):
            rows = np.flatnonzero(owners.count_ids())
            self._events[rows] = np.arange(len(rows))
            self.trace = self._make_events(rows)
            self.trace = replace(self.trace, accounts=(*trace.accounts, *self.accounts))

    @cached_property
    def _masked(self) -> pa.Array:
        names = pa.concat_arrays(self.owners.all_names).unique()
        return mask_words(self.journal.messages, names.filter(matching(names, r"^[A-Za-z]\D*$")))

    @cached_property
    def shapes(self) -> Values:
        """The shape of each row."""
        return find_shapes(self._masked)

    def find_wordings(self, rows: Int64) -> Codes:
        """Returns the shapes of some rows, without even the ``ord`` of ``ord-17``."""
        names = self.names.filter(matching(self.names, "^[A-Za-z]"))
        return find_shapes(mask_words(self._masked.take(rows), names)).codes

    @cached_property
    def steps(self) -> Values:
        """The label of each row. That of a span is its name, without numbers."""
        is_span = self.journal.events >= 0
        labels = label_shapes(self._masked, self.shapes)
        if (kinds := label_kinds(self.journal)).present.any():
            labels = Values.of_texts(kinds.or_else(labels).texts())
        if not is_span.any():
            return labels
        names = pc.replace_substring_regex(self._masked.filter(is_span), r"[\w-]*\d[\w-]*", "…")
        of_lines = labels.distinct.take(labels.codes).cast(names.type)
        return Values.of_texts(pc.replace_with_mask(of_lines, is_span, names))

    @cached_property
    def group(self) -> Int64:
        """For each id, an index into `groups`."""
        kinds = max(len(self.steps.distinct), 1)
        pairs, pair = factorize(self.mentions.ids * kinds + self.steps.codes[self.mentions.rows])
        is_repeated = np.bincount(pair) > 1

        # The sum of random numbers stands for a set.
        weights = np.random.default_rng(0).integers(1 << 63, size=2 * kinds, dtype=np.uint64)
        sums = np.zeros(len(self.names), np.uint64)
        np.add.at(sums, pairs // kinds, weights[2 * (pairs % kinds) + is_repeated])
        _, first, group, sizes = np.unique(
            sums, return_index=True, return_inverse=True, return_counts=True
        )
        return np.minimum(inverse_permutation(order_by(-sizes, first))[group], MAX_GROUPS - 1)

    @cached_property
    def groups(self) -> tuple[IdGroup, ...]:
        """The groups, largest first."""
        sizes = np.bincount(self.group)
        groups: list[IdGroup] = []
        for members in np.split(order_by(self.group), np.cumsum(sizes))[:-1]:
            is_rest = len(groups) == MAX_GROUPS - 1
            steps = ("other steps",) if is_rest else self._list_steps(members[:ORDERING_SAMPLE])
            is_unusual = bool(len(members) <= UNUSUAL_SHARE * sizes[0])
            groups.append(IdGroup(len(members), steps, self.name_some(members), is_unusual))
        return tuple(groups)

    def _list_steps(self, examples: Int64) -> tuple[str, ...]:
        """Returns the steps that some ids share, in the order in which they usually first occur."""
        positions: Counter[int] = Counter()
        for number in examples:
            own = self.steps.codes[self.mentions.rows_of(number)]
            codes, firsts, sizes = np.unique(own, return_index=True, return_counts=True)
            positions.update(dict(zip(codes.tolist(), firsts.tolist(), strict=True)))
        repeated = set(codes[sizes > 1].tolist())
        return tuple(
            self.steps.distinct[code].as_py() + (REPEATED if code in repeated else "")
            for code in sorted(positions, key=positions.__getitem__)
        )

    def name_some(self, numbers: Int64) -> tuple[str, ...]:
        """Returns the names of the first few of some ids."""
        return tuple(self.names.take(numbers[:NAMED_IDS]).to_pylist())

    def line_at(self, row: int) -> StoryLine:
        """Returns one row of the journal."""
        journal = self.journal
        writer = journal.writers[journal.writer[row]]
        event = self._events[row]
        return StoryLine(
            event=self.trace.event(event) if event >= 0 else f"{writer}:L{journal.numbers[row]}",
            writer=writer,
            time_ns=int(journal.times[row]) if journal.is_timed[row] else None,
            step=self.steps.distinct[self.steps.codes[row]].as_py(),
            text=journal.quote(row),
            source=journal.place(row),
        )

    def _make_events(self, rows: Int64) -> Trace:
        journal = self.journal
        owner = np.zeros(len(journal), np.int32)
        owner[self.mentions.rows] = self.mentions.ids
        columns = {
            "name": Column(self.steps.codes[rows], None, self.steps.distinct),
            "id": Column(owner[rows], None, self.names),
            "source": coded([log.table.file for log in journal.logs], journal.log[rows]),
            "line": Column(journal.numbers[rows], None),
        }
        if (journal.times[rows] != NEVER).all():
            columns["time_ns"] = Column(journal.times[rows], None)
        process = journal.writer[rows].astype(np.int32)
        return replace(
            self.trace,
            processes=tuple(journal.writers),
            components=len(journal.writers),
            process=process,
            seq=file_order(process, len(journal.writers)),
            kind=np.full(len(rows), Kind.INTERNAL, np.int8),
            columns=columns,
            numbered=False,
        )

    def _count_lines(self, trace: Trace) -> list[Account]:
        journal = self.journal
        with_id = np.bincount(journal.log[self.owners.count_ids() > 0], minlength=len(journal.logs))
        known = {account.source for account in trace.accounts}
        units = {log.table.file: log.cells.unit for log in journal.logs if log.cells}
        used: Counter[str] = Counter()
        totals: Counter[str] = Counter()
        for log, number in zip(journal.logs, with_id.tolist(), strict=True):
            file = log.table.file
            if file not in known and log.events[0] < 0:
                used[file] += number
                totals[file] = max(totals[file], used[file], int(np.abs(log.table.numbers).max()))
        return [
            Account(
                source=file,
                reader=TABLE if units.get(file, "line") != "line" else READER,
                unit=units.get(file, "line"),
                total=total,
                used=used[file],
                ignored=total - used[file],
            )
            for file, total in totals.items()
        ]

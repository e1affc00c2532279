"""Chooses the columns for the fields of ``--line``, so that a description lacks only its verbs.

A verb ignores the fields that it does not take. So each kind of row gets every field of the table's
subjects for which it has a column, whatever its verb will be.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from tracekit.inputs.parse.values import label
from tracekit.inputs.read.drafts.guesses import (
    UNIT_WORDS,
    has_word,
    is_named,
    lacks_unit,
    name_clock,
    outcome_of,
    rank,
    unit_of,
    words,
)
from tracekit.inputs.read.language.corrections import FIELD_OF, in_own_columns
from tracekit.inputs.read.language.mapping import MappingFile
from tracekit.inputs.read.mappings.events.channels import LISTED

CLOCKS = {"lamport": "", "vclock": "", "stamp": ""}
MESSAGES = {"message": "message", "peer": "to from peer"}
TIMES = {"start": "start", "took": "duration", "time": "end time"}
RAFT = {
    "term": "raft.term",
    "entry_term": "raft.entry_term",
    "index": "raft.index raft.commit raft.first",
    "candidate": "raft.vote candidate",
    "command": "smr.command",
}
SNAPSHOTS = {"snapshot": "snapshot.id", **MESSAGES, "value": "contents amount balance"}
LOCKS = {"lock": "lock.name", "token": "lock.token"}
STORES = {"key": "key", "request": "op", "old": "expected", "outcome": "outcome"}
STORES |= {"value": "argument answer", "result": "answer", **TIMES}
"""By field, the roles of the columns that may give it. The first field has the first choice."""
BY_KIND = (*RAFT, "peer")
"""The fields whose columns differ between kinds of rows, so that a draft may know only some."""


class FieldChooser:
    """Chooses among the columns of one table.

    examples: some cells of each column.
    labels: the kinds of its rows.
    draft: what was guessed for the table, if anything. Its choices come before those by name.
    """

    def __init__(
        self,
        examples: Mapping[str, Sequence[object]],
        labels: Sequence[str],
        draft: MappingFile | None,
    ) -> None:
        self.cells = {path: list(map(label, cells)) for path, cells in examples.items()}
        self.guessed = defaultdict[str | None, list[str]](list)
        self.units: dict[str, str] = {}
        for source in in_own_columns(draft) if draft else ():
            field = "message" if source.target == LISTED else FIELD_OF.get(source.target)
            self.guessed[field] += source.columns
            if draft and source.target not in draft.doubted:
                self.units |= dict.fromkeys(source.columns, source.unit)
        self.guessed["value"] += self.guessed["result"]  # A response has only a `value`.
        self.roles = CLOCKS | self._list_roles([*examples, *labels])

    def _list_roles(self, names: Sequence[str]) -> dict[str, str]:
        if any(is_named(path, "raft.term") or has_word(path, "term") for path in self.cells):
            return RAFT
        if any(has_word(name, "@marker @snapshot @channel") for name in names):
            return SNAPSHOTS
        if any(has_word(name, "@lock") for name in names):
            return LOCKS | MESSAGES
        has_txn = any(is_named(path, "commit.txn") for path in self.cells)
        has_key = any(is_named(path, "key") for path in self.cells)
        has_clock = any(name_clock(path, cells) for path, cells in self.cells.items())
        roles = {"txn": "commit.txn"} if has_txn else {}
        if has_clock or not (has_key or has_txn):
            roles |= MESSAGES
        return roles | STORES if has_key else roles

    def choose(
        self, rows: Sequence[Mapping[str, object]], taken: Collection[str | None]
    ) -> dict[str, str]:
        """Returns the column of each field, among the free ones that some rows of one kind fill."""
        paths = list(dict.fromkeys(path for row in rows for path in row if path not in taken))
        chosen: dict[str, str] = {}
        for field in self.roles:
            # A clock may have a column for each of its components.
            filled = {*paths, *(path.rpartition(".")[0] for path in paths)} - {*chosen.values()}
            candidates = self.guessed[field]
            if not candidates or field in BY_KIND:
                candidates = [*candidates, *self._rank(field, paths)]
            if field == "outcome":
                candidates = [path for path in candidates if not _has_results(path, rows)]
            if path := next((path for path in candidates if path in filled), None):
                chosen[field] = path
        took = chosen.get("took")
        if took and took not in self.units and lacks_unit(took, self.cells[took]):
            del chosen["took"]  # In a wrong unit, it would excuse a violation or invent one.
        return {self._add_unit(field, path): path for field, path in chosen.items()}

    def _rank(self, field: str, paths: Sequence[str]) -> list[str]:
        if field in CLOCKS:
            clocks = {path: name_clock(path, self.cells.get(path, ())) for path in paths}
            carried = [path for path in paths if clocks[path] and has_word(path, "@carried")]
            own = [path for path in paths if clocks[path] == field and path not in carried]
            wholes = [path.rpartition(".")[0] or path for path in own if field == "vclock"]
            return carried if field == "stamp" else wholes or own
        if field == "snapshot":
            with_word = [
                path for path in paths if has_word(path, "@snapshot") and has_word(path, "id")
            ]
            return [path for path in paths if is_named(path, "snapshot.id")] + with_word
        if field not in TIMES:
            others = {path for own in self.guessed.values() for path in own if field not in BY_KIND}
            paths = [
                path for path in paths if path not in others and not is_named(path, "duration")
            ]
        ranks = [
            (place, at, path)
            for place, role in enumerate(self.roles[field].split())
            for path in paths
            if (at := rank(path, role)) is not None
        ]
        terms = [path for path in paths if field == "term" and words(path)[-1:] == ["term"]]
        return [path for _, _, path in sorted(ranks)] + terms

    def _add_unit(self, field: str, path: str) -> str:
        if field not in TIMES:
            return field
        unit = self.units.get(path) or unit_of(path, self.cells.get(path, ()))
        return f"{field}_{unit}" if unit in UNIT_WORDS else field


def _has_results(path: str, rows: Sequence[Mapping[str, object]]) -> bool:
    """Whether a column such as `result` has what these rows have read, and not how they ended."""
    cells = (label(row[path]) for row in rows if path in row)
    return is_named(path, "answer") and any(
        cell.isdecimal() or not outcome_of(cell) for cell in cells
    )

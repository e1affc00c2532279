"""A table whose rows are JSON objects."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import reduce
from itertools import takewhile

import numpy as np
import pyarrow as pa

from tracekit.base import exact_json
from tracekit.inputs.parse.json.paths import Extracted, Route, extract
from tracekit.inputs.parse.json.records import parse_object
from tracekit.inputs.parse.json.steps import Step, enters_variant, follow, steps_of
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.tables.cells import build_columns
from tracekit.inputs.read.tables.table import LogTable, Needs
from tracekit.trace.columns import matching


class JsonTable(LogTable):
    """Rows that are JSON objects. Only the requested paths are extracted."""

    typed = True

    def names(self) -> list[str]:
        """Returns the keys of all objects, which takes another pass over them."""
        return sorted(extract(self.texts, ()).keys)

    def column(self, path: str) -> Values:
        """Returns each row's value at a path."""
        if path not in self.columns and not self.is_corrected(path):
            self.load([path])
        return super().column(path)

    def load(self, paths: Iterable[str], guarded: Collection[str] = ()) -> Extracted:
        """Loads several columns in one pass.

        A row that is not an object has no values. guarded: as for `extract`.
        """
        routes = {
            path: list(dict.fromkeys(_routes(path))) for path in paths if path not in self.columns
        }
        every_route = list(dict.fromkeys(route for choices in routes.values() for route in choices))
        extracted = extract(self.texts, every_route, guarded)
        by_route = dict(zip(every_route, extracted.columns, strict=True))

        def build(path: str) -> Values:
            choices = [
                by_route[route] for route in routes[path] if by_route[route].null_count < len(self)
            ]
            bulk = path in self.needs.bulk
            exact = path in self.needs.verbatim
            parsed = (Values.of_json(texts, bulk, exact=exact) for texts in choices)
            return reduce(Values.or_else, parsed, Values.absent(len(self)))

        self.columns |= build_columns(build, routes, len(self))
        inner = (path for path in routes if len(steps_of(path)) > 1)
        missing = [path for path in inner if not self.columns[path].present.any()]
        missing = [path for path in missing if steps_of(path)[0].name in extracted.keys]
        if missing and matching(self.texts, r'"[{\[]').any():
            load_embedded(self, missing)
        if variants := list(filter(enters_variant, routes)):
            self._load_variants(variants)
        return extracted._replace(columns=[])

    def _load_variants(self, paths: Sequence[str]) -> None:
        """Parses each row, since the members on such paths have no fixed names."""
        rows = [parse_object(text.encode()) for text in self.texts.to_pylist()]
        for path in paths:
            steps = steps_of(path)
            cells = pa.array([exact_json.dumps(follow(row, steps)) for row in rows], pa.string())
            if not self.columns[path].present.any():  # A member may really have such a name.
                self.columns[path] = Values.of_json(cells, exact=path in self.needs.verbatim)


def _routes(path: str) -> Iterator[Route]:
    """Yields a path's readings, most likely first.

    A name may contain dots, as in ``{"tags": {"db.key": 1}}``.
    """
    yield (Step(path),)
    steps = steps_of(path)
    names = [step.name for step in takewhile(lambda step: step.place is None, steps)]
    for position in range(1, len(names) - 1):
        yield (*steps[:position], Step(".".join(names[position:])), *steps[len(names) :])
    if names:
        yield steps


def load_embedded(table: LogTable, paths: Sequence[str]) -> None:
    """Loads columns from objects and lists that are embedded in a string, as in Docker's logs."""
    for outer in dict.fromkeys(steps_of(path)[0].name for path in paths):
        whole = table.column(outer)
        if not whole.is_text or not matching(whole.distinct, r"^[{\[]").any():
            continue
        own = [path for path in paths if path.startswith((f"{outer}.", f"{outer}["))]
        names = {path: path.partition(".")[2] for path in own if path.startswith(f"{outer}.")}
        if names and matching(whole.distinct, r'^\{\s*"').any():
            verbatim = {name for path, name in names.items() if path in table.needs.verbatim}
            inner = columns_in(whole.distinct, Needs(list(names.values()), verbatim=verbatim))
            for path, name in names.items():
                table.columns[path] = inner[name].take(whole.codes).only(whole.present)
                own.remove(path)
        for path in own:
            table.columns[path] = table.follow(whole, path)


def columns_in(records: pa.Array, needs: Needs) -> dict[str, Values]:
    """Returns some columns of JSON records, by path."""
    table = JsonTable(np.arange(len(records)), records, {}, needs)
    table.load(needs.paths)
    return {path: table.columns[path] for path in needs.paths}

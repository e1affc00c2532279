"""Tables that survive a crash."""

from typing import Any

from reference_impls.runtime.effects import Effect, Persist
from reference_impls.runtime.process import Stable


class Disk:
    """Tables of immutable rows, kept as a redo log.

    A change is stable before any later effect of its step.
    """

    def __init__(self, stable: Stable, effects: list[Effect]) -> None:
        self.effects = effects
        self.length = len(stable.log)
        self.tables: dict[str, dict[Any, Any]] = {}
        for change in stable.log:
            self._apply(*change)

    def table(self, name: str) -> dict[Any, Any]:
        """A live view of a table, for reading. Rows are in insertion order."""
        return self.tables.setdefault(name, {})

    def put(self, table: str, key: Any, row: Any) -> None:
        """Sets a row. None deletes it."""
        self._apply(table, key, row)
        self.length += 1
        self.effects.append(Persist({}, self.length, [(table, key, row)]))

    def _apply(self, table: str, key: Any, row: Any) -> None:
        if row is None:
            self.table(table).pop(key, None)
        else:
            self.table(table)[key] = row

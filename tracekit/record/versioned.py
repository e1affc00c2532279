"""Implements all workloads by optimistic concurrency control.

This is for stores with versions and a conditional write.

Locks have no leases. A lease may be held twice after a pause, by design, so the model ``mutex``
would blame a correct system.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any

from tracekit.record.clients import Rejected, describe_error

ATTEMPTS = 20
"""A call fails after this many consecutive conflicts."""


class VersionedClient(ABC):
    """Keeps each register, list, lock and queue as JSON under one key."""

    revision: int | None = None

    @abstractmethod
    def get(self, key: str) -> tuple[Any, int]:
        """Returns the value (None if there is none) and its version."""

    @abstractmethod
    def put_if(self, key: str, value: Any, version: int) -> bool:
        """Writes if the key still has this version, and returns whether it did."""

    def read(self, key: str) -> Any:
        return self.get(key)[0]

    def read_list(self, key: str) -> list[int]:
        return self.read(key) or []

    def cas(self, key: str, old: object, new: object) -> bool:
        return bool(self._update(key, lambda value: new if value == old else value) == old)

    def append(self, key: str, value: int) -> None:
        self._update(key, lambda values: [*(values or ()), value])

    enqueue = append

    def dequeue(self, key: str) -> Any:
        before = self._update(key, lambda values: values and values[1:])
        return before[0] if before else None

    def acquire(self, key: str, token: int) -> bool:
        return self.cas(key, None, token)

    def release(self, key: str, token: int) -> bool:
        return self.cas(key, token, None)

    def _update(self, key: str, change: Callable[[Any], Any]) -> Any:
        """Changes a value atomically, and returns the previous value."""
        for _ in range(ATTEMPTS):
            try:
                before, version = self.get(key)
            except Exception as error:
                raise Rejected(f"nothing was written: {describe_error(error)}") from error
            after = change(before)
            if after == before or self.put_if(key, after, version):
                return before
        raise Rejected(f"{ATTEMPTS} conflicts in a row")

"""The messages between the replicated stores and their clients.

There is also a base class for messages without fields.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

from reference_impls.workloads.kv_store import Command


class Named:
    """A message whose rows carry its name and nothing else."""

    EVENT: ClassVar[str]

    @property
    def event(self) -> str:
        """The name of its rows."""
        return self.EVENT

    def fields(self) -> Mapping[str, Any]:
        """The fields of its rows."""
        return {}


@dataclass(frozen=True, slots=True)
class Request(Named):
    """A client requests an operation."""

    EVENT = "store.request"
    command: Command


@dataclass(frozen=True, slots=True)
class Response(Named):
    """The operation was performed.

    `value` is what a read returned as canonical JSON, or None for nothing.
    """

    EVENT = "store.response"
    number: int
    value: str | None = None
    status: str = "ok"

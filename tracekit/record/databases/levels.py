"""SQL's isolation levels, and what a database promises at each."""

from __future__ import annotations

LEVELS = ("serializable", "repeatable-read", "read-committed", "read-uncommitted")

SNAPSHOT = {("postgresql", "repeatable-read"), ("oracle", "serializable")}
"""The levels that a database's manual defines as snapshot isolation, which allows write skew."""


def claims(dialect: str, level: str, model: str) -> tuple[str, ...]:
    """The checks that a history of this model must pass. The dialect is named as in a URL: ``postgresql``."""
    if model == "bank":  # the weak levels allow lost updates, so they promise nothing about the total
        return ("consistency.linearizable",) if level in ("serializable", "repeatable-read") else ()
    return ("isolation.snapshot" if (dialect, level) in SNAPSHOT else f"isolation.{level}",)

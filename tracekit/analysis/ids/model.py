"""What a result says about the ids of ``--per``."""

from collections.abc import Sequence
from dataclasses import field
from typing import Any

from tracekit.analysis.ids.stories import IdGroup, Stories
from tracekit.base.immutable import immutable_value
from tracekit.base.words import listed


@immutable_value
class IdSummary:
    """The ids of a run.

    Attributes
    ----------
    groups: the largest first.
    matches: a sentence for each step of the rules, about the lines that it matched.
    notes: a sentence for each ``--per`` that found nothing.
    stories: the lines of each id. They are kept only as long as the result's execution.
    """

    per: tuple[str, ...]
    total: int
    groups: tuple[IdGroup, ...]
    matches: tuple[str, ...]
    notes: tuple[str, ...]
    stories: Stories | None = field(default=None, compare=False, repr=False)

    def to_json(self) -> dict[str, Any]:
        """Its part of the JSON contract."""
        return {
            "per": list(self.per),
            "total": self.total,
            "groups": [group.to_json() for group in self.groups],
            "matches": list(self.matches),
            "notes": list(self.notes),
        }


def list_ids(names: Sequence[str], total: int) -> str:
    """Lists some of `total` ids, and counts the others."""
    others = [f"{total - len(names):,} more"] if total > len(names) else []
    return listed([*names, *others])

"""Explains an impossible read by an append that took effect twice, as after a client's retry.

Counting a piece in the string is not enough, since "a1" also occurs in "a12". So the string is
split into the values that were written, and an append is blamed only if there is just one way.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection

import numpy as np

from tracekit.base.words import shorten
from tracekit.checks.consistency.subhistories import Subhistories
from tracekit.history.models import ANY, COMPUTED, Values
from tracekit.history.operations import BEGINNING

MAX_LOOKUPS = 1_000_000


def explain_duplicate(subhistories: Subhistories, read: int) -> tuple[int, str] | None:
    """Returns the entry of an append that a read shows several times, and a summary."""
    actions = subhistories.actions
    values = actions.values
    if not isinstance(values, Values) or actions.effect[read] != ANY or actions.equals[read] < 0:
        return None
    key = subhistories.key[read]
    has_begun = (subhistories.key == key) & (actions.start <= actions.end[read])
    is_put = has_begun & (actions.effect >= 0)

    # The read cannot show an append that a put has overwritten.
    last_put = actions.start[is_put & (actions.end < actions.start[read])].max(initial=BEGINNING)
    appends = np.flatnonzero(has_begun & (actions.effect == COMPUTED) & (actions.end >= last_put))
    if not len(appends):
        return None

    def spell(code: int) -> str:
        return values.text(code).removeprefix('"').removesuffix('"') if code >= 0 else ""

    pieces = list(map(spell, actions.argument[appends].tolist()))
    puts = {int(subhistories.initial[key]), *actions.effect[is_put].tolist()}
    shown = _split(spell(int(actions.equals[read])), {"", *map(spell, puts)}, set(pieces))
    appended = Counter(pieces)
    for piece, times in Counter(shown).items():
        if times > appended[piece] == 1:
            did = subhistories.history.did(int(actions.operation[read]))
            how_often = "twice" if times == 2 else f"{times} times"
            summary = f'{did}, so one append of "{shorten(piece, 60)}" took effect {how_often}.'
            return int(appends[pieces.index(piece)]), summary
    return None


def _split(text: str, heads: Collection[str], pieces: Collection[str]) -> list[str]:
    """Returns the pieces that follow a head in a text; none unless it splits in exactly one way."""
    lengths = set(map(len, pieces)) - {0}
    if len(text) * len(lengths) > MAX_LOOKUPS:
        return []
    ways = Counter(len(head) for head in heads if text.startswith(head))
    previous = {}
    for start in filter(ways.get, range(len(text))):
        for end in (start + length for length in lengths):
            if text[start:end] in pieces:
                ways[end] = min(ways[end] + ways[start], 2)
                previous[end] = start

    end = len(text)
    backward = []
    while ways[end] == 1 and end in previous:
        backward.append(text[previous[end] : end])
        end = previous[end]
    return backward[::-1]

"""Packs the lines of each order or job that ``--per`` follows. ``static/ids.js`` unpacks them."""

import json
from collections.abc import Callable, Sequence
from functools import cached_property
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.analysis.ids.model import IdSummary
from tracekit.analysis.ids.stories import IdGroup
from tracekit.base.arrays import Int64, order_by
from tracekit.report.html.article import Article
from tracekit.report.html.packing import compress, shorten

MAX_IDS = 5_000
MAX_TEXT = 6_000_000
"""A page holds at most this many ids and characters of their lines, however well they compress."""
MIN_ROOM = 10_000
END_LINES = 100
"""A long story keeps this many lines at each end."""


class IdPages:
    """The ids of one run, for its page.

    listed: the groups whose examples the page links to.
    articles: the findings that are about an id.
    may_quote: whether the page may have the text of a line, given its event's name.
    """

    def __init__(
        self,
        summary: IdSummary,
        listed: Sequence[IdGroup],
        articles: Sequence[Article],
        may_quote: Callable[[str], bool],
    ) -> None:
        assert summary.stories is not None, "the analysis kept the lines"
        self.summary = summary
        self.stories = summary.stories
        self.may_quote = may_quote
        self.examples = [name for group in listed for name in group.ids]
        self.pictures = {article.id: _draw_finding(article) for article in articles}
        self.accused = [article.subject for article in articles]
        self.accused += [one.facts["id"] for article in articles for one in article.check.suspected]
        self.named_events = {step.event for article in articles for step, _ in article.steps}

    def pack(self, room: int) -> dict[str, Any]:
        """Packs the most important ids into about `room` characters. There is always at least one."""
        room = max(room, MIN_ROOM)
        kept = len(self._written)
        while True:
            packed = compress(f"[{','.join(self._written[:kept])}]".encode())
            if len(packed) <= room or kept <= 1:
                return {"total": self.summary.total, "stories": packed}
            kept = max(1, int(0.95 * kept * room / len(packed)))

    @cached_property
    def _written(self) -> list[str]:
        """The JSON of each story, with the most important first."""
        written = []
        length = 0
        for number in self._rank()[:MAX_IDS].tolist():
            written.append(json.dumps(self._describe(number), separators=(",", ":")))
            length += len(written[-1])
            if length > MAX_TEXT:
                break
        return written

    def _rank(self) -> Int64:
        """Sorts the ids: the accused, then the examples of each group, then the rest.

        Among equals, those of smaller groups come first.
        """
        tier = np.full(len(self.stories.names), 2)
        tier[self._find(self.examples)] = 1
        tier[self._find(self.accused)] = 0
        sizes = np.array([group.count for group in self.summary.groups], np.int64)
        return order_by(tier, sizes[self.stories.group])

    def _find(self, names: Sequence[str]) -> Int64:
        """Returns the numbers of these ids."""
        known = self.stories.names
        is_wanted = pc.is_in(known, value_set=pa.array(names, known.type))
        return np.flatnonzero(is_wanted)

    def _describe(self, number: int) -> dict[str, Any]:
        rows = self.stories.mentions.rows_of(number)
        positions = np.arange(len(rows))
        positions = positions[(positions < END_LINES) | (positions >= len(rows) - END_LINES)]
        lines = [self.stories.line_at(row) for row in rows[positions].tolist()]
        start = min((line.time_ns for line in lines if line.time_ns is not None), default=0)

        shown = []
        for position, line in zip(positions.tolist(), lines, strict=True):
            has_text = line.event in self.named_events or self.may_quote(line.event)
            shown.append(
                {
                    "number": position + 1,
                    "event": line.event,
                    "writer": shorten(line.writer),
                    "time": None if line.time_ns is None else line.time_ns - start,
                    "step": shorten(line.step),
                    "text": shorten(line.text) if has_text else None,
                    "source": line.source,
                }
            )
        return {"id": self.stories.names[number].as_py(), "total": len(rows), "lines": shown}


def _draw_finding(article: Article) -> dict[str, Any]:
    """The picture of a finding. It names its steps, because some lines may not be events."""
    assert article.story is not None, "the article is about an id"
    return {
        "picture": "id",
        "id": article.subject,
        "steps": [step.event for step, _ in article.steps],
        "wrong": [event.event for event in article.story.events],
    }
